import { type DocumentValue, Double } from "@kvs/codec";
import { expect, test } from "vitest";
import { POSITIONS_MAX, readPoint } from "../src/read-shape.ts";
import { WorkLimit, readRegion, readShape, relates } from "../src/index.ts";
import {
  STRICT,
  line,
  pairs,
  point,
  polygon,
  ring,
  shapeOf,
  square,
  star,
  valid,
} from "./fixture.ts";

test("a stored pair may have any names, types of numbers and further members, but a center has only two", () => {
  const pairsOf = [
    [1, 2, "more"],
    { lng: 1n, lat: new Double(2) },
    new Map([
      ["1", 1],
      ["0", 2],
    ]),
  ];

  for (const pair of pairsOf)
    expect(readShape(pair)).toEqual({ type: "point", x: 1, y: 2, isLegacy: true });
  expect(readPoint({ coordinates: [1, 2, 3] })).toEqual({
    type: "point",
    x: 1,
    y: 2,
    isLegacy: false,
  });
  expect(readPoint([1, 2, 3])).toContain("only two numbers");
});

test.each<[DocumentValue, string]>([
  ["here", "must be an array or an object"],
  [[1, Infinity], "[1, Infinity] must be finite"],
  [{ type: "point", coordinates: [1, 2] }, 'unknown GeoJSON type "point"'],
  [point(48, 120), "out of bounds in [48, 120]: the longitude comes first"],
  [{ ...point(1, 2), ...STRICT }, "only a standalone Polygon"],
  [{ ...point(1, 2), crs: "WGS84" }, "a crs must be"],
  [line(1, 2, 1, 2), "at least 2 different vertices"],
  [line(0, 0, 1, 1, 200, 2), "at coordinates[2], longitude/latitude is out of bounds in [200, 2]"],
  [
    { type: "Polygon", coordinates: square(0, 0, 1) },
    "at coordinates[0][0], a position must be an array",
  ],
  [polygon(), "coordinates must be a non-empty array"],
  [polygon(pairs(1, 2, 3, 2, 3, 4)), "not closed: it must end with its first vertex, [1, 2]"],
  [polygon(ring(0, 0, 0, 0, 170, 0)), "at least 3 different vertices"],
  [
    polygon(ring(0, 0, 1, 1, 1, 0, 0, 1)),
    "the edges starting at [0, 0] (coordinates[0][0]) and [1, 0] (coordinates[0][2]) cross",
  ],
  [polygon(ring(0, 0, 1, 0, 1, 1, 2, 1, 2, 2, 1, 1, 0, 1)), "duplicate vertices: [1, 1]"],
  [
    polygon(square(0, 0, 1), square(5, 5, 1)),
    "[5, 5] (coordinates[1][0]) is not inside the first loop",
  ],
  [
    polygon(square(0, 0, 9), square(1, 1, 6), square(2, 2, 1)),
    "[2, 2] (coordinates[2][0]) is inside another hole",
  ],
  [polygon(square(0, 0, 9), ring(0, 0, 9, 0, 4, 4)), "two loops share an edge"],
  [polygon(square(0, 0, 9), ring(0, 0, 6, 3, 9, 9, 3, 6)), "more than one vertex"],
  [{ ...polygon(square(0, 0, 9), square(1, 1, 1)), ...STRICT }, "only one loop"],
  [
    { type: "GeometryCollection", geometries: [point(1, 2), line(1, 2)] },
    "in geometries[1], the line",
  ],
])("%j is no shape, and the message says why", (value, message) => {
  expect(readShape(value)).toContain(message);
});

test("a border of 100,000 vertices is validated in ten steps for each", () => {
  const angles = Array.from({ length: 100_000 }, (_, at) => 0.1 + Math.sin(at / 50) / 2000);
  const $geometry = polygon(star({ x: 179, y: 60 }, angles));

  const region = valid(readRegion("within", { $geometry }, new WorkLimit(1_000_000)));

  expect(relates(shapeOf(point(-179, 60)), "within", region)).toBe(true);
  expect(relates(shapeOf(line(179, 60, 179, 70)), "within", region)).toBe(false);
});

test("a shape with too many positions, or with too many edges close together, is refused", () => {
  const spikes = Array.from({ length: 2000 }, (_, at) => (at % 2 === 0 ? 0.001 : 0.5));
  const spiky = polygon(star({ x: 0, y: 0 }, spikes));
  const coordinates = Array.from({ length: POSITIONS_MAX + 1 }, () => [1, 2]);

  expect(() => readShape(spiky, false, new WorkLimit(20_000))).toThrow(
    /GEO_TOO_COMPLEX.* 20000 processing steps/,
  );
  expect(() => readShape({ type: "LineString", coordinates })).toThrow(
    /GEO_TOO_COMPLEX.* positions/,
  );
});
