/** Operators that tell the type and size of a value, and convert it. */
import {
  type Binary,
  type BsonType,
  type DocumentValue,
  type RegularExpression,
  bsonTypeOf,
  entriesOf,
  isDate,
  isDocument,
  memberOf,
  toExact,
  utf8Length,
  withSubtype,
} from "@kvs/codec/internal";
import { asDouble, exactInt, isInt, isNumber, numberType, toDouble } from "./arithmetic.ts";
import {
  BINARY_FORMATS,
  type BinaryFormat,
  UUID_SUBTYPE,
  bytesToText,
  textToBytes,
} from "./binary-text.ts";
import {
  binaryFrom,
  dateOf,
  decimalFrom,
  doubleOf,
  longOf,
  objectIdFrom,
  textOf,
} from "./conversions.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
  isNullish,
  isTruthy,
} from "./evaluation.ts";
import { parseJson } from "./json.ts";
import {
  type Call,
  type Operator,
  type Operators,
  describe,
  unary,
  unaryOnShape,
  unaryOrNull,
} from "./operator.ts";
import { arrayToVector, vectorToArray } from "./vectors.ts";

export const TYPE_OPERATORS: Operators = {
  $type: unaryOnShape((value) => (value === undefined ? "missing" : bsonTypeOf(value))),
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
  $toArray: converting({ type: "array" }),
  $toObject: converting({ type: "object" }),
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
  if (binary === undefined) throw call.needs("binary data", value);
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
  return (call) => {
    const argument = call.list(1, 1, 50_723)[0]!;
    return (run) => {
      const value = argument(run);
      if (isNullish(value)) return null;
      return converted(value, target, call, run) ?? refuse(value, target, call);
    };
  };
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
    const [type, subtype] = typeOf(wanted, call);
    if (isNullish(value)) return onNull === undefined ? null : onNull(run);
    if (type === undefined) return null;
    const target = {
      type,
      subtype: subtype === undefined ? undefined : subtypeOf(subtype, call),
      format: choice(settings.format?.(run), BINARY_FORMATS, call, [4_341_114, 4_341_125]),
      isBigEndian:
        choice(settings.byteOrder?.(run), ["little", "big"], call, [9_130_001, 9_130_002]) ===
        "big",
      base: choice(settings.base?.(run), [2, 8, 10, 16], call),
    };
    const result = converted(value, target, call, run);
    return result ?? (onError === undefined ? refuse(value, target, call) : onError(run));
  };
}

function choice<T extends string | number>(
  value: Value,
  known: readonly T[],
  call: Call,
  mongoCodes: readonly [noText?: number, unknown?: number] = [],
): T | undefined {
  if (isNullish(value)) return undefined;
  const chosen = known.find((each) => each === (exactInt(value) ?? value));
  if (chosen !== undefined) return chosen;
  throw call.needs(
    `one of ${known.join(", ")}`,
    value,
    mongoCodes[typeof value === "string" ? 1 : 0],
  );
}

function typeOf(to: Value, call: Call): [type?: string, subtype?: Value] {
  if (isNullish(to)) return [];
  const [written, subtype] = isDocument(to)
    ? [memberOf(to, "type"), memberOf(to, "subtype")]
    : [to];
  const code = exactInt(written);
  const type = code === undefined ? written : [...TYPES].find(([, [each]]) => each === code)?.[0];
  if (typeof type === "string" && TYPES.has(type)) return [type, subtype];
  throw call.needs(
    'a type name or type number for "to"',
    written,
    typeof written === "string" ? 2 : 9,
  );
}

function subtypeOf(value: DocumentValue, call: Call): number {
  const subtype = call.index(value, [4_341_108, 4_341_106, 4_341_107]);
  if (subtype > 255 || (subtype > 9 && subtype < 128))
    throw call.needs("a valid binary subtype (0 to 9, or 128 to 255)", value, 4_341_107);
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
  run.spend(stepsOf(value, from, type));
  if (binary !== undefined) return fromBinary(binary, target);
  return type === "string" ? asText(value, target, run) : CONVERSIONS.get(type)?.(value, target);
}

function stepsOf(value: DocumentValue, from: BsonType, type: string): number {
  const isSlow = ["string", "decimal", "date"].includes(from) || type === "decimal";
  const { length } =
    typeof value === "string" || isArray(value) ? value : (binaryFrom(value)?.bytes ?? "");
  const each = type === "array" || type === "object" ? 8 : 1;
  return (isSlow ? DECIMAL_STEPS : CONVERSION_STEPS) + length * each;
}

/** What `onError` does not catch. */
function checkPossible(from: BsonType, { type, format }: Target, call: Call): void {
  const pair = `${from} to ${type}`;
  if (format === undefined && (pair === "string to binData" || pair === "binData to string")) {
    throw call.failed(`a conversion from ${pair} requires a "format", such as "base64"`, 4_341_115);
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
  ["objectId", objectIdFrom],
  ["array", (value) => fromJson(value, isArray)],
  ["object", (value) => fromJson(value, isDocument)],
  ["binData", toBinary],
]);

function fromJson(value: DocumentValue, isWanted: (parsed: Value) => boolean): Value {
  const parsed = typeof value === "string" ? parseJson(value) : undefined;
  return isWanted(parsed) ? parsed : undefined;
}

function inBase(
  value: DocumentValue,
  base: number | undefined,
  then: (value: DocumentValue) => Value,
): Value {
  const number = base !== undefined && typeof value === "string" ? longOf(value, base) : value;
  return number === undefined ? undefined : then(number);
}

function toBinary(value: DocumentValue, { subtype = 0, format, isBigEndian }: Target): Value {
  if (typeof value === "string") {
    const isMatched = (format === "uuid") === (subtype === UUID_SUBTYPE);
    return withSubtype(isMatched ? textToBytes(value, format!) : undefined, subtype);
  }
  if (isArray(value)) return arrayToVector(value, isBigEndian);
  if (!isNumber(value) || numberType(value) === "decimal") return undefined;
  const view = new DataView(new ArrayBuffer(isInt(value) ? 4 : 8));
  if (isInt(value)) view.setInt32(0, value, !isBigEndian);
  else if (typeof value === "bigint") view.setBigInt64(0, value, !isBigEndian);
  else view.setFloat64(0, toDouble(value), !isBigEndian);
  return withSubtype(new Uint8Array(view.buffer), subtype);
}

function fromBinary(binary: Binary, { type, subtype = 0, format, isBigEndian }: Target): Value {
  if (type === "string") return bytesToText(binary, format!);
  if (type === "array") return vectorToArray(binary, isBigEndian);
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
