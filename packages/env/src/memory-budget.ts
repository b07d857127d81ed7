import { assert } from "./assert.ts";
import { type CancelSignal, CancelSource, throwIfCanceled } from "./cancel-signal.ts";
import { type Clock, type Timer } from "./clock.ts";
import { KvsError } from "./kvs-error.ts";

/** Somebody who waits for room. */
interface Waiting {
  readonly bytes: number;
  readonly admitted: () => void;
}

/**
 * The memory that requests, answers, transactions and sorts may hold together. Limits for each of
 * them do not bound the process: a thousand connections below theirs end it all the same.
 *
 * 1. Waiters are served in the order of arrival: a large request is not passed by small ones for ever.
 * 2. Only a task that holds nothing may wait. Two that hold half of the room each and wait for more would
 *    wait for each other: a task that needs more than it has calls `tryTake`, and goes to disk or gives up.
 * 3. What is taken is given back in whatever parts, exactly once.
 * 4. What exists already, or frees memory, is noted with `charge`: it may exceed the limit, and then
 *    others wait for longer.
 *
 * Refusing requests while resident memory is high would not work: it falls only when garbage is collected, and does not show
 * what admitted requests will still need. Callers estimate their need from a request's length, so a layer that adds a copy
 * must raise the estimates in the server's `frame-reservation.ts` and in the store's `ValueMemory`.
 */
export class MemoryBudget {
  readonly limitBytes: number;
  readonly #waiting = new Set<Waiting>();
  #usedBytes = 0;
  #givenBytes = 0;

  constructor(limitBytes: number) {
    assert(Number.isSafeInteger(limitBytes) && limitBytes > 0, "a budget has room for something");
    this.limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** All that was given back so far: whether it grows tells whether waiting is in vain. */
  get givenBytes(): number {
    return this.#givenBytes;
  }

  /** Takes room if there is some and nobody waits for it; otherwise nothing. */
  tryTake(bytes: number): boolean {
    assert(isSize(bytes), "a size is a safe integer of at least 0");
    if (this.#waiting.size > 0 || this.#usedBytes + bytes > this.limitBytes) return false;
    this.#usedBytes += bytes;
    return true;
  }

  /** Takes room whether there is some or not. */
  charge(bytes: number): void {
    assert(isSize(bytes), "a size is a safe integer of at least 0");
    this.#usedBytes += bytes;
  }

  /**
   * Takes room as soon as there is some.
   *
   * @throws {KvsError} `MEMORY_LIMIT` if there can never be so much; the signal's reason if the
   *   caller gives up. Nothing is taken then.
   */
  async take(bytes: number, signal?: CancelSignal): Promise<void> {
    throwIfCanceled(signal);
    if (bytes > this.limitBytes) throw memoryLimit(bytes, this.limitBytes);
    if (this.tryTake(bytes)) return;
    await new Promise<void>((resolve, reject) => {
      const canceled = (): void => {
        this.#waiting.delete(waiting);
        this.#admit(); // it may have been the large one at the head that held up the others
        reject(signal!.reason);
      };
      const admitted = (): void => {
        signal?.removeEventListener("abort", canceled);
        resolve();
      };
      const waiting: Waiting = { bytes, admitted };
      this.#waiting.add(waiting);
      signal?.addEventListener("abort", canceled);
    });
  }

  /**
   * Takes room as soon as there is some, or without any once `isVain` says that waiting does not help: it is asked at
   * once, and then every `lookMs`.
   */
  async takeUnlessVain(
    bytes: number,
    {
      clock,
      lookMs,
      isVain,
    }: { readonly clock: Clock; readonly lookMs: number; readonly isVain: () => boolean },
  ): Promise<void> {
    const patience = new CancelSource();
    let timer: Timer | undefined;
    const look = (): void => {
      if (isVain()) patience.cancel();
      else timer = clock.schedule(lookMs, look);
    };
    look();
    try {
      await this.take(bytes, patience.signal);
    } catch {
      assert(patience.signal.aborted, "what is longer than the budget asks for all of it");
      this.charge(bytes);
    } finally {
      timer?.cancel();
    }
  }

  /** Lets in who waits for the longest, whether there is room or not: for a caller who knows that none comes free. */
  admitFirst(): void {
    for (const waiting of this.#waiting) {
      this.#enter(waiting);
      return;
    }
  }

  give(bytes: number): void {
    assert(isSize(bytes) && bytes <= this.#usedBytes, "what is given back was taken");
    this.#usedBytes -= bytes;
    this.#givenBytes += bytes;
    this.#admit();
  }

  /** In the same call as the room appears: nobody can slip in between. */
  #admit(): void {
    for (const waiting of this.#waiting) {
      if (this.#usedBytes + waiting.bytes > this.limitBytes) return;
      this.#enter(waiting);
    }
  }

  #enter(waiting: Waiting): void {
    this.#usedBytes += waiting.bytes;
    this.#waiting.delete(waiting);
    waiting.admitted();
  }
}

/** `MEMORY_LIMIT`: one request needs more memory than all of them may hold together, or than the quota of its tenant has left. */
function memoryLimit(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `this takes ${bytes} bytes of memory, and all requests together may hold ${limitBytes}; ` +
    "ask for less at once, or give the server more memory";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}

function isSize(bytes: number): boolean {
  return Number.isSafeInteger(bytes) && bytes >= 0;
}
