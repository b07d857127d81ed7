/**
 * `$group`, `$count` and `$sortByCount`. Documents are grouped in a hash table.
 *
 * When the table runs out of memory, it spills: the state of each group goes into an external sort by the group's key,
 * and so do the inputs of all later documents. The sort is stable, so the saved state of a key comes out first, and the
 * later inputs of that key follow in their original order. The value of each group therefore does not depend on the
 * available memory. The order of the groups does.
 */
import {
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon, quote } from "@kvs/env/internal";
import { collate } from "../../language/collation/collation.ts";
import { isNumber } from "../../language/expression/arithmetic.ts";
import {
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "../../language/expression/evaluation.ts";
import { Call, describe } from "../../language/expression/operator.ts";
import { type ExternalSorter } from "../../language/sort/external-sorter.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type DocumentSink } from "../../language/stored/document-sink.ts";
import type { Offer } from "../query-execution.ts";
import {
  type Accumulator,
  type WeighedAccumulation,
  compileAccumulation,
  resume,
} from "./accumulators.ts";
import { ColumnGrouping, type GroupsInMemory } from "./column-groups.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import {
  type Stage,
  StageCall,
  type Stages,
  type Stream,
  mapped,
  visitAll,
  heapBytes,
} from "./stage.ts";
import { BY_KEY, sortedBy } from "./stream-stages.ts";

export const GROUP_STAGES: Stages = { $group: group, $count: count, $sortByCount: sortByCount };

/** The memory that a group needs for each accumulator, beside the values that the accumulator holds. */
const ACCUMULATOR_BYTES = 240;

function group(call: StageCall): Stage {
  const id = isDocument(call.operand) ? memberOf(call.operand, "_id") : undefined;
  if (id === undefined)
    throw call.malformed(
      "_id is required; use _id: null to put all documents in one group",
      isDocument(call.operand) ? 15_955 : 15_947,
    );
  const fields = entriesOf(call.operand as never).filter(([name]) => name !== "_id");
  return grouping(new Grouping(call, fields), idOf(call, id));
}

/** In an `_id` that is an object of one field, MongoDB takes a missing value for `null`. */
function idOf(call: StageCall, id: DocumentValue): Evaluator {
  const [only, other] = isDocument(id) ? entriesOf(id) : [];
  const isListed = only !== undefined && !only[0].startsWith("$");
  if (
    isListed &&
    entriesOf(id as never).some(([, each]) => typeof each === "boolean" || isNumber(each))
  )
    throw call.malformed(
      'a field of _id cannot be a number or a boolean; use "$field", or wrap the value in $literal',
      17_390,
    );
  const evaluate = call.compile(id, "_id");
  if (!isListed || other !== undefined) return evaluate;
  return (run) => documentOf([[only[0], memberOf(evaluate(run) as never, only[0]) ?? null]]);
}

function count(call: StageCall): Stage {
  const name = countName(call);
  return async function* (input) {
    let total = 0;
    let offered = 0;
    const prepare: DocumentSink["prepare"] = (documents) => (offered = documents.length) >= 0;
    input.offerTo?.({ documents: { paths: [], prepare, commit: () => void (total += offered) } });
    for await (const documents of input) total += documents.length;
    if (total > 0) yield [await call.run.encode(documentOf([[name, total]]), call.at)];
  };
}

export function countName(call: StageCall): string {
  const name = call.operand;
  const fault =
    typeof name === "string" ? COUNT_FAULTS.find(([form]) => form.test(name))?.[1] : 40_156;
  if (fault === undefined) return name as string;
  throw call.malformed(
    "the argument must be a field name other than _id, with no dots and no leading $",
    fault,
  );
}

/** The names that `$count` refuses, each with MongoDB's error code. */
const COUNT_FAULTS = [
  [/^$/u, 40_157],
  [/^\$/u, 40_158],
  [/\0/u, 40_159],
  [/\./u, 40_160],
  [/^_id$/u, 9_039_800],
] as const;

function sortByCount(call: StageCall): Stage {
  const { operand } = call;
  const start = isDocument(operand) ? entriesOf(operand)[0]?.[0] : operand;
  if (typeof start !== "string" || !start.startsWith("$"))
    throw call.malformed(
      'the argument must be a field path such as "$field", or an operator expression',
      40_148,
    );
  const counted = grouping(new Grouping(call, COUNT), call.compiler.compile(operand, call.at));
  return thenSorted(call, counted, { count: -1 });
}

/** The default output of buckets. */
export const COUNT: readonly [string, DocumentValue][] = [["count", { $sum: 1 }]];

export function thenSorted(call: StageCall, stage: Stage, sort: DocumentValue): Stage {
  const sorting = new StageCall(call, call.within, call.following);
  const sorted = sortedBy(sorting, sorting.order(sort));
  return (input) => sorted(stage(input));
}

export interface Group {
  id: DocumentValue;
  readonly accumulators: readonly Accumulator[];
}

/** The accumulated fields of a stage. */
export class Grouping {
  readonly call: StageCall;
  readonly #names: readonly string[];
  readonly #fields: readonly WeighedAccumulation[];

  constructor(call: StageCall, fields: readonly (readonly [string, DocumentValue])[]) {
    this.call = call;
    this.#names = fields.map(([name]) => name);
    this.#fields = fields.map(([name, given]) => {
      const [only, other] = isDocument(given) ? entriesOf(given) : [];
      if (only === undefined || other !== undefined || !only[0].startsWith("$"))
        throw call.malformed(
          `${quote(name)} must be an object with one accumulator, such as {$sum: 1}, but got ${describe(given)}`,
          other === undefined ? 40_234 : 40_238,
        );
      if (name.includes(".") || name.startsWith("$"))
        throw call.malformed(
          `the field name ${quote(name)} must not contain a dot or begin with $`,
          name.includes(".") ? 40_235 : 40_236,
        );
      if (isArray(only[1]))
        throw call.malformed(`${only[0]} takes a single argument here, not an array`, 40_237);
      return compileAccumulation(
        new Call(...only, `${call.at}.${name}.${only[0]}`, call.compiler),
        call,
      );
    });
  }

  inputsOf(evaluation: Evaluation): Value[] {
    return this.#fields.map(({ input }) => input(evaluation));
  }

  /** The expressions of `inputsOf`. */
  get inputs(): Evaluator[] {
    return this.#fields.map(({ given }) => given);
  }

  start(id: DocumentValue): Group {
    return { id, accumulators: this.#fields.map((field) => field.start(id)) };
  }

  /** @returns By how many bytes the group has grown. */
  add({ accumulators }: Group, inputs: readonly Value[]): number {
    let bytes = 0;
    for (let at = 0; at < accumulators.length; at++) bytes += accumulators[at]!.add(inputs[at]);
    return bytes;
  }

  resultOf({ id, accumulators }: Group): Soon<StoredDocument> {
    const members = this.#names.map((name, at) => [name, accumulators[at]!.result()] as const);
    return this.call.run.encode(documentOf([["_id", id], ...members]), this.call.at);
  }
}

export function grouping(fields: Grouping, id: Evaluator): Stage {
  const { call, inputs } = fields;
  const ofColumns = call.run.shortcuts["column-groups"];
  return async function* (input) {
    const table = new GroupTable(fields);
    // Made at the first bucket, so that other collections do not pay for it.
    let byColumns: { readonly grouping: ColumnGrouping | undefined } | undefined;
    const takeColumns: Offer["takeColumns"] = (bucket, indexes) => {
      byColumns ??= { grouping: ofColumns.isOn ? ColumnGrouping.of(call, id, inputs) : undefined };
      const takenCount = byColumns.grouping?.take(table, bucket, indexes) ?? 0;
      if (takenCount > 0) ofColumns.noteTaken();
      return takenCount;
    };
    // A sink cannot pause, and computing the collation key of a string may take long.
    if (call.within.collation === undefined)
      input.offerTo?.({ documents: sinkOf(table, fields, id), takeColumns });
    const add = (evaluation: Evaluation): Promise<void> | undefined =>
      table.add(evaluation.weigh(id(evaluation)) ?? null, fields.inputsOf(evaluation));
    try {
      await visitAll(input, call.run, (document) => call.read(document, add));
      yield* table.results();
    } finally {
      await table.close();
    }
  };
}

/** Adds documents to their groups for as long as the table has memory. `undefined` if the stage reads whole documents. */
function sinkOf(
  table: GroupTable,
  { call, inputs }: Grouping,
  id: Evaluator,
): DocumentSink | undefined {
  const { paths, steps } = call;
  if (paths === undefined) return undefined;
  /** The `_id` and the inputs of each prepared document. */
  const values: Value[] = [];
  let valueCount = 0;
  return {
    paths,
    prepare(documents, run) {
      if (table.isFull) return false;
      run.spend(steps * documents.length);
      valueCount = 0;
      for (let at = 0; at < documents.length; at++) {
        run.root = documents[at]!;
        values[valueCount++] = run.weigh(id(run));
        for (let input = 0; input < inputs.length; input++)
          values[valueCount++] = run.weigh(inputs[input]!(run));
      }
      return true;
    },
    commit() {
      for (let at = 0; at < valueCount;) {
        const { accumulators } = table.groupOf(values[at++] ?? null);
        let bytes = 0;
        for (let input = 0; input < accumulators.length; input++)
          bytes += accumulators[input]!.add(values[at++]);
        table.grow(bytes);
      }
    },
  };
}

/**
 * A record in the external sort, with one list for each accumulator. If `isState` is true, the list is the
 * accumulator's saved state. Otherwise it holds the input from one document, and is empty if that input is missing.
 */
type Spilled = {
  readonly id: DocumentValue;
  readonly isState: boolean;
  readonly lists: readonly (readonly DocumentValue[])[];
};

class GroupTable implements GroupsInMemory {
  /** Whether its groups have outgrown their memory. */
  isFull = false;
  readonly #fields: Grouping;
  readonly #call: StageCall;
  readonly #memory: StageMemory;
  readonly #groups = new Map<string | number, Group>();
  #sorter: ExternalSorter | undefined;
  /** The memory of a group that `groupOf` has just made. The next call of `grow` reserves it. */
  #newBytes = 0;

  constructor(fields: Grouping) {
    this.#fields = fields;
    this.#call = fields.call;
    this.#memory = fields.call.run.memory.reserve(fields.call.at);
  }

  add(id: DocumentValue, inputs: readonly Value[]): Promise<void> | undefined {
    if (!this.isFull) {
      this.grow(this.#fields.add(this.groupOf(id), inputs));
      return this.isFull ? this.#spillAll() : undefined;
    }
    if (this.#sorter === undefined) return this.#spillAll().then(() => this.add(id, inputs));
    const lists = inputs.map((input) => (input === undefined ? [] : [input]));
    return this.#spill({ id, isState: false, lists });
  }

  groupOf(id: DocumentValue): Group {
    const key = keyOf(id, this.#call.within.collation);
    let found = this.#groups.get(key);
    if (found === undefined) {
      this.#groups.set(key, (found = this.#fields.start(id)));
      this.#newBytes =
        keyBytes(key) + heapBytes(id) + (found.accumulators.length + 1) * ACCUMULATOR_BYTES;
    }
    return found;
  }

  grow(addedBytes: number): void {
    const bytes = addedBytes + this.#newBytes;
    this.#newBytes = 0;
    if (bytes === 0 || this.#memory.tryAdd(bytes)) return;
    if (this.#groups.size > 1) this.isFull = true;
    else this.#memory.add(bytes); // the disk does not help one group, which has to be in memory at the end
  }

  async #spillAll(): Promise<void> {
    const { run, report } = this.#call;
    report.hasSpilled = true;
    this.#sorter = run.beginSort([BY_KEY]);
    for (const [key, { id, accumulators }] of this.#groups) {
      await this.#spill({ id, isState: true, lists: accumulators.map((each) => each.save()) });
      this.#groups.delete(key);
      await run.wait();
    }
    this.#memory.release();
  }

  async #spill(record: Spilled): Promise<void> {
    const { run, at, within } = this.#call;
    await this.#sorter!.add(await run.encode(record, at), [collate(record.id, within.collation)]);
  }

  async *results(): Stream {
    const [fields, { run, within }] = [this.#fields, this.#call];
    if (this.#sorter === undefined) {
      yield* mapped([this.#groups.values()], run, (each) => fields.resultOf(each));
      return;
    }
    let current: { readonly key: string | number; readonly group: Group } | undefined;
    const add = async (record: Spilled): Promise<StoredDocument | undefined> => {
      const key = keyOf(record.id, within.collation);
      let ended: StoredDocument | undefined;
      if (current === undefined || (!Object.is(current.key, key) && current.key !== key)) {
        ended = current && (await fields.resultOf(current.group));
        this.#memory.release();
        current = { key, group: fields.start(record.id) };
      }
      this.#memory.add(restore(current.group, record));
      return ended;
    };
    yield* mapped(this.#sorter.sorted(), run, (record) =>
      run.read(record, undefined, add as never),
    );
    yield [await fields.resultOf(current!.group)];
  }

  close(): Promise<void> {
    this.#memory.release();
    return this.#call.run.endSort(this.#sorter);
  }
}

/** @returns By how many bytes the group has grown. */
function restore({ accumulators }: Group, { isState, lists }: Spilled): number {
  let bytes = 0;
  for (const [at, accumulator] of accumulators.entries()) {
    const values = lists[at]!;
    bytes += isState ? resume(accumulator, values) : accumulator.add(values[0]);
  }
  return bytes;
}
