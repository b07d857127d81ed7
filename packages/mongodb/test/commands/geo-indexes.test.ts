import { expect, test } from "vitest";
import { startGateway } from "../world.ts";

test("a driver creates, lists and uses geospatial indexes, and gets MongoDB's errors", async () => {
  await using world = await startGateway();
  const db = (await world.connect()).db("map");
  const places = db.collection("places");
  const near = { type: "Point", coordinates: [0, 0] };
  const filter = { at: { $near: { $geometry: near } } };
  await places.insertMany([2, 1].map((n) => ({ n, at: [n, n] })));
  await expect(places.findOne(filter)).rejects.toMatchObject({ code: 291 });

  await places.createIndex({ at: "2dsphere" });
  await places.createIndex({ flat: "2d" }, { bits: 20, min: -5, max: 5 });

  expect((await places.indexes()).slice(1)).toEqual([
    { v: 2, key: { at: "2dsphere" }, name: "at_2dsphere", "2dsphereIndexVersion": 3 },
    { v: 2, key: { flat: "2d" }, name: "flat_2d", bits: 20, min: -5, max: 5 },
  ]);
  expect(await places.findOne(filter, { hint: { at: "2dsphere" } })).toMatchObject({ n: 1 });
  expect(await db.command({ count: "places", query: filter })).toMatchObject({ n: 2 });
  const stage = { $geoNear: { near, key: "at", distanceField: "meters" } };
  expect(await places.aggregate([stage]).next()).toMatchObject({
    meters: expect.closeTo(157_424.623_872, 5),
  });
  await expect(places.insertOne({ at: [200, 1] })).rejects.toMatchObject({ code: 16_755 });
});
