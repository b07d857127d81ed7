/**
 * How a geospatial index reads an object such as `{accuracy: 5, speed: 12, type: "Point", coordinates: […]}`.
 *
 * That object is GeoJSON, and filters read it so. An outdated index, which lacks `readsGeoJsonFirst`, reads pairs first: it
 * takes every object that begins with a number for a pair, and stores this one at [5, 12].
 *
 * 1. An outdated index keeps its rule for its own entries, because a delete computes the entries of a document again.
 * 2. It has an entry for every document with a location, but that entry may be in the wrong cell. So queries never narrow
 *    its cells, never take a distance from its entries, and do not rely on it to have validated a shape.
 * 3. The engine that writes replaces it: engine/background/geo-rebuilder.ts.
 */
import { INDEX_SYNTAX, type IndexDefinition } from "@kvs/protocol/internal";
import type { CatalogEntry, StoredIndex } from "../catalog.ts";

/** What the catalog stores beside the definition of a new index. */
export function ruleOfNewIndex(
  definition: IndexDefinition,
): Pick<StoredIndex, "readsGeoJsonFirst"> {
  return isGeo(definition) ? { readsGeoJsonFirst: true } : {};
}

/** The outdated indexes that are built. The indexes of a time series have no entries, so their rule does not matter. */
export function outdatedIndexes({ indexes, windowMs }: CatalogEntry): StoredIndex[] {
  if (windowMs !== undefined) return [];
  return indexes.filter(
    ({ state, definition, readsGeoJsonFirst }) =>
      state === "ready" && readsGeoJsonFirst !== true && isGeo(definition),
  );
}

function isGeo({ key }: IndexDefinition): boolean {
  return key.some(
    ([path, order]) =>
      INDEX_SYNTAX["2dsphere"].hasField(path, order) || INDEX_SYNTAX["2d"].hasField(path, order),
  );
}
