import { GEOJSON_FIRST, GEO_INDEXES } from "@kvs/codec";
import type { CreateCollectionOptions } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { besideOlderNode } from "../older-node.ts";
import { idsOf, near, point } from "./fixture.ts";

const FIX = { accuracy: 5, speed: 12, ...point(11, 48) };
const PLACES = { numbers: [5, 12], coordinates: [11, 48] };
const around = (center: number[]) => ({ at: { $geoWithin: { $centerSphere: [center, 0.001] } } });

/** Where the document is found, by a scan, by the index and by distance. All must agree. */
async function placesOf(things: Things, hint = "at"): Promise<string[]> {
  const found = [];
  for (const [name, center] of Object.entries(PLACES)) {
    const $geoNear = { near: center, spherical: true, maxDistance: 0.001, includeLocs: "where" };
    const counts = [
      await idsOf(things, around(center), { hint: { $natural: 1 } }),
      await idsOf(things, around(center), { hint }),
      await idsOf(things, { _id: 1, ...around(center) }),
      await idsOf(things, { at: { $nearSphere: center, $maxDistance: 0.001 } }),
      await things.aggregate([{ $geoNear: { ...$geoNear, key: "at" } }]).toArray(),
    ].map(({ length }) => length);
    for (const filter of [around(center), { at: { $nearSphere: center, $maxDistance: 0.001 } }])
      counts.push((await things.updateMany(filter, { $inc: { n: 1 } })).matchedCount);
    expect(counts).toEqual(counts.map(() => counts[0]));
    if (counts[0] === 1) found.push(name);
  }
  return found;
}

function withOldIndex(
  kind: "2d" | "2dsphere",
  body: (opened: Opened) => Promise<void>,
  options?: CreateCollectionOptions,
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    const { database, things, store } = opened;
    if (options !== undefined) await database.createCollection("things", options);
    await besideOlderNode(store, GEOJSON_FIRST, () =>
      things.createIndex({ at: kind }, { name: "at" }),
    );
    await things.insert({ _id: 1, at: FIX });
    await body(opened);
    expect(await checkIndexes(store)).toEqual([]);
  });
}

test.each(["2dsphere", "2d"] as const)(
  "a GeoJSON point that begins with numbers lies at its coordinates in a %s index",
  (kind) =>
    withThings(newStorage(), async ({ things, store }) => {
      await things.insert({ _id: 1, at: FIX });
      expect(await idsOf(things, around(PLACES.coordinates))).toEqual([1]);

      await things.createIndex({ at: kind }, { name: "at" });

      expect(await placesOf(things)).toEqual(["coordinates"]);
      expect(store.format).toBe(GEOJSON_FIRST.format);
    }),
);

test("such a point can be the center of a search, and other shapes may begin with a number too", () =>
  withThings(newStorage(), async ({ things }) => {
    const road = {
      lanes: 2,
      type: "LineString",
      coordinates: [
        [11, 48],
        [12, 48],
      ],
    };
    await things.createIndex({ at: "2dsphere" });
    await things.insert({ _id: 1, at: road });

    expect(await idsOf(things, { at: { $near: { $geometry: FIX, $maxDistance: 1 } } })).toEqual([
      1,
    ]);
    expect(await idsOf(things, { at: { $geoIntersects: { $geometry: FIX } } })).toEqual([1]);
    expect(await idsOf(things, { at: near(5, 12, { $maxDistance: 1 }) })).toEqual([]);
  }));

test.each(["2dsphere", "2d"] as const)(
  "a %s index of an earlier release keeps its rule in every plan, until it is created anew",
  (kind) =>
    withOldIndex(kind, async ({ things, store }) => {
      await things.createIndex({ at: kind }, { name: "at" });
      expect(store.format).toBe(GEO_INDEXES.format);
      expect(await placesOf(things)).toEqual(["numbers"]);

      await things.dropIndex("at");
      await things.createIndex({ at: kind }, { name: "at" });

      expect(await placesOf(things)).toEqual(["coordinates"]);
    }),
);

test("a large shape that two collections hold is read by the rule of each", () =>
  withOldIndex("2dsphere", async ({ database, things }) => {
    const coordinates = Array.from({ length: 3000 }, (_, at) => [11 + (at + 0.5) / 1e7, 48.0001]);
    const road = { _id: 2, at: { ...FIX, type: "LineString", coordinates } };
    const newer = database.collection("newer");
    await newer.createIndex({ at: "2dsphere" });
    await newer.insert(road);
    await things.insert(road);

    expect(await idsOf(newer, around(PLACES.coordinates))).toEqual([2]);
    expect(await idsOf(things, around(PLACES.numbers))).toEqual([1, 2]);
  }));

type Filter = ReturnType<typeof around>;

const afterLimit = (filter: Filter) => [{ $limit: 9 }, { $match: filter }];
const lengthOf = async (things: Things, pipeline: readonly object[]) =>
  (await things.aggregate(pipeline).toArray()).length;

/** Calls that test the document without a query. Each counts its matches. */
const CALLS: Record<string, (opened: Opened, filter: Filter) => Promise<number>> = {
  "an update by _id": async ({ things }, filter) =>
    (await things.updateOne({ _id: 1, ...filter }, { $inc: { n: 1 } })).matchedCount,
  "a delete by _id in a transaction": ({ database }, filter) =>
    database.transaction(
      async (own) => (await own.collection("things").deleteOne({ _id: 1, ...filter })).deletedCount,
    ),
  "a write with a positional update and projection": async ({ things }, { at }) => {
    await things.updateOne({ _id: 1 }, { $set: { stops: [{}, { at: FIX }] } });
    const found = await things.findOneAndUpdate(
      { _id: 1, "stops.at": at },
      { $set: { "stops.$.n": 1 } },
      { projection: { "stops.$": 1 }, returnDocument: "before" },
    );
    if (found) expect(found).toEqual({ _id: 1, stops: [{ at: FIX }] });
    return things.count({ "stops.1.n": 1 });
  },
  "a later stage": ({ things }, filter) => lengthOf(things, afterLimit(filter)),
  "an $elemMatch in a later stage": ({ things }, filter) =>
    lengthOf(things, [
      { $project: { stops: [{ at: "$at" }] } },
      { $match: { stops: { $elemMatch: filter } } },
      { $group: { _id: null } },
    ]),
  "a facet": ({ things }, filter) =>
    lengthOf(things, [{ $facet: { found: [{ $match: filter }] } }, { $unwind: "$found" }]),
  "a sub-pipeline": ({ database }, filter) =>
    lengthOf(database.collection("others"), [
      { $unionWith: { coll: "things", pipeline: afterLimit(filter) } },
    ]),
  "the filter of a search": async ({ things }, filter) => {
    await things.createIndex({ title: "search" });
    await things.insertMany(Array.from({ length: 300 }, () => ({ title: "shark" })));
    await things.updateOne({ _id: 1 }, { $set: { title: "whale" } });
    const unindexed = { $nor: [{ $nor: [filter] }] };
    return (await things.search("whale", { filter: unindexed })).hits.length;
  },
  "a change feed": async ({ things }, filter) => {
    await using feed = things.watch({ $or: [filter, { isLast: true }] });
    await feed.token();
    await things.insertMany([{ at: FIX }, { isLast: true }]);
    for await (const { changes } of feed) return changes.length - 1;
    return Number.NaN;
  },
};

test.each(Object.entries(CALLS))("%s has the rule of an old index too", (_, countOf) =>
  withOldIndex("2dsphere", async (opened) => {
    expect(await countOf(opened, around(PLACES.coordinates))).toBe(0);
    expect(await countOf(opened, around(PLACES.numbers))).toBe(1);
  }),
);

test("a tailable cursor has the rule of an old index too", () =>
  withOldIndex(
    "2dsphere",
    async ({ things }) => {
      await things.insert({ _id: 2, at: PLACES.numbers });

      const first = await things
        .find({ filter: around(PLACES.numbers) })
        .tail()
        .next();

      expect(first.value).toMatchObject({ _id: 1 });
    },
    { capped: true, size: 4096 },
  ));

test("a query takes the rule from the view that it reads", () =>
  withOldIndex("2dsphere", async ({ things, store }) => {
    const snapshots = vi.spyOn(store, "snapshot");

    expect(await idsOf(things, around(PLACES.numbers))).toEqual([1]);

    expect(snapshots).toHaveBeenCalledTimes(1);
  }));

test("a further index takes the rule of the old one, and a delete leaves no entry in either", () =>
  withOldIndex("2dsphere", async ({ things }) => {
    await things.createIndex({ at: "2dsphere", n: 1 }, { name: "further" });

    expect(await placesOf(things, "further")).toEqual(["numbers"]);
    expect(await things.deleteMany(around(PLACES.numbers))).toMatchObject({ deletedCount: 1 });
  }));

test("an index keeps the new rule when it is hidden and shown, and through $out", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.createIndex({ at: "2dsphere" }, { name: "at" });
    await things.insert({ _id: 1, at: FIX });

    for (const hidden of [true, false])
      await database.changeCollection("things", { index: { name: "at", hidden } });
    await things.aggregate([{ $out: "things" }]).toArray();

    expect(await placesOf(things)).toEqual(["coordinates"]);
  }));
