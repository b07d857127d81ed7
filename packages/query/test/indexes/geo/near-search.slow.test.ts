import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { type Things, withThings } from "../fixture.ts";
import { idsOf, near, point } from "./fixture.ts";

/** Three stand in each spot. An owner has ten, a chain 150 at the eastern edge. `holder` and `group` repeat them without an index. */
function withShops(
  locationOf: (x: number, y: number) => object,
  body: (things: Things, own: Things) => Promise<void>,
): Promise<void> {
  return withThings(newStorage(), async ({ database, things }) => {
    await things.insertMany(
      Array.from({ length: 1500 }, (_, n) => {
        const [x, y, owner] = [Math.floor(n / 30), Math.floor(n / 3) % 10, (n >> 1) % 150];
        const [at, chain] = [locationOf(x / 10, y / 10), Math.floor(x / 5)];
        return { _id: (n * 7) % 1500, at, owner, holder: owner, chain, group: chain };
      }),
    );
    await things.insert({ _id: -1, owner: 7, holder: 7 });
    for (const fields of [{ at: "2dsphere" }, { owner: 1 }, { chain: 1 }] as const)
      await things.createIndex(fields);
    await using transaction = await database.begin();
    await body(things, transaction.collection("things"));
  });
}

async function examinedBy(things: Things, filter: object, options: object = {}): Promise<number> {
  return (await things.find({ filter, limit: 5, ...options }).explain()).documentsExamined;
}

test("a narrow filter goes first, and a wider one takes over once the nearest documents have failed it", () =>
  withShops(point, async (things) => {
    const at = near(0, 0);
    const within = near(0, 0, { $maxDistance: 5_000_000 });

    const { plan } = await things.find({ filter: { at, owner: 7 }, limit: 5 }).explain();

    expect(plan.reads).toMatchObject([{ index: "owner_1" }]);
    expect(await examinedBy(things, { at, owner: 7 })).toBe(11);
    expect(await examinedBy(things, { at: within, chain: 9 })).toBeLessThan(500);
    expect(await examinedBy(things, { at: within, chain: 0 })).toBe(5);
    expect(
      await examinedBy(things, { at, owner: 7 }, { hint: { at: "2dsphere" } }),
    ).toBeGreaterThan(300);
  }));

test.each<[string, (x: number, y: number) => object]>([
  ["points", point],
  [
    "lines",
    (x, y) => ({
      type: "LineString",
      coordinates: [
        [x, y],
        [x, y + 0.01],
      ],
    }),
  ],
  [
    "pairs of points",
    (x, y) => ({
      type: "MultiPoint",
      coordinates: [
        [x, y],
        [x, -y - 1],
      ],
    }),
  ],
])("among %s, the order and the distances do not depend on what is read first", (_, locationOf) =>
  withShops(locationOf, async (things, own) => {
    await own.insert({ _id: -2, at: locationOf(0, 0.4), owner: 7, holder: 7, chain: 1, group: 1 });

    for (const [indexed, plain, distances] of [
      [{ owner: 7 }, { holder: 7 }, {}],
      [{ owner: 7 }, { holder: 7 }, { minDistance: 100_000, maxDistance: 400_000 }],
      [{ chain: 1 }, { group: 1 }, { maxDistance: 200_000 }],
    ] as const) {
      const by = (query: object): Promise<unknown[]> => {
        const fields = { distanceField: "distance", includeLocs: "spot" };
        const $geoNear = { near: point(0.3, 0.4), query, ...distances, ...fields };
        return own.aggregate([{ $geoNear }]).toArray();
      };

      const found = await by(indexed);

      expect(found.length).toBeGreaterThan(3);
      expect(found).toEqual(await by(plain));
    }
    const [at, page] = [near(0, 0), { skip: 3, limit: 4 }];
    expect(await idsOf(things, { at, owner: 7 }, page)).toEqual(
      await idsOf(things, { at, holder: 7 }, page),
    );
    expect(await things.count({ at, owner: 7 })).toBe(10);
  }),
);

test("a filter that proves wider than its estimate leaves the search to the geo index", () =>
  withThings(newStorage(), async ({ database, things }) => {
    await things.insertMany([1, 2].map((x) => ({ _id: -x, at: [x, 9], owner: x })));
    await things.createIndex({ at: "2d" });
    await things.createIndex({ owner: 1 });
    await using transaction = await database.begin();
    const own: Things = transaction.collection("things");
    await own.insertMany(
      Array.from({ length: 4400 }, (_, n) => ({ _id: n, at: [n / 100, 0], owner: 7 })),
    );

    expect(await idsOf(own, { at: { $near: [50, 0] }, owner: 7 }, { limit: 2 })).toEqual([
      4399, 4398,
    ]);
  }));
