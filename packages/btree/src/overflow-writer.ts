import { ByteWriter, crc32 } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import {
  NO_PAGE,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageView,
  type Extent,
  formatPage,
} from "@kvs/pager/internal";
import {
  DIRECT_EXTENTS_MAX,
  LIST_HEAD_BYTES,
  OVERFLOW_PAGE_BYTES,
  type OverflowValue,
  EXTENT_PAGES_MAX,
  TREE_VALUE_BYTES_MAX,
  canJoin,
  listBytes,
  overflowPages,
  planPiece,
  writeExtents,
} from "./overflow-value.ts";
import { ValuePacker, type ValuePacking } from "./overflow-packing.ts";
import { type PageMaker } from "./page-writer.ts";
import { type ValueTail } from "./value-tail.ts";

/**
 * Writes a long value into new pages, one extent per mini-transaction. If the value has too many
 * extents for a cell, it then writes a list of them in the same way. The pages have no owner until
 * a row refers to them, so the caller must free them if it stops before that.
 *
 * With `packing`, the value is first compressed, one block per step, and is stored compressed if
 * that saves enough space.
 *
 * A long value is thus written twice, into the log and later into its pages. Logging only a reference would need the pages to
 * be durable first, so each commit would wait for the disk twice. For 64 values of 16 KiB that took 1.5 times as long with
 * adjacent pages, and 3 times with scattered ones. Backups and log archives would need the values in the log anyway.
 */
export class OverflowWriter {
  readonly #writer: PageMaker;
  readonly #view = new PageView();
  readonly #packing: ValuePacking | undefined;
  #packer: ValuePacker | undefined = undefined;
  #packedBytes = 0;
  #plainLength = 0;
  #value: Uint8Array = NOTHING;
  #valueExtents: readonly Extent<PageId>[] = [];
  /** What is being written: the value, then perhaps the list of its extents. */
  #bytes: Uint8Array = NOTHING;
  #extents: Extent<PageId>[] = [];
  #pagesDone = 0;
  #isList = false;
  /** The length of the row's key, if the value may have a tail. */
  #keyBytes: number | undefined = undefined;
  /** The length of the tail's piece; `undefined` if the value has no tail. */
  #pieceBytes: number | undefined = undefined;

  constructor(writer: PageMaker, packing?: ValuePacking) {
    this.#writer = writer;
    this.#packing = packing;
  }

  /**
   * Starts writing a value, which must stay unchanged until it is written.
   *
   * @param keyBytes The length of the row's key. If given, the value may get a tail
   *   (value-tail.ts), which requires data format 24. The caller must then insert the row with its
   *   `piece`.
   */
  begin(value: Uint8Array, keyBytes?: number): void {
    assert(value.length > 0, "a long value is not empty");
    assert(value.length <= TREE_VALUE_BYTES_MAX, "a value has at most 64 MiB");
    this.#keyBytes = keyBytes;
    this.#valueExtents = [];
    this.#isList = false;
    this.#plainLength = 0;
    this.#startValue(value);
    const compressor = overflowPages(value.length) > 1 ? this.#packing?.compressor : undefined;
    this.#packer = compressor && new ValuePacker(compressor, value);
  }

  /**
   * The number of bytes compressed so far, across all values. Use it to account for compression
   * work, which the growth of the log does not reflect.
   */
  get packedBytes(): number {
    return this.#packedBytes;
  }

  /** Every extent written so far. */
  get runs(): readonly Extent<PageId>[] {
    return [...this.#valueExtents, ...this.#extents];
  }

  /**
   * Compresses the next block, or writes the next extent.
   *
   * @returns Whether the value is complete.
   * @throws {PageMiss} before anything changed; call again.
   */
  step(): boolean {
    if (this.#packer !== undefined) {
      this.#pack(this.#packer);
      return false;
    }
    const total = overflowPages(this.#bytes.length);
    if (total === 0) return true; // the whole value is a tail
    assert(this.#pagesDone < total, "there is something left to write");
    const writer = this.#writer;
    const wanted = Math.min(total - this.#pagesDone, writer.runPagesMax, EXTENT_PAGES_MAX);
    const extent = writer.allocateRun(wanted);
    assert(extent.count >= 1 && extent.count <= wanted, "an extent is no longer than asked for");
    writer.begin("pages");
    for (let page = 0; page < extent.count; page++) {
      const id = (extent.first + page) as PageId;
      const from = (this.#pagesDone + page) * OVERFLOW_PAGE_BYTES;
      const part = this.#bytes.subarray(from, from + OVERFLOW_PAGE_BYTES);
      writer.create(id, this.#view, part.length);
      formatPage(this.#view, id, PAGE_OVERFLOW, OVERFLOW_PAGE_BYTES); // `create` has cleared the rest
      this.#view.u8.set(part, this.#view.base + PAGE_HEADER_BYTES);
    }
    writer.end();
    this.#remember(extent);
    if (this.#pagesDone < total) return false;
    if (this.#isList || this.#extents.length <= DIRECT_EXTENTS_MAX) return true;
    this.#beginList();
    return false;
  }

  /**
   * The bytes to store in a shared page, for `RowValue.piece`. Read it after the last `step` and
   * before `finish`.
   */
  get piece(): Uint8Array | undefined {
    const pieceBytes = this.#pieceBytes ?? 0;
    return pieceBytes === 0 ? undefined : this.#value.subarray(-pieceBytes);
  }

  /** Returns the descriptor to store in the row. Call it after `step` has returned true. */
  finish(): OverflowValue {
    assert(this.#pagesDone === overflowPages(this.#bytes.length), "all pages are written");
    assert(this.#extents.length <= DIRECT_EXTENTS_MAX, "a cell has room for the extents");
    const value = this.#value;
    const tail = this.#tail();
    this.#value = NOTHING; // the writer is kept, and would keep a whole batch in memory
    this.#bytes = NOTHING;
    return {
      length: value.length,
      plainLength: this.#plainLength,
      checksum: crc32(value),
      runs: this.#extents,
      listedRuns: this.#valueExtents.length,
      freedRuns: 0,
      tail,
    };
  }

  #pack(packer: ValuePacker): void {
    this.#packedBytes += packer.step();
    if (!packer.isDone) return;
    this.#packer = undefined;
    const packed = packer.result();
    if (packed === undefined) return;
    this.#plainLength = this.#value.length;
    this.#startValue(packed);
  }

  #startValue(value: Uint8Array): void {
    const { length } = value;
    this.#value = value;
    this.#pieceBytes = this.#keyBytes === undefined ? undefined : planPiece(this.#keyBytes, length);
    const tailBytes = this.#pieceBytes === undefined ? 0 : length % OVERFLOW_PAGE_BYTES;
    this.#startWith(tailBytes === 0 ? value : value.subarray(0, length - tailBytes));
  }

  /** The tail, before its piece has a place. */
  #tail(): ValueTail | undefined {
    if (this.#pieceBytes === undefined) return undefined;
    const value = this.#value;
    const inline = value.subarray(this.#bytes.length, value.length - this.#pieceBytes);
    return { inline, page: NO_PAGE, pieceId: 0 };
  }

  #startWith(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#extents = [];
    this.#pagesDone = 0;
  }

  #beginList(): void {
    this.#valueExtents = this.#extents;
    this.#isList = true;
    const list = new ByteWriter({ initialBytes: listBytes(this.#extents.length) });
    list.u32(0);
    writeExtents(list, this.#extents);
    list.patchU32(0, crc32(list.view(LIST_HEAD_BYTES)));
    this.#startWith(list.toBytes());
  }

  #remember(extent: Extent<PageId>): void {
    this.#pagesDone += extent.count;
    const last = this.#extents.at(-1);
    if (last !== undefined && canJoin(last, extent)) {
      this.#extents[this.#extents.length - 1] = {
        first: last.first,
        count: last.count + extent.count,
      };
    } else {
      this.#extents.push(extent);
    }
  }
}

const NOTHING = new Uint8Array(0);
