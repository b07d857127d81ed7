/** The key encoding for users. Each function has one parameter, so it can be passed to `map`. */
import { requireBytes } from "@kvs/env/internal";
import { type Key } from "./key.ts";
import { keyPrefixRange } from "./key-prefix.ts";
import { encodeKey } from "./ordered-key.ts";
import { decodeKey } from "./ordered-key-decode.ts";

/**
 * Encodes a key of `db.kv`, such as `["user", 42]`, into bytes that sort in the order of the keys.
 *
 * @throws {KvsError} `CODEC_UNSUPPORTED`; `CODEC_KEY_TOO_LARGE` beyond 1,024 bytes.
 */
export function encodeUserKey(key: Key): Uint8Array {
  return encodeKey(key);
}

/**
 * Returns the bytes with which the encodings of longer keys begin: strings that begin with a
 * string, or tuples that begin with the parts of a tuple. Use them as the `prefix` of a scan.
 *
 * @throws {KvsError} The errors of `encodeKey`.
 */
export function encodeKeyPrefix(prefix: Key): Uint8Array {
  return keyPrefixRange(prefix).from;
}

/**
 * Decodes the result of `encodeKey`.
 *
 * @throws {KvsError} `BAD_ARGUMENT`, `CODEC_…`.
 */
export function decodeUserKey(bytes: Uint8Array): Key {
  requireBytes("bytes", bytes);
  return decodeKey(bytes);
}
