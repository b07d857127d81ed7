/**
 * Recognises the most frequent queries of applications: those for one `_id`, and those for one value of one field. Decoding
 * and planning them take longer than their reads, so they have ways of their own (one-by-id.ts, few-by-equality.ts and
 * write-operation.ts). Every other query, an invalid one included, takes the general way, which also reports what is wrong.
 */
import {
  type DocumentValue,
  ObjectId,
  decodeExact,
  encodeDocument,
  isEncodedObject,
  tokenEnd,
} from "@kvs/codec";
import { type Shortcut } from "@kvs/env";
import { Encoded, type FindQuery, decodeQuery, isDocumentId } from "@kvs/protocol";

/** Longer queries and texts are rare, and take the general way. */
const QUERY_BYTES_MAX = 256;

/** Encoded queries, cut where their value or path stands. */
const ONE_BY_ID = around({ filter: { _id: null }, limit: 1 });
const WRITE_BY_ID = around({ filter: { _id: null } });
const EQUALITY = encodeDocument({ filter: { a: null } }).slice(0, -3);
const EQUALITY_WITH_LIMIT = encodeDocument({ filter: { a: null }, limit: 1 }).slice(
  0,
  EQUALITY.length,
);
const LIMIT = encodeDocument("limit");

/** The bytes of a query before and behind its one value. */
interface Template {
  readonly before: Uint8Array;
  readonly behind: Uint8Array;
}

type Value = string | number | boolean | ObjectId;

/** The query `{ filter: { [path]: value } }`, with or without a limit. */
export interface EqualityQuery {
  readonly path: string;
  readonly value: Value;
  readonly limit: number | undefined;
}

/** Whether an encoded query is `{ filter: { _id }, limit: 1 }`, with an id of one token. */
export function isOneById(query: Uint8Array): boolean {
  return fits(query, ONE_BY_ID);
}

/** The id in a query for which `isOneById` holds. */
export function idOfOne(query: Uint8Array): DocumentValue {
  return valueIn(query, ONE_BY_ID);
}

/** As `decodeQuery`, for the query of a write, which mostly is `{ filter: { _id } }`. */
export function decodeWriteQuery(query: Uint8Array, shortcut: Shortcut): FindQuery {
  if (!shortcut.isOn || !fits(query, WRITE_BY_ID)) return decodeQuery(query);
  shortcut.noteTaken();
  return { filter: { _id: valueIn(query, WRITE_BY_ID) } };
}

/** The `_id` of a query that asks for nothing else, if it is of a usual type. Such a query needs no plan. */
export function soleId(query: FindQuery, shortcut: Shortcut): DocumentValue | undefined {
  if (!shortcut.isOn) return undefined;
  if (soleName(query.filter) !== "_id" || Object.keys(query).length !== 1) return undefined;
  const { _id: id } = query.filter as { readonly _id: unknown };
  const isUsual = isDocumentId(id)
    ? id.isWellFormed()
    : id instanceof ObjectId || typeof id === "number";
  if (!isUsual) return undefined;
  shortcut.noteTaken();
  return id as DocumentValue;
}

/** `undefined` unless it is an equality on another path than `_id`. Nothing of the query is kept, so its caller may change it. */
export function equalityIn(query: FindQuery | Encoded): EqualityQuery | undefined {
  if (query instanceof Encoded) return equalityInBytes(query.bytes);
  if (!isLiteral(query) || hasOtherOptions(query)) return undefined;
  const { filter, limit } = query;
  const path = soleName(filter);
  if (path === undefined || path === "_id") return undefined;
  const value = (filter as Readonly<Record<string, unknown>>)[path];
  return isValue(value) ? { path, value, limit } : undefined;
}

/** Other queries are told by their bytes, so that they are not decoded twice. */
function equalityInBytes(query: Uint8Array): EqualityQuery | undefined {
  if (query.length > QUERY_BYTES_MAX) return undefined;
  const hasLimit = hasBytesAt(query, 0, EQUALITY_WITH_LIMIT);
  if (!hasLimit && !hasBytesAt(query, 0, EQUALITY)) return undefined;
  try {
    const valueFrom = tokenEnd(query, EQUALITY.length);
    if (isEncodedObject(query, valueFrom)) return undefined;
    if (hasLimit && !hasBytesAt(query, tokenEnd(query, valueFrom), LIMIT)) return undefined;
    return equalityIn(decodeQuery(query));
  } catch {
    return undefined; // the general way reports what is wrong
  }
}

/** Whether it has anything but a filter and a positive limit. */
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
  const names = isLiteral(filter) ? Object.keys(filter) : undefined;
  return names?.length === 1 ? names[0] : undefined;
}

/** Whether it is an object literal of this realm, which inherits no members. */
function isLiteral(value: unknown): value is object {
  return (
    typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}

function isValue(value: unknown): value is Value {
  if (typeof value === "string") return value.length <= QUERY_BYTES_MAX && value.isWellFormed();
  return Number.isFinite(value) || typeof value === "boolean" || value instanceof ObjectId;
}

/** @param query Its value is `null`. */
function around(query: DocumentValue): Template {
  const bytes = encodeDocument(query);
  const at = bytes.indexOf(encodeDocument(null)[0]!);
  return { before: bytes.slice(0, at), behind: bytes.slice(at + 1) };
}

/** Whether a query is the template with a value of one token. */
function fits(query: Uint8Array, { before, behind }: Template): boolean {
  const valueTo = query.length - behind.length;
  if (valueTo <= before.length || query.length > QUERY_BYTES_MAX) return false;
  if (!hasBytesAt(query, 0, before) || !hasBytesAt(query, valueTo, behind)) return false;
  return tokenEnd(query, before.length) === valueTo;
}

function valueIn(query: Uint8Array, { before, behind }: Template): DocumentValue {
  return decodeExact(query.subarray(before.length, query.length - behind.length));
}

function hasBytesAt(query: Uint8Array, from: number, bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++) if (query[from + at] !== bytes[at]) return false;
  return true;
}
