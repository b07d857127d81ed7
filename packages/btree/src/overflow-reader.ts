import { copyBytes, crc32 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  NO_PAGE,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageView,
  type Extent,
  pageType,
} from "@kvs/pager/internal";
import { damagedValue } from "./btree-error.ts";
import {
  LIST_HEAD_BYTES,
  OVERFLOW_PAGE_BYTES,
  type OverflowValue,
  bytesInPages,
  countPages,
  listBytes,
  overflowPages,
  pieceLengthOf,
  readExtents,
} from "./overflow-value.ts";
import { type ValuePacking, unpackValue } from "./overflow-packing.ts";
import { type PageReader } from "./page-writer.ts";
import { requirePiece } from "./shared-pages.ts";
import { cellValueAt, cellValueLength } from "./tree-page.ts";
import { type UpcomingPages } from "./upcoming-pages.ts";
import { type ValueTail } from "./value-tail.ts";

/**
 * Reads a long value page by page, and resumes after a page miss. Each miss requests the rest of
 * the current extent.
 */
export class OverflowReader {
  readonly #pages: PageReader;
  readonly #value: OverflowValue;
  readonly #packing: ValuePacking | undefined;
  readonly #list: RunList;
  readonly #room: Uint8Array | undefined;
  #bytes: ExtentBytes | undefined = undefined;

  /**
   * Creates a reader for one long value.
   *
   * @param value The descriptor from the row's cell. The row must still be readable, so that none
   *   of its pages has been freed.
   * @param packing Decompresses values. May be `undefined` if no value is compressed.
   * @param room A buffer of `value.length` bytes for the stored bytes. Default: a new buffer.
   */
  constructor(
    pages: PageReader,
    value: OverflowValue,
    packing: ValuePacking | undefined,
    room?: Uint8Array,
  ) {
    assert((room ?? value).length === value.length, "the room for a value has its length");
    this.#room = room;
    this.#pages = pages;
    this.#value = value;
    this.#packing = packing;
    this.#list = new RunList(pages, value);
  }

  /**
   * Reads the rest of the value.
   *
   * @returns The whole value, in a new buffer or in `room`.
   * @throws {PageMiss} Load the page and call again. {KvsError} `BTREE_DAMAGED_VALUE`.
   */
  read(): Uint8Array {
    const bytes = this.readStored();
    const { plainLength } = this.#value;
    return plainLength === 0 ? bytes : unpackValue(bytes, plainLength, this.#packing);
  }

  /** Reads the value like `read`, but does not decompress it. */
  readStored(): Uint8Array {
    const extents = this.#list.read();
    this.#bytes ??= new ExtentBytes(
      this.#pages,
      extents,
      this.#room ?? new Uint8Array(this.#value.length),
      bytesInPages(this.#value),
    );
    const bytes = this.#bytes.read();
    if (this.#value.tail !== undefined) this.#copyTail(this.#value.tail, bytes);
    if (crc32(bytes) !== this.#value.checksum) {
      throw damagedValue("checksum mismatch", { length: bytes.length });
    }
    return bytes;
  }

  /** Adds the pages that remain to be read, as far as they are known. */
  forecast(upcoming: UpcomingPages): void {
    this.#bytes?.forecast(upcoming);
    upcoming.addExtent({ first: this.#value.tail?.page ?? NO_PAGE, count: 1 });
  }

  #copyTail(tail: ValueTail, target: Uint8Array): void {
    target.set(tail.inline, bytesInPages(this.#value));
    if (tail.page === NO_PAGE) return;
    const view = new PageView();
    this.#pages.fetch(tail.page, view);
    const slot = requirePiece(view, tail);
    const length = pieceLengthOf(this.#value);
    if (cellValueLength(view, slot) !== length) {
      throw damagedValue("one of its pieces has the wrong length", { page: tail.page });
    }
    copyBytes(target, target.length - length, view.u8, cellValueAt(view, slot), length);
  }
}

/**
 * Internal to KVS. Finds the extents of a long value, reading them from separate pages if the list
 * is too long for the row's cell.
 */
export class RunList {
  readonly #value: OverflowValue;
  readonly #bytes: ExtentBytes | undefined;
  #extents: readonly Extent<PageId>[] | undefined;

  constructor(pages: PageReader, value: OverflowValue) {
    const { listedRuns, runs: extents } = value;
    this.#value = value;
    const isListed = listedRuns > 0;
    this.#bytes = isListed
      ? new ExtentBytes(pages, extents, new Uint8Array(listBytes(listedRuns)))
      : undefined;
    this.#extents = isListed ? undefined : extents;
  }

  /**
   * Returns the value's extents, including those already freed.
   *
   * @throws {PageMiss} Load the page and call again. {KvsError} `BTREE_DAMAGED_VALUE`.
   */
  read(): readonly Extent<PageId>[] {
    if (this.#extents === undefined) {
      assert(this.#bytes !== undefined, "extents that are not in the descriptor are listed");
      this.#extents = decodeList(this.#bytes.read(), this.#value);
    }
    return this.#extents;
  }
}

function decodeList(bytes: Uint8Array, value: OverflowValue): readonly Extent<PageId>[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0, true) !== crc32(bytes.subarray(LIST_HEAD_BYTES))) {
    throw damagedValue("checksum mismatch in its page list");
  }
  const extents = readExtents(bytes, LIST_HEAD_BYTES, value.listedRuns);
  if (countPages(extents) !== overflowPages(value.length)) {
    throw damagedValue("its page list is invalid", { length: value.length });
  }
  return extents;
}

/** Fills a target with the first bytes that extents of overflow pages hold. */
class ExtentBytes {
  readonly #pages: PageReader;
  readonly #extents: readonly Extent<PageId>[];
  readonly #target: Uint8Array;
  readonly #length: number;
  readonly #view = new PageView();
  #extent = 0;
  #page = 0;
  #done = 0;

  /** @param length How many bytes of the target the extents hold. */
  constructor(
    pages: PageReader,
    extents: readonly Extent<PageId>[],
    target: Uint8Array,
    length: number = target.length,
  ) {
    this.#length = length;
    this.#pages = pages;
    this.#extents = extents;
    this.#target = target;
  }

  read(): Uint8Array {
    for (; this.#extent < this.#extents.length; this.#extent++, this.#page = 0) {
      const extent = this.#extents[this.#extent]!;
      for (; this.#page < extent.count; this.#page++)
        this.#copy((extent.first + this.#page) as PageId, extent.count - this.#page);
    }
    assert(this.#done === this.#length, "the extents hold exactly the bytes");
    return this.#target;
  }

  forecast(upcoming: UpcomingPages): void {
    for (let at = this.#extent; at < this.#extents.length && !upcoming.isFull; at++) {
      const { first, count } = this.#extents[at]!;
      const done = at === this.#extent ? this.#page : 0;
      upcoming.addExtent({ first: (first + done) as PageId, count: count - done });
    }
  }

  #copy(id: PageId, runPages: number): void {
    this.#pages.fetch(id, this.#view, runPages);
    if (pageType(this.#view) !== PAGE_OVERFLOW) {
      throw damagedValue(`page ${id} has the wrong type`, { page: id });
    }
    const from = this.#view.base + PAGE_HEADER_BYTES;
    const count = Math.min(OVERFLOW_PAGE_BYTES, this.#length - this.#done);
    this.#target.set(this.#view.u8.subarray(from, from + count), this.#done);
    this.#done += count;
  }
}
