/**
 * Lets `$group` take the points of a time series by column, so that they never become documents.
 *
 * This works if the group's `_id` reads the time only through `$dateTrunc`, and otherwise reads only fields that are
 * constant in the bucket. Such an `_id` can change only at regular intervals of time. It is evaluated once for each
 * interval, and all points of the interval go to the accumulators together.
 */
import {
  type DocumentValue,
  decodeExact,
  documentOf,
  entriesIn,
  isDate,
  isDocument,
  memberOf,
  toDate,
} from "@kvs/codec/internal";
import type { Bucket } from "@kvs/series";
import { CONSTANT_BYTES_MAX } from "../../indexes/series/series-filter.ts";
import { asDouble, exactLong } from "../../language/expression/arithmetic.ts";
import {
  Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "../../language/expression/evaluation.ts";
import { ExpressionCompiler } from "../../language/expression/expression-compiler.ts";
import { type Sum } from "../../language/expression/sum.ts";
import { isUnsteady } from "../../plans/expression-bounds.ts";
import { type Column as StateColumn, SumColumn } from "./accumulator-columns.ts";
import { type StageCall, expressionOptions } from "./stage.ts";

/** The groups of a stage, while they fit in memory. */
export interface GroupsInMemory {
  readonly isFull: boolean;
  readonly columns: readonly StateColumn[];
  /** Finds or makes a group, and returns its number. Call `grow` after adding to it. */
  groupOf(id: DocumentValue): number;
  grow(bytes: number): void;
}

/** The operator and the input of one accumulated field. */
interface Input {
  readonly operator: string;
  /** The field that the accumulator reads, or `undefined` if its input is the value in `constant`. */
  readonly path: readonly string[] | undefined;
  readonly constant: Value;
}

/** The values that one input has for the points of one bucket. */
type Column =
  | { readonly type: "constant"; readonly value: Value }
  | { readonly type: "long" | "date"; readonly values: Float64Array }
  | { readonly type: "number"; readonly values: Float64Array; readonly doubles: Uint8Array };

/** Some points of a bucket: those that `indexes` lists at the positions from `from` up to, but not including, `to`. */
interface Part {
  readonly indexes: Uint16Array;
  from: number;
  to: number;
  /** The group that they belong to. */
  group: number;
}

/** The most intervals of time whose groups are cached. */
const KNOWN_STEPS_MAX = 4096;
/** The most accumulated fields. Each of them passes over a whole bucket without yielding to the event loop. */
const INPUTS_MAX = 32;

export class ColumnGrouping {
  readonly #call: StageCall;
  readonly #id: Evaluator;
  readonly #key: Key;
  readonly #inputs: readonly Input[];
  /**
   * Caches the group of each interval by the interval's start. If the `_id` depends on the time alone, the cache
   * stays valid from one bucket to the next. Otherwise it is cleared for each bucket.
   */
  readonly #known = new Map<number, number>();

  private constructor(call: StageCall, id: Evaluator, key: Key, inputs: readonly Input[]) {
    this.#call = call;
    this.#id = id;
    this.#key = key;
    this.#inputs = inputs;
  }

  /**
   * Makes the grouping for one run of a stage. Returns `undefined` unless the stage is a `$group` whose `_id` has the
   * form that the header describes, and whose inputs are all paths or numbers.
   */
  static of(
    call: StageCall,
    id: Evaluator,
    expressions: readonly Evaluator[],
  ): ColumnGrouping | undefined {
    if (call.name !== "$group" || expressions.length > INPUTS_MAX) return undefined;
    const key: Key = { dateField: undefined, steps: [], constants: new Set() };
    if (!addToKey(key, memberOf(call.operand as never, "_id")!, call)) return undefined;
    const fields = entriesIn(call.operand).filter(([name]) => name !== "_id");
    const inputs = expressions.map((expression, at) => ({
      operator: entriesIn(fields[at]![1])[0]![0],
      path: call.compiler.pathOf(expression),
      constant: call.compiler.constantOf(expression)?.value,
    }));
    const isSimple = inputs.every(({ path, constant }) => path ?? typeof constant === "number");
    return isSimple ? new ColumnGrouping(call, id, key, inputs) : undefined;
  }

  /**
   * Adds the selected points of a bucket to their groups, in order, until the groups run out of memory.
   *
   * @returns How many points were added. That is 0 if a column that the stage needs has an unsuitable type in this
   *   bucket.
   */
  take(groups: GroupsInMemory, bucket: Bucket, indexes: Uint16Array): number {
    const { dateField, constants, steps } = this.#key;
    const members = constantsOf(bucket, constants);
    const dates = dateField === undefined ? undefined : bucket.valuesOf([dateField]);
    if (members === undefined || (dateField !== undefined && dates?.type !== "date")) return 0;
    const columns = this.#inputs.map((input) => columnOf(input, bucket));
    if (!columns.every((column) => column !== undefined)) return 0;
    if (constants.size > 0) this.#known.clear();
    const part: Part = { indexes, from: 0, to: 0, group: 0 };
    for (; part.from < indexes.length && !groups.isFull; part.from = part.to) {
      const startMs = endPart(part, dates?.values, steps);
      part.group = this.#known.get(startMs) ?? this.#find(groups, members, startMs);
      groups.grow(this.#add(groups.columns, columns, part));
    }
    return part.from;
  }

  #add(states: readonly StateColumn[], columns: readonly Column[], part: Part): number {
    let bytes = 0;
    for (let at = 0; at < columns.length; at++)
      bytes += addColumn(states[at]!, this.#inputs[at]!.operator, columns[at]!, part);
    return bytes;
  }

  #find(groups: GroupsInMemory, members: Members, startMs: number): number {
    const { dateField } = this.#key;
    const all: Members =
      dateField === undefined ? members : [...members, [dateField, toDate(startMs)]];
    const evaluation = new Evaluation(documentOf(all), this.#call.within.scope);
    const group = groups.groupOf(evaluation.weigh(this.#id(evaluation)) ?? null);
    if (this.#known.size === KNOWN_STEPS_MAX) this.#known.clear();
    this.#known.set(startMs, group);
    return group;
  }
}

type Members = readonly [string, DocumentValue][];

/**
 * The result of a `$dateTrunc` can change only at `originMs`, and at whole multiples of `lengthMs` before and after it.
 */
interface Steps {
  readonly originMs: number;
  readonly lengthMs: number;
}

/**
 * Sets `part.to` to the first point outside the interval in which the part begins. Returns the start of that interval.
 */
function endPart(part: Part, dates: Float64Array | undefined, steps: readonly Steps[]): number {
  const { indexes } = part;
  part.to = indexes.length;
  if (dates === undefined) return 0;
  const firstMs = dates[indexes[part.from]!]!;
  let startMs = -Infinity;
  let endMs = Infinity;
  for (const { originMs, lengthMs } of steps) {
    const fromMs = originMs + Math.floor((firstMs - originMs) / lengthMs) * lengthMs;
    startMs = Math.max(startMs, fromMs);
    endMs = Math.min(endMs, fromMs + lengthMs);
  }
  let to = part.from + 1;
  while (to < part.to && dates[indexes[to]!]! < endMs && dates[indexes[to]!]! >= startMs) to++;
  part.to = to;
  return startMs;
}

/** What an `_id` depends on. */
interface Key {
  /** The top-level field that `$dateTrunc` reads. */
  dateField: string | undefined;
  readonly steps: Steps[];
  /** The top-level fields that the other parts read. */
  readonly constants: Set<string>;
}

/**
 * Records in `key` what an expression depends on.
 *
 * @returns False if `key` cannot describe the expression, so that two points of one interval could belong to different
 *   groups.
 */
function addToKey(key: Key, expression: DocumentValue, call: StageCall): boolean {
  const [first] = entriesIn(expression);
  if (isArray(expression)) return expression.every((each) => addToKey(key, each, call));
  if (first !== undefined && !first[0].startsWith("$"))
    return entriesIn(expression).every(([, each]) => addToKey(key, each, call));
  return addPartToKey(key, expression, call);
}

/** As `addToKey`, for an operator, a path or a constant. */
function addPartToKey(key: Key, expression: DocumentValue, call: StageCall): boolean {
  const [first] = entriesIn(expression);
  const compiler = new ExpressionCompiler(expressionOptions(call.within));
  const evaluate = compiler.compile(expression, call.at);
  const truncation = first?.[0] === "$dateTrunc" ? truncationOf(first[1]) : undefined;
  if (truncation !== undefined && (key.dateField ??= truncation.field) === truncation.field) {
    const root = documentOf([[truncation.field, toDate(AFTER_ORIGIN_MS)]]);
    const origin = evaluate(new Evaluation(root, call.within.scope));
    if (isDate(origin))
      key.steps.push({ originMs: origin.getTime(), lengthMs: truncation.lengthMs });
    return isDate(origin);
  }
  if (compiler.fields === "all" || isUnsteady(expression)) return false;
  for (const name of compiler.fields) key.constants.add(name);
  return true;
}

const DAY_MS = 86_400_000;
const UNIT_MS: ReadonlyMap<unknown, number> = new Map([
  ["millisecond", 1],
  ["second", 1000],
  ["minute", 60_000],
  ["hour", 3_600_000],
]);
/** 2000-02-01. `$dateTrunc` counts its bins from just before, so this date has one whatever their size. */
const AFTER_ORIGIN_MS = 949_363_200_000;

/**
 * Returns the field that a `$dateTrunc` reads, and the length of its intervals. Units of a day or more get intervals of
 * one day in UTC. In any other time zone days differ in length, so the result is `undefined`.
 */
function truncationOf(operand: DocumentValue): { field: string; lengthMs: number } | undefined {
  const options = new Map(entriesIn(operand));
  const date = options.get("date");
  options.delete("date");
  if (typeof date !== "string" || !/^\$[^$.]+$/u.test(date)) return undefined;
  if (![...options.values()].every(isLiteral)) return undefined;
  const unitMs = UNIT_MS.get(options.get("unit"));
  if (unitMs === undefined && (options.get("timezone") ?? "UTC") !== "UTC") return undefined;
  const lengthMs =
    unitMs === undefined ? DAY_MS : unitMs * Number(exactLong(options.get("binSize") ?? 1));
  return lengthMs <= 366 * DAY_MS ? { field: date.slice(1), lengthMs } : undefined;
}

function isLiteral(value: DocumentValue): boolean {
  return typeof value === "string" ? !value.startsWith("$") : !isDocument(value) && !isArray(value);
}

/** Returns the values of these top-level fields, or `undefined` if a field differs between the points of the bucket. */
function constantsOf(bucket: Bucket, names: ReadonlySet<string>): Members | undefined {
  const members: [string, DocumentValue][] = [];
  for (const name of names) {
    const constant = constantOf(bucket, [name]);
    if (constant === undefined) return undefined;
    if (constant.value !== undefined) members.push([name, constant.value]);
  }
  return members;
}

function constantOf(
  bucket: Bucket,
  path: readonly string[],
): (Column & { type: "constant" }) | undefined {
  const summary = bucket.summaryOf(path);
  if (summary.type === "absent") return { type: "constant", value: undefined };
  if (summary.type !== "constant" || summary.value.length > CONSTANT_BYTES_MAX) return undefined;
  return { type: "constant", value: decodeExact(summary.value) };
}

function columnOf({ path, constant }: Input, bucket: Bucket): Column | undefined {
  if (path === undefined) return { type: "constant", value: constant };
  const column = bucket.valuesOf(path);
  if (column?.type !== "number") return column ?? constantOf(bucket, path);
  return { type: "number", values: column.values, doubles: column.doubles() };
}

/** @returns By how many bytes the state has grown. */
function addColumn(state: StateColumn, operator: string, column: Column, part: Part): number {
  const only = decidingIndex(operator, column, part);
  if (only !== undefined) return state.add(part.group, valueAt(column, only));
  if (state instanceof SumColumn && addToSum(state.sums, column, part)) return 0;
  let bytes = 0;
  for (let at = part.from; at < part.to; at++)
    bytes += state.add(part.group, valueAt(column, part.indexes[at]!));
  return bytes;
}

/** Adds ints and doubles without making an object of any. @returns False if the column has other values. */
function addToSum(sum: Sum, column: Column, { indexes, from, to, group }: Part): boolean {
  if (column.type === "number") {
    const { values, doubles } = column;
    for (let at = from; at < to; at++)
      sum.addNumber(values[indexes[at]!]!, doubles[indexes[at]!] === 1, group);
    return true;
  }
  if (column.type !== "constant" || typeof column.value !== "number") return false;
  for (let at = from; at < to; at++) sum.addNumber(column.value, false, group);
  return true;
}

/** The exact value, as decoding the point would give it. */
function valueAt(column: Column, index: number): Value {
  if (column.type === "constant") return column.value;
  const value = column.values[index]!;
  if (column.type === "number") return column.doubles[index] === 1 ? asDouble(value) : value;
  return column.type === "date" ? toDate(value) : BigInt(value);
}

/**
 * For `$first`, `$last`, `$min` and `$max`, returns the one point of the part that decides the result. Among equal
 * extremes that is the first. Returns `undefined` if the accumulator has to see every point.
 */
function decidingIndex(operator: string, column: Column, part: Part): number | undefined {
  const { indexes, from, to } = part;
  if (operator === "$first") return indexes[from];
  if (operator === "$last") return indexes[to - 1];
  if (operator !== "$min" && operator !== "$max") return undefined;
  if (column.type === "constant") return indexes[from];
  const { values } = column;
  const sign = operator === "$min" ? 1 : -1;
  let best = indexes[from]!;
  for (let at = from; at < to; at++) {
    const value = values[indexes[at]!]!;
    if (Number.isNaN(value)) return undefined;
    if (sign * value < sign * values[best]!) best = indexes[at]!;
  }
  return best;
}
