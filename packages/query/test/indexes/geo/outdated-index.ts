import type { Store } from "@kvs/txn";
import { expect, vi } from "vitest";
import { encodeEntry } from "../../../src/indexes/catalog.ts";
import { type Opened, type Things, catalogOf } from "../fixture.ts";
import { idsOf, point } from "./fixture.ts";

/** An outdated index stores this point at `PLACES.numbers`. */
export const FIX: object = { accuracy: 5, speed: 12, ...point(11, 48) };
export const PLACES: Record<"numbers" | "coordinates", number[]> = {
  numbers: [5, 12],
  coordinates: [11, 48],
};

export function around(center: number[]): { at: object } {
  return { at: { $geoWithin: { $centerSphere: [center, 0.001] } } };
}

/** Where the document 1 is found, by a scan, by the index and by distance. All must agree. */
export async function placesOf(things: Things, hint = "at"): Promise<string[]> {
  const found = [];
  for (const [name, center] of Object.entries(PLACES)) {
    const $geoNear = { near: center, spherical: true, maxDistance: 0.001, includeLocs: "where" };
    const nearby = { at: { $nearSphere: center, $maxDistance: 0.001 } };
    const counts = [
      await idsOf(things, around(center)),
      await idsOf(things, around(center), { hint: { $natural: 1 } }),
      await idsOf(things, around(center), { hint }),
      await idsOf(things, { _id: 1, ...around(center) }),
      await idsOf(things, nearby),
      await idsOf(things, nearby, { hint }),
      await things.aggregate([{ $geoNear: { ...$geoNear, key: "at" } }]).toArray(),
    ].map(({ length }) => length);
    for (const filter of [around(center), nearby])
      counts.push((await things.updateMany(filter, { $inc: { n: 1 } })).matchedCount);
    expect(counts).toEqual(counts.map(() => counts[0]));
    if (counts[0] === 1) found.push(name);
  }
  return found;
}

/**
 * Gives the empty collection `things` an index named "at", as a release before format 19 stored it. The store then reports
 * format 24, as it does while a full disk prevents its upgrade.
 *
 * @returns Ends that upgrade.
 */
export async function createOutdatedIndex(
  { things, database, engine, store }: Omit<Opened, "log">,
  key: object = { at: "2dsphere" },
  options: object = {},
): Promise<() => Promise<void>> {
  await things.createIndex(key as never, { ...options, name: "at", hidden: true });
  const format = vi.spyOn(store, "format", "get").mockReturnValue(24);
  const catalog = await catalogOf(store);
  const indexes = catalog.entry.indexes.map(({ space, state, definition }) => ({
    space,
    state,
    definition,
  }));
  const transaction = engine.transactions.begin();
  await transaction.put(catalog.key, encodeEntry({ ...catalog.entry, indexes }));
  await transaction.commit();
  // Any change makes the engine read the catalog again.
  await database.changeCollection("things", { index: { name: "at", hidden: false } });
  return () => {
    format.mockRestore();
    return store.raiseFormat(25);
  };
}

/** The state of each stored index of `things`, with "outdated" before it unless it has the right rule. */
export async function statesOf(store: Store): Promise<string[]> {
  return (await catalogOf(store)).entry.indexes.map(({ state, readsGeoJsonFirst }) =>
    readsGeoJsonFirst === true ? state : `outdated ${state}`,
  );
}
