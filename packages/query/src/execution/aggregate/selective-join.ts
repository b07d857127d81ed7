/**
 * A join is selective if its sub-pipeline has a filter, and an `$unwind` drops the documents without
 * a match. If few documents pass that filter, they are read first. Their keys then become an `$in`
 * of the outer query, which an index on the `localField` can serve.
 */
import { type DocumentValue, bsonTypeOf, entriesIn } from "@kvs/codec/internal";
import { headOf } from "../../language/sort/sorted-runs.ts";
import { PathReader } from "../../language/stored/path-reader.ts";
import { isInTransaction } from "../../plans/collection-view.ts";
import { type ForeignSide, type Lookup, attempt } from "./join-shape.ts";
import { listStageOf } from "./list-stages.ts";
import { ignoresOrder } from "./order-needs.ts";
import { PipelineQuery } from "./pipeline-query.ts";
import { effectOf, unwoundJoinOf } from "./stage-effects.ts";
import { type GivenStage, planWithin } from "./stage.ts";

/** A filter is selective if it passes at most one document in so many, with so many keys in all. */
const SELECTIVITY = 16;
const KEYS_MAX = 512;
const KEY_BYTES_MAX = 1024;
/** A scan tests about this many documents in the time in which one outer document is joined. */
const JOIN_COST = 32;
/** With a key of these types, `$in` may miss a document that the join would match. */
const REFUSED_TYPES: ReadonlySet<string> = new Set(["null", "object", "regex"]);

export function isSelective({ call }: Lookup, { filter }: ForeignSide): boolean {
  const [next] = call.following;
  return (
    entriesIn(filter).length > 0 && next !== undefined && unwoundJoinOf(call, next) !== undefined
  );
}

/** Narrows the query before a selective join, if that pays. Call it before the query begins. */
export async function narrowOuterQuery(lookup: Lookup, side: ForeignSide): Promise<void> {
  const { call, localPath, pipeline } = lookup;
  const outer = call.inputQuery;
  if (outer === undefined || localPath === undefined || !mayNarrow(lookup, outer)) return;
  const foreignRows = await pipeline.leading!.collectionRows();
  // The filter may need a scan of the joined collection, which few outer documents are not worth.
  const limit = Math.ceil(foreignRows / JOIN_COST);
  const counting = new PipelineQuery(call.within, outer.source, { ...outer.plan, limit });
  if ((await counting.count()) < limit) return;
  const documentsMax = Math.min(KEYS_MAX, Math.ceil(foreignRows / SELECTIVITY));
  const values = await passingKeys(lookup, side, documentsMax);
  if (values !== undefined) outer.narrowTo({ path: localPath.join("."), values });
}

function mayNarrow({ call, pipeline }: Lookup, { plan, source }: PipelineQuery): boolean {
  const { skip, limit, hint, indexSearch, sort } = plan;
  if (skip > 0 || limit < Infinity || (hint ?? indexSearch) !== undefined) return false;
  // A transaction would conflict with writes of every document that passes the filter.
  if (call.within.parents.length > 0 || isInTransaction(source)) return false;
  // These stages make nothing of an empty list.
  if (pipeline.calls.some((each) => listStageOf(each) === undefined)) return false;
  return allowsIndexOrder(call.following, sort.length > 0);
}

/** Whether these stages read all their input, and their results have an order of their own. */
function allowsIndexOrder(stages: readonly GivenStage[], isSorted: boolean): boolean {
  const deciding = stages.find((stage) => stage.name !== "$match" && effectOf(stage) === undefined);
  return deciding === undefined ? isSorted : deciding.name === "$sort" || ignoresOrder(stages);
}

/** The keys of the documents that pass the filter. `undefined` if they are too many, or unfit. */
async function passingKeys(
  lookup: Lookup,
  { filter, paths, keysOf }: ForeignSide,
  documentsMax: number,
): Promise<DocumentValue[] | undefined> {
  const { call, inner, pipeline } = lookup;
  call.enter(inner);
  const query = new PipelineQuery(inner, pipeline.leading!.source, planWithin(inner, { filter }));
  query.need = { ignoresOrder: true };
  const reader = new PathReader(paths);
  const keys: DocumentValue[] = [];
  let count = 0;
  for await (const documents of query.found()) {
    for (const document of documents) {
      const root = reader.read(document.data, 0, document.data.length, headOf(document));
      const own = root && reader.decodedBytes <= KEY_BYTES_MAX && attempt(lookup, root, keysOf);
      if (!Array.isArray(own) || ++count > documentsMax) return undefined;
      if (keys.push(...(own as DocumentValue[])) > KEYS_MAX) return undefined;
    }
  }
  return keys.some((key) => REFUSED_TYPES.has(bsonTypeOf(key))) ? undefined : keys;
}
