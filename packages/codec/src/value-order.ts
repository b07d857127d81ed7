import { assert } from "@kvs/env/internal";
import { CHUNK_ELEMENTS, asChunked, chunkAt } from "./chunked-array.ts";
import { compareBytes } from "./compare-bytes.ts";
import { compareStrings } from "./compare-strings.ts";
import { isDate } from "./date-value.ts";
import { type DecimalParts, Decimal128, compareMagnitudes, exactPartsOf } from "./decimal128.ts";
import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  NESTING_MAX,
  type ValueClass,
} from "./document-value.ts";
import { ListedObject } from "./listed-object.ts";
import { TypedValue } from "./typed-value.ts";
import {
  type Binary,
  type Double,
  type Long,
  type ObjectId,
  type RegularExpression,
  type Timestamp,
  fromRegExp,
} from "./value-classes.ts";
import { entriesOf, isMap } from "./value-type.ts";

/**
 * A total order over everything a document may hold, across types as MongoDB orders BSON:
 *
 *  0. `MinKey`
 *  1. `null`, and `undefined` as its equal
 *  2. numbers of all four types, by exact value; NaN first, and -0 equal to 0
 *  3. texts, by code point
 *  4. objects: member by member in their order – the rank of the value, the name, the value – and
 *     the one that ends first comes first; members that are `undefined` do not count
 *  5. arrays, by their first element that differs, else the shorter first
 *  6. bytes: the shorter first, then by subtype, then as `memcmp`
 *  7. `ObjectId`s, by their bytes
 *  8. `false`, `true`
 *  9. dates
 * 10. `Timestamp`s, by `t`, then `i`
 * 11. regular expressions, by pattern, then options
 * 12. `MaxKey`
 *
 * It is the order of `encodeValueKey`, and differs from that of `encodeKey` in two places: booleans and bytes.
 *
 * @returns Negative, zero or positive.
 *
 * Source: MongoDB manual, "Comparison/Sort Order".
 */
export function compareValues(
  left: DocumentValue | undefined,
  right: DocumentValue | undefined,
): number {
  return compareAt(left, right, 0);
}

type Value = DocumentValue | undefined;

/** The places of the types in the order. */
export const Rank = {
  MIN_KEY: 0,
  NULL: 1,
  NUMBER: 2,
  STRING: 3,
  OBJECT: 4,
  ARRAY: 5,
  BINARY: 6,
  OBJECT_ID: 7,
  BOOLEAN: 8,
  DATE: 9,
  TIMESTAMP: 10,
  REGULAR_EXPRESSION: 11,
  MAX_KEY: 12,
} as const;

const RANK_OF_CLASS: Readonly<Record<ValueClass["_bsontype"], number>> = {
  MinKey: Rank.MIN_KEY,
  Long: Rank.NUMBER,
  Double: Rank.NUMBER,
  Decimal128: Rank.NUMBER,
  Binary: Rank.BINARY,
  ObjectId: Rank.OBJECT_ID,
  Timestamp: Rank.TIMESTAMP,
  BSONRegExp: Rank.REGULAR_EXPRESSION,
  MaxKey: Rank.MAX_KEY,
};

/** The place of a value's type in the order of `compareValues`, 0 to 12. Values of different ranks are never equal. */
export function valueRank(value: DocumentValue | undefined): number {
  if (typeof value === "string") return Rank.STRING;
  if (typeof value === "number" || typeof value === "bigint") return Rank.NUMBER;
  if (value === null || value === undefined) return Rank.NULL;
  return typeof value === "boolean" ? Rank.BOOLEAN : objectRank(value);
}

function objectRank(value: object): number {
  if (Array.isArray(value)) return Rank.ARRAY;
  if (isDate(value)) return Rank.DATE;
  if (value instanceof TypedValue) return RANK_OF_CLASS[(value as ValueClass)._bsontype];
  if (value instanceof Uint8Array) return Rank.BINARY;
  return value instanceof RegExp ? Rank.REGULAR_EXPRESSION : Rank.OBJECT;
}

/** Recursion ends: documents nest at most `NESTING_MAX` levels. */
function compareAt(left: Value, right: Value, depth: number): number {
  if (typeof left === "string" && typeof right === "string") return compareStrings(left, right);
  if (typeof left === "number" && typeof right === "number") return compareNumbers(left, right);
  assert(depth <= NESTING_MAX, "values to compare nest at most 1000 levels");
  const rank = valueRank(left);
  const difference = rank - valueRank(right);
  if (difference !== 0) return difference;
  if (rank === Rank.OBJECT) return compareObjects(left as AnyDocument, right as AnyDocument, depth);
  if (rank !== Rank.ARRAY) return compareScalars(rank, left, right);
  return compareArrays(left as readonly DocumentValue[], right as readonly DocumentValue[], depth);
}

function compareScalars(rank: number, left: Value, right: Value): number {
  switch (rank) {
    case Rank.NUMBER:
      return compareAnyNumbers(unwrapped(left as AnyNumber), unwrapped(right as AnyNumber));
    case Rank.BINARY:
      return compareBinaries(left as Uint8Array | Binary, right as Uint8Array | Binary);
    case Rank.OBJECT_ID:
      return compareStrings((left as ObjectId).hex, (right as ObjectId).hex);
    case Rank.BOOLEAN:
      return Number(left) - Number(right);
    case Rank.DATE:
      return compareNumbers((left as Date).getTime(), (right as Date).getTime());
    case Rank.TIMESTAMP:
      return compareTimestamps(left as Timestamp, right as Timestamp);
    case Rank.REGULAR_EXPRESSION:
      return compareExpressions(expressionOf(left as RegExp), expressionOf(right as RegExp));
    default:
      return 0;
  }
}

export type AnyNumber = number | bigint | Long | Double | Decimal128;

/** The number in a `Long` or `Double`. */
export function unwrapped(value: AnyNumber): number | bigint | Decimal128 {
  return typeof value !== "object" || value instanceof Decimal128 ? value : value.value;
}

function compareAnyNumbers(
  left: number | bigint | Decimal128,
  right: number | bigint | Decimal128,
): number {
  if (typeof left !== "object" && typeof right !== "object") return compareNumbers(left, right);
  if (typeof left === "number" || typeof right === "number") {
    // Rounding to doubles keeps the order, and spares most comparisons the up to 767 digits of a double.
    const rough = Number(String(left)) - Number(String(right));
    if (Math.abs(rough) > 0) return Math.sign(rough);
  }
  const [leftParts, rightParts] = [exactPartsOf(left), exactPartsOf(right)];
  const region = regionOf(leftParts);
  const difference = region - regionOf(rightParts);
  if (difference !== 0 || Math.abs(region) !== 1) return difference;
  return region > 0
    ? compareMagnitudes(leftParts, rightParts)
    : compareMagnitudes(rightParts, leftParts);
}

/** -3 for NaN, ±2 for the infinities, else the sign. */
function regionOf({ kind, isNegative, coefficient }: DecimalParts): number {
  if (kind === "nan") return -3;
  if (kind === "infinite") return isNegative ? -2 : 2;
  return coefficient === 0n ? 0 : isNegative ? -1 : 1;
}

/** JavaScript compares a number with a `bigint` exactly. */
function compareNumbers(left: number | bigint, right: number | bigint): number {
  if (left < right) return -1;
  if (left > right) return 1;
  return Number(Number.isNaN(right)) - Number(Number.isNaN(left));
}

function compareBinaries(left: Uint8Array | Binary, right: Uint8Array | Binary): number {
  const [leftBytes, rightBytes] = [bytesOf(left), bytesOf(right)];
  return (
    leftBytes.length - rightBytes.length ||
    subtypeOf(left) - subtypeOf(right) ||
    compareBytes(leftBytes, rightBytes)
  );
}

export function bytesOf(binary: Uint8Array | Binary): Uint8Array {
  return binary instanceof Uint8Array ? binary : binary.bytes;
}

export function subtypeOf(binary: Uint8Array | Binary): number {
  return binary instanceof Uint8Array ? 0 : binary.subtype;
}

function compareTimestamps(left: Timestamp, right: Timestamp): number {
  return left.t - right.t || left.i - right.i;
}

export function expressionOf(value: RegExp | RegularExpression): RegularExpression {
  return value instanceof RegExp ? fromRegExp(value) : value;
}

function compareExpressions(left: RegularExpression, right: RegularExpression): number {
  return compareStrings(left.pattern, right.pattern) || compareStrings(left.options, right.options);
}

function compareArrays(
  left: readonly DocumentValue[],
  right: readonly DocumentValue[],
  depth: number,
): number {
  const common = Math.min(left.length, right.length);
  const isChunked = (asChunked(left) ?? asChunked(right)) !== undefined;
  const steps = isChunked ? Math.ceil(common / CHUNK_ELEMENTS) : common;
  for (let at = 0; at < steps; at++) {
    const difference = isChunked
      ? compareArrays(chunkAt(left, at), chunkAt(right, at), depth)
      : compareAt(left[at], right[at], depth + 1);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

function compareObjects(left: AnyDocument, right: AnyDocument, depth: number): number {
  const { names: leftNames, values: leftValues } = membersOf(left);
  const { names: rightNames, values: rightValues } = membersOf(right);
  const common = Math.min(leftNames.length, rightNames.length);
  for (let position = 0; position < common; position++) {
    const leftName = leftNames[position]!;
    const rightName = rightNames[position]!;
    const leftValue =
      leftValues === undefined ? (left as DocumentObject)[leftName] : leftValues[position];
    const rightValue =
      rightValues === undefined ? (right as DocumentObject)[rightName] : rightValues[position];
    if (typeof leftValue !== "object" && leftValue === rightValue && leftName === rightName)
      continue;
    const difference =
      valueRank(leftValue) - valueRank(rightValue) ||
      compareStrings(leftName, rightName) ||
      compareAt(leftValue, rightValue, depth + 1);
    if (difference !== 0) return difference;
  }
  return leftNames.length - rightNames.length;
}

/** The values of a plain object are read by name. */
function membersOf(object: AnyDocument): {
  names: readonly string[];
  values?: readonly Value[];
} {
  if (!isMap(object)) return ListedObject.listsOf(object) ?? { names: presentNames(object) };
  const entries = entriesOf(object);
  return { names: entries.map(([name]) => name), values: entries.map(([, value]) => value) };
}

function presentNames(object: DocumentObject): readonly string[] {
  const names = Object.keys(object);
  const isPresent = (name: string): boolean => object[name] !== undefined;
  return names.every(isPresent) ? names : names.filter(isPresent);
}
