/**
 * Holds a leader's commits outside the Raft log until there is disk space for them, and the store
 * has nearly caught up with the log. An entry of the log must be applied however long that takes,
 * but a commit that waits here can still fail with the outcome `none`.
 *
 *   append ─▶ queue ─▶ backlog is short ─▶ disks have space ─▶ enough time is left ─▶ Raft log
 *               │                                │                      │
 *               ▼                                ▼                      ▼
 *       timed out, or killed                 DISK_FULL          DEADLINE_EXCEEDED
 *
 * 1. Commits enter the log in the order of their arrival, because each was validated against the
 *    commits before it. Any of them may fail without holding up the others.
 * 2. The *backlog* is the time that the store needs for the batches in flight, including puts that
 *    are already acknowledged. A commit's own length never delays it, so any batch can enter.
 * 3. A commit without a deadline, such as a change of the member list, never fails because of the
 *    backlog. Commands without a batch, such as sessions and barriers, do not come here.
 */
import { type Clock, type KvsError, type Timer } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import { type Commit, deadlineOf } from "@kvs/txn/internal";
import { type ApplyPace } from "./apply-pace.ts";
import { type DiskSpace } from "./disk-space.ts";

/**
 * Commits wait while the backlog is longer than this. Batches count while they are replicated too,
 * so a much lower bound would leave the store idle during a round trip between regions.
 */
export const BACKLOG_MS_MAX = 250;
/** How often the first commit checks for a change of the leader or of the followers' disks. */
const POLL_MS = 100;
/** A commit stops waiting this much before its deadline, so that the error arrives in time. */
const MARGIN_SHARE = 0.1;
const MARGIN_MS_MAX = 1000;
/** A commit that has waited needs this multiple of its estimated time, since the pace varies. */
const ESTIMATE_FACTOR = 2;
/** An estimate can be far too high, so it refuses no commit that has waited less than this share. */
const WAITED_SHARE_MIN = 0.25;

export interface AdmissionQueueDependencies {
  readonly clock: Clock;
  readonly diskSpace: DiskSpace;
  readonly pace: ApplyPace;
  /** `BACKLOG_MS_MAX`, except in simulations. */
  readonly backlogMsMax: number;
  readonly isLeading: () => boolean;
  /** Proposes a commit, or fails it. Either way, `release` must follow. */
  readonly submit: (commit: Commit) => void;
}

interface Waiter {
  readonly commit: Commit;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  readonly onKill: () => void;
  timer: Timer | undefined;
}

export class AdmissionQueue {
  readonly #deps: AdmissionQueueDependencies;
  /** In the order of arrival. */
  readonly #waiters = new Set<Waiter>();
  #isDraining = false;
  /** Ends the pause of `#drain`. */
  #wake: (() => void) | undefined;

  constructor(deps: AdmissionQueueDependencies) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#waiters.size === 0;
  }

  /** How long the oldest commit has been waiting; 0 if none is. */
  get longestWaitMs(): number {
    const [first] = this.#waiters;
    return first === undefined ? 0 : this.#deps.clock.monotonicMs() - first.sinceMs;
  }

  /** Whether a batch may enter the log now. */
  admitsNow(batch: Uint8Array): boolean {
    return this.isEmpty && !this.#hasBacklog && this.#deps.diskSpace.hasSpace(batch);
  }

  /** Submits a commit without waiting. Call it in the turn in which `admitsNow` returned true. */
  admit(commit: Commit): void {
    this.#deps.diskSpace.reserve(commit.batch.length);
    this.#deps.submit(commit);
  }

  /**
   * Submits a commit once it may enter the log. Until then it can fail with `DISK_FULL`,
   * `DEADLINE_EXCEEDED` or the reason of its request's signal, all with the outcome `none`.
   */
  enqueue(commit: Commit): void {
    const { clock } = this.#deps;
    const { requester, listener } = commit;
    const kill = requester?.kill;
    if (kill?.aborted === true) return listener.onFailed(kill.reason);
    const sinceMs = clock.monotonicMs();
    const deadlineMs = deadlineOf(requester);
    const onKill = (): void => this.#fail(waiter, kill!.reason);
    const waiter: Waiter = { commit, sinceMs, deadlineMs, onKill, timer: undefined };
    this.#waiters.add(waiter);
    kill?.addEventListener("abort", onKill);
    if (deadlineMs < Infinity) {
      const leftMs = Math.max(0, deadlineMs - sinceMs);
      const waitMs = leftMs - Math.min(MARGIN_SHARE * leftMs, MARGIN_MS_MAX);
      waiter.timer = clock.schedule(waitMs, () => this.#fail(waiter, backlogError()));
    }
    if (!this.#isDraining) void this.#drain();
  }

  /** Notes that a submitted batch was applied, or has failed. */
  release(bytes: number): void {
    this.#deps.diskSpace.release(bytes);
    this.#wake?.();
  }

  /** Invariant 2. A disk that has only just become slow shows in the running time alone. */
  get #hasBacklog(): boolean {
    const { diskSpace, pace, backlogMsMax } = this.#deps;
    const { pendingBytes } = diskSpace;
    if (pendingBytes === 0) return false;
    return Math.max(pace.expectedMs(pendingBytes), pace.runningMs) > backlogMsMax;
  }

  async #drain(): Promise<void> {
    const { clock, diskSpace, isLeading } = this.#deps;
    this.#isDraining = true;
    /** The end of the latest wait for the backlog, which does not count as a wait for disk space. */
    let resumedMs = -Infinity;
    for (const waiter of this.#waiters) {
      const { batch } = waiter.commit;
      // Batches that a majority has no space for stay in flight, so that wait would not end.
      while (isLeading() && this.#hasBacklog && diskSpace.majorityHasSpace(batch)) {
        if (!this.#waiters.has(waiter)) break;
        await this.#pause();
        resumedMs = clock.monotonicMs();
      }
      try {
        if (this.#waiters.has(waiter) && !diskSpace.hasSpace(batch))
          await diskSpace.untilSpace(batch, Math.max(waiter.sinceMs, resumedMs));
      } catch (error) {
        this.#fail(waiter, error);
      }
      if (isLeading() && this.#isTooLate(waiter)) this.#fail(waiter, backlogError());
      else if (this.#remove(waiter)) this.admit(waiter.commit);
    }
    this.#isDraining = false;
  }

  /**
   * Whether a commit would probably be applied after its deadline. Under lasting overload, the first
   * in the queue is always about to time out. Admitting it would leave every outcome unknown.
   */
  #isTooLate({ commit, sinceMs, deadlineMs }: Waiter): boolean {
    const { clock, diskSpace, pace } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - sinceMs < WAITED_SHARE_MIN * (deadlineMs - sinceMs)) return false;
    const neededMs = pace.sustainedMs(diskSpace.pendingBytes + commit.batch.length);
    return nowMs + ESTIMATE_FACTOR * neededMs > deadlineMs;
  }

  async #pause(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#deps.clock.schedule(POLL_MS, resolve);
    this.#wake = resolve;
    await promise;
    this.#wake = undefined;
    timer.cancel();
  }

  #fail(waiter: Waiter, error: unknown): void {
    if (this.#remove(waiter)) waiter.commit.listener.onFailed(error);
  }

  /** Returns false if the commit has already left the queue. */
  #remove(waiter: Waiter): boolean {
    waiter.timer?.cancel();
    waiter.commit.requester?.kill?.removeEventListener("abort", waiter.onKill);
    return this.#waiters.delete(waiter);
  }
}

function backlogError(): KvsError {
  const message =
    "the server is behind with earlier writes, so this write could not finish within its timeout, " +
    "and nothing was changed; write less at once, or check whether the server's disk is slow or full";
  return protocolError("DEADLINE_EXCEEDED", message);
}
