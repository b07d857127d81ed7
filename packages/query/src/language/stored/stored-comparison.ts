/** Compares one encoded value with an operand, for the types that need no decoding. */
import {
  type DocumentValue,
  Double,
  ObjectId,
  encodeUtf8,
  hasBytesAt,
  isDate,
} from "@kvs/codec/internal";
import { type ComparisonOperator } from "../filter/filter-node.ts";
import { numberAt, textStart, valueEnd, wordAt } from "./encoded-values.ts";

/**
 * The answers of a test on encoded bytes. `MAYBE` leaves the decision to a test of the decoded
 * value. In this order, `and` is the least answer and `or` the greatest.
 */
export const NO = 0;
export const MAYBE = 1;
export const YES = 2;

/** Returns `NO`, `MAYBE` or `YES` for the value that begins at `at`. */
export type ByteTest = (bytes: Uint8Array, at: number) => number;

/** A longer operand is not worth encoding for each query. */
const STRING_UNITS_MAX = 1024;

/** What an operator answers for a value that is less than its operand, equal, and greater. */
type Answers = readonly [less: number, equal: number, greater: number];

const ANSWERS: Readonly<Record<ComparisonOperator, Answers>> = {
  $eq: [NO, YES, NO],
  $gt: [NO, NO, YES],
  $gte: [NO, YES, YES],
  $lt: [YES, NO, NO],
  $lte: [YES, YES, NO],
};

const EXTENSION = 0xc7;
const UNSIGNED_64 = 0xcf;
const SIGNED_64 = 0xd3;

/**
 * Compiles a comparison with the meaning of `compileComparison`.
 *
 * @param isCollated Whether strings compare by a collation.
 * @returns `undefined` if this operand can only be compared with decoded values.
 */
export function compareEncoded(
  operator: ComparisonOperator,
  given: DocumentValue,
  isCollated: boolean,
): ByteTest | undefined {
  const value = given instanceof Double ? given.value : given;
  const answers = ANSWERS[operator];
  if (typeof value === "number") return Number.isNaN(value) ? undefined : number(value, answers);
  if (typeof value !== "string") return otherValue(value, answers);
  if (isCollated || value.length > STRING_UNITS_MAX) return undefined;
  return string(encodeUtf8(value), answers);
}

/** Answers `NO` for a string without this prefix, and `MAYBE` for all other values. */
export function beginsWith(text: string): ByteTest {
  const prefix = encodeUtf8(text);
  return (bytes, at) => {
    const start = textStart(bytes, at);
    if (start < 0) return MAYBE;
    const hasRoom = start + prefix.length <= valueEnd(bytes, at);
    return hasRoom && hasBytesAt(bytes, start, prefix) ? MAYBE : NO;
  };
}

/** As `compareBytes` of the range [from, to) and `other`. A view of the range would cost an object for each scanned document. */
function compareAt(bytes: Uint8Array, from: number, to: number, other: Uint8Array): number {
  const common = Math.min(to - from, other.length);
  for (let at = 0; at < common; at++) {
    const difference = bytes[from + at]! - other[at]!;
    if (difference !== 0) return difference;
  }
  return to - from - other.length;
}

/** NaN is neither less, equal nor greater. */
function answer(difference: number, answers: Answers): number {
  if (difference < 0) return answers[0];
  if (difference > 0) return answers[2];
  return difference === 0 ? answers[1] : NO;
}

/** UTF-8 has the order of code points. */
function string(wanted: Uint8Array, answers: Answers): ByteTest {
  return (bytes, at) => {
    const start = textStart(bytes, at);
    return start < 0 ? NO : answer(compareAt(bytes, start, valueEnd(bytes, at), wanted), answers);
  };
}

function number(wanted: number, answers: Answers): ByteTest {
  return (bytes, at) => {
    const token = bytes[at]!;
    if (token === EXTENSION) return MAYBE;
    const value = numberAt(bytes, at);
    if ((token === UNSIGNED_64 || token === SIGNED_64) && !Number.isSafeInteger(value))
      return MAYBE;
    return answer(value === wanted ? 0 : value - wanted, answers);
  };
}

function otherValue(value: DocumentValue, answers: Answers): ByteTest | undefined {
  if (value === null) return (bytes, at) => (bytes[at] === 0xc0 ? answers[1] : NO);
  if (typeof value === "boolean") {
    const wanted = value ? 0xc3 : 0xc2;
    return (bytes, at) => ((bytes[at]! | 1) === 0xc3 ? answer(bytes[at]! - wanted, answers) : NO);
  }
  if (value instanceof ObjectId) return objectId(value.bytes, answers);
  return isDate(value) ? date(value.getTime(), answers) : undefined;
}

function objectId(wanted: Uint8Array, answers: Answers): ByteTest {
  return (bytes, at) => {
    if (bytes[at] !== EXTENSION || bytes[at + 2] !== 1) return NO;
    return answer(compareAt(bytes, at + 3, at + 3 + wanted.length, wanted), answers);
  };
}

/** Four bytes of seconds; or 30 bits of nanoseconds and 34 of seconds. */
function date(wantedMs: number, answers: Answers): ByteTest {
  return (bytes, at) => {
    const token = bytes[at]!;
    if (token !== 0xd6 && token !== 0xd7) return token === EXTENSION ? MAYBE : NO;
    const first = wordAt(bytes, at + 2);
    if (token === 0xd6) return answer(first * 1000 - wantedMs, answers);
    const seconds = (first & 3) * 0x1_0000_0000 + wordAt(bytes, at + 6);
    return answer(seconds * 1000 + (first >>> 2) / 1e6 - wantedMs, answers);
  };
}
