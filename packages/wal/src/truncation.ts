import { argumentError, badArgument, requireInteger } from "@kvs/env/internal";
import { type Archiver } from "./archiver.ts";
import { type GroupCommit } from "./group-commit.ts";
import { failureOf } from "./log-space.ts";
import { type Lsn } from "./geometry.ts";
import { findLastStart, requireCutPosition } from "./record-boundary.ts";
import { applyRepair, writeRepair } from "./repair.ts";
import { type SegmentSet } from "./segment-set.ts";
import { truncated } from "./wal-error.ts";
import type { WalDependencies } from "./wal.ts";

export interface HeadTruncationDependencies {
  readonly segments: SegmentSet;
  readonly commit: GroupCommit;
  readonly retentions: Retentions;
  readonly archiver: Archiver | undefined;
  readonly spareSegments: number;
}

/** Drops segments from the head on, as far as nobody retains them and they are archived. */
export class HeadTruncation {
  readonly #deps: HeadTruncationDependencies;
  /** Where the log may begin, as far as its users said. */
  #wanted = 0;
  #isClosed = false;

  constructor(deps: HeadTruncationDependencies) {
    this.#deps = deps;
  }

  /** Notes that what lies before `position` is not needed, and drops what may go now. */
  async dropBefore(position: number, spareSegments?: number): Promise<void> {
    this.#wanted = Math.max(this.#wanted, Math.min(position, this.#retainedFrom));
    await this.#drop(spareSegments);
  }

  /** Drops what the archive has taken meanwhile. Never rejects. */
  async resume(): Promise<void> {
    try {
      await this.#drop();
    } catch {
      // A full disk: the next truncation tries again. Anything else has ended the log's life.
    }
  }

  /** The log ends at `position` now: what will follow is needed. */
  cutAfter(position: number): void {
    this.#wanted = Math.min(this.#wanted, position);
  }

  /** Nothing from here on may go, whatever its users say: it is claimed, or not archived. */
  get limit(): number {
    return Math.min(this.#retainedFrom, this.#archivedTo);
  }

  close(): void {
    this.#isClosed = true;
  }

  get #retainedFrom(): number {
    return this.#deps.retentions.minimum;
  }

  get #archivedTo(): number {
    return this.#deps.archiver?.archivedTo ?? Infinity;
  }

  async #drop(spareSegments: number = this.#deps.spareSegments): Promise<void> {
    const { segments, commit } = this.#deps;
    const position = Math.min(this.#wanted, this.#retainedFrom, commit.durableLsn);
    const isOver = this.#isClosed || commit.failure !== undefined;
    if (isOver || position <= segments.headBase) return;
    const keep = Math.min(this.#baseToKeep(position), this.#archivedTo);
    const unclaimed = (): number => {
      const retained = this.#retainedFrom;
      return retained < position ? Math.min(keep, this.#baseToKeep(retained)) : keep;
    };
    const tailBase = segments.geometry.baseBefore(commit.durableLsn);
    try {
      await segments.dropBefore(unclaimed, tailBase, spareSegments);
    } catch (error) {
      throw failureOf(commit, error);
    }
  }

  /** The first segment that is needed for the records from `position` on. */
  #baseToKeep(position: number): number {
    const { segments, commit } = this.#deps;
    const { geometry } = segments;
    // The head has begun: a segment that only will begin with the next record is none.
    const start = geometry.startAfter(position);
    const isBegun = start < commit.durableLsn;
    return isBegun ? geometry.baseOf(start) : geometry.baseBefore(position);
  }
}

/** Internal. The maximum number of `retain` claims on one log, which allows one per Raft group. */
const RETENTIONS_MAX = 65_536;

/** One reader's claim on a shared log, which protects records from `truncateBefore`. */
export interface WalRetention {
  /** The name that was passed to `retain`. */
  readonly name: string;
  /**
   * The position from which records are protected. Assign to it to advance the claim. A lower value
   * throws `BAD_ARGUMENT`, because earlier records may be gone. Nothing is removed until the next
   * `truncateBefore`.
   */
  position: number;
  /** Releases the claim. */
  release(): void;
}

/** The claims on one log. They live as long as the process: each user claims again after an open. */
export class Retentions {
  readonly #retentions: Map<string, Retention> = new Map();

  /** The lowest position that anyone needs; `Infinity` if nobody claims any. */
  get minimum(): number {
    let minimum = Infinity;
    for (const { position } of this.#retentions.values()) minimum = Math.min(minimum, position);
    return minimum;
  }

  /**
   * @param head Where the log begins now.
   * @throws {KvsError} `WAL_TRUNCATED` if the position is before it.
   */
  add(name: string, position: number, head: number): WalRetention {
    if (typeof name !== "string" || this.#retentions.has(name)) {
      throw badArgument("name", "a string that no other retention uses", name);
    }
    if (this.#retentions.size >= RETENTIONS_MAX) {
      throw argumentError(
        "name",
        `a log can have at most ${RETENTIONS_MAX} retentions; release one first`,
      );
    }
    requireInteger("position", position, 0);
    if (position < head) throw truncated(position, head);
    const retention: Retention = new Retention(name, position, () => {
      // A second release must not remove a newer claim with the same name.
      if (this.#retentions.get(name) === retention) this.#retentions.delete(name);
    });
    this.#retentions.set(name, retention);
    return retention;
  }
}

class Retention implements WalRetention {
  readonly name: string;
  readonly release: () => void;
  #position: number;

  constructor(name: string, position: number, release: () => void) {
    this.name = name;
    this.#position = position;
    this.release = release;
  }

  get position(): number {
    return this.#position;
  }

  set position(position: number) {
    requireInteger("position", position, this.#position);
    this.#position = position;
  }
}

/**
 * Cuts off every record after `position`: in memory, and on disk if any of it may be there.
 *
 * Groups wait meanwhile. The caller makes sure that nobody appends.
 *
 * @throws {KvsError} as `Wal.truncateAfter`.
 */
export async function cutTail(deps: WalDependencies, position: Lsn): Promise<void> {
  const { segments, buffer, commit } = deps;
  await commit.paused(async () => {
    if (commit.failure !== undefined) throw commit.failure;
    await requireCutPosition(deps, position);
    const lastStart =
      position === buffer.lsn
        ? buffer.lastStart
        : await findLastStart(segments, position, buffer.groupAt(position - 1));
    if (position <= segments.headBase) throw truncated(position, segments.headBase);
    if (position < commit.attemptedLsn) await cutOnDisk(deps, position);
    buffer.cutAfter(position, lastStart);
    commit.cutAfter(position);
  });
}

async function cutOnDisk(deps: WalDependencies, position: Lsn): Promise<void> {
  const { environment, segments, commit } = deps;
  const repair = { from: position, content: new Uint8Array(0), isCut: true };
  try {
    await writeRepair(environment, segments, repair);
  } catch (error) {
    throw failureOf(commit, error);
  }
  try {
    await applyRepair(environment, segments, repair);
  } catch (error) {
    commit.fail(error); // the cut is decided: the next open finishes it
    throw commit.failure ?? error;
  }
}
