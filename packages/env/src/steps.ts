/**
 * Long work has to pause so that other connections are served, and short work should not pay for a promise. Code that meets
 * both needs returns `Soon`. It continues after one such result with `andThen`. If it has loops or several results to wait
 * for, it is written as `Steps`, and `finish` runs that one body either at once or over several turns.
 * A pure computation, which knows nothing of turns, is written as `Sliced`.
 */
import { type Turns } from "./turns.ts";

/**
 * A value, or a promise of it if the function had to wait. A function that returns this type may
 * either throw or reject.
 */
export type Soon<T> = T | Promise<T>;

/**
 * Calls `next` with the value: synchronously if it is available, and otherwise when its promise is
 * fulfilled.
 */
export function andThen<T, R>(value: Soon<T>, next: (value: T) => Soon<R>): Soon<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/**
 * A generator for work that may have to wait. It yields the promises that it waits for, and
 * `finish` runs it. An async function would allocate a promise at each call level even for short
 * work, whereas a generator completes synchronously unless it must wait.
 *
 * Declare generators at the top level or as methods. Each generator closure gets its own prototype,
 * which takes 15 µs.
 */
export type Steps<T = void> = Generator<Promise<unknown> | undefined, T, unknown>;

/**
 * A `Steps` generator that has already finished. Return it from a function that has done its work
 * synchronously.
 */
export const DONE: Steps = (function* () {})();

/** Runs steps to completion, synchronously unless one of them waits. */
export function finish<T>(steps: Steps<T>): Soon<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (step.value !== undefined) return finishInTurns(steps, step.value);
  }
}

async function finishInTurns<T>(steps: Steps<T>, first: Promise<unknown>): Promise<T> {
  let step = steps.next(await first);
  while (step.done !== true) step = steps.next(await step.value);
  return step.value;
}

/**
 * The equivalent of `await` inside `Steps`. A rejection ends all the steps without running their
 * `catch` or `finally` blocks.
 */
export function* awaited<T>(value: Soon<T>): Steps<T> {
  return value instanceof Promise ? ((yield value) as T) : value;
}

/** A computation that yields between slices of about a millisecond. Its caller decides whether to pause there. */
export type Sliced<T> = Generator<undefined, T, undefined>;

/** Runs a `Sliced` computation to completion without pausing. */
export function atOnce<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Runs a `Sliced` computation over as many turns of the event loop as it needs. If the work
 * completes in this turn, the result is returned without a promise.
 */
export function inTurns<T>(work: Sliced<T>, turns: Turns): Soon<T> {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    const waiting = turns.wait();
    if (waiting !== undefined) return waiting.then(() => inTurns(work, turns));
  }
}
