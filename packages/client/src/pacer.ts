/**
 * Sends the requests of one channel at the rate that its server allows, after the server has
 * responded `RATE_LIMITED`, or has refused a write as `OVERLOADED`.
 *
 *   sending ──(refusal)──▶ pausing ──(delay over, all refusals in)──▶ sending ──(empty)──▶ done
 *
 * 1. Refused requests and new ones wait in one queue, and are sent in call order.
 * 2. The first request that got `RATE_LIMITED` is resent first and on the same channel, because the
 *    server refuses all others until it is back.
 * 3. After a pause, as many requests are sent as were accepted before it. Then groups of 1, 2, 4 …
 *    follow, each when the previous one has settled. Refusing all of them again and again would
 *    cost the server more than executing them.
 * 4. After `OVERLOADED` alone, frames without writes do not wait: the server may have room for
 *    them.
 */
import { type Environment, type KvsError, type Timer, assert } from "@kvs/env/internal";
import { FRAME_TARGET_BYTES } from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import { type PendingRequest, byCallOrder } from "./pending-request.ts";
import { type PendingRequests } from "./pending-requests.ts";
import { type RequestFrame, RequestFrames } from "./request-frames.ts";
import { type WriteSession } from "./write-session.ts";

/** The shortest pause, and the most jitter added to one, so that clients do not return together. */
const PAUSE_MS = 25;
/** The longest wait for a group. A slow request may need a lock that a queued one would free. */
const GROUP_MS = 50;
/** A request with less time left is not sent, since a timeout would leave its outcome unknown. */
const TIME_LEFT_MIN_MS = 100;

export interface PacerDependencies {
  readonly environment: Environment;
  readonly session: WriteSession;
  readonly pending: PendingRequests;
  readonly send: (channel: Channel, frame: RequestFrame, nowMs: number) => void;
  /** Takes the queued requests when the channel accepts no more. */
  readonly sendElsewhere: (requests: readonly PendingRequest[]) => void;
  /** Called when the queue is empty, after which this pacer is not used. */
  readonly onDone: () => void;
}

export class Pacer {
  readonly #channel: Channel;
  readonly #deps: PacerDependencies;
  readonly #frames: RequestFrames;
  #queue: PendingRequest[] = [];
  #isSorted = true;
  /** The first request that was refused since the last pause. Set while pausing. */
  #first: PendingRequest | undefined;
  /** Whether `#first` got `RATE_LIMITED`, and whether any request of this pacer did. */
  #isFirstRateLimited = false;
  #isRateLimited = false;
  #error: KvsError | undefined;
  /** Requests that were sent since the last pause, less those that were refused. */
  #acceptedCount = 0;
  /** The group that was sent last, and the size of the next. */
  #group: readonly PendingRequest[] = [];
  #nextCount = 1;
  #timer: Timer | undefined;

  constructor(channel: Channel, deps: PacerDependencies) {
    this.#channel = channel;
    this.#deps = deps;
    this.#frames = new RequestFrames(deps.session);
  }

  /** Whether a request was refused since the last group was sent. */
  get isPausing(): boolean {
    return this.#first !== undefined;
  }

  /** Whether a new frame has to wait behind the requests that were refused. */
  mustHold({ requests }: RequestFrame): boolean {
    return this.#isRateLimited || requests.some(({ kind }) => kind.isWrite);
  }

  /** Queues a refused request. @param waitMs How long to pause, unless a pause has begun. */
  addRefused(request: PendingRequest, error: KvsError, waitMs: number): void {
    assert(request.channel === this.#channel, "a request is paced on the channel that refused it");
    const { random } = this.#deps.environment;
    const isRateLimited = error.code === "RATE_LIMITED";
    if (isRateLimited && this.#first !== undefined && !this.#isFirstRateLimited) {
      this.hold([this.#first]);
      this.#first = undefined;
    }
    this.#isRateLimited ||= isRateLimited;
    this.#error = error;
    this.#acceptedCount--;
    request.channel = undefined;
    if (this.#first !== undefined) {
      this.hold([request]);
      return;
    }
    this.#first = request;
    this.#isFirstRateLimited = isRateLimited;
    this.#proceedAfter(Math.max(PAUSE_MS, waitMs) + random.nextFloat() * PAUSE_MS);
  }

  /** Queues requests behind the refused ones. The latest refusal will explain their timeout. */
  hold(requests: readonly PendingRequest[]): void {
    for (const request of requests) {
      request.lastError = this.#error;
      if (request.id < (this.#queue.at(-1)?.id ?? 0)) this.#isSorted = false;
      this.#queue.push(request);
    }
  }

  /** Call it after each frame of responses. Sends the next group if the last one has settled. */
  handleResponses(): void {
    if (this.#first === undefined && this.#group.every(({ isSettled }) => isSettled))
      this.#proceed();
  }

  /** Ends the pacer, and returns its queued requests in call order. */
  takeAll(): PendingRequest[] {
    const requests = this.#first === undefined ? this.#queue : [this.#first, ...this.#queue];
    this.#first = undefined;
    this.#queue = [];
    this.#timer?.cancel();
    this.#deps.onDone();
    return requests.toSorted(byCallOrder);
  }

  #proceedAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#deps.environment.clock.schedule(delayMs, () => this.#proceed());
  }

  #proceed(): void {
    if (!this.#channel.isOpen) this.#deps.sendElsewhere(this.takeAll());
    else if (this.#isReady()) this.#sendGroup();
    else this.#proceedAfter(PAUSE_MS);
  }

  #isReady(): boolean {
    const { session } = this.#deps;
    const first = this.#first;
    if (!session.isOpen && [first, ...this.#queue].some((each) => each?.isNumbered === true)) {
      void session.open(this.#channel);
      return false;
    }
    return !this.#channel.isBlocked && (first === undefined || !this.#awaitsRefusals(first));
  }

  #sendGroup(): void {
    const first = this.#first;
    if (!this.#isSorted) this.#queue.sort(byCallOrder);
    this.#isSorted = true;
    let count = this.#nextCount;
    if (this.#group.every(({ isSettled }) => isSettled)) this.#nextCount *= 2;
    if (first !== undefined) {
      this.#queue.unshift(first);
      if (!this.#isFirstRateLimited) this.#queue.sort(byCallOrder);
      this.#first = undefined;
      count = Math.max(1, this.#acceptedCount);
      this.#acceptedCount = 0;
      this.#nextCount = 1;
    }
    this.#send(count, this.#deps.environment.clock.monotonicMs());
    if (this.#queue.length > 0) this.#proceedAfter(GROUP_MS);
    else this.takeAll();
  }

  /** Whether a request sent after `#first` has no response yet. The queue would overtake it. */
  #awaitsRefusals({ id, sentMs }: PendingRequest): boolean {
    for (const other of this.#deps.pending.all()) {
      const isAfter = other.id > id && other.sentMs >= sentMs;
      if (isAfter && other.channel === this.#channel && !other.kind.isBound) return true;
    }
    return false;
  }

  #send(count: number, nowMs: number): void {
    const frames = this.#frames;
    const group: PendingRequest[] = [];
    let taken = 0;
    while (taken < this.#queue.length && group.length < count && !this.#channel.isBlocked) {
      const request = this.#queue[taken++]!;
      if (request.isSettled || request.deadlineMs - nowMs < TIME_LEFT_MIN_MS) continue; // the sweep rejects it
      if (request.sizeBytes >= FRAME_TARGET_BYTES) this.#flush(nowMs);
      frames.addRetry(request, nowMs);
      group.push(request);
      if (frames.isLarge) this.#flush(nowMs);
    }
    this.#flush(nowMs);
    this.#queue.splice(0, taken);
    this.#group = group;
    this.#acceptedCount += group.length;
  }

  #flush(nowMs: number): void {
    const frames = this.#frames;
    frames.finishFrame();
    while (frames.hasQueued(nowMs)) this.#deps.send(this.#channel, frames.take(nowMs), nowMs);
  }
}
