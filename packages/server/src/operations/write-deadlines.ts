/**
 * Stops the writes of all protocols at `RequestContext.deadlineMs`, with the signal that also kills
 * an operation. The engine decides the outcome: a write that has proposed nothing fails with the
 * outcome `none`, and any other continues.
 *
 * A put has no operation. It can wait only for a lock, so it is found among the lock waits.
 */
import { type Clock, type KvsError, type Timer, scheduleUpkeep } from "@kvs/env/internal";
import {
  type DataRequest,
  type HostedLockWait,
  type RequestType,
  protocolError,
} from "@kvs/protocol/internal";
import { Operation } from "./operation.ts";

/** A deadline within this time after a sweep may precede the next sweep, and needs the timer. */
const HORIZON_MS = 500;
/** The shortest delay of the timer, because each call visits all operations. */
const DELAY_MS_MIN = 10;

/** A catalog change is not stopped, because it may consist of several commits. */
const STOPPABLE: ReadonlySet<RequestType> = new Set([
  "delete",
  "increment",
  "expire",
  "batch",
  "batchIf",
  "insert",
  "update",
  "remove",
  "modify",
  "aggregateInto",
  "addJobs",
  "scheduleJobs",
]);

export interface WriteDeadlinesDependencies {
  readonly operations: Iterable<Operation>;
  readonly lockWaits: () => readonly HostedLockWait[];
  /** Called after writes were stopped. */
  readonly onStopped: (nowMs: number) => void;
}

export class WriteDeadlines {
  readonly #clock: Clock;
  readonly #deps: WriteDeadlinesDependencies;
  #timer: Timer | undefined;
  /** The next sweep is expected by this time. */
  #dueMs: number;

  constructor(clock: Clock, deps: WriteDeadlinesDependencies) {
    this.#clock = clock;
    this.#deps = deps;
    this.#dueMs = clock.monotonicMs() + HORIZON_MS;
  }

  /** Gives an operation the deadline of its request, if that is a write which can be stopped. */
  watch(operation: Operation, { type }: DataRequest, deadlineMs: number = Infinity): void {
    if (!STOPPABLE.has(type)) return;
    operation.deadlineMs = deadlineMs;
    this.sweepBy(deadlineMs);
  }

  /** Ensures a sweep at about this time. */
  sweepBy(deadlineMs: number = Infinity): void {
    if (deadlineMs >= this.#dueMs) return;
    const clock = this.#clock;
    const delayMs = Math.max(DELAY_MS_MIN, deadlineMs - clock.monotonicMs());
    this.#dueMs = deadlineMs;
    this.#timer?.cancel();
    this.#timer = scheduleUpkeep(clock, delayMs, () => this.sweep(clock.monotonicMs()));
  }

  sweep(nowMs: number): void {
    let nextMs = Infinity;
    // Thousands of writes may expire together, and each error would cost a stack trace.
    let error: KvsError | undefined;
    const isExpired = (deadlineMs: number = Infinity): boolean => {
      if (deadlineMs > nowMs) nextMs = Math.min(nextMs, deadlineMs);
      return deadlineMs <= nowMs;
    };
    for (const operation of this.#deps.operations) {
      if (!operation.aborted && isExpired(operation.deadlineMs))
        operation.kill((error ??= writeTimeoutError()));
    }
    for (const wait of this.#deps.lockWaits()) {
      const { kill, deadlineMs } = wait.waiter.requester ?? {};
      if (!(kill instanceof Operation) && isExpired(deadlineMs))
        wait.end((error ??= writeTimeoutError()));
    }
    this.#dueMs = nowMs + HORIZON_MS;
    this.sweepBy(nextMs);
    if (error !== undefined) this.#deps.onStopped(nowMs);
  }
}

function writeTimeoutError(): KvsError {
  const message =
    "the write could not finish within its timeout, and nothing was changed; retry under less load, " +
    "raise the timeout (`timeoutMs` of `connect`), or add an index for its filter. " +
    "`updateMany` and `deleteMany` can also commit in parts, with {atomic: false}";
  return protocolError("DEADLINE_EXCEEDED", message);
}
