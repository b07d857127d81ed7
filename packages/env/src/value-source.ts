import { type Random } from "./random.ts";

/**
 * The times, numbers and ids that queries and updates produce. Timers, cursors and secrets use the environment's own
 * clock and generator at moments that differ from run to run, so values that shall repeat cannot come from those.
 */
export interface ValueSource {
  /** Of `$rand` and `$sample`. An engine reads this member once, when it opens. */
  readonly random: Random;
  /** Milliseconds since 1970: `$$NOW` of a read, and the time by which indexes expire documents. */
  nowMs(): number;
  /** The time of the next update, for its `$currentDate` and `$$NOW`. */
  nextMs(): number;
  /** The 12 bytes of a new ObjectId. */
  nextObjectId(): Uint8Array;
}
