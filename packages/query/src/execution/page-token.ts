/**
 * The token that leads from one page to the next. It is base64url of:
 *
 *   form (1)    1; so no token begins with "-", which a command line would take for a flag
 *   check (4)   the first bytes of the digest of all that follows
 *   scope (4)   the first bytes of the digest of the `TokenScope`
 *   position    an encoded list: `ties`, then a list for each value of the key, which is empty for an empty array
 *
 * Applications hand tokens to their users, who can read them and make their own. So a token names no field and no
 * condition: whatever it holds, it can only leave out some results of the query that it is given to.
 */
import {
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  concatBytes,
  decodeBase64,
  decodeExact,
  digestOf,
  encodeBase64,
  encodeDocument,
  hasBytesAt,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol";
import type { Collation } from "../language/collation/collation.ts";
import { isArray } from "../language/filter/value-kind.ts";
import type { SortKey } from "../language/sort/sort-key.ts";
import type { SortSpec } from "../language/sort/sort-spec.ts";

/** Where a page has ended. */
export interface Position {
  /** What orders the documents that the sort leaves equal: their ids in this direction, or their insertion. */
  readonly ties: 1 | -1 | "inserted";
  /** The sort key of the last document. In insertion order, its sequence number and its `_id`. */
  readonly key: SortKey;
}

/** What must stay the same for a position to keep its meaning. */
export interface TokenScope {
  readonly collection: string;
  readonly sort: SortSpec;
  readonly collation: Collation | undefined;
  /** The direction of a query without fields to sort by. */
  readonly natural: number;
}

/** A position is encoded and decoded within one turn. */
export const POSITION_BYTES_MAX: number = 256 << 10;
const LIMITS = { maxBytes: POSITION_BYTES_MAX, depthMax: DOCUMENT_DEPTH_MAX + 2 };
const FORM = 1;
const HASH_BYTES = 4;

/** @throws {KvsError} `CODEC_TOO_LARGE`. */
export function encodeToken(scope: TokenScope, { ties, key }: Position): string {
  const values = key.map((value) => (value === undefined ? [] : [value]));
  const body = concatBytes([hashOfScope(scope), encodeDocument([ties, ...values], LIMITS)]);
  return encodeBase64(concatBytes([Uint8Array.of(FORM), hashOf(body), body]), "base64url");
}

/** @throws {KvsError} `BAD_OPTION`. */
export function decodeToken(scope: TokenScope, token: unknown): Position {
  const fits = typeof token === "string" && token.length <= 2 * POSITION_BYTES_MAX;
  const whole = fits ? decodeBase64(token, "base64url") : undefined;
  const bytes = whole?.[0] === FORM ? whole.subarray(1) : undefined;
  if (bytes === undefined || !hasBytesAt(bytes, 0, hashOf(bytes.subarray(HASH_BYTES))))
    throw damagedToken();
  if (!hasBytesAt(bytes, HASH_BYTES, hashOfScope(scope))) throw foreignToken();
  const [ties, ...values] = listIn(bytes.subarray(2 * HASH_BYTES));
  if ((ties !== 1 && ties !== -1 && ties !== "inserted") || !values.every(isArray))
    throw damagedToken();
  return { ties, key: values.map(([value]) => value) };
}

function listIn(bytes: Uint8Array): readonly DocumentValue[] {
  try {
    const list = decodeExact(bytes, LIMITS);
    return isArray(list) ? list : [];
  } catch (error) {
    throw isKvsError(error) ? damagedToken() : error;
  }
}

function hashOfScope({ collection, sort, collation, natural }: TokenScope): Uint8Array {
  const fields = sort.map(({ path, direction }) => [path.text, direction]);
  return hashOf(encodeDocument([collection, fields, collation?.id ?? null, natural]));
}

function hashOf(bytes: Uint8Array): Uint8Array {
  return digestOf(bytes).subarray(0, HASH_BYTES);
}

export function damagedToken(): Error {
  return badToken(
    '"after" is not a valid page token; pass the "next" value of the previous page unchanged',
  );
}

export function foreignToken(): Error {
  return badToken(
    'the token in "after" belongs to a different collection, sort or collation; ' +
      "use the same ones as for the previous page, or start from the first page",
  );
}

function badToken(message: string): Error {
  return protocolError("BAD_OPTION", message, { details: { option: "after" } });
}
