/** `$setWindowFields`: fields that are computed from a document's neighbours. One partition at a time is in memory. */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon, quote } from "@kvs/env/internal";
import { collate } from "../../language/collation/collation.ts";
import { exactInt, intOrLong } from "../../language/expression/arithmetic.ts";
import { type Evaluation, type Value, isArray } from "../../language/expression/evaluation.ts";
import { Call } from "../../language/expression/operator.ts";
import { compileReshape } from "../../language/expression/reshape.ts";
import { type SortKey, compareSortKeys, sortKeyOf } from "../../language/sort/sort-key.ts";
import { type SortSpec } from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type Column } from "./accumulator-columns.ts";
import { compileAccumulation } from "./accumulators.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { SERIES_FUNCTIONS } from "./series-functions.ts";
import { type Fold, folding } from "./sliding-fold.ts";
import {
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  mapped,
  heapBytes,
} from "./stage.ts";
import { BY_KEY, sorted } from "./stream-stages.ts";
import {
  type Context,
  type Partition,
  type Row,
  type WindowFunction,
  type WindowFunctions,
  boundsOf,
  checkPositional,
} from "./window-function.ts";
import { windowPercentiles } from "./window-percentiles.ts";

export const WINDOW_STAGES: Stages = { $setWindowFields: setWindowFields };

function setWindowFields(stage: StageCall): Stage {
  const { run, at, within } = stage;
  const members = stage.members(["output"], ["partitionBy", "sortBy"]);
  const order = members.get("sortBy") ?? {};
  const sortBy = compareValues(order, {}) === 0 ? [] : stage.order(order);
  const partitionBy = stage.compile(members.get("partitionBy") ?? null, "partitionBy");
  const output = members.get("output");
  if (!isDocument(output)) throw stage.malformed('"output" must be an object', 14);
  const functions = entriesOf(output).map(([name, given]) =>
    functionOf(name, given, stage, sortBy),
  );
  const keyIn = (evaluation: Evaluation): SortKey => {
    const value = evaluation.weigh(partitionBy(evaluation)) ?? null;
    if (isArray(value)) throw stage.needs('a non-array value for "partitionBy"', value, 14);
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
            yield* withFields(rows, memory);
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
      yield* withFields(rows, memory);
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
): (rows: readonly Row[], memory: StageMemory) => Stream {
  const names = output.map((_, field) => `field${field}`);
  const $set = documentOf(output.map(([path], field) => [path, `$$${names[field]}`]));
  const set = compileReshape({ $set }, at, { variables: names });
  return (rows, memory) => {
    const computers = functions.map((each, field) =>
      each.over({ rows, memory, inputAt: (position) => rows[position]!.inputs[field] }),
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

function functionOf(
  field: string,
  given: DocumentValue,
  stage: StageCall,
  sortBy: SortSpec,
): WindowFunction {
  const [only, other] = isDocument(given)
    ? entriesOf(given).filter(([name]) => name !== "window")
    : [];
  if (only === undefined || other !== undefined)
    throw stage.malformed(
      `${quote(field)} must have exactly one window function, such as {$sum: 1}, and an optional "window"`,
      9,
    );
  const call = new Call(...only, `${stage.at}.output.${field}.${only[0]}`, stage.compiler);
  const window = memberOf(given as AnyDocument, "window");
  return (FUNCTIONS.get(call.name) ?? accumulating)(call, { stage, sortBy, window });
}

const FUNCTIONS: ReadonlyMap<string, WindowFunctions[string]> = new Map(
  Object.entries({
    $rank: rank,
    $denseRank: rank,
    $documentNumber: rank,
    $shift: shift,
    $locf: lastObservation,
    $median: windowPercentiles,
    $percentile: windowPercentiles,
    ...SERIES_FUNCTIONS,
  }),
);

function rank(call: Call, context: Context): WindowFunction {
  if (context.window !== undefined)
    throw call.malformed(`${call.name} does not accept a "window"`, 5_371_601);
  if (compareValues(call.operand, {}) !== 0)
    throw call.malformed(`${call.name} takes no arguments; use {}`, 5_371_603);
  if (context.sortBy.length === 0)
    throw call.malformed(`${call.name} requires "sortBy"`, 5_371_602);
  const sort = [BY_KEY, ...context.sortBy];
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

function shift(call: Call, context: Context): WindowFunction {
  checkPositional(call, context);
  const members = call.members(["output", "by"], ["default"]);
  const by = exactInt(members.get("by"));
  if (by === undefined) throw call.malformed('"by" must be an integer', 9);
  const outside = context.stage.constant(members.get("default") ?? null, "default", 9);
  const output = call.compile(members.get("output")!, "output");
  return {
    input: (run) => run.weigh(output(run)),
    over: (partition) => (position) => {
      const value = partition.rows[position + by] && partition.inputAt(position + by);
      return value === undefined ? outside : value;
    },
  };
}

function lastObservation(call: Call, context: Context): WindowFunction {
  checkPositional(call, context, false);
  const input = call.compiler.compile(call.operand, call.at);
  return {
    input: (run) => run.weigh(input(run)),
    over(partition) {
      let last: Value;
      return (position) => (last = partition.inputAt(position) ?? last);
    },
  };
}

function accumulating(call: Call, context: Context): WindowFunction {
  const { stage, window = {} } = context;
  const [accumulation, bounds] = [compileAccumulation(call, stage), boundsOf(context)];
  const isMoving = entriesOf(window as AnyDocument).some(
    ([, given]) => isArray(given) && given[0] !== "unbounded",
  );
  // Two results differ from those of `$group`, as in MongoDB. A standard deviation of NaN becomes null. In a window
  // whose start moves, a sum of integers gets the narrowest integer type that holds it.
  const adjusted = (result: DocumentValue): DocumentValue => {
    if (call.name.startsWith("$stdDev") && Number.isNaN(result)) return null;
    return isMoving && call.name === "$sum" && typeof result === "bigint"
      ? intOrLong(result)
      : result;
  };
  return {
    input: accumulation.input,
    over: (partition) =>
      folding(
        partition,
        bounds,
        stage,
        () => new Accumulated(partition, accumulation.newColumn(), adjusted),
      ),
  };
}

class Accumulated implements Fold<DocumentValue> {
  readonly #partition: Partition;
  /** Has one group. */
  readonly #column: Column;
  readonly #adjusted: (result: DocumentValue) => DocumentValue;

  constructor(
    partition: Partition,
    column: Column,
    adjusted: (result: DocumentValue) => DocumentValue,
  ) {
    this.#partition = partition;
    this.#column = column;
    column.start(0, null);
    this.#adjusted = adjusted;
  }

  /**
   * Counts the saved values, and also the members of the first, because `$mergeObjects` saves all its values in one
   * object.
   */
  get size(): number {
    const saved = this.#column.save(0);
    return saved.length + entriesIn(saved[0]).length;
  }

  add(position: number): void {
    this.#column.add(0, this.#partition.inputAt(position));
  }

  append(later: Accumulated): void {
    this.#column.load(0, later.#column.save(0));
  }

  result(): DocumentValue {
    return this.#adjusted(this.#column.result(0));
  }
}
