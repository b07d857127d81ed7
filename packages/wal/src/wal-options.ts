import { type DataKeys } from "@kvs/env";
import {
  type Check,
  badArgument,
  integerFrom,
  objectWith,
  oneOf,
  optional,
  optionsOf,
  requireFunction,
  requireInteger,
  requireObject,
  requirePath,
} from "@kvs/env/internal";

import type { WalArchive } from "./archiver.ts";
import { dataKeys } from "./wal-arguments.ts";

/** Length of a segment unless told: long enough that changing segments costs nothing. */
export const SEGMENT_BYTES_DEFAULT: number = 64 << 20;
/** Two headers and some payload; small ones are for tests. */
export const SEGMENT_BYTES_MIN = 512;
/** Zero-filling one must stay a matter of seconds, and an offset must fit 32 bits. */
export const SEGMENT_BYTES_MAX: number = 1 << 30;
/** The longest record unless told: a batch of 64 MiB and its envelope. */
export const RECORD_BYTES_DEFAULT: number = (64 << 20) + (1 << 20);
/** Readers assemble a record in memory: none is longer than this, whatever a length field says. */
export const RECORD_BYTES_MAX: number = 256 << 20;
/** Segments kept for reuse by `truncateBefore`: half a minute of writing, at 64 MiB each. */
export const SPARE_SEGMENTS_DEFAULT = 2;
/** More spare segments would only fill the disk, and be searched at every open. */
export const SPARE_SEGMENTS_MAX = 64;
/** Internal. Beyond this many bytes that are not durable, `room` asks writers to wait: a few groups. */
export const BUFFERED_BYTES_MAX: number = 16 << 20;

/** Blocks of sealed records are at least this long, if there are any: two records fit in. */
export const SEAL_BLOCK_BYTES_MIN = 256;
/** A reader holds a block as a whole. */
export const SEAL_BLOCK_BYTES_MAX: number = 64 << 10;

/** Shorter payloads are not compressed unless told: it would cost more time than it saves bytes. */
export const COMPRESS_FROM_BYTES_DEFAULT = 512;

/** Names of compressors, as in `Environment.compressors`. */
export type CompressionMethod = "zstd" | "fast";

/** The option `compression` of a log. */
export interface WalCompression {
  readonly compressor: CompressionMethod;
  /** Shorter payloads stay as they are. Default `COMPRESS_FROM_BYTES_DEFAULT`. */
  readonly fromBytes?: number;
}

/** Room kept for urgent records, at most. */
export const RESERVE_BYTES_MAX: number = 1 << 30;

/** The options of `Wal.open`. Most logs need none but `path`. */
export interface WalOptions {
  /** The log's directory; made if absent. */
  readonly path: string;
  /**
   * Length of each segment's file: a multiple of 512 from `SEGMENT_BYTES_MIN` to
   * `SEGMENT_BYTES_MAX`. An existing log keeps its own, unless `smallestSegmentBytes` is given. Default 64 MiB.
   */
  readonly segmentBytes?: number;
  /**
   * Lets the length of segments follow the use of the log, between this and `segmentBytes`. A new log begins with this
   * length, also a multiple of 512. Default: all segments have one length.
   */
  readonly smallestSegmentBytes?: number;
  /** Longest payload `append` takes, up to `RECORD_BYTES_MAX`. Default 65 MiB. */
  readonly maxRecordBytes?: number;
  /** Internal. Where a new log begins: for tests of large positions. Default 0. */
  readonly startPosition?: number;
  /**
   * A position that the caller knows to have been durable, at the start or the end of a record:
   * the log must hold everything from there on, and end there or later.
   */
  readonly readFrom?: number;
  /**
   * The start of a record that the caller knows to have been durable, and that was not cut off since. The search for
   * the log's end begins there, so `open` neither reads what lies before it nor notices damage there. Default: the
   * search begins with the last segment.
   */
  readonly knownRecord?: number;
  /** Dropped segments kept for reuse, 0 to `SPARE_SEGMENTS_MAX`. Default 2. */
  readonly spareSegments?: number;
  /**
   * Seals every record with `keys.currentId`, and opens what is sealed with any of the keys. A log
   * may hold records of several keys, and unsealed ones from before there were keys. Default: nothing
   * is sealed, and sealed records cannot be read.
   */
  readonly keys?: DataKeys;
  /**
   * Seals records in blocks, by one call for many: most bytes of log that a block may have, 0 or
   * `SEAL_BLOCK_BYTES_MIN` to `SEAL_BLOCK_BYTES_MAX`. It costs 3 µs less for each small record; but the records
   * of a block can be opened together only, so that damage to one takes the others along, `read` of one
   * opens them all, and `truncateAfter` cuts only where a block ends, as the end of what was made durable
   * together always is. Needs `keys`. Default 0: every record is sealed by itself.
   */
  readonly sealBlockBytes?: number;
  /** @deprecated It is `sealBlockBytes` now. */
  readonly sealRunBytes?: number;
  /**
   * From this position on every record must be sealed: one that is not is `WAL_NOT_AUTHENTIC`. Without
   * it, whoever may write to the disk can put an unsealed record in the place of a sealed one.
   * Default: none must.
   */
  readonly sealedFrom?: number;
  /**
   * Bytes of log kept for urgent records when the disk is full (see `ensureSpace`), up to
   * `RESERVE_BYTES_MAX`. Default 0. Enough for undo, a checkpoint and some deletes: 4 MiB, or a
   * segment where segments are smaller.
   */
  readonly reserveBytes?: number;
  /** Lets the reserve follow the length of segments, between this and `reserveBytes`. Default: `reserveBytes`. */
  readonly smallestReserveBytes?: number;
  /** Gets every segment that is full; none is dropped before it was taken. Default: none does. */
  readonly archive?: WalArchive;
  /** Compresses records that become shorter by it. Default: none; what is compressed can be read. */
  readonly compression?: WalCompression;
}

export interface ResolvedWalOptions {
  readonly path: string;
  readonly segmentBytes: number;
  readonly smallestSegmentBytes: number | undefined;
  readonly maxRecordBytes: number;
  readonly startPosition: number;
  readonly readFrom: number | undefined;
  readonly knownRecord: number | undefined;
  readonly spareSegments: number;
  readonly reserveBytes: number;
  readonly smallestReserveBytes: number;
  readonly archive: WalArchive | undefined;
  readonly keys: DataKeys | undefined;
  readonly sealBlockBytes: number;
  /** `Infinity`: unsealed records are taken everywhere. */
  readonly sealedFrom: number;
  readonly compression: Required<WalCompression> | undefined;
}

const walOptions: Check = optionsOf(
  {
    segmentBytes: integerFrom(SEGMENT_BYTES_MIN, SEGMENT_BYTES_MAX),
    smallestSegmentBytes: integerFrom(SEGMENT_BYTES_MIN, SEGMENT_BYTES_MAX),
    maxRecordBytes: integerFrom(1, RECORD_BYTES_MAX),
    startPosition: integerFrom(0),
    readFrom: integerFrom(0),
    knownRecord: integerFrom(0),
    spareSegments: integerFrom(0, SPARE_SEGMENTS_MAX),
    keys: dataKeys,
    sealBlockBytes: integerFrom(0, SEAL_BLOCK_BYTES_MAX),
    sealedFrom: (name, value) => {
      if (value !== Infinity) requireInteger(name, value as number, 0);
    },
    reserveBytes: integerFrom(0, RESERVE_BYTES_MAX),
    smallestReserveBytes: integerFrom(0),
    archive: objectWith({ seal: requireFunction, from: optional(integerFrom(0)) }),
    compression: objectWith({
      compressor: oneOf(["zstd", "fast"]),
      fromBytes: optional(integerFrom(0, RECORD_BYTES_MAX)),
    }),
  },
  { encryption: ["keys"] }, // if it were ignored, the records would be stored in plaintext
);

/** Fills in the defaults and checks the ranges. */
export function resolveWalOptions(options: WalOptions): ResolvedWalOptions {
  requireObject("options", options);
  walOptions("options", options);
  const { path, readFrom, knownRecord } = options;
  const segmentBytes = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
  const maxRecordBytes = options.maxRecordBytes ?? RECORD_BYTES_DEFAULT;
  const startPosition = options.startPosition ?? 0;
  const spareSegments = options.spareSegments ?? SPARE_SEGMENTS_DEFAULT;
  const reserveBytes = options.reserveBytes ?? 0;
  requirePath(path);
  requireSegmentBytes("segmentBytes", segmentBytes, SEGMENT_BYTES_MAX);
  const { smallestSegmentBytes, smallestReserveBytes = reserveBytes } = options;
  const smallestBytes = smallestSegmentBytes ?? segmentBytes;
  requireSegmentBytes("smallestSegmentBytes", smallestBytes, segmentBytes);
  const sizes = {
    smallestSegmentBytes,
    smallestReserveBytes,
    reserveBytes,
    segmentBytes,
    maxRecordBytes,
    startPosition,
    readFrom,
    knownRecord,
    spareSegments,
  };
  const { keys, archive, sealedFrom = Infinity } = options;
  const sealBlockBytes = resolveBlockBytes(options);
  const sealing = { keys, sealedFrom, sealBlockBytes };
  return { path, ...sizes, ...sealing, archive, compression: resolveCompression(options) };
}

function resolveBlockBytes(options: WalOptions): number {
  // oxlint-disable-next-line typescript/no-deprecated -- programs that were written with it go on
  const { keys, sealRunBytes = 0, sealBlockBytes = sealRunBytes } = options;
  if (sealBlockBytes === 0) return 0;
  requireInteger("sealBlockBytes", sealBlockBytes, SEAL_BLOCK_BYTES_MIN, SEAL_BLOCK_BYTES_MAX);
  return keys === undefined ? 0 : sealBlockBytes;
}

function resolveCompression({ compression }: WalOptions): Required<WalCompression> | undefined {
  if (compression === undefined) return undefined;
  const { compressor, fromBytes = COMPRESS_FROM_BYTES_DEFAULT } = compression;
  return { compressor, fromBytes };
}

function requireSegmentBytes(name: string, value: number, max: number): void {
  requireInteger(name, value, SEGMENT_BYTES_MIN, max);
  if (value % 512 !== 0) throw badArgument(name, "a multiple of 512", value);
}
