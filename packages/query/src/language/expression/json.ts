/** Values from JSON, and to and from Extended JSON. Source: RFC 8259; MongoDB's specification "Extended JSON", version 2. */
import {
  type BsonType,
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  MaxKey,
  MinKey,
  RegularExpression,
  Timestamp,
  bsonTypeOf,
  documentOf,
  encodeBase64,
  entriesOf,
  isDocument,
  memberOf,
  toExact,
} from "@kvs/codec";
import {
  type NumberValue,
  asDouble,
  checkedLong,
  exactInt,
  exactLong,
  intOrLong,
  toDouble,
} from "./arithmetic.ts";
import { UUID_SUBTYPE, textToBytes, withSubtype } from "./binary-text.ts";
import {
  binaryFrom,
  dateOf,
  decimalFrom,
  doubleOf,
  longOf,
  objectIdFrom,
  textOf,
} from "./conversions.ts";
import { DECIMAL_STEPS, type Evaluation, type Value, isArray } from "./evaluation.ts";
import { type Operators } from "./operator.ts";

export const JSON_OPERATORS: Operators = {
  $serializeEJSON: (call) => {
    // Every value has such a form, so `onError` never applies.
    const { input, relaxed } = call.named(["input"], ["relaxed", "onError"]);
    return (run) => {
      const isRelaxed = relaxed === undefined || relaxed(run);
      if (typeof isRelaxed !== "boolean") throw call.needs("a boolean as relaxed", isRelaxed, 2);
      return serialized(run.weigh(input(run) ?? null), isRelaxed, run);
    };
  },
  $deserializeEJSON: (call) => {
    const { input, onError } = call.named(["input"], ["onError"]);
    return (run) => {
      const value = deserialized(run.weigh(input(run) ?? null), run);
      if (value !== undefined) return value;
      if (onError === undefined)
        throw call.failed("the input is no Extended JSON; give onError", 241);
      return onError(run);
    };
  },
};

function serialized(value: DocumentValue, isRelaxed: boolean, run: Evaluation): DocumentValue {
  if (isArray(value)) return value.map((each) => serialized(each, isRelaxed, run));
  if (isDocument(value))
    return documentOf(
      entriesOf(value).map(([name, each]) => [name, serialized(each, isRelaxed, run)]),
    );
  const wrap = WRAPPERS[bsonTypeOf(value)];
  if (wrap === undefined) return value;
  run.spend(DECIMAL_STEPS / 4);
  return wrap(value as never, isRelaxed);
}

const WRAPPERS: Partial<Record<BsonType, (value: never, isRelaxed: boolean) => DocumentValue>> = {
  int: (value: number, isRelaxed) => (isRelaxed ? value : { $numberInt: String(value) }),
  long: (value: bigint, isRelaxed) => (isRelaxed ? value : { $numberLong: String(value) }),
  double: (value: NumberValue, isRelaxed) =>
    isRelaxed && Number.isFinite(toDouble(value)) ? value : { $numberDouble: textOf(value)! },
  decimal: (value) => ({ $numberDecimal: textOf(value)! }),
  objectId: (value) => ({ $oid: textOf(value)! }),
  date: (value: Date, isRelaxed) => ({
    $date: (isRelaxed && value.getTime() >= 0 ? textOf(value) : undefined) ?? {
      $numberLong: String(value.getTime()),
    },
  }),
  binData: (value) => {
    const { bytes, subtype } = binaryFrom(value)!;
    return { $binary: { base64: encodeBase64(bytes), subType: subtype.toString(16) } };
  },
  regex: (value) => {
    const { pattern, options } = toExact(value) as RegularExpression;
    return { $regularExpression: { pattern, options } };
  },
  timestamp: ({ t, i }: Timestamp) => ({ $timestamp: { t: BigInt(t), i: BigInt(i) } }),
  minKey: () => ({ $minKey: 1 }),
  maxKey: () => ({ $maxKey: 1 }),
};

const JSON_TYPES: ReadonlySet<BsonType> = new Set([
  "null",
  "bool",
  "string",
  "int",
  "long",
  "double",
]);

/** `undefined` if the value is no Extended JSON. */
function deserialized(value: DocumentValue, run: Evaluation): Value {
  if (isArray(value)) {
    const elements = value.map((each) => deserialized(each, run));
    return elements.includes(undefined) ? undefined : (elements as DocumentValue[]);
  }
  if (!isDocument(value)) return JSON_TYPES.has(bsonTypeOf(value)) ? value : undefined;
  const entries = entriesOf(value);
  if (entries.some(([name]) => READERS.has(name))) {
    const [name, wrapped] = entries[0]!;
    run.spend(DECIMAL_STEPS);
    return entries.length === 1 ? READERS.get(name)!(wrapped, run) : undefined;
  }
  const members = entries.map(([name, each]) => [name, deserialized(each, run)] as const);
  return members.some(([, each]) => each === undefined)
    ? undefined
    : documentOf(members as [string, DocumentValue][]);
}

type Reader = (wrapped: DocumentValue, run: Evaluation) => Value;

function ofText(read: (text: string) => Value): Reader {
  return (wrapped) => (typeof wrapped === "string" ? read(wrapped) : undefined);
}

/** For an object of exactly these members. */
function ofMembers(
  names: readonly string[],
  read: (values: Value[], run: Evaluation) => Value,
): Reader {
  return (wrapped, run) =>
    isDocument(wrapped) && entriesOf(wrapped).length === names.length
      ? read(
          names.map((name) => memberOf(wrapped, name)),
          run,
        )
      : undefined;
}

const readLong = ofText(longOf);
const readMs = ofMembers(["$numberLong"], ([text = null], run) =>
  dateOf(readLong(text, run) ?? null),
);

const READERS: ReadonlyMap<string, Reader> = new Map(
  Object.entries<Reader>({
    $numberInt: ofText((text) => exactInt(longOf(text))),
    $numberLong: readLong,
    $numberDouble: ofText(doubleOf),
    $numberDecimal: ofText(decimalFrom),
    $oid: ofText(objectIdFrom),
    $uuid: ofText((text) => withSubtype(textToBytes(text, "uuid"), UUID_SUBTYPE)),
    $date: (wrapped, run) => (typeof wrapped === "string" ? dateOf(wrapped) : readMs(wrapped, run)),
    $binary: ofMembers(["base64", "subType"], ([text, subtype], run) => {
      if (
        typeof text !== "string" ||
        typeof subtype !== "string" ||
        !/^[\da-f]{1,2}$/i.test(subtype)
      )
        return undefined;
      run.spend(text.length);
      return withSubtype(textToBytes(text, "base64"), Number.parseInt(subtype, 16));
    }),
    $regularExpression: ofMembers(["pattern", "options"], ([pattern, options]) =>
      typeof pattern === "string" &&
      !pattern.includes("\0") &&
      typeof options === "string" &&
      /^[ilmsux]{0,6}$/.test(options)
        ? new RegularExpression(pattern, options)
        : undefined,
    ),
    $timestamp: ofMembers(["t", "i"], (values) => {
      const [t, i] = values.map((each) => Number(exactLong(each)));
      return t! >>> 0 === t && i! >>> 0 === i ? new Timestamp(t, i) : undefined;
    }),
    $minKey: (wrapped) => (exactInt(wrapped) === 1 ? new MinKey() : undefined),
    $maxKey: (wrapped) => (exactInt(wrapped) === 1 ? new MaxKey() : undefined),
    // Types that KVS lacks.
    ...Object.fromEntries(
      ["$code", "$symbol", "$dbPointer", "$undefined"].map((name) => [name, () => undefined]),
    ),
  }),
);

/** A text, a number or a mark of JSON that has been checked. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s"[\]{},:]+|[[\]{}]/g;

/**
 * `JSON.parse` alone would lose the digits of longs, the difference of 2 and 2.0, and the order of names that are numbers.
 *
 * @returns `undefined` if the text is no JSON, or none that a document can hold.
 */
export function parseJson(text: string): Value {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  const tokens = text.match(TOKEN)!.values();
  return valueFrom(tokens.next().value!, tokens, 0);
}

function valueFrom(token: string, rest: Iterator<string, undefined>, depth: number): Value {
  if (token !== "[" && token !== "{") return leafOf(token);
  if (depth >= DOCUMENT_DEPTH_MAX) return undefined;
  const parts: DocumentValue[] = [];
  for (let next = rest.next().value!; next !== "]" && next !== "}"; next = rest.next().value!) {
    const part = valueFrom(next, rest, depth + 1);
    if (part === undefined) return undefined;
    parts.push(part);
  }
  if (token === "[") return parts;
  const members = new Map<string, DocumentValue>();
  for (let at = 0; at < parts.length; at += 2) members.set(parts[at] as string, parts[at + 1]!);
  return [...members.keys()].some((name) => name.includes("\0"))
    ? undefined
    : documentOf([...members]);
}

function leafOf(token: string): Value {
  const long = /^-?\d{1,19}$/.test(token) ? checkedLong(BigInt(token)) : undefined;
  if (long !== undefined) return intOrLong(long);
  const value = JSON.parse(token) as string | number | boolean | null;
  if (typeof value === "number") return Number.isFinite(value) ? asDouble(value) : undefined;
  return typeof value === "string" && !value.isWellFormed() ? undefined : value;
}
