/** The only access to real time: a user's machine reads the real clock, not that of an environment. */
declare const setTimeout: (callback: () => void, delayMs: number) => unknown;

/** More than a year, and no whole number of days, hours, minutes or seconds. */
const SHIFT_MS = 400 * 86_400_000 + 3_661_001;
/** Taken before a test can install fake timers. */
const schedule = setTimeout;

/**
 * Calls `call` while `Date` is ahead, so that a use of the clock shows even if it is rounded to days.
 * Only the synchronous part of the call is affected, and therefore no other code of the process.
 */
export function withLaterDate<T>(call: () => T): T {
  const original: DateConstructor = Reflect.get(globalThis, "Date");
  let shiftMs = SHIFT_MS;
  const now = (): number => original.now() + shiftMs;
  const shifted = new Proxy(original, {
    get: (target, name) => (name === "now" ? now : Reflect.get(target, name)),
    construct: (target, values, newTarget) =>
      Reflect.construct(target, values.length === 0 ? [now()] : values, newTarget),
  });
  Reflect.set(globalThis, "Date", shifted);
  try {
    return call();
  } finally {
    shiftMs = 0; // The call may have kept a reference to the proxy.
    Reflect.set(globalThis, "Date", original);
  }
}

export function waitForNextMillisecond(): Promise<void> {
  return new Promise((resolve) => void schedule(resolve, 2));
}
