import { type TestHooks } from "@kvs/env";

/**
 * What programs store and send has one number, its format. Whatever the previous release would misread or ignore, and so
 * lose, belongs to the newest format. Such a form is written only after all who keep the data know that format, and have
 * noted it where an older program looks before it opens the data. In a cluster, `FormatGate` of `@kvs/server` tells when.
 *
 * All new stored forms of one release share one number, and no number is used again. See docs/formats/data-format.md.
 */

/** The format of a file that records none. Readers still meet every format from this one on. */
export const FIRST_FORMAT = 1;

/** From this format on, the tails of long values share pages. */
export const FORMAT_24 = 24;

/** The stored forms that release 0.3.0 added, such as drop markers and logged row counts. */
export const FORMAT_25 = 25;

/** The newest format of the previous release. Data that is opened for writing has at least this format. */
export const BASELINE_FORMAT = 25;

/**
 * No commit's version has this value in its 12-bit counter. A read at such a version asks for the
 * date in its other bits. Release 0.3.0 takes it for a late version of that millisecond.
 */
export const DATE_TICK = 4000;

/** The newest format that this program knows. */
export function newestFormat({ furtherFormats = 0 }: TestHooks): number {
  return FORMAT_25 + furtherFormats;
}
