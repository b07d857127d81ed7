/**
 * Long work has to pause so that other connections are served, and short work should not pay for a promise. Code that meets
 * both needs returns `Soon`. It continues after one such result with `andThen`. If it has loops or several results to wait
 * for, it is written as `Steps`, and `finish` runs that one body either at once or over several turns.
 * A pure computation, which knows nothing of turns, is written as `Sliced`.
 */
import { type Turns } from "./turns.ts";

/** A value, or a promise of it if something had to be waited for. A function that returns it may throw as well as reject. */
export type Soon<T> = T | Promise<T>;

/** Calls `next` with the value: at once if the value is there, and otherwise when its promise is fulfilled. */
export function andThen<T, R>(value: Soon<T>, next: (value: T) => Soon<R>): Soon<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/**
 * Work that may pause. It yields what it waits for, and `finish` drives it. An async function would cost short work a
 * promise at each level of its calls, while a generator ends synchronously unless it must wait.
 *
 * Declare generators at the top level or as methods. Each closure of one gets a prototype of its own, which takes 15 µs.
 */
export type Steps<T = void> = Generator<Promise<unknown> | undefined, T, unknown>;

/** Steps that have ended, for a function that has done its work at once. */
export const DONE: Steps = (function* () {})();

/** Runs steps to their end: at once, unless one of them waits. */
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

/** `await` among steps. A rejection ends all of them, and runs none of their `catch` or `finally` blocks. */
export function* awaited<T>(value: Soon<T>): Steps<T> {
  return value instanceof Promise ? ((yield value) as T) : value;
}

/** A computation that yields between slices of about a millisecond. Its caller decides whether to pause there. */
export type Sliced<T> = Generator<undefined, T, undefined>;

/** Does sliced work without a pause. */
export function atOnce<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Does sliced work over as many turns as it takes. It returns no promise if the work ends in this turn. */
export function inTurns<T>(work: Sliced<T>, turns: Turns): Soon<T> {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    const waiting = turns.wait();
    if (waiting !== undefined) return waiting.then(() => inTurns(work, turns));
  }
}
