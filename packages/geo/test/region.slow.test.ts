import { type DocumentValue } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { repeats, seeds } from "../../../tools/toolchain/seeds.ts";
import { EARTH_RADIUS_METERS, anglesFrom, readRegion, relates } from "../src/index.ts";
import {
  STRICT,
  drawAngle,
  drawPlace,
  intersects,
  isWithin,
  line,
  pairs,
  point,
  polygon,
  regionOf,
  ring,
  shapeOf,
  square,
  star,
  travel,
} from "./fixture.ts";

const FRAME = polygon(square(0, 0, 10), square(4, 4, 2));

test.each<[string, DocumentValue, "within" | "intersects" | "apart"]>([
  ["a point inside", point(1, 1), "within"],
  ["a vertex", point(10, 10), "within"],
  ["a point on an edge", point(10, 3), "within"],
  ["a point a centimeter outside", point(10.000_000_1, 3), "apart"],
  ["a point in the hole", point(5, 5), "apart"],
  ["the antipode of a point on an edge", point(-170, -3), "apart"],
  ["a pair that is off the Earth", [361, 1], "apart"],
  ["a line along the border", line(10, 8, 10, 2), "within"],
  ["a line through the hole", line(1, 5, 9, 5), "intersects"],
  ["a line through the corners of the hole", line(1, 1, 4, 4, 6, 6, 9, 9), "intersects"],
  ["a line that ends at a corner", line(-5, -5, 0, 0), "apart"],
  ["the polygon itself", FRAME, "within"],
  ["its hole", polygon(square(4, 4, 2)), "apart"],
  ["its outline", polygon(square(0, 0, 10)), "intersects"],
  ["a polygon around the hole", polygon(square(3, 3, 4)), "intersects"],
  ["a polygon around all of it", polygon(square(-5, -5, 30)), "intersects"],
  ["a polygon in its corner", polygon(ring(0, 0, 2, 0, 0, 2)), "within"],
  ["a neighbor along a part of an edge", polygon(square(10, 2, 3)), "apart"],
  ["a polygon with strict winding", { ...polygon(square(1, 1, 1)), ...STRICT }, "apart"],
  [
    "points inside and outside",
    { type: "MultiPoint", coordinates: pairs(1, 1, 5, 5) },
    "intersects",
  ],
])("%s is related to a polygon with a hole", (_, shape, relation) => {
  expect([isWithin(shape, FRAME), intersects(shape, FRAME)]).toEqual([
    relation === "within",
    relation !== "apart",
  ]);
});

test("lines meet across the date line and at the poles, where one point has several names", () => {
  expect(intersects(line(179, 0, -179, 0), line(180, -1, 180, 1))).toBe(true);
  expect(intersects(line(179, 0, -179, 0), line(0, -1, 0, 1))).toBe(false);
  expect(intersects(point(180, 5), point(-180, 5))).toBe(true);
  expect(intersects(point(33, 90), line(0, 80, 180, 80))).toBe(true);
  expect(intersects(point(90, 0), line(0, 0, 179.999_999, 0))).toBe(true);
});

test("a ring around the equator encloses the side to its left", () => {
  const eastward = ring(0, 0, 120, 0, -120, 0);

  expect(isWithin(point(5, 50), polygon(eastward))).toBe(true);
  expect(isWithin(point(5, 50), polygon(eastward.toReversed()))).toBe(false);
});

test.each(seeds(2))(
  "a polygon of any size and place holds what is near its center, seed %i",
  (seed) => {
    const random = createRandom(seed);

    for (let round = 0; round < repeats(100); round++) {
      const [center, angle] = [drawPlace(random), drawAngle(random)];
      const around = (share: number) =>
        star(
          center,
          Array.from({ length: 12 }, () => angle * share * (1 + random.nextFloat() / 5)),
        );
      const away = (share: number) =>
        point(...travel(center, 7 * random.nextFloat(), angle * share));
      const outline = around(1);
      const shapes = [away(0.8), away(1.3), away(3), polygon(around(0.5))];

      const inside = shapes.map((shape) =>
        isWithin(shape, polygon(round % 2 === 0 ? outline : outline.toReversed())),
      );
      const toTheLeft = shapes.map((shape) => isWithin(shape, { ...polygon(outline), ...STRICT }));

      expect(inside).toEqual([true, false, false, true]);
      expect(toTheLeft).toEqual([false, true, true, false]);
    }
  },
);

test("a cap holds a shape only if it holds the furthest point, also one in the shape's interior", () => {
  const holds = (shape: DocumentValue, degrees: number): boolean =>
    relates(
      shapeOf(shape),
      "within",
      regionOf({ $centerSphere: [[0, 0], (degrees * Math.PI) / 180] }),
    );
  const opposite = polygon(ring(170, -10, -170, -10, -170, 10, 170, 10));

  expect([holds(point(10, 0), 10), holds(point(10, 0), 9.999)]).toEqual([true, false]);
  expect([holds(line(170, -10, 170, 10), 171), holds(line(170, -10, 170, 10), 169)]).toEqual([
    true,
    false,
  ]);
  expect([holds(opposite, 180), holds(opposite, 179)]).toEqual([true, false]);
});

test("a flat polygon holds its border, and no shapes but points", () => {
  const region = regionOf({ $polygon: pairs(0, 0, 400, 0, 400, 400, 200, 200, 0, 400) });
  const holds = (shape: DocumentValue): boolean => relates(shapeOf(shape), "within", region);

  expect(pairs(100, 200, 300, 300, 200, 0, 0, 400).map(holds)).toEqual([true, true, true, true]);
  expect(pairs(200, 201, -1, 200, -1, 0, 200, 400).map(holds)).toEqual([
    false,
    false,
    false,
    false,
  ]);
  expect([point(2, 1), line(2, 1, 3, 1)].map(holds)).toEqual([true, false]);
});

test("a distance is that to the nearest point of a shape", () => {
  const angleTo = anglesFrom({ x: 5, y: -1 });
  const degrees = (shape: DocumentValue): number => (angleTo(shapeOf(shape))! * 180) / Math.PI;

  expect(angleTo(shapeOf([5, 0]))! * EARTH_RADIUS_METERS).toBeCloseTo(111_318.845, 3);
  expect(degrees([-175, 1])).toBeCloseTo(180, 10);
  expect(degrees(FRAME)).toBeCloseTo(1, 10);
  expect(degrees(line(5, 3, 5, 4, 5, 5, 5, 6, 5, 7, 5, 8))).toBeCloseTo(4, 10);
  expect(degrees(polygon(square(0, -5, 10)))).toBe(0);
  expect(angleTo(shapeOf([200, 0]))).toBeUndefined();
});

test.each<[DocumentValue, string]>([
  [{}, "exactly one of $geometry"],
  [{ $circle: 1 }, 'unknown geo specifier "$circle"'],
  [{ $box: [[0, 0]] }, "$box must have two corner points"],
  [{ $polygon: pairs(0, 0, 1, 1) }, "$polygon must have 3"],
  [{ $polygon: [[0, 0], [1, 1], [1]] }, "must begin with two numbers"],
  [{ $center: [0, 0, 1] }, "[[x, y], radius]"],
  [{ $center: [[0, 0], -1] }, "radius must be a non-negative number"],
  [{ $centerSphere: [[0, 95], 1] }, "out of bounds in [0, 95]"],
  [{ $geometry: line(0, 0, 1, 1) }, "$geoWithin requires a Polygon or a MultiPolygon"],
])("the region %j is refused", (operand, message) => {
  expect(readRegion("within", operand)).toContain(message);
});

const box = (west: number, south: number, east: number, north: number) =>
  ring(west, south, east, south, east, north, west, north);
const WORLD = box(-180, -90, 180, 90);

test("the box of the whole world with strict winding holds everything, in either direction", () => {
  const shapes = [
    point(11, 48),
    point(-58, -34),
    point(180, 0),
    point(0, 90),
    line(170, 5, -170, 5),
    FRAME,
  ];

  for (const each of [WORLD, WORLD.toReversed(), box(-180, -85.05, 180, 85.05)]) {
    const world = { ...polygon(each), ...STRICT };
    for (const shape of shapes)
      expect([shape, isWithin(shape, world), intersects(shape, world)]).toEqual([
        shape,
        true,
        true,
      ]);
  }
});

test.each<[string, DocumentValue, string]>([
  ["the whole world without a crs", polygon(WORLD), "-180 and 180 are the same"],
  ["a map without the poles", polygon(box(-180, -85, 180, 85)), "-180 and 180 are the same"],
  ["a band with a crs", { ...polygon(box(-180, -60, 180, 70)), ...STRICT }, "use $box"],
  ["the northern half", { ...polygon(box(-180, 0, 180, 90)), ...STRICT }, "use $box"],
  [
    "a part",
    { type: "MultiPolygon", coordinates: [[square(0, 0, 1)], [WORLD]] },
    "[1][0] has no area",
  ],
  [
    "a line with a crs",
    { ...polygon(ring(0, 0, 10, 0, 20, 0)), ...STRICT },
    "cannot determine its interior",
  ],
])("a query refuses the ring of %s, which has no area", (_, $geometry, message) => {
  expect(readRegion("within", { $geometry })).toContain(message);
  expect(readRegion("intersects", { $geometry })).toContain(message);
});

test("a ring across all longitudes that has an area, and a tiny one with strict winding, keep their sides", () => {
  const cap = polygon(ring(-180, 60, -60, 60, 60, 60, 180, 60, 180, 90));
  const tiny = { ...polygon(square(11, 48, 1e-6)), ...STRICT };

  expect([point(0, 85), point(0, 0)].map((each) => isWithin(each, cap))).toEqual([true, false]);
  expect(isWithin(point(0, 0), tiny)).toBe(false);
});

test("a stored ring without an area stays valid, as indexes have accepted it", () => {
  expect(intersects(polygon(box(-180, -85, 180, 85)), point(180, 0))).toBe(true);
});
