/**
 * Recognises the most frequent queries of applications: those for one `_id`, and those for one value of one field. Decoding
 * and planning them take longer than their reads, so they have ways of their own (few-by-equality.ts and
 * write-operation.ts). Every other query, an invalid one included, takes the general way, which also reports what is wrong.
 */
import {
  type DocumentValue,
  ObjectId,
  encodeDocument,
  hasBytesAt,
  isEncodedObject,
  tokenEnd,
} from "@kvs/codec/internal";
import { type Shortcut } from "@kvs/env";
import { Encoded, type FindQuery, decodeQuery, isDocumentId } from "@kvs/protocol/internal";
import { isPlainObject } from "../language/filter/value-kind.ts";

/** Longer queries and texts are rare, and take the general way. */
const QUERY_BYTES_MAX = 256;

/** An encoded equality begins with these bytes, and its path follows. A limit changes the first byte, which counts the members. */
const EQUALITY = encodeDocument({ filter: { a: null } }).slice(0, -3);
const FILTER = EQUALITY.subarray(1);
const LIMIT = encodeDocument("limit");

type Value = string | number | boolean | ObjectId;

/** The query `{ filter: { [path]: value } }`, with or without a limit. */
export interface EqualityQuery {
  readonly path: string;
  readonly value: Value;
  readonly limit: number | undefined;
}

/** The `_id` of a query with no other option than a projection, if it is of a usual type. Its document is found without a plan. */
export function soleId(query: FindQuery, shortcut: Shortcut): DocumentValue | undefined {
  if (!shortcut.isOn) return undefined;
  const optionCount = Object.keys(query).length - Number(Object.hasOwn(query, "projection"));
  if (soleName(query.filter) !== "_id" || optionCount !== 1) return undefined;
  const { _id: id } = query.filter as { readonly _id: unknown };
  const isUsual = isDocumentId(id)
    ? id.isWellFormed()
    : id instanceof ObjectId || typeof id === "number";
  if (!isUsual) return undefined;
  shortcut.noteTaken();
  return id as DocumentValue;
}

/** The equality that a query consists of, unless its path is `_id`. The result does not refer to the query, so its caller may change it. */
export function equalityIn(query: FindQuery | Encoded): EqualityQuery | undefined {
  if (query instanceof Encoded) return equalityInBytes(query.bytes);
  if (!isPlainObject(query) || hasOtherOptions(query)) return undefined;
  const { filter, limit } = query as FindQuery;
  const path = soleName(filter);
  if (path === undefined || path === "_id") return undefined;
  const value = (filter as Readonly<Record<string, unknown>>)[path];
  return isValue(value) ? { path, value, limit } : undefined;
}

/**
 * The first bytes rule most other queries out, so that only the general way decodes them. An equality on `_id`, or with null
 * or an array, passes that test and is decoded twice.
 */
function equalityInBytes(query: Uint8Array): EqualityQuery | undefined {
  if (query.length > QUERY_BYTES_MAX) return undefined;
  if (!hasBytesAt(query, 1, FILTER)) return undefined;
  const hasLimit = query[0] === EQUALITY[0]! + 1;
  if (!hasLimit && query[0] !== EQUALITY[0]) return undefined;
  try {
    const valueFrom = tokenEnd(query, EQUALITY.length);
    if (isEncodedObject(query, valueFrom)) return undefined;
    if (hasLimit && !hasBytesAt(query, tokenEnd(query, valueFrom), LIMIT)) return undefined;
    return equalityIn(decodeQuery(query));
  } catch {
    return undefined; // the general way reports what is wrong
  }
}

/** Whether the query has anything but a filter and a positive limit. */
function hasOtherOptions(query: FindQuery): boolean {
  for (const name in query) {
    const isKnown = name === "filter" || name === "limit";
    if (!isKnown && query[name as keyof FindQuery] !== undefined) return true;
  }
  const { limit = 1 } = query;
  return !Number.isSafeInteger(limit) || limit <= 0;
}

/** The name of a filter's member, if it has exactly one. */
function soleName(filter: unknown): string | undefined {
  const names = isPlainObject(filter) ? Object.keys(filter) : undefined;
  return names?.length === 1 ? names[0] : undefined;
}

function isValue(value: unknown): value is Value {
  if (typeof value === "string") return value.length <= QUERY_BYTES_MAX && value.isWellFormed();
  return Number.isFinite(value) || typeof value === "boolean" || value instanceof ObjectId;
}
