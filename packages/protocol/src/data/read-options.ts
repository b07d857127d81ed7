import { badArgument, checkInteger, describeGiven } from "../base/arguments.ts";
import { type OptionNames, KnownOptions } from "../base/known-options.ts";
import type { Freshness } from "./numbered-write.ts";
import { FIND_QUERY } from "./query-spelling.ts";

/**
 * How fresh a read's data must be in a cluster.
 *
 * - `linearizable`: the read sees every write that was acknowledged before it began, from any
 *   client.
 * - `bounded`: the read may miss writes from the last `maxStalenessMs`.
 * - `local`: the read sees the data of the node that responds, however stale.
 *
 * At every level, a client sees its own writes, and never reads older data than it has seen.
 */
export type Consistency = "linearizable" | "bounded" | "local";

/** Options for reads in a cluster. Without replication, every read is `linearizable`. */
export interface ReadOptions {
  /**
   * How fresh the data must be. `bounded` and `local` allow stale reads. Default: the client's
   * option, or else `linearizable`.
   */
  readonly consistency?: Consistency | undefined;
  /** The maximum age of the data in a `bounded` read, from 1 to 2^31 - 1 ms. Default: 5000. */
  readonly maxStalenessMs?: number | undefined;
}

export const READ_OPTION_NAMES: OptionNames<ReadOptions> = {
  consistency: true,
  maxStalenessMs: true,
};

const READ_OPTIONS: KnownOptions<ReadOptions> = new KnownOptions(
  "a read",
  READ_OPTION_NAMES,
  (name) =>
    FIND_QUERY.has(name) ? `put it in the query: find({filter: …, ${name}: …})` : undefined,
);

const STALENESS_MS = 5000;
const STALENESS_MS_MAX: number = 2 ** 31 - 1;

/**
 * Checks the options of a read. null counts as absent, which is safe: omitting them cannot widen the result.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkReadOptions(options: ReadOptions | null | undefined): void {
  if (options === undefined || options === null) return;
  stalenessOf(READ_OPTIONS.read(options));
}

/**
 * The age of data that a read allows, in milliseconds; `undefined` if it allows none.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function stalenessOf(options: ReadOptions): number | undefined {
  const { consistency = "linearizable", maxStalenessMs = STALENESS_MS } = options;
  checkInteger("maxStalenessMs", maxStalenessMs, 1, STALENESS_MS_MAX);
  switch (consistency) {
    case "linearizable":
      return undefined;
    case "bounded":
      return maxStalenessMs;
    case "local":
      return Infinity;
    default: {
      const allowed = `"linearizable", "bounded" or "local"`;
      throw badArgument(
        "consistency",
        `"consistency" must be ${allowed}, but got ${describeGiven(consistency)}`,
      );
    }
  }
}

/** How new the data of a read have to be; `undefined` if it is linearizable. */
export function freshnessOf(
  consistency: (ReadOptions & { readonly minVersion?: number }) | undefined,
): Freshness | undefined {
  if (consistency === undefined) return undefined;
  const maxStalenessMs = stalenessOf(consistency);
  if (maxStalenessMs === undefined) return undefined;
  return { maxStalenessMs, minVersion: consistency.minVersion ?? 0 };
}
