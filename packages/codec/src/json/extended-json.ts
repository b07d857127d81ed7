/**
 * The objects of one member by which MongoDB's Extended JSON v2 stands for the values that JSON has no place for, such as
 * `{"$oid": "…"}`. The specification calls them type wrappers. Their names and shapes are stated here alone.
 *
 * The texts inside them are the caller's choice, because MongoDB has two conventions: its tools follow the specification,
 * while its expressions `$serializeEJSON` and `$deserializeEJSON` print and read numbers and dates as `$convert` does.
 */
import { isKvsError } from "@kvs/env";
import { encodeBase64 } from "../base64.ts";
import type { Decimal128 } from "../decimal128.ts";
import type { AnyDocument, DocumentObject, DocumentValue } from "../document-value.ts";
import { toExact } from "../exact-value.ts";
import type { BsonType } from "../typed-value.ts";
import {
  Binary,
  type Double,
  MaxKey,
  MinKey,
  ObjectId,
  type RegularExpression,
  Timestamp,
  type UUID,
  withSubtype,
} from "../value-classes.ts";
import { bsonTypeOf, entriesOf, isDocument, memberOf } from "../value-type.ts";

/** How the contents of type wrappers are written. */
export interface ScalarWriters {
  double(value: number): string;
  /** For a date from 1970 on, in the relaxed form; `undefined` if it is to be written in milliseconds. */
  date(value: Date): string | undefined;
  subtype(value: number): string;
}

/** How the contents of type wrappers are read. For what is invalid, each gives `undefined` or throws `CODEC_UNSUPPORTED`. */
export interface ScalarReaders {
  /** The range of an int is checked afterwards. */
  int(text: string): bigint | undefined;
  long(text: string): bigint | undefined;
  double(text: string): DocumentValue | undefined;
  decimal(text: string): Decimal128 | undefined;
  /** @param content A text, or what stands for milliseconds. */
  date(content: DocumentValue): Date | undefined;
  bytes(base64: string): Uint8Array | undefined;
  uuid(text: string): UUID | undefined;
  regularExpression(pattern: string, options: string): DocumentValue | undefined;
  /** Of a timestamp's members, and of the 1 in `$minKey` and `$maxKey`. NaN if it is no integer. */
  integer(value: DocumentValue | undefined): number;
}

/** The type wrapper of a value; `undefined` for one that stands for itself in this form. It does not look into the value. */
export function wrapValue(
  value: DocumentValue,
  isRelaxed: boolean,
  writers: ScalarWriters,
): DocumentObject | undefined {
  return WRAPPERS[bsonTypeOf(value)]?.(value as never, isRelaxed, writers);
}

type Wrapper = (
  value: never,
  isRelaxed: boolean,
  write: ScalarWriters,
) => DocumentObject | undefined;

const WRAPPERS: Partial<Record<BsonType, Wrapper>> = {
  int: (value: number, isRelaxed) => (isRelaxed ? undefined : { $numberInt: String(value) }),
  long: (value: bigint, isRelaxed) => (isRelaxed ? undefined : { $numberLong: String(value) }),
  double: (value: number | Double, isRelaxed, write) => {
    const double = typeof value === "number" ? value : value.value;
    return isRelaxed && Number.isFinite(double)
      ? undefined
      : { $numberDouble: write.double(double) };
  },
  decimal: (value: Decimal128) => ({ $numberDecimal: value.toString() }),
  objectId: (value: ObjectId) => ({ $oid: value.hex }),
  date: (value: Date, isRelaxed, write) => {
    const text = isRelaxed && value.getTime() >= 0 ? write.date(value) : undefined;
    return { $date: text ?? { $numberLong: String(value.getTime()) } };
  },
  binData: (value: Uint8Array | Binary, _isRelaxed, write) => {
    const { bytes, subtype } = value instanceof Uint8Array ? new Binary(value) : value;
    return { $binary: { base64: encodeBase64(bytes), subType: write.subtype(subtype) } };
  },
  regex: (value: RegExp | RegularExpression) => {
    const { pattern, options } =
      value instanceof RegExp ? (toExact(value) as RegularExpression) : value;
    return { $regularExpression: { pattern, options } };
  },
  timestamp: ({ t, i }: Timestamp) => ({ $timestamp: { t: BigInt(t), i: BigInt(i) } }),
  minKey: () => ({ $minKey: 1 }),
  maxKey: () => ({ $maxKey: 1 }),
};

/** Whether an object with only this member is a type wrapper. Those of BSON's code and deprecated types do not count. */
export function isTypeWrapperName(name: string): boolean {
  return READERS.has(name);
}

/**
 * The value that `{[name]: content}` stands for; `undefined` if that is no valid type wrapper.
 *
 * @throws What the readers throw, except `CODEC_UNSUPPORTED`.
 */
export function unwrapValue(
  name: string,
  content: DocumentValue,
  readers: ScalarReaders,
): DocumentValue | undefined {
  try {
    return READERS.get(name)?.(content, readers);
  } catch (error) {
    if (!isKvsError(error, "CODEC_UNSUPPORTED")) throw error;
    return undefined;
  }
}

type Reader = (content: DocumentValue, readers: ScalarReaders) => DocumentValue | undefined;

const READERS = new Map<string, Reader>([
  ["$oid", ofText((text) => new ObjectId(text))],
  ["$uuid", ofText((text, read) => read.uuid(text))],
  ["$numberInt", ofText((text, read) => intOf(read.int(text)))],
  ["$numberLong", ofText((text, read) => read.long(text))],
  ["$numberDouble", ofText((text, read) => read.double(text))],
  ["$numberDecimal", ofText((text, read) => read.decimal(text))],
  ["$date", (content, read) => read.date(content)],
  ["$binary", ofPair("base64", "subType", binaryOf)],
  ["$regularExpression", ofPair("pattern", "options", expressionOf)],
  ["$timestamp", ofPair("t", "i", (t, i, read) => new Timestamp(read.integer(t), read.integer(i)))],
  ["$minKey", (content, read) => (read.integer(content) === 1 ? new MinKey() : undefined)],
  ["$maxKey", (content, read) => (read.integer(content) === 1 ? new MaxKey() : undefined)],
]);

type Member = DocumentValue | undefined;

function ofText(read: (text: string, readers: ScalarReaders) => Member): Reader {
  return (content, readers) => (typeof content === "string" ? read(content, readers) : undefined);
}

/** Reads an object with these two members, in either order. */
function ofPair(
  firstName: string,
  secondName: string,
  read: (first: Member, second: Member, readers: ScalarReaders) => Member,
): Reader {
  return (content, readers) =>
    hasMembers(content, 2)
      ? read(memberOf(content, firstName), memberOf(content, secondName), readers)
      : undefined;
}

/** The content of `{"$numberLong": …}`; `undefined` for any other value. */
export function wrappedLong(value: DocumentValue): DocumentValue | undefined {
  return hasMembers(value, 1) ? memberOf(value, "$numberLong") : undefined;
}

function hasMembers(value: DocumentValue, count: number): value is AnyDocument {
  return isDocument(value) && entriesOf(value).length === count;
}

function intOf(long: bigint | undefined): number | undefined {
  return long !== undefined && BigInt.asIntN(32, long) === long ? Number(long) : undefined;
}

function binaryOf(base64: Member, subtype: Member, readers: ScalarReaders): Member {
  if (typeof base64 !== "string" || typeof subtype !== "string" || !/^[\da-f]{1,2}$/i.test(subtype))
    return undefined;
  return withSubtype(readers.bytes(base64), Number.parseInt(subtype, 16));
}

function expressionOf(pattern: Member, options: Member, readers: ScalarReaders): Member {
  const areTexts = typeof pattern === "string" && typeof options === "string";
  return areTexts ? readers.regularExpression(pattern, options) : undefined;
}
