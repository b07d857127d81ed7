/** The keywords about a value itself. As in the standard, one for numbers or texts holds for all other values. */
import { type DocumentValue, bsonTypeOf, compareValues, isDate } from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import {
  type NumberValue,
  isInt,
  isNumber,
  toDecimal,
  toDouble,
} from "../expression/arithmetic.ts";
import { decimalRemainder, isZero } from "../expression/decimal.ts";
import { showValue } from "../show-value.ts";
import { FORMATS, type SchemaPattern } from "./schema-pattern.ts";
import { type SchemaReader, badSchema } from "./schema-reader.ts";
import { type Keyword, Validation, withoutTurns, failure } from "./validation.ts";
import { ValueSet } from "./value-set.ts";

const NUMBERS = ["int", "long", "double", "decimal"];
const IN_BOTH = ["object", "array", "string", "null"];
const BSON_ONLY = ["bool", "binData", "objectId", "date", "regex", "timestamp", "minKey", "maxKey"];
/** MongoDB has these, and no document here does. */
const NOT_HELD = ["undefined", "dbPointer", "javascript", "symbol", "javascriptWithScope"];

const TYPES: Readonly<Record<"type" | "bsonType", ReadonlyMap<string, readonly string[]>>> = {
  type: new Map([
    ...IN_BOTH.map(itself),
    ["number", NUMBERS],
    ["boolean", ["bool"]],
    ["integer", ["int", "long"]],
  ]),
  bsonType: new Map([
    ...[...IN_BOTH, ...NUMBERS, ...BSON_ONLY, ...NOT_HELD].map(itself),
    ["number", NUMBERS],
  ]),
};

function itself(name: string): [string, readonly string[]] {
  return [name, [name]];
}

export function readType(schema: SchemaReader): void {
  const name = schema.peek("bsonType") === undefined ? "type" : "bsonType";
  const given = schema.take(name);
  if (given === undefined) return;
  const wanted = schema.names(name, typeof given === "string" ? [given] : given);
  const known = TYPES[name];
  if (!wanted.every((type) => known.has(type)))
    throw schema.wrong(name, `one or more of ${[...known.keys()].join(", ")}`, 2);
  const types = new Set(wanted.flatMap((type) => known.get(type)!));
  const takesWhole = wanted.includes("integer");
  schema.demand(
    name,
    `be of type ${wanted.join(" or ")}`,
    (value) => types.has(bsonTypeOf(value)) || (takesWhole && isNumber(value) && isWhole(value)),
  );
}

/** A plain number beyond 32 bits is stored as a double, so `integer` is about the value. */
function isWhole(value: NumberValue): boolean {
  return bsonTypeOf(value) === "decimal" ? isMultiple(value, 1) : Number.isInteger(toDouble(value));
}

export function readChoices(schema: SchemaReader): void {
  const constant = schema.take("const");
  if (constant !== undefined) demandOneOf(schema, "const", [constant], `be ${showValue(constant)}`);
  const choices = schema.list("enum");
  if (choices !== undefined)
    demandOneOf(schema, "enum", choices, `be one of ${showValue(choices)}`);
}

function demandOneOf(
  schema: SchemaReader,
  name: string,
  choices: readonly DocumentValue[],
  demand: string,
): void {
  if (choices.length === 0) throw schema.wrong(name, "a non-empty array of unique values");
  if (choices.every((choice) => typeof choice === "string")) {
    const texts = new Set<DocumentValue>(schema.names(name, choices));
    schema.demand(name, demand, (value) => texts.has(value));
    return;
  }
  const [set, building] = [new ValueSet(choices.length), new Validation()];
  if (!choices.every((choice) => withoutTurns(set.add(choice, building))))
    throw schema.wrong(name, "an array of unique values");
  const keyword = schema.keyword(name, demand);
  schema.node.deep.push(function* (value, validation) {
    return (yield* set.has(value, validation)) ? undefined : failure(keyword, value);
  });
}

export function readNumberLimits(schema: SchemaReader): void {
  readBound(schema, "minimum", "exclusiveMinimum", 1);
  readBound(schema, "maximum", "exclusiveMaximum", -1);
  const divisor = schema.takeIf("multipleOf", "a number", isNumber);
  if (divisor === undefined) return;
  const isFinite = toDecimal(divisor).toParts().kind === "finite";
  if (!isFinite || compareValues(divisor, 0) <= 0)
    throw schema.wrong("multipleOf", "a number greater than 0");
  const demand = `be a multiple of ${showValue(divisor)}`;
  schema.demand("multipleOf", demand, (value) => !isNumber(value) || isMultiple(value, divisor));
}

/** In decimal arithmetic, as MongoDB does it: 0.3 is a multiple of 0.1. */
function isMultiple(value: NumberValue, divisor: NumberValue): boolean {
  if (isInt(value) && isInt(divisor)) return value % divisor === 0;
  return isZero(decimalRemainder(toDecimal(value), toDecimal(divisor)).toParts());
}

/** The exclusive keyword is a flag beside the other in MongoDB, and a bound of its own in later drafts. */
function readBound(schema: SchemaReader, name: string, exclusiveName: string, side: 1 | -1): void {
  const demand = (keyword: string, isExclusive: boolean): void => {
    const bound = schema.takeIf(
      keyword,
      "a number or a date",
      (value) => isNumber(value) || isDate(value),
    );
    if (bound === undefined) return;
    const applies = isDate(bound) ? isDate : isNumber;
    const words = isExclusive ? ["less than", "greater than"] : ["at most", "at least"];
    const isBoundNaN = isNotANumber(bound);
    schema.demand(keyword, `be ${words[side > 0 ? 1 : 0]} ${showValue(bound)}`, (value) => {
      if (!applies(value)) return true;
      if (isNotANumber(value) !== isBoundNaN) return false;
      const order = compareValues(value, bound) * side;
      return isExclusive ? order > 0 : order >= 0;
    });
  };
  const isFlag = typeof schema.peek(exclusiveName) === "boolean";
  demand(name, isFlag && schema.peek(name) !== undefined && schema.take(exclusiveName) === true);
  if (!isFlag) demand(exclusiveName, true);
}

function isNotANumber(value: DocumentValue): boolean {
  return isNumber(value) && Number.isNaN(toDouble(value));
}

export function readTextLimits(schema: SchemaReader): void {
  readLength(schema, "minLength", 1);
  readLength(schema, "maxLength", -1);
  const [source, format] = [schema.text("pattern"), schema.text("format")];
  if (source !== undefined) {
    const keyword = schema.keyword(
      "pattern",
      format === undefined ? `match ${showValue(source)}` : `have the format ${format}`,
    );
    demandMatch(schema, keyword, schema.compilation.pattern(source, keyword.at));
  } else if (format !== undefined && schema.peek("allOf") === undefined) {
    // zod writes several patterns of one text into `allOf`; `format` then only names one of them.
    const keyword = schema.keyword("format", `have the format ${format}`);
    const known = FORMATS.get(format);
    if (known === undefined)
      throw badSchema(
        keyword.at,
        `unknown format ${showValue(format)}; add a "pattern" that defines it`,
      );
    demandMatch(schema, keyword, schema.compilation.pattern(known, keyword.at, "javascript"));
  }
}

function demandMatch(schema: SchemaReader, keyword: Keyword, pattern: SchemaPattern): void {
  schema.node.deep.push(function* (value, validation) {
    const holds = typeof value !== "string" || (yield* pattern.matches(value, validation));
    return holds ? undefined : failure(keyword, value);
  });
}

/** Lengths are in code points. A text has at most as many as units, and at least half as many, which mostly decides. */
function readLength(schema: SchemaReader, name: string, side: 1 | -1): void {
  const limit = schema.count(name);
  if (limit === undefined) return;
  const keyword = schema.keyword(
    name,
    `have ${side > 0 ? "at least" : "at most"} ${limit} characters`,
  );
  schema.node.deep.push(function* (value, validation) {
    if (typeof value !== "string") return undefined;
    const isClose = value.length >= limit && value.length <= 2 * limit;
    const length = isClose ? yield* countCodePoints(value, validation) : value.length;
    return (length - limit) * side >= 0 ? undefined : failure(keyword, value);
  });
}

const SLICE_UNITS = 65_536;

function* countCodePoints(text: string, validation: Validation): Steps<number> {
  let count = text.length;
  for (let from = 0; from < text.length; from += SLICE_UNITS) {
    const to = Math.min(text.length, from + SLICE_UNITS);
    for (let at = from; at < to; at++) if ((text.charCodeAt(at) & 0xfc00) === 0xdc00) count--;
    const pause = validation.spend((to - from) >> 6);
    if (pause !== undefined) yield pause;
  }
  return count;
}
