import { type KvsError, describeValue } from "@kvs/env/internal";
import { BATCH_OPERATIONS_MAX } from "./limits.ts";
import { protocolError } from "./protocol-error.ts";

/**
 * Argument checks shared by all kinds of database, so that a mistake gets the same message embedded, on a server and in
 * a transaction.
 */

/**
 * The end of a message about a bad argument: the given value, and advice.
 *
 * @param advice Used unless the value is a promise or a function, which have their own advice.
 */
export function describeGiven(value: unknown, advice?: string): string {
  const what = describeValue(value);
  const own =
    what === "a promise"
      ? "await it first"
      : what === "a function"
        ? "the call returns a promise and takes no callback; await it"
        : advice;
  return own === undefined ? what : `${what}; ${own}`;
}

/**
 * Checks an optional integer.
 *
 * @param max Default: the largest safe integer.
 * @throws {KvsError} `BAD_OPTION` unless it is `undefined` or an integer in [min, max].
 */
export function checkInteger(
  name: string,
  value: number | undefined,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): void {
  if (value === undefined) return;
  if (Number.isSafeInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw badArgument(name, `"${name}" must be an integer ${range}, but got ${describeGiven(value)}`);
}

/**
 * Returns a lifetime in whole milliseconds. A fraction is rounded up, because a product such as `1.1 * 1000` has one.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function wholeTtlMs<T extends number | undefined>(given: T, min: number, max: number): T {
  const ttlMs = typeof given === "number" ? Math.ceil(given) : given;
  checkInteger("ttlMs", ttlMs, min, max);
  return ttlMs as T;
}

/**
 * Rejects a callback passed to a method without options. It would never be called.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function refuseCallback(call: string, callback: unknown): void {
  if (typeof callback !== "function") return;
  throw badArgument("callback", `${call} returns a promise and takes no callback; await it`);
}

/** @throws {KvsError} `BAD_OPTION` unless it is a function, or left out. */
export function checkListener(name: string, listener: unknown): void {
  if (listener === undefined || typeof listener === "function") return;
  throw badArgument(name, `${name} must be a function, but got ${describeGiven(listener)}`);
}

/** The error of a request with too many operations or documents. */
export function batchTooLarge(count: number): KvsError {
  const message =
    `a batch can have at most ${BATCH_OPERATIONS_MAX} operations or documents, ` +
    `but got ${count}; split it into smaller batches`;
  return protocolError("BATCH_TOO_LARGE", message, { details: { count } });
}

/** `BAD_OPTION`, for the argument or option of this name. */
export function badArgument(name: string, message: string): KvsError {
  return protocolError("BAD_OPTION", message, { details: { option: name } });
}
