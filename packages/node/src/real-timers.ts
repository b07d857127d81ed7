/**
 * Node's timers and monotonic clock, also in a test that has faked them. A write waits for the end of its turn, and a client
 * for its next attempt. With faked timers both would wait until the test advances its clock, which the test does not know to do.
 *
 * `Date` is left to the test, so that it can let values expire.
 */
import * as timers from "node:timers";

export { performance } from "node:perf_hooks";

// The named exports of one of Node's modules keep their first values when a test replaces the members of the module.
export const setTimeout: typeof timers.setTimeout = unfaked(timers.setTimeout, "setTimeout");
export const clearTimeout: typeof timers.clearTimeout = unfaked(
  timers.clearTimeout,
  "clearTimeout",
);
export const setInterval: typeof timers.setInterval = unfaked(timers.setInterval, "setInterval");
export const clearInterval: typeof timers.clearInterval = unfaked(
  timers.clearInterval,
  "clearInterval",
);
export const setImmediate: typeof timers.setImmediate = unfaked(
  timers.setImmediate,
  "setImmediate",
);
export const clearImmediate: typeof timers.clearImmediate = unfaked(
  timers.clearImmediate,
  "clearImmediate",
);
// oxlint-disable-next-line typescript/unbound-method -- Node's function does not use `this`
export const nextTick: (action: () => void) => void = unfaked(process.nextTick, "nextTick");

/** Makes a function whose calls resolve in order, each in a turn of the event loop of its own. */
export function oneEachTurn(): () => Promise<void> {
  let last = Promise.resolve();
  return () => (last = last.then(() => new Promise((go) => void setImmediate(go))));
}

/**
 * The function that a fake has replaced before this module was loaded. Jest and vitest use `@sinonjs/fake-timers`, whose fakes
 * have a `clock` that keeps each original under its name with an underscore.
 */
function unfaked<F extends object>(found: F, name: string): F {
  const { clock } = found as { readonly clock?: Readonly<Record<string, F | undefined>> };
  const replaced = clock?.[`_${name}`];
  return replaced === undefined ? found : unfaked(replaced, name);
}
