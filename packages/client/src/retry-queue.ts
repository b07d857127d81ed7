/**
 * Puts retries back into their lanes (request-frames.ts), from where dispatcher.ts sends them. It
 * keeps the order of numbered writes while they move to another connection or session.
 *
 * Suppose that a leader loses its majority while writes 1 to 200 of one key are in flight. It has
 * proposed write 1, and refuses 2 to 200 at once. If the client sent these to the new leader as
 * they came back, write 1 would follow last, and its value would stay. So:
 *
 * 1. The leader's lane is held from the first such refusal, or from a change of its connection,
 *    until every write that was in flight then has a response or has been taken back for a retry.
 * 2. The retries are then sent together with the requests that were made meanwhile, in call order.
 * 3. After `HOLD_MS`, a write without a response on a retired connection is retried as in doubt.
 *
 * A client with several connections has no order to keep, and waits for no responses.
 */
import { type Clock, type Timer } from "@kvs/env";
import { type Channel } from "./channel.ts";
import { type PendingRequest, byCallOrder } from "./pending-request.ts";
import { type PendingRequests } from "./pending-requests.ts";
import { type RequestFrames, needsSending } from "./request-frames.ts";

/**
 * The longest that the lane waits for responses, plus the node's `distanceMs`. A write may wait far
 * longer for a lock, and a former leader may never respond.
 */
const HOLD_MS = 300;

export interface RetryQueueDependencies {
  readonly clock: Clock;
  readonly pending: PendingRequests;
  /** The lane of requests for the leader. */
  readonly lane: RequestFrames;
  /** Whether the client has one connection to the leader. */
  readonly isOrdered: boolean;
  readonly flushSoon: (lane: RequestFrames) => void;
  /** Passes a channel's writes in flight to `sendInOrder`, unless the pool still uses it. */
  readonly abandon: (channel: Channel) => void;
}

export class RetryQueue {
  readonly #deps: RetryQueueDependencies;
  /** The retries that wait for `release` to put them into the leader's lane, in any order. */
  #retries: PendingRequest[] = [];
  /** The writes whose responses the lane waits for, and the timer that ends this wait. */
  #awaited: PendingRequest[] = [];
  #holdTimer: Timer | undefined;
  /** The numbered writes that wait in `sendLater`, with their timers. */
  readonly #delayed = new Map<PendingRequest, Timer>();
  /** Set while the whole lane pauses before a retry. */
  #pauseTimer: Timer | undefined;

  constructor(deps: RetryQueueDependencies) {
    this.#deps = deps;
  }

  /** Whether the leader's lane must not send until `release` returns true. */
  get isHolding(): boolean {
    return this.#retries.length > 0 || this.#holdTimer !== undefined;
  }

  /** Appends a request to its lane after a delay. Later requests may be sent before it. */
  sendLater(request: PendingRequest, delayMs: number): void {
    request.channel = undefined;
    const timer = this.#deps.clock.schedule(delayMs, () => {
      this.#delayed.delete(request);
      this.#append(request);
    });
    if (request.isNumbered) this.#delayed.set(request, timer);
  }

  /** Queues retries ahead of all later calls. @param pauseMs The shortest delay before sending. */
  sendInOrder(requests: readonly PendingRequest[], pauseMs = 0): void {
    const { clock, lane, flushSoon } = this.#deps;
    // Delayed writes join in: only the node that refused a write keeps later ones behind it.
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

  /** Holds the lane until the writes in flight have responses, or `HOLD_MS` has passed. */
  awaitWrites(): void {
    const { clock, pending, isOrdered } = this.#deps;
    if (!isOrdered || this.#holdTimer !== undefined) return;
    this.#awaited = [...pending.all()].filter(isWriteInFlight);
    if (this.#awaited.length === 0) return;
    const holdMs = HOLD_MS + this.#awaited[0]!.channel!.distanceMs;
    this.#holdTimer = clock.schedule(holdMs, () => this.#abandonChannels());
  }

  /** Moves the retries into the lane if the wait is over. @returns Whether the lane may send. */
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

/** Whether a request is a numbered write outside a transaction that awaits its response. */
export function isWriteInFlight({ isNumbered, isSettled, channel, kind }: PendingRequest): boolean {
  return isNumbered && !isSettled && channel !== undefined && !kind.isBound;
}
