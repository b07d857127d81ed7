/**
 * Walks the fragments of a log in order and takes nothing for one that does not belong there.
 *
 * A fragment at position P, after one of epoch E that ended at L, is taken if and only if
 *
 * 1. its header is plausible, and it lies within its segment;
 * 2. `previousLsn` is L: what stood at another position, such as a recycled segment's old content,
 *    never is;
 * 3. its epoch is at least E: the remains of a tail that was cut are older;
 * 4. its checksum, begun with this log's seed, is right;
 * 5. it continues the record that is open, in the same epoch and kind, sealed and compressed as its
 *    beginning is, or begins one if none is;
 * 6. it continues the block that is open, or begins one or is in none if none is (see block-seal.ts). A walk
 *    may begin inside a block.
 *
 * A segment is entered through its header: sound, of this log, with its own base, `previousLsn` L
 * and an epoch of at least E. A walk that begins in the middle of a segment does not look at it.
 *
 * Reads are of large chunks; a fragment's payload lies in the chunk, and is valid until the next
 * `fill`. Memory: a chunk, or the largest fragment.
 */
import { ManyFields, assert } from "@kvs/env/internal";

import { FRAGMENT_MIN_BYTES, type Geometry, type Lsn } from "./geometry.ts";
import {
  FIRST_FRAGMENT,
  FRAGMENT_HEADER_BYTES,
  type FragmentHeader,
  LAST_FRAGMENT,
  emptyHeader,
  fragmentChecksum,
  WHOLE_RECORD,
  readFragmentHeader,
  sealBytesOf,
  storedChecksum,
} from "./record-format.ts";
import { BlockWalk } from "./block-seal.ts";
import { RunChecksum } from "./run-checksum.ts";
import {
  type LogIdentity,
  SEGMENT_HEADER_BYTES,
  decodeSegmentHeader,
  isSameLog,
} from "./segment-format.ts";
import { RECORD_BYTES_MAX } from "./wal-options.ts";

/** Read at once: large enough for a disk's full speed, small enough to hold several. */
export const CHUNK_BYTES: number = 1 << 20;

/** Where a cursor gets its bytes: the files of a log, or a test. */
export interface SegmentSource {
  readonly geometry: Geometry;
  readonly identity: LogIdentity;
  pathOf(base: number): string;
  /** Fills `target` from a segment's file; fewer bytes only at its end, 0 if it is not there. */
  read(base: number, target: Uint8Array, offset: number): Promise<number>;
}

/** A payload that occupies the range [from, to) of a larger buffer. */
export interface PayloadRange {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/** One fragment that belongs to the log. Its payload lies in the cursor's chunk. */
export interface Fragment extends PayloadRange {
  readonly type: "fragment";
  readonly start: number;
  readonly lsn: number;
  readonly kind: number;
  readonly flags: number;
  readonly epoch: number;
  readonly syncedDistance: number;
}

/** Why the bytes where the next fragment should be are none. */
export interface Rejection {
  readonly type: "rejection";
  /** Where the fragment should begin. */
  readonly position: number;
  readonly base: number;
  readonly reason: RejectionReason;
  readonly expected?: number;
  readonly found?: number;
}

/**
 * - `no segment`, `segment header`: there is none, or not one that belongs here.
 * - `zeros`, `header`, `length`: no plausible header.
 * - `previous`, `epoch`, `checksum`, `sequence`: rules 2 to 6 above.
 */
export type RejectionReason =
  | "no segment"
  | "segment header"
  | "zeros"
  | "header"
  | "length"
  | "previous"
  | "epoch"
  | "checksum"
  | "sequence";

export interface CursorOptions {
  readonly source: SegmentSource;
  /** The start of a record, or the end of the one before. */
  readonly from: number;
  /** Bytes read at once, at least. Default: `CHUNK_BYTES`. */
  readonly chunkBytes?: number;
  /**
   * Where the durable log ends now: what lies behind it may change, and is not kept from one read
   * for later. Default: nothing changes.
   */
  readonly limit?: () => number;
  /**
   * The walk begins at a segment's first fragment, which may continue a record whose beginning was
   * dropped: such fragments are taken for a record that nobody wants.
   */
  readonly mayBeginInside?: boolean;
}

/** The record of which not all fragments have been seen. */
interface OpenRecord {
  readonly start: number;
  readonly kind: number;
  readonly epoch: number;
  /** Whether it is sealed, and how it is compressed. */
  readonly packing: number;
  /** Content so far, without seals. */
  bytes: number;
}

export class LogCursor extends ManyFields {
  readonly #source: SegmentSource;
  readonly #geometry: Geometry;
  readonly #chunkBytes: number;
  readonly #limit: () => number;
  #mayBeginInside: boolean;
  #chunk: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(this.#chunk.buffer);
  /** Position of `#chunk[0]`, and after its last byte. */
  #chunkStart = -1;
  #chunkEnd = -1;
  readonly #runs: RunChecksum;
  /** Where in the chunk the latest run of fragments ends, and whether all its checksums are right. */
  #runEnd = 0;
  #isRunSound = false;
  /** Bytes from the next fragment's start on that the next `fill` must bring. */
  #wanted = 0;
  /** Base of the segment whose header was checked, or -1. */
  #segmentBase = -1;
  #segmentEnd = -1;
  /** `previousLsn` that the next fragment must carry; `undefined` before the first header. */
  #previous: number | undefined;
  #open: OpenRecord | undefined;
  readonly #block: BlockWalk = new BlockWalk();
  /** The header being looked at. */
  readonly #header: FragmentHeader = emptyHeader();
  #position: number;
  #recordLsn: number;
  #epoch = 1;

  constructor(options: CursorOptions) {
    super();
    this.#source = options.source;
    this.#geometry = options.source.geometry;
    this.#runs = new RunChecksum(options.source.identity.seed);
    this.#chunkBytes = options.chunkBytes ?? CHUNK_BYTES;
    this.#limit = options.limit ?? (() => Number.POSITIVE_INFINITY);
    this.#mayBeginInside = options.mayBeginInside ?? false;
    this.#position = options.from;
    this.#recordLsn = options.from;
    const start = this.#geometry.startAfter(options.from);
    if (this.#geometry.isFirstInSegment(start)) return;
    // Where the fragment before ended follows from where this one begins: no header is needed.
    this.#segmentBase = this.#geometry.baseOf(start);
    this.#segmentEnd = this.#geometry.endOf(start);
    this.#previous = start;
  }

  /** End of the last fragment taken. */
  get position(): number {
    return this.#position;
  }

  /** End of the last record or block taken as a whole: everything after it may be cut. */
  get recordLsn(): Lsn {
    return this.#recordLsn as Lsn;
  }

  /** Epoch of the last fragment taken. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether a record or block has begun whose last fragment was not seen. */
  get isInsideRecord(): boolean {
    return this.#open !== undefined || this.#block.isOpen;
  }

  /**
   * Takes the next fragment, from bytes that are there.
   *
   * @returns `undefined` if more bytes are needed: call `fill`, which ends the life of the
   *   payloads handed out, then `step` again. After a rejection it returns the same one.
   */
  step(): Fragment | Rejection | undefined {
    const position = this.#position;
    const isInSegment =
      position >= this.#segmentBase + SEGMENT_HEADER_BYTES &&
      position + FRAGMENT_MIN_BYTES <= this.#segmentEnd;
    const start = isInSegment ? position : this.#geometry.startAfter(position);
    const base = isInSegment ? this.#segmentBase : this.#geometry.baseOf(start);
    if (base !== this.#segmentBase) {
      if (!this.#has(base, SEGMENT_HEADER_BYTES)) return this.#want(base, SEGMENT_HEADER_BYTES);
      const entered = this.#enter(base);
      if (entered !== undefined) return entered;
    }
    const rest = this.#segmentEnd - start;
    if (!this.#has(start, FRAGMENT_HEADER_BYTES)) return this.#want(start, FRAGMENT_HEADER_BYTES);
    const header = this.#header;
    const fault = readFragmentHeader(this.#view, start - this.#chunkStart, rest, header);
    if (fault !== undefined) return { type: "rejection", position: start, base, reason: fault };
    const rejection = this.#check(header, start, base);
    if (rejection !== undefined) return rejection;
    const total = FRAGMENT_HEADER_BYTES + header.length;
    if (!this.#has(start, total)) return this.#want(start, total);
    return this.#verify(header, start, base) ?? this.#take(header, start);
  }

  /** As `step`, reading what is missing. Call it where `step` has said `undefined`: most need no promise. */
  async next(): Promise<Fragment | Rejection> {
    for (;;) {
      const step = this.step();
      if (step !== undefined) return step;
      await this.fill();
    }
  }

  /** Reads what the last `step` missed. @throws {KvsError} as `SegmentSource.read`. */
  async fill(): Promise<void> {
    const start = this.#chunkStart;
    const base = this.#geometry.baseOf(start);
    const rest = this.#geometry.endOf(base) - start;
    const bytes = Math.min(rest, Math.max(this.#chunkBytes, this.#wanted));
    if (this.#chunk.length < bytes) {
      this.#chunk = new Uint8Array(bytes);
      this.#view = new DataView(this.#chunk.buffer);
    }
    const target = this.#chunk.subarray(0, bytes);
    const limit = this.#limit();
    const count = await this.#source.read(base, target, start - base);
    // What a short or missing file does not hold reads as zeros, which are no fragment.
    if (count < bytes) target.fill(0, count);
    this.#chunkEnd = Math.max(start + this.#wanted, Math.min(start + bytes, limit));
  }

  #has(start: number, bytes: number): boolean {
    return start >= this.#chunkStart && start + bytes <= this.#chunkEnd;
  }

  /** Makes the next `fill` begin at `start`. */
  #want(start: number, bytes: number): undefined {
    this.#chunkStart = start;
    this.#chunkEnd = -1;
    this.#runEnd = 0;
    this.#wanted = bytes;
  }

  /** Checks the header of the segment that the next fragment lies in. */
  #enter(base: number): Rejection | undefined {
    const offset = base - this.#chunkStart;
    const header = decodeSegmentHeader(this.#chunk, offset);
    const { identity } = this.#source;
    const isOurs =
      header !== undefined && header.base === base && isSameLog(header.logId, identity.logId);
    const previous = this.#previous;
    const isNext =
      isOurs &&
      (previous === undefined || header.previousLsn === previous) &&
      !this.#isOutdated(header);
    if (!isNext) return { type: "rejection", position: base, base, reason: "segment header" };
    this.#segmentBase = base;
    this.#segmentEnd = this.#geometry.endOf(base);
    this.#epoch = Math.max(this.#epoch, header.epoch);
    this.#previous = header.previousLsn;
    return undefined;
  }

  #check(header: FragmentHeader, position: number, base: number): Rejection | undefined {
    assert(this.#previous !== undefined, "a segment is entered through its header");
    const type = "rejection";
    if (header.previousLsn !== this.#previous) {
      const found = header.previousLsn;
      return { type, position, base, reason: "previous", expected: this.#previous, found };
    }
    if (this.#isOutdated(header)) {
      return { type, position, base, reason: "epoch", expected: this.#epoch, found: header.epoch };
    }
    const isFirst = (header.flags & FIRST_FRAGMENT) !== 0;
    const open = this.#open;
    const isExpected = isFirst
      ? open === undefined
      : this.#mayBeginInside || (open !== undefined && continues(open, header));
    const isFirstInSegment = position === base + SEGMENT_HEADER_BYTES;
    if (!isExpected || !this.#block.allows(header, isFirstInSegment)) {
      return { type, position, base, reason: "sequence" };
    }
    if ((open?.bytes ?? 0) + contentBytes(header) > RECORD_BYTES_MAX) {
      return {
        type,
        position,
        base,
        reason: "length",
        expected: RECORD_BYTES_MAX,
        found: header.length,
      };
    }
    return undefined;
  }

  /** Whether these bytes are of a tail that was cut: what follows in a log never has an older epoch. */
  #isOutdated({ epoch }: { readonly epoch: number }): boolean {
    return epoch < this.#epoch;
  }

  #verify(header: FragmentHeader, position: number, base: number): Rejection | undefined {
    const offset = position - this.#chunkStart;
    if (offset >= this.#runEnd) this.#verifyRun(offset);
    if (!this.#isRunSound) {
      const found = fragmentChecksum(
        this.#chunk,
        offset,
        header.length,
        this.#source.identity.seed,
      );
      const expected = storedChecksum(this.#view, offset);
      if (found !== expected) {
        return { type: "rejection", position, base, reason: "checksum", expected, found };
      }
    }
    if (this.#block.links(this.#view, offset, header, position)) return undefined;
    return { type: "rejection", position, base, reason: "sequence" };
  }

  /** Verifies the fragments from `offset` on together. A fragment that is too long for a run is verified alone. */
  #verifyRun(offset: number): void {
    const end = RunChecksum.endOf(this.#view, offset, this.#chunkEnd - this.#chunkStart);
    this.#runEnd = end;
    this.#isRunSound = end > offset && this.#runs.isSound(this.#chunk, this.#view, offset, end);
  }

  #take(header: FragmentHeader, start: number): Fragment {
    const from = start - this.#chunkStart + FRAGMENT_HEADER_BYTES;
    const lsn = start + FRAGMENT_HEADER_BYTES + header.length;
    this.#position = lsn;
    this.#previous = lsn;
    this.#epoch = header.epoch;
    const open = this.#open;
    this.#mayBeginInside = false;
    this.#block.take(this.#view, start - this.#chunkStart, header, start);
    if ((header.flags & LAST_FRAGMENT) !== 0) {
      this.#open = undefined;
      if (!this.#block.isOpen) this.#recordLsn = lsn;
    } else if (open === undefined) {
      const { kind, epoch, flags } = header;
      const packing = flags & ~WHOLE_RECORD;
      this.#open = { start, kind, epoch, packing, bytes: contentBytes(header) };
    } else open.bytes += contentBytes(header);
    const { kind, flags, epoch, syncedDistance } = header;
    const bytes = this.#chunk;
    const to = from + header.length;
    return { type: "fragment", start, lsn, kind, flags, epoch, syncedDistance, bytes, from, to };
  }
}

/** A view of the payload. Making it costs as much as checking a short fragment, so the cursor makes none. */
export function payloadOf({ bytes, from, to }: PayloadRange): Uint8Array {
  return bytes.subarray(from, to);
}

/** Whether a fragment that is not the first may follow what was seen of its record. */
function continues(open: OpenRecord, header: FragmentHeader): boolean {
  const isSame = header.kind === open.kind && header.epoch === open.epoch;
  return isSame && (header.flags & ~WHOLE_RECORD) === open.packing;
}

function contentBytes(header: FragmentHeader): number {
  return header.length - sealBytesOf(header.flags);
}
