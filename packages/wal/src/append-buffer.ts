/**
 * The tail of the log that is not durable yet: records in the very bytes that will be written.
 *
 *   durable │ group │ group │ … │ filling ─▶ end of the log
 *             oldest              append writes here
 *
 * 1. Groups are contiguous stretches of the log, segment headers and skipped rests included; each is
 *    written only after all before it are durable. So the start of its group proves, for every
 *    fragment, what had been durable: that is `syncedDistance`.
 * 2. A record lies in one group as a whole.
 * 3. A group's bytes belong to the disk while it is being written: `append` never touches a sealed
 *    group, and its buffer is used again only after `releaseOldest`.
 * 4. A record that is longer than a group may be *lent*: it gets its place at once and ends its group, and its bytes
 *    follow in steps (`Group.unfilled`). The group is neither written nor read before the last step.
 *
 * This file is a hot path: `append` of a record that fits allocates nothing and takes a few hundred
 * nanoseconds, most of them for the checksum. Hence one class with plain integers, and a fast path
 * that asks one question only: does it fit into `#free`? Whatever else there is to do for a record,
 * such as sealing it, keeps `#free` at 0, and so happens in the slow path.
 */
import { concatBytes } from "@kvs/codec/internal";
import {
  ManyFields,
  assert,
  badArgument,
  requireBytes,
  requireInteger,
  requireObject,
} from "@kvs/env/internal";
import { type FragmentSealer, type SealKey } from "./fragment-seal.ts";
import { FRAGMENT_MIN_BYTES, type Geometry, type Lsn, toLsn } from "./geometry.ts";
import { type RecordCompressor } from "./record-compression.ts";
import {
  FIRST_FRAGMENT,
  FRAGMENT_HEADER_BYTES,
  LAST_FRAGMENT,
  SEALED_FRAGMENT,
  SEAL_BYTES,
  WHOLE_RECORD,
  STEP_BYTES,
  sealFragment,
  sealFragmentInSteps,
} from "./record-format.ts";
import { type BlockHeader, BlockSealer } from "./block-seal.ts";
import { type LogIdentity, SEGMENT_HEADER_BYTES, encodeSegmentHeader } from "./segment-format.ts";
import { positionsUsedUp, recordTooLarge } from "./wal-error.ts";

/** Below this a loop copies faster than a call out of the engine. */
const LOOP_COPY_BYTES = 48;

/** Takes records and hands out groups. Synchronous throughout. */
export class AppendBuffer extends ManyFields {
  readonly #geometry: Geometry;
  readonly #identity: LogIdentity;
  readonly #groupBytesMax: number;
  readonly #sealer: FragmentSealer | undefined;
  readonly #blocks: BlockSealer | undefined;
  readonly #sealBytes: number;
  readonly #compressor: RecordCompressor | undefined;
  readonly #onKeyUsed: (base: number, keyId: number) => void;
  /** Whether every record takes the slow path. */
  readonly #isSlow: boolean;
  readonly #header: AppendHeader = newHeader();
  readonly #queue: GroupQueue = new GroupQueue();
  #bytes: Uint8Array = this.#queue.takeBuffer();
  #view: DataView = new DataView(this.#bytes.buffer);
  /** Bytes in use of `#bytes`. */
  #fill = 0;
  /** Bytes that the next fragment may take without a second look; 0: none, -1: refused. */
  #free = 0;
  /** Position of `#bytes[0]`. */
  #groupStart = 0;
  /** `#groupStart` minus the position known durable when this group is written. */
  #distance = 0;
  #segmentEnd = 0;
  #lsn = 0;
  #lastStart = 0;
  #recordCount = 0;
  #refusal: (() => Error) | undefined;

  constructor(options: AppendBufferOptions) {
    super();
    const { geometry, identity, lsn, epoch, groupBytesMax = GROUP_BYTES_MAX } = options;
    this.#geometry = geometry;
    this.#identity = identity;
    this.#groupBytesMax = Math.min(groupBytesMax, GROUP_BYTES_MAX);
    this.#sealer = options.sealer;
    this.#sealBytes = options.sealer === undefined ? 0 : SEAL_BYTES;
    this.#blocks = newBlocks(options);
    this.#compressor = options.compressor;
    this.#onKeyUsed = options.onKeyUsed ?? (() => undefined);
    this.#isSlow = this.#sealer !== undefined || this.#compressor !== undefined;
    this.#header.seed = identity.seed;
    this.#header.epoch = epoch;
    this.#begin(lsn);
    this.#lastStart = options.lastStart ?? lsn;
  }

  /** Where the log ends, with all that is buffered. */
  get lsn(): Lsn {
    return this.#lsn as Lsn;
  }

  /** Where the newest record begins: its first fragment. */
  get lastStart(): Lsn {
    return this.#lastStart as Lsn;
  }

  get epoch(): number {
    return this.#header.epoch;
  }

  /** Bytes appended and not released. */
  get bufferedBytes(): number {
    return this.#queue.bytes + this.#fill;
  }

  /** Whether a group is full and waits to be written. */
  get hasSealed(): boolean {
    return !this.#queue.isEmpty;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  /**
   * Copies a record to the end of the log.
   *
   * @param from Where in `payload` the bytes to take begin.
   * @param length How many there are.
   * @returns Its LSN.
   */
  append(kind: number, payload: Uint8Array, from: number, length: number): Lsn {
    const offset = this.#fill;
    const total = FRAGMENT_HEADER_BYTES + length;
    if (total > this.#free) return this.#appendSlowly(kind, payload, from, length);
    this.#copy(payload, from, length, offset + FRAGMENT_HEADER_BYTES);
    const header = this.#header;
    header.length = length;
    header.kind = kind;
    header.flags = WHOLE_RECORD;
    header.previousLsn = this.#lsn;
    header.syncedDistance = this.#distance + offset;
    sealFragment(this.#bytes, this.#view, offset, header);
    this.#fill = offset + total;
    const free = this.#free - total;
    this.#free = free < FRAGMENT_MIN_BYTES ? 0 : free;
    const start = this.#groupStart + offset;
    this.#lastStart = start;
    this.#lsn = start + total;
    this.#recordCount++;
    return this.#lsn as Lsn;
  }

  /** As `append` of `head` and `body` as one payload. `body` stays unchanged until it is durable: invariant 4. */
  lend(kind: number, head: Uint8Array, body: Uint8Array): Lsn {
    const length = head.length + body.length;
    if (length <= this.#groupBytesMax || this.#compressor !== undefined) {
      return this.append(kind, concatBytes([head, body]), 0, length);
    }
    if (this.#refusal !== undefined) throw this.#refusal();
    const key = this.#sealer?.currentKey();
    this.#makeFit(length);
    this.#header.kind = kind;
    this.#header.flags = key === undefined ? 0 : SEALED_FRAGMENT;
    const fragments: LentFragment[] = [];
    this.#placeFragments(length, key, (offset, from, to) => {
      const [bodyFrom, bodyTo] = [from, to].map((at) => Math.max(0, at - head.length));
      const parts = [Uint8Array.from(head.subarray(from, to)), body.subarray(bodyFrom, bodyTo)];
      fragments.push({ offset, header: { ...this.#header }, parts });
    });
    this.#seal(this.#fillInSteps(this.#bytes, fragments, key));
    this.#recordCount++;
    return this.#lsn as Lsn;
  }

  *#fillInSteps(
    bytes: Uint8Array,
    fragments: readonly LentFragment[],
    key: SealKey | undefined,
  ): Generator<void, void, undefined> {
    for (const { offset, header, parts } of fragments) {
      let to = offset + FRAGMENT_HEADER_BYTES + this.#sealBytes;
      for (const part of parts) {
        for (let from = 0; from < part.length; from += STEP_BYTES) {
          bytes.set(part.subarray(from, from + STEP_BYTES), to + from);
          yield;
        }
        to += part.length;
      }
      if (key !== undefined) yield* this.#sealer!.sealInSteps(bytes, offset, header, key);
      yield* sealFragmentInSteps(bytes, offset, header);
    }
  }

  /**
   * Checks that `count` records of `bytes` in all would be taken now.
   *
   * @throws What `append` would throw for any of them.
   */
  assertAccepts(count: number, bytes: number): void {
    if (this.#refusal !== undefined) throw this.#refusal();
    const headers = count * this.#geometry.bytesFor(0, this.#sealBytes);
    this.#assertPositions(this.#geometry.bytesFor(bytes, this.#sealBytes) + headers);
    this.#sealer?.currentKey();
  }

  /** From now on `append` throws what `error` makes. */
  refuse(error: () => Error): void {
    this.#refusal = error;
    this.#free = -1;
  }

  /** Ends a refusal. */
  accept(): void {
    this.#refusal = undefined;
    this.#free = 0;
  }

  /** The oldest group, sealed if it was being filled; `undefined` if nothing is buffered. */
  oldest(): Group | undefined {
    if (this.#queue.isEmpty) this.#seal();
    return this.#queue.oldest;
  }

  /** The group that holds the byte at `position`, if it is buffered. The bytes stay owned here. */
  groupAt(position: number): Group | undefined {
    if (position < this.#groupStart || position >= this.#lsn) {
      const group = this.#queue.at(position);
      while (group?.unfilled?.next().done === false);
      return group;
    }
    this.#closeBlock();
    return this.#filling();
  }

  /** Forgets the oldest group: it is durable. */
  releaseOldest(): void {
    this.#queue.release();
  }

  /**
   * Forgets everything after `position`, the end of a record, and of a block. What follows has the next
   * epoch, so that no byte of what was cut can pass for it.
   *
   * @param lastStart The start of the record that ends at `position`.
   */
  cutAfter(position: Lsn, lastStart: number): void {
    assert(position <= this.#lsn, "a cut lies within the log");
    this.#seal();
    this.#queue.cutAfter(position, lastStart);
    assert(this.#header.epoch < 0xffff_ffff, "epochs fit 32 bits");
    this.#header.epoch++;
    this.#begin(position);
    this.#lastStart = lastStart;
  }

  /** Starts an empty group at `lsn`. */
  #begin(lsn: number): void {
    this.#lsn = lsn;
    this.#groupStart = lsn;
    this.#segmentEnd = this.#geometry.endAfter(lsn);
    this.#distance = 0;
    this.#fill = 0;
    if (this.#free > 0) this.#free = 0;
  }

  #filling(unfilled?: Iterator<void>): Group {
    return {
      bytes: this.#bytes,
      start: this.#groupStart,
      length: this.#fill,
      lsn: this.lsn,
      lastStart: this.#lastStart,
      unfilled,
    };
  }

  #seal(unfilled?: Iterator<void>): void {
    if (this.#fill === 0) return;
    this.#closeBlock();
    this.#queue.push(this.#filling(unfilled));
    this.#useBuffer(this.#queue.takeBuffer());
    this.#begin(this.#lsn);
  }

  /** Everything the fast path leaves out: refusal, a new group, several fragments, sealing. */
  #appendSlowly(kind: number, payload: Uint8Array, from: number, length: number): Lsn {
    if (this.#refusal !== undefined) throw this.#refusal();
    const plain = rangeOf(payload, from, length);
    const packed = this.#compressor?.pack(plain);
    const content = packed?.content ?? plain;
    this.#makeFit(content.length);
    const key = this.#sealer?.currentKey();
    this.#header.kind = kind;
    this.#header.flags = (key === undefined ? 0 : SEALED_FRAGMENT) | (packed?.flags ?? 0);
    if (key === undefined || !this.#appendToBlock(content, key))
      this.#appendFragments(content, key);
    this.#openFastPath();
    this.#recordCount++;
    return this.#lsn as Lsn;
  }

  /** Begins a new group, or a larger buffer, if a record of `length` does not fit. */
  #makeFit(length: number): void {
    const needed = this.#geometry.bytesFor(length, this.#sealBytes);
    this.#assertPositions(needed);
    if (this.#fill > 0 && this.#fill + needed > this.#groupBytesMax) this.#seal();
    this.#reserve(this.#fill + needed);
  }

  #assertPositions(needed: number): void {
    if (this.#lsn + needed > Number.MAX_SAFE_INTEGER - this.#geometry.bytesAt(this.#lsn + needed)) {
      throw positionsUsedUp(this.#lsn);
    }
  }

  /** Lets the fast path use what is left of buffer and segment. */
  #openFastPath(): void {
    if (this.#isSlow) return;
    const position = this.#groupStart + this.#fill;
    const capacity = Math.min(this.#bytes.length, this.#groupBytesMax) - this.#fill;
    const free = Math.min(capacity, this.#segmentEnd - position);
    this.#free = free < FRAGMENT_MIN_BYTES ? 0 : free;
  }

  /** @returns false if the record cannot be sealed with others: nothing was done. */
  #appendToBlock(content: Uint8Array, key: SealKey): boolean {
    const blocks = this.#blocks;
    const length = SEAL_BYTES + content.length;
    const total = FRAGMENT_HEADER_BYTES + length;
    const start = this.#groupStart + this.#fill;
    const rest = this.#segmentEnd - start;
    if (blocks === undefined || !blocks.takes(content.length)) return false;
    if (rest < total || rest < FRAGMENT_MIN_BYTES) return false;
    if (!blocks.continuesWith(content.length, key)) this.#closeBlock();
    this.#place(length, start);
    this.#header.flags |= WHOLE_RECORD;
    blocks.add(this.#view, this.#fill, { header: this.#header, content, key });
    this.#onKeyUsed(this.#geometry.baseBefore(this.#segmentEnd), key.id);
    this.#fill += total;
    this.#lastStart = start;
    this.#lsn = start + total;
    return true;
  }

  #closeBlock(): void {
    this.#blocks?.close(this.#bytes, this.#view);
  }

  /** Says where the next fragment is. */
  #place(length: number, start: number): void {
    const header = this.#header;
    header.length = length;
    header.start = start;
    header.previousLsn = this.#lsn;
    header.syncedDistance = this.#distance + this.#fill;
  }

  /** @param key `undefined`: they are not sealed. */
  #appendFragments(content: Uint8Array, key: SealKey | undefined): void {
    this.#placeFragments(content.length, key, (offset, from, to) => {
      this.#bytes.set(content.subarray(from, to), offset + FRAGMENT_HEADER_BYTES + this.#sealBytes);
      if (key !== undefined) this.#sealer?.seal(this.#bytes, offset, this.#header, key);
      sealFragment(this.#bytes, this.#view, offset, this.#header);
    });
  }

  /** Cuts a record into fragments. `fill` gets the offset of each and its range of the content, with `#header` set. */
  #placeFragments(
    length: number,
    key: SealKey | undefined,
    fill: (offset: number, from: number, to: number) => void,
  ): void {
    this.#closeBlock();
    const header = this.#header;
    const { flags } = header;
    const sealBytes = key === undefined ? 0 : SEAL_BYTES;
    let done = 0;
    do {
      if (this.#segmentEnd - (this.#groupStart + this.#fill) < FRAGMENT_MIN_BYTES) this.#roll();
      const offset = this.#fill;
      const start = this.#groupStart + offset;
      const rest = this.#segmentEnd - start - FRAGMENT_HEADER_BYTES - sealBytes;
      const count = Math.min(length - done, rest);
      const first = done === 0 ? FIRST_FRAGMENT : 0;
      const last = done + count === length ? LAST_FRAGMENT : 0;
      const to = offset + FRAGMENT_HEADER_BYTES + sealBytes;
      this.#place(sealBytes + count, start);
      header.flags = first | last | flags;
      if (key !== undefined) {
        this.#onKeyUsed(this.#geometry.baseBefore(this.#segmentEnd), key.id);
      }
      fill(offset, done, done + count);
      this.#fill = to + count;
      if (first !== 0) this.#lastStart = start;
      this.#lsn = start + FRAGMENT_HEADER_BYTES + header.length;
      done += count;
    } while (done < length);
  }

  /** Goes on in the next segment: skips the rest of this one and writes the header of that one. */
  #roll(): void {
    const base = this.#segmentEnd;
    if (this.#fill === 0) {
      // A group never begins with a skipped rest: it would cost a write of its own.
      this.#distance = base - this.#lsn;
      this.#groupStart = base;
    } else {
      const rest = base - (this.#groupStart + this.#fill);
      this.#bytes.fill(0, this.#fill, this.#fill + rest);
      this.#fill += rest;
    }
    encodeSegmentHeader(this.#bytes, this.#fill, {
      segmentBytes: this.#geometry.bytesAt(base),
      logId: this.#identity.logId,
      base,
      previousLsn: this.#lsn,
      epoch: this.#header.epoch,
    });
    this.#fill += SEGMENT_HEADER_BYTES;
    this.#segmentEnd = this.#geometry.endOf(base);
  }

  /** Makes the buffer at least `bytes` long. */
  #reserve(bytes: number): void {
    if (bytes <= this.#bytes.length) return;
    const doubled = Math.min(this.#bytes.length * 2, GROUP_BYTES_MAX);
    const larger = new Uint8Array(Math.max(bytes, doubled));
    larger.set(this.#bytes.subarray(0, this.#fill));
    this.#useBuffer(larger);
  }

  #useBuffer(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }

  #copy(source: Uint8Array, from: number, length: number, to: number): void {
    const target = this.#bytes;
    if (length > LOOP_COPY_BYTES) target.set(rangeOf(source, from, length), to);
    else for (let at = 0; at < length; at++) target[to + at] = source[from + at]!;
  }
}

/** A fragment that has its place, and what is to be copied there. */
interface LentFragment {
  readonly offset: number;
  readonly header: AppendHeader;
  readonly parts: readonly Uint8Array[];
}

function rangeOf(bytes: Uint8Array, from: number, length: number): Uint8Array {
  return length === bytes.length ? bytes : bytes.subarray(from, from + length);
}

export interface AppendBufferOptions {
  readonly geometry: Geometry;
  readonly identity: LogIdentity;
  /** Where the durable log ends. */
  readonly lsn: Lsn;
  /** Where its last record begins. Default: `lsn`, which means that no record is known. */
  readonly lastStart?: number;
  readonly epoch: number;
  /** At most `GROUP_BYTES_MAX`; less makes rare timing common. */
  readonly groupBytesMax?: number;
  /** Seals every record. */
  readonly sealer?: FragmentSealer | undefined;
  /** Seals records in blocks of at most so many bytes; 0: each by itself. */
  readonly blockBytes?: number;
  readonly compressor?: RecordCompressor | undefined;
  /** Told of every segment that a key is used in. */
  readonly onKeyUsed?: (base: number, keyId: number) => void;
}

/** What every fragment's header is written from. */
export interface AppendHeader extends BlockHeader {
  start: number;
  seed: number;
}

function newHeader(): AppendHeader {
  const place = { start: 0, length: 0, previousLsn: 0, syncedDistance: 0 };
  return { ...place, epoch: 1, kind: 1, flags: WHOLE_RECORD, seed: 0 };
}

/** What seals records together; `undefined`: nothing does. */
function newBlocks(options: AppendBufferOptions): BlockSealer | undefined {
  const { sealer, identity, blockBytes = 0 } = options;
  if (sealer === undefined || blockBytes === 0) return undefined;
  return new BlockSealer(sealer, identity.seed, blockBytes);
}

/**
 * Several records in one buffer, for `Wal.appendBatch`. The arrays may be longer than `count`, and
 * may be reused for the next batch.
 */
export interface RecordBatch {
  readonly count: number;
  /** The concatenated payloads, which are copied during the call. */
  readonly bytes: Uint8Array;
  /**
   * The end offset of each payload in `bytes`. The first payload begins at 0, and each later one
   * begins where the previous one ends.
   */
  readonly ends: Uint32Array;
  /** The kind of each record, from 1 to 255. */
  readonly kinds: Uint8Array;
  /** If given, receives the start position of each record, as `lastStart` would report it. */
  readonly starts?: Float64Array;
  /** If given, receives the LSN (end position) of each record. */
  readonly lsns?: Float64Array;
}

/**
 * Checks a batch as a whole, so that all of it is appended or nothing.
 *
 * @returns Bytes of all payloads.
 * @throws {KvsError} `WAL_RECORD_TOO_LARGE`.
 */
export function checkBatch(batch: RecordBatch, maxRecordBytes: number): number {
  requireObject("batch", batch);
  const { count, bytes, ends, kinds, starts, lsns } = batch;
  requireBytes("batch.bytes", bytes);
  requireNumbers("batch.ends", ends);
  requireNumbers("batch.kinds", kinds);
  if (starts !== undefined) requireNumbers("batch.starts", starts);
  if (lsns !== undefined) requireNumbers("batch.lsns", lsns);
  const resultsMax = Math.min(starts?.length ?? Infinity, lsns?.length ?? Infinity);
  requireInteger("batch.count", count, 0, Math.min(ends.length, kinds.length, resultsMax));
  let from = 0;
  for (let at = 0; at < count; at++) {
    const to = ends[at]!;
    requireInteger("each of batch.ends", to, from, bytes.length);
    requireInteger("kind", kinds[at]!, 1, 255);
    if (to - from > maxRecordBytes) throw recordTooLarge(to - from, maxRecordBytes);
    from = to;
  }
  return from;
}

function requireNumbers(name: string, value: unknown): void {
  if (Array.isArray(value) || (ArrayBuffer.isView(value) && "length" in value)) return;
  throw badArgument(name, "a typed array", value);
}

/** What most groups fit into; grown by doubling. */
const BUFFER_BYTES_MIN: number = 64 << 10;
/** One being filled, one being written, one between. */
const SPARE_BUFFERS_MAX = 2;

/** Groups that wait to be written, oldest first, and the buffers of those that were. */
class GroupQueue {
  #groups: Group[] = [];
  #bytes = 0;
  readonly #spareBuffers: Uint8Array[] = [];

  /** Bytes of all groups. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  get oldest(): Group | undefined {
    return this.#groups[0];
  }

  push(group: Group): void {
    this.#groups.push(group);
    this.#bytes += group.length;
  }

  /** The group that holds the byte at `position`. */
  at(position: number): Group | undefined {
    return this.#groups.find(({ start, lsn }) => position >= start && position < lsn);
  }

  /** Forgets the oldest group: it is durable. */
  release(): void {
    const group = this.#groups.shift();
    assert(group !== undefined, "what is released was handed out");
    this.#bytes -= group.length;
    const isReusable = group.bytes.length <= GROUP_BYTES_MAX;
    if (isReusable && this.#spareBuffers.length < SPARE_BUFFERS_MAX) {
      this.#spareBuffers.push(group.bytes);
    }
  }

  /** Forgets everything after `position`, the end of a record. */
  cutAfter(position: number, lastStart: number): void {
    const groups = this.#groups;
    this.#groups = [];
    this.#bytes = 0;
    for (const group of groups) {
      if (group.start < position) this.push(cutGroup(group, position, lastStart));
    }
  }

  /** A buffer for the next group, with any content. */
  takeBuffer(): Uint8Array {
    return this.#spareBuffers.pop() ?? new Uint8Array(BUFFER_BYTES_MIN);
  }
}

/** A group is written at once: enough to keep a disk busy, little enough to wait for. */
export const GROUP_BYTES_MAX: number = 4 << 20;

/** A stretch of the log, ready to be written. */
export interface Group {
  readonly bytes: Uint8Array;
  /** Position of `bytes[0]`. */
  readonly start: number;
  /** How many of the bytes belong to it. */
  readonly length: number;
  /** Where it ends: durable once it is written. */
  readonly lsn: Lsn;
  /** Where its last record begins. */
  readonly lastStart: number;
  /** Steps that complete its bytes, if it holds a record that was lent. */
  readonly unfilled: Iterator<void> | undefined;
}

/** What is left of a group when the log ends at `position`, which lies behind its start. */
function cutGroup(group: Group, position: number, lastStart: number): Group {
  if (group.lsn <= position) return group;
  return { ...group, length: position - group.start, lsn: toLsn(position), lastStart };
}
