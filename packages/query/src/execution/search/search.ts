/**
 * Answers the request `search`. It runs several pipelines in one `PipelineRun`, so all of them see one snapshot.
 *
 * | search by | matches                                   | hits in the order of   |
 * |-----------|-------------------------------------------|------------------------|
 * | words     | those of `$search`                        | BM25                   |
 * | a vector  | the `nearest` of `$vectorSearch`          | similarity             |
 * | both      | the union of those two                    | `$rankFusion`          |
 * | neither   | those of the filter                       | the plan of the filter |
 *
 * All pages are cut from the same order, in which hits with equal scores are ordered by id. `SearchPlan.rankingParts`
 * explains how a search by vector keeps that order from page to page.
 *
 * The search index sorts and counts by the fields whose values it holds. For other fields the documents are read.
 */
import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  documentOf,
  encodeValueKey,
  entriesOf,
  memberOf,
  toHex,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import { FOUND_LIMITS, type SearchQuery, type SearchRequest } from "@kvs/protocol/internal";
import { counterOf, parseFacets } from "../../indexes/search/facets.ts";
import { Options } from "../../indexes/search/options.ts";
import { type DocumentMeta, metaOf, scoreOf } from "../../language/document-meta.ts";
import { parsePath } from "../../language/document-path.ts";
import { errorAt } from "../../language/expression/operator.ts";
import { projectStored } from "../../language/projection/project-in-turns.ts";
import { queryError } from "../../language/query-error.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { idOf } from "../../rows/document-id.ts";
import { type Results, contextOf, openAggregation } from "../aggregate/aggregate.ts";
import type { PipelineRun } from "../aggregate/pipeline-run.ts";
import { compilePipeline } from "../aggregate/pipeline.ts";
import { RankedStage } from "../aggregate/ranked-stages.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import {
  type GivenStage,
  NO_INPUT,
  type PipelineContext,
  StageCall,
  type Stream,
  mapped,
  planWithin,
  visitAll,
} from "../aggregate/stage.ts";
import { elementsAt } from "../distinct.ts";
import { objectWith } from "../queries.ts";
import { type Given, PLACE, SearchPlan, completionStage, stageOf } from "./search-plan.ts";

/** The documents that `SearchAnswers` describes. */
export async function* searchResults(request: SearchRequest, run: PipelineRun): Results {
  const { collection } = request;
  try {
    const sent = await openAggregation([collection], request.search.bytes, run);
    const { complete, ...options } = sent as object as Given<SearchQuery & { complete: string }>;
    const { comment, collation } = sent;
    const within = {
      ...contextOf({ pipeline: [], ...(collation && { collation }) }, run, run.firstCollation),
      source: { collection, comment },
      metaNames: () => META_NAMES,
      hasNativeScores: true as const,
    };
    if (complete === undefined) yield* new Search(options, within).results();
    else yield* completions(completionStage(complete, options), within);
  } catch (error) {
    throw withoutPlace(error);
  }
}

/** Highlights always count as wanted. A stage still makes them only if it has the option `highlight`. */
const META_NAMES: ReadonlySet<keyof DocumentMeta> = new Set(["searchHighlights"]);
const PLACE_IN_MESSAGE = new RegExp(`^at ${PLACE}\\b\\S*(?: … \\S*)?[:,] `, "u");

function withoutPlace(error: unknown): unknown {
  if (!isKvsError(error) || !PLACE_IN_MESSAGE.test(withoutCode(error))) return error;
  const { code, outcome, retryable, details } = error;
  // A message that begins with "expected" does not name its subject, so it keeps the name of the option.
  const message = withoutCode(error)
    .replace(/^at \S*\.(\w+): (?=expected )/u, "$1: ")
    .replace(PLACE_IN_MESSAGE, "");
  return new KvsError(code, message, { outcome, retryable, details });
}

async function* completions(stage: GivenStage, within: PipelineContext): Stream {
  const { run } = within;
  const all = memberOf(await metaBy(stage, within), "completions") as readonly DocumentValue[];
  yield* mapped([all], run, (completion) => run.encode(completion, PLACE));
}

/** What `$searchMeta` gives for the operand of a stage. */
async function metaBy(stage: GivenStage, within: PipelineContext): Promise<AnyDocument> {
  const search = await new RankedStage(new StageCall(stage, within)).open(0, true);
  try {
    return (await search.meta()) as AnyDocument;
  } finally {
    await search.close();
  }
}

/** The number of all matches, and the buckets of each facet as `$searchMeta` gives them. */
interface Counts {
  readonly total: number;
  readonly buckets: readonly (readonly DocumentValue[])[];
}

class Search {
  readonly #plan: SearchPlan;
  readonly #within: PipelineContext;
  readonly #projection: DocumentValue | undefined;

  constructor(options: Given<SearchQuery>, within: PipelineContext) {
    this.#plan = new SearchPlan(options);
    this.#within = within;
    this.#projection = options.projection;
  }

  async *results(): Stream {
    const { wantsTotal, facets, limit } = this.#plan;
    const { run } = this.#within;
    const hitOf = this.#hitMaker();
    const hits = limit === 0 ? NO_INPUT : await this.#hits();
    const counts = wantsTotal || facets.length > 0 ? await this.#count() : undefined;
    const named = facets.map(([path], at) => [path, counts!.buckets[at]!.map(bucketOf)] as const);
    const summary = { total: wantsTotal ? counts!.total : undefined, facets: documentOf(named) };
    yield [await run.encode(summary, PLACE)];
    yield* mapped(hits, run, hitOf);
  }

  // Hits

  async #hits(): Promise<Stream> {
    const { hasVector, sort } = this.#plan;
    return hasVector && sort.length === 0
      ? this.#pageOfParts()
      : this.#found(await this.#hitStages());
  }

  async *#pageOfParts(): Stream {
    const plan = this.#plan;
    const { skip, limit, nearest } = plan;
    const { run } = this.#within;
    // Only the `nearest` documents are counted, and no hit may lie beyond the total.
    const isCounted = plan.text === undefined && (plan.wantsTotal || plan.facets.length > 0);
    const end = Math.min(skip + limit, isCounted ? nearest : Infinity);
    if (end <= skip) return;
    const seen = new Set<string | number>();
    const memory = run.memory.reserve(PLACE);
    try {
      for (const { stages, size } of plan.rankingParts(end)) {
        yield* mapped(await this.#found(stages), run, (document) => {
          const key = keyOf(idOf(document), undefined);
          if (seen.size === end || seen.has(key)) return undefined;
          memory.add(keyBytes(key));
          return seen.add(key).size > skip ? document : undefined;
        });
        if (seen.size === end || seen.size < size) return;
      }
    } finally {
      memory.release();
    }
  }

  async #hitStages(): Promise<GivenStage[]> {
    const plan = this.#plan;
    const { skip, limit, sort, text, hasVector } = plan;
    const page = [...(skip > 0 ? [stageOf("$skip", skip)] : []), stageOf("$limit", limit)];
    if (sort.length === 0) return [this.#firstStage(), ...page];
    const isByIndex =
      text !== undefined &&
      !hasVector &&
      this.#within.collation === undefined &&
      (await this.#indexHolds(sort.map(([path]) => path)));
    // `$sort` is stable, so it keeps equal documents in the order of their scores. A sort by the index needs the score
    // as an explicit last key.
    if (!isByIndex) return [this.#firstStage(), stageOf("$sort", documentOf(sort)), ...page];
    const thenByScore = documentOf([...sort, ["$meta", { $meta: "searchScore" }]]);
    return [plan.textStage({ sort: thenByScore }), ...page];
  }

  #firstStage(): GivenStage {
    const plan = this.#plan;
    if (plan.text === undefined)
      return plan.hasVector ? plan.vectorStage(plan.nearest) : plan.filterStage();
    return plan.hasVector ? plan.fusionStage() : plan.textStage();
  }

  #hitMaker(): (found: StoredDocument) => Promise<StoredDocument> {
    const { run } = this.#within;
    const given = this.#projection;
    const { projection } =
      given === undefined
        ? NO_PROJECTION
        : planWithin(this.#within, { projection: given as never });
    return async (found) => {
      const meta = metaOf(found);
      const document = projection ? await projectStored(projection, found, run) : wholeBytes(found);
      const head = { score: scoreOf(meta) ?? 0, highlights: meta?.searchHighlights ?? [] };
      const data = objectWith(head, "document", document);
      if (data.length <= FOUND_LIMITS.maxBytes!) return { id: undefined, data };
      const message =
        "a search hit and its highlights exceed the document size limit; use a projection to return fewer fields";
      throw queryError("QUERY_RESULT_TOO_LARGE", message);
    };
  }

  // The total and the facets

  async #count(): Promise<Counts> {
    const plan = this.#plan;
    const { text, hasVector, facets } = plan;
    if (text === undefined) {
      const stage = this.#firstStage();
      if (facets.length > 0) return this.#countDocuments(await this.#found([stage]));
      return { total: await this.#countOf(stage), buckets: [] };
    }
    if (hasVector) return this.#countUnion();
    if (await this.#indexHolds(facets.map(([path]) => path))) return this.#countInIndex();
    return this.#countDocuments(await this.#found([plan.textStage(NO_HIGHLIGHT)]));
  }

  async #countOf(stage: GivenStage): Promise<number> {
    for await (const [counted] of await this.#found([stage, stageOf("$count", "count")]))
      return this.#within.run.read(counted!, undefined, (root) => numberAt(root, "count"));
    return 0;
  }

  /** @param more As in `SearchPlan.textStage`. */
  async #countInIndex(more: { readonly filter?: DocumentValue } = {}): Promise<Counts> {
    const { facets } = this.#plan;
    const facet = facets.length > 0 ? documentOf(facets) : undefined;
    const stage = this.#plan.textStage({
      ...NO_HIGHLIGHT,
      count: { type: "total" },
      facet,
      ...more,
    });
    const meta = await metaBy(stage, this.#within);
    const byPath = new Map(entriesOf((memberOf(meta, "facet") ?? {}) as AnyDocument));
    return {
      total: numberAt(memberOf(meta, "count") as AnyDocument, "total"),
      buckets: facets.map(([path]) => memberOf(byPath.get(path) as AnyDocument, "buckets") as []),
    };
  }

  /** Counts the union of the documents that match the words and those that are nearest to the vector. */
  async #countUnion(): Promise<Counts> {
    const plan = this.#plan;
    const { run } = this.#within;
    const nearest = await this.#found([plan.vectorStage(plan.nearest)]);
    const ids = new Map<string | number, DocumentValue>();
    const noted = mapped(nearest, run, (document) => {
      ids.set(keyOf(idOf(document), undefined), idOf(document));
      return document;
    });
    if (plan.facets.length > 0) {
      const all = await this.#found([plan.textStage(NO_HIGHLIGHT)]);
      const others = mapped(all, run, (each) =>
        ids.has(keyOf(idOf(each), undefined)) ? undefined : each,
      );
      return this.#countDocuments(noted, others);
    }
    await visitAll(noted, run, () => undefined);
    const ofWords = await this.#countInIndex();
    const ofBoth = await this.#countInIndex({ filter: { _id: { $in: [...ids.values()] } } });
    return { total: ofWords.total + ids.size - ofBoth.total, buckets: [] };
  }

  /** Reads the streams one after the other. */
  async #countDocuments(...streams: readonly Stream[]): Promise<Counts> {
    const { run } = this.#within;
    const given = new Options(documentOf(this.#plan.facets), PLACE, refuseFacet);
    const facets = parseFacets(given).map((facet) => ({
      names: parsePath(facet.path, "facets").names,
      counter: counterOf(facet),
    }));
    const members = new MemberNames(new Set(facets.map(({ names }) => names[0]!)));
    let total = 0;
    const add = (root: AnyDocument): void => {
      total++;
      for (const { names, counter } of facets) {
        const keys = elementsAt(root, names, 0).map((value) => encodeValueKey(value));
        counter.add(
          keys.length < 2 ? keys : [...new Map(keys.map((key) => [toHex(key), key])).values()],
        );
      }
    };
    for (const stream of streams)
      await visitAll(stream, run, (document) => run.read(document, members, add));
    const buckets = [];
    for (const { counter } of facets) buckets.push(await counter.buckets(run));
    return { total, buckets };
  }

  async #indexHolds(paths: readonly string[]): Promise<boolean> {
    if (paths.length === 0) return true;
    return new RankedStage(new StageCall(this.#plan.textStage(), this.#within)).holdsValues(paths);
  }

  /** Compiles stages. They run when the stream is read. */
  async #found(stages: readonly GivenStage[]): Promise<Stream> {
    const within = this.#within;
    return (await compilePipeline(stages, within, within.source)).stage(NO_INPUT);
  }
}

const NO_HIGHLIGHT = { highlight: undefined };
const NO_PROJECTION = { projection: undefined };

function refuseFacet(at: string, problem: string): Error {
  return errorAt("QUERY_BAD_OPERAND", at, problem);
}

function numberAt(document: AnyDocument, name: string): number {
  return Number(toPlain(memberOf(document, name)!));
}

function bucketOf(bucket: DocumentValue): DocumentValue {
  const members = bucket as AnyDocument;
  return { value: memberOf(members, "_id")!, count: numberAt(members, "count") };
}
