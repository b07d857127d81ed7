import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * What can be wrong with a query. Most of it is found before a document is looked at.
 * Nothing has an effect, so the outcome is always `none`, and a repetition fails the same way.
 *
 * - `QUERY_UNKNOWN_OPERATOR`: there is no such operator; check its spelling.
 * - `QUERY_BAD_OPERAND`: the value of an operator, a field or a sort direction has a wrong type or shape, or is not
 *   valid in a document.
 * - `QUERY_BAD_PATH`: a dotted path has an empty part, or is not valid Unicode.
 * - `QUERY_BAD_REGEX`: a regular expression is invalid, too large, or uses an unsupported feature such as
 *   back-references.
 * - `QUERY_BAD_PROJECTION`: a projection mixes inclusion and exclusion, or names a field twice; or its positional `$`
 *   finds no element.
 * - `QUERY_UNSUPPORTED`: this part of MongoDB's query language is not available.
 * - `QUERY_TOO_DEEP`: a query nests deeper than the limit, perhaps in a cycle.
 * - `QUERY_TOO_LARGE`: a query exceeds a limit of values, conditions or fields; split it.
 * - `QUERY_TEXT_TOO_LONG`: a string is too long for a regular expression that cannot pause, as in `$regexMatch`; use a
 *   shorter string or pattern.
 * - `QUERY_SORT_PARALLEL_ARRAYS`: two sort fields lie in different arrays of one document; sort by only one of them.
 * - `QUERY_SORT_TOO_LARGE`: a sort exceeds its disk limit, or a document's sort fields are too long; set a limit,
 *   filter more, or sort by shorter fields.
 * - `QUERY_EXPRESSION_FAILED`: an expression failed for a document, for example on a wrong type, a division by zero or
 *   an invalid date.
 * - `QUERY_EXPRESSION_LIMIT`: an expression takes too many steps for one document, or makes too large or deep a value.
 * - `QUERY_RESULT_TOO_LARGE`: a stage of a pipeline makes a document of more than 16 MiB.
 * - `QUERY_SCHEMA_LIMIT`: for one document a schema takes too many steps, or nests its subschemas too deep.
 * - `QUERY_BAD_HINT`: the hint names no index that is ready; check the name.
 * - `QUERY_TIME_LIMIT`: a query took longer than its `maxTimeMS`; add an index, or raise the limit.
 * - `QUERY_DAMAGED_ROW`: a stored row is invalid despite its checksum; restore a backup.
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
