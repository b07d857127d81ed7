import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * Errors of indexes. The request has no effect, and a repetition fails the same way.
 *
 * - `DUPLICATE_KEY`: another document already has this value in a unique index; the message names the value and that
 *   document.
 * - `INDEX_BAD_DEFINITION`: the fields or options of an index are invalid, or the collection already has the
 *   maximum of 64 indexes.
 * - `INDEX_CONFLICT`: an index with this name already exists with different options, or the same index exists under another
 *   name. Use the existing index, or drop it first.
 * - `INDEX_BAD_DOCUMENT`: a document cannot be indexed; change the document or the index. Possible causes are indexed
 *   fields in two different arrays, an array in a hashed field, an unsupported text language, an invalid location, or more
 *   than 100,000 index keys.
 * - `INDEX_DROPPED`: the index was dropped before it was built.
 * - `INDEX_NOT_FOUND`: the collection does not have the search or vector index that the query needs; create the index, or
 *   check its name.
 * - `INDEX_NOT_READY`: the index that the search needs is still being built; search again when it is ready.
 * - `INDEX_AMBIGUOUS`: several of the collection's indexes could serve this search; specify one by name.
 */
export type IndexErrorCode =
  | "DUPLICATE_KEY"
  | "INDEX_BAD_DEFINITION"
  | "INDEX_CONFLICT"
  | "INDEX_BAD_DOCUMENT"
  | "INDEX_DROPPED"
  | "INDEX_NOT_FOUND"
  | "INDEX_NOT_READY"
  | "INDEX_AMBIGUOUS";

/** Makes the error; the caller throws it. */
export function indexError(
  code: IndexErrorCode,
  message: string,
  details: ErrorDetails = {},
): KvsError<IndexErrorCode> {
  return new KvsError(code, message, { outcome: "none", details });
}

/** An `INDEX_BAD_DEFINITION`. MongoDB's code 67 is `CannotCreateIndex`. */
export function badDefinition(message: string, mongoCode = 67): Error {
  return indexError("INDEX_BAD_DEFINITION", message, { mongoCode });
}
