/**
 * Views. The database stores their definitions, and refuses every request for the documents of one. A read that is
 * refused so is sent again as a pipeline on the view's collection. Reads of collections therefore pay nothing for views.
 *
 * The second request has the rights of its caller: a view gives no access to a collection that the roles leave out.
 */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  encodeDocument,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { isKvsError, quote } from "@kvs/env/internal";
import {
  type Aggregation,
  type CollectionDescription,
  type DataRequest,
  type Executor,
  QUERY_LIMITS,
  type RequestContext,
  type RequestOf,
  aggregateRequest,
} from "@kvs/protocol/internal";
import type { Scope } from "../command.ts";
import { mongoError, unsupported } from "./errors.ts";

/** As in MongoDB. */
const DEPTH_MAX = 20;
/** Of all definitions in one pipeline, each counted as often as it is used. Twenty views that each name the next twice use a million. */
const BYTES_MAX: number = 512 << 10;
const SIMPLE = { locale: "simple" };
const COLLATION_DEFAULTS: Readonly<Record<string, DocumentValue>> = {
  locale: null,
  caseLevel: false,
  caseFirst: "off",
  strength: 3,
  numericOrdering: false,
  alternate: "non-ignorable",
  maxVariable: "punct",
  normalization: false,
  backwards: false,
};
/** Stages that write, or that read no documents. */
const FOREIGN_STAGES = new Set("$out $merge $changeStream $collStats $currentOp".split(" "));

/** The stages that read another collection, and the member that names it. */
const JOINS: ReadonlyMap<string, string> = new Map([
  ["$lookup", "from"],
  ["$graphLookup", "from"],
  ["$unionWith", "coll"],
]);

type Options = CollectionDescription["options"];
type Stages = readonly DocumentValue[];

/** A collection, and the stages that are applied to it. */
interface Source {
  readonly collection: string;
  readonly stages: Stages;
}

export function isViewError(error: unknown): boolean {
  return isKvsError(error, "COLLECTION_IS_VIEW");
}

/** The same pipeline with the definitions of all views that it reads in their places. */
export async function withoutViews(
  scope: Scope,
  name: string,
  aggregation: Aggregation,
): Promise<[collection: string, aggregation: Aggregation]> {
  const expansion = new Expansion(scope, new Map());
  const own = name === "" ? undefined : await expansion.optionsOf(name);
  expansion.collation = aggregation.collation ?? own?.collation ?? SIMPLE;
  const { collection, stages } = await expansion.source(name, []);
  const pipeline = [...stages, ...(await expansion.stages(aggregation.pipeline as Stages, []))];
  return [collection, { ...aggregation, pipeline, collation: expansion.collation } as Aggregation];
}

/**
 * The scope of a change stream, whose first step fails on a view. The name is looked up after that step, which would
 * otherwise miss the writes in between.
 */
export function watchingNoView(scope: Scope): Scope {
  let isChecked = false;
  const execute = async (request: DataRequest, context: RequestContext): Promise<unknown> => {
    const answer = await scope.executor.execute(request, context);
    if (isChecked || request.type !== "watch" || request.collection === undefined) return answer;
    isChecked = true;
    const { collection: name } = request;
    const [found] = await scope.executor.execute({ type: "collections", name }, context);
    if (found?.options.viewOn === undefined) return answer;
    throw mongoError(
      "CommandNotSupportedOnView",
      `${quote(name)} is a view; watch the underlying collection instead`,
    );
  };
  return { ...scope, executor: { execute: execute as Executor["execute"] } };
}

/** Refuses a definition that could not be read: a wrong stage, a cycle, another collation than that of a view below. */
export async function checkView(scope: Scope, name: string, options: Options): Promise<void> {
  if (options.viewOn === "")
    throw mongoError("BadValue", "viewOn must be the name of a collection or a view");
  const expansion = new Expansion(scope, new Map([[name, options]]));
  const collation = (expansion.collation = options.collation ?? SIMPLE);
  const { collection, stages } = await expansion.source(name, []);
  // The database compiles the stages of a join, though no document reaches it.
  const join = { $lookup: { from: collection, pipeline: stages, as: "all" } };
  const pipeline = [{ $match: { _id: { $in: [] } } }, join];
  const request = aggregateRequest(collection, { pipeline, collation } as Aggregation);
  const batches = await scope.executor.execute(request as RequestOf<"aggregate">, scope.context);
  await batches.next(1, 1).finally(() => batches.close());
}

/** Also at each read: KVS's own protocol stores any definition, and an `$out` in one would have the rights of its reader. */
function checkStages(stages: Stages): void {
  for (const stage of stages) {
    if (!isDocument(stage)) throw mongoError("TypeMismatch", "a stage must be a document");
    if (FOREIGN_STAGES.has(nameOf(stage)))
      throw mongoError(
        "OptionNotSupportedOnView",
        `${nameOf(stage)} cannot be used in a view definition`,
      );
  }
}

/** Puts definitions into one pipeline. Each method takes the views that it is within, the outermost first. */
class Expansion {
  /** That of the whole pipeline, which each view has to share. */
  collation: object = SIMPLE;
  readonly #scope: Scope;
  readonly #known: Map<string, Options | undefined>;
  #bytes = 0;

  constructor(scope: Scope, known: Map<string, Options | undefined>) {
    this.#scope = scope;
    this.#known = known;
  }

  async optionsOf(name: string): Promise<Options | undefined> {
    if (!this.#known.has(name)) {
      const { executor, context } = this.#scope;
      const [found] = await executor.execute({ type: "collections", name }, context);
      this.#known.set(name, found?.options);
    }
    return this.#known.get(name);
  }

  async source(name: string, within: readonly string[]): Promise<Source> {
    const {
      viewOn,
      pipeline = [],
      collation = SIMPLE,
    } = (name && (await this.optionsOf(name))) || {};
    if (viewOn === undefined) return { collection: name, stages: [] };
    checkStages(pipeline as Stages);
    const path = [...within, name];
    if (within.includes(name))
      throw mongoError(
        "GraphContainsCycle",
        `the view definitions form a cycle: ${path.join(" => ")}`,
      );
    if (path.length > DEPTH_MAX)
      throw mongoError(
        "ViewDepthLimitExceeded",
        `views can be nested at most ${DEPTH_MAX} levels deep`,
      );
    if ((this.#bytes += encodeDocument(pipeline as DocumentValue, QUERY_LIMITS).length) > BYTES_MAX)
      throw mongoError(
        "ViewPipelineMaxSizeExceeded",
        `the combined view pipelines exceed the limit of ${BYTES_MAX} bytes`,
      );
    if (!isSameCollation(collation, this.collation))
      throw mongoError(
        "OptionNotSupportedOnView",
        `the view ${quote(name)} has a different collation; ` +
          "an operation and all the views that it reads must use the same one",
      );
    const below = await this.source(viewOn, path);
    const own = await this.stages(pipeline as Stages, path);
    return { collection: below.collection, stages: [...below.stages, ...own] };
  }

  async stages(stages: Stages, within: readonly string[]): Promise<Stages> {
    const expanded: DocumentValue[] = [];
    for (const stage of stages) {
      const [[name, operand] = [], other] = entriesIn(stage);
      const isStage = name !== undefined && other === undefined;
      expanded.push(
        isStage ? new Map([[name, await this.#operand(name, operand!, within)]]) : stage,
      );
    }
    return expanded;
  }

  /** What is malformed stays as it is, for the database to refuse. */
  async #operand(
    stage: string,
    operand: DocumentValue,
    within: readonly string[],
  ): Promise<DocumentValue> {
    const place = JOINS.get(stage);
    const given = place === "coll" && typeof operand === "string" ? { coll: operand } : operand;
    if (!isDocument(given) || (place === undefined && stage !== "$facet")) return operand;
    const members = new Map(entriesOf(given));
    for (const [name, member] of members) {
      if (Array.isArray(member) && (place === undefined || name === "pipeline"))
        members.set(name, await this.stages(member, within));
    }
    if (place !== undefined) await this.#join(stage, members, within);
    return members;
  }

  async #join(
    stage: string,
    members: Map<string, DocumentValue>,
    within: readonly string[],
  ): Promise<void> {
    const place = JOINS.get(stage)!;
    const from = members.get(place);
    if (typeof from !== "string") return;
    const { collection, stages } = await this.source(from, within);
    members.set(place, collection);
    if (stages.length > 0) (stage === "$graphLookup" ? restrictGraph : prepend)(members, stages);
  }
}

/** The database tests `foreignField` before the pipeline, unless the stage `$_join` says where: after the view's stages. */
function prepend(join: Map<string, DocumentValue>, stages: Stages): void {
  const [field, own = []] = [join.get("foreignField"), join.get("pipeline")];
  const test = typeof field === "string" && field !== "" ? [{ $_join: field }] : [];
  if (Array.isArray(own)) join.set("pipeline", [...stages, ...test, ...own]);
}

function restrictGraph(join: Map<string, DocumentValue>, stages: Stages): void {
  const filters = stages.map((stage) => memberOf(stage as AnyDocument, "$match"));
  if (filters.includes(undefined))
    throw unsupported("$graphLookup from a view that has stages other than $match");
  const own = join.get("restrictSearchWithMatch") ?? {};
  join.set("restrictSearchWithMatch", { $and: [...(filters as DocumentValue[]), own] });
}

export function isSameCollation(left: object, right: object = SIMPLE): boolean {
  return compareValues(settingsOf(left), settingsOf(right)) === 0;
}

function settingsOf(collation: object): DocumentValue[] {
  const given = new Map(entriesOf(collation as AnyDocument));
  return Object.entries(COLLATION_DEFAULTS).map(([name, usual]) => given.get(name) ?? usual);
}

function nameOf(stage: DocumentValue): string {
  return entriesIn(stage)[0]?.[0] ?? "";
}
