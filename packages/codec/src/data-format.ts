import { type TestHooks } from "@kvs/env";

/**
 * What programs store and send has one number, its format. Whatever the previous release would misread or ignore, and so
 * lose, belongs to the newest format. Such a form is written only after all who keep the data know that format, and have
 * noted it where an older program looks before it opens the data:
 *
 *   if (await rows.hasFormat25()) …     // RowStore of @kvs/query: the same call in a store and in a cluster
 *
 * All new stored forms of one release share one number, and no number is used again. See docs/formats/data-format.md.
 */

/** The format of a file that records none. Readers still meet every format from this one on. */
export const FIRST_FORMAT = 1;

/** The newest format of release 0.2.0. Data that is opened for writing has at least this format. */
export const BASELINE_FORMAT = 24;

/** Every stored form that release 0.2.0 would misread or ignore. */
export const FORMAT_25 = 25;

/** The newest format that this program knows. */
export function newestFormat({ furtherFormats = 0 }: TestHooks): number {
  return FORMAT_25 + furtherFormats;
}
