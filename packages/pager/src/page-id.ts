import { badArgument } from "@kvs/env/internal";

declare const pageIdBrand: unique symbol;
declare const lsnBrand: unique symbol;

/** The 0-based number of a page in its file: an integer in [0, 2^32). */
export type PageId = number & { readonly [pageIdBrand]: true };

/**
 * The log position just past the record that last changed a page: an integer in [0, 2^53). The
 * pager only compares LSNs, so the log may choose their unit.
 */
export type PageLsn = number & { readonly [lsnBrand]: true };

/**
 * The page id that means "no page". Pages 0 and 1 are the file's headers, so no data page has id 0.
 */
export const NO_PAGE: PageId = 0 as PageId;

/** Page ids are 32 bits wide. */
export const FILE_PAGES_MAX: number = 2 ** 32;

/**
 * Checks that a number is a valid page number, and returns it as a `PageId`.
 *
 * @throws {KvsError} `BAD_ARGUMENT`.
 */
export function toPageId(value: number): PageId {
  if (value >>> 0 !== value) throw badArgument("a page id", "an integer in [0, 2^32)", value);
  return value as PageId;
}

/**
 * Checks that a number is a valid log position, and returns it as a `PageLsn`.
 *
 * @throws {KvsError} `BAD_ARGUMENT`.
 */
export function toPageLsn(value: number): PageLsn {
  if (!Number.isSafeInteger(value) || value < 0)
    throw badArgument("an LSN", "an integer in [0, 2^53)", value);
  return value as PageLsn;
}
