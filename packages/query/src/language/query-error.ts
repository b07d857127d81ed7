import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * What can be wrong with a query. Most of it is found before a document is looked at.
 * Nothing has an effect, so the outcome is always `none`, and a repetition fails the same way.
 *
 * - `QUERY_UNKNOWN_OPERATOR`: there is no such operator; perhaps it is misspelt.
 * - `QUERY_BAD_OPERAND`: the value of an operator, a field or a sort direction has a wrong type or shape, or is not
 *   valid in a document.
 * - `QUERY_BAD_PATH`: a dotted path has an empty part, or is not a well-formed text.
 * - `QUERY_BAD_REGEX`: a regular expression is invalid, too large, or needs what linear time does
 *   not allow, such as back-references.
 * - `QUERY_BAD_PROJECTION`: a projection mixes inclusion and exclusion, or names a field twice; or its positional `$`
 *   finds no element.
 * - `QUERY_UNSUPPORTED`: this part of MongoDB's query language is not available.
 * - `QUERY_TOO_DEEP`: a query nests deeper than the limit, perhaps in a cycle.
 * - `QUERY_TOO_LARGE`: a query exceeds a limit of values, conditions or fields; split it.
 * - `QUERY_TEXT_TOO_LONG`: a text is too long for a regular expression in a place where the search cannot pause, such as
 *   `$regexMatch`; the larger the expression, the shorter the text has to be.
 * - `QUERY_SORT_PARALLEL_ARRAYS`: two fields of a sort meet different arrays in one document, so their values cannot
 *   be paired.
 * - `QUERY_SORT_TOO_LARGE`: a sort needs more space on disk than the limit, or the fields of one document are too long to
 *   sort by; set a limit, filter more, or sort by shorter fields.
 * - `QUERY_EXPRESSION_FAILED`: an operator of an expression has no result for the values of a document: a wrong type,
 *   a division by zero, a text that is no date.
 * - `QUERY_EXPRESSION_LIMIT`: for one document an expression takes too many steps, or makes too large or deep a value.
 * - `QUERY_RESULT_TOO_LARGE`: a stage of a pipeline makes a document of more than 16 MiB.
 * - `QUERY_SCHEMA_LIMIT`: for one document a schema takes too many steps, or nests its subschemas too deep.
 * - `QUERY_BAD_HINT`: a hint names no index that is ready.
 * - `QUERY_TIME_LIMIT`: a query took longer than its `maxTimeMS`; add an index, or raise the limit.
 * - `QUERY_DAMAGED_ROW`: a stored row is invalid, though its checksum is right; restore the store from a copy.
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
