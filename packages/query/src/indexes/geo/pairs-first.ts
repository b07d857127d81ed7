/**
 * Which rule a collection has for an object such as `{accuracy: 5, speed: 12, type: "Point", coordinates: […]}`.
 *
 * It is GeoJSON. Before the feature `GEOJSON_FIRST`, every object that began with a number was a pair, and the indexes of
 * that time have this one at [5, 12]. A delete computes the entries of a document again, so such an index keeps its rule.
 *
 * 1. While a collection has such an index, its queries read pairs first too, whatever their plan. With the new rule, the index
 *    would offer the document only to queries for [5, 12], and their filter would then refuse it.
 * 2. So a further geo index of that collection also gets the old rule: all its geo indexes have the same.
 */
import { GEOJSON_FIRST, type Turns } from "@kvs/codec";
import { INDEX_SYNTAX, type IndexDefinition } from "@kvs/protocol";
import { hasGeoTest, readPairsFirstIn } from "../../language/filter/geo-test.ts";
import type { AccessPath } from "../../plans/access-path.ts";
import type { CollectionView, DocumentSource } from "../../plans/collection-view.ts";
import type { Hint } from "../../plans/hint.ts";
import type { PlannedQuery } from "../../plans/plan-search.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { tryEnable } from "../../rows/try-enable.ts";
import type { CatalogEntry, StoredIndex } from "../catalog.ts";
import type { IndexKind } from "../index-kind.ts";
import { type NearRequest, NearSearch } from "./near-search.ts";

/** Rule 1. */
function readsPairsFirst({ indexes }: CatalogEntry): boolean {
  return indexes.some(
    ({ state, definition, readsGeoJsonFirst }) =>
      state !== "dropping" && isGeo(definition) && readsGeoJsonFirst !== true,
  );
}

/**
 * Turns the feature on if a new index may take it. A cluster that still has a node of an earlier release makes the index as
 * that release does.
 *
 * @returns What gives the rule of the index, for the entry that it joins.
 */
export async function ruleOfNewIndex(
  rows: Pick<RowStore, "enable">,
  definition: IndexDefinition,
): Promise<(entry: CatalogEntry) => Pick<StoredIndex, "readsGeoJsonFirst">> {
  const isEnabled = isGeo(definition) && (await tryEnable(rows, GEOJSON_FIRST));
  return (entry) => (isEnabled && !readsPairsFirst(entry) ? { readsGeoJsonFirst: true } : {});
}

function isGeo({ key }: IndexDefinition): boolean {
  return key.some(
    ([path, order]) =>
      INDEX_SYNTAX["2dsphere"].hasField(path, order) || INDEX_SYNTAX["2d"].hasField(path, order),
  );
}

/**
 * Gives the geo tests of a plan the rule of its collection. They keep it when a write or a live query tests documents later.
 *
 * @returns A promise only if the plan has such a test.
 */
export function takeGeoRule(
  { filter }: QueryPlan,
  source: DocumentSource,
): Promise<void> | undefined {
  if (!hasGeoTest(filter)) return undefined;
  return source.open().then(async (view) => {
    if (view === undefined) return;
    try {
      readPairsFirstIn(filter, readsPairsFirst((await view.catalog()).entry));
    } finally {
      view.close();
    }
  });
}

/** A search by distance that measures by the rule of its collection. */
export class RuledNearSearch extends NearSearch {
  readonly #rule: { readsPairsFirst: boolean };

  constructor(kind: IndexKind, request: NearRequest) {
    const rule = { readsPairsFirst: false };
    super(kind, { ...request, nearness: () => ({ ...request.nearness(), ...rule }) });
    this.#rule = rule;
  }

  override async accessPath(
    view: CollectionView,
    query: PlannedQuery,
    turns: Turns,
    hint?: Hint,
  ): Promise<AccessPath> {
    this.#rule.readsPairsFirst = readsPairsFirst((await view.catalog()).entry);
    return super.accessPath(view, query, turns, hint);
  }
}
