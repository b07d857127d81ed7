/** Keys by which a `Map` or `Set` tells values apart as queries compare them. */
import {
  type DocumentValue,
  ObjectId,
  compareValues,
  encodeValueKey,
  entriesOf,
  isDate,
  isDocument,
} from "@kvs/codec/internal";
import { type Collation, collate } from "./collation/collation.ts";
import { isNumber, toDouble } from "./expression/arithmetic.ts";

/** The most bytes that are passed as arguments to one call of `String.fromCharCode`. */
const CALL_BYTES = 4096;
/** The key of an object with more members is not joined from strings, whose pieces would take much memory. */
const KEY_MEMBERS_MAX = 16;

/** A key for a `Map`, equal exactly for values that compare as equal. */
export function keyOf(given: DocumentValue, collation: Collation | undefined): string | number {
  const value = collate(given, collation);
  if (typeof value === "number") return value;
  if (typeof value === "string" && !value.startsWith("\0")) return value;
  if (isNumber(value) && compareValues(toDouble(value), value) === 0) return toDouble(value);
  const members = isDocument(value) ? entriesOf(value) : undefined;
  if (members === undefined || members.length > KEY_MEMBERS_MAX) return `\0${keyPartOf(value)}`;
  let key = "\0{";
  for (const [name, member] of members) key += `${name.length}:${name}${keyPartOf(member)}`;
  return key;
}

/** A string that is equal exactly for equal values, and states its own end. The common types avoid `encodeValueKey`, which is slow. */
function keyPartOf(value: DocumentValue): string {
  if (typeof value === "string") return `s${value.length}:${value}`;
  if (typeof value === "number") return `n${value};`;
  if (value === null || typeof value === "boolean") return `c${value};`;
  if (isDate(value)) return `d${value.getTime()};`;
  if (value instanceof ObjectId) return `o${value.hex}`;
  if (isNumber(value) && compareValues(toDouble(value), value) === 0) return `n${toDouble(value)};`;
  const bytes = encodeValueKey(value);
  let part = `k${bytes.length}:`;
  for (let at = 0; at < bytes.length; at += CALL_BYTES)
    part += Reflect.apply(
      String.fromCharCode,
      undefined,
      bytes.subarray(at, at + CALL_BYTES),
    ) as string;
  return part;
}

/** Estimates the heap memory of a `Map`'s entry with this key. */
export function keyBytes(key: string | number): number {
  return typeof key === "string" ? 64 + key.length : 48;
}
