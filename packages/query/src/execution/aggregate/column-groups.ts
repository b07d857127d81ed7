/**
 * Lets `$group` take the points of a time series by column, so that they never become documents.
 *
 * The points of a bucket are sorted by time. If the group's `_id` depends on the time only through `$dateTrunc`, and otherwise on
 * fields that are constant in the bucket, then two points with the same `_id` have only such points between them. The `_id` is
 * therefore evaluated only to find where each group ends.
 */
import {
  type DocumentValue,
  compareValues,
  decodeExact,
  documentOf,
  entriesIn,
  isDocument,
  memberOf,
  toDate,
} from "@kvs/codec";
import type { Bucket, FieldValues } from "@kvs/series";
import { CONSTANT_BYTES_MAX } from "../../indexes/series/series-filter.ts";
import { asDouble } from "../../language/expression/arithmetic.ts";
import {
  Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "../../language/expression/evaluation.ts";
import { ExpressionCompiler } from "../../language/expression/expression-compiler.ts";
import { isUnsteady } from "../../plans/expression-bounds.ts";
import { type Accumulator, firstIndex } from "./accumulators.ts";
import { type StageCall, expressionOptions } from "./stage.ts";

/** The groups of a stage, while they fit in memory. */
export interface GroupsInMemory {
  readonly isFull: boolean;
  /** @param add Feeds the accumulators of the group, and returns by how many bytes they have grown. */
  addWith(id: DocumentValue, add: (accumulators: readonly Accumulator[]) => number): void;
}

/** One field of the stage. */
interface Input {
  readonly operator: string;
  /** `undefined` if the input is `constant`. */
  readonly path: readonly string[] | undefined;
  readonly constant: Value;
}

/** An input in one bucket. */
type Column = FieldValues | { readonly type: "constant"; readonly value: Value };

/** Each input passes over a whole bucket within one turn. */
const INPUTS_MAX = 32;

export class ColumnGrouping {
  readonly #call: StageCall;
  readonly #id: Evaluator;
  readonly #key: Key;
  readonly #inputs: readonly Input[];

  private constructor(call: StageCall, id: Evaluator, key: Key, inputs: readonly Input[]) {
    this.#call = call;
    this.#id = id;
    this.#key = key;
    this.#inputs = inputs;
  }

  /** `undefined` unless the stage is a `$group` with such an `_id`, whose inputs are paths and numbers. */
  static of(
    call: StageCall,
    id: Evaluator,
    expressions: readonly Evaluator[],
  ): ColumnGrouping | undefined {
    if (call.name !== "$group" || expressions.length > INPUTS_MAX) return undefined;
    const key: Key = { dateField: undefined, constants: new Set() };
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

  /** Adds the first points of a selection to their groups. @returns How many; 0 if the bucket has other columns than it needs. */
  take(groups: GroupsInMemory, bucket: Bucket, indexes: Uint16Array): number {
    const idAt = this.#idsOf(bucket, indexes);
    const columns = idAt && this.#inputs.map((input) => columnOf(input, bucket));
    if (idAt === undefined || !columns?.every((column) => column !== undefined)) return 0;
    let from = 0;
    for (let length = indexes.length; from < indexes.length && !groups.isFull; from += length) {
      const id = idAt(from);
      const isPast = (offset: number): boolean =>
        from + offset >= indexes.length || compareValues(idAt(from + offset), id) !== 0;
      // Groups mostly have as many points as the one before.
      const left = indexes.length - from;
      length = Math.min(length, left);
      if (!isPast(length) || isPast(length - 1)) length = firstIndex(left, isPast);
      const part = indexes.subarray(from, from + length);
      groups.addWith(id, (accumulators) =>
        columns.reduce(
          (bytes, column, at) =>
            bytes + addColumn(accumulators[at]!, this.#inputs[at]!.operator, column, part),
          0,
        ),
      );
    }
    return from;
  }

  /** The `_id` for each place in `indexes`, or `undefined` if the bucket does not meet the condition in this file's header. */
  #idsOf(bucket: Bucket, indexes: Uint16Array): ((at: number) => DocumentValue) | undefined {
    const { dateField, constants } = this.#key;
    const members: [string, DocumentValue][] = [];
    for (const name of constants) {
      const constant = constantOf(bucket, [name]);
      if (constant === undefined) return undefined;
      if (constant.value !== undefined) members.push([name, constant.value]);
    }
    const evaluate = (all: typeof members): DocumentValue => {
      const evaluation = new Evaluation(documentOf(all), this.#call.within.scope);
      return evaluation.weigh(this.#id(evaluation)) ?? null;
    };
    if (dateField === undefined) return () => evaluate(members);
    const dates = bucket.valuesOf([dateField]);
    if (dates?.type !== "date" || !isAscending(dates.values, indexes)) return undefined;
    let latest: { readonly at: number; readonly id: DocumentValue } | undefined;
    return (at) => {
      if (latest?.at !== at)
        latest = {
          at,
          id: evaluate([...members, [dateField, toDate(dates.values[indexes[at]!]!)]]),
        };
      return latest.id;
    };
  }
}

/** What an `_id` depends on. */
interface Key {
  /** The top-level field that `$dateTrunc` reads. */
  dateField: string | undefined;
  /** The top-level fields that the other parts read. */
  readonly constants: Set<string>;
}

/** @returns False if the expression may differ between two points although `key` says otherwise. */
function addToKey(key: Key, expression: DocumentValue, call: StageCall): boolean {
  const [first] = entriesIn(expression);
  if (isArray(expression)) return expression.every((each) => addToKey(key, each, call));
  if (first !== undefined && !first[0].startsWith("$"))
    return entriesIn(expression).every(([, each]) => addToKey(key, each, call));
  const field = first?.[0] === "$dateTrunc" ? truncatedField(first[1]) : undefined;
  if (field !== undefined && (key.dateField ??= field) === field) return true;
  const compiler = new ExpressionCompiler(expressionOptions(call.within));
  compiler.compile(expression, call.at);
  if (compiler.fields === "all" || isUnsteady(expression)) return false;
  for (const name of compiler.fields) key.constants.add(name);
  return true;
}

const CLOCK_UNITS: ReadonlySet<unknown> = new Set(["millisecond", "second", "minute", "hour"]);

/** The field that a `$dateTrunc` reads, if its result never goes back. A local date does when a clock is set back past midnight. */
function truncatedField(operand: DocumentValue): string | undefined {
  const options = new Map(entriesIn(operand));
  const date = options.get("date");
  options.delete("date");
  if (![...options.values()].every(isLiteral)) return undefined;
  if ((options.get("timezone") ?? "UTC") !== "UTC" && !CLOCK_UNITS.has(options.get("unit")))
    return undefined;
  return typeof date === "string" && /^\$[^$.]+$/u.test(date) ? date.slice(1) : undefined;
}

function isLiteral(value: DocumentValue): boolean {
  return typeof value === "string" ? !value.startsWith("$") : !isDocument(value) && !isArray(value);
}

function isAscending(values: Float64Array, indexes: Uint16Array): boolean {
  for (let at = 1; at < indexes.length; at++)
    if (values[indexes[at]!]! < values[indexes[at - 1]!]!) return false;
  return true;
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
  return bucket.valuesOf(path) ?? constantOf(bucket, path);
}

/** @returns By how many bytes the accumulator has grown. */
function addColumn(
  accumulator: Accumulator,
  operator: string,
  column: Column,
  indexes: Uint16Array,
): number {
  const only = decidingIndex(operator, column, indexes);
  const wanted = only === undefined ? indexes : Uint16Array.of(only);
  let bytes = 0;
  if (column.type === "constant") {
    for (let left = wanted.length; left > 0; left--) bytes += accumulator.add(column.value);
  } else if (column.type === "number") {
    const doubles = column.doubles();
    for (let at = 0; at < wanted.length; at++) {
      const value = column.values[wanted[at]!]!;
      bytes += accumulator.add(doubles[wanted[at]!] === 1 ? asDouble(value) : value);
    }
  } else {
    const exact = column.type === "date" ? toDate : BigInt;
    for (const index of wanted) bytes += accumulator.add(exact(column.values[index]!));
  }
  return bytes;
}

/** The one point that an accumulator needs of these, if one is enough. Of equal extremes it is the first. */
function decidingIndex(operator: string, column: Column, indexes: Uint16Array): number | undefined {
  if (operator === "$first") return indexes[0];
  if (operator === "$last") return indexes.at(-1);
  if (operator !== "$min" && operator !== "$max") return undefined;
  if (column.type === "constant") return indexes[0];
  const { values } = column;
  const sign = operator === "$min" ? 1 : -1;
  let best = indexes[0]!;
  for (let at = 0; at < indexes.length; at++) {
    const value = values[indexes[at]!]!;
    if (Number.isNaN(value)) return undefined;
    if (sign * value < sign * values[best]!) best = indexes[at]!;
  }
  return best;
}
