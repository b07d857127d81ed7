/**
 * Which rule a collection has for an object such as `{accuracy: 5, speed: 12, type: "Point", coordinates: […]}`.
 *
 * It is GeoJSON. But an index without the feature `GEOJSON_FIRST` takes every object that begins with a number for a pair, and
 * has this one at [5, 12]. A delete computes the entries of a document again, so such an index keeps its rule.
 *
 * 1. While a collection has such an index, every filter that selects its documents reads pairs first too, with or without the
 *    index. Otherwise a scan would find the document at its coordinates, and a plan on the index would find it nowhere.
 * 2. So a further geo index of that collection also gets the old rule: all its geo indexes have the same.
 */
import { GEOJSON_FIRST } from "@kvs/codec";
import { INDEX_SYNTAX, type IndexDefinition } from "@kvs/protocol";
import { hasGeoTest, readPairsFirstIn } from "../../language/filter/geo-test.ts";
import type { QueryPlan } from "../../plans/query-plan.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { tryEnable } from "../../rows/try-enable.ts";
import type { Catalog, CatalogEntry, StoredIndex } from "../catalog.ts";

/** Rule 1. */
export function readsPairsFirst({ indexes }: CatalogEntry): boolean {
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
 * @param catalogOf Gives the catalog that the caller reads or writes by. It is called only if the plan has such a test.
 * @returns A promise only then.
 */
export function takeGeoRule(
  { filter }: QueryPlan,
  catalogOf: () => Catalog | undefined | Promise<Catalog | undefined>,
): Promise<void> | undefined {
  if (!hasGeoTest(filter)) return undefined;
  return Promise.resolve(catalogOf()).then((catalog) =>
    readPairsFirstIn(filter, catalog !== undefined && readsPairsFirst(catalog.entry)),
  );
}
