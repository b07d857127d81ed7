import { concatBytes } from "@kvs/codec/internal";
import { damagedIndex } from "./index-error.ts";
import type { Loader } from "./loader.ts";
import { PAGE_BYTES, PENDING_SEGMENT, Part, type SegmentInfo, pageKey } from "./manifest.ts";
import type { CachedPage } from "./page-cache.ts";
import { byteString } from "./term-key.ts";

export const SEPARATORS_PER_PAGE = 256;
export const OFFSET_BYTES = 6;
/** Under this part, which no row of a finished segment has, decoded separators are cached. */
const DECODED_SEPARATORS = Part.merge;
/** What a short string takes beside its characters. */
const STRING_BYTES = 32;

export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The fixed parts of a segment, and its cached pages. Its methods run within an attempt of the loader. */
export class Segment {
  readonly id: number;
  readonly size: number;
  readonly leafCount: number;
  readonly #pages = new Map<number, CachedPage>();

  /** @param pages All pages of a segment that is not stored. */
  constructor(info: SegmentInfo, pages: readonly SegmentPage[] = []) {
    this.id = info.id;
    this.size = info.size;
    this.leafCount = info.pageCounts[Part.leaves]!;
    for (const { part, page, bytes } of pages) {
      this.#pages.set(slotOf(part, page), { value: bytes, bytes: bytes.length, isUsed: true });
    }
  }

  page(loader: Loader, part: number, page: number): Uint8Array {
    const cached = this.#pages.get(slotOf(part, page));
    if (cached !== undefined) {
      cached.isUsed = true;
      return cached.value as Uint8Array;
    }
    const bytes = loader.row(pageKey(this.id, part, page));
    if (bytes === undefined) throw missingPage(this.id, part, page);
    loader.cache.add(this.#pages, slotOf(part, page), bytes, bytes.buffer.byteLength);
    return bytes;
  }

  /** Bytes of a part whose pages are all full but the last. */
  read(loader: Loader, part: number, offset: number, length: number): Uint8Array {
    if (length === 0) return NO_BYTES;
    let page = Math.floor(offset / PAGE_BYTES);
    let from = offset - page * PAGE_BYTES;
    if (from + length <= PAGE_BYTES) {
      return this.page(loader, part, page).subarray(from, from + length);
    }
    const pieces: Uint8Array[] = [];
    for (let left = length; left > 0; left -= PAGE_BYTES - from, from = 0) {
      pieces.push(this.page(loader, part, page++).subarray(from, from + left));
    }
    return concatBytes(pieces);
  }

  /** As `read`, but moves a reader to the bytes, which others may follow. A view costs more than decoding a rare term. */
  // oxlint-disable-next-line eslint/max-params -- an object would be made for each block
  readWith(
    reader: VarintReader,
    loader: Loader,
    part: number,
    offset: number,
    length: number,
  ): void {
    const page = Math.floor(offset / PAGE_BYTES);
    const from = offset - page * PAGE_BYTES;
    if (length > 0 && from + length <= PAGE_BYTES)
      reader.reset(this.page(loader, part, page), from);
    else reader.reset(this.read(loader, part, offset, length), 0);
  }

  /** The record of a document: document-record.ts. */
  record(loader: Loader, ordinal: number): Uint8Array {
    const from = this.#offset(loader, ordinal);
    return this.read(loader, Part.records, from, this.#offset(loader, ordinal + 1) - from);
  }

  #offset(loader: Loader, ordinal: number): number {
    const page = Math.floor(ordinal / (PAGE_BYTES / OFFSET_BYTES));
    const bytes = this.page(loader, Part.offsets, page);
    const at = ordinal * OFFSET_BYTES - page * PAGE_BYTES;
    const low = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
    const high = bytes[at + 3]! | (bytes[at + 4]! << 8) | (bytes[at + 5]! << 16);
    return high * 0x100_0000 + low;
  }

  /** The leaf of the dictionary in which a key would be: the last whose separator is not above the key, or else the first. */
  leafOf(loader: Loader, key: string): number {
    let page = 0;
    for (let high = Math.ceil(this.leafCount / SEPARATORS_PER_PAGE) - 1; page < high;) {
      const middle = (page + high + 1) >> 1;
      if (this.#separators(loader, middle)[0]! <= key) page = middle;
      else high = middle - 1;
    }
    const separators = this.#separators(loader, page);
    let low = 0;
    for (let high = separators.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (separators[middle]! <= key) low = middle;
      else high = middle - 1;
    }
    return page * SEPARATORS_PER_PAGE + low;
  }

  /** No key of this leaf is below its separator, and every key of the leaves before it is. */
  separator(loader: Loader, leaf: number): string {
    const page = Math.floor(leaf / SEPARATORS_PER_PAGE);
    return this.#separators(loader, page)[leaf % SEPARATORS_PER_PAGE]!;
  }

  #separators(loader: Loader, page: number): readonly string[] {
    const slot = slotOf(DECODED_SEPARATORS, page);
    const cached = this.#pages.get(slot);
    if (cached !== undefined) {
      cached.isUsed = true;
      return cached.value as string[];
    }
    const reader = new VarintReader(this.page(loader, Part.separators, page));
    const separators: string[] = [];
    while (reader.at < reader.bytes.length) {
      const length = reader.next();
      separators.push(byteString(reader.bytes, reader.at, (reader.at += length)));
    }
    const bytes = reader.at + separators.length * STRING_BYTES;
    // An entry in the cache would keep all pages of a pending segment alive.
    if (this.id === PENDING_SEGMENT)
      this.#pages.set(slot, { value: separators, bytes, isUsed: true });
    else loader.cache.add(this.#pages, slot, separators, bytes);
    return separators;
  }
}

export interface SegmentPage {
  readonly part: number;
  readonly page: number;
  readonly bytes: Uint8Array;
}

function slotOf(part: number, page: number): number {
  return page * 8 + part;
}

export function missingPage(segment: number, part: number, page: number): Error {
  return damagedIndex(
    `lacks page ${page} of the ${Object.keys(Part)[part]!} of segment ${segment}`,
  );
}

/**
 * Reads the varints in the pages of segments. Unlike `ByteReader` it checks nothing, as the store has verified those pages.
 * Beyond the end it reads zeros.
 */
export class VarintReader {
  bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array = NO_BYTES, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  reset(bytes: Uint8Array, at: number): this {
    this.bytes = bytes;
    this.at = at;
    return this;
  }

  byte(): number {
    return this.bytes[this.at++]! | 0;
  }

  next(): number {
    const first = this.byte();
    if (first < 0x80) return first;
    const second = this.byte();
    const low = (first & 0x7f) | ((second & 0x7f) << 7);
    return second < 0x80 ? low : this.#rest(low);
  }

  #rest(low: number): number {
    for (let value = low, factor = 0x4000; ; factor *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  /** Bytes after their count, as a view. */
  varBytes(): Uint8Array {
    const length = this.next();
    return this.bytes.subarray(this.at, (this.at += length));
  }

  /** Moves past bytes and their count. */
  skipBytes(): void {
    const length = this.next();
    this.at += length;
  }
}
