/** The operators that work on one value: `$set`, `$unset`, `$inc`, `$mul`, `$min`, `$max`, `$bit`, `$currentDate`. */
import {
  type DocumentValue,
  Timestamp,
  bsonTypeOf,
  compareBytes,
  compareValues,
  decodeExactAt,
  encodeDocument,
  isEncodedArray,
  isEncodedObject,
  toDate,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Collation, collate } from "../collation/collation.ts";
import {
  type NumberValue,
  addNumbers,
  isNumber,
  multiplyNumbers,
  toDouble,
} from "../expression/arithmetic.ts";
import { type Effort } from "./effort.ts";
import { type Operand, type Operation, describeGiven, pathOf, wrongType } from "./operation.ts";
import { type Rewrite } from "./rewrite.ts";
import { Mongo, describeType, updateError } from "./update-error.ts";

/** No number has more bytes. */
const NUMBER_BYTES_MAX = 32;
/** Bytes compared between two looks at the clock. */
const SLICE_BYTES: number = 64 << 10;

/** `$set`. An equal value of another type, such as 1.0 for 1, is a change. */
export function parseSet(operand: Operand): Operation {
  const { operator, path } = operand;
  const value = operand.encode(operand.value);
  return { operator, path, effect: "write", write: (rewrite, old) => set(rewrite, old, value) };
}

/** `$setOnInsert`. */
export function parseSetOnInsert(operand: Operand): Operation {
  return { ...parseSet(operand), applies: (rewrite) => rewrite.isInsert };
}

/** Writes a value. It counts as a change unless `old` is given and has the same bytes. */
export function* set(rewrite: Rewrite, old: Uint8Array | undefined, value: Uint8Array): Steps {
  rewrite.isModified ||= old?.length !== value.length || !(yield* isSame(rewrite, old, value));
  yield* rewrite.copy(value);
}

/** Whether two encodings are the same. */
export function* isSame(effort: Effort, left: Uint8Array, right: Uint8Array): Steps<boolean> {
  if (left.length !== right.length) return false;
  if (left.length <= SLICE_BYTES) return compareBytes(left, right) === 0;
  for (let from = 0; from < left.length; from += SLICE_BYTES) {
    if (effort.isDue(SLICE_BYTES)) yield effort.pause();
    const to = from + SLICE_BYTES;
    if (compareBytes(left.subarray(from, to), right.subarray(from, to)) !== 0) return false;
  }
  return true;
}

const NULL = encodeDocument(null);

/** `$unset`. An element of an array becomes null, so that the others keep their positions. */
export function parseUnset({ operator, path }: Pick<Operation, "operator" | "path">): Operation {
  return { operator, path, effect: "remove", write: (rewrite) => set(rewrite, undefined, NULL) };
}

/** `$inc` and `$mul`. A missing field counts as 0. */
export function parseArithmetic(operand: Operand): Operation {
  const { operator, path } = operand;
  const number = operand.exact(operand.value);
  if (!isNumber(number)) {
    const problem = `${operator} requires a number, but got ${describeType(number)}`;
    throw operand.malformed(problem, Mongo.TYPE_MISMATCH);
  }
  const combine = operator === "$inc" ? addNumbers : multiplyNumbers;
  return calculation(
    { operator, path, needs: "a number", mongoCode: Mongo.TYPE_MISMATCH },
    (old) => {
      if (old === undefined) return operator === "$inc" ? number : multiplyNumbers(number, 0);
      return isNumber(old) ? combine(number, old) : WRONG_TYPE;
    },
  );
}

/** `$bit`: `and`, `or` and `xor` in the order given. The result has 64 bits if any operand has. */
export function parseBit(operand: Operand): Operation {
  const { operator, path } = operand;
  const clauses = operand.clauses() ?? [];
  if (clauses.length === 0) {
    throw operand.malformed('$bit requires an object with "and", "or" or "xor", such as {or: 4}');
  }
  const steps = clauses.map(([name, given]) => {
    const combine = BIT_OPERATIONS.get(name);
    const mask = operand.exact(given);
    if (combine === undefined) {
      throw operand.malformed(
        `unknown $bit operation ${JSON.stringify(name.slice(0, 40))}; use "and", "or" or "xor"`,
      );
    }
    if (!isInteger(mask)) {
      const problem = `"${name}" must be an integer, but got ${describeType(mask)}; use a bigint for values beyond 32 bits`;
      throw operand.malformed(problem);
    }
    return { combine, mask };
  });
  const isLong = steps.some(({ mask }) => typeof mask === "bigint");
  const parts = { operator, path, needs: "an integer", mongoCode: Mongo.BAD_VALUE };
  return calculation(parts, (old = 0) => {
    if (!isInteger(old)) return WRONG_TYPE;
    const bits = steps.reduce((sum, { combine, mask }) => combine(sum, BigInt(mask)), BigInt(old));
    return isLong || typeof old === "bigint" ? bits : Number(bits);
  });
}

const BIT_OPERATIONS = new Map<string, (left: bigint, right: bigint) => bigint>([
  ["and", (left, right) => left & right],
  ["or", (left, right) => left | right],
  ["xor", (left, right) => left ^ right],
]);

function isInteger(value: DocumentValue): value is number | bigint {
  const type = bsonTypeOf(value);
  return type === "int" || type === "long";
}

const WRONG_TYPE = Symbol("wrong type");

interface Calculation extends Pick<Operation, "operator" | "path"> {
  /** The type that the field must have, and MongoDB's code where it has another. */
  readonly needs: string;
  readonly mongoCode: number;
}

/** @param calculate Returns `undefined` for an overflow. */
function calculation(
  parts: Calculation,
  calculate: (old: DocumentValue | undefined) => NumberValue | typeof WRONG_TYPE | undefined,
): Operation {
  const { operator, path } = parts;
  const write: Operation["write"] = (rewrite, old, place) => {
    const before = old === undefined ? undefined : decodeIfNumber(old);
    const after = calculate(before);
    if (after === WRONG_TYPE) {
      throw wrongType(parts, { place, value: old! }, parts.needs, parts.mongoCode);
    }
    if (after === undefined) {
      const message = `${operator} at ${JSON.stringify(pathOf(place))} overflows a 64-bit integer; use a double or a decimal`;
      throw updateError("UPDATE_OVERFLOW", Mongo.BAD_VALUE, message);
    }
    if (before !== undefined && isIdentical(before as NumberValue, after))
      return rewrite.copy(old!);
    rewrite.isModified = true;
    return rewrite.encode(after);
  };
  return { operator, path, effect: "write", write };
}

/** Gives null for what is too long to be a number. */
function decodeIfNumber(bytes: Uint8Array): DocumentValue {
  const isLong = bytes.length > NUMBER_BYTES_MAX || isEncodedObject(bytes) || isEncodedArray(bytes);
  return isLong ? null : decodeExactAt(bytes, 0);
}

/** MongoDB keeps the old number if type and value stay: 0.0 for -0.0, the decimal 1.0 for 1.00. NaN always changes. */
function isIdentical(before: NumberValue, after: NumberValue): boolean {
  if (typeof before === "number" && typeof after === "number" && before !== 0)
    return before === after;
  return (
    bsonTypeOf(before) === bsonTypeOf(after) &&
    compareValues(before, after) === 0 &&
    !Number.isNaN(toDouble(after))
  );
}

/** `$min` and `$max`, in the order of all types. */
export function parseExtreme(operand: Operand): Operation {
  const { operator, path } = operand;
  const value = operand.encode(operand.value);
  const extreme = {
    value,
    direction: operator === "$max" ? 1 : -1,
    collation: operand.scope.collation,
  };
  return {
    operator,
    path,
    effect: "write",
    write: (rewrite, old) => setIfBeyond(rewrite, old, extreme),
  };
}

interface Extreme {
  readonly value: Uint8Array;
  readonly direction: number;
  readonly collation: Collation | undefined;
  /** What `value` compares as, once a document has needed it. */
  key?: DocumentValue;
}

function* setIfBeyond(rewrite: Rewrite, old: Uint8Array | undefined, extreme: Extreme): Steps {
  const { value, direction, collation } = extreme;
  if (old !== undefined) {
    extreme.key ??= collate(yield* rewrite.decode(value), collation);
    const order = compareValues(extreme.key, collate(yield* rewrite.decode(old), collation));
    if (order * direction <= 0) return yield* rewrite.copy(old);
  }
  return yield* set(rewrite, undefined, value);
}

/** `$currentDate`. The increment of a timestamp is the millisecond within its second, counted from 1. */
export function parseCurrentDate(operand: Operand): Operation {
  const { operator, path } = operand;
  const isDate = typeof operand.value === "boolean" || typeOfNow(operand) === "date";
  const write: Operation["write"] = (rewrite) => {
    const nowMs = Math.floor(rewrite.context.nowMs);
    const now = isDate
      ? toDate(nowMs)
      : new Timestamp({ t: Math.floor(nowMs / 1000), i: (nowMs % 1000) + 1 });
    rewrite.isModified = true;
    return rewrite.encode(now);
  };
  return { operator, path, effect: "write", write };
}

function typeOfNow(operand: Operand): "date" | "timestamp" {
  const clauses = operand.clauses();
  const [name, type] = clauses?.[0] ?? [];
  if (clauses?.length === 1 && name === "$type" && (type === "date" || type === "timestamp"))
    return type;
  const found = clauses === undefined ? describeGiven(operand.value) : "a different object";
  throw operand.malformed(
    `$currentDate requires true, {$type: "date"} or {$type: "timestamp"}, but got ${found}`,
  );
}
