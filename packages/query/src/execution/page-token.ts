/**
 * The token that leads from one page to the next. It is base64url of:
 *
 *   form (1)    2, or 1 if the position is not sealed; so no token begins with "-", which a command line would take for a flag
 *   check (4)   the first bytes of the digest of all that follows
 *   scope (4)   the first bytes of the digest of the `TokenScope`
 *   position    an encoded list: `ties`, then a list for each value of the key, which is empty for an empty array
 *
 * Applications hand tokens to their users, so the position is sealed. Only a store without a secret makes and accepts the
 * form 1; see rows/token-seals.ts.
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
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import type { Collation } from "../language/collation/collation.ts";
import { isArray } from "../language/filter/value-kind.ts";
import type { SortKey } from "../language/sort/sort-key.ts";
import type { SortSpec } from "../language/sort/sort-spec.ts";
import type { SealScope, TokenSeal } from "../rows/token-seals.ts";

/** Where a page has ended. */
export interface Position {
  /** What orders the documents that the sort leaves equal: their ids in this direction, or their insertion. */
  readonly ties: 1 | -1 | "inserted";
  /** The sort key of the last document. In insertion order, its sequence number and its `_id`. */
  readonly key: SortKey;
}

/** What must stay the same for a position to keep its meaning. */
export interface TokenScope {
  readonly database: string;
  readonly collection: string;
  readonly sort: SortSpec;
  readonly collation: Collation | undefined;
  /** The direction of a query without fields to sort by. */
  readonly natural: number;
}

/** A position is encoded and decoded within one turn. */
export const POSITION_BYTES_MAX: number = 256 << 10;
const LIMITS = { maxBytes: POSITION_BYTES_MAX, depthMax: DOCUMENT_DEPTH_MAX + 2 };
const Form = { PLAIN: 1, SEALED: 2 } as const;
const HASH_BYTES = 4;

/** A token whose checksum and scope are right. */
export interface CheckedToken {
  readonly isSealed: boolean;
  readonly position: Uint8Array;
}

/** @throws {KvsError} `CODEC_TOO_LARGE`. */
export function encodeToken(
  scope: TokenScope,
  { ties, key }: Position,
  seal: TokenSeal | undefined,
): string {
  const values = key.map((value) => (value === undefined ? [] : [value]));
  const position = encodeDocument([ties, ...values], LIMITS);
  const sealed = seal?.seal(sealScopeOf(scope), position);
  const body = concatBytes([hashOfScope(scope), sealed ?? position]);
  const form = sealed === undefined ? Form.PLAIN : Form.SEALED;
  return encodeBase64(concatBytes([Uint8Array.of(form), hashOf(body), body]), "base64url");
}

/** Checks what can be checked without the store. @throws {KvsError} `BAD_OPTION`. */
export function checkToken(scope: TokenScope, token: unknown): CheckedToken {
  const fits = typeof token === "string" && token.length <= 2 * POSITION_BYTES_MAX;
  const whole = fits ? decodeBase64(token, "base64url") : undefined;
  const isSealed = whole?.[0] === Form.SEALED;
  const bytes = isSealed || whole?.[0] === Form.PLAIN ? whole.subarray(1) : undefined;
  if (bytes === undefined || !hasBytesAt(bytes, 0, hashOf(bytes.subarray(HASH_BYTES))))
    throw damagedToken();
  if (!hasBytesAt(bytes, HASH_BYTES, hashOfScope(scope))) throw foreignToken();
  return { isSealed, position: bytes.subarray(2 * HASH_BYTES) };
}

/** @throws {KvsError} `BAD_OPTION`. */
export function positionOf(
  scope: TokenScope,
  { isSealed, position }: CheckedToken,
  seal: TokenSeal | undefined,
): Position {
  const plain = seal === undefined ? position : seal.open(sealScopeOf(scope), position);
  if (plain === undefined || isSealed !== (seal !== undefined))
    throw badToken(
      'the token in "after" must come from this database, but is from another database or an older version of KVS; ' +
        "start from the first page",
    );
  const [ties, ...values] = listIn(plain);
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

function sealScopeOf({ database, collection, sort, collation, natural }: TokenScope): SealScope {
  const fields = sort.flatMap(({ path, direction }) => [path.text, direction]);
  return ["page", database, collection, collation?.id ?? null, natural, ...fields];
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
