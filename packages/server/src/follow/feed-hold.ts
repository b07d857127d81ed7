/**
 * Keeps a member's log for followers, so that they need no copy after a short break.
 *
 * 1. Every member of a cluster that was ever followed keeps its last minute, because a follower may turn to any of them.
 * 2. A member also keeps what its own readers have not read, and the commits since the beginning of a copy.
 * 3. Both give way, the oldest first, beyond a limit in bytes or half of the free space, and at once when the disk is full.
 */
import {
  type CancelSignal,
  type Environment,
  type Timer,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env";
import { type LogIndex, type RaftNode } from "@kvs/raft";
import { type WalGroupLog, type WalLogStore } from "@kvs/raft/wal";
import { type Timestamp } from "@kvs/txn";
import { type DiskSpace } from "../replication/disk-space.ts";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type StreamPosition } from "./raft-commit-stream.ts";

const LOOK_MS = 1000;
const KEPT_MS = 60_000;
/** After its last chunk, a follower still syncs the copy and replays the log in it. */
const KEPT_AFTER_COPY_MS = 600_000;
const HOLD_BYTES_DEFAULT: number = 1 << 30;
/** Each record of the log takes about 100 bytes of memory. */
const RECORDS_MAX = 1_000_000;
/** An hour of marks. Without an older one, a reader walks from the beginning of the log. */
const MARKS_MAX = 3600;

export interface FeedHoldDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly state: ReplicaState;
  readonly diskSpace: DiskSpace;
  readonly holdBytes: number | undefined;
}

/** The entries after `index` are wanted until a time of the monotonic clock. */
export interface Pin {
  index: LogIndex;
  untilMs: number;
}

export class FeedHold {
  readonly #deps: FeedHoldDependencies;
  /** Where the log stood at each look that found it longer. A mark is wanted until `KEPT_MS` after the next one was made. */
  #marks: (StreamPosition & Pin)[];
  readonly #pins = new Set<Pin>();
  #freeBytes = Infinity;
  #timer: Timer | undefined;
  #state: "off" | "on" | "closed" = "off";

  /** Make it before the node applies entries. */
  constructor(deps: FeedHoldDependencies) {
    this.#deps = deps;
    // The store has every entry that the log has lost, so this is a position even if the log has no commit.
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

  /** A place from which the commits after a timestamp can be found quickly. */
  markBefore(timestamp: Timestamp): StreamPosition | undefined {
    return this.#marks.findLast((mark) => mark.timestamp <= timestamp);
  }

  /** Keeps the entries that are applied from now on. The caller may move the pin. */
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
    if (this.#state === "off" || this.#deps.diskSpace.isClearingUp) return Infinity;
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
