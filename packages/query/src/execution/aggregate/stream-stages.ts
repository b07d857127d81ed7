/** The stages that filter, change, cut and order documents. */
import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  compareBytes,
  documentOf,
  encodeDocument,
  entriesIn,
  isDocument,
  isEncodedArray,
} from "@kvs/codec";
import { type Soon } from "@kvs/env";
import { QueryExecution } from "../query-execution.ts";
import { type QueryPlan } from "../../plans/query-plan.ts";
import { parsePath } from "../../language/document-path.ts";
import { exactLong, isNumber } from "../../language/expression/arithmetic.ts";
import { Evaluation, type Value, isArray, isTruthy } from "../../language/expression/evaluation.ts";
import { describe } from "../../language/expression/operator.ts";
import { compileReshape } from "../../language/expression/reshape.ts";
import { type ExternalSorter } from "../../language/sort/external-sorter.ts";
import { type SortKey, sortKeyOf } from "../../language/sort/sort-key.ts";
import { type SortField, type SortSpec, withScores } from "../../language/sort/sort-spec.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { EncodedPath } from "./encoded-parts.ts";
import { refuseNear } from "./geo-near.ts";
import { type PipelineRun } from "./pipeline-run.ts";
import {
  type GivenStage,
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  expressionOptions,
  heapBytes,
  mapped,
  planWithin,
  visitAll,
  wholeOf,
} from "./stage.ts";
import { metaOf, withMeta } from "../../language/document-meta.ts";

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
  ...Object.fromEntries(RESHAPES.map((name) => [name, reshape])),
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
  throw call.malformed(`the filter is ${describe(given)}; give an object`, 15_959);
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
  return async function* (input) {
    // A change feed may be opened before its collection exists, so the collection's geo rules are looked up at the
    // first run.
    stage ??= filtering(run, (await within.fitFilter?.(plan)) ?? plan);
    yield* stage(input);
  };
}

export function planWithoutIndex(call: StageCall, filter: AnyDocument): QueryPlan {
  const plan = call.run.holding(planWithin(call.within, { filter }));
  refuseNear(plan.indexSearch, call.at);
  const operator = plan.indexSearch?.operator;
  if (operator !== undefined)
    throw call.malformed(
      `${operator} stands only in a $match that is the first stage; move it`,
      17_313,
    );
  return plan;
}

/** Keeps the documents that the filter of a plan matches. */
export function filtering(run: PipelineRun, plan: QueryPlan): Stage {
  const execution = new QueryExecution(plan, run.noSource, false);
  return async function* (input) {
    // An invalid geo shape or regular expression must raise its error even if the input is empty.
    if (plan.lists.length > 0) await execution.matching([]);
    for await (const some of input) {
      const found = await execution.matching(some);
      if (found.length > 0) yield found;
    }
  };
}

function reshape(call: StageCall): Stage {
  const { name, operand, at, within, run } = call;
  const place = at.slice(0, -name.length - 1);
  const apply = compileReshape({ [name]: operand }, place, expressionOptions(within));
  const change = (root: AnyDocument): Soon<StoredDocument> =>
    run.encode(apply(root, within.scope), at);
  const names = name === "$project" ? namesKeptBy(operand) : undefined;
  return (input) => mapped(input, run, (document) => run.read(document, names, change));
}

/**
 * If a valid `$project` only includes fields and adds `$meta`, returns the members that have to be decoded for it.
 * Returns `undefined` for any other projection.
 */
function namesKeptBy(projection: DocumentValue): MemberNames | undefined {
  const names = new Set<string>();
  for (const [path, value] of entriesIn(projection)) {
    const isFlag = typeof value === "boolean" || isNumber(value);
    const isKept = isFlag ? isTruthy(value) : entriesIn(value)[0]?.[0] === "$meta";
    if (isFlag && !isKept && path === "_id") continue;
    if (!isKept) return undefined;
    // The decoded members are a plain object, which would move a name such as "7" to the front.
    if (/^\d/u.test(path)) return undefined;
    names.add(path.split(".", 1)[0]!);
  }
  return names.size === 0 ? undefined : new MemberNames(names.add("_id"));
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
}

/** The documents in order, from the disk if they do not fit in memory. Equal ones keep their order. */
export async function* sorted(input: Stream, run: PipelineRun, sorting: Sorting): Stream {
  let sorter: ExternalSorter | undefined;
  const add = (document: StoredDocument, key: SortKey): Promise<void> | undefined =>
    (sorter ??= run.beginSort(sorting.sort, sorting.limit)).add(document, key);
  try {
    await visitAll(input, run, (document) => {
      const key = sorting.keyOf(document);
      return key instanceof Promise ? key.then((late) => add(document, late)) : add(document, key);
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
  return (input) => sorted(input, call.run, { sort: order, keyOf, limit });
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
    `the size is ${describe(size)}; give 1 or more`,
    isNumber(size) ? 28_747 : 28_746,
  );
}

/** The operand of `$unwind` in its long form. */
export function unwindOptions(operand: DocumentValue): AnyDocument {
  return isDocument(operand) ? operand : { path: operand };
}

function unwind(call: StageCall): Stage {
  const members =
    typeof call.operand === "string"
      ? new Map([["path", call.operand]])
      : call.members(["path"], ["includeArrayIndex", "preserveNullAndEmptyArrays"]);
  const [path, index, preserves = false] = [
    "path",
    "includeArrayIndex",
    "preserveNullAndEmptyArrays",
  ].map((name) => members.get(name));
  if (typeof path !== "string" || !path.startsWith("$"))
    throw call.malformed(
      'the path does not begin with $; write it as "$field"',
      typeof path === "string" ? 28_818 : 28_808,
    );
  if (typeof preserves !== "boolean")
    throw call.malformed("preserveNullAndEmptyArrays is no boolean; give true or false", 28_809);
  const field = new EncodedPath(call.outputPath(path.slice(1), "the path"));
  const indexField =
    index === undefined
      ? undefined
      : new EncodedPath(call.outputPath(index, "includeArrayIndex", 28_810));
  const indexed = ([data, position]: Unwound): Soon<StoredDocument> =>
    indexField === undefined
      ? { id: undefined, data }
      : call.run.checked(indexField.setterFor(data)(encodeDocument(position)), call.at);
  async function* elements(input: Stream): AsyncIterable<Iterable<Unwound>> {
    for await (const some of input) yield unwound(some, field, preserves === true);
  }
  return (input) => mapped(elements(input), call.run, indexed);
}

/** A copy of a document in which one element replaces the array, and the index of that element. */
type Unwound = readonly [document: Uint8Array, position: bigint | null];

const NULL = encodeDocument(null);

function* unwound(
  some: readonly StoredDocument[],
  field: EncodedPath,
  preserves: boolean,
): Iterable<Unwound> {
  for (const stored of some) {
    const document = wholeBytes(stored);
    const carryingMeta = (each: Unwound): Unwound => withMeta(each, metaOf(stored));
    const value = field.valueIn(document) ?? NULL;
    if (!isEncodedArray(value)) {
      if (preserves || compareBytes(value, NULL) !== 0) yield carryingMeta([document, null]);
      continue;
    }
    const walk = new MemberWalk(value);
    if (walk.count === 0 && preserves) yield carryingMeta([field.removedFrom(document), null]);
    const withElement = field.setterFor(document);
    for (let position = 0n; walk.find() === "found"; position++)
      yield carryingMeta([withElement(value.subarray(walk.from, walk.to)), position]);
  }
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
