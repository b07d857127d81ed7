import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * What an inverted index refuses. Nothing has changed, and a repetition fails the same way.
 *
 * - `SEARCH_TOO_MANY_TERMS`: a prefix, wildcard, regular expression or fuzzy term matches too many indexed terms. The
 *   message gives the limit. Make the search more specific.
 * - `SEARCH_TOO_MANY_CLAUSES`: a search has more than 1,024 clauses, or 16,384 in the fields of a dynamic mapping, or nests
 *   them more than 256 levels deep. Search for fewer words, or in fewer fields.
 * - `SEARCH_DAMAGED_INDEX`: a row of a search index is missing or unreadable. Drop the index and create it again.
 */
export type InvertedIndexErrorCode =
  | "SEARCH_TOO_MANY_TERMS"
  | "SEARCH_TOO_MANY_CLAUSES"
  | "SEARCH_DAMAGED_INDEX";

export function indexError(
  code: InvertedIndexErrorCode,
  message: string,
  details: ErrorDetails,
): KvsError<InvertedIndexErrorCode> {
  return new KvsError(code, message, { outcome: "none", details });
}

/** @param problem Continues "the search index …". */
export function damagedIndex(problem: string): KvsError<InvertedIndexErrorCode> {
  const message = `the search index is corrupt: it ${problem}; drop the index and create it again`;
  return indexError("SEARCH_DAMAGED_INDEX", message, { problem });
}

export function tooManyClauses(limit: number): Error {
  const message =
    `the search has more than ${limit} clauses, where each word counts once for each field, ` +
    "and several times with typos or as a prefix; search for fewer words, or in fewer fields";
  return indexError("SEARCH_TOO_MANY_CLAUSES", message, { limit });
}
