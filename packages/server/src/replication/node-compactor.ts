/**
 * Gives back the disk space of a node. Its store looks after its own files; this adds the cluster's log, and the other
 * nodes. Every two seconds it looks for three things:
 *
 * 1. The log holds more than `logBytesMax`: the oldest entries go, and a quarter stays for followers that lag.
 * 2. The log is quiet, and long for the data (`IdleLog`): all entries go that the store has and no follower lacks.
 * 3. Another node was told to `compact`, and has asked all to do the same, by a row of the membership store.
 */
import { type Environment, Mutex, type Timer, isKvsError, scheduleUpkeep, sleep } from "@kvs/env";
import { type CompactionResult } from "@kvs/protocol";
import { type LogIndex, type RaftNode } from "@kvs/raft";
import { type WalGroupLog, type WalLogStore } from "@kvs/raft/wal";
import { IdleLog, RECLAIM_LOOK_MS, preferredSegmentBytes } from "@kvs/txn";
import { type MembershipStore } from "./membership-store.ts";
import { type ReplicaState } from "./replica-state.ts";
import { type Roster } from "./roster.ts";
import { type StoreMachine } from "./store-machine.ts";

/** As much as the store's own log holds between two checkpoints. */
const LOG_BYTES_MAX_DEFAULT: number = 256 << 20;
/** The share of it that stays when the log is cut for its length. */
const KEPT_SHARE = 1 / 4;
/** Marks are at least this share of it apart, which bounds their number. */
const MARK_SHARE = 1 / 64;
/** The pause before it looks again whether a cut is written. */
const CUT_MS = 10;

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
  /** What the node keeps for its followers. */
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
  /** The version of the latest request to compact that this node has seen; `undefined` before the first look. */
  #requestVersion: number | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: NodeCompactorDependencies) {
    this.#deps = deps;
    this.#logBytesMax = deps.logBytesMax ?? LOG_BYTES_MAX_DEFAULT;
    this.#idleLog = new IdleLog(deps.environment.clock);
    void this.#look();
  }

  /** Compacts the files of this node. A leader first asks the other nodes to do the same. @throws {KvsError} as `Store.compact`. */
  async compact(): Promise<CompactionResult> {
    const askedNodes = await this.#askOthers();
    const bytesFreed = await this.#compactOwn();
    return { bytesFreed, node: this.#deps.roster.name, askedNodes };
  }

  /** Begins nothing more. What is under way ends when the store and the log close. */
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
      return []; // a full disk refuses the row, and needs the compaction all the more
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

  async #look(): Promise<void> {
    const { clock } = this.#deps.environment;
    await this.#tracing(async () => {
      this.#cutLongLog();
      await this.#followRequest();
      if (!this.#jobs.isHeld) await this.#jobs.run(() => this.#shrinkIdleLog());
    });
    if (this.#isClosed || this.#deps.node.isStopped) return;
    this.#timer = scheduleUpkeep(clock, RECLAIM_LOOK_MS, () => void this.#look());
  }

  async #tracing(work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (this.#isClosed) return;
      const { trace } = this.#deps.environment;
      trace.event("warn", "server.cluster", "space could not be given back", { code: error.code });
    }
  }

  /** The log is cut only as far as the saved sessions, and a cut saves them: so the next look goes on. */
  #cutLongLog(): void {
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

  async #followRequest(): Promise<void> {
    const { book, roster } = this.#deps;
    if (roster.members.length === 1 && this.#requestVersion !== undefined) return;
    const request = await book.compactionRequest();
    const isNew =
      this.#requestVersion !== undefined && (request?.version ?? 0) > this.#requestVersion;
    this.#requestVersion = request?.version ?? 0;
    if (isNew && request?.value !== roster.self) void this.#tracing(() => this.#compactOwn());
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
    // Otherwise a follower lacks entries, and a later try may find that it has them.
    if (groupLog.baseIndex >= lastIndex) this.#idleLog.noteShortened(log.fileBytes);
  }

  async #shrinkLog(): Promise<void> {
    const { environment, node, machine, log, groupLog, state } = this.#deps;
    await state.store.checkpoint();
    // The first cut saves the sessions, or finds an earlier save under way. The last one goes as far as they are saved.
    for (let cut = 0; cut < 3; cut++) {
      await machine.untilSessionsSaved();
      node.shortenLog();
    }
    const { baseIndex } = node.core.state.log;
    while (groupLog.baseIndex < baseIndex && !node.isStopped)
      await sleep(environment.clock, CUT_MS);
    if (!this.#isClosed) await log.shrink(preferredSegmentBytes(state.store.stats().dataBytes));
  }
}
