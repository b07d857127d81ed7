import { KnownOptions, checkInteger } from "@kvs/protocol/internal";

/** What each user, API key or subject of a JWT with the access `ruled` may use of a node. 0 is no limit. */
export interface RuledLimits {
  /** These three are as in `CallerLimits`, and count all that the caller does. The limits of its account replace them. */
  readonly requestsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly connections: number;
  /** The time of one request, or of one step of a cursor, beside the wait that a poll asks for. */
  readonly queryMs: number;
  /** What one write or transaction may store, with its entries of indexes. */
  readonly writeBytes: number;
  /** What the caller's writes may store in one UTC day, counted as for `writeBytes`. Each node counts from its start. */
  readonly writeBytesPerDay?: number;
  /** The distinct live queries that wait at once, and the polls that do. */
  readonly liveQueries: number;
  /** Those that are open at once. */
  readonly transactions: number;
  /** The age at which a transaction or a cursor ends. Until then it shows what the rules allowed at its beginning. */
  readonly lifetimeMs: number;
}

/** Enough for one person with some pages open. */
export const DEFAULT_RULED_LIMITS: Required<RuledLimits> = {
  requestsPerSecond: 200,
  bytesPerSecond: 4 << 20,
  connections: 64,
  queryMs: 5000,
  writeBytes: 2 << 20,
  writeBytesPerDay: 0,
  liveQueries: 256,
  transactions: 16,
  lifetimeMs: 60_000,
};

const OPTIONS: KnownOptions<Partial<RuledLimits>> = new KnownOptions("ruledLimits", {
  requestsPerSecond: true,
  bytesPerSecond: true,
  connections: true,
  queryMs: true,
  writeBytes: true,
  writeBytesPerDay: true,
  liveQueries: true,
  transactions: true,
  lifetimeMs: true,
});

/** @throws {KvsError} `BAD_OPTION`. */
export function resolveRuledLimits(
  options: Partial<RuledLimits> | undefined,
): Required<RuledLimits> {
  const [given, limits] = [OPTIONS.read(options), { ...DEFAULT_RULED_LIMITS }];
  for (const name of Object.keys(limits) as (keyof RuledLimits)[]) {
    checkInteger(name, given[name], 0);
    limits[name] = given[name] ?? limits[name];
  }
  return limits;
}
