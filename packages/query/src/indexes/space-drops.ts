/**
 * Drops the spaces of collections and indexes. The store hides a dropped space at once, and each
 * node frees its pages when its own snapshots and history allow: dropped-spaces.ts of `@kvs/txn`.
 *
 * 1. A space is dropped only in or after the commit that marks it in its catalog. From that commit
 *    on, no write passes the catalog's test, and a space's number is never given out again.
 * 2. The commit of a user's drop has the markers too, which makes a full disk accept it.
 * 3. `forgetDropped` repeats the markers in the commit that removes the spaces from their catalog.
 *    That covers failed builds, replaced indexes, a failed `$out`, and the drops of older formats.
 * 4. A store that has kept an old format gets no markers. By rule 2, they would not wait for its upgrade.
 */
import { type Mutation, dropSpace } from "@kvs/txn/internal";
import { type RowStore } from "../rows/row-store.ts";
import { type Catalog, type CatalogEntry, type Catalogs } from "./catalog.ts";
import { versionRowRemovals } from "./version-floors.ts";

/** Returns the markers for what the entry of a collection lists as dropped, or none by rule 4. */
export function dropMarkers(rows: RowStore, space: number, entry: CatalogEntry): Mutation[] {
  if (rows.hasOldFormat) return [];
  const indexes = entry.indexes.filter(({ state }) => state === "dropping");
  const spaces = indexes.map((index) => index.space);
  return (entry.isDropped === true ? [space, ...spaces] : spaces).map(dropSpace);
}

/** Whether the entry is that of a dropped collection, or lists a dropped index. */
export function hasDropped({ isDropped, indexes }: CatalogEntry): boolean {
  return isDropped === true || indexes.some(({ state }) => state === "dropping");
}

/**
 * Rule 3. Removes the dropped indexes from a catalog, or the catalog of a dropped collection.
 *
 * @param catalog From `Catalogs.current`. The stored entry must not be used in its place, because
 *   it says "dropped" while `$out` fills the space.
 * @returns False if nothing was written, because the catalog has changed or by rule 4.
 */
export async function forgetDropped(
  rows: RowStore,
  catalogs: Catalogs,
  catalog: Catalog,
): Promise<boolean> {
  const { space, entry } = catalog;
  const markers = dropMarkers(rows, space, entry);
  if (markers.length === 0) return false;
  const indexes = entry.indexes.filter(({ state }) => state !== "dropping");
  const rest = entry.isDropped === true ? undefined : { ...entry, indexes };
  const removals = rest === undefined ? versionRowRemovals(space) : [];
  const changes = { entries: new Map([[space, rest]]), rows: [...markers, ...removals] };
  return catalogs.changeAll({ spaces: [space], keys: removals.map(({ key }) => key) }, () =>
    Promise.resolve(catalog.isCurrent ? changes : { entries: new Map() }),
  );
}
