/** `$setWindowFields`: fields that are computed from a document's neighbours. One partition at a time is in memory. */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  documentOf,
  entriesOf,
  isDate,
  isDocument,
  memberOf,
} from "@kvs/codec";
import { quote } from "@kvs/env";
import { collate } from "../collation/collation.ts";
import { exactInt, intOrLong, isNumber, toDouble } from "../expression/arithmetic.ts";
import { compileExpression } from "../expression/compile-expression.ts";
import { type Evaluation, type Evaluator, type Value, isArray } from "../expression/evaluation.ts";
import { Call, errorAt } from "../expression/operator.ts";
import { compileReshape } from "../expression/reshape.ts";
import { type SortKey, compareSortKeys, sortKeyOf } from "../sort/sort-key.ts";
import { type SortSpec } from "../sort/sort-spec.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { compileAccumulation, firstIndex } from "./accumulators.ts";
import { type Soon } from "./pipeline-run.ts";
import {
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  mapped,
  heapBytes,
} from "./stage.ts";
import { BY_KEY, sorted } from "./stream-stages.ts";

export const WINDOW_STAGES: Stages = { $setWindowFields: setWindowFields };

/** A document of a partition. */
interface Row {
  readonly document: StoredDocument;
  /** The partition's value, and then the key of `sortBy`. */
  readonly key: SortKey;
  /** One for each field of the output. */
  readonly inputs: readonly Value[];
}

/** One field of the output. */
interface WindowFunction {
  readonly input: Evaluator;
  /** @returns What gives the value for each position, from the first to the last. */
  over(partition: Partition): (position: number) => Soon<Value>;
}

/** What one function sees of the rows. */
interface Partition {
  readonly rows: readonly Row[];
  inputAt(position: number): Value;
}

/** What the functions of one stage are compiled with. */
interface Context {
  readonly stage: StageCall;
  readonly sortBy: SortSpec;
}

const UNSUPPORTED = new Set(
  "$covariancePop $covarianceSamp $derivative $integral $expMovingAvg $linearFill $minMaxScaler".split(
    " ",
  ),
);

function setWindowFields(stage: StageCall): Stage {
  const { run, at, within } = stage;
  const members = stage.members(["output"], ["partitionBy", "sortBy"]);
  const sortBy = members.has("sortBy") ? stage.order(members.get("sortBy")) : [];
  const partitionBy = stage.compile(members.get("partitionBy") ?? null, "partitionBy");
  const output = members.get("output");
  if (!isDocument(output)) throw stage.malformed("output is no object; give one", 14);
  const functions = entriesOf(output).map(([name, given]) =>
    functionOf(name, given, { stage, sortBy }),
  );
  const keyIn = (evaluation: Evaluation): SortKey => {
    const value = evaluation.weigh(partitionBy(evaluation)) ?? null;
    if (isArray(value)) throw stage.needs("a value other than an array to partition by", value, 14);
    return [collate(value, within.collation), ...sortKeyOf(evaluation.root as AnyDocument, sortBy)];
  };
  const keyOf = (document: StoredDocument): Soon<SortKey> => stage.read(document, keyIn);
  const withFields = withFieldsOf(stage, entriesOf(output), functions);
  return async function* (input) {
    const memory = run.memory.reserve(at);
    let rows: Row[] = [];
    try {
      for await (const documents of sorted(input, run, { sort: [BY_KEY, ...sortBy], keyOf })) {
        for (const document of documents) {
          const row = await stage.read(document, (evaluation) => ({
            document,
            key: keyIn(evaluation),
            inputs: functions.map((each) => each.input(evaluation)),
          }));
          if (rows.length > 0 && compareValues(row.key[0], rows[0]!.key[0]) !== 0) {
            yield* withFields(rows);
            rows = [];
            memory.release();
          }
          // The inputs count twice: an accumulator may hold as much again.
          memory.add(
            heapBytes(document.data) +
              heapBytes(row.key as never) +
              2 * heapBytes(row.inputs as never),
          );
          rows.push(row);
          await run.wait();
        }
      }
      yield* withFields(rows);
    } finally {
      memory.release();
    }
  };
}

/** Computes the fields for the rows of a partition, and sets them as `$set` does. */
function withFieldsOf(
  { run, at, within }: StageCall,
  output: readonly [string, DocumentValue][],
  functions: readonly WindowFunction[],
): (rows: readonly Row[]) => Stream {
  const names = output.map((_, field) => `field${field}`);
  const $set = documentOf(output.map(([path], field) => [path, `$$${names[field]}`]));
  const set = compileReshape({ $set }, at, { variables: names });
  return (rows) => {
    const computers = functions.map((each, field) =>
      each.over({ rows, inputAt: (position) => rows[position]!.inputs[field] }),
    );
    return mapped([rows.entries()], run, async ([position, { document }]) => {
      const variables = new Map<string, DocumentValue>();
      for (const [field, compute] of computers.entries())
        variables.set(names[field]!, (await compute(position)) ?? null);
      return run.read(document, undefined, (root) =>
        run.encode(set(root, { ...within.scope, variables }), at),
      );
    });
  };
}

function functionOf(field: string, given: DocumentValue, context: Context): WindowFunction {
  const { stage } = context;
  const [only, other] = isDocument(given)
    ? entriesOf(given).filter(([name]) => name !== "window")
    : [];
  if (only === undefined || other !== undefined)
    throw stage.malformed(
      `${quote(field)} needs one function, such as {$sum: 1}, and may have a window`,
      9,
    );
  const call = new Call(...only, `${stage.at}.output.${field}.${only[0]}`, stage.compiler);
  if (UNSUPPORTED.has(call.name))
    throw errorAt(
      "QUERY_UNSUPPORTED",
      call.at,
      `${call.name} is not supported; compute it in the program`,
      238,
    );
  const window = memberOf(given as AnyDocument, "window");
  const positional = POSITIONAL.get(call.name);
  if (positional === undefined) return accumulating(call, window ?? {}, context);
  if (window !== undefined) throw call.malformed(`${call.name} takes no window; leave it out`, 9);
  if (context.sortBy.length === 0 && call.name !== "$locf")
    throw call.malformed(`${call.name} needs an order; give sortBy`, 9);
  return positional(call, context);
}

const POSITIONAL: ReadonlyMap<string, (call: Call, context: Context) => WindowFunction> = new Map([
  ["$rank", rank],
  ["$denseRank", rank],
  ["$documentNumber", rank],
  ["$shift", shift],
  ["$locf", lastObservation],
]);

function rank(call: Call, { sortBy }: Context): WindowFunction {
  call.nothing();
  const sort = [BY_KEY, ...sortBy];
  const over = ({ rows }: Partition): ((position: number) => Value) => {
    let current = 0;
    return (position) => {
      if (call.name === "$documentNumber") return position + 1;
      const isTied =
        position > 0 && compareSortKeys(rows[position - 1]!.key, rows[position]!.key, sort) === 0;
      if (!isTied) current = call.name === "$rank" ? position + 1 : current + 1;
      return current;
    };
  };
  return { input: () => undefined, over };
}

function shift(call: Call, { stage }: Context): WindowFunction {
  const members = call.members(["output", "by"], ["default"]);
  const by = exactInt(members.get("by"));
  if (by === undefined) throw call.malformed("by is no integer; give one", 9);
  const outside = stage.constant(members.get("default") ?? null, "default", 9);
  const output = call.compile(members.get("output")!, "output");
  return {
    input: (run) => run.weigh(output(run)),
    over: (partition) => (position) => {
      const value = partition.rows[position + by] && partition.inputAt(position + by);
      return value === undefined ? outside : value;
    },
  };
}

function lastObservation(call: Call): WindowFunction {
  const input = call.compiler.compile(call.operand, call.at);
  return {
    input: (run) => run.weigh(input(run)),
    over(partition) {
      let last: Value;
      return (position) => (last = partition.inputAt(position) ?? last);
    },
  };
}

/** The window of the row at a position: the first position in it, and the one after its last. */
type Bounds = (rows: readonly Row[], position: number) => readonly [from: number, to: number];

/** A window that has only grown at its end continues the one before. Any other is accumulated anew. */
function accumulating(call: Call, window: DocumentValue, context: Context): WindowFunction {
  const { stage } = context;
  const [accumulation, bounds] = [compileAccumulation(call, stage), boundsOf(window, context)];
  const isMoving = entriesOf(window as AnyDocument).some(
    ([, given]) => isArray(given) && given[0] !== "unbounded",
  );
  const over = (partition: Partition): ((position: number) => Promise<Value>) => {
    let [accumulator, first, next] = [accumulation.start(null), 0, 0];
    let result: Value;
    return async (position) => {
      const [from, to] = bounds(partition.rows, position);
      if (from !== first || to < next)
        [accumulator, first, next, result] = [accumulation.start(null), from, from, undefined];
      for (; next < to; next++) {
        accumulator.add(partition.inputAt(next));
        result = undefined;
        if (next % 64 === 63) await stage.run.wait();
      }
      result ??= accumulator.result();
      // In a window MongoDB gives null for a deviation that is NaN, and in a moving one the narrowest integer for a sum.
      if (call.name.startsWith("$stdDev") && Number.isNaN(result)) return null;
      return isMoving && call.name === "$sum" && typeof result === "bigint"
        ? intOrLong(result)
        : result;
    };
  };
  return { input: accumulation.input, over };
}

function boundsOf(window: DocumentValue, context: Context): Bounds {
  const { stage, sortBy } = context;
  const call = new Call("window", window, `${stage.at}.window`, stage.compiler);
  const members = call.members([], ["documents", "range", "unit"]);
  if (members.has("range") && !members.has("documents")) return rangeBounds(call, members, context);
  if (members.size > Number(members.has("documents")))
    throw call.malformed("give documents, or range with or without a unit", 9);
  const [lower, upper] = offsetsOf(
    call,
    members.get("documents") ?? ["unbounded", "unbounded"],
    stage,
  );
  if ([lower, upper].some((offset) => offset !== undefined && exactInt(offset) === undefined))
    throw call.malformed("a bound of documents is no integer; give one", 9);
  if (sortBy.length === 0 && (lower ?? upper) !== undefined)
    throw call.malformed("a window of documents needs an order; give sortBy", 5_339_901);
  const [before, after] = [exactInt(lower) ?? -Infinity, exactInt(upper) ?? Infinity];
  return ({ length }, position) => [
    Math.max(0, position + before),
    Math.max(0, Math.min(length, position + after + 1)),
  ];
}

/** The two bounds as numbers; `undefined` for `unbounded`. */
function offsetsOf(call: Call, given: Value, stage: StageCall): Value[] {
  if (!isArray(given) || given.length !== 2)
    throw call.malformed("give a lower and an upper bound", 9);
  const offsets = given.map((bound) => {
    if (bound === "unbounded") return undefined;
    const offset = bound === "current" ? 0 : stage.constant(bound, "a bound", 9);
    if (isNumber(offset)) return offset;
    throw call.malformed('a bound is no number; give one, or "current" or "unbounded"', 9);
  });
  const [lower, upper] = offsets;
  if (lower === undefined || upper === undefined || toDouble(lower) <= toDouble(upper))
    return offsets;
  throw call.malformed("the lower bound exceeds the upper one; swap them", 5_339_900);
}

function rangeBounds(
  call: Call,
  members: ReadonlyMap<string, DocumentValue>,
  { stage, sortBy }: Context,
): Bounds {
  if (sortBy.length !== 1 || sortBy[0]!.direction !== 1)
    throw call.malformed("a range needs sortBy with one ascending field; give that", 5_339_902);
  const unit = members.get("unit");
  const range = members.get("range") as readonly DocumentValue[];
  const limits = offsetsOf(call, range, stage).map((amount) => {
    if (amount === undefined) return undefined;
    const sum =
      unit === undefined
        ? { $add: ["$$ROOT", amount] }
        : { $dateAdd: { startDate: "$$ROOT", unit, amount } };
    return compileExpression(sum, call.at);
  });
  const { scope } = stage.within;
  return (rows, position) => {
    const value = rows[position]!.key[1];
    if (value === undefined || !(unit === undefined ? isNumber(value) : isDate(value)))
      throw stage.needs(
        unit === undefined ? "a number to sort a range by" : "a date to sort a range by",
        value,
        5_429_414,
      );
    const end = (bound: 0 | 1): number => {
      if (range[bound] === "current") return position + bound; // the document itself, without its equals
      const limit = limits[bound]?.evaluate(value, scope);
      if (limit === undefined) return bound * rows.length;
      return firstIndex(
        rows.length,
        (at) => Math.sign(compareValues(rows[at]!.key[1], limit)) >= bound,
      );
    };
    return [end(0), end(1)];
  };
}
