/**
 * Resends requests, and keeps the order of numbered writes while they move to another connection or session.
 *
 * Suppose that a leader loses its majority while writes 1 to 200 of one key are under way. It has proposed write 1, and
 * refuses 2 to 200 at once. If the client sent these to the new leader as they came back, write 1 would follow last, and
 * its value would stay. So:
 *
 * 1. The leader's lane is held from the first such refusal, or from a change of its connection, until every write that
 *    was under way then is answered or given back.
 * 2. The requests that came back then leave together with those that were called meanwhile, in the order of the calls.
 * 3. A write that is still unanswered after `HOLD_MS` on a connection that was left is given back, as one in doubt.
 *
 * A client with several connections has no order to keep, and waits for no answers.
 */
import { type Clock, type Timer } from "@kvs/env";
import { type Channel } from "./channel.ts";
import { type PendingRequest, byCallOrder } from "./pending-request.ts";
import { type PendingRequests } from "./pending-requests.ts";
import { type RequestFrames, needsSending } from "./request-frames.ts";

/** The longest wait for answers, beyond what the distance explains. A write may wait far longer for a lock, and a former leader may never answer. */
const HOLD_MS = 300;

export interface RetryQueueDependencies {
  readonly clock: Clock;
  readonly pending: PendingRequests;
  /** The lane of requests for the leader. */
  readonly lane: RequestFrames;
  /** Whether the client has one connection to the leader. */
  readonly isOrdered: boolean;
  readonly flushSoon: (lane: RequestFrames) => void;
  /** Gives the unanswered writes of a channel back to `sendInOrder`, unless the client still sends on that channel. */
  readonly abandon: (channel: Channel) => void;
}

export class RetryQueue {
  readonly #deps: RetryQueueDependencies;
  /** The requests of the leader's lane that have come back, in any order. */
  #retries: PendingRequest[] = [];
  /** The writes whose answers the lane waits for, and the timer that ends this wait. */
  #awaited: PendingRequest[] = [];
  #holdTimer: Timer | undefined;
  /** Numbered writes that pause by themselves, with their timers. */
  readonly #delayed = new Map<PendingRequest, Timer>();
  /** Set while the lane pauses before it asks the same node again. */
  #pauseTimer: Timer | undefined;

  constructor(deps: RetryQueueDependencies) {
    this.#deps = deps;
  }

  /** Whether `release` has anything to do. */
  get isHolding(): boolean {
    return this.#retries.length > 0 || this.#holdTimer !== undefined;
  }

  /** Queues a request in its lane again after a delay. Others may overtake it, as far as its node lets them. */
  sendLater(request: PendingRequest, delayMs: number): void {
    request.channel = undefined;
    const timer = this.#deps.clock.schedule(delayMs, () => {
      this.#delayed.delete(request);
      this.#append(request);
    });
    if (request.isNumbered) this.#delayed.set(request, timer);
  }

  /** Queues requests again, ahead of all that were called after them. @param pauseMs The least time until they leave. */
  sendInOrder(requests: readonly PendingRequest[], pauseMs = 0): void {
    const { clock, lane, flushSoon } = this.#deps;
    // Only the node that has refused a write keeps the later ones of its key behind it.
    for (const [request, timer] of this.#delayed) {
      timer.cancel();
      this.#retries.push(request);
    }
    this.#delayed.clear();
    for (const request of requests) {
      request.channel = undefined;
      if (request.lane === lane) this.#retries.push(request);
    }
    if (requests.some(({ isNumbered }) => isNumbered)) this.awaitWrites();
    if (pauseMs > 0) {
      this.#pauseTimer ??= clock.schedule(pauseMs, () => {
        this.#pauseTimer = undefined;
        flushSoon(lane);
      });
    }
    // These calls may send at once, so they come last.
    for (const request of requests.toSorted(byCallOrder))
      if (request.lane !== lane) this.#append(request);
    if (this.#retries.length > 0) flushSoon(lane);
  }

  /** Holds the lane until the writes that are under way are answered or given back. */
  awaitWrites(): void {
    const { clock, pending, isOrdered } = this.#deps;
    if (!isOrdered || this.#holdTimer !== undefined) return;
    this.#awaited = [...pending.all()].filter(isWriteInFlight);
    if (this.#awaited.length === 0) return;
    const holdMs = HOLD_MS + this.#awaited[0]!.channel!.distanceMs;
    this.#holdTimer = clock.schedule(holdMs, () => this.#abandonChannels());
  }

  /** Puts what has come back into the lane, if the wait is over. @returns Whether the lane may send. */
  release(): boolean {
    const awaited = this.#awaited;
    while (awaited.length > 0 && !isWriteInFlight(awaited.at(-1)!)) awaited.pop();
    if (awaited.length > 0 || this.#pauseTimer !== undefined) return false;
    this.#holdTimer?.cancel();
    this.#holdTimer = undefined;
    const retries = this.#retries;
    this.#retries = [];
    if (retries.length > 0) this.#deps.lane.insertInOrder(retries, this.#deps.clock.monotonicMs());
    return true;
  }

  close(): void {
    this.#holdTimer?.cancel();
    this.#pauseTimer?.cancel();
  }

  #abandonChannels(): void {
    const { lane, abandon, flushSoon } = this.#deps;
    const channels = new Set(this.#awaited.filter(isWriteInFlight).map(({ channel }) => channel!));
    for (const channel of channels) abandon(channel);
    this.#awaited = [];
    flushSoon(lane);
  }

  #append(request: PendingRequest): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (!needsSending(request, nowMs)) return;
    request.lane.addRetry(request, nowMs);
    this.#deps.flushSoon(request.lane);
  }
}

/** Whether a request is a numbered write outside a transaction, and waits for an answer. */
export function isWriteInFlight({ isNumbered, isSettled, channel, kind }: PendingRequest): boolean {
  return isNumbered && !isSettled && channel !== undefined && !kind.isBound;
}
