import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { idsOf, near, point } from "./fixture.ts";
import { FIX, PLACES, around, createOutdatedIndex, placesOf, statesOf } from "./outdated-index.ts";

function withOutdatedIndex(key: object, body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await createOutdatedIndex(opened, key);
    await opened.things.insert({ _id: 1, at: FIX });
    await body(opened);
    expect(await statesOf(opened.store)).toContain("outdated ready");
    expect(await checkIndexes(opened.store)).toEqual([]);
  });
}

test.each(["2dsphere", "2d"] as const)(
  "a GeoJSON point that begins with numbers lies at its coordinates in a %s index",
  (kind) =>
    withThings(newStorage(), async ({ things }) => {
      await things.insert({ _id: 1, at: FIX });
      expect(await idsOf(things, around(PLACES.coordinates))).toEqual([1]);

      await things.createIndex({ at: kind }, { name: "at" });

      expect(await placesOf(things)).toEqual(["coordinates"]);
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
  "with an outdated %s index, every plan finds a point at its coordinates, and a delete leaves no entry",
  (kind) =>
    withOutdatedIndex({ at: kind }, async ({ things }) => {
      expect(await placesOf(things)).toEqual(["coordinates"]);

      expect(await things.deleteMany(around(PLACES.coordinates))).toMatchObject({
        deletedCount: 1,
      });
    }),
);

test("a second index beside an outdated one has the right rule, and $near prefers it", () =>
  withOutdatedIndex({ at: "2dsphere" }, async ({ things, store }) => {
    await things.createIndex({ at: "2dsphere", n: 1 }, { name: "second" });

    const { plan } = await things.find({ filter: { at: near(11, 48) } }).explain();

    expect(await statesOf(store)).toEqual(["outdated ready", "ready"]);
    expect(plan).toMatchObject({ reads: [{ index: "second" }], sortsDocuments: false });
    expect(await placesOf(things, "second")).toEqual(["coordinates"]);
  }));

test.each([{ at: "2dsphere" }, { kind: 1, at: "2dsphere" }, { at: "2d" }] as const)(
  "searches by distance give the same results with the outdated index %j as with a new one",
  (key) =>
    withOutdatedIndex(key, async ({ things, database }) => {
      const random = createRandom(1);
      // Whole degrees give many equal distances.
      const documents = Array.from({ length: 700 }, (_, n) => ({
        _id: n % 2 === 0 ? n + 2 : `id ${n}`,
        kind: n % 3,
        at: { ...FIX, ...point(random.below(9), random.below(9)) },
      }));
      const reference: Things = database.collection("reference");
      await reference.createIndex(key);
      await reference.insertMany([{ _id: 1, at: FIX }, ...documents]);
      await things.insertMany(documents);
      const prefix = "kind" in key ? { kind: 1 } : {};
      const nearby = { ...prefix, at: { $nearSphere: [4, 4] } };
      const $geoNear = {
        near: [4, 4],
        spherical: true,
        distanceField: "far",
        includeLocs: "where",
      };
      const resultsOf = async (collection: Things): Promise<unknown[][]> => [
        await idsOf(collection, nearby),
        await idsOf(collection, nearby, { skip: 3, limit: 20 }),
        await idsOf(collection, { ...nearby, _id: { $mod: [10, 0] } }, { limit: 5 }),
        await idsOf(collection, nearby, { sort: { _id: -1 }, limit: 5 }),
        await collection
          .aggregate([
            { $geoNear: { ...$geoNear, query: prefix, minDistance: 0.02, maxDistance: 0.05 } },
            { $project: { far: 1, where: 1 } },
          ])
          .toArray(),
      ];

      const results = await resultsOf(things);

      expect(results.map(({ length }) => length)).not.toContain(0);
      expect(results).toEqual(await resultsOf(reference));
    }),
);

test.each(["2dsphere", "2d"] as const)(
  "invalid GeoJSON that an outdated %s index has accepted is found nowhere",
  (kind) =>
    withOutdatedIndex({ at: kind }, async ({ things }) => {
      await things.insert({ _id: 2, at: { ...FIX, coordinates: [100, 100] } });

      expect(
        await idsOf(things, { at: { [kind === "2d" ? "$near" : "$nearSphere"]: [5, 12] } }),
      ).toEqual([1]);
      expect(await idsOf(things, around(PLACES.numbers))).toEqual([]);
    }),
);

test("a large invalid polygon that an outdated index has accepted matches no filter", () =>
  withOutdatedIndex({ at: "2dsphere" }, async ({ things }) => {
    const side = Array.from({ length: 3000 }, (_, at) => [10 + (at + 0.5) / 3000, 47]);
    const crossing = [[10, 47], ...side, [12, 47], [10, 49], [12, 49], [10, 47]];
    await things.insert({ _id: 2, at: { ...FIX, type: "Polygon", coordinates: [crossing] } });

    const filter = { at: { $geoIntersects: { $geometry: point(10, 47) } } };

    expect(await idsOf(things, filter)).toEqual([]);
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
