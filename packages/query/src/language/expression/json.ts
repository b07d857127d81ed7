/** The operators of Extended JSON, and values from JSON texts. @kvs/codec has the formats; here are MongoDB's rules for expressions. */
import {
  type BsonType,
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  JsonParser,
  type JsonRules,
  RegularExpression,
  type ScalarReaders,
  type ScalarWriters,
  UUID,
  bsonTypeOf,
  documentOf,
  entriesOf,
  isDocument,
  isTypeWrapperName,
  unwrapValue,
  wrapValue,
  wrappedLong,
} from "@kvs/codec/internal";
import { asDouble, checkedLong, exactLong, intOrLong } from "./arithmetic.ts";
import { textToBytes } from "./binary-text.ts";
import { dateOf, decimalFrom, doubleOf, longOf, textOf } from "./conversions.ts";
import { DECIMAL_STEPS, type Evaluation, type Value, isArray } from "./evaluation.ts";
import { type Operators } from "./operator.ts";

export const JSON_OPERATORS: Operators = {
  $serializeEJSON: (call) => {
    // Every value has such a form, so `onError` never applies.
    const { input, relaxed } = call.named(["input"], ["relaxed", "onError"]);
    return (run) => {
      const isRelaxed = relaxed === undefined || relaxed(run);
      if (typeof isRelaxed !== "boolean") throw call.needs('a boolean for "relaxed"', isRelaxed, 2);
      return serialized(run.weigh(input(run) ?? null), isRelaxed, run);
    };
  },
  $deserializeEJSON: (call) => {
    const { input, onError } = call.named(["input"], ["onError"]);
    return (run) => {
      const value = deserialized(run.weigh(input(run) ?? null), run);
      if (value !== undefined) return value;
      if (onError === undefined)
        throw call.failed(
          'the input is not valid Extended JSON; set "onError" to handle such input',
          241,
        );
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
  const wrapper = wrapValue(value, isRelaxed, WRITERS);
  if (wrapper === undefined) return value;
  run.spend(DECIMAL_STEPS / 4);
  return wrapper;
}

/** As `$toString` prints. */
const WRITERS: ScalarWriters = {
  double: (value) => textOf(asDouble(value))!,
  date: (value) => textOf(value),
  subtype: (value) => value.toString(16),
};

const JSON_TYPES: ReadonlySet<BsonType> = new Set([
  "null",
  "bool",
  "string",
  "int",
  "long",
  "double",
]);

/** The type wrappers of types that KVS lacks. */
const ABSENT_TYPES: ReadonlySet<string> = new Set(["$code", "$symbol", "$dbPointer", "$undefined"]);

/** `undefined` if the value is no Extended JSON. */
function deserialized(value: DocumentValue, run: Evaluation): Value {
  if (isArray(value)) {
    const elements = value.map((each) => deserialized(each, run));
    return elements.includes(undefined) ? undefined : (elements as DocumentValue[]);
  }
  if (!isDocument(value)) return JSON_TYPES.has(bsonTypeOf(value)) ? value : undefined;
  const entries = entriesOf(value);
  if (entries.some(([name]) => isTypeWrapperName(name) || ABSENT_TYPES.has(name))) {
    const [name, wrapped] = entries[0]!;
    run.spend(DECIMAL_STEPS);
    return entries.length === 1 ? unwrapValue(name, wrapped, readersFor(run)) : undefined;
  }
  const members = entries.map(([name, each]) => [name, deserialized(each, run)] as const);
  return members.some(([, each]) => each === undefined)
    ? undefined
    : documentOf(members as [string, DocumentValue][]);
}

/** As `$convert` reads. */
function readersFor(run: Evaluation): ScalarReaders {
  return {
    int: longOf,
    long: longOf,
    double: doubleOf,
    decimal: decimalFrom,
    date: (content) => {
      if (typeof content === "string") return dateOf(content);
      const ms = wrappedLong(content);
      return typeof ms === "string" ? dateOf(longOf(ms) ?? null) : undefined;
    },
    bytes: (text) => {
      run.spend(text.length);
      return textToBytes(text, "base64");
    },
    uuid: (text) => (textToBytes(text, "uuid") === undefined ? undefined : new UUID(text)),
    regularExpression: (pattern, options) =>
      !pattern.includes("\0") && /^[ilmsux]{0,6}$/.test(options)
        ? new RegularExpression(pattern, options)
        : undefined,
    integer: (value) => Number(exactLong(value)),
  };
}

/** The value of a JSON text; `undefined` if the text is no JSON, or none that a document can hold. */
export function parseJson(text: string): Value {
  try {
    return new JsonParser(text, JSON_RULES).parse();
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

const JSON_RULES: JsonRules = {
  depthMax: DOCUMENT_DEPTH_MAX,
  number: (source) => {
    const long = /^-?\d{1,19}$/.test(source) ? checkedLong(BigInt(source)) : undefined;
    if (long !== undefined) return intOrLong(long);
    if (!Number.isFinite(Number(source))) throw new SyntaxError("a number is too large");
    return asDouble(Number(source));
  },
  checkText: (text, isName) => {
    if (!text.isWellFormed() || (isName && text.includes("\0")))
      throw new SyntaxError("a string contains characters that cannot be stored");
  },
};
