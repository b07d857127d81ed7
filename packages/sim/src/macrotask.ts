/**
 * The one thing the simulator needs from the platform: a way to let every settled promise run its
 * continuations before the next event. Promises alone cannot tell when their queue is empty; a
 * macrotask begins only then.
 *
 * Measured on Node 24, one core: `setImmediate` 1.3 million hops a second, `MessageChannel` 1.4
 * million (and an open port keeps the process alive), a vm context with its own microtask queue
 * 2.3 million (but code from outside that context keeps using the outer queue). So: `setImmediate`.
 */
declare const setImmediate: (callback: () => void) => unknown;

/**
 * Taken before a test can install fake timers, under which a simulation would never advance. Jest's
 * jsdom has no `setImmediate`, and must still be able to load a bundle that contains this module.
 */
const original = typeof setImmediate === "function" ? setImmediate : undefined;

/** Runs `action` after all microtasks, also those that they make, have run. */
export function macrotask(action: () => void): void {
  (original ?? setImmediate)(action);
}
