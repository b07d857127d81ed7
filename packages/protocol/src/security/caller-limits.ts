import { KvsError } from "@kvs/env";
import { protocolError } from "../base/protocol-error.ts";

/**
 * Limits the resources that one user, API key or address may use on each node. Each value is a
 * non-negative integer. An omitted value means the server's default, and 0 means no limit.
 */
export interface CallerLimits {
  /** The maximum number of requests per second, across all of the caller's connections. */
  readonly requestsPerSecond?: number;
  /** The maximum number of bytes per second, for requests and responses combined. */
  readonly bytesPerSecond?: number;
  /** The maximum number of open connections. */
  readonly connections?: number;
  /** The memory that one query may use. A larger sort spills to a temporary file. */
  readonly queryMemoryBytes?: number;
}

/**
 * Changes the limits of an account. An omitted limit keeps its value, and `null` restores the
 * server's default. An empty object restores all defaults.
 */
export type LimitChanges = { readonly [Name in keyof CallerLimits]?: number | null };

/** The names of the members of `CallerLimits`. */
export const CALLER_LIMIT_NAMES: readonly (keyof CallerLimits)[] = [
  "requestsPerSecond",
  "bytesPerSecond",
  "connections",
  "queryMemoryBytes",
];

/** The least memory of a query: what a sort holds before it writes anything to a file. */
export const QUERY_MEMORY_BYTES_MIN: number = 1 << 20;

/**
 * Returns a copy of the limits without absent members.
 *
 * @throws {KvsError} `BAD_OPTION` for an unknown name or a wrong value.
 */
export function checkCallerLimits(given: unknown): CallerLimits {
  const names = CALLER_LIMIT_NAMES.join(", ");
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    throw protocolError(
      "BAD_OPTION",
      `"limits" must be an object with any of these fields: ${names}`,
    );
  }
  const limits: { -readonly [Name in keyof CallerLimits]: number } = {};
  for (const [key, value] of Object.entries(given) as [string, unknown][]) {
    const name = CALLER_LIMIT_NAMES.find((each) => each === key);
    if (name === undefined) {
      const message = `unknown limit ${JSON.stringify(key.slice(0, 64))}; valid limits: ${names}`;
      throw protocolError("BAD_OPTION", message);
    }
    if (value === undefined) continue;
    const least = name === "queryMemoryBytes" ? QUERY_MEMORY_BYTES_MIN : 1;
    if (
      typeof value !== "number" ||
      !Number.isSafeInteger(value) ||
      (value < least && value !== 0)
    ) {
      const message = `the limit ${name} must be an integer of at least ${least}, or 0 for no limit`;
      throw protocolError("BAD_OPTION", message);
    }
    limits[name] = value;
  }
  return limits;
}

/**
 * Returns a copy of the changes, or `undefined` if all their members are `undefined`. Such an
 * object must not pass for an empty one, which removes every limit.
 *
 * @throws {KvsError} as `checkCallerLimits`.
 */
export function checkLimitChanges(given: LimitChanges): LimitChanges | undefined {
  const isObject = typeof given === "object" && given !== null && !Array.isArray(given);
  const removed = isObject ? CALLER_LIMIT_NAMES.filter((name) => given[name] === null) : [];
  const setTo = (value: null | undefined): LimitChanges =>
    Object.fromEntries(removed.map((name) => [name, value]));
  const limits = checkCallerLimits(isObject ? { ...given, ...setTo(undefined) } : given);
  const changes = { ...limits, ...setTo(null) };
  return Object.keys(changes).length === 0 && Object.keys(given).length > 0 ? undefined : changes;
}

/** The time to wait that a `RATE_LIMITED` names; `undefined` for any other error. */
export function retryAfterMsOf(error: unknown): number | undefined {
  if (!(error instanceof KvsError) || error.code !== "RATE_LIMITED") return undefined;
  const { retryAfterMs } = error.details;
  return typeof retryAfterMs === "number" && retryAfterMs >= 0 ? retryAfterMs : 0;
}
