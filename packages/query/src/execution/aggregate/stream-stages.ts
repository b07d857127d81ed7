/** The stages that filter, change, cut and order documents. */
import { type AnyDocument, type DocumentValue, documentOf, isDocument } from "@kvs/codec/internal";
import { type Soon, andThen } from "@kvs/env/internal";
import { type Offer, QueryExecution } from "../query-execution.ts";
import { type QueryPlan } from "../../plans/query-plan.ts";
import { parsePath } from "../../language/document-path.ts";
import { exactLong, isNumber } from "../../language/expression/arithmetic.ts";
import { Evaluation, type Value, isArray } from "../../language/expression/evaluation.ts";
import { describe } from "../../language/expression/operator.ts";
import { type ExternalSorter, sizeOf } from "../../language/sort/external-sorter.ts";
import { type SortKey, sortKeyOf } from "../../language/sort/sort-key.ts";
import {
  type SortField,
  type SortSpec,
  isByScore,
  withScores,
} from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type FilterNode, type ValueTest } from "../../language/filter/filter-node.ts";
import { costOf } from "../../language/filter/sliced-filter.ts";
import { droppingLate } from "../../language/stored/document-sink.ts";
import { NO_MEMBER, type Paths } from "../../language/stored/path-reader.ts";
import { type DecodedStage, passingOn } from "./passing-on.ts";
import { refuseNear } from "./geo-near.ts";
import { type PipelineRun } from "./pipeline-run.ts";
import {
  type GivenStage,
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  heapBytes,
  mapped,
  planWithin,
  visitAll,
  wholeOf,
} from "./stage.ts";
import { reshapeStage } from "./reshape-stage.ts";
import { unwind } from "./unwind.ts";

/** The stages that yield exactly one document for each input document. */
const RESHAPES: readonly string[] = [
  "$set",
  "$addFields",
  "$unset",
  "$project",
  "$replaceRoot",
  "$replaceWith",
];

export const STREAM_STAGES: Stages = {
  ...Object.fromEntries(RESHAPES.map((name) => [name, reshapeStage])),
  $match: (call) => matching(call, filterOf(call)),
  $skip: (call) => cutting(countOf(call), Infinity),
  $limit: (call) => cutting(0, countOf(call)),
  $sort: sort,
  $sample: sample,
  $unwind: unwind,
  $redact: redact,
  $documents: documents,
};

/** The field of a sort by a computed key. */
export const BY_KEY: SortField = { path: parsePath("key"), direction: 1 };

export function filterOf(call: StageCall, given: Value = call.operand): AnyDocument {
  if (isDocument(given)) return given;
  throw call.malformed(`the filter must be an object, but got ${describe(given)}`, 15_959);
}

/** The operand of `$skip` or `$limit`. */
export function countOf(call: StageCall): number {
  if (call.name === "$skip") return call.count(call.operand, 0, 5_107_200);
  return call.count(call.operand, 1, exactLong(call.operand) === 0n ? 15_958 : 5_107_201);
}

export function matching(call: StageCall, filter: AnyDocument): Stage {
  const { run, within } = call;
  const plan = planWithoutIndex(call, filter);
  let stage: Stage | undefined;
  const fitted: Stage = async function* (input) {
    // A change feed may be opened before its collection exists, so its filter is adapted at the first run.
    stage ??= filtering(run, (await within.fitFilter?.(plan)) ?? plan);
    yield* stage(input);
  };
  let cost: number | undefined; // known once `filtering` has indexed the lists
  const apply: DecodedStage["apply"] = (some, evaluation) =>
    some.filter((document) => {
      cost ??= costOf(plan.filter, plan.lists, plan.collation);
      evaluation.spend(Math.ceil((cost * sizeOf(document)) / DECODED_BYTES_PER_STEP));
      return plan.matches(document);
    });
  const passing = passingOn(call, fitted, { paths: pathsTestedBy(plan.filter), apply });
  return (input) => {
    const output = passing(input);
    output.offerTo?.(DROP_UNMATCHED); // an offer of the next stage replaces this one
    return output;
  };
}

/** Takes a stored document of which a filter has left nothing. */
const DROP_UNMATCHED: Offer = {
  documents: { paths: [], prepare: (left) => left.length === 0, commit: () => undefined },
  onlyDrops: true,
};

/** A condition takes about one step of an expression for so many bytes of a decoded document. */
const DECODED_BYTES_PER_STEP = 64;

/** `undefined` if the filter has a test whose work its values do not bound, or that depends on the collection. */
function pathsTestedBy(node: FilterNode): Paths | undefined {
  if (node.type === "not") return pathsTestedBy(node.filter);
  if (node.type === "field") {
    const names = node.path.split(".");
    if (isGeospatial(node.test)) return undefined;
    return [ignoresMembers(node.test) ? [...names, NO_MEMBER] : names];
  }
  if (!("filters" in node)) return undefined;
  const parts = node.filters.map(pathsTestedBy);
  return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
}

function ignoresMembers(test: ValueTest): boolean {
  if (test.type === "compare") return isArray(test.value) && test.value.length === 0;
  return test.type === "size" || test.type === "exists";
}

function isGeospatial(part: FilterNode | ValueTest): boolean {
  if ("filters" in part) return part.filters.some(isGeospatial);
  if ("filter" in part) return isGeospatial(part.filter);
  return "test" in part ? isGeospatial(part.test) : part.type === "geo";
}

export function planWithoutIndex(call: StageCall, filter: AnyDocument): QueryPlan {
  const plan = call.run.holding(planWithin(call.within, { filter }));
  refuseNear(plan.indexSearch, call.at);
  const operator = plan.indexSearch?.operator;
  if (operator !== undefined)
    throw call.malformed(
      `${operator} is only allowed in a $match that is the first stage of the pipeline`,
      17_313,
    );
  return plan;
}

/** Keeps the documents that the filter of a plan matches. */
export function filtering(run: PipelineRun, plan: QueryPlan): Stage {
  const execution = new QueryExecution(plan, run.noSource);
  return async function* (input) {
    // An invalid geo shape or regular expression must raise its error even if the input is empty.
    if (plan.lists.length > 0) await execution.matching([]);
    for await (const some of input) {
      const found = await execution.matching(some);
      if (found.length > 0) yield found;
    }
  };
}

export function cutting(skip: number, limit: number): Stage {
  return async function* (input) {
    let seen = 0;
    for await (const some of input) {
      const kept = some.slice(Math.max(0, skip - seen), skip + limit - seen);
      seen += some.length;
      if (kept.length > 0) yield kept;
      if (seen >= skip + limit) return;
    }
  };
}

/** How a stage sorts. */
export interface Sorting {
  readonly sort: SortSpec;
  readonly keyOf: (document: StoredDocument) => Soon<SortKey>;
  /** How many of the first documents are wanted. */
  readonly limit?: number;
  /** True if the keys are those of `sortKeyOf`. They can then be read from stored bytes, also in the pages. */
  readonly isByFields?: boolean;
}

/** The documents in order, from the disk if they do not fit in memory. Equal ones keep their order. */
export async function* sorted(input: Stream, run: PipelineRun, sorting: Sorting): Stream {
  let sorter: ExternalSorter | undefined;
  if (sorting.isByFields === true && sorting.limit! < Infinity)
    input.offerTo?.({ documents: droppingLate(sorting.sort, () => sorter), onlyDrops: true });
  try {
    await visitAll(input, run, (document) => {
      sorter ??= run.beginSort(sorting.sort, sorting.limit);
      if (sorting.isByFields === true && sorter.readKey(document)) return sorter.add(document);
      return andThen(sorting.keyOf(document), (key) => sorter!.add(document, key));
    });
    if (sorter !== undefined) yield* mapped(sorter.sorted(), run, (each) => each); // in smaller batches
  } finally {
    await run.endSort(sorter);
  }
}

/** The documents in the order of a sort that `call.order` gave. */
export function sortedBy(call: StageCall, order: SortSpec): Stage {
  const keyOf = (document: StoredDocument): Soon<SortKey> =>
    call.read(document, ({ root }) =>
      withScores(sortKeyOf(root as AnyDocument, order), order, document),
    );
  const limit = wantedBy(call.following);
  return (input) =>
    sorted(input, call.run, { sort: order, keyOf, limit, isByFields: !order.some(isByScore) });
}

function sort(call: StageCall): Stage {
  return sortedBy(call, call.order(call.operand));
}

/**
 * Returns the most documents that these stages will read, judging by their leading `$skip`s and `$limit`. The operands
 * are not checked here, because each stage checks its own.
 */
export function wantedBy(stages: readonly GivenStage[]): number {
  let skipped = 0;
  for (const { name, operand } of stages) {
    if (name === "$limit") return skipped + Number(exactLong(operand));
    if (name !== "$skip") break;
    skipped += Number(exactLong(operand));
  }
  return Infinity;
}

function sample(call: StageCall): Stage {
  const { run } = call;
  const limit = sampleSize(call);
  const keyOf = (): SortKey => [run.scope.random.nextFloat()];
  return (input) => sorted(input, run, { sort: [BY_KEY], keyOf, limit });
}

export function sampleSize(call: StageCall): number {
  const size = call.members(["size"]).get("size");
  const count = isNumber(size) ? wholeOf(size) : 0;
  if (count > 0) return count;
  throw call.malformed(
    `"size" must be a number of at least 1, but got ${describe(size)}`,
    isNumber(size) ? 28_747 : 28_746,
  );
}

/** The values of `$$KEEP`, `$$PRUNE` and `$$DESCEND`. */
const VERDICTS = ["keep", "prune", "descend"];

function redact(call: StageCall): Stage {
  const { run, at, within } = call;
  const names = ["CURRENT", ...VERDICTS.map((verdict) => verdict.toUpperCase())];
  const { evaluate, slot, steps } = call.compiler.bind(names, call.operand, at);
  const redacted = (value: DocumentValue, evaluation: Evaluation): Value => {
    evaluation.spend(1);
    if (isArray(value))
      return value.map((each) => redacted(each, evaluation)).filter((each) => each !== undefined);
    if (!isDocument(value)) return value;
    for (const [offset, bound] of [value, ...VERDICTS].entries())
      evaluation.slots[slot + offset] = bound;
    evaluation.spend(steps);
    const verdict = evaluate(evaluation);
    if (verdict === "keep") return value;
    if (verdict === "prune") return undefined;
    if (verdict !== "descend") throw call.needs("$$KEEP, $$PRUNE or $$DESCEND", verdict, 17_053);
    const members = evaluation
      .entries(value)
      .map(([name, member]) => [name, redacted(member, evaluation)] as const);
    return documentOf(
      members.filter((member): member is [string, DocumentValue] => member[1] !== undefined),
    );
  };
  const change = (root: AnyDocument): Soon<StoredDocument | undefined> => {
    const left = redacted(root, new Evaluation(root, within.scope));
    return left === undefined ? undefined : run.encode(left, at);
  };
  return (input) => mapped(input, run, (document) => run.read(document, undefined, change));
}

function documents(call: StageCall): Stage {
  const evaluate = call.compiler.compile(call.operand, call.at);
  const memory = call.run.memory.reserve(call.at);
  return async function* () {
    const evaluation = new Evaluation({}, call.within.scope);
    const list = call.array(evaluation.weigh(evaluate(evaluation)), 5_858_203);
    // In a sub-pipeline this stage runs many times, so release the list of the previous run.
    memory.release();
    memory.add(heapBytes(list));
    yield* mapped([list], call.run, (value) => {
      if (!isDocument(value)) throw call.needs("an array of objects", value, 40_228);
      return call.run.encode(value, call.at);
    });
  };
}
