/**
 * Finds the calls that the function of `db.transaction` has made but not awaited, as with
 * `forEach(async …)`. The function cannot handle their errors, so these must fail the commit.
 *
 * A call is pending until two microtasks after it has settled. A function that awaits the call
 * resumes in the first of these at the earliest, and its caller only after the second. So a function
 * that awaits all its calls leaves none pending, also if the calls return synchronously.
 */
import type { CallerContext, Executor } from "../../executors/executor.ts";
import type { AnswerTo, DataRequest } from "../../requests/requests.ts";

/** The code that awaits a call gets this many microtasks to make its next call. */
const QUIET_MICROTASKS = 16;
const RESOLVED: Promise<void> = Promise.resolve();

export class PendingCalls implements Executor {
  /** False in a transaction whose caller commits it, and so has the promises of all its calls. */
  isTracking = false;
  readonly #inner: Executor;
  #count = 0;
  /** The first error after the function has returned. */
  #failure: { readonly error: unknown } | undefined;
  /** Set once the function has returned. */
  #onIdle: (() => void) | undefined;

  constructor(inner: Executor) {
    this.#inner = inner;
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (!this.isTracking) return this.#inner.execute(request, context);
    this.#count++;
    try {
      const answer = this.#inner.execute(request, context);
      const settled: Promise<unknown> = answer instanceof Promise ? answer : RESOLVED;
      void settled.then(nothing, this.#noteFailure).then(this.#end);
      return answer;
    } catch (error) {
      void RESOLVED.then(() => this.#noteFailure(error)).then(this.#end);
      throw error;
    }
  }

  /**
   * Waits for the pending calls, and for the calls that follow from them. Call it as soon as the
   * function has returned. Later calls are not tracked.
   *
   * @returns `undefined` if no call is pending.
   * @throws The first error of those calls.
   */
  finish(): Promise<void> | undefined {
    if (this.#count > 0) return this.#untilQuiet();
    this.isTracking = false;
    return undefined;
  }

  async #untilQuiet(): Promise<void> {
    do {
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
      for (let left = QUIET_MICROTASKS; left > 0 && this.#count === 0; left--) await RESOLVED;
    } while (this.#count > 0);
    this.isTracking = false;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** A function that is still running a microtask later gets the error, and may handle it. */
  readonly #noteFailure = (error: unknown): void => {
    void RESOLVED.then(() => {
      if (this.#onIdle !== undefined) this.#failure ??= { error };
    });
  };

  readonly #end = (): void => {
    if (--this.#count === 0) this.#onIdle?.();
  };
}

function nothing(): void {}
