/** The stages that read other collections, or run pipelines of their own. */
import {
  type DocumentValue,
  MemberNames,
  appendMembers,
  documentOf,
  encodeDocument,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { FIND_STAGE } from "@kvs/protocol/internal";
import { type Collation, parseCollation } from "../../language/collation/collation.ts";
import { idOf } from "../../rows/document-id.ts";
import { elementsAt } from "../distinct.ts";
import { type Value, isArray } from "../../language/expression/evaluation.ts";
import { readExpression } from "../../language/expression/expression-compiler.ts";
import { isUnsteady } from "../../plans/expression-bounds.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { EncodedList, EncodedPath } from "./encoded-parts.ts";
import { equalityJoin } from "./equality-join.ts";
import { joinById } from "./join-by-id.ts";
import { localValues } from "./join-shape.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { PipelineQuery, joinFilter, joinPathOf } from "./pipeline-query.ts";
import { RANKED_STAGES } from "./ranked-stages.ts";
import { FUSION_STAGES } from "./score-stages.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import {
  type GivenStage,
  JOIN_STAGE,
  type Join,
  NO_INPUT,
  Output,
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  givenStages,
  mapped,
  visitAll,
  heapBytes,
} from "./stage.ts";
import { filterOf, matching, planWithoutIndex } from "./stream-stages.ts";
import { unwindOptions } from "./unwind.ts";
import { metaOf, withMeta } from "../../language/document-meta.ts";

/** Whether a stage reads no input. It is then the first of its pipeline. */
export function isSource(stage: GivenStage | undefined): boolean {
  const name = stage?.name ?? "";
  return (
    name === "$documents" ||
    name === FIND_STAGE ||
    Object.hasOwn(RANKED_STAGES, name) ||
    Object.hasOwn(FUSION_STAGES, name)
  );
}

export const JOINING_STAGES: Stages = {
  $lookup: lookup,
  $graphLookup: graphLookup,
  $unionWith: unionWith,
  $facet: facet,
  [JOIN_STAGE]: joinFiltering,
};

type Members = ReadonlyMap<string, DocumentValue>;

/**
 * Makes a stage that sets the field `as` of each document to the list of documents that `find` yields for it. The
 * reservation that `find` gets is released before the next document.
 */
function joining(
  call: StageCall,
  as: Value,
  find: (document: StoredDocument, memory: StageMemory) => Stream,
): Stage {
  const { run, at } = call;
  const field = new EncodedPath(call.outputPath(as, "as"));
  // If an `$unwind` of the list follows, the join passes on one document for each batch of matches. The whole list is
  // then never built, so it may exceed the size of a document.
  const [next] = call.following;
  const unwind = next?.name === "$unwind" ? unwindOptions(next.operand) : {};
  const isInParts =
    memberOf(unwind, "path") === `$${as as string}` &&
    memberOf(unwind, "includeArrayIndex") === undefined;
  return async function* (input) {
    const [output, memory, listMemory] = [
      new Output(),
      run.memory.reserve(at),
      run.memory.reserve(at),
    ];
    const joined = async function* (document: StoredDocument): AsyncIterable<StoredDocument> {
      const withList = field.setterFor(wholeBytes(document));
      let list: EncodedList | undefined;
      for await (const found of find(document, memory)) {
        if (isInParts && list !== undefined && found.length > 0) {
          yield run.checked(withList(list.finish()), at);
          listMemory.release();
          list = undefined;
        }
        list = (list ?? new EncodedList(listMemory, at)).add(found);
      }
      yield run.checked(withList(list?.finish() ?? encodeDocument([])), at);
      listMemory.release();
      memory.release();
      await run.wait();
    };
    try {
      for await (const documents of input) {
        for (const document of documents)
          for await (const result of joined(document))
            if (output.add(withMeta(result, metaOf(document)))) yield output.take();
        if (!output.isEmpty) yield output.take();
      }
    } finally {
      listMemory.release();
      memory.release();
    }
  };
}

async function lookup(call: StageCall): Promise<Stage> {
  const members = lookupMembers(call);
  const stages = givenStages(
    members.has("pipeline") ? members.get("pipeline") : [],
    `${call.at}.pipeline`,
  );
  const from = sourceOf(call, members.get("from"), stages);
  const givenVariables = call.variables(members.get("let"));
  const variables = givenVariables.map(
    ([name, given]) => [name, call.compile(given, name)] as const,
  );
  const localPath = members.has("localField")
    ? call.path(members.get("localField"), "localField")
    : undefined;
  const join: Join = { call, values: localPath && [] };
  const collation = await collationOfJoin(call, from);
  const inner = { ...call.inner(variables.map(([name]) => name)), join, collation };
  if (localPath !== undefined) {
    const foreignPath = call.outputPath(members.get("foreignField"), "foreignField");
    const test = { name: JOIN_STAGE, operand: foreignPath.join("."), at: call.at };
    if (stages.every(({ name }) => name !== JOIN_STAGE))
      stages.splice(Number(isSource(stages[0]) || stages[0]?.name === "$geoNear"), 0, test);
  }
  const pipeline = await inner.compile(stages, inner, from);
  // The variables keep their values until the next document.
  const memory = call.run.memory.reserve(call.at);
  async function* find(document: StoredDocument): Stream {
    memory.release();
    join.values = await call.read(document, (evaluation) => {
      const bound = variables.map(
        ([name, evaluate]) => [name, evaluation.weigh(evaluate(evaluation))] as const,
      );
      call.enter(inner, bound);
      const wanted = localPath && localValues(evaluation, localPath, call.within);
      memory.add(bound.reduce((bytes, [, value]) => bytes + heapBytes(value), heapBytes(wanted)));
      return wanted;
    });
    yield* pipeline.stage(NO_INPUT);
  }
  const isSameForAll =
    localPath === undefined && variables.length === 0 && call.within.parents.length === 0;
  const plain = joining(
    call,
    members.get("as"),
    isSameForAll && !isUnsteady(call.operand) ? remembering(call, find) : find,
  );
  const as = call.outputPath(members.get("as"), "as");
  const compiled = { call, as, localPath, variables: givenVariables, pipeline, inner, find };
  return joinById(compiled, equalityJoin(compiled, plain));
}

async function collationOfJoin(
  { run, within }: StageCall,
  from: string | undefined,
): Promise<Collation | undefined> {
  if (within.joinsRelations !== true || from === undefined) return within.collation;
  return parseCollation(await run.collationOf(from));
}

function lookupMembers(call: StageCall): Members {
  const known = ["as", "from", "localField", "foreignField", "let", "pipeline"];
  const given = isDocument(call.operand) ? entriesOf(call.operand) : [];
  const members: Members = new Map(given.filter(([name, value]) => !isAbsent(name, value)));
  const unknown = [...members.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw call.malformed(
      `unknown argument ${quote(unknown)}; expected one of ${known.join(", ")}`,
      40_415,
    );
  const hasFields = members.has("localField");
  if (
    hasFields === members.has("foreignField") &&
    (members.has("pipeline") || (hasFields && !members.has("let")))
  )
    return members;
  throw call.malformed(
    'specify both "localField" and "foreignField", or a "pipeline"; "let" requires a "pipeline"',
    9,
  );
}

function isAbsent(name: string, value: Value): boolean {
  if (name === "localField" || name === "foreignField") return value === null || value === "";
  return name === "let" && value === null;
}

/** The collection of a sub-pipeline; `undefined` if it begins with `$documents`. */
function sourceOf(
  call: StageCall,
  given: Value,
  stages: readonly GivenStage[],
): string | undefined {
  return given === undefined && stages[0]?.name === "$documents"
    ? undefined
    : call.collection(given);
}

/**
 * Runs `JOIN_STAGE` as an ordinary filter. This is needed where the stage could not become part of the sub-pipeline's
 * query.
 */
function joinFiltering(call: StageCall): Stage {
  const path = joinPathOf(call);
  return (input) => matching(call, joinFilter({ path, values: call.within.join!.values! }))(input);
}

/**
 * Caches the results of a sub-pipeline that does not depend on the outer document. If the results do not fit in memory,
 * the sub-pipeline runs again for each document.
 */
function remembering(
  { run, at }: StageCall,
  find: (document: StoredDocument) => Stream,
): typeof find {
  const kept = run.memory.reserve(at);
  let results: StoredDocument[] | undefined;
  let hasRoom = true;
  return async function* (document) {
    if (results !== undefined) {
      yield* mapped([results], run, (each) => each);
      return;
    }
    const all: StoredDocument[] = [];
    for await (const found of find(document)) {
      for (const { id, data } of found) {
        hasRoom &&= kept.tryAdd(heapBytes(data) + heapBytes(id));
        if (hasRoom) all.push({ id, data: data.slice() });
      }
      yield found;
    }
    if (hasRoom) results = all;
    else kept.release();
  };
}

/** The most values that one query of `$graphLookup` asks for. */
const FRONTIER_VALUES = 1000;

/** `$graphLookup` searches breadth first, so each document is found at its least depth. */
function graphLookup(call: StageCall): Stage {
  const { run, within } = call;
  const members = call.members(
    ["from", "startWith", "connectFromField", "connectToField", "as"],
    ["maxDepth", "depthField", "restrictSearchWithMatch"],
  );
  const pathOf = (name: string): readonly string[] =>
    call.outputPath(members.get(name), name, 40_103);
  const source = run.source(call.collection(members.get("from")));
  const toPath = pathOf("connectToField").join(".");
  const startWith = call.compile(readExpression(members.get("startWith"), call.at), "startWith");
  const fromPath = pathOf("connectFromField");
  const fromNames = new MemberNames(new Set(fromPath.slice(0, 1)));
  const depthMax = members.has("maxDepth")
    ? call.count(members.get("maxDepth"), 0, 40_101)
    : Infinity;
  const depthField = members.has("depthField") ? new EncodedPath(pathOf("depthField")) : undefined;
  // In `$graphLookup`, unlike `$lookup`, the value `null` does not match a missing field.
  const isPresent = new Map([[toPath, { $exists: true }]]);
  const restriction = filterOf(call, members.get("restrictSearchWithMatch") ?? {});
  const join: Join = { call, values: [] };
  const plan = planWithoutIndex(call, { $and: [restriction, isPresent] });
  const query = new PipelineQuery({ ...call.inner(), join }, source, plan, toPath);
  return joining(call, members.get("as"), async function* (document, memory) {
    const [ids, asked] = [new Set<string | number>(), new Set<string | number>()];
    const isNew = (seen: Set<string | number>, key: string | number): boolean => {
      if (seen.has(key)) return false;
      memory.add(2 * keyBytes(key));
      seen.add(key);
      return true;
    };
    let next: DocumentValue[] = [];
    const follow = (values: readonly DocumentValue[]): void => {
      for (const value of values)
        if (isNew(asked, keyOf(value, within.collation))) next.push(value);
    };
    await call.read(document, (evaluation) =>
      follow([evaluation.weigh(startWith(evaluation))].flat().filter((each) => each !== undefined)),
    );
    for (let depth = 0; depth <= depthMax && next.length > 0; depth++) {
      const frontier = next;
      next = [];
      const visit = async (found: StoredDocument): Promise<StoredDocument | undefined> => {
        if (!isNew(ids, keyOf(idOf(found), undefined))) return undefined;
        await run.read(found, fromNames, (root) => follow(elementsAt(root, fromPath, 0)));
        const data = depthField?.setterFor(wholeBytes(found))(encodeDocument(BigInt(depth)));
        return data === undefined ? found : { id: undefined, data };
      };
      while (frontier.length > 0) {
        join.values = frontier.splice(-FRONTIER_VALUES);
        yield* mapped(query.found(), run, visit);
      }
    }
  });
}

async function unionWith(call: StageCall): Promise<Stage> {
  const { operand } = call;
  const members = isDocument(operand) ? call.members([], ["coll", "db", "pipeline"]) : undefined;
  const stages = givenStages(members?.get("pipeline") ?? [], `${call.at}.pipeline`);
  const inner = call.inner();
  const from = sourceOf(call, members === undefined ? operand : nameOf(members), stages);
  const { stage: pipeline } = await inner.compile(stages, inner, from);
  return async function* (input) {
    yield* input;
    call.enter(inner);
    yield* pipeline(NO_INPUT);
  };
}

/** The `{ db, coll }` among the members of `$unionWith`. */
function nameOf(members: Members): Value {
  return members.has("coll")
    ? documentOf([...members].filter(([name]) => name !== "pipeline"))
    : undefined;
}

async function facet(call: StageCall): Promise<Stage> {
  const { run, at } = call;
  const given = isDocument(call.operand) ? entriesOf(call.operand) : [];
  if (given.length === 0)
    throw call.malformed("the argument must be an object with at least one pipeline", 40_169);
  // The branches share the outer scope instead of copying it. They start before their input does, so a copy would lack
  // the `$$SEARCH_META` that a `$search` sets when it starts.
  const inner = { ...call.inner(), scope: call.within.scope };
  const branches: Stage[] = [];
  for (const [name, pipeline] of given) {
    if (call.outputPath(name, "a name").length > 1 || !isArray(pipeline))
      throw call.malformed(
        `invalid facet ${quote(name)}: its name must not contain a dot, and its value must be an array of stages`,
        name.includes(".") ? 16_412 : 40_170,
      );
    const stages = givenStages(pipeline, `${at}.${name}`, 40_171);
    branches.push((await inner.compile(stages, inner)).stage);
  }
  return async function* (input) {
    const memory = run.memory.reserve(at);
    try {
      const lists = await new Tee(input).readBy(
        branches.map((branch) => async (shared) => {
          const list = new EncodedList(memory, at);
          await visitAll(branch(shared), run, (document) => list.add([document]));
          return list.finish();
        }),
      );
      const members = given.flatMap(([name], position) => [encodeDocument(name), lists[position]!]);
      yield [await run.checked(appendMembers(encodeDocument({}), given.length, members), at)];
    } finally {
      memory.release();
    }
  };
}

type Step = IteratorResult<readonly StoredDocument[]>;

/** Gives one stream to several readers in lockstep: it takes the next batch once all that still read have asked for it. */
class Tee {
  readonly #input: AsyncIterator<readonly StoredDocument[]>;
  readonly #waiting: ((step: Step | Promise<Step>) => void)[] = [];
  #readers = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(input: Stream) {
    this.#input = input[Symbol.asyncIterator]();
  }

  /** Settles once all readers have ended. The first failure ends the others at their next batch. */
  async readBy<T>(readers: readonly ((input: Stream) => Promise<T>)[]): Promise<T[]> {
    const next = (): Promise<Step> =>
      new Promise((resolve) => {
        this.#waiting.push(resolve);
        this.#advance();
      });
    this.#readers = readers.length;
    const results = await Promise.all(
      readers.map((read) =>
        read({ [Symbol.asyncIterator]: () => ({ next }) })
          .catch((error: unknown) => void (this.#failure ??= { error }))
          .finally(() => {
            this.#readers--;
            this.#advance();
          }),
      ),
    );
    await this.#input.return?.();
    if (this.#failure !== undefined) throw this.#failure.error;
    return results as T[];
  }

  #advance(): void {
    if (this.#readers === 0 || this.#waiting.length < this.#readers) return;
    const step =
      this.#failure === undefined ? this.#input.next() : Promise.reject(this.#failure.error);
    for (const resolve of this.#waiting.splice(0)) resolve(step);
  }
}
