import { FreshSet } from "./fresh-set.ts";
import { KvsError } from "./kvs-error.ts";

/**
 * Signals that a caller has cancelled an operation. An `AbortSignal` satisfies this interface. Code
 * that cannot use platform types creates a signal with {@link CancelSource}.
 */
export interface CancelSignal {
  readonly aborted: boolean;
  /** The reason for the cancellation, or `undefined` until `aborted` is true. */
  readonly reason: unknown;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/** Creates a signal and can cancel it once, like an `AbortController`. */
export class CancelSource {
  readonly #signal = new OwnSignal();

  get signal(): CancelSignal {
    return this.#signal;
  }

  /**
   * Cancels the signal and calls its listeners, in the order in which they were added. A second
   * call changes nothing. A listener must not throw.
   */
  cancel(reason?: unknown): void {
    this.#signal.cancel(reason);
  }
}

class OwnSignal implements CancelSignal {
  /** Made for the first listener. The signal of a connection gets one for each request. */
  #listeners: FreshSet<() => void> | undefined = undefined;
  aborted = false;
  #reason: unknown = undefined;

  /** The default is made when it is asked for: most cancellations have no listener, and an error costs a stack trace. */
  get reason(): unknown {
    if (this.aborted && this.#reason === undefined) this.#reason = canceled();
    return this.#reason;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    if (!this.aborted) (this.#listeners ??= new FreshSet()).add(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners?.delete(listener);
  }

  cancel(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.#reason = reason;
    const listeners = [...(this.#listeners ?? [])];
    this.#listeners = undefined;
    for (const listener of listeners) listener();
  }
}

/**
 * Returns a signal that is cancelled when either of two signals is. It needs no cleanup, and calls
 * a listener once for each of the two signals.
 */
export function eitherSignal(first: CancelSignal, second: CancelSignal | undefined): CancelSignal {
  return second === undefined ? first : new EitherSignal(first, second);
}

class EitherSignal implements CancelSignal {
  readonly #first: CancelSignal;
  readonly #second: CancelSignal;

  constructor(first: CancelSignal, second: CancelSignal) {
    this.#first = first;
    this.#second = second;
  }

  get aborted(): boolean {
    return this.#first.aborted || this.#second.aborted;
  }

  get reason(): unknown {
    return this.#first.aborted ? this.#first.reason : this.#second.reason;
  }

  addEventListener(type: "abort", listener: () => void): void {
    this.#first.addEventListener(type, listener);
    this.#second.addEventListener(type, listener);
  }

  removeEventListener(type: "abort", listener: () => void): void {
    this.#first.removeEventListener(type, listener);
    this.#second.removeEventListener(type, listener);
  }
}

/**
 * Throws the reason of a signal that is already cancelled; does nothing otherwise.
 *
 * @throws The signal's `reason`, or `CANCELED` if it has none.
 */
export function throwIfCanceled(signal: CancelSignal | undefined): void {
  if (signal?.aborted === true) throw signal.reason ?? canceled();
}

/**
 * Returns a promise that settles like `promise`, but rejects as soon as the signal is cancelled.
 * The underlying work continues.
 */
export function orCanceled<T>(promise: Promise<T>, signal: CancelSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason ?? canceled());
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    void promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** `CANCELED`: the caller canceled the operation, which may have been partly done. */
function canceled(): KvsError<"CANCELED"> {
  return new KvsError("CANCELED", "the caller cancelled the operation", { outcome: "unknown" });
}
