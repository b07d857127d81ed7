/** Shapes in all their spellings, on borders, at the date line and at the poles, and what is wrong with others. */
import { Decimal128, type DocumentValue, Double } from "@kvs/codec";
import { type Call, type Options, type Scenario } from "./scenario.ts";

type Ring = readonly (readonly number[])[];

const point = (...coordinates: DocumentValue[]) => ({ type: "Point", coordinates });
const line = (...numbers: number[]) => ({ type: "LineString", coordinates: pairs(...numbers) });
const polygon = (...coordinates: Ring[]) => ({ type: "Polygon", coordinates });
const multi = (type: string, ...coordinates: DocumentValue[]) => ({
  type: `Multi${type}`,
  coordinates,
});
const collection = (...geometries: DocumentValue[]) => ({ type: "GeometryCollection", geometries });
const ring = (...numbers: number[]): Ring => pairs(...numbers, numbers[0]!, numbers[1]!);
const square = (x: number, y: number, side: number): Ring =>
  ring(x, y, x + side, y, x + side, y + side, x, y + side);
const crs = (name: string) => ({ crs: { type: "name", properties: { name } } });
const STRICT = crs("urn:x-mongodb:crs:strictwinding:EPSG:4326");

function pairs(...numbers: number[]): Ring {
  return Array.from({ length: numbers.length / 2 }, (_, at) => numbers.slice(2 * at, 2 * at + 2));
}

const find = (filter: DocumentValue): Call => ({
  method: "find",
  filter,
  options: { projection: { _id: 1 }, sort: { _id: 1 } },
});
const within = (region: DocumentValue): Call => find({ at: { $geoWithin: region } });
const intersecting = ($geometry: DocumentValue): Call =>
  find({ at: { $geoIntersects: { $geometry } } });
const withAt = (values: readonly DocumentValue[]): DocumentValue[] =>
  values.map((at, _id) => ({ _id, at }));

const SQUARE = polygon(square(10, 10, 10));
const AROUND_POLE = ring(0, 80, 90, 80, 180, 80, -90, 80);

const AREAS: readonly DocumentValue[] = [
  SQUARE,
  polygon(square(10, 10, 10).toReversed()),
  polygon(square(10, 10, 10), square(13, 13, 4)),
  polygon(square(13, 13, 4)),
  polygon(square(14, 14, 1)),
  polygon(square(20, 10, 10)),
  polygon(square(20, 20, 10)),
  polygon(square(16, 16, 9)),
  polygon(ring(10, 10, 15, 12, 12, 15)),
  polygon(ring(170, -10, -170, -10, -170, 10, 170, 10)),
  polygon(AROUND_POLE),
  polygon(ring(0, -90, 40, -70, -40, -70)),
  multi("Polygon", [square(11, 11, 1.5)], [square(40, 40, 5)]),
  collection(point(50, 50), polygon(square(11, 11, 1.5))),
];

const POINTS: readonly DocumentValue[] = [
  ...pairs(12, 12, 14.5, 14.5, 10, 10, 20, 20, 13, 13, 15, 10.01, 15, 20.01, 50, 50, 0, 0).map(
    (at) => point(...at),
  ),
  ...pairs(179.9, 1, -179.9, 1, 180, 5, -180, 6, 0, 90, 135, 85, 45, 81, 0, -90, 5, -80).map((at) =>
    point(...at),
  ),
];

const LINES: readonly DocumentValue[] = [
  line(11, 11, 12, 12),
  line(11, 14, 19, 16),
  line(5, 15, 25, 15.5),
  line(10, 10, 5, 5),
  line(175, 2, -175, 3),
  line(178, -20, 179, 20),
  line(10, 85, -160, 85),
  multi("LineString", pairs(11, 11, 12, 11.5), pairs(41, 41, 42, 42)),
  multi("Point", [12, 12], [42, 42]),
];

const SHAPES: readonly DocumentValue[] = [...POINTS, ...LINES, ...AREAS];

const INVALID: readonly DocumentValue[] = [
  point(12, 91),
  point(181, 12),
  point(12),
  point("12", 12),
  point(Number.NaN, 12),
  { type: "point", coordinates: [12, 12] },
  { type: "Feature", geometry: point(12, 12) },
  { coordinates: [12, 12] },
  { ...point(12, 12), ...STRICT },
  { ...SQUARE, ...crs("EPSG:3857") },
  { ...SQUARE, crs: null },
  line(12, 12),
  line(12, 12, 12, 12),
  polygon(),
  polygon([]),
  polygon(pairs(11, 11, 12, 11, 12, 12)),
  polygon(ring(11, 11, 12, 12)),
  polygon(ring(11, 11, 12, 12, 12, 11, 11, 12)),
  polygon(ring(11, 11, 12, 11, 12, 12, 13, 12, 13, 13, 12, 12, 11, 12)),
  polygon(square(11, 11, 1), square(14, 14, 1)),
  polygon(square(11, 11, 2), square(12, 12, 2)),
  polygon(square(11, 11, 8), square(12, 12, 6), square(13, 13, 1)),
  polygon(square(11, 11, 8), ring(11, 11, 19, 11, 15, 14)),
  polygon(square(11, 11, 8), ring(11, 11, 16, 13, 19, 19, 13, 16)),
  { type: "Polygon", coordinates: square(11, 11, 1) },
  multi("Point"),
  multi("Polygon"),
  collection(),
  collection(collection(point(12, 12))),
];

const PAIRS: readonly DocumentValue[] = [
  [12, 12],
  [12, 12, 5],
  [10, 15],
  [new Double(12), 12n],
  [Decimal128.fromString("12.5"), 12],
  { lng: 12, lat: 13 },
  pairs(50, 50, 12, 12),
];

const ODD: readonly DocumentValue[] = [
  [200, 12],
  [pairs(12, 12)],
  [point(50, 50), point(12, 12)],
  { coordinates: [12, 12], type: "Point" },
  { type: "Point", coordinates: { x: 12, y: 12 } },
  { ...polygon(square(11, 11, 1)), ...STRICT },
  { ...polygon(square(11, 11, 1)), ...crs("EPSG:4326") },
  polygon(ring(11, 11, 11, 11, 12, 11, 12, 12, 12, 12)),
  polygon(square(11, 11, 8), ring(11, 11, 16, 13, 13, 16)),
  "here",
  null,
  [],
];

const BOX = { $box: pairs(11, 11, 13, 13) };

const LEGACY_REGIONS: readonly DocumentValue[] = [
  BOX,
  { $uniqueDocs: true, ...BOX },
  { $box: pairs(20, 20, 10, 10) },
  { $box: pairs(10, 10, 300, 20) },
  { $polygon: pairs(10, 10, 20, 10, 10, 20) },
  { $polygon: square(10, 10, 10) },
  { $center: [[12, 10], 2] },
  { $center: [{ x: 12, y: 12 }, 0] },
  ...[0, 0.05, 0.3, 2, 4].map((radians) => ({ $centerSphere: [[12, 12], radians] })),
  { $centerSphere: [[180, 0], 0.3] },
  { $centerSphere: [[0, 90], 0.2] },
];

const BAD_REGIONS: readonly DocumentValue[] = [
  5,
  [],
  {},
  { $sphere: [[0, 0], 1] },
  { ...BOX, $center: [[0, 0], 1] },
  { $box: pairs(0, 0) },
  {
    $box: [
      [0, 0, 0],
      [1, 1],
    ],
  },
  { $polygon: pairs(0, 0, 1, 1) },
  { $center: [[0, 0], -1] },
  { $center: [[0, 0], 1, 2] },
  { $centerSphere: [[0, 91], 1] },
  { $geometry: point(1, 1) },
  { $geometry: line(1, 1, 2, 2) },
  { $geometry: { ...polygon(square(10, 10, 10), square(13, 13, 4)), ...STRICT } },
  { $geometry: collection({ ...SQUARE, ...STRICT }) },
];

const BIG: readonly DocumentValue[] = [
  square(9, 9, 12),
  square(9, 9, 12).toReversed(),
  AROUND_POLE.toReversed(),
].map((outline) => ({ ...polygon(outline), ...STRICT }));

const SHAPE_QUERIES: readonly Call[] = [
  ...[...AREAS, ...BIG].map(($geometry) => within({ $geometry })),
  ...[...SHAPES, ...BIG, [12, 12]].map(intersecting),
  ...LEGACY_REGIONS.map(within),
];

const index = (operand: DocumentValue, options: Options = {}): Call => ({
  method: "createIndex",
  operand,
  options,
});
const near = (at: DocumentValue, more: object = {}, options: Options = {}): Call => ({
  method: "find",
  filter: { at, ...more },
  options: { projection: { _id: 1 }, ...options },
});
const insertEach = (values: readonly DocumentValue[]): Call => ({
  method: "insertMany",
  operand: values.map((at, place) => ({ _id: 1000 + place, at })),
  options: { ordered: false },
});

/** The last bits of a distance depend on how it is computed. */
function geoNear(options: object): Call {
  const rounded = { $set: { far: { $round: ["$far", 4] } } };
  return {
    method: "aggregate",
    operand: [{ $geoNear: { distanceField: "far", ...options } }, { $limit: 12 }, rounded],
  };
}

/** Pairs all over the Earth, without a pattern that would put two at the same distance. */
const SCATTERED: Ring = Array.from({ length: 60 }, (_, at) => [
  ((at * at * 37.137 + 11.3) % 360) - 180,
  ((at * at * at * 7.713 + at * 31.1 + 3.7) % 178) - 89,
]);
const CENTERS = pairs(11.5, 48.1, 180, 3, -179.5, -40, 20, 90, 0, -89.5);

function withKinds(values: readonly DocumentValue[]): DocumentValue[] {
  return values.map((at, _id) => ({ _id, kind: _id % 3, at }));
}

const NEAR_ON_SPHERE: readonly Call[] = CENTERS.flatMap((center) => [
  near({ $near: { $geometry: point(...center) } }),
  near({ $nearSphere: { $geometry: point(...center), $minDistance: 2e6, $maxDistance: 6e6 } }),
  near({ $nearSphere: center, $maxDistance: 0.9 }, { kind: 1 }, { skip: 1, limit: 4 }),
  geoNear({ near: point(...center), includeLocs: "where", query: { kind: { $gt: 0 } } }),
  geoNear({ near: center, spherical: true, minDistance: 0.3, distanceMultiplier: 6378.1 }),
]);

const HERE = { $geometry: point(11.5, 48.1) };

const BAD_SEARCHES: readonly Call[] = [
  near({ $near: { $geometry: SQUARE } }),
  near({ $near: { $geometry: point(11, 91) } }),
  near({ $near: { ...HERE, $maxDistance: -1 } }),
  near({ $near: { ...HERE, $minDistance: "1" } }),
  near({ $near: HERE, $exists: true }),
  near({ $near: "here" }),
  near({ $near: HERE }, { other: { $near: HERE } }),
  near({ $near: [11, 48] }),
  geoNear({}),
  geoNear({ near: point(1, 2), key: "other" }),
  geoNear({ near: point(1, 2), num: 3 }),
  {
    method: "aggregate",
    operand: [{ $limit: 1 }, { $geoNear: { near: point(1, 2), distanceField: "far" } }],
  },
];

const INDEX_SCENARIOS: readonly Scenario[] = [
  { documents: withAt(SHAPES), calls: [index({ at: "2dsphere" }), ...SHAPE_QUERIES] },
  {
    documents: withAt([point(1, 2)]),
    calls: [
      index({ at: "2dsphere" }),
      insertEach([...PAIRS, ...ODD, ...INVALID]),
      within({ $geometry: SQUARE }),
      { method: "updateOne", filter: { _id: 0 }, operand: { $set: { "at.coordinates.1": 91 } } },
    ],
  },
  {
    documents: withKinds([
      ...SCATTERED.map((at, place) => (place % 4 === 0 ? at : point(...at))),
      polygon(square(10, 47, 3)),
      line(175, 2, -175, 3.5),
      [point(12.1, 44), point(-178, -41)],
      multi("Point", [33, 88], [1, -77]),
    ]),
    calls: [
      near({ $near: HERE }),
      geoNear({ near: point(1, 2) }),
      index({ at: "2dsphere", kind: 1 }),
      ...NEAR_ON_SPHERE,
      ...BAD_SEARCHES,
      near({ $near: { ...HERE, $maxDistance: 4e6 } }, {}, { sort: { _id: -1 } }),
      { method: "deleteMany", filter: { at: { $geoWithin: { $centerSphere: [[11, 48], 0.7] } } } },
      near({ $near: HERE }),
    ],
  },
  {
    documents: withKinds(SCATTERED.map((at) => point(...at))),
    calls: [index({ kind: 1, at: "2dsphere" }), ...NEAR_ON_SPHERE.slice(0, 10)],
  },
  {
    documents: withKinds([
      ...SCATTERED,
      ...pairs(12, 12.3, 10, 15, 179.9, 1, -179.8, 2),
      pairs(50, 50, 12.5, 12),
    ]),
    calls: [
      index({ at: "2d" }, { bits: 33 }),
      index({ at: "2d" }, { min: 5, max: 5 }),
      index({ kind: 1, at: "2d" }),
      index({ at: "2d" }, { min: 0, max: 10 }),
      index({ at: "2d", kind: 1 }),
      ...LEGACY_REGIONS.map(within),
      ...CENTERS.flatMap((center) => [
        near({ $near: center }),
        near({ $near: center, $maxDistance: 60 }, { kind: 2 }),
        geoNear({ near: center, minDistance: 20, includeLocs: "where" }),
      ]),
      // With this index, MongoDB misses what lies across the date line.
      near({ $nearSphere: [11.5, 48.1], $maxDistance: 0.6 }),
      near({ $near: HERE }),
      insertEach([
        [181, 0],
        [180, -180],
        { x: 1, y: 2 },
        [1],
        ["1", "2"],
        point(1, 2),
        [],
        null,
        "here",
      ]),
    ],
  },
];

export const GEO_SCENARIOS: readonly Scenario[] = [
  { documents: withAt(SHAPES), calls: SHAPE_QUERIES },
  {
    documents: withAt([...PAIRS, ...ODD, ...INVALID]),
    calls: [
      within({ $geometry: SQUARE }),
      intersecting(SQUARE),
      ...[...LEGACY_REGIONS, ...BAD_REGIONS].map(within),
      ...INVALID.map(intersecting),
      find({ at: { $geoIntersects: BOX } }),
      find({ at: { $within: BOX } }),
      find({ at: { $geoWithin: BOX, $exists: true } }),
      find({ at: { $not: { $geoWithin: BOX } } }),
      find({ at: { $elemMatch: { $geoWithin: BOX } } }),
      find({ "at.coordinates": { $geoWithin: BOX } }),
      find({ "at.1": { $geoWithin: BOX } }),
      find({ $or: [{ at: "here" }, { at: { $geoWithin: BOX } }] }),
      {
        method: "aggregate",
        operand: [{ $sort: { _id: 1 } }, { $limit: 9 }, { $match: { at: { $geoWithin: BOX } } }],
      },
      {
        method: "updateMany",
        filter: { _id: { $in: [6, 9] } },
        operand: { $pull: { at: { $geoWithin: BOX } } },
      },
      { method: "deleteMany", filter: { at: { $geoWithin: BOX } } },
    ],
  },
  ...INDEX_SCENARIOS,
];
