import { FreshMap, assert } from "@kvs/env";
import { HELLO_ID, type Channel } from "./channel.ts";
import { type ClientSettings } from "./client-options.ts";
import { type PendingRequest } from "./pending-request.ts";
import { overdue, tooMuchWaits } from "./request-error.ts";

export interface PendingOptions {
  readonly settings: ClientSettings;
  /** Whether the client's user waits for the answer, not only the client itself. */
  readonly isAwaited: (request: PendingRequest) => boolean;
  /** The user waits for something from now on, or for nothing. */
  readonly awaits: (isSo: boolean) => void;
}

/** The requests that wait for their answers. Each settles exactly once. */
export class PendingRequests {
  readonly #options: PendingOptions;
  readonly #settings: ClientSettings;
  readonly #requests = new FreshMap<number, PendingRequest>();
  #bytes = 0;
  #awaitedCount = 0;
  #lastId = 0;
  #whenIdle: (() => void) | undefined;

  constructor(options: PendingOptions) {
    this.#options = options;
    this.#settings = options.settings;
  }

  /** @throws {KvsError} `OVERLOADED`. */
  checkCapacity(): void {
    const { requestsMax, bytesMax } = this.#settings;
    if (this.#requests.size < requestsMax && this.#bytes < bytesMax) return;
    throw tooMuchWaits(this.#requests.size, this.#bytes);
  }

  /** An id that no request has which waits. */
  takeId(): number {
    do {
      this.#lastId = this.#lastId + 1 >= HELLO_ID ? 1 : this.#lastId + 1;
    } while (this.#requests.has(this.#lastId));
    return this.#lastId;
  }

  /** The id that was taken last. */
  get lastId(): number {
    return this.#lastId;
  }

  add(request: PendingRequest): void {
    this.#bytes += request.sizeBytes;
    this.#requests.set(request.id, request);
    if (this.#options.isAwaited(request) && ++this.#awaitedCount === 1) this.#options.awaits(true);
  }

  get(id: number): PendingRequest | undefined {
    return this.#requests.get(id);
  }

  all(): IterableIterator<PendingRequest> {
    return this.#requests.values();
  }

  /** When the first of those was sent that wait for an answer on this channel; `undefined`: none does. */
  dueSinceMs(channel: Channel): number | undefined {
    let sinceMs: number | undefined;
    for (const request of this.#requests.values()) {
      if (request.channel !== channel) continue;
      if (sinceMs === undefined || request.sentMs < sinceMs) sinceMs = request.sentMs;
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
   * Gives up what is overdue.
   *
   * @param connectError Why there is no connection, if so.
   * @returns When the next one is due.
   */
  expire(nowMs: number, connectError: unknown): number {
    let nextMs = Infinity;
    for (const request of this.#requests.values()) {
      if (request.deadlineMs <= nowMs) {
        this.reject(request, overdue(request, this.#settings.timeoutMs, connectError));
      } else if (request.deadlineMs < nextMs) nextMs = request.deadlineMs;
    }
    return nextMs;
  }

  /** Waits until there are none. */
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
    if (this.#options.isAwaited(request) && --this.#awaitedCount === 0) this.#options.awaits(false);
    if (this.#requests.size === 0) this.#whenIdle?.();
  }
}
