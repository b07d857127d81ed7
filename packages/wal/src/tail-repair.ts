/**
 * Where a log ends, after a crash: what recovery may cut, and what it must refuse to cut.
 *
 * The walk ends at the first bytes that are no fragment of the log, at position B. Either the write
 * that should have put one there never became durable: a torn tail, nothing of it was acknowledged,
 * and it may go. Or it had been durable, and the bytes have changed since: damage in the middle.
 * The rest of the log tells which, for groups are written one after the other, and within a group
 * one segment after the other:
 *
 * 1. A fragment behind B that proves by `start - syncedDistance > B` that B had been durable.
 * 2. A segment header behind B with `previousLsn > B`: what it follows was durable before it.
 *
 * Either is damage. Both count only from an epoch at least as new as the last sound fragment's: the
 * remains of a tail that was cut before are older. Without a proof the tail is torn. Nothing can
 * prove the last group itself: damage there looks like a torn write, unless the caller knows better
 * (`readFrom`).
 *
 * A log is also damaged if B is the end of its last file, and that file is marked as continued: the
 * later files are missing.
 *
 * Fragments behind B are found byte by byte, for nothing tells where they begin.
 *
 * Source: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), §3,
 * on telling a torn tail from a damaged middle.
 */
import { type TestHooks, assert } from "@kvs/env/internal";
import { crc32, isAllZero } from "@kvs/codec/internal";

import {
  CHUNK_BYTES,
  type CursorOptions,
  LogCursor,
  type Rejection,
  type SegmentSource,
} from "./log-cursor.ts";
import { FRAGMENT_MIN_BYTES, type Lsn, toLsn } from "./geometry.ts";
import {
  FIRST_FRAGMENT,
  FLAGS_MAX,
  FRAGMENT_HEADER_BYTES,
  type FragmentHeader,
  SEALED_FRAGMENT,
  WHOLE_RECORD,
  emptyHeader,
  readFragmentHeader,
  storedChecksum,
} from "./record-format.ts";
import {
  SEGMENT_HEADER_BYTES,
  decodeSegmentHeader,
  isContinued,
  isSameLog,
} from "./segment-format.ts";
import { damaged } from "./wal-error.ts";

/** The end of a log. */
export interface Tail {
  /** End of the last whole record. */
  readonly lsn: Lsn;
  /** Start of that record. Undefined if it begins before the part of the log that was read. */
  readonly lastStart: number | undefined;
  /** Whether that record is encrypted. */
  readonly isSealed: boolean;
  /** What the last fragment proves durable: at most `lsn`. */
  readonly provenLsn: Lsn;
  /** The highest epoch of any sound fragment, also behind the end: the next must be higher. */
  readonly epoch: number;
  /** Whether there is anything behind `lsn` that must go: part of a record, sound fragments. */
  readonly isTorn: boolean;
  /** Why the walk ended. */
  readonly rejection: Rejection;
}

/** A log's files, as far as its end concerns. */
export interface TailSource extends SegmentSource {
  readonly headBase: number;
  readonly lastBase: number;
  /** The newest segment that seems to have begun. */
  lastBegunBase(): number;
}

/**
 * Finds the end of the log. Reads the last segment, and whatever its last record reaches back to.
 *
 * @param knownRecord As in `WalOptions`.
 * @throws {KvsError} `WAL_DAMAGED` if what ends the log there had been durable; errors of the disk.
 */
export async function findTail(
  source: TailSource,
  hooks: TestHooks,
  knownRecord?: number,
): Promise<Tail> {
  const { cursor, rejection, provenLsn, lastStart, isSealed } = await walkTail(source, knownRecord);
  await requireLastFile(source, cursor.position);
  const search = new Lookahead(source, cursor.position, cursor.epoch);
  const proof = await search.run();
  if (proof !== undefined) {
    hooks.probe("wal.damage-proven");
    throw damagedAt(source, rejection, proof);
  }
  const isTorn = cursor.isInsideRecord || search.foundAny || rejection.reason !== "zeros";
  if (isTorn) hooks.probe("wal.torn-tail");
  assert(cursor.recordLsn <= cursor.position, "whole records end where fragments do");
  return {
    lsn: cursor.recordLsn,
    lastStart,
    isSealed,
    provenLsn: toLsn(Math.min(provenLsn, cursor.recordLsn)),
    epoch: Math.max(cursor.epoch, search.highestEpoch),
    isTorn,
    rejection,
  };
}

/**
 * Refuses a log whose last files are missing. A continued segment is always full. One that is marked
 * but has room was cut by release 0.2.0, which leaves the mark.
 */
async function requireLastFile(source: TailSource, end: number): Promise<void> {
  const { geometry, lastBase } = source;
  const nextBase = geometry.endOf(lastBase);
  if (geometry.startAfter(end) < nextBase || !(await isContinued(source, lastBase))) return;
  const path = source.pathOf(nextBase);
  const what = `${path} is missing, but ${source.pathOf(lastBase)} shows that the log continued there`;
  throw damaged(what, { path, offset: 0, expected: nextBase, found: end });
}

/** Damage at the place that `rejection` tells. */
export function damagedAt(
  source: SegmentSource,
  rejection: Rejection,
  proof: number | undefined,
): Error {
  const { base, position, reason, expected, found } = rejection;
  const path = source.pathOf(base);
  const offset = position - base;
  const known =
    proof === undefined
      ? ""
      : `, in a part that was already synced to disk according to position ${proof}`;
  const what = `the log is damaged in ${path} at offset ${offset} (${reason})${known}`;
  const details = { path, offset, position, reason, expected: expected ?? "a sound fragment" };
  return damaged(what, { ...details, found: found ?? reason });
}

/** What a walk to the end of the log has found. */
interface Walk extends Pick<Tail, "rejection" | "lastStart" | "isSealed"> {
  readonly cursor: LogCursor;
  readonly provenLsn: number;
}

/**
 * Walks to the end of the log. If the walk begins a segment and finds no whole record that begins there or later,
 * it is repeated from an earlier segment. The log must not end right behind a segment's header: the
 * header names the end of the previous record, so a record appended there would be unreadable.
 */
async function walkTail(source: TailSource, knownRecord: number | undefined): Promise<Walk> {
  const { geometry, headBase } = source;
  for (let lastBase = source.lastBegunBase(); ;) {
    const { from, provenLsn } = await findWalkStart(source, lastBase, knownRecord);
    const isAtHeader = geometry.isFirstInSegment(from);
    const cursor = new LogCursor({ source, from, mayBeginInside: isAtHeader });
    const walk = await walkToEnd(cursor, provenLsn);
    const isHead = from === headBase + SEGMENT_HEADER_BYTES;
    if (isHead || !isAtHeader || walk.lastStart !== undefined) return walk;
    lastBase = geometry.baseBefore(geometry.baseOf(from));
  }
}

/** Where a walk begins, and what is known to be durable before it has seen anything. */
interface WalkStart {
  readonly from: number;
  readonly provenLsn: number;
}

/**
 * The known record, or else the newest segment whose first fragment begins or ends a record: what lies before it was durable
 * before that segment was begun. Else the head. Most segments begin with the end of a record, so a search for one that begins
 * with a whole record would lead back through most of the log.
 */
async function findWalkStart(
  source: TailSource,
  lastBase: number,
  knownRecord = -1,
): Promise<WalkStart> {
  const { geometry, headBase } = source;
  for (let base = lastBase; ; base = geometry.baseBefore(base)) {
    const from = base + SEGMENT_HEADER_BYTES;
    const isKnownHere = knownRecord > from && knownRecord < geometry.endOf(base);
    // A segment's header is as new as its first records, but for the head's.
    if (base <= headBase && !isKnownHere) return { from, provenLsn: from };
    // A walk from the middle of a segment does not look at its header, so the first fragment is read here too.
    const flags = await flagsAt({ source, from, mayBeginInside: true });
    if (isKnownHere && flags !== undefined) {
      const isRecord = (await flagsAt({ source, from: knownRecord })) !== undefined;
      if (isRecord) return { from: knownRecord, provenLsn: knownRecord };
    }
    if (base <= headBase) return { from, provenLsn: from };
    if (((flags ?? 0) & WHOLE_RECORD) !== 0) return { from, provenLsn: base };
  }
}

/** The flags of the fragment where a walk begins; `undefined` if there is no sound one. */
async function flagsAt(options: CursorOptions): Promise<number | undefined> {
  const step = await new LogCursor({ ...options, chunkBytes: 4096 }).next();
  return step.type === "fragment" ? step.flags : undefined;
}

async function walkToEnd(cursor: LogCursor, provenAtStart: number): Promise<Walk> {
  let provenLsn = provenAtStart;
  let openStart: number | undefined;
  let lastStart: number | undefined;
  let isSealed = false;
  for (;;) {
    const step = cursor.step() ?? (await cursor.next());
    if (step.type === "rejection")
      return { cursor, rejection: step, provenLsn, lastStart, isSealed };
    if ((step.flags & FIRST_FRAGMENT) !== 0) openStart = step.start;
    if (cursor.recordLsn === step.lsn) {
      lastStart = openStart;
      isSealed = (step.flags & SEALED_FRAGMENT) !== 0;
    }
    provenLsn = Math.max(provenLsn, step.start - step.syncedDistance);
  }
}

/** The search behind the end for sound fragments. */
class Lookahead {
  readonly #source: TailSource;
  readonly #end: number;
  readonly #epoch: number;
  readonly #chunk: Uint8Array;
  readonly #view: DataView;
  /** The header being looked at. */
  readonly #header: FragmentHeader = emptyHeader();
  /** Of any sound fragment or header found. */
  highestEpoch = 0;
  foundAny = false;

  /** @param end End of the last fragment taken. @param epoch Its epoch. */
  constructor(source: TailSource, end: number, epoch: number) {
    this.#source = source;
    this.#end = end;
    this.#epoch = epoch;
    const { geometry, lastBase } = source;
    const longestBytes = Math.max(geometry.bytesAt(end), geometry.bytesAt(lastBase));
    this.#chunk = new Uint8Array(Math.min(CHUNK_BYTES, longestBytes));
    this.#view = new DataView(this.#chunk.buffer);
  }

  /** @returns A position that proves that the end had been durable, if there is one. */
  async run(): Promise<number | undefined> {
    const { geometry, lastBase } = this.#source;
    const start = geometry.startAfter(this.#end);
    for (let base = geometry.baseOf(start); base <= lastBase; base = geometry.endOf(base)) {
      const proof = await this.#searchSegment(base, Math.max(start, base));
      if (proof !== undefined) return proof;
    }
    return undefined;
  }

  async #searchSegment(base: number, from: number): Promise<number | undefined> {
    const end = this.#source.geometry.endOf(base);
    let position = from;
    while (end - position >= FRAGMENT_MIN_BYTES) {
      const count = Math.min(this.#chunk.length, end - position);
      const read = await this.#source.read(base, this.#chunk.subarray(0, count), position - base);
      this.#chunk.fill(0, read, count);
      if (position === base && this.#provesByHeader(base)) return base;
      let offset = this.#nextCandidate(0, count);
      for (; offset >= 0; offset = this.#nextCandidate(offset + 1, count)) {
        const found = await this.#verify(base, position + offset, position);
        if (found === undefined) continue;
        if (found.proven > this.#end && found.epoch >= this.#epoch) return found.proven;
      }
      position += Math.max(1, count - FRAGMENT_HEADER_BYTES + 1);
    }
    return undefined;
  }

  /** Rule 2. */
  #provesByHeader(base: number): boolean {
    const header = decodeSegmentHeader(this.#chunk);
    if (header === undefined || header.base !== base) return false;
    if (!isSameLog(header.logId, this.#source.identity.logId)) return false;
    this.highestEpoch = Math.max(this.highestEpoch, header.epoch);
    this.foundAny = true;
    return header.epoch >= this.#epoch && header.previousLsn > this.#end;
  }

  /**
   * The first offset from `from` on that looks like a header: a kind, sound flags, reserved bytes of
   * zero. Or -1.
   *
   * A hot loop: it runs over all that is left of the log, some 64 MiB or more. Of the four reserved
   * bytes at the end of a header the last is looked at first: one that is not zero rules out four
   * offsets. Measured: 0.1 s for 64 MiB of old records.
   */
  #nextCandidate(from: number, count: number): number {
    const bytes = this.#chunk;
    const last = count - FRAGMENT_HEADER_BYTES;
    if (from === 0 && isAllZero(bytes.subarray(0, count))) return -1;
    let offset = from;
    while (offset <= last) {
      if (bytes[offset + 31] !== 0) offset += 4;
      else if (bytes[offset + 12] === 0 || bytes[offset + 13]! > FLAGS_MAX) offset++;
      else if (bytes[offset + 14] !== 0 || bytes[offset + 15] !== 0) offset++;
      else if (this.#view.getUint32(offset + 28, true) !== 0) offset++;
      else return offset;
    }
    return -1;
  }

  /** Whether the bytes at `position` are a sound fragment in its place, and what it proves. */
  async #verify(
    base: number,
    position: number,
    chunkStart: number,
  ): Promise<{ readonly proven: number; readonly epoch: number } | undefined> {
    const end = this.#source.geometry.endOf(base);
    const offset = position - chunkStart;
    const header = this.#header;
    const fault = readFragmentHeader(this.#view, offset, end - position, header);
    if (fault !== undefined || !this.#isInPlace(header, base, position)) return undefined;
    const expected = storedChecksum(this.#view, offset);
    if ((await this.#checksum(base, position, header.length)) !== expected) return undefined;
    this.foundAny = true;
    this.highestEpoch = Math.max(this.highestEpoch, header.epoch);
    return { proven: position - header.syncedDistance, epoch: header.epoch };
  }

  #isInPlace(header: FragmentHeader, base: number, position: number): boolean {
    if (header.previousLsn === position) return true;
    if (position - base !== SEGMENT_HEADER_BYTES) return false;
    return header.previousLsn <= base && base - header.previousLsn < FRAGMENT_MIN_BYTES;
  }

  /** Reads the fragment anew, part by part: it may be longer than the chunk. */
  async #checksum(base: number, position: number, length: number): Promise<number> {
    const from = position - base + 4;
    const to = position - base + FRAGMENT_HEADER_BYTES + length;
    const buffer = new Uint8Array(Math.min(to - from, CHUNK_BYTES));
    let checksum = this.#source.identity.seed;
    for (let at = from; at < to; at += buffer.length) {
      const part = buffer.subarray(0, Math.min(buffer.length, to - at));
      const count = await this.#source.read(base, part, at);
      checksum = crc32(part.subarray(0, count), checksum);
    }
    return checksum;
  }
}
