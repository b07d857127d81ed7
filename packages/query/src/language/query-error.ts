import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * What can be wrong with a query. Most of it is found before a document is looked at.
 * Nothing has an effect, so the outcome is always `none`, and a repetition fails the same way.
 *
 * - `QUERY_UNKNOWN_OPERATOR`: there is no such operator; check its spelling.
 * - `QUERY_BAD_OPERAND`: an operator, field or sort direction has an invalid value; the message says which.
 * - `QUERY_BAD_PATH`: a dotted path has an empty part, or is not valid Unicode.
 * - `QUERY_BAD_REGEX`: a regular expression is invalid, too large, or uses an unsupported feature such as
 *   back-references.
 * - `QUERY_BAD_PROJECTION`: a projection mixes inclusion and exclusion, names a field twice, or has a positional `$` that
 *   matches no array element.
 * - `QUERY_UNSUPPORTED`: this part of MongoDB's query language is not available.
 * - `QUERY_TOO_DEEP`: a query is nested deeper than the limit, or contains a circular reference.
 * - `QUERY_TOO_LARGE`: a query has too many values, conditions or fields; split it.
 * - `QUERY_TEXT_TOO_LONG`: a document has a string that is too long for this regular expression, for example in
 *   `$regexMatch`. Shorten the pattern, or exclude such documents with an earlier condition.
 * - `QUERY_SORT_PARALLEL_ARRAYS`: two sort fields are in different arrays of one document; sort by only one of them.
 * - `QUERY_SORT_TOO_LARGE`: a sort exceeds its disk limit, or a document's sort fields are too long; set a limit,
 *   narrow the filter, or sort by shorter fields.
 * - `QUERY_EXPRESSION_FAILED`: an expression failed for a document, for example because of a wrong type, a division by zero or
 *   an invalid date.
 * - `QUERY_EXPRESSION_LIMIT`: an expression needs too much work for one document, or its result is too large or too deeply
 *   nested. Simplify it, or use shorter arrays and strings.
 * - `QUERY_RESULT_TOO_LARGE`: a pipeline stage produced a document over 16 MiB, or a search's results are too large. Return
 *   fewer documents or fields, or follow a `$lookup` with `$unwind`.
 * - `QUERY_SCHEMA_LIMIT`: validating a document needs too much work, or too many nested subschemas. Use fewer alternatives
 *   in the schema, or split the document.
 * - `QUERY_BAD_HINT`: the hinted index does not exist, is not ready, or cannot serve this query; correct the hint, or leave
 *   it out.
 * - `QUERY_TIME_LIMIT`: a query took longer than its `maxTimeMS`; add an index, or raise the limit.
 * - `QUERY_DAMAGED_ROW`: a stored row is invalid, although its checksum is correct; restore from a backup.
 */
export type QueryErrorCode =
  | "QUERY_UNKNOWN_OPERATOR"
  | "QUERY_BAD_OPERAND"
  | "QUERY_BAD_PATH"
  | "QUERY_BAD_REGEX"
  | "QUERY_BAD_PROJECTION"
  | "QUERY_UNSUPPORTED"
  | "QUERY_TOO_DEEP"
  | "QUERY_TOO_LARGE"
  | "QUERY_TEXT_TOO_LONG"
  | "QUERY_SORT_PARALLEL_ARRAYS"
  | "QUERY_SORT_TOO_LARGE"
  | "QUERY_EXPRESSION_FAILED"
  | "QUERY_EXPRESSION_LIMIT"
  | "QUERY_RESULT_TOO_LARGE"
  | "QUERY_SCHEMA_LIMIT"
  | "QUERY_BAD_HINT"
  | "QUERY_TIME_LIMIT"
  | "QUERY_DAMAGED_ROW";

/** Makes the error; the caller throws it, so that the compiler sees where control ends. */
export function queryError(
  code: QueryErrorCode,
  message: string,
  details: ErrorDetails = {},
): KvsError<QueryErrorCode> {
  return new KvsError(code, message, { outcome: "none", details });
}
