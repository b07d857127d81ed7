/**
 * Finds the calls that the function of `db.transaction` has made but not awaited, as with
 * `forEach(async …)`. The function cannot handle their errors, so these must fail the commit.
 *
 * A call is pending until two microtasks after it has settled. A function that awaits the call
 * resumes in the first of these at the earliest, and its caller only after the second. So a function
 * that awaits all its calls leaves none pending, also if the calls return synchronously.
 */
import { andThen } from "@kvs/env/internal";
import type { Batches, CallerContext, Executor } from "../../executors/executor.ts";
import { type AnswerTo, type DataRequest, REQUEST_FORMATS } from "../../requests/requests.ts";

/** The code that awaits a call gets this many microtasks to make its next call. */
const QUIET_MICROTASKS = 16;
const RESOLVED: Promise<void> = Promise.resolve();

/** Passes the calls of a transaction through its `PendingCalls`. */
export class TrackedCalls implements Executor {
  /** Absent in a transaction whose caller commits it, and so has the promises of all its calls. */
  pending: PendingCalls | undefined = undefined;
  readonly #inner: Executor;

  constructor(inner: Executor) {
    this.#inner = inner;
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    const { pending } = this;
    if (pending === undefined) return this.#inner.execute(request, context);
    const answer = pending.track(() => this.#inner.execute(request, context));
    if (REQUEST_FORMATS[request.type].answer.type !== "batches") return answer;
    return andThen(answer, (batches) =>
      trackedBatches(batches as Batches<unknown>, pending),
    ) as AnswerTo<R>;
  }
}

/** Each step of a cursor is a call. A step that fails after `close` has no reader, and harms nothing. */
function trackedBatches<T>(batches: Batches<T>, pending: PendingCalls): Batches<T> {
  let isOpen = true;
  return {
    next: (itemsMax, bytesMax) =>
      pending.track(
        () => batches.next(itemsMax, bytesMax),
        () => isOpen,
      ),
    readAhead: (itemsMax) => batches.readAhead?.(itemsMax),
    close: () => {
      isOpen = false;
      return pending.track(
        () => batches.close(),
        () => false,
      );
    },
  };
}

/** The calls of one run of a function, in all its transactions. */
export class PendingCalls {
  #isFinished = false;
  #count = 0;
  /** The first error after the function has returned. */
  #failure: { readonly error: unknown } | undefined;
  /** Set once the function has returned. */
  #onIdle: (() => void) | undefined;

  /** Makes a call. @param matters Whether its failure must fail the commit. Default: always. */
  track<T>(call: () => T, matters?: () => boolean): T {
    if (this.#isFinished) return call();
    const onFailure =
      matters === undefined
        ? this.#noteFailure
        : (error: unknown): void => void (matters() && this.#noteFailure(error));
    this.#count++;
    try {
      const answer = call();
      const settled: Promise<unknown> = answer instanceof Promise ? answer : RESOLVED;
      void settled.then(nothing, onFailure).then(this.#end);
      return answer;
    } catch (error) {
      void RESOLVED.then(() => onFailure(error)).then(this.#end);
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
    this.#isFinished = true;
    return undefined;
  }

  async #untilQuiet(): Promise<void> {
    do {
      await new Promise<void>((resolve) => (this.#onIdle = resolve));
      for (let left = QUIET_MICROTASKS; left > 0 && this.#count === 0; left--) await RESOLVED;
    } while (this.#count > 0);
    this.#isFinished = true;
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
