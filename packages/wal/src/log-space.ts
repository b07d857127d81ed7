import { type Environment, assert, isKvsError } from "@kvs/env/internal";

import { type GroupCommit } from "./group-commit.ts";
import { type SegmentSet } from "./segment-set.ts";
import { diskFull, isNoSpace } from "./wal-error.ts";

/** The options of `Wal.ensureSpace` and `Wal.missingBytes`. */
export interface SpaceRequest {
  /**
   * Whether the records may use the reserve (`WalOptions.reserveBytes`). Set it for records that
   * are needed to free space, such as undo records, checkpoints and deletes. Default: false.
   */
  readonly urgent?: boolean;
}

export interface LogSpaceDependencies {
  readonly environment: Environment;
  readonly segments: SegmentSet;
  readonly commit: GroupCommit;
  readonly reserveBytes: number;
  readonly smallestReserveBytes: number;
  /** Bytes of a record's seal. */
  readonly sealBytes: number;
  readonly endLsn: () => number;
}

/**
 * Keeps segments ready ahead of the records that will fill them, so that a full disk is met before
 * anything is begun.
 *
 *     written │ asked for │ reserve │ spare
 *           endLsn                  └ the last segment's end
 *
 * The reserve is nothing but room in segments that exist: no file of its own, nothing to rename when
 * the disk is full, and it is there after a crash. A request that is not urgent succeeds only if
 * the whole reserve is left behind it; so the reserve is full again before anyone else writes.
 */
export class LogSpace {
  readonly #deps: LogSpaceDependencies;
  #attempt: { readonly end: number; readonly done: Promise<void> } | undefined;
  /** Whether the last attempt met a full disk: the next one looks before it writes zeros. */
  #wasFull = false;

  constructor(deps: LogSpaceDependencies) {
    this.#deps = deps;
    assert(deps.reserveBytes >= 0, "a reserve is a count of bytes");
  }

  /** Bytes that can be appended before another segment is needed, reserve included. */
  get preparedBytes(): number {
    const { segments, endLsn } = this.#deps;
    return Math.max(0, segments.preparedEnd - endLsn());
  }

  /** Bytes of each record's seal. */
  get sealBytes(): number {
    return this.#deps.sealBytes;
  }

  /** See `Wal.ensureSpace`. */
  ensure(bytes: number, { urgent = false }: SpaceRequest): Promise<void> | undefined {
    const end = this.#endFor(bytes, urgent);
    return end <= this.#deps.segments.preparedEnd ? undefined : this.#prepareTo(end);
  }

  /** Whether `ensure` has nothing to do for a request that is not urgent. */
  isAvailable(bytes: number): boolean {
    return this.#endFor(bytes, false) <= this.#deps.segments.preparedEnd;
  }

  /** As `ensure`, for records up to a position. */
  async ensureTo(position: number): Promise<void> {
    await this.#prepareTo(this.#withReserve(position));
  }

  /** See `Wal.missingBytes`. */
  missing(bytes: number, { urgent = false }: SpaceRequest): number {
    const { geometry, preparedEnd } = this.#deps.segments;
    return Math.max(0, geometry.endAfter(this.#endFor(bytes, urgent)) - preparedEnd);
  }

  /** See `Wal.dropSpares`. */
  async dropSpares(keptBytes: number): Promise<void> {
    const { segments, commit } = this.#deps;
    try {
      await segments.dropBehind(() => this.#endFor(keptBytes, false));
    } catch (error) {
      throw failureOf(commit, error);
    }
  }

  /** Fills the reserve if there is space for it; a log opens without, too. */
  async refill(): Promise<void> {
    try {
      await this.ensure(0, {});
    } catch (error) {
      if (!isKvsError(error, "WAL_DISK_FULL")) throw error;
      this.#deps.environment.trace.event(
        "warn",
        "wal",
        "not enough disk space for the write-ahead log's reserve",
      );
    }
  }

  /** Up to where there must be segments. */
  #endFor(bytes: number, isUrgent: boolean): number {
    const { segments, sealBytes, endLsn } = this.#deps;
    const end = endLsn() + segments.geometry.bytesFor(bytes, sealBytes);
    return isUrgent ? end : this.#withReserve(end);
  }

  #withReserve(end: number): number {
    const { segments, reserveBytes, smallestReserveBytes } = this.#deps;
    return (
      end + Math.min(reserveBytes, Math.max(smallestReserveBytes, segments.geometry.bytesAt(end)))
    );
  }

  /** One attempt at a time: callers that ask for as much, or less, share it. */
  #prepareTo(end: number): Promise<void> {
    if (this.#attempt !== undefined && this.#attempt.end >= end) return this.#attempt.done;
    const before = this.#attempt?.done.catch(() => undefined);
    const attempt = { end, done: this.#prepareAfter(before, end) };
    this.#attempt = attempt;
    const forget = (): void => {
      if (this.#attempt === attempt) this.#attempt = undefined;
    };
    attempt.done.then(forget, forget);
    return attempt.done;
  }

  async #prepareAfter(before: Promise<void> | undefined, end: number): Promise<void> {
    await before;
    const { segments, commit } = this.#deps;
    if (commit.failure !== undefined) throw commit.failure;
    if (this.#wasFull && !(await this.#hasSpace())) throw diskFull(undefined, "none");
    try {
      await segments.prepareTo(end);
      this.#wasFull = false;
    } catch (error) {
      if (isNoSpace(error)) this.#wasFull = true;
      throw failureOf(commit, error);
    }
  }

  /** Whether zeros for a segment would fit: cheaper to ask than to write them in vain. */
  async #hasSpace(): Promise<boolean> {
    const { environment, segments } = this.#deps;
    try {
      const { freeBytes } = await environment.disk.space(segments.directory);
      return freeBytes >= segments.geometry.bytesAt(segments.preparedEnd);
    } catch {
      return true; // not known: try
    }
  }
}

/** What to throw when changing the log's files failed; ends the life of the log if it must. */
export function failureOf(commit: GroupCommit, error: unknown): unknown {
  if (isNoSpace(error)) return diskFull(error, "none");
  commit.fail(error);
  return commit.failure ?? error;
}
