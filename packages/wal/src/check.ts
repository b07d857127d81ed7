import { concatBytes } from "@kvs/codec/internal";
import { type DataKeys, type Environment, type KvsError, isKvsError } from "@kvs/env/internal";

import { sealKeyId } from "./fragment-seal.ts";
import { type Fragment, LogCursor, payloadOf } from "./log-cursor.ts";
import { isCompressed } from "./record-compression.ts";
import { FIRST_FRAGMENT, LAST_FRAGMENT, SEALED_FRAGMENT, sealBytesOf } from "./record-format.ts";
import { RecordOpener } from "./record-opener.ts";
import { BlockCollector, contentsOf, isInBlock } from "./block-seal.ts";
import { REPAIR_NAME, SEGMENT_HEADER_BYTES, pathIn } from "./segment-format.ts";
import { SegmentSet } from "./segment-set.ts";
import { damagedAt, findTail } from "./tail-repair.ts";
import { RECORD_BYTES_MAX } from "./wal-options.ts";

/** Statistics about the records in one segment. */
export interface SegmentCheck {
  readonly path: string;
  readonly base: number;
  /** The number of records that begin in this segment. */
  readonly recordCount: number;
  /**
   * The total size of the payloads as stored: after compression, and without encryption overhead.
   */
  readonly payloadBytes: number;
  /**
   * The epoch of the segment's first record fragment, or 0 if there is none. `lastEpoch` is that of
   * its last fragment.
   */
  readonly firstEpoch: number;
  readonly lastEpoch: number;
  /** The ids of the keys that encrypt the segment's records, in ascending order. */
  readonly keyIds: readonly number[];
  readonly compressedCount: number;
}

/** What `checkWal` found. */
export interface WalCheck {
  /** The number of segment files, including spare ones, or 0 if there is no log. */
  readonly segmentCount: number;
  readonly headPosition: number;
  /** The position where the last complete record that was read ends. */
  readonly endLsn: number;
  /**
   * The number of records that end in the log. This includes a record whose start was truncated.
   */
  readonly recordCount: number;
  /**
   * The total size of the payloads as stored: after compression, and without encryption overhead.
   */
  readonly payloadBytes: number;
  /** The epoch of the last record. */
  readonly epoch: number;
  /** The segments that hold records, in log order. */
  readonly segments: readonly SegmentCheck[];
  /**
   * The state of the log.
   *
   * - `clean`: there is no data after the last record.
   * - `torn`: the log ends with an incomplete write, which the next open will cut off.
   * - `repair`: a crash interrupted a repair, which the next open will finish.
   * - `damaged`: the log is damaged; see `damage`.
   */
  readonly state: "clean" | "torn" | "repair" | "damaged";
  readonly damage: KvsError | undefined;
}

export interface CheckOptions {
  /**
   * The keys to decrypt encrypted records. A record that cannot be decrypted counts as damage.
   * Default: only checksums are verified.
   */
  readonly keys?: DataKeys;
}

const NOTHING: WalCheck = {
  segmentCount: 0,
  headPosition: 0,
  endLsn: 0,
  recordCount: 0,
  payloadBytes: 0,
  epoch: 0,
  segments: [],
  state: "clean",
  damage: undefined,
};

/**
 * Reads and verifies every record of the log in `path`, in one pass. It changes nothing. The log
 * must not be open for writing.
 *
 * @throws {KvsError} Disk errors. Damage is reported in the result, and is not thrown.
 */
export async function checkWal(
  environment: Environment,
  path: string,
  options: CheckOptions = {},
): Promise<WalCheck> {
  let segments: SegmentSet | undefined;
  try {
    segments = await SegmentSet.open(environment, path, true);
    if (segments === undefined) return NOTHING;
    return await checkSegments(environment, segments, new Tally(environment, segments, options));
  } catch (error) {
    if (!isDamage(error)) throw error;
    return { ...NOTHING, state: "damaged", damage: error };
  } finally {
    await segments?.close();
  }
}

async function checkSegments(
  environment: Environment,
  segments: SegmentSet,
  tally: Tally,
): Promise<WalCheck> {
  const from = segments.headBase + SEGMENT_HEADER_BYTES;
  const cursor = new LogCursor({ source: segments, from, mayBeginInside: true });
  const found = (): Omit<WalCheck, "state" | "damage"> => {
    const { headBase: headPosition, count: segmentCount } = segments;
    const { recordLsn: endLsn, epoch } = cursor;
    return { segmentCount, headPosition, endLsn, epoch, ...tally.result() };
  };
  try {
    let step = await cursor.next();
    for (; step.type === "fragment"; step = cursor.step() ?? (await cursor.next()))
      tally.note(step);
    const repairPath = pathIn(segments.directory, REPAIR_NAME);
    const isRepairing = (await environment.disk.stat(repairPath)) !== undefined;
    if (isRepairing) return { ...found(), state: "repair", damage: undefined };
    const tail = await findTail(segments, environment.hooks);
    // The log goes on behind the place where reading ended: that place is damaged.
    if (tail.lsn !== cursor.recordLsn) throw damagedAt(segments, step, tail.lsn);
    return { ...found(), state: tail.isTorn ? "torn" : "clean", damage: undefined };
  } catch (error) {
    if (!isDamage(error)) throw error;
    return { ...found(), state: "damaged", damage: error };
  }
}

type MutableCheck = { -readonly [Name in keyof SegmentCheck]: SegmentCheck[Name] };

/** Counts fragments, and opens them if there are keys. */
class Tally {
  readonly #source: SegmentSet;
  readonly #hasKeys: boolean;
  readonly #opener: RecordOpener;
  readonly #block: BlockCollector = new BlockCollector();
  readonly #segments: Map<number, MutableCheck> = new Map();
  #parts: Uint8Array[] = [];
  #start = -1;
  #recordCount = 0;
  #payloadBytes = 0;

  constructor(environment: Environment, source: SegmentSet, { keys }: CheckOptions) {
    this.#source = source;
    this.#hasKeys = keys !== undefined;
    this.#opener = new RecordOpener({
      source,
      compressors: environment.compressors,
      keys,
      maxRecordBytes: RECORD_BYTES_MAX,
    });
  }

  note(fragment: Fragment): void {
    const { start, flags, epoch } = fragment;
    const payload = payloadOf(fragment);
    const base = this.#source.geometry.baseOf(start);
    const bytes = payload.length - sealBytesOf(flags);
    const isFirst = (flags & FIRST_FRAGMENT) !== 0;
    const segment = this.#segments.get(base) ?? newSegment(this.#source.pathOf(base), base, epoch);
    this.#segments.set(base, segment);
    segment.recordCount += isFirst ? 1 : 0;
    segment.compressedCount += isFirst && isCompressed(flags) ? 1 : 0;
    segment.payloadBytes += bytes;
    segment.lastEpoch = epoch;
    if ((flags & SEALED_FRAGMENT) !== 0) {
      const keyIds = new Set([...segment.keyIds, sealKeyId(payload)]);
      segment.keyIds = [...keyIds].toSorted((one, other) => one - other);
    }
    this.#payloadBytes += bytes;
    this.#open(fragment);
    if ((flags & LAST_FRAGMENT) !== 0) this.#recordCount++;
  }

  result(): Pick<WalCheck, "recordCount" | "payloadBytes" | "segments"> {
    const segments = [...this.#segments.values()];
    return { recordCount: this.#recordCount, payloadBytes: this.#payloadBytes, segments };
  }

  /** @throws {KvsError} if the fragment, or the record that it ends, is not what was appended. */
  #open(fragment: Fragment): void {
    const { start, flags } = fragment;
    const isFirst = (flags & FIRST_FRAGMENT) !== 0;
    if ((flags & SEALED_FRAGMENT) !== 0 && !this.#hasKeys) return;
    if (isInBlock(flags)) {
      this.#openBlock(fragment);
      return;
    }
    const content = this.#opener.open(fragment, start, payloadOf(fragment));
    if (isFirst) {
      this.#parts = [];
      this.#start = start;
    }
    if (!isCompressed(flags) || this.#start < 0) return;
    this.#parts.push(content.slice());
    if ((flags & LAST_FRAGMENT) !== 0) {
      this.#opener.restore(flags, this.#start, concatBytes(this.#parts));
    }
  }

  #openBlock(fragment: Fragment): void {
    const block = this.#block.add(fragment);
    if (block === undefined) return;
    this.#opener.openBlock(block);
    for (const { header, content } of contentsOf(block)) {
      this.#opener.restore(header.flags, header.start, content);
    }
  }
}

function newSegment(path: string, base: number, epoch: number): MutableCheck {
  return {
    path,
    base,
    recordCount: 0,
    payloadBytes: 0,
    firstEpoch: epoch,
    lastEpoch: epoch,
    keyIds: [],
    compressedCount: 0,
  };
}

function isDamage(error: unknown): error is KvsError {
  return isKvsError(
    error,
    "WAL_DAMAGED",
    "WAL_UNSUPPORTED",
    "WAL_KEY_UNKNOWN",
    "WAL_NOT_AUTHENTIC",
  );
}
