import {
  type DocumentValue,
  Double,
  ObjectId,
  encodeDocument,
  encodeUtf8,
  encodedValueEnd,
  hasBytesAt,
  isDate,
} from "@kvs/codec";
import { type Shortcuts } from "@kvs/env";
import {
  type ComparisonOperator,
  type FilterNode,
  type ValueTest,
} from "../language/filter/filter-node.ts";
import { regexPrefix } from "./regex-prefix.ts";

/**
 * Tests simple conditions on an encoded document where it lies, without decoding or allocating.
 *
 * The answer has three values, so any filter has a byte test: what it does not know is `MAYBE`, and is decided by the
 * compiled filter. In this order, `and` is the least answer and `or` the greatest.
 *
 * The first bytes of values are those of msgpack.ts and extension.ts in `@kvs/codec`.
 */
export const NO = 0;
export const MAYBE = 1;
export const YES = 2;

/** `NO`, `MAYBE` or `YES` for the value that begins at `at`. */
export type ByteTest = (bytes: Uint8Array, at: number) => number;

/** Each condition walks through the document once, within one turn for a whole batch. */
const CONDITIONS_MAX = 16;
/** A longer operand equals nothing that is tested here, and is not worth encoding. */
const TEXT_UNITS_MAX = 1024;

/**
 * @param isCollated Whether texts compare by a collation.
 * @returns `undefined` if it would never know.
 */
export function compileByteFilter(filter: FilterNode, isCollated: boolean): ByteTest | undefined {
  const test = new Compiler(isCollated).node(filter);
  return test === unknown ? undefined : test;
}

/** As `compileByteFilter`, for a reader that can do without: `undefined` also while the shortcut is off. */
export function byteTestFor(
  { filter, collation }: { readonly filter: FilterNode; readonly collation: unknown },
  { "byte-filter": shortcut }: Shortcuts,
): ByteTest | undefined {
  const test = shortcut.isOn ? compileByteFilter(filter, collation !== undefined) : undefined;
  if (test !== undefined) shortcut.noteTaken();
  return test;
}

const unknown: ByteTest = () => MAYBE;

class Compiler {
  readonly #isCollated: boolean;
  #left = CONDITIONS_MAX;

  constructor(isCollated: boolean) {
    this.#isCollated = isCollated;
  }

  node(node: FilterNode): ByteTest {
    if (this.#left <= 0) return unknown;
    if (node.type === "field") return this.#field(node.path, node.test);
    if (node.type === "not") return not(this.node(node.filter));
    if (node.type !== "and" && node.type !== "or" && node.type !== "nor") return unknown;
    const tests = node.filters.slice(0, CONDITIONS_MAX).map((each) => this.node(each));
    if (node.filters.length > CONDITIONS_MAX) tests.push(unknown);
    if (node.type === "and") return every(tests);
    return node.type === "or" ? some(tests) : not(some(tests));
  }

  #field(path: string, test: ValueTest): ByteTest {
    this.#left--;
    const names = path.split(".");
    // A text `_id` is in the key of the row.
    const leaf = names[0] === "_id" ? unknown : this.#leaf(test);
    if (leaf === unknown) return unknown;
    const missing = test.type === "exists" ? NO : leaf(ENCODED_NULL, 0);
    const value = test.type === "exists" ? leaf : orElements(leaf);
    return atPath(
      names.map((name) => encodeUtf8(name)),
      value,
      missing,
    );
  }

  #leaf(test: ValueTest): ByteTest {
    if (test.type === "exists") return () => YES;
    if (test.type === "compare") return this.#compared(test.operator, test.value);
    if (test.type === "regex") return beginsWith(encodeUtf8(regexPrefix(test)));
    if (test.type !== "in" || test.expressions.length > 0 || test.values.length > CONDITIONS_MAX) {
      return unknown;
    }
    const tests = test.values.map((value) => this.#compared("$eq", value));
    // A value that is left open may equal an array as a whole.
    return tests.includes(unknown) ? unknown : some(tests);
  }

  #compared(operator: ComparisonOperator, given: DocumentValue): ByteTest {
    const value = given instanceof Double ? given.value : given;
    const answers = ANSWERS[operator];
    if (typeof value === "number") return Number.isNaN(value) ? unknown : number(value, answers);
    if (typeof value !== "string") return otherValue(value, answers);
    return this.#isCollated || value.length > TEXT_UNITS_MAX
      ? unknown
      : text(encodeUtf8(value), answers);
  }
}

/** What an operator answers for a value that is less than its operand, equal, and greater. */
type Answers = readonly [less: number, equal: number, greater: number];

const ANSWERS: Readonly<Record<ComparisonOperator, Answers>> = {
  $eq: [NO, YES, NO],
  $gt: [NO, NO, YES],
  $gte: [NO, YES, YES],
  $lt: [YES, NO, NO],
  $lte: [YES, YES, NO],
};

const ENCODED_NULL = encodeDocument(null);
const EXTENSION = 0xc7;

function not(test: ByteTest): ByteTest {
  return test === unknown ? unknown : (bytes, at) => YES - test(bytes, at);
}

function every(tests: readonly ByteTest[]): ByteTest {
  if (tests.length === 1 || isAllUnknown(tests)) return tests[0]!;
  return (bytes, at) => {
    let least = YES;
    for (let next = 0; next < tests.length && least > NO; next++) {
      least = Math.min(least, tests[next]!(bytes, at));
    }
    return least;
  };
}

function some(tests: readonly ByteTest[]): ByteTest {
  if (tests.length === 1 || isAllUnknown(tests)) return tests[0]!;
  return (bytes, at) => {
    let greatest = NO;
    for (let next = 0; next < tests.length && greatest < YES; next++) {
      greatest = Math.max(greatest, tests[next]!(bytes, at));
    }
    return greatest;
  };
}

function isAllUnknown(tests: readonly ByteTest[]): boolean {
  return tests.length > 0 && tests.every((test) => test === unknown);
}

/** A path through an array is left to the compiled filter. */
function atPath(names: readonly Uint8Array[], test: ByteTest, missing: number): ByteTest {
  return (bytes, from) => {
    const at = offsetOfPath(bytes, from, names);
    if (at >= 0) return test(bytes, at);
    return at === MISSING ? missing : MAYBE;
  };
}

export const MISSING = -1;
const UNKNOWN = -2;

/** Where the value at a path begins, or `MISSING`. Less than that if the path leads through an array or a huge object. */
export function offsetOfPath(
  bytes: Uint8Array,
  from: number,
  names: readonly Uint8Array[],
): number {
  let at = from;
  for (let step = 0; step < names.length && at >= 0; step++) {
    const token = bytes[at]!;
    if (token >>> 4 !== 8 && token !== 0xde)
      return isArray(token) || token === 0xdf ? UNKNOWN : MISSING;
    at = memberAt(bytes, at, names[step]!);
  }
  return at;
}

function orElements(test: ByteTest): ByteTest {
  return (bytes, from) => {
    const token = bytes[from]!;
    if (!isArray(token)) return test(bytes, from);
    if (token > 0x9f) return MAYBE;
    let greatest = NO;
    for (let left = token & 0x0f, at = from + 1; left > 0 && greatest < YES; left--) {
      greatest = Math.max(greatest, test(bytes, at));
      at = valueEnd(bytes, at);
    }
    return greatest;
  };
}

function isArray(token: number): boolean {
  return token >>> 4 === 9 || token === 0xdc || token === 0xdd;
}

/** Where the value of a member begins, or `MISSING`. The object has fewer than 65,536 members. */
function memberAt(bytes: Uint8Array, from: number, name: Uint8Array): number {
  const isShort = bytes[from]! < 0x90;
  let left = isShort ? bytes[from]! & 0x0f : (bytes[from + 1]! << 8) | bytes[from + 2]!;
  const { length } = name;
  for (let at = from + (isShort ? 1 : 3); left > 0; left--) {
    const token = bytes[at]!;
    const isShortName = token >>> 5 === 5;
    const start = isShortName ? at + 1 : textStart(bytes, at);
    const end = isShortName ? start + (token & 0x1f) : valueEnd(bytes, at);
    if (end - start === length) {
      let same = 0;
      while (same < length && bytes[start + same] === name[same]) same++;
      if (same === length) return end;
    }
    at = valueEnd(bytes, end);
  }
  return MISSING;
}

/** The length of a value by its first byte, where that tells it; else 0. */
const LENGTHS = new Uint8Array(256).fill(1, 0, 0x80).fill(1, 0xe0).fill(1, 0xc0, 0xc4);
for (let length = 0; length < 32; length++) LENGTHS[0xa0 + length] = 1 + length;
LENGTHS.set([5, 9, 2, 3, 5, 9, 2, 3, 5, 9], 0xca);

/** Where the value that begins at `at` ends. */
export function valueEnd(bytes: Uint8Array, at: number): number {
  const length = LENGTHS[bytes[at]!]!;
  return length > 0 ? at + length : encodedValueEnd(bytes, at);
}

/** Where the characters of a text begin; -1 for another value. */
export function textStart(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (token >>> 5 === 5) return at + 1;
  return token >= 0xd9 && token <= 0xdb ? at + 1 + (1 << (token - 0xd9)) : -1;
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
function text(wanted: Uint8Array, answers: Answers): ByteTest {
  return (bytes, at) => {
    const start = textStart(bytes, at);
    return start < 0 ? NO : answer(compareAt(bytes, start, valueEnd(bytes, at), wanted), answers);
  };
}

function beginsWith(prefix: Uint8Array): ByteTest {
  if (prefix.length === 0) return unknown;
  return (bytes, at) => {
    const start = textStart(bytes, at);
    if (start < 0) return MAYBE;
    const hasRoom = start + prefix.length <= valueEnd(bytes, at);
    return hasRoom && hasBytesAt(bytes, start, prefix) ? MAYBE : NO;
  };
}

function number(wanted: number, answers: Answers): ByteTest {
  return (bytes, at) => {
    const token = bytes[at]!;
    if (token === EXTENSION) return MAYBE;
    const value = numberAt(bytes, at);
    if (LENGTHS[token] === 9 && token !== 0xcb && !Number.isSafeInteger(value)) return MAYBE;
    return answer(value === wanted ? 0 : value - wanted, answers);
  };
}

/** Filled before each use in the same call. */
const scratch = new DataView(new ArrayBuffer(8));

/** NaN for another value. A long beyond 2^53 is rounded. */
export function numberAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at]!;
  if (token < 0x80 || token >= 0xe0) return (token << 24) >> 24;
  if (token < 0xca || token > 0xd3) return Number.NaN;
  const end = at + LENGTHS[token]!;
  if (token <= 0xcb) {
    for (let next = at + 1; next < end; next++) scratch.setUint8(next - at - 1, bytes[next]!);
    return token === 0xca ? scratch.getFloat32(0) : scratch.getFloat64(0);
  }
  let value = token < 0xd0 ? bytes[at + 1]! : (bytes[at + 1]! << 24) >> 24;
  for (let next = at + 2; next < end; next++) value = value * 0x100 + bytes[next]!;
  return value;
}

function otherValue(value: DocumentValue, answers: Answers): ByteTest {
  if (value === null) return (bytes, at) => (bytes[at] === 0xc0 ? answers[1] : NO);
  if (typeof value === "boolean") {
    const wanted = value ? 0xc3 : 0xc2;
    return (bytes, at) => ((bytes[at]! | 1) === 0xc3 ? answer(bytes[at]! - wanted, answers) : NO);
  }
  if (value instanceof ObjectId) return objectId(value.bytes, answers);
  return isDate(value) ? date(value.getTime(), answers) : unknown;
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

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}
