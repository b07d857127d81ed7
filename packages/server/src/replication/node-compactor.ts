/**
 * Frees a node's disk space. The store compacts its own files. This class shortens the Raft log, and passes a request
 * to compact on to the other nodes. Every two seconds it checks for three cases:
 *
 * 1. The log is longer than `logBytesMax`. The oldest entries are dropped, and a quarter of the limit is kept for
 *    followers that lag.
 * 2. The log is idle, and long compared with the data (`IdleLog`). Every entry that the store and all followers have is
 *    dropped.
 * 3. The leader was told to `compact`, and has written a row of the membership store that asks all nodes to do the
 *    same.
 */
import {
  type Environment,
  Mutex,
  type Timer,
  isKvsError,
  scheduleUpkeep,
  sleep,
} from "@kvs/env/internal";
import { type CompactionResult } from "@kvs/protocol";
import { type LogIndex, type RaftNode } from "@kvs/raft";
import { type WalGroupLog, type WalLogStore } from "@kvs/raft/wal";
import { IdleLog, RECLAIM_LOOK_MS, preferredSegmentBytes } from "@kvs/txn/internal";
import { type MembershipStore } from "./membership/membership-store.ts";
import { type ReplicaState } from "./replica-state.ts";
import { type Roster } from "./membership/roster.ts";
import { type StoreMachine } from "./store-machine.ts";

/** The default limit equals what the store's own log usually holds between two checkpoints. */
const LOG_BYTES_MAX_DEFAULT: number = 256 << 20;
/** The share of `logBytesMax` that is kept when the log is truncated for its length. */
const KEPT_SHARE = 1 / 4;
/** Two marks are at least this share of `logBytesMax` apart, which bounds their number. */
const MARK_SHARE = 1 / 64;
/** The pause between two checks of whether a truncation has been written. */
const TRUNCATION_POLL_MS = 10;

export interface NodeCompactorDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly machine: StoreMachine;
  readonly state: ReplicaState;
  readonly roster: Roster;
  readonly book: MembershipStore;
  readonly logBytesMax: number | undefined;
  readonly backup: (LogReader & { holdsLongLog(): boolean }) | undefined;
  /** Keeps the entries that stream readers still need. */
  readonly hold: LogReader;
}

/** A part of the node that still needs old entries of the log. */
interface LogReader {
  /** The log may be truncated up to this entry. */
  truncationLimit(): LogIndex;
}

/** When the entry at `index` was applied, the log ended at `position`. */
interface Mark {
  readonly index: LogIndex;
  readonly position: number;
}

export class NodeCompactor {
  readonly #deps: NodeCompactorDependencies;
  readonly #logBytesMax: number;
  readonly #idleLog: IdleLog;
  readonly #jobs = new Mutex();
  #marks: Mark[] = [];
  /** The version of the latest compaction request seen here. `undefined` before the first poll. */
  #requestVersion: number | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: NodeCompactorDependencies) {
    this.#deps = deps;
    this.#logBytesMax = deps.logBytesMax ?? LOG_BYTES_MAX_DEFAULT;
    this.#idleLog = new IdleLog(deps.environment.clock);
    void this.#poll();
  }

  /** Compacts the files of this node. A leader first asks the other nodes to do the same. @throws {KvsError} as `Store.compact`. */
  async compact(): Promise<CompactionResult> {
    const askedNodes = await this.#askOthers();
    const bytesFreed = await this.#compactOwn();
    return { bytesFreed, node: this.#deps.roster.name, askedNodes };
  }

  /** Stops starting new work. Work in progress ends when the store and the log close. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #askOthers(): Promise<readonly string[]> {
    const { node, roster, book } = this.#deps;
    const { witnesses } = node.configuration;
    const others = roster.members.filter(({ id }) => id !== roster.self && !witnesses.includes(id));
    if (others.length === 0 || node.role !== "leader") return [];
    try {
      await book.requestCompaction(roster.self);
      return others.map(({ name }) => name);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      // A full disk refuses the row. This node still compacts its own files, which it needs all the more.
      return [];
    }
  }

  #compactOwn(): Promise<number> {
    const { state, log } = this.#deps;
    const fileBytes = (): number => state.store.stats().fileBytes + log.fileBytes;
    return this.#jobs.run(async () => {
      const before = fileBytes();
      await state.store.compact();
      await this.#shrinkLog();
      return Math.max(0, before - fileBytes());
    });
  }

  async #poll(): Promise<void> {
    const { clock } = this.#deps.environment;
    await this.#warnOnFailure(async () => {
      this.#truncateLongLog();
      await this.#compactIfRequested();
      if (!this.#jobs.isHeld) await this.#jobs.run(() => this.#shrinkIdleLog());
    });
    if (this.#isClosed || this.#deps.node.isStopped) return;
    this.#timer = scheduleUpkeep(clock, RECLAIM_LOOK_MS, () => void this.#poll());
  }

  async #warnOnFailure(work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (this.#isClosed) return;
      const { trace } = this.#deps.environment;
      trace.event(
        "warn",
        "server.cluster",
        "could not return unused disk space to the file system",
        { code: error.code },
      );
    }
  }

  /**
   * Handles case 1. A truncation stops at the point of the saved session table, and starts a new save. So it may take
   * the next check to finish the job.
   */
  #truncateLongLog(): void {
    const { node, log, groupLog } = this.#deps;
    const { head, end } = log.extent;
    const marks = (this.#marks = this.#marks.filter(({ index }) => index > groupLog.baseIndex));
    if (end - (marks.at(-1)?.position ?? head) >= this.#logBytesMax * MARK_SHARE) {
      marks.push({ index: node.appliedIndex, position: end });
    }
    if (end - head <= this.#logBytesMax) return;
    const last = marks.findLast(({ position }) => end - position >= this.#logBytesMax * KEPT_SHARE);
    if (last !== undefined) node.shortenLog(last.index);
  }

  async #compactIfRequested(): Promise<void> {
    const { book, roster } = this.#deps;
    if (roster.members.length === 1 && this.#requestVersion !== undefined) return;
    const request = await book.compactionRequest();
    const isNew =
      this.#requestVersion !== undefined && (request?.version ?? 0) > this.#requestVersion;
    this.#requestVersion = request?.version ?? 0;
    if (isNew && request?.value !== roster.self) void this.#warnOnFailure(() => this.#compactOwn());
  }

  async #shrinkIdleLog(): Promise<void> {
    const { log, state, node, groupLog, backup, hold } = this.#deps;
    if (backup?.holdsLongLog() === true) return;
    if (hold.truncationLimit() < node.appliedIndex) return;
    const { dataBytes } = state.store.stats();
    if (!this.#idleLog.isDue({ endLsn: log.extent.end, fileBytes: log.fileBytes, dataBytes }))
      return;
    const lastIndex = Math.min(node.appliedIndex, backup?.truncationLimit() ?? Infinity);
    await this.#shrinkLog();
    // If the log could not be truncated that far, a follower still lacks entries, and a later check tries again.
    if (groupLog.baseIndex >= lastIndex) this.#idleLog.noteShortened(log.fileBytes);
  }

  async #shrinkLog(): Promise<void> {
    const { environment, node, machine, log, groupLog, state } = this.#deps;
    await state.store.checkpoint();
    // A truncation stops at the saved session table. The first round may find an older save in progress, the second
    // then starts a current one, and the third truncates up to it.
    for (let round = 0; round < 3; round++) {
      await machine.untilSessionsSaved();
      node.shortenLog();
    }
    const { baseIndex } = node.core.state.log;
    while (groupLog.baseIndex < baseIndex && !node.isStopped)
      await sleep(environment.clock, TRUNCATION_POLL_MS);
    if (!this.#isClosed) await log.shrink(preferredSegmentBytes(state.store.stats().dataBytes));
  }
}
