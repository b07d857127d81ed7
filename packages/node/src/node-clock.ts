/**
 * The host's clock, with the order of timers that `Clock` promises.
 *
 * Node keeps one list per duration, cuts fractions of a millisecond off and measures from a cached
 * time: its timers may fire early, and two of different durations in the wrong order. So the timers
 * are kept here, in a heap by (due time, order of scheduling), and one timer of Node wakes it.
 *
 * 1. The heap's head is the next to run; a cancelled entry stays until it is the head, or until
 *    such entries are more than half of the heap.
 * 2. A wake-up is armed exactly while an entry that was not cancelled exists. It keeps the process alive while one
 *    of these is needed (`Timer.keepProcess`), and nothing else here does.
 * 3. Each action runs in a callback of its own, so that promises settle between two actions.
 * 4. A wake-up runs one action. The others that are due by then run together, once input has been read. With one action in each
 *    turn, a heartbeat behind the timeouts of a thousand connections would wait for a thousand turns, which on a busy server is
 *    many seconds.
 */
import { type Clock, TURN_BUDGET_MS, type Timer, assert } from "@kvs/env/internal";
import TinyQueue from "tinyqueue";
import {
  clearImmediate,
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from "./real-timers.ts";

const DELAY_MAX_MS = 2 ** 31 - 1;
/** Below this many entries a sweep of cancelled ones is not worth its time. */
const SWEEP_MIN_COUNT = 64;
/** The most actions that run together. After `TURN_BUDGET_MS` the rest waits for the next turn, as other long work does. */
const BATCH_COUNT_MAX = 256;

/** The real clock: `performance.now` and `Date.now`, whatever the host makes of them. */
export class NodeClock implements Clock {
  #heap = new TinyQueue<Entry>([], byDueTime);
  #canceledCount = 0;
  #scheduledCount = 0;
  /** Entries that the process goes on for. */
  #neededCount = 0;
  #wakeUp: WakeUp | undefined;

  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  schedule(delayMs: number, action: () => void): Timer {
    assert(delayMs >= 0 && delayMs <= DELAY_MAX_MS, "a delay is 0 to 2^31 - 1 ms");
    const entry: Entry = {
      dueMs: performance.now() + delayMs,
      sequence: this.#scheduledCount++,
      action,
      isNeeded: false,
    };
    this.#need(entry, true);
    this.#heap.push(entry);
    if (this.#heap.peek() === entry) this.#arm();
    return {
      cancel: () => this.#cancel(entry),
      keepProcess: (isNeeded) => this.#need(entry, isNeeded && entry.action !== undefined),
    };
  }

  defer(action: () => void): void {
    setImmediate(action);
  }

  #need(entry: Entry, isNeeded: boolean): void {
    if (entry.isNeeded === isNeeded) return;
    entry.isNeeded = isNeeded;
    this.#neededCount += isNeeded ? 1 : -1;
    const isTurning = this.#neededCount === (isNeeded ? 1 : 0);
    if (isTurning) this.#wakeUp?.keepProcess(isNeeded);
  }

  #cancel(entry: Entry): void {
    if (entry.action === undefined) return;
    this.#need(entry, false);
    entry.action = undefined; // lets go of what it holds, however long the entry stays
    this.#canceledCount++;
    assert(this.#canceledCount <= this.#heap.length, "only entries of the heap are cancelled");
    if (this.#canceledCount === this.#heap.length) this.#sweep();
    else if (this.#heap.length >= SWEEP_MIN_COUNT && this.#canceledCount * 2 > this.#heap.length) {
      this.#sweep();
    }
  }

  #sweep(): void {
    const live = this.#heap.data.filter((entry) => entry.action !== undefined);
    this.#heap = new TinyQueue(live, byDueTime);
    this.#canceledCount = 0;
    this.#arm();
  }

  /** Sets the wake-up to the head's due time; keeps an armed one that is early enough. */
  #arm(): void {
    const head = this.#heap.peek();
    if (head === undefined) {
      this.#disarm();
      return;
    }
    if (this.#wakeUp !== undefined && this.#wakeUp.dueMs <= head.dueMs) return;
    this.#disarm();
    const waitMs = head.dueMs - performance.now();
    const run = (): void => this.#run();
    this.#wakeUp = waitMs <= 0 ? wakeUpNow(head.dueMs, run) : wakeUpLater(head.dueMs, waitMs, run);
    if (this.#neededCount === 0) this.#wakeUp.keepProcess(false);
  }

  #disarm(): void {
    this.#wakeUp?.clear();
    this.#wakeUp = undefined;
  }

  #run(): void {
    this.#wakeUp = undefined;
    const nowMs = performance.now();
    this.#runHead(nowMs);
    const count = countDue(this.#heap.data, 0, nowMs, BATCH_COUNT_MAX);
    if (count > 1) this.#queueBatch(count - 1, nowMs); // the next wake-up runs the first
  }

  /** Rule 4. The wake-up stays armed, and runs whatever the batch leaves. */
  #queueBatch(count: number, dueMs: number): void {
    let endMs: number | undefined;
    const runOne = (): void => {
      const nowMs = performance.now();
      if (nowMs < (endMs ??= nowMs + TURN_BUDGET_MS)) this.#runHead(dueMs);
    };
    for (let queued = 0; queued < count; queued++) setImmediate(runOne).unref();
  }

  /** Runs the next action if it was due at that time. */
  #runHead(atMs: number): void {
    this.#dropCanceled();
    const head = this.#heap.peek();
    const isDue = head !== undefined && head.dueMs <= atMs;
    if (isDue) this.#need(this.#heap.pop()!, false);
    this.#dropCanceled();
    this.#arm(); // before the action: what it throws must not stop the others
    const action = isDue ? head.action : undefined;
    if (head !== undefined && isDue) head.action = undefined; // a later cancel does nothing
    action?.();
  }

  #dropCanceled(): void {
    while (this.#heap.length > 0 && this.#heap.peek()!.action === undefined) {
      this.#heap.pop();
      this.#canceledCount--;
    }
  }
}

/** One scheduled action; without `action` it was cancelled or has run. */
interface Entry {
  readonly dueMs: number;
  readonly sequence: number;
  action: (() => void) | undefined;
  isNeeded: boolean;
}

interface WakeUp {
  readonly dueMs: number;
  readonly clear: () => void;
  readonly keepProcess: (isNeeded: boolean) => void;
}

function wakeUpLater(dueMs: number, waitMs: number, run: () => void): WakeUp {
  const timeout = setTimeout(run, Math.ceil(waitMs));
  return {
    dueMs,
    clear: () => clearTimeout(timeout),
    keepProcess: (isNeeded) => void (isNeeded ? timeout.ref() : timeout.unref()),
  };
}

/**
 * An immediate that keeps no process alive does not end the event loop's wait for input either. In an idle process it
 * would run only with the next event, and all later timers would wait behind it. So a timeout stands beside it.
 */
function wakeUpNow(dueMs: number, run: () => void): WakeUp {
  let timeout: NodeJS.Timeout | undefined;
  const clear = (): void => {
    clearImmediate(immediate);
    if (timeout !== undefined) clearTimeout(timeout);
  };
  const runOnce = (): void => {
    clear();
    run();
  };
  const immediate = setImmediate(runOnce);
  const keepProcess = (isNeeded: boolean): void => {
    if (isNeeded) immediate.ref();
    else {
      immediate.unref();
      timeout ??= setTimeout(runOnce, 1).unref();
    }
  };
  return { dueMs, clear, keepProcess };
}

function byDueTime(a: Entry, b: Entry): number {
  if (a.dueMs === b.dueMs) return a.sequence - b.sequence;
  return a.dueMs < b.dueMs ? -1 : 1;
}

/** How many entries are due in the subtree at `at`, up to `countMax`. */
function countDue(heap: readonly Entry[], at: number, nowMs: number, countMax: number): number {
  if (countMax === 0 || at >= heap.length || heap[at]!.dueMs > nowMs) return 0;
  const count = 1 + countDue(heap, 2 * at + 1, nowMs, countMax - 1);
  return count + countDue(heap, 2 * at + 2, nowMs, countMax - count);
}
