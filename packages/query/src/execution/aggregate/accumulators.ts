/**
 * The accumulators of `$group`, `$bucket`, `$bucketAuto` and `$setWindowFields`. Each computes one value from many
 * documents.
 */
import { type DocumentValue, documentOf, entriesOf, isDocument } from "@kvs/codec/internal";
import { closestName, quote } from "@kvs/env/internal";
import { collate } from "../../language/collation/collation.ts";
import { exactLong, isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import {
  Evaluation,
  type Evaluator,
  type Value,
  isNullish,
} from "../../language/expression/evaluation.ts";
import { ExpressionCompiler } from "../../language/expression/expression-compiler.ts";
import { type Call, errorAt } from "../../language/expression/operator.ts";
import {
  Deviation,
  percentileOptions,
  percentilesOf,
} from "../../language/expression/statistic-operators.ts";
import { type SortKey, compareSortKeys, sortKeyOf } from "../../language/sort/sort-key.ts";
import { type SortSpec } from "../../language/sort/sort-spec.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import {
  type Accumulator,
  type Column,
  ExtremeColumn,
  ObjectColumn,
  SumColumn,
} from "./accumulator-columns.ts";
import { type StageCall, expressionOptions, heapBytes } from "./stage.ts";
import { BY_KEY } from "./stream-stages.ts";

/** One compiled output field of such a stage, for example `total: { $sum: "$price" }`. */
export interface Accumulation {
  /** Computes the value that one document contributes. */
  readonly input: Evaluator;
  /** Makes the field's state for any number of groups. */
  newColumn(): Column;
}

/** An accumulation whose `input` charges the size of each value to the evaluation's limit of work. */
export interface WeighedAccumulation extends Accumulation {
  /**
   * The same input without that charge. The stage's compiler can tell whether this evaluator is a path or a constant.
   */
  readonly given: Evaluator;
}

/** @throws {KvsError} `QUERY_UNKNOWN_OPERATOR`, `QUERY_UNSUPPORTED`; what expressions throw. */
export function compileAccumulation(call: Call, stage: StageCall): WeighedAccumulation {
  const { name, at } = call;
  const compile = ACCUMULATORS.get(name);
  if (name === "$accumulator")
    throw errorAt(
      "QUERY_UNSUPPORTED",
      at,
      "server-side JavaScript is not supported; use other accumulators",
      238,
    );
  if (compile === undefined) {
    const nearest = closestName(name, [...ACCUMULATORS.keys()]);
    const advice = nearest === undefined ? "see docs/aggregation.md" : `did you mean ${nearest}?`;
    const mongoCode = stage.name === "$setWindowFields" ? 9 : 15_952;
    throw errorAt(
      "QUERY_UNKNOWN_OPERATOR",
      at,
      `unknown accumulator ${quote(name)}; ${advice}`,
      mongoCode,
    );
  }
  const accumulation = compile(call, stage);
  const given = accumulation.input;
  return { ...accumulation, given, input: (run) => run.weigh(given(run)) };
}

type Compile = (call: Call, stage: StageCall) => Accumulation;

const ACCUMULATORS: ReadonlyMap<string, Compile> = new Map<string, Compile>([
  ["$sum", sum],
  ["$avg", sum],
  ["$count", count],
  ["$stdDevPop", plain(() => new Spread(0))],
  ["$stdDevSamp", plain(() => new Spread(1))],
  ["$median", percentiles],
  ["$percentile", percentiles],
  ["$push", plain(() => new List((value) => (value === undefined ? [] : [value])))],
  ["$concatArrays", plain((call) => new List((value) => elementsOf(value, call)))],
  [
    "$addToSet",
    plain((_, stage) => new List((value) => (value === undefined ? [] : [value]), stage)),
  ],
  ["$setUnion", plain((call, stage) => new List((value) => elementsOf(value, call), stage))],
  ["$mergeObjects", plain((call) => new Merged(call))],
  ...["$first", "$last", "$firstN", "$lastN"].map((name) => [name, ends] as const),
  ...["$min", "$max", "$minN", "$maxN"].map((name) => [name, extremes] as const),
  ...["$top", "$bottom", "$topN", "$bottomN"].map((name) => [name, tops] as const),
]);

function plain(start: (call: Call, stage: StageCall) => Accumulator): Compile {
  return (call, stage) => ({
    input: call.compiler.compile(call.operand, call.at),
    newColumn: () => new ObjectColumn(() => start(call, stage)),
  });
}

function sum(call: Call): Accumulation {
  const input = call.compiler.compile(call.operand, call.at);
  return { input, newColumn: () => new SumColumn(call.name === "$avg") };
}

function count(call: Call): Accumulation {
  if (!isDocument(call.operand) || entriesOf(call.operand).length > 0)
    throw call.malformed("$count takes no arguments; use {}", 14);
  return { input: call.compiler.compile(1, call.at), newColumn: () => new SumColumn(false) };
}

class Spread extends Deviation implements Accumulator {
  override add(value: Value): number {
    if (isNumber(value)) super.add(toDouble(value));
    return 0;
  }
}

function percentiles(call: Call): Accumulation {
  const isList = call.name === "$percentile";
  const { input, fractions } = percentileOptions(call, isList);
  const start = (): Accumulator => {
    const numbers: number[] = [];
    return {
      add(value) {
        if (!isNumber(value) || Number.isNaN(toDouble(value))) return 0;
        numbers.push(toDouble(value));
        return 24; // an array that grows, and its sorted copy
      },
      result() {
        const results = percentilesOf(Float64Array.from(numbers).toSorted(), fractions);
        return isList ? results : results[0]!;
      },
      save: () => numbers,
    };
  };
  return { input, newColumn: () => new ObjectColumn(start) };
}

function elementsOf(value: Value, call: Call): readonly DocumentValue[] {
  return value === undefined ? [] : call.array(value, 14);
}

/** Collects values in their order. */
class List implements Accumulator {
  readonly #values: DocumentValue[] = [];
  readonly #valuesOf: (input: Value) => readonly DocumentValue[];
  readonly #distinctIn: StageCall | undefined;
  #keys: Set<string | number> | undefined;

  /**
   * @param distinctIn If it is given, the list drops each value that equals an earlier one under this stage's
   *   collation.
   */
  constructor(valuesOf: (input: Value) => readonly DocumentValue[], distinctIn?: StageCall) {
    this.#valuesOf = valuesOf;
    this.#distinctIn = distinctIn;
  }

  add(input: Value): number {
    return this.load(this.#valuesOf(input));
  }

  load(values: readonly DocumentValue[]): number {
    let bytes = 0;
    for (const value of values) {
      if (this.#distinctIn !== undefined) {
        const key = keyOf(value, this.#distinctIn.within.collation);
        if ((this.#keys ??= new Set()).has(key)) continue;
        this.#keys.add(key);
        bytes += keyBytes(key);
      }
      this.#values.push(value);
      bytes += heapBytes(value);
    }
    return bytes;
  }

  result(): readonly DocumentValue[] {
    return this.#values;
  }

  save(): readonly DocumentValue[] {
    return this.#values;
  }
}

class Merged implements Accumulator {
  readonly #members = new Map<string, DocumentValue>();
  readonly #call: Call;

  constructor(call: Call) {
    this.#call = call;
  }

  add(value: Value): number {
    if (isNullish(value)) return 0;
    if (!isDocument(value)) throw this.#call.needs("an object", value, 40_400);
    let bytes = 0;
    for (const [name, member] of entriesOf(value)) {
      const old = this.#members.get(name);
      bytes += heapBytes(member) - heapBytes(old) + (old === undefined ? keyBytes(name) : 0);
      this.#members.set(name, member);
    }
    return bytes;
  }

  result(): DocumentValue {
    return documentOf(this.#members);
  }

  save(): readonly DocumentValue[] {
    return [this.result()];
  }
}

/**
 * What `$first`, `$min`, `$top` and their like have in common: they select one value, or a list of up to `n` values if
 * their name ends in `N`.
 */
interface Selection {
  readonly members: ReadonlyMap<string, DocumentValue>;
  readonly countFor: (id: DocumentValue) => number;
  readonly resultOf: (values: readonly DocumentValue[]) => DocumentValue;
}

/**
 * @param names The operator's arguments other than `n`. An operator whose only argument is `input`, such as `$first`,
 *   takes it directly as its operand.
 */
function selectionOf(call: Call, stage: StageCall, names: readonly string[]): Selection {
  if (!call.name.endsWith("N")) {
    const members = names.length > 1 ? call.members(names) : new Map([["input", call.operand]]);
    return { members, countFor: () => 1, resultOf: (values) => values[0] ?? null };
  }
  const members = call.members([...names, "n"]);
  // The expression `n` reads the fields of the group's `_id`, not those of a document.
  const n = new ExpressionCompiler(expressionOptions(stage.within)).compile(
    members.get("n")!,
    `${call.at}.n`,
  );
  const countFor = (id: DocumentValue): number => {
    const given = n(new Evaluation(isDocument(id) ? id : {}, stage.within.scope));
    const wanted = Number(exactLong(given));
    if (!(wanted > 0)) throw call.needs('a positive integer for "n"', given, 5_787_908);
    return wanted;
  };
  if (isNumber(members.get("n"))) countFor(null);
  return { members, countFor, resultOf: (values) => values };
}

function ends(call: Call, stage: StageCall): Accumulation {
  const { members, countFor, resultOf } = selectionOf(call, stage, ["input"]);
  const isFirst = call.name.startsWith("$first");
  const start = (id: DocumentValue): Accumulator => {
    const [values, wanted] = [[] as DocumentValue[], countFor(id)];
    return {
      add(value = null) {
        if (isFirst && values.length === wanted) return 0;
        values.push(value);
        return heapBytes(value) - (values.length > wanted ? heapBytes(values.shift()) : 0);
      },
      result: () => resultOf(values),
      save: () => values,
    };
  };
  return {
    input: call.compile(members.get("input")!, "input"),
    newColumn: () => new ObjectColumn(start),
  };
}

function extremes(call: Call, stage: StageCall): Accumulation {
  const { members, countFor, resultOf } = selectionOf(call, stage, ["input"]);
  const direction = call.name.startsWith("$min") ? 1 : -1;
  const input = call.compile(members.get("input")!, "input");
  const { collation } = stage.within;
  if (!call.name.endsWith("N"))
    return { input, newColumn: () => new ExtremeColumn(direction, collation) };
  const order: Order = {
    sort: [{ ...BY_KEY, direction }],
    isBehind: (value, last) =>
      typeof value === "number" &&
      typeof last === "number" &&
      direction * value >= direction * last,
    keyOf: (value) => [collate(value, collation)],
    prefersLater: false,
    resultOf,
  };
  return { input, newColumn: () => new ObjectColumn((id) => new Leaders(order, countFor(id))) };
}

/**
 * `$top`, `$bottom` and their `N` forms. A document contributes `[output, key …]`, with one key for each field of
 * `sortBy`. Each key is wrapped in a list. That list is empty if the field holds an empty array, whose sort key is
 * `undefined`.
 */
function tops(call: Call, stage: StageCall): Accumulation {
  const { members, countFor, resultOf } = selectionOf(call, stage, ["output", "sortBy"]);
  const sortBy = stage.order(members.get("sortBy"));
  const output = call.compile(members.get("output")!, "output");
  const isBottom = call.name.startsWith("$bottom");
  type Input = readonly [DocumentValue, ...(readonly DocumentValue[])[]];
  const order: Order = {
    sort: sortBy.map(({ path, direction }) => ({
      path,
      direction: isBottom === (direction === 1) ? -1 : 1,
    })),
    keyOf: (input) => (input as Input).slice(1).map((held) => (held as DocumentValue[])[0]),
    prefersLater: isBottom,
    resultOf: (inputs) =>
      resultOf((isBottom ? inputs.toReversed() : inputs).map((input) => (input as Input)[0])),
  };
  // Here MongoDB evaluates each sort field as an expression. So a path through an array may give another key than it
  // does in `$sort`.
  const keys = sortBy.map((field): Evaluator => {
    const [valueOf, sort] = [
      call.compile(`$${field.path.text}`, "sortBy"),
      [{ ...field, path: BY_KEY.path }],
    ];
    return (run) => sortKeyOf({ key: valueOf(run) }, sort).filter((value) => value !== undefined);
  });
  const input: Evaluator = (run) => [output(run) ?? null, ...keys.map((key) => key(run)!)];
  return { input, newColumn: () => new ObjectColumn((id) => new Leaders(order, countFor(id))) };
}

interface Order {
  readonly sort: SortSpec;
  keyOf(input: DocumentValue): SortKey;
  /**
   * A shortcut that builds no sort key. If it returns true, the input does not sort before `last`, and can be dropped.
   */
  isBehind?(input: DocumentValue, last: DocumentValue | undefined): boolean;
  /** True if the later of two equal inputs sorts first. */
  readonly prefersLater: boolean;
  resultOf(inputs: readonly DocumentValue[]): DocumentValue;
}

/** Keeps the inputs that come first in an order, up to a wanted number. It ignores `null` and missing values. */
class Leaders implements Accumulator {
  readonly #order: Order;
  readonly #wanted: number;
  readonly #held: { readonly key: SortKey; readonly input: DocumentValue }[] = [];

  constructor(order: Order, wanted: number) {
    this.#order = order;
    this.#wanted = wanted;
  }

  add(input: Value): number {
    if (isNullish(input)) return 0;
    if (this.#order.isBehind?.(input, this.#held[this.#wanted - 1]?.input) === true) return 0;
    const [held, { sort, prefersLater }] = [this.#held, this.#order];
    const key = this.#order.keyOf(input);
    const at = firstIndex(held.length, (middle) => {
      const order = compareSortKeys(key, held[middle]!.key, sort);
      return order < 0 || (order === 0 && prefersLater);
    });
    if (at === this.#wanted) return 0;
    held.splice(at, 0, { key, input });
    return (
      2 * heapBytes(input) + (held.length > this.#wanted ? -2 * heapBytes(held.pop()!.input) : 100)
    );
  }

  result(): DocumentValue {
    return this.#order.resultOf(this.#held.map(({ input }) => input));
  }

  save(): readonly DocumentValue[] {
    const inputs = this.#held.map(({ input }) => input);
    return this.#order.prefersLater ? inputs.toReversed() : inputs;
  }
}

/**
 * Finds by binary search the least index below `length` at which `holds` is true, or returns `length` if there is none.
 * Once the condition is true at an index, it must be true at all later ones.
 */
export function firstIndex(length: number, holds: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
