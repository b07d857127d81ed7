/** Operators that tell the type and size of a value, and convert it. */
import {
  Binary,
  type BsonType,
  type DocumentValue,
  ObjectId,
  type RegularExpression,
  UUID,
  bsonTypeOf,
  entriesOf,
  isDate,
  isDocument,
  memberOf,
  toExact,
  utf8Length,
} from "@kvs/codec";
import { asDouble, exactInt, isInt, isNumber, numberType, toDouble } from "./arithmetic.ts";
import {
  BINARY_FORMATS,
  type BinaryFormat,
  UUID_SUBTYPE,
  bytesToText,
  textToBytes,
} from "./binary-text.ts";
import { binaryFrom, dateOf, decimalFrom, doubleOf, longOf, textOf } from "./conversions.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
  isNullish,
  isTruthy,
} from "./evaluation.ts";
import {
  type Call,
  type Operator,
  type Operators,
  describe,
  errorAt,
  unary,
  unaryOrNull,
} from "./operator.ts";

export const TYPE_OPERATORS: Operators = {
  $type: unary((value) => (value === undefined ? "missing" : bsonTypeOf(value))),
  $isNumber: unary((value) => isNumber(value)),
  $subtype: unaryOrNull((value, call) => binaryOf(value, call).subtype),
  $binarySize: unaryOrNull((value, call, run) =>
    typeof value === "string" ? textSize(value, run) : binaryOf(value, call).bytes.length,
  ),
  $bsonSize: unaryOrNull((value, call, run) => {
    if (!isDocument(value)) throw call.needs("an object", value, 31_393);
    return bsonSize(run.weigh(value), run);
  }),
  $convert: convert,
  $toBool: converting({ type: "bool" }),
  $toInt: converting({ type: "int" }),
  $toLong: converting({ type: "long" }),
  $toDouble: converting({ type: "double" }),
  $toDecimal: converting({ type: "decimal" }),
  $toDate: converting({ type: "date" }),
  $toObjectId: converting({ type: "objectId" }),
  $toString: converting({ type: "string", format: "auto" }),
  $toUUID: converting({ type: "binData", subtype: UUID_SUBTYPE, format: "uuid" }),
};

/** BSON's types: their numbers, and the bytes of a value if they are always the same. */
const TYPES: ReadonlyMap<string, readonly [code: number, bytes?: number]> = new Map<
  string,
  [number, number?]
>([
  ["double", [1, 8]],
  ["string", [2]],
  ["object", [3]],
  ["array", [4]],
  ["binData", [5]],
  ["undefined", [6]],
  ["objectId", [7, 12]],
  ["bool", [8, 1]],
  ["date", [9, 8]],
  ["null", [10, 0]],
  ["regex", [11]],
  ["dbPointer", [12]],
  ["javascript", [13]],
  ["symbol", [14]],
  ["javascriptWithScope", [15]],
  ["int", [16, 4]],
  ["timestamp", [17, 8]],
  ["long", [18, 8]],
  ["decimal", [19, 16]],
  ["minKey", [-1, 0]],
  ["maxKey", [127, 0]],
]);

function binaryOf(value: DocumentValue, call: Call): Binary {
  const binary = binaryFrom(value);
  if (binary === undefined) throw call.needs("bytes", value);
  return binary;
}

function textSize(text: string, run: Evaluation): number {
  run.spend(text.length / 8);
  return utf8Length(text);
}

/** Source: bsonspec.org, version 1.1. */
function bsonSize(value: DocumentValue, run: Evaluation): number {
  if (typeof value === "string") return 5 + textSize(value, run);
  if (isArray(value) || isDocument(value)) {
    let size = 5;
    for (const [name, member] of isArray(value) ? value.entries() : entriesOf(value)) {
      run.spend(2);
      size += 2 + textSize(String(name), run) + bsonSize(member, run);
    }
    return size;
  }
  const size = TYPES.get(bsonTypeOf(value))![1] ?? binaryFrom(value)?.bytes.length;
  if (size !== undefined) return bsonTypeOf(value) === "binData" ? 5 + size : size;
  const { pattern, options } = toExact(value) as RegularExpression;
  return 2 + textSize(pattern, run) + options.length;
}

interface Target {
  readonly type: string;
  readonly subtype?: number | undefined;
  readonly format?: BinaryFormat | undefined;
  readonly isBigEndian?: boolean;
  readonly base?: number | undefined;
}

function converting(target: Target): Operator {
  return unaryOrNull(
    (value, call, run) => converted(value, target, call, run) ?? refuse(value, target, call),
  );
}

function refuse(value: DocumentValue, { type }: Target, call: Call): never {
  throw call.failed(
    `${describe(value)} cannot be converted to ${type}; use $convert with onError`,
    241,
  );
}

function convert(call: Call): Evaluator {
  const { input, to, onError, onNull, ...settings } = call.named(
    ["input", "to"],
    ["onError", "onNull", "format", "byteOrder", "base"],
  );
  call.compiler.addSteps(CONVERSION_STEPS);
  return (run) => {
    const [wanted, value] = [to(run), input(run)];
    const target = targetOf(wanted, call);
    const format = choice(settings.format?.(run), BINARY_FORMATS, call);
    const isBigEndian = choice(settings.byteOrder?.(run), ["little", "big"], call) === "big";
    const base = choice(settings.base?.(run), [2, 8, 10, 16], call);
    if (isNullish(value)) return onNull === undefined ? null : onNull(run);
    if (target === undefined) return null;
    const result = converted(value, { ...target, format, isBigEndian, base }, call, run);
    return result ?? (onError === undefined ? refuse(value, target, call) : onError(run));
  };
}

function choice<T extends string | number>(
  value: Value,
  known: readonly T[],
  call: Call,
): T | undefined {
  if (isNullish(value)) return undefined;
  const chosen = known.find((each) => each === (exactInt(value) ?? value));
  if (chosen === undefined) throw call.needs(`one of ${known.join(", ")}`, value);
  return chosen;
}

function targetOf(to: Value, call: Call): Target | undefined {
  const [written, subtype] = isDocument(to)
    ? [memberOf(to, "type"), memberOf(to, "subtype")]
    : [to];
  if (isNullish(written)) return undefined;
  const code = exactInt(written);
  const type = code === undefined ? written : [...TYPES].find(([, [each]]) => each === code)?.[0];
  if (typeof type !== "string" || !TYPES.has(type))
    throw call.needs("the name or number of a type as to", written, 2);
  return { type, subtype: subtype === undefined ? undefined : subtypeOf(subtype, call) };
}

function subtypeOf(value: DocumentValue, call: Call): number {
  const subtype = call.index(value);
  if (subtype > 255 || (subtype > 9 && subtype < 128))
    throw call.needs("a subtype of binary data", value, 4_341_107);
  return subtype;
}

/** What a conversion costs, in steps, unless it is one of texts, dates or decimals. */
const CONVERSION_STEPS = 16;

function converted(value: DocumentValue, target: Target, call: Call, run: Evaluation): Value {
  const { type } = target;
  if (type === "bool") return isTruthy(value);
  const binary = binaryFrom(value);
  const from = bsonTypeOf(value);
  checkPossible(from, target, call);
  if (from === "string" && type === "string") return value;
  const isSlow = ["string", "decimal", "date"].includes(from) || type === "decimal";
  run.spend(isSlow ? DECIMAL_STEPS : CONVERSION_STEPS);
  run.spend((typeof value === "string" ? value : (binary?.bytes ?? "")).length);
  if (binary !== undefined) return fromBinary(binary, target);
  return type === "string" ? asText(value, target, run) : CONVERSIONS.get(type)?.(value, target);
}

/** MongoDB 8.3 reads JSON, BSON and vectors in these. */
const UNSUPPORTED_CONVERSIONS = new Set([
  "string to array",
  "string to object",
  "binData to array",
  "array to binData",
  "object to binData",
  "binData to object",
]);

/** What `onError` does not catch. */
function checkPossible(from: BsonType, { type, format }: Target, call: Call): void {
  const pair = `${from} to ${type}`;
  if (format === undefined && (pair === "string to binData" || pair === "binData to string")) {
    throw call.failed(
      `a conversion from ${pair} has no format; give one, such as "base64"`,
      4_341_115,
    );
  }
  if (UNSUPPORTED_CONVERSIONS.has(pair)) {
    throw errorAt(
      "QUERY_UNSUPPORTED",
      call.at,
      `a conversion from ${pair} is not supported; do it in the program`,
      238,
    );
  }
}

function asText(value: DocumentValue, { base }: Target, run: Evaluation): Value {
  if (base !== undefined && isNumber(value))
    return exactInteger(value)?.toString(base).toUpperCase();
  if (isArray(value) || isDocument(value)) run.spend(bsonSize(run.weigh(value), run) * 4);
  return textOf(value);
}

function exactInteger(value: DocumentValue): bigint | number | undefined {
  return typeof value === "bigint" ? value : exactInt(value);
}

const CONVERSIONS: ReadonlyMap<string, (value: DocumentValue, target: Target) => Value> = new Map<
  string,
  (value: DocumentValue, target: Target) => Value
>([
  ["int", (value, { base }) => (isDate(value) ? undefined : exactInt(longOf(value, base)))],
  ["long", (value, { base }) => longOf(value, base)],
  ["double", (value, { base }) => inBase(value, base, doubleOf)],
  ["decimal", (value, { base }) => inBase(value, base, decimalFrom)],
  ["date", dateOf],
  ["objectId", objectIdOf],
  ["binData", toBinary],
]);

function inBase(
  value: DocumentValue,
  base: number | undefined,
  then: (value: DocumentValue) => Value,
): Value {
  const number = base !== undefined && typeof value === "string" ? longOf(value, base) : value;
  return number === undefined ? undefined : then(number);
}

function objectIdOf(value: DocumentValue): Value {
  if (value instanceof ObjectId) return value;
  return typeof value === "string" && /^[\da-f]{24}$/i.test(value)
    ? new ObjectId(value)
    : undefined;
}

function toBinary(value: DocumentValue, { subtype = 0, format, isBigEndian }: Target): Value {
  if (typeof value === "string") {
    const isMatched = (format === "uuid") === (subtype === UUID_SUBTYPE);
    return withSubtype(isMatched ? textToBytes(value, format!) : undefined, subtype);
  }
  if (!isNumber(value) || numberType(value) === "decimal") return undefined;
  const view = new DataView(new ArrayBuffer(isInt(value) ? 4 : 8));
  if (isInt(value)) view.setInt32(0, value, !isBigEndian);
  else if (typeof value === "bigint") view.setBigInt64(0, value, !isBigEndian);
  else view.setFloat64(0, toDouble(value), !isBigEndian);
  return withSubtype(new Uint8Array(view.buffer), subtype);
}

function withSubtype(bytes: Uint8Array | undefined, subtype: number): Value {
  if (bytes === undefined || subtype === 0) return bytes;
  return subtype === UUID_SUBTYPE && bytes.length === 16
    ? new UUID(bytes)
    : new Binary(bytes, subtype);
}

function fromBinary(binary: Binary, { type, subtype = 0, format, isBigEndian }: Target): Value {
  if (type === "string") return bytesToText(binary, format!);
  if (type === "binData")
    return subtype === binary.subtype ? withSubtype(binary.bytes, subtype) : undefined;
  return binary.bytes.length > 8
    ? undefined
    : readNumber(isBigEndian ? binary.bytes : binary.bytes.toReversed(), type);
}

/** @param bytes The highest first. */
function readNumber(bytes: Uint8Array, type: string): Value {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  if (type === "double" && length === 4) return asDouble(view.getFloat32(0));
  if (type === "double") return length === 8 ? asDouble(view.getFloat64(0)) : undefined;
  if (![1, 2, 4, 8].includes(length)) return undefined;
  const integer = BigInt.asIntN(
    8 * length,
    bytes.reduce((high, byte) => (high << 8n) | BigInt(byte), 0n),
  );
  if (type === "long") return integer;
  return type === "int" && length < 8 ? Number(integer) : undefined;
}
