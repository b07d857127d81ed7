/** What a node tells about its slow queries and its indexes: docs/operating/operations.md. */
import { type Answers, type SlowQuery } from "@kvs/protocol";
import { DocumentRows } from "../../execution/document-rows.ts";
import { withSizes } from "../../indexes/collection-sizes.ts";
import { ID_INDEX } from "../../indexes/index-definition.ts";
import { type Index } from "../../indexes/index-kind.ts";
import { progressKey } from "../../indexes/index-rows.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { type CollectionView } from "../../plans/collection-view.ts";
import { adviceAmong } from "../../plans/index-advice.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { rowKey, rowRange } from "../../rows/rows.ts";
import { openIfExists } from "./open-existing.ts";

interface Store {
  readonly rows: RowStore;
  readonly spaces: SpaceList;
}

interface Place {
  readonly database: string;
  readonly collection: string;
}

/** An index that was made after a query ran is not suggested again, and a collection that is gone needs none. */
export async function listSlowQueries(store: Store): Promise<Answers["slowQueries"]> {
  const table = store.rows.slowQueries;
  const queries: SlowQuery[] = [];
  for (const { summary, wanted } of table?.list() ?? []) {
    await store.rows.budget.wait();
    const view = wanted.length === 0 ? undefined : await open(store, summary);
    try {
      const advice = view && adviceAmong(wanted, (await view.catalog()).maintained);
      queries.push({ ...summary, ...advice });
    } finally {
      view?.close();
    }
  }
  return { thresholdMs: table?.thresholdMs, queries };
}

export async function describeIndexUsage(
  store: Store,
  place: Place,
): Promise<Answers["indexUsage"]> {
  const { catalogs } = store.spaces;
  const { reads } = catalogs;
  const view = await open(store, place);
  if (view === undefined) return { sinceMs: reads.sinceMs, indexes: [] };
  try {
    const source = { rows: store.rows, catalogs, signal: undefined };
    const [measured] = await withSizes(source, [
      { name: place.collection, id: view.space, options: {} },
    ]);
    const usageOf = (name: string, space: number) => ({
      name,
      count: reads.countOf(space),
      bytes: measured!.sizes!.indexBytes.get(name) ?? 0,
    });
    const indexes = [usageOf(ID_INDEX.name, view.space)];
    const { maintained, entry } = await view.catalog();
    const rebuilds = entry.indexes.filter((each) => each.rebuilds !== undefined);
    for (const index of maintained) {
      if (rebuilds.some(({ space }) => space === index.space)) continue;
      const building = index.state === "building" && { progress: await progressOf(view, index) };
      indexes.push({ ...usageOf(index.name, index.space), ...building });
    }
    return { sinceMs: reads.sinceMs, indexes };
  } finally {
    view.close();
  }
}

/** The estimated share of the documents that lie before the last one that the build has done. */
async function progressOf({ rows, space }: CollectionView, index: Index): Promise<number> {
  const done = await rows.read(progressKey(index));
  if (done === undefined) return 0;
  const all = rowRange(space, undefined, undefined);
  const lt = rowKey(space, done.value);
  const before = await rows.estimate({ gte: all.gte, lt });
  const after = await rows.estimate({ gte: lt, lt: all.lt });
  return before / Math.max(1, before + after);
}

function open(store: Store, { database, collection }: Place): Promise<CollectionView | undefined> {
  const { rows, spaces } = store;
  return openIfExists(new DocumentRows({ database, rows, spaces }).source(collection), spaces);
}
