/**
 * `$group`, `$count` and `$sortByCount`. Documents are grouped in a hash table.
 *
 * When the table runs out of memory, it spills: the state of each group goes into an external sort by the group's key,
 * and so do the inputs of all later documents. The sort is stable, so the saved state of a key comes out first, and the
 * later inputs of that key follow in their original order. The value of each group therefore does not depend on the
 * available memory. The order of the groups does.
 */
import {
  type AnyDocument,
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
import { type Column, addInputs } from "./accumulator-columns.ts";
import { type WeighedAccumulation, compileAccumulation } from "./accumulators.ts";
import { ColumnGrouping, type GroupsInMemory } from "./column-groups.ts";
import { groupSink } from "./group-sink.ts";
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

/** The memory that a group needs beside its key, its `_id` and its accumulators. */
const GROUP_BYTES = 64;

function group(call: StageCall): Stage {
  const id = isDocument(call.operand) ? memberOf(call.operand, "_id") : undefined;
  if (id === undefined)
    throw call.malformed(
      "_id is required; use _id: null to put all documents in one group",
      isDocument(call.operand) ? 15_955 : 15_947,
    );
  const fields = entriesOf(call.operand as never).filter(([name]) => name !== "_id");
  const accumulated = new Grouping(call, fields);
  const evaluateId = idOf(call, id);
  call.decoded = {
    paths: call.paths,
    keptPaths: [],
    apply: (all, run) => groupedList(all, accumulated, evaluateId, run),
  };
  return grouping(accumulated, evaluateId);
}

/** The results of a `$group` whose whole input is this list. */
function groupedList(
  all: readonly AnyDocument[],
  fields: Grouping,
  evaluateId: Evaluator,
  run: Evaluation,
): AnyDocument[] {
  const { steps, within } = fields.call;
  const groups = new Groups(fields);
  const numbers = new Map<string | number, number>();
  for (const document of all) {
    run.root = document;
    run.spend(steps);
    const id = run.weigh(evaluateId(run)) ?? null;
    const key = keyOf(id, within.collation);
    if (!numbers.has(key)) {
      numbers.set(key, numbers.size);
      groups.start(id);
    }
    groups.add(numbers.get(key)!, fields.inputsOf(run));
  }
  return groups.ids.map((_, number) => groups.documentOf(number));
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
  const orNull: Evaluator = (run) =>
    documentOf([[only[0], memberOf(evaluate(run) as never, only[0]) ?? null]]);
  call.compiler.noteMembers(orNull, call.compiler.membersOf(evaluate)!);
  return orNull;
}

function count(call: StageCall): Stage {
  const name = countName(call);
  return async function* (input) {
    let total = 0;
    let offered = 0;
    const prepare: DocumentSink["prepare"] = (documents) => (offered = documents.length) >= 0;
    const inPlace = { slots: [], begin: () => void (offered = 0), prepare: () => ++offered > 0 };
    const commit = (): void => void (total += offered);
    input.offerTo?.({ documents: { paths: [], prepare, commit, inPlace } });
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

/** The accumulated fields of a stage. */
export class Grouping {
  readonly call: StageCall;
  readonly names: readonly string[];
  readonly accumulations: readonly WeighedAccumulation[];

  constructor(call: StageCall, fields: readonly (readonly [string, DocumentValue])[]) {
    this.call = call;
    this.names = fields.map(([name]) => name);
    this.accumulations = fields.map(([name, given]) => {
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
    return this.accumulations.map(({ input }) => input(evaluation));
  }

  /** The expressions of `inputsOf`. */
  get inputs(): Evaluator[] {
    return this.accumulations.map(({ given }) => given);
  }
}

/** Some groups of a stage, numbered from 0. Each accumulated field has a column with the state of all of them. */
export class Groups {
  readonly ids: DocumentValue[] = [];
  readonly columns: readonly Column[];
  readonly #fields: Grouping;

  constructor(fields: Grouping) {
    this.#fields = fields;
    this.columns = fields.accumulations.map((each) => each.newColumn());
  }

  /** Appends an empty group. @returns The bytes that its accumulators take. */
  start(id: DocumentValue): number {
    let bytes = 0;
    for (const column of this.columns) bytes += column.start(this.ids.length, id);
    this.ids.push(id);
    return bytes;
  }

  /** @returns By how many bytes the group has grown. */
  add(number: number, inputs: readonly Value[]): number {
    return addInputs(this.columns, number, inputs, 0);
  }

  documentOf(number: number, id: DocumentValue = this.ids[number]!): AnyDocument {
    const { names } = this.#fields;
    const members = names.map((name, at) => [name, this.columns[at]!.result(number)] as const);
    return documentOf([["_id", id], ...members]);
  }

  resultOf(number: number, id?: DocumentValue): Soon<StoredDocument> {
    const { run, at } = this.#fields.call;
    return run.encode(this.documentOf(number, id), at);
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
    input.offerTo?.({
      documents: groupSink(table, fields, id),
      // Columns cannot pause or decline, and computing the collation key of a string may take long.
      takeColumns: call.within.collation === undefined ? takeColumns : undefined,
    });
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

/**
 * A record in the external sort, with one list for each accumulator. If `isState` is true, the list is the
 * accumulator's saved state. Otherwise it holds the input from one document, and is empty if that input is missing.
 */
type Spilled = {
  readonly id: DocumentValue;
  readonly isState: boolean;
  readonly lists: readonly (readonly DocumentValue[])[];
};

export class GroupTable implements GroupsInMemory {
  /** Whether its groups have outgrown their memory. */
  isFull = false;
  readonly #fields: Grouping;
  readonly #call: StageCall;
  readonly #memory: StageMemory;
  /** The number of each group, by `keyOf` its `_id`. */
  readonly #numbers = new Map<string | number, number>();
  #groups: Groups;
  #sorter: ExternalSorter | undefined;
  /** The memory of a group that `groupOf` has just made. The next call of `grow` reserves it. */
  #newBytes = 0;

  constructor(fields: Grouping) {
    this.#fields = fields;
    this.#call = fields.call;
    this.#groups = new Groups(fields);
    this.#memory = fields.call.run.memory.reserve(fields.call.at);
  }

  get columns(): readonly Column[] {
    return this.#groups.columns;
  }

  get groupCount(): number {
    return this.#numbers.size;
  }

  /** Reserves memory for a cache, if there is room. */
  tryReserve(bytes: number): boolean {
    return this.#memory.tryAdd(bytes);
  }

  add(id: DocumentValue, inputs: readonly Value[]): Promise<void> | undefined {
    if (!this.isFull) {
      this.grow(this.#groups.add(this.groupOf(id), inputs));
      return this.isFull ? this.#spillAll() : undefined;
    }
    if (this.#sorter === undefined) return this.#spillAll().then(() => this.add(id, inputs));
    const lists = inputs.map((input) => (input === undefined ? [] : [input]));
    return this.#spill({ id, isState: false, lists });
  }

  groupOf(id: DocumentValue): number {
    const key = keyOf(id, this.#call.within.collation);
    let number = this.#numbers.get(key);
    if (number === undefined) {
      number = this.groupCount;
      this.#newBytes = GROUP_BYTES + keyBytes(key) + heapBytes(id) + this.#groups.start(id);
      this.#numbers.set(key, number);
    }
    return number;
  }

  grow(addedBytes: number): void {
    const bytes = addedBytes + this.#newBytes;
    this.#newBytes = 0;
    if (bytes === 0 || this.#memory.tryAdd(bytes)) return;
    if (this.groupCount > 1) this.isFull = true;
    else this.#memory.add(bytes); // the disk does not help one group, which has to be in memory at the end
  }

  async #spillAll(): Promise<void> {
    const { run, report } = this.#call;
    report.hasSpilled = true;
    this.#sorter = run.beginSort([BY_KEY]);
    this.#numbers.clear();
    for (const [number, id] of this.#groups.ids.entries()) {
      await this.#spill({
        id,
        isState: true,
        lists: this.columns.map((each) => each.save(number)),
      });
      await run.wait();
    }
    this.#groups = new Groups(this.#fields);
    this.#memory.release();
  }

  async #spill(record: Spilled): Promise<void> {
    const { run, at, within } = this.#call;
    await this.#sorter!.add(await run.encode(record, at), [collate(record.id, within.collation)]);
  }

  async *results(): Stream {
    const [fields, { run, within }] = [this.#fields, this.#call];
    if (this.#sorter === undefined) {
      yield* mapped([this.#numbers.values()], run, (number) => this.#groups.resultOf(number));
      return;
    }
    let current: { readonly key: string | number; readonly groups: Groups } | undefined;
    const add = async (record: Spilled): Promise<StoredDocument | undefined> => {
      const key = keyOf(record.id, within.collation);
      let ended: StoredDocument | undefined;
      if (current === undefined || (!Object.is(current.key, key) && current.key !== key)) {
        ended = current && (await current.groups.resultOf(0));
        this.#memory.release();
        current = { key, groups: new Groups(fields) };
        current.groups.start(record.id);
      }
      this.#memory.add(restore(current.groups, record));
      return ended;
    };
    yield* mapped(this.#sorter.sorted(), run, (record) =>
      run.read(record, undefined, add as never),
    );
    yield [await current!.groups.resultOf(0)];
  }

  close(): Promise<void> {
    this.#memory.release();
    return this.#call.run.endSort(this.#sorter);
  }
}

/** Adds a record to the first group. @returns By how many bytes the group has grown. */
function restore({ columns }: Groups, { isState, lists }: Spilled): number {
  let bytes = 0;
  for (const [at, column] of columns.entries()) {
    const values = lists[at]!;
    bytes += isState ? column.load(0, values) : column.add(0, values[0]);
  }
  return bytes;
}
