import { type DocumentObject, decodeDocument, encodeDocument } from "@kvs/codec";
import { type Filter } from "@kvs/protocol";
import { expect, test } from "vitest";
import { compileFilter } from "../../../src/language/filter/compile-filter.ts";
import { type FilterNode } from "../../../src/language/filter/filter-node.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { open } from "../../../wiring/index.ts";

const point = (...coordinates: number[]) => ({ type: "Point", coordinates }) as const;
const polygon = (...ring: number[][]) =>
  ({ type: "Polygon", coordinates: [[...ring, ring[0]!]] }) as const;
const TRIANGLE = polygon([0, 0], [10, 0], [0, 10]);
const WITHIN = { $geoWithin: { $geometry: TRIANGLE } };
const BOW_TIE = polygon([1, 1], [2, 2], [2, 1], [1, 2]);

const DOCUMENTS: Record<string, DocumentObject> = {
  point: { at: point(1, 1) },
  pair: { at: [1, 1] },
  object: { at: { lng: 1, lat: 1 } },
  list: { at: [point(50, 50), [1, 1]] },
  far: { at: point(50, 50) },
  crossing: {
    at: {
      type: "LineString",
      coordinates: [
        [1, 1],
        [50, 50],
      ],
    },
  },
  invalid: { at: BOW_TIE },
  text: { at: "here" },
  missing: {},
};

function matching(filter: FilterNode): string {
  const matches = compileFilter(filter);
  return Object.keys(DOCUMENTS)
    .filter((name) => matches(DOCUMENTS[name]!))
    .join(" ");
}

test.each([
  [{ at: WITHIN }, "point pair object list"],
  [
    {
      at: {
        $within: {
          $box: [
            [0, 0],
            [2, 2],
          ],
        },
      },
    },
    "point pair object list",
  ],
  [{ at: { $geoIntersects: { $geometry: TRIANGLE } } }, "point pair object list crossing"],
  [{ at: { $not: WITHIN } }, "far crossing invalid text missing"],
  [{ at: { $elemMatch: WITHIN } }, "list"],
  [{ "at.coordinates": WITHIN }, "point crossing"],
  [{ $or: [{ at: "here" }, { at: { $geoWithin: { $center: [[50, 50], 1] } } }] }, "list far text"],
])("%j matches %s, also after its node was encoded", (filter, names) => {
  const node = parseFilter(filter);

  expect(matching(node)).toBe(names);
  expect(matching(decodeDocument(encodeDocument(node as never)) as FilterNode)).toBe(names);
});

test.each([
  [{ $geoWithin: { $geometry: BOW_TIE } }, "at filter.at.$geoWithin: the edges starting at [1, 1]"],
  [{ $geoIntersects: { $geometry: point(48, 111) } }, "out of bounds in [48, 111]"],
  [
    { ...WITHIN, $exists: true },
    "$geoWithin cannot share an object with other operators; combine the conditions with $and",
  ],
  [{ $geowithin: {} }, "did you mean $geoWithin?"],
])("%j is refused", (condition, message) => {
  expect(() => parseFilter({ at: condition })).toThrow(message);
});

test("a shape may have more values than other operands, but the shapes of a filter are bounded together", () => {
  const $polygon = Array.from({ length: 40_000 }, (_, at) => [
    Math.cos(at / 6400) * 2,
    Math.sin(at / 6400) * 2,
  ]);
  const filter = { at: { $geoWithin: { $polygon } } };
  const padded = {
    at: { $geoWithin: { $box: [[0, 0], [1, 1], Array.from({ length: 130_000 }).fill(0)] } },
  };

  expect(matching(parseFilter(filter))).toBe("point pair object list");
  expect(() => parseFilter({ ...filter, other: $polygon })).toThrow("limit of 100000 values;");
  expect(() => parseFilter({ $or: [padded, padded] })).toThrow("250000 values in geo shapes");
});

test("updates, pipelines and change streams take the operators", async () => {
  await using database = await open(":memory:");
  const vans = database.collection<{
    _id: number;
    name?: string;
    at: number[];
    stops?: number[][];
  }>("vans");
  await vans.insertOne({
    _id: 1,
    at: [1, 1],
    stops: [
      [50, 50],
      [2, 2],
    ],
  });
  await using arrivals = vans.watch({ at: WITHIN });
  await arrivals.token();

  await vans.insertMany([
    { _id: 2, at: [50, 50] },
    { _id: 3, at: [3, 3] },
  ]);
  await vans.updateMany({ at: WITHIN }, { $set: { name: "near" } });
  await vans.updateOne({ _id: 1 }, { $pull: { stops: WITHIN } });

  let arrived: readonly unknown[] = [];
  for await (const { changes } of arrivals) if ((arrived = changes).length > 0) break;
  expect(arrived).toMatchObject([{ type: "insert", id: 3 }]);
  expect(
    await vans
      .aggregate([{ $sort: { _id: 1 } }, { $limit: 3 }, { $match: { at: WITHIN } }])
      .toArray(),
  ).toEqual([
    { _id: 1, at: [1, 1], stops: [[50, 50]], name: "near" },
    { _id: 3, at: [3, 3], name: "near" },
  ]);
});

test("a typed filter takes the operators for a field that can hold a shape", () => {
  type Shop = { name: string; at: { type: "Point"; coordinates: number[] } };
  const right: Filter<Shop> = {
    at: WITHIN,
    "at.coordinates": { $geoIntersects: { $geometry: TRIANGLE } },
  };
  // @ts-expect-error Nothing lies within a point.
  const wrong: Filter<Shop> = { at: { $geoWithin: { $geometry: point(1, 1) } } };
  // @ts-expect-error A string is no shape.
  const misplaced: Filter<Shop> = { name: WITHIN };

  expect(matching(parseFilter(right))).toBe("point");
  expect(() => parseFilter(wrong)).toThrow("requires a Polygon or a MultiPolygon");
  expect(matching(parseFilter(misplaced))).toBe("");
});
