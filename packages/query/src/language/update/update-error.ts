import { type BsonType, type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import { type QueryErrorCode } from "../query-error.ts";

/**
 * Why an update cannot be applied. The document stays as it is, and a repetition fails the same way until the document
 * changes. An update that is malformed fails with a `QUERY_…` code.
 *
 * - `UPDATE_PATH_CONFLICT`: an update names the same field twice, or both a field and its parent, such as `a.b` and `a`.
 *   Keep only one of them. The same applies to the equality conditions in an upsert's filter.
 * - `UPDATE_WRONG_TYPE`: a field has the wrong type for the update, as with `$inc` on a string, or setting `a.b` when `a`
 *   is a number. `kv.increment` throws it for a value that is not a safe integer.
 * - `UPDATE_NO_POSITION`: the update uses the positional `$`, but the filter matched no array element; add a condition on
 *   that array to the filter.
 * - `UPDATE_OVERFLOW`: the result of `$inc` or `$mul` does not fit in a 64-bit integer, or that of `kv.increment` is not
 *   a safe integer.
 * - `UPDATE_CHANGES_ID`: the update would change or remove `_id`; insert a new document and delete the old one.
 * - `UPDATE_TOO_LARGE`: the update would make a document too large, pad an array with too many nulls, or need too much work
 *   or memory. Split the update or the document.
 */
export type UpdateErrorCode =
  | "UPDATE_PATH_CONFLICT"
  | "UPDATE_WRONG_TYPE"
  | "UPDATE_NO_POSITION"
  | "UPDATE_OVERFLOW"
  | "UPDATE_CHANGES_ID"
  | "UPDATE_TOO_LARGE";

/** MongoDB's numbers for the same failures, under its names. */
export const Mongo = {
  BAD_VALUE: 2,
  FAILED_TO_PARSE: 9,
  TYPE_MISMATCH: 14,
  OVERFLOW: 15,
  PATH_NOT_VIABLE: 28,
  CANNOT_BACKFILL_ARRAY: 34,
  CONFLICTING_UPDATE_OPERATORS: 40,

  DOLLAR_PREFIXED_FIELD_NAME: 52,
  NOT_SINGLE_VALUE_FIELD: 54,
  EMPTY_FIELD_NAME: 56,
  IMMUTABLE_FIELD: 66,

  NOT_EXACT_VALUE_FIELD: 111,
  EXCEEDED_MEMORY_LIMIT: 146,
  QUERY_FEATURE_NOT_ALLOWED: 224,
  BSON_OBJECT_TOO_LARGE: 10_334,
} as const;

/** Makes the error; the caller throws it, so that the compiler sees where control ends. */
export function updateError(
  code: UpdateErrorCode | QueryErrorCode,
  mongoCode: number,
  message: string,
): KvsError {
  return new KvsError(code, message, { outcome: "none", details: { mongoCode } });
}

/** `QUERY_BAD_OPERAND` with the place in the update. `problem` ends with what to do. */
export function malformed(
  at: string,
  problem: string,
  mongoCode: number = Mongo.BAD_VALUE,
): KvsError {
  return updateError("QUERY_BAD_OPERAND", mongoCode, `at ${at}: ${problem}`);
}

/** The type of an exact value, as messages name it; never the value itself. */
export function describeType(value: DocumentValue): string {
  return TYPE_WORDS[bsonTypeOf(value)];
}

const TYPE_WORDS: Readonly<Record<BsonType, string>> = {
  array: "an array",
  binData: "binary data",
  bool: "a boolean",
  date: "a date",
  decimal: "a decimal",
  double: "a double",
  int: "an integer",
  long: "a 64-bit integer",
  maxKey: "MaxKey",
  minKey: "MinKey",
  null: "null",
  object: "an object",
  objectId: "an ObjectId",
  regex: "a regular expression",
  string: "a string",
  timestamp: "a timestamp",
};
