import { type Lsn } from "./geometry.ts";
import type { WalDependencies } from "./wal.ts";

/** A log's sizes, positions and counters. The counters start at 0 when the log is opened. */
export interface WalStats {
  /** The length of the segment that is being written. */
  readonly segmentBytes: number;
  /** The length of all segment files together. */
  readonly fileBytes: number;
  /** The number of segment files, including spare ones. */
  readonly segmentCount: number;
  /** The position of the oldest segment's first byte. */
  readonly headPosition: number;
  readonly endLsn: Lsn;
  readonly durableLsn: Lsn;
  readonly epoch: number;
  readonly bufferedBytes: number;
  /**
   * The number of bytes that can be appended before another segment is needed, including the
   * reserve.
   */
  readonly preparedBytes: number;
  readonly recordCount: number;
  /** The number of group commits. Each is one durable write, unless it spans segments. */
  readonly groupCount: number;
  /** The total time that the disk took for the group commits, in milliseconds. */
  readonly writingMs: number;
  readonly writtenBytes: number;
  /**
   * The position before which all segments have been archived, or `headPosition` if the log has no
   * archive.
   */
  readonly archivedTo: number;
  /** The error from the last attempt to archive a segment, or `undefined` if it succeeded. */
  readonly archiveError: unknown;
}

/** The figures of an open log. */
export function collectWalStats(deps: WalDependencies): WalStats {
  const { segments, buffer, commit, space, archiver } = deps;
  return {
    segmentBytes: deps.growth.currentBytes,
    fileBytes: segments.preparedEnd - segments.headBase,
    segmentCount: segments.count,
    headPosition: segments.headBase,
    endLsn: buffer.lsn,
    durableLsn: commit.durableLsn,
    epoch: buffer.epoch,
    bufferedBytes: buffer.bufferedBytes,
    preparedBytes: space.preparedBytes,
    recordCount: buffer.recordCount,
    groupCount: commit.groupCount,
    writingMs: commit.writingMs,
    writtenBytes: commit.writtenBytes,
    archivedTo: archiver?.archivedTo ?? segments.headBase,
    archiveError: archiver?.error,
  };
}
