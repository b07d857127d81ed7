import assert from "node:assert/strict";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

function point(longitude: number, latitude: number): object {
  return { type: "Point", coordinates: [longitude, latitude] };
}

export const GEO_CASES: readonly ConformanceCase[] = [
  {
    name: "a 2dsphere index finds the nearest places across the date line, and refuses an invalid one",
    async run(database) {
      const places = database.collection("places");
      await places.insertMany([
        { _id: "far", at: point(170, 0) },
        { _id: "west", at: point(179, 0) },
        { _id: "east", at: point(-179.5, 0) },
      ]);
      await places.createIndex({ at: "2dsphere" });
      const near = { $near: { $geometry: point(180, 0), $maxDistance: 200_000 } };

      const found = await places.find({ filter: { at: near } }).toArray();

      assert.deepEqual(
        found.map(({ _id }) => _id),
        ["east", "west"],
      );
      await expectError("INDEX_BAD_DOCUMENT", () => places.insert({ at: point(0, 100) }));
    },
  },
  {
    name: "a 2d index keeps its range, and $geoNear gives the distance in its plane",
    async run(database) {
      const pieces = database.collection("pieces");
      await pieces.createIndex({ at: "2d" }, { min: 0, max: 1000 });
      await pieces.insert({ _id: "rook", at: [303, 404] });
      const stage = { $geoNear: { near: [300, 400], distanceField: "away" } };

      const found = await pieces.aggregate([stage]).toArray();

      assert.deepEqual(found, [{ _id: "rook", at: [303, 404], away: 5 }]);
      await expectError("INDEX_BAD_DOCUMENT", () => pieces.insert({ at: [-1, 0] }));
    },
  },
];
