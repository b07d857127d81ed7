/**
 * Writes a segment from front to back: first its documents by ordinal, then its terms by key. It can be saved between any two
 * documents or postings, and restored by another process.
 *
 * document-record.ts, term-cursor.ts and postings-cursor.ts describe what it writes.
 */
import { type ByteReader, ByteWriter, crc32, writeVarint } from "@kvs/codec/internal";
import { ManyFields } from "@kvs/env";
import type { IndexWrite } from "./index-rows.ts";
import type { Limits } from "./limits.ts";
import { FIXED_PARTS, PAGE_BYTES, Part, type SegmentInfo, pageKey } from "./manifest.ts";
import { KEYWORD, ONCE, REPEATED } from "./postings-cursor.ts";
import {
  OFFSET_BYTES,
  SEPARATORS_PER_PAGE,
  type SegmentPage,
  type VarintReader,
} from "./segment.ts";
import { KeyBuffer } from "./term-key.ts";

/** Two varints of 32 bits, and a norm. */
const POSTING_BYTES_MAX = 11;
/** Five varints. */
const VALUE_HEAD_BYTES_MAX = 48;

export class SegmentWriter extends ManyFields {
  /** The pages that this object has completed, and their bytes. */
  readonly pages: SegmentPage[] = [];
  writtenBytes = 0;
  readonly #limits: Limits;
  readonly #pageCounts: number[] = Array.from({ length: FIXED_PARTS }, () => 0);
  #size = 0;
  #bytes = 0;
  #checksum = 0;
  readonly #offsets = this.#stream(Part.offsets);
  readonly #records = this.#stream(Part.records);
  readonly #postings = this.#stream(Part.postings);
  readonly #positions = this.#stream(Part.positions);

  readonly #leaf = new Uint8Array(PAGE_BYTES);
  #leafBytes = 0;
  readonly #separators = new ByteWriter();
  /** Empty until this object has written a key. */
  readonly #lastKey = new KeyBuffer();
  readonly #value: Uint8Array;

  /** The term that is being written. */
  #count = 0;
  #ordinal = -1;
  #blocksAt = 0;
  #positionsAt = 0;
  readonly #table = new ByteWriter();

  /** Its open block. */
  readonly #block: Uint8Array;
  #blockBytes = 0;
  #blockCount = 0;
  #blockBefore = -1;
  #blockPositionsAt = 0;
  /** `frequency × 256 + 255 - norm` of the postings that the impact before them does not beat or equal. */
  readonly #impacts: Float64Array;
  #impactCount = 0;
  /** Of the last of those. */
  #impactFrequency = 0;
  #impactNorm = 0;

  constructor(limits: Limits) {
    super();
    this.#limits = limits;
    this.#block = new Uint8Array(limits.blockPostings * POSTING_BYTES_MAX);
    this.#impacts = new Float64Array(limits.blockPostings);
    this.#value = new Uint8Array(VALUE_HEAD_BYTES_MAX + limits.inlineBytes);
  }

  /** The documents so far. */
  get size(): number {
    return this.#size;
  }

  /** Adds the record of the next ordinal. */
  addDocument(record: Uint8Array, length: number = record.length): void {
    this.#addOffset();
    this.#records.write(record, 0, length);
    this.#size++;
  }

  #addOffset(): void {
    let rest = this.#records.length;
    for (let left = OFFSET_BYTES; left > 0; left--, rest = Math.floor(rest / 256)) {
      this.#offsets.byte(rest & 0xff);
    }
  }

  /** Adds a position of the posting that is added next, as its distance to the position before, or to 0. */
  addPosition(distance: number): void {
    let rest = distance;
    for (; rest > 0x7f; rest >>>= 7) this.#positions.byte(0x80 | (rest & 0x7f));
    this.#positions.byte(rest);
  }

  copyPositions(reader: VarintReader, count: number): void {
    for (let left = count; left > 0; left--) this.addPosition(reader.next());
  }

  /** Adds a posting to the term that `endTerm` will name. */
  addPosting(ordinal: number, frequency: number, norm: number): void {
    const block = this.#block;
    const text = frequency === 1 ? ONCE : REPEATED;
    const kind = norm === 0 ? KEYWORD : text;
    let at = putVarint(block, this.#blockBytes, (ordinal - this.#ordinal) * 4 + kind);
    if (kind === REPEATED) at = putVarint(block, at, frequency);
    if (kind !== KEYWORD) block[at++] = norm;
    this.#blockBytes = at;
    if (frequency > this.#impactFrequency || norm < this.#impactNorm) {
      this.#impacts[this.#impactCount++] = frequency * 256 + 255 - norm;
      this.#impactFrequency = frequency;
      this.#impactNorm = norm;
    }
    this.#blockCount++;
    this.#ordinal = ordinal;
    this.#count++;
    const limits = this.#limits;
    const isFull =
      this.#blockCount === limits.blockPostings ||
      this.#positions.length - this.#blockPositionsAt >= limits.blockPositionBytes;
    if (isFull) this.#endBlock();
  }

  #endBlock(): void {
    if (this.#blockCount === 0) return;
    const table = this.#table;
    table.varint(this.#ordinal - this.#blockBefore);
    table.varint(this.#blockBytes);
    table.varint(this.#positions.length - this.#blockPositionsAt);
    const impacts = bestImpacts(this.#impacts, this.#impactCount);
    table.varint(impacts.length);
    for (const impact of impacts) {
      table.varint(Math.floor(impact / 256));
      table.u8(255 - (impact & 255));
    }
    this.#postings.write(this.#block, 0, this.#blockBytes);
    this.#beginBlock();
  }

  #beginBlock(): void {
    this.#blockBytes = this.#blockCount = this.#impactCount = this.#impactFrequency = 0;
    this.#blockBefore = this.#ordinal;
    this.#blockPositionsAt = this.#positions.length;
  }

  /** Enters the postings since the last term under a key, which must be above all keys before it. Without postings it does nothing. */
  endTerm(key: KeyBuffer): void {
    if (this.#count === 0) return;
    const value = this.#value;
    const isInline = this.#table.position === 0 && this.#blockBytes <= this.#limits.inlineBytes;
    const positionsBytes = this.#positions.length - this.#positionsAt;
    let at = putVarint(value, 0, this.#count * 2 + (isInline ? 0 : 1));
    at = putVarint(value, at, positionsBytes);
    if (positionsBytes > 0) at = putVarint(value, at, this.#positionsAt);
    if (isInline) {
      at = copy(this.#block, this.#blockBytes, value, at);
    } else {
      this.#endBlock();
      at = putVarint(value, at, this.#blocksAt);
      at = putVarint(value, at, this.#postings.length - this.#blocksAt);
      at = putVarint(value, at, this.#table.position);
      this.#postings.write(this.#table.buffer, 0, this.#table.position);
      this.#table.reset();
    }
    this.#addEntry(key, at);
    this.#count = 0;
    this.#ordinal = -1;
    this.#blocksAt = this.#postings.length;
    this.#positionsAt = this.#positions.length;
    this.#beginBlock();
  }

  #addEntry(key: KeyBuffer, valueBytes: number): void {
    const common = key.shared(this.#lastKey);
    const headBytesMax = 9;
    const entryBytesMax = headBytesMax + key.length + valueBytes;
    if (this.#leafBytes + entryBytesMax - common > this.#limits.leafBytes) this.#endLeaf();
    const isFirst = this.#leafBytes === 0;
    if (isFirst) {
      const length = this.#lastKey.length === 0 ? key.length : common + 1;
      this.#separators.varBytes(key.bytes.subarray(0, length));
    }
    const shared = isFirst ? 0 : common;
    const isLong = isFirst && entryBytesMax > PAGE_BYTES;
    const leaf = isLong ? new Uint8Array(entryBytesMax) : this.#leaf;
    let at = putVarint(leaf, this.#leafBytes, shared);
    at = putVarint(leaf, at, key.length - shared);
    at = putVarint(leaf, at, valueBytes);
    for (let from = shared; from < key.length; from++) leaf[at++] = key.bytes[from]!;
    this.#leafBytes = copy(this.#value, valueBytes, leaf, at);
    this.#lastKey.splice(common, key.bytes, common, key.length);
    if (isLong) this.#endLeaf(leaf);
  }

  #endLeaf(leaf: Uint8Array = this.#leaf): void {
    if (this.#leafBytes === 0) return;
    this.#addPage(Part.leaves, leaf.slice(0, this.#leafBytes));
    this.#leafBytes = 0;
    if (this.#pageCounts[Part.leaves]! % SEPARATORS_PER_PAGE === 0) this.#endSeparators();
  }

  #endSeparators(): void {
    if (this.#separators.position > 0) this.#addPage(Part.separators, this.#separators.take());
  }

  /** Completes the last pages. */
  finish(id: number, endNumber: number): SegmentInfo {
    this.#addOffset();
    this.#endLeaf();
    this.#endSeparators();
    for (const stream of this.#streams()) stream.finish();
    return {
      id,
      size: this.#size,
      deletedCount: 0,
      endNumber,
      bytes: this.#bytes,
      checksum: this.#checksum,
      pageCounts: this.#pageCounts,
    };
  }

  /** Ends the open block and leaf, and writes all that `restore` needs to go on. */
  save(state: ByteWriter): void {
    this.#endBlock();
    this.#endLeaf();
    const totals = [this.#size, this.#bytes, this.#checksum, ...this.#pageCounts];
    const term = [this.#count, this.#ordinal + 1, this.#blocksAt, this.#positionsAt];
    for (const value of [...totals, ...term]) state.varint(value);
    state.varBytes(this.#table.view());
    state.varBytes(this.#separators.view());
    for (const stream of this.#streams()) state.varBytes(stream.tail());
  }

  restore(state: ByteReader): void {
    this.#size = state.varint();
    this.#bytes = state.varint();
    this.#checksum = state.varint();
    for (let part = 0; part < FIXED_PARTS; part++) this.#pageCounts[part] = state.varint();
    this.#count = state.varint();
    this.#ordinal = state.varint() - 1;
    this.#blocksAt = state.varint();
    this.#positionsAt = state.varint();
    this.#table.bytes(state.varBytes());
    this.#separators.bytes(state.varBytes());
    for (const stream of this.#streams())
      stream.restore(this.#pageCounts[stream.part]!, state.varBytes());
    this.#beginBlock();
  }

  /** The completed pages as rows. */
  writes(id: number): IndexWrite[] {
    return this.pages.map(({ part, page, bytes }) => ({
      type: "put",
      key: pageKey(id, part, page),
      value: bytes,
    }));
  }

  #streams(): PagedStream[] {
    return [this.#offsets, this.#records, this.#postings, this.#positions];
  }

  #stream(part: number): PagedStream {
    return new PagedStream(part, (bytes) => this.#addPage(part, bytes));
  }

  #addPage(part: number, bytes: Uint8Array): void {
    const page = { part, page: this.#pageCounts[part]!++, bytes };
    this.pages.push(page);
    this.writtenBytes += bytes.length;
    this.#bytes += bytes.length;
    this.#checksum = (this.#checksum + pageChecksum(page)) >>> 0;
  }
}

/** It depends on the place of the page, so that a sum of these notices two pages that have changed places. */
export function pageChecksum({ part, page, bytes }: SegmentPage): number {
  return crc32(bytes, (page * 8 + part) >>> 0);
}

/** Of some impacts, those that no other has beaten or equalled in both frequency and norm, by falling frequency. */
function bestImpacts(impacts: Float64Array, count: number): number[] {
  const best: number[] = [];
  for (let shortest = -1; ;) {
    let next = -1;
    for (let at = 0; at < count; at++) {
      const impact = impacts[at]!;
      if (impact > next && (impact & 255) > shortest) next = impact;
    }
    if (next < 0) return best;
    best.push(next);
    shortest = next & 255;
  }
}

function putVarint(target: Uint8Array, at: number, value: number): number {
  if (value >= 0x4000) return writeVarint(target, at, value);
  if (value < 0x80) {
    target[at] = value;
    return at + 1;
  }
  target[at] = 0x80 | (value & 0x7f);
  target[at + 1] = value >> 7;
  return at + 2;
}

/** Most terms have a few bytes, for which a view and `set` cost more than a loop. */
function copy(source: Uint8Array, length: number, target: Uint8Array, at: number): number {
  for (let from = 0; from < length; from++) target[at + from] = source[from]!;
  return at + length;
}

/** A part that is one series of bytes, cut into full pages. */
class PagedStream {
  readonly part: number;
  length = 0;
  readonly #onPage: (bytes: Uint8Array) => void;
  readonly #page = new Uint8Array(PAGE_BYTES);
  #filled = 0;

  constructor(part: number, onPage: (bytes: Uint8Array) => void) {
    this.part = part;
    this.#onPage = onPage;
  }

  byte(value: number): void {
    this.length++;
    this.#page[this.#filled++] = value;
    if (this.#filled === PAGE_BYTES) this.finish();
  }

  write(bytes: Uint8Array, from: number, to: number): void {
    const page = this.#page;
    this.length += to - from;
    for (let at = from; at < to;) {
      let filled = this.#filled;
      const end = Math.min(to, at + PAGE_BYTES - filled);
      while (at < end) page[filled++] = bytes[at++]!;
      this.#filled = filled;
      if (filled === PAGE_BYTES) this.finish();
    }
  }

  tail(): Uint8Array {
    return this.#page.subarray(0, this.#filled);
  }

  restore(pageCount: number, tail: Uint8Array): void {
    this.length = pageCount * PAGE_BYTES;
    this.write(tail, 0, tail.length);
  }

  finish(): void {
    if (this.#filled > 0) this.#onPage(this.#page.slice(0, this.#filled));
    this.#filled = 0;
  }
}
