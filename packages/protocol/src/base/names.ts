import { utf8Length } from "@kvs/codec/internal";
import { describeValue } from "@kvs/env/internal";
import { protocolError } from "./protocol-error.ts";

/**
 * MongoDB refuses `$` and U+0000. Other control characters would break lines of logs and act on terminals; so would
 * Unicode's separators of lines, and its controls that turn the text behind them around.
 */
const COLLECTION_NAME = /^[^$\p{Cc}\p{Cs}\u2028-\u202E\u2066-\u2069]{1,255}$/u;
const COLLECTION_NAME_BYTES_MAX = 255;
/** MongoDB also refuses these characters in a database. `*` alone stands for all databases in grants and audit rules. */
const DATABASE_NAME = /^(?!\*$)[^/\\. "$\p{Cc}\p{Cs}\u2028-\u202E\u2066-\u2069]{1,64}$/u;
const DATABASE_NAME_BYTES_MAX = 64;

/**
 * Checks the name of a database: 1 to 64 bytes, without spaces, control characters and any of `/\."$`.
 *
 * @throws {KvsError} `BAD_DATABASE_NAME`.
 */
export function checkDatabaseName(name: string): void {
  const isText = typeof name === "string" && DATABASE_NAME.test(name);
  if (isText && utf8Length(name) <= DATABASE_NAME_BYTES_MAX) return;
  const message =
    `invalid database name ${describeValue(name)}: it must be 1 to 64 bytes long, ` +
    'without spaces, control characters or any of / \\ . " $';
  throw protocolError("BAD_DATABASE_NAME", message);
}

/**
 * Checks the name of a collection: 1 to 255 bytes, without `$` and control characters.
 *
 * @throws {KvsError} `QUERY_BAD_NAME`.
 */
export function checkCollectionName(name: string): void {
  const isText = typeof name === "string" && COLLECTION_NAME.test(name);
  if (
    isText &&
    (3 * name.length <= COLLECTION_NAME_BYTES_MAX || utf8Length(name) <= COLLECTION_NAME_BYTES_MAX)
  )
    return;
  const message =
    `invalid collection name ${describeValue(name)}: ` +
    'it must be 1 to 255 bytes long, without "$" or control characters';
  throw protocolError("QUERY_BAD_NAME", message);
}

/** The error for a user's collection that has the name of one of KVS's own. */
export function foreignCollection(name: string): Error {
  const message =
    `KVS needs the collection ${describeValue(name)} for internal use, ` +
    "but it contains other documents; rename the collection";
  return protocolError("COLLECTION_EXISTS", message);
}
