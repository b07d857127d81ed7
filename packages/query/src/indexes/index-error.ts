import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * Errors of indexes. The request has no effect, and a repetition fails the same way.
 *
 * - `DUPLICATE_KEY`: another document has this key of a unique index; the message names key and document.
 * - `INDEX_BAD_DEFINITION`: the fields or options of an index are invalid, or the collection has 64 indexes.
 * - `INDEX_CONFLICT`: the collection has an index with this name and other options, or the same index under another
 *   name. Drop that one first.
 * - `INDEX_BAD_DOCUMENT`: an index cannot hold a document: two of its fields are different arrays, a hashed field is an
 *   array, it names a language that a text index lacks, a geo field is no valid location, or it has more than 100,000 keys.
 *   Change the document or the index.
 * - `INDEX_DROPPED`: the index was dropped before it was built.
 * - `INDEX_NOT_FOUND`: a search needs a search or vector index that the collection lacks; create it, or check its name.
 * - `INDEX_NOT_READY`: the index of a search is still being built; search again when it is ready.
 * - `INDEX_AMBIGUOUS`: a search names no index, and the collection has several that could serve it; name one.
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
