/**
 * Lets callers that get in each other's way take turns, a few at a time.
 *
 *   arrived ──▶ waiting ──▶ running ──▶ released ──(another try)──▶ waiting, at its first position
 *
 * 1. All callers run at once until `limitTo` reports that they collide.
 * 2. Turns go in the order of arrival. A caller keeps its position for all its tries.
 * 3. The limit grows while turns succeed, and whenever the running callers stall. So one collision
 *    does not serialize callers that have nothing in common. It is lifted when nobody needs it.
 * 4. An exclusive turn begins when the others have ended or stalled, and no turn begins during it.
 * 5. `QueuePace` refuses a caller that would wait for too long.
 */
import { assert } from "./assert.ts";
import { type CancelSignal, throwIfCanceled } from "./cancel-signal.ts";
import { type Clock, scheduleUpkeep } from "./clock.ts";
import { QueuePace, crowdError } from "./queue-pace.ts";
import { SortedQueue } from "./sorted-queue.ts";
import { type Trace } from "./trace.ts";
import { TurnBudget } from "./turn-budget.ts";

/** The limit grows by one after this many successful turns. If that is too much, one try is wasted. */
const SUCCESSES_TO_GROW = 32;
/** The limit is lifted when nobody has waited for this long. */
const QUIET_MS = 1000;

export interface ContentionQueueOptions {
  readonly clock: Clock;
  readonly trace: Trace;
  /** Ends the sentence "callers are ahead in the queue for …" in an error. */
  readonly subject: string;
  /** The running callers count as stalled if no turn has begun for this long. */
  readonly stallMs: number;
  /** Called when the queue has neither callers nor a limit, and can be dropped. */
  readonly onIdle?: () => void;
}

/** One caller of a `ContentionQueue`. Only the queue changes it. */
export interface Ticket {
  readonly number: number;
  readonly deadlineMs: number;
  readonly kill: CancelSignal | undefined;
  isRunning: boolean;
  /** Whether it has had a turn. It is then never refused. */
  isAdmitted: boolean;
}

interface Waiter {
  readonly ticket: Ticket;
  readonly isExclusive: boolean;
  readonly sinceMs: number;
  readonly wake: () => void;
}

export class ContentionQueue {
  readonly #options: ContentionQueueOptions;
  readonly #waiters = new SortedQueue<Waiter>(({ ticket }) => ticket.number);
  #pace: QueuePace | undefined;
  #lastNumber = 0;
  #ticketCount = 0;
  #runningCount = 0;
  #exclusive: Ticket | undefined;
  #limit = Infinity;
  #successCount = 0;
  /** When a waiter last got its turn, the queue began to fill, or the limit was lowered. */
  #movedMs = 0;

  constructor(options: ContentionQueueOptions) {
    this.#options = options;
  }

  get runningCount(): number {
    return this.#runningCount;
  }

  /** Whether callers have collided recently. */
  get isLimited(): boolean {
    return this.#limit < Infinity;
  }

  /** Gives a caller its position. Pass the result to `leave` in the end. */
  arrive(deadlineMs: number, kill?: CancelSignal): Ticket {
    this.#ticketCount++;
    return { number: ++this.#lastNumber, deadlineMs, kill, isRunning: false, isAdmitted: false };
  }

  leave(ticket: Ticket): void {
    this.release(ticket);
    if (--this.#ticketCount === 0 && !this.isLimited) this.#options.onIdle?.();
  }

  /**
   * Waits for the caller's turn, and then for a turn of the event loop that has time left.
   *
   * @returns `undefined` if the caller may run at once.
   * @throws {KvsError} `DEADLINE_EXCEEDED`, or the reason of the caller's `kill`.
   */
  take(ticket: Ticket, isExclusive = false): Promise<void> | undefined {
    assert(!ticket.isRunning, "a caller has one turn at a time");
    if (isExclusive) this.limitTo(1);
    if (this.#waiters.length > 0 || !this.#hasRoom(isExclusive))
      return this.#wait(ticket, isExclusive);
    this.#start(ticket, isExclusive);
    return this.isLimited ? TurnBudget.of(this.#options.clock).begin() : undefined;
  }

  /** Ends the caller's turn, if it has one. */
  release(ticket: Ticket, hasSucceeded = false): void {
    if (!ticket.isRunning) return;
    ticket.isRunning = false;
    this.#runningCount--;
    if (this.#exclusive === ticket) this.#exclusive = undefined;
    if (hasSucceeded && ++this.#successCount % SUCCESSES_TO_GROW === 0) this.#limit++;
    if (this.#waiters.length > 0) this.#grantTurns();
  }

  /** Lowers the number of callers that may run at once. Call it before the failed turn is released. */
  limitTo(count: number): void {
    if (!this.isLimited) this.#scheduleCheck(this.#options.stallMs);
    this.#limit = Math.min(this.#limit, count);
    this.#successCount = 0;
    this.#movedMs = this.#options.clock.monotonicMs();
  }

  async #wait(ticket: Ticket, isExclusive: boolean): Promise<void> {
    const { clock, subject } = this.#options;
    const { deadlineMs, kill } = ticket;
    throwIfCanceled(kill);
    const sinceMs = clock.monotonicMs();
    const waitingCount = this.#waiters.length;
    if (!ticket.isAdmitted && this.#pace?.admits(waitingCount, sinceMs, deadlineMs) === false)
      throw crowdError(waitingCount, subject);
    if (waitingCount === 0) this.#movedMs = sinceMs;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    this.#waiters.add({ ticket, isExclusive, sinceMs, wake });
    this.#grantTurns();
    if (!ticket.isRunning) await this.#untilWoken(ticket, promise, wake);
    await TurnBudget.of(clock).begin();
  }

  async #untilWoken(ticket: Ticket, woken: Promise<void>, wake: () => void): Promise<void> {
    const { clock, trace, subject } = this.#options;
    const { deadlineMs, kill } = ticket;
    const nowMs = clock.monotonicMs();
    const waitMs = Math.max(0, deadlineMs - nowMs);
    const timer = waitMs < 2 ** 31 ? clock.schedule(waitMs, wake) : undefined;
    this.#pace ??= new QueuePace(trace, nowMs);
    kill?.addEventListener("abort", wake);
    await woken;
    kill?.removeEventListener("abort", wake);
    timer?.cancel();
    if (ticket.isRunning) return;
    const index = this.#waiters.countBefore(ticket.number);
    assert(this.#waiters.at(index)?.ticket === ticket, "a caller without a turn is in the queue");
    this.#waiters.removeAt(index);
    this.#grantTurns();
    throwIfCanceled(kill);
    throw crowdError(index + this.#runningCount, subject);
  }

  #hasRoom(isExclusive: boolean): boolean {
    return this.#exclusive === undefined && this.#runningCount < (isExclusive ? 1 : this.#limit);
  }

  /** @param hasStalled Whether the first waiter may begin regardless of the limit. */
  #grantTurns(hasStalled = false): void {
    for (let mayExceed = hasStalled && this.#exclusive === undefined; ; mayExceed = false) {
      const first = this.#waiters.at(0);
      if (first === undefined || !(mayExceed || this.#hasRoom(first.isExclusive))) break;
      this.#waiters.removeAt(0);
      this.#movedMs = this.#options.clock.monotonicMs();
      // A caller's further tries would make the rate look higher than it is.
      if (!first.ticket.isAdmitted) this.#pace?.noteServed(first.sinceMs, this.#movedMs);
      this.#start(first.ticket, first.isExclusive);
      this.#limit = Math.max(this.#limit, this.#runningCount);
      first.wake();
    }
    if (this.#waiters.length === 0) this.#pace = undefined;
  }

  #start(ticket: Ticket, isExclusive: boolean): void {
    ticket.isRunning = ticket.isAdmitted = true;
    this.#runningCount++;
    if (isExclusive) this.#exclusive = ticket;
  }

  #scheduleCheck(delayMs: number): void {
    scheduleUpkeep(this.#options.clock, delayMs, () => this.#check());
  }

  /** Rule 3. The checks go on for as long as there is a limit. */
  #check(): void {
    const { clock, stallMs, onIdle } = this.#options;
    const stillMs = clock.monotonicMs() - this.#movedMs;
    if (this.#waiters.length === 0 && this.#exclusive === undefined && stillMs >= QUIET_MS) {
      this.#limit = Infinity;
      if (this.#ticketCount === 0) onIdle?.();
      return;
    }
    if (stillMs >= stallMs) this.#grantTurns(true);
    this.#scheduleCheck(stillMs >= stallMs ? stallMs : Math.ceil(stallMs - stillMs));
  }
}
