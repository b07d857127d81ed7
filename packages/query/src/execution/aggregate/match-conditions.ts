/** Splits the filter of a `$match`, before it is parsed, into conditions that rewrite-stages.ts can move one by one. */
import {
  type AnyDocument,
  type DocumentValue,
  bsonTypeOf,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { isArray } from "../../language/expression/evaluation.ts";

/** One member of a filter: a path or an operator, and its operand. */
export type Condition = readonly [name: string, operand: DocumentValue];

/**
 * The way in which a path is read. A `comparison` is a filter that cannot tell apart two equal values, nor null and a
 * missing value. `$type` and `$exists` can, so they count as `filter`.
 */
export type Reader = "comparison" | "filter" | "sort";

/**
 * Translates a path in a stage's output to the path to read in its input. Returns `undefined` if there is no such path.
 */
export type PathMap = (path: string, reader: Reader) => string | undefined;

/**
 * A filter with more conditions than this is not split, because its parts could exceed the limit of `$expr`s in one
 * filter.
 */
const CONDITIONS_MAX = 64;

/** Operators of expressions that give the same answer each time, and no error for any value. */
const HARMLESS = new Set("$eq $ne $gt $gte $lt $lte $cmp $and $or $not $ifNull".split(" "));
const COMPARISONS = new Set("$eq $gt $gte $lt $lte".split(" "));
/** The types of values that a filter may treat as a pattern or an operator, or compare with values of every type. */
const SPECIAL_TYPES = new Set("regex object array minKey maxKey".split(" "));
/** Matches every variable except `$$ROOT` and `$$CURRENT`, which hold the document. */
const VARIABLE = /^\$\$(?!ROOT\b|CURRENT\b)/u;

/** The conditions that all have to hold, in their order. */
export function conditionsIn(filter: AnyDocument): Condition[] {
  const conditions = entriesOf(filter).flatMap(split);
  return conditions.length > CONDITIONS_MAX ? [["$and", [filter]]] : conditions;
}

function split([name, operand]: Condition): Condition[] {
  if (name === "$and" && isFilterList(operand))
    return operand.flatMap((filter) => entriesOf(filter).flatMap(split));
  const [only, other] = name === "$expr" ? entriesIn(operand) : [];
  if (only?.[0] !== "$and" || other !== undefined || !isArray(only[1])) return [[name, operand]];
  return only[1].flatMap((part) => split(["$expr", part]));
}

/** The filter that tests these conditions in their order. */
export function filterOfAll(conditions: readonly Condition[]): AnyDocument {
  const hasRepeats = new Set(conditions.map(([name]) => name)).size < conditions.length;
  return hasRepeats
    ? { $and: conditions.map((condition) => documentOf([condition])) }
    : documentOf(conditions);
}

/**
 * Rewrites a condition so that it reads the paths that `map` gives.
 *
 * @returns `undefined` if a path has no counterpart, and for a condition that has to stay where it is: one that can fail,
 *   is random, or reads the document as a whole.
 */
export function withPaths([name, operand]: Condition, map: PathMap): Condition | undefined {
  if (name === "$comment") return [name, operand];
  if (!name.startsWith("$")) {
    const path = map(name, isComparison(operand) ? "comparison" : "filter");
    return path === undefined ? undefined : [path, operand];
  }
  let mapped: DocumentValue | undefined;
  if (name === "$expr") mapped = expressionWith(operand, map);
  else if (/^\$(?:and|or|nor)$/u.test(name) && isFilterList(operand))
    mapped = mapAll(operand, (filter) => filterWith(filter, map));
  return mapped === undefined ? undefined : [name, mapped];
}

function isComparison(operand: DocumentValue): boolean {
  if (!isDocument(operand)) return isPlainValue(operand);
  return entriesOf(operand).every(([name, given]) =>
    name === "$in" && isArray(given)
      ? given.every(isPlainValue)
      : COMPARISONS.has(name) && isPlainValue(given),
  );
}

function isPlainValue(value: DocumentValue): boolean {
  return !SPECIAL_TYPES.has(bsonTypeOf(value));
}

function filterWith(filter: AnyDocument, map: PathMap): AnyDocument | undefined {
  const conditions = mapAll(entriesOf(filter), (condition) => withPaths(condition, map));
  return conditions && filterOfAll(conditions);
}

function expressionWith(expression: DocumentValue, map: PathMap): DocumentValue | undefined {
  if (isArray(expression)) return mapAll(expression, (each) => expressionWith(each, map));
  if (isDocument(expression)) return callWith(expression, map);
  if (typeof expression !== "string" || !expression.startsWith("$")) return expression;
  if (expression.startsWith("$$")) return VARIABLE.test(expression) ? expression : undefined;
  const path = map(expression.slice(1), "filter");
  return path === undefined ? undefined : `$${path}`;
}

function callWith(call: AnyDocument, map: PathMap): DocumentValue | undefined {
  const [only, other] = entriesOf(call);
  if (only === undefined || other !== undefined) return undefined;
  const [name, operand] = only;
  if (name === "$literal") return call;
  // `$in` fails unless its second argument is an array.
  const isHarmless =
    HARMLESS.has(name) || (name === "$in" && isArray(operand) && isArray(operand[1]));
  const mapped = isHarmless ? expressionWith(operand, map) : undefined;
  return mapped === undefined ? undefined : documentOf([[name, mapped]]);
}

function isFilterList(operand: DocumentValue): operand is readonly AnyDocument[] {
  return isArray(operand) && operand.length > 0 && operand.every((each) => isDocument(each));
}

/** Maps every item. Returns `undefined` as soon as `map` does. */
export function mapAll<T, R>(
  items: readonly T[],
  map: (item: T) => R | undefined,
): R[] | undefined {
  const results: R[] = [];
  for (const item of items) {
    const result = map(item);
    if (result === undefined) return undefined;
    results.push(result);
  }
  return results;
}
