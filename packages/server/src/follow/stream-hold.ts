/**
 * Delays the truncation of a member's Raft log, so that a stream reader needs no full copy after a short break.
 *
 * 1. Once a cluster has had a stream reader, every member keeps the last minute of its log, because a reader may turn
 *    to any member.
 * 2. A member also keeps the entries that its own readers have not read yet, and those since the start of a copy.
 * 3. If the kept log exceeds a limit in bytes or half of the free space, the oldest entries are released first. If the
 *    disk is full, all are released at once.
 */
import {
  type CancelSignal,
  type Environment,
  type Timer,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { type LogIndex, type RaftNode } from "@kvs/raft";
import { type WalGroupLog, type WalLogStore } from "@kvs/raft/wal";
import { type Timestamp } from "@kvs/txn";
import { type DiskSpace } from "../replication/disk-space.ts";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type StreamPosition } from "./raft-commit-stream.ts";

const LOOK_MS = 1000;
const KEPT_MS = 60_000;
/**
 * How long the log is kept after a copy. The reader still has to sync the copy, and to replay the store's log in it.
 */
const KEPT_AFTER_COPY_MS = 600_000;
const HOLD_BYTES_DEFAULT: number = 1 << 30;
/** The most records that are kept. Each takes about 100 bytes of memory. */
const RECORDS_MAX = 1_000_000;
/** Enough marks for an hour. A reader that is further behind searches from the beginning of the log. */
const MARKS_MAX = 3600;

export interface StreamHoldDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly state: ReplicaState;
  readonly diskSpace: DiskSpace;
  readonly holdBytes: number | undefined;
}

/** Asks that the entries after `index` be kept until `untilMs` on the monotonic clock. */
export interface Pin {
  index: LogIndex;
  untilMs: number;
}

export class StreamHold {
  readonly #deps: StreamHoldDependencies;
  /**
   * The positions of the log at earlier checks, one for each check that found new entries. A mark pins the log until
   * `KEPT_MS` after the next mark was made.
   */
  #marks: (StreamPosition & Pin)[];
  readonly #pins = new Set<Pin>();
  #freeBytes = Infinity;
  #timer: Timer | undefined;
  #state: "off" | "on" | "closed" = "off";

  /** The hold must be made before the node applies any entry. */
  constructor(deps: StreamHoldDependencies) {
    this.#deps = deps;
    // The store has applied every entry that was truncated. So every later commit lies after the log's base, and this
    // pair is a valid position even if the log holds no commit.
    const index = deps.node.core.state.log.baseIndex;
    this.#marks = [{ timestamp: deps.state.store.publishedTs, index, untilMs: Infinity }];
  }

  get isOn(): boolean {
    return this.#state === "on";
  }

  turnOn(): void {
    if (this.#state !== "off") return;
    this.#state = "on";
    void this.#look();
  }

  /** Returns a position in the log from which the commits after a timestamp are found quickly. */
  markBefore(timestamp: Timestamp): StreamPosition | undefined {
    return this.#marks.findLast((mark) => mark.timestamp <= timestamp);
  }

  /**
   * Keeps the entries that are applied from this moment on, until some time after `signal` is canceled. The caller may
   * move the pin as it reads.
   */
  pin(signal: CancelSignal, isForCopy: boolean): Pin {
    const { environment, node } = this.#deps;
    const pin = { index: node.appliedIndex, untilMs: Infinity };
    if (signal.aborted) return pin;
    this.#pins.add(pin);
    signal.addEventListener("abort", () => {
      pin.untilMs = environment.clock.monotonicMs() + (isForCopy ? KEPT_AFTER_COPY_MS : KEPT_MS);
    });
    return pin;
  }

  /** The log may be truncated up to this entry. */
  truncationLimit(): LogIndex {
    if (this.#state === "off" || this.#deps.diskSpace.isTruncatingLogs) return Infinity;
    const wanted = this.#wantedIndex();
    const candidates = [...this.#marks, ...this.#pins].map(({ index }) => index);
    const sorted = candidates.filter((index) => index >= wanted).toSorted((a, b) => a - b);
    return sorted.find((index) => this.#fits(index)) ?? Infinity;
  }

  close(): void {
    if (this.#state === "on") this.#state = "closed";
    this.#timer?.cancel();
  }

  #wantedIndex(): LogIndex {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    for (const pin of this.#pins) if (pin.untilMs < nowMs) this.#pins.delete(pin);
    const wanted = [this.#marks.find(({ untilMs }) => untilMs >= nowMs)!, ...this.#pins];
    return wanted.reduce((least, { index }) => Math.min(least, index), Infinity);
  }

  #fits(index: LogIndex): boolean {
    const { log, groupLog, holdBytes = HOLD_BYTES_DEFAULT } = this.#deps;
    if (index < groupLog.baseIndex) return false;
    const { end } = log.extent;
    const { position = end, records } = groupLog.placeAfter(index);
    return end - position <= Math.min(holdBytes, this.#freeBytes / 2) && records <= RECORDS_MAX;
  }

  async #look(): Promise<void> {
    const { environment, node, state } = this.#deps;
    const { clock, disk } = environment;
    const last = this.#marks.at(-1)!;
    if (node.appliedIndex > last.index) {
      const { baseIndex } = node.core.state.log;
      last.untilMs = clock.monotonicMs() + KEPT_MS;
      const mark = { timestamp: state.store.publishedTs, index: node.appliedIndex };
      const kept = this.#marks.filter(({ index }) => index >= baseIndex).slice(1 - MARKS_MAX);
      this.#marks = [...kept, { ...mark, untilMs: Infinity }];
      try {
        this.#freeBytes = (await disk.space(state.path)).freeBytes;
      } catch (error) {
        if (!isKvsError(error)) throw error; // a snapshot has replaced the directory
      }
    }
    if (this.isOn && !node.isStopped)
      this.#timer = scheduleUpkeep(clock, LOOK_MS, () => void this.#look());
  }
}
