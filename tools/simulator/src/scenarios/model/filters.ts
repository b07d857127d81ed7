/** Filters as data: a plain matcher for the operators that the model uses, and a generator whose operands are stored values. */
import { type Random, pick, shuffle } from "@kvs/env/internal";
import { drawSome } from "../documents/workloads/collections.ts";
import type { Draw, Index } from "./feature.ts";
import { isInRegion } from "./regions.ts";
import {
  type Doc,
  type Fields,
  compare,
  elementsAt,
  isFields,
  numberOf,
  rankOf,
  valuesAt,
} from "./values.ts";

export function matches(filter: Fields, document: unknown, isCaseless = false): boolean {
  const holds = (part: Fields): boolean => matches(part, document, isCaseless);
  return Object.entries(filter).every(([name, operand]) => {
    if (name === "$and") return (operand as Fields[]).every(holds);
    if (name === "$or") return (operand as Fields[]).some(holds);
    if (name === "$nor") return !(operand as Fields[]).some(holds);
    if (name === "$expr") return holdsExpression(operand as Fields, document as Fields);
    if (name === "$text") return hasText(operand as Fields, document as Fields);
    return passes(operand, valuesAt(document, name), isCaseless);
  });
}

const ORDERS: Readonly<Record<string, (order: number) => boolean>> = {
  $eq: (order) => order === 0,
  $gt: (order) => order > 0,
  $gte: (order) => order >= 0,
  $lt: (order) => order < 0,
  $lte: (order) => order <= 0,
};

type Test = (operand: never, values: unknown[], isCaseless: boolean) => boolean;

const TESTS: Readonly<Record<string, Test>> = {
  $ne: (operand, ...rest) => !passes({ $eq: operand }, ...rest),
  $in: (list: unknown[], ...rest) => list.some((each) => passes({ $eq: each }, ...rest)),
  $nin: (list: unknown[], ...rest) => !passes({ $in: list }, ...rest),
  $all: (list: unknown[], ...rest) => list.every((each) => passes({ $eq: each }, ...rest)),
  $not: (operand, ...rest) => !passes(operand, ...rest),
  $exists: (wanted: boolean, values) => values.some((each) => each !== undefined) === wanted,
  $size: (size: number, values) => values.some((it) => Array.isArray(it) && it.length === size),
  $regex: (pattern: string, values) =>
    values.flat().some((each) => typeof each === "string" && new RegExp(pattern, "u").test(each)),
  $elemMatch: (operand, values, isCaseless) =>
    values.some(
      (list) => Array.isArray(list) && list.some((it) => passes(operand, [it], isCaseless)),
    ),
  $geoWithin: (region: Fields, values) => values.some((each) => isInRegion(each, "within", region)),
  $geoIntersects: (region: Fields, values) =>
    values.some((each) => isInRegion(each, "intersects", region)),
};

/** Whether the values at a path pass a condition: operators, or a value that one of them must equal. */
function passes(condition: unknown, values: unknown[], isCaseless: boolean): boolean {
  const isOperators = isFields(condition) && Object.keys(condition)[0]?.startsWith("$") === true;
  return Object.entries(isOperators ? condition : { $eq: condition }).every(([name, operand]) => {
    const holds = ORDERS[name];
    if (holds === undefined) return TESTS[name]!(operand as never, values, isCaseless);
    const fits = (value: unknown): boolean =>
      rankOf(value) === rankOf(operand) && holds(compare(value, operand, isCaseless));
    return values.some((value) => fits(value) || (Array.isArray(value) && value.some(fits)));
  });
}

/** A comparison of a top-level field with a number. Unlike that of a filter, it compares across types. */
function holdsExpression(expression: Fields, document: Fields): boolean {
  const [name, [path, operand]] = Object.entries(expression)[0] as [string, [string, number]];
  return ORDERS[name]!(compare(document[path.slice(1)], operand));
}

/** Words and excluded words, in the field `text`. */
function hasText({ $search }: Fields, { text = "" }: Fields): boolean {
  const words = (text as string).toLowerCase().split(" ");
  const terms = ($search as string).split(" ");
  const isExcluded = terms.some((term) => term.startsWith("-") && words.includes(term.slice(1)));
  return !isExcluded && terms.some((term) => words.includes(term));
}

/** A filter of up to three conditions, without the scope of the subject. A lone equality, which has a fast path, is frequent. */
export function drawFilter(draw: Draw): Fields {
  const { random, setup, filter } = draw;
  if (filter !== undefined) return filter;
  const one = (): Fields => drawCondition(draw);
  return pick<() => Fields>(random, [
    () => ({}),
    () => drawEquality(draw),
    one,
    one,
    one,
    () => ({ ...drawEquality(draw), ...one() }),
    () => ({ ...one(), ...one() }),
    () => ({ $and: [one(), one()] }),
    () => ({ $or: drawSome(random, 3, one) }),
    () => ({ ...one(), [pick(random, ["$or", "$nor"])]: [one(), one()] }),
    () =>
      setup.indexes.length === 0 ? one() : drawFilterAcross(draw, pick(random, setup.indexes)),
  ])();
}

/** Mostly none, for a request that has a condition of its own. */
export function drawSomeFilter(draw: Draw): Fields {
  return draw.random.chance(0.6) ? {} : drawFilter(draw);
}

/** A filter that an index can decide in part: it joins conditions on the index's paths with conditions on others. */
export function drawFilterAcross(draw: Draw, { fields }: Index): Fields {
  const { random } = draw;
  const paths = Map.groupBy(pathsOf(draw), (path) => Object.keys(fields).includes(path));
  const on = (isHeld: boolean): Fields =>
    drawConditionAt(draw, pick(random, paths.get(isHeld) ?? paths.get(!isHeld)!));
  const both = (): Fields[] => shuffle(random, [on(true), on(false)]);
  return pick<() => Fields>(random, [
    () => ({ $or: both() }),
    () => ({ $or: both() }),
    () => ({ $nor: both() }),
    () => ({ $and: both() }),
    () => ({ $or: [on(true), { $and: both() }] }),
    () => ({ ...on(true), $or: both() }),
  ])();
}

/** An equality or a list at one path. Indexes and live queries look such values up, and test other conditions. */
export function drawLookup(draw: Draw, path: string = drawPath(draw)): Fields {
  return {
    [path]: draw.random.chance(0.4) ? drawOperand(draw, path) : { $in: drawList(draw, path, 3) },
  };
}

export function pathsOf({ setup }: Draw): string[] {
  return setup.features.flatMap(({ paths = [] }) => paths);
}

export function drawPath(draw: Draw): string {
  return pick(draw.random, pathsOf(draw));
}

function drawEquality(draw: Draw): Fields {
  const path = drawPath(draw);
  return { [path]: drawOperand(draw, path) };
}

function drawCondition(draw: Draw): Fields {
  const { random, setup } = draw;
  const special = setup.features.flatMap(({ conditions = [] }) => conditions);
  if (special.length > 0 && random.chance(0.25)) return pick(random, special)(draw);
  return (random.chance(0.1) ? drawGap : drawConditionAt)(draw, drawPath(draw));
}

/** The listed values on each side of a gap. Series buckets ignore a list of more than 64. */
const GAP_SIDE_VALUES_MAX = 24;

/**
 * A filter that separates one or two stored values from those below and above them. It matches
 * either the two sides or only the gap. A summary whose ends lie on both sides therefore says
 * nothing about the values between them, however the engine has grouped the documents.
 */
export function drawGap(draw: Draw, path: string): Fields {
  const { random, documents } = draw;
  const rank = rankOf(drawBound(draw, path));
  const values = documents
    .flatMap((document) => elementsAt(document, path))
    .filter((value) => rankOf(value) === rank)
    .toSorted(compare)
    .filter((value, at, sorted) => at === 0 || compare(sorted[at - 1], value) !== 0);
  if (values.length < 3) return drawConditionAt(draw, path);
  const from = 1 + random.below(values.length - 2);
  const to = Math.min(from + 1 + random.below(2), values.length - 1);
  // A missing value or another type in a list keeps some summaries from deciding.
  const strangers = random.chance(0.25) ? [pick(random, [absentAt(path), 1, "x"])] : [];
  const gap = [...values.slice(from, to), ...strangers];
  const sides = [
    ...values.slice(0, from).slice(-GAP_SIDE_VALUES_MAX),
    ...values.slice(to, to + GAP_SIDE_VALUES_MAX),
    ...strangers,
  ];
  const range = { $gte: values[from], $lte: values[to - 1] };
  const outside = [{ [path]: { $lt: range.$gte } }, { [path]: { $gt: range.$lte } }];
  return pick<Fields>(random, [
    { [path]: { $in: sides } },
    { [path]: { $nin: sides } },
    { [path]: { [pick(random, ["$in", "$nin"])]: gap } },
    { [path]: pick(random, [{ $ne: gap[0] }, range, { $not: range }]) },
    { [pick(random, ["$or", "$or", "$nor"])]: outside },
  ]);
}

export function drawConditionAt(draw: Draw, path: string): Fields {
  const { random } = draw;
  const value = (): unknown => drawOperand(draw, path);
  const bound = (): unknown => drawBound(draw, path);
  const range = (): Fields => {
    const [low, high] = [bound(), bound()].toSorted(compare);
    return { [pick(random, ["$gt", "$gte"])]: low, [pick(random, ["$lt", "$lte"])]: high };
  };
  const comparison = (): Fields => ({ [pick(random, ["$gt", "$gte", "$lt", "$lte"])]: bound() });
  const condition = pick<() => unknown>(random, [
    value,
    comparison,
    comparison,
    comparison,
    range,
    range,
    () => ({ $in: drawList(draw, path, 5) }),
    () => ({ $in: drawList(draw, path, 5) }),
    () => ({ $ne: value() }),
    () => pick(random, [{ $nin: drawList(draw, path, 3) }, { $not: comparison() }]),
    () => ({ $exists: random.chance(0.7) }),
  ])();
  return { [path]: condition };
}

/** Operands, often with one of another type among them. Null and arrays match by other rules than the rest of a list. */
function drawList(draw: Draw, path: string, most: number): unknown[] {
  const { random } = draw;
  const list = drawSome(random, most, () => drawOperand(draw, path));
  if (random.chance(0.55)) return list;
  const stranger = pick<unknown>(random, [
    absentAt(path),
    absentAt(path),
    absentAt(path),
    [list[0]],
    [],
    1,
    "x",
  ]);
  return list.toSpliced(random.below(list.length + 1), 0, stranger);
}

/** The operand for a missing value. What null matches behind an array is a matter of the language, which the oracle covers. */
export function absentAt(path: string): unknown {
  return path.includes(".") ? 0 : null;
}

/** Mostly a value that a document has at this path, and otherwise one beside it. */
export function drawOperand(draw: Draw, path: string): unknown {
  const { random, documents } = draw;
  if (documents.length === 0) return random.below(4);
  const document = random.chance(0.3) ? drawByKindOfValue(draw, path) : pick(random, documents);
  const values = random.chance(0.1) ? valuesAt(document, path) : elementsAt(document, path);
  const value = (values.length > 0 ? pick(random, values) : null) ?? absentAt(path);
  return random.chance(0.25) ? neighbourOf(value, random.chance(0.5)) : value;
}

/** A string of more characters is a kind of its own, because indexes cut long keys. */
const SHORT_CHARACTERS_MAX = 200;

/** A document, such that each kind of value is as likely as any other, however few documents have it. */
function drawByKindOfValue({ random, documents }: Draw, path: string): Doc {
  const [name] = path.split(".");
  const kinds = Map.groupBy(documents, (document) => {
    const value = document[name!];
    return typeof value === "string" && value.length > SHORT_CHARACTERS_MAX
      ? "long"
      : rankOf(value);
  });
  return pick(random, pick(random, [...kinds.values()]));
}

/** An operand of a range, which is a number, a string, a boolean or a date. */
export function drawBound(draw: Draw, path: string): unknown {
  const value = drawOperand(draw, path);
  return value === null || Array.isArray(value) || isFields(value) ? draw.random.below(4) : value;
}

/** The value just above or below. For a string that may be the same letters in another case. */
function neighbourOf(value: unknown, isAbove: boolean): unknown {
  const step = isAbove ? 1 : -1;
  if (value instanceof Date) return new Date(value.getTime() + step);
  if (typeof value === "boolean") return !value;
  if (typeof value === "string") {
    if (isAbove) return value === value.toLowerCase() ? `${value}0` : value.toLowerCase();
    return value.length === 1 ? value.toUpperCase() : value.slice(0, -1);
  }
  const number = numberOf(value);
  if (number === undefined) return value;
  return number + (Number.isInteger(number) && number % 3 !== 0 ? step : step / 2);
}

/** The same filter with one operand moved to its neighbour, so that both have one shape; `undefined` if it has none. */
export function nudged(filter: Fields, random: Random): Fields | undefined {
  const names = Object.keys(filter).filter((name) => !FIXED_OPERANDS.has(name));
  if (names.length === 0) return undefined;
  const name = pick(random, names);
  const nudge = (operand: unknown): unknown => {
    if (isFields(operand)) return nudged(operand, random) ?? operand;
    if (!Array.isArray(operand)) return neighbourOf(operand, random.chance(0.5));
    const at = random.below(Math.max(1, operand.length));
    return operand.map((each, place) => (place === at ? nudge(each) : each));
  };
  return { ...filter, [name]: nudge(filter[name]) };
}

/** The neighbour of such an operand may be invalid. */
const FIXED_OPERANDS: ReadonlySet<string> = new Set([
  "$size",
  "$regex",
  "$expr",
  "$text",
  "$geoWithin",
  "$geoIntersects",
]);
