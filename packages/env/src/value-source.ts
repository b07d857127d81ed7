import { type Random } from "./random.ts";

/**
 * Supplies the times, random numbers and ids that queries and updates produce. Reproducible values
 * cannot come from the environment's own clock and generator, because timers, cursors and secrets
 * use those at moments that differ from run to run.
 */
export interface ValueSource {
  /** The generator for `$rand` and `$sample`. An engine reads this property once, when it opens. */
  readonly random: Random;
  /**
   * Returns the milliseconds since 1970, which are used for `$$NOW` in reads, and by TTL indexes to
   * expire documents.
   */
  nowMs(): number;
  /** Returns the time of the next update, for its `$currentDate` and `$$NOW`. */
  nextMs(): number;
  /** Returns the 12 bytes of a new ObjectId. */
  nextObjectId(): Uint8Array;
}
