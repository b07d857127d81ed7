import {
  type Check,
  type DataKeys,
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

/**
 * The default segment size, 64 MiB. It is large enough that switching segments has negligible cost.
 */
export const SEGMENT_BYTES_DEFAULT: number = 64 << 20;
/**
 * The minimum segment size, which fits two headers and some payload. Small segments are for tests.
 */
export const SEGMENT_BYTES_MIN = 512;
/**
 * The maximum segment size, 1 GiB. Filling a segment with zeros must take only seconds, and an
 * offset must fit in 32 bits.
 */
export const SEGMENT_BYTES_MAX: number = 1 << 30;
/** The default for `maxRecordBytes`, 65 MiB. It fits a batch of 64 MiB and its envelope. */
const RECORD_BYTES_DEFAULT: number = (64 << 20) + (1 << 20);
/**
 * The upper limit for `maxRecordBytes`, 256 MiB. Readers assemble each record in memory, and never
 * accept a longer one, whatever its length field says.
 */
export const RECORD_BYTES_MAX: number = 256 << 20;
/**
 * The default number of segments that `truncateBefore` keeps for reuse. At 64 MiB each, they hold
 * about half a minute of writes.
 */
const SPARE_SEGMENTS_DEFAULT = 2;
/**
 * The upper limit for `spareSegments`. More spare segments would only waste disk space and slow
 * down opening the log.
 */
const SPARE_SEGMENTS_MAX = 64;
/**
 * Internal. The number of buffered bytes, not yet durable, at which `room` makes writers wait. It
 * is enough for a few group commits.
 */
export const BUFFERED_BYTES_MAX: number = 16 << 20;

/** The minimum for a nonzero `sealBlockBytes`. A block of this size fits two records. */
const SEAL_BLOCK_BYTES_MIN = 256;
/** The maximum for `sealBlockBytes`, 64 KiB. A reader must hold a whole block in memory. */
export const SEAL_BLOCK_BYTES_MAX: number = 64 << 10;

/**
 * The default for `WalCompression.fromBytes`. Compressing shorter payloads saves too little space
 * to be worth the time.
 */
const COMPRESS_FROM_BYTES_DEFAULT = 512;

/** The name of a compressor in `Environment.compressors`. */
export type CompressionMethod = "zstd" | "fast";

/** The compression settings of a log, for `WalOptions.compression`. */
export interface WalCompression {
  /** The compression method. */
  readonly compressor: CompressionMethod;
  /** Compresses only payloads of at least this many bytes. Default: 512. */
  readonly fromBytes?: number;
}

/** The maximum for `reserveBytes`, the space reserved for urgent records: 1 GiB. */
const RESERVE_BYTES_MAX: number = 1 << 30;

/** The options of `Wal.open`. Most logs need only `path`. */
export interface WalOptions {
  /** The log's directory, which is created if necessary. */
  readonly path: string;
  /**
   * The size of each segment file: a multiple of 512, from 512 bytes to 1 GiB. An existing log
   * keeps its segment size, unless you pass `smallestSegmentBytes`. Default: 64 MiB.
   */
  readonly segmentBytes?: number;
  /**
   * Lets the segment size adapt to the log's use, between this size and `segmentBytes`. A new log
   * starts with this size, which must also be a multiple of 512. Default: all segments have the
   * same size.
   */
  readonly smallestSegmentBytes?: number;
  /** The maximum size of a payload, up to 256 MiB. Default: 65 MiB. */
  readonly maxRecordBytes?: number;
  /** Internal. The position at which a new log begins, for tests of large positions. Default: 0. */
  readonly startPosition?: number;
  /**
   * A position that you know to have been durable, at the start or the end of a record. Opening
   * fails unless the log holds everything from this position on, and ends there or later.
   */
  readonly readFrom?: number;
  /**
   * The start of a record that you know to be durable and not truncated. `open` starts its search
   * for the log's end there, so it neither reads earlier records nor notices damage in them.
   * Default: the search starts at the last segment.
   */
  readonly knownRecord?: number;
  /** How many removed segments to keep for reuse, from 0 to 64. Default: 2. */
  readonly spareSegments?: number;
  /**
   * Encrypts every new record with the key `keys.currentId`, and decrypts records with any of the
   * keys. A log may mix records of several keys with unencrypted ones from before it had keys.
   * Default: nothing is encrypted, and encrypted records cannot be read.
   */
  readonly keys?: DataKeys;
  /**
   * Encrypts records together, in blocks of at most this size: 0, or from 256 bytes to 64 KiB. It
   * needs `keys`, and saves 3 µs for each small record. Default: 0, which encrypts each record by
   * itself.
   *
   * A block can only be decrypted whole. Damage to one record therefore affects the others, and
   * `read` decrypts them all. `truncateAfter` can cut only at the end of a block. Records that
   * became durable together always end at the end of a block.
   */
  readonly sealBlockBytes?: number;
  /**
   * Requires every record from this position on to be encrypted. Reading an unencrypted one throws
   * `WAL_NOT_AUTHENTIC`. Without this option, anybody who can write to the disk can replace an
   * encrypted record with an unencrypted one. Default: no requirement.
   */
  readonly sealedFrom?: number;
  /**
   * Reserves this many bytes of log space, up to 1 GiB, so that urgent records can still be written
   * when the disk is full. See `ensureSpace`. For undo, a checkpoint and some deletes, 4 MiB is
   * enough, or one segment if segments are smaller. Default: 0.
   */
  readonly reserveBytes?: number;
  /**
   * Lets the reserve adapt to the segment size, between this size and `reserveBytes`. Default:
   * `reserveBytes`.
   */
  readonly smallestReserveBytes?: number;
  /** Receives each full segment. No segment is removed until it is archived. Default: none. */
  readonly archive?: WalArchive;
  /**
   * Compresses each record, if that makes the record shorter. Compressed records can be read
   * without this option. Default: none.
   */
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

function resolveBlockBytes({ keys, sealBlockBytes = 0 }: WalOptions): number {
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
