import { FreshMap, assert } from "@kvs/env/internal";
import { LIVE_WAIT_MS, RequestCode, isPoll } from "@kvs/protocol/internal";
import { type Channel, HELLO_ID } from "./channel.ts";
import { type ClientSettings } from "./client-options.ts";
import { type PendingRequest } from "./pending-request.ts";
import { timeoutError, tooManyPendingError } from "./request-error.ts";

export interface PendingOptions {
  readonly settings: ClientSettings;
  /** Whether the program waits for the response. Only such requests keep the process alive. */
  readonly isAwaited: (request: PendingRequest) => boolean;
  /** Called with true for the first awaited request, and with false when the last one settles. */
  readonly onAwaited: (isAwaited: boolean) => void;
}

/** The requests that have not settled, whether queued or sent. Each settles exactly once. */
export class PendingRequests {
  /** The longest that a node may hold a poll. The rest of the timeout is for the response. */
  readonly pollMs: number;
  readonly #options: PendingOptions;
  readonly #requests = new FreshMap<number, PendingRequest>();
  #bytes = 0;
  #awaitedCount = 0;
  #lastId = 0;
  #whenIdle: (() => void) | undefined;

  constructor(options: PendingOptions) {
    this.#options = options;
    this.pollMs = Math.min(LIVE_WAIT_MS, options.settings.timeoutMs >> 1);
  }

  /** @throws {KvsError} `OVERLOADED`. */
  checkCapacity(): void {
    const { requestsMax, bytesMax } = this.#options.settings;
    if (this.#requests.size < requestsMax && this.#bytes < bytesMax) return;
    throw tooManyPendingError(this.#requests.size, this.#bytes);
  }

  /** Returns an id that no pending request has. */
  takeId(): number {
    do {
      this.#lastId = this.#lastId + 1 >= HELLO_ID ? 1 : this.#lastId + 1;
    } while (this.#requests.has(this.#lastId));
    return this.#lastId;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** The id that was taken last. */
  get lastId(): number {
    return this.#lastId;
  }

  add(request: PendingRequest): void {
    this.#bytes += request.sizeBytes;
    const { size } = this.#requests;
    this.#requests.set(request.id, request);
    assert(this.#requests.size > size, "the id of a pending request is not reused");
    if (this.#options.isAwaited(request) && ++this.#awaitedCount === 1)
      this.#options.onAwaited(true);
  }

  get(id: number): PendingRequest | undefined {
    return this.#requests.get(id);
  }

  all(): IterableIterator<PendingRequest> {
    return this.#requests.values();
  }

  /**
   * Since when a response is due on this channel; `undefined` if none is. A poll counts from the
   * end of its wait, or an idle live query would keep leader-scout.ts asking the other nodes.
   */
  dueSinceMs(channel: Channel): number | undefined {
    let sinceMs: number | undefined;
    for (const request of this.#requests.values()) {
      if (request.channel !== channel) continue;
      const waits = isPoll(request.kind) || request.kind.code === RequestCode.VERIFY;
      const dueMs = request.sentMs + (waits ? this.pollMs : 0);
      if (sinceMs === undefined || dueMs < sinceMs) sinceMs = dueMs;
    }
    return sinceMs;
  }

  resolve(request: PendingRequest, value: unknown): void {
    this.#settle(request);
    request.resolve(value);
  }

  reject(request: PendingRequest, error: unknown): void {
    this.#settle(request);
    request.reject(error);
  }

  /**
   * Rejects overdue requests.
   *
   * @param connectError The error of the last attempt to connect, if it failed.
   * @returns The earliest remaining deadline.
   */
  expire(nowMs: number, connectError: unknown): number {
    let nextMs = Infinity;
    for (const request of this.#requests.values()) {
      if (request.deadlineMs <= nowMs) {
        this.reject(request, timeoutError(request, this.#options.settings.timeoutMs, connectError));
      } else if (request.deadlineMs < nextMs) nextMs = request.deadlineMs;
    }
    return nextMs;
  }

  /** Waits until no request is pending. */
  async idle(): Promise<void> {
    if (this.#requests.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  #settle(request: PendingRequest): void {
    assert(!request.isSettled, "a request settles once");
    request.isSettled = true;
    request.frame = undefined;
    this.#bytes -= request.sizeBytes;
    this.#requests.delete(request.id);
    if (this.#options.isAwaited(request) && --this.#awaitedCount === 0)
      this.#options.onAwaited(false);
    if (this.#requests.size > 0) return;
    assert(this.#bytes === 0, "an idle client has no pending bytes");
    this.#whenIdle?.();
  }
}
