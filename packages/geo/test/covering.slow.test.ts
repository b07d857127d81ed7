import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { repeats, seeds } from "../../../tools/toolchain/seeds.ts";
import {
  type Point,
  type SphereRegion,
  ancestorsOf,
  coverRegion,
  coverShape,
  rangesOf,
  relates,
} from "../src/index.ts";
import { cellInGrid, cellOfPoint } from "../src/cells.ts";
import { coverRegionInGrid } from "../src/covering.ts";
import { flatDistance } from "../src/shape.ts";
import {
  drawAngle,
  drawPlace,
  line,
  pairs,
  point,
  polygon,
  regionOf,
  shapeOf,
  square,
  star,
  travel,
} from "./fixture.ts";

const MAP = { min: -180, max: 180, bits: 26 };

/** Whether a query with this covering reads an entry under one of these cells. */
function reader(covering: readonly number[]): (...cells: number[]) => boolean {
  const ranges = rangesOf(covering);
  const ancestors = ancestorsOf(covering);
  return (...cells) =>
    cells.some(
      (cell) =>
        ancestors.includes(cell) || ranges.some(({ first, last }) => first <= cell && cell <= last),
    );
}

test.each(seeds(2))("a covering of the sphere misses no shape that matches, seed %i", (seed) => {
  const random = createRandom(seed);
  let matches = 0;

  for (let round = 0; round < repeats(40); round++) {
    const [center, angle] = [drawPlace(random), drawAngle(random)];
    const near = (): [number, number] =>
      travel(center, 7 * random.nextFloat(), 1.5 * angle * random.nextFloat());
    const outline = star(
      center,
      Array.from({ length: 9 }, () => angle * (0.2 + random.nextFloat())),
    );
    const regions = [
      regionOf({ $geometry: polygon(outline) }, "intersects"),
      regionOf({ $geometry: line(...near(), ...outline[0]!) }, "intersects"),
      regionOf({ $centerSphere: [[center.x, center.y], angle] }),
    ] as SphereRegion[];
    const points = [...outline, ...Array.from({ length: 10 }, near)].map((at) => point(...at));
    const shapes = [
      ...points,
      line(...near(), ...near()),
      polygon(star(center, [angle, 1.2 * angle, angle])),
    ].map(shapeOf);
    const stored = shapes.map(coverShape);
    for (const region of regions) {
      const reads = reader(coverRegion(region));
      const readsMap = reader(coverRegionInGrid(MAP, region));
      for (const [at, shape] of shapes.entries()) {
        if (!relates(shape, region.type === "cap" ? "within" : "intersects", region)) continue;
        matches++;
        expect(
          reads(...stored[at]!) && (shape.type !== "point" || readsMap(cellInGrid(MAP, shape))),
        ).toBe(true);
      }
    }
  }

  expect(matches).toBeGreaterThan(400);
});

test.each(seeds(2))(
  "a covering of a flat region misses no point on its border, seed %i",
  (seed) => {
    const random = createRandom(seed);

    for (let round = 0; round < repeats(100); round++) {
      const center = drawPlace(random);
      const place = shapeOf(travel(center, 7 * random.nextFloat(), 3 * drawAngle(random))) as Point;
      const corners = pairs(center.x, center.y, place.x, place.y);
      const operands = [
        { $box: corners },
        { $polygon: [...corners, corners[0]!] },
        { $center: [corners[0]!, flatDistance(center, place)] },
      ];

      const coverings = operands.map((operand) =>
        coverRegionInGrid({ ...MAP, bits: 1 + (round % 32) }, regionOf(operand)),
      );

      expect(coverings.filter((cells) => !reader(cells)(cellInGrid(MAP, place)))).toEqual([]);
    }
  },
);

test("a covering has few cells, and leaves out what is far away", () => {
  const cellAway = (angle: number): number => {
    const [x, y] = travel({ x: 11, y: 48 }, 1, angle);
    return cellOfPoint({ x, y });
  };

  const cells = coverRegion(regionOf({ $centerSphere: [[11, 48], 0.001] }) as SphereRegion, 40);

  expect(cells.length).toBeLessThanOrEqual(40);
  expect([0, 0.001, 0.002].map((angle) => reader(cells)(cellAway(angle)))).toEqual([
    true,
    true,
    false,
  ]);
});

test("the cells under which indexes store shapes never change", () => {
  const shapes = [
    line(179, 1, -179, 2),
    polygon(square(10, 10, 0.01)),
    { type: "MultiPoint", coordinates: pairs(1, 2, 3, 4) },
  ];

  const cells = shapes.map((shape) =>
    coverShape(shapeOf(shape))
      .map((cell) => cell.toString(16))
      .join(" "),
  );

  expect(cells).toMatchInlineSnapshot(`
    [
      "6553400000000 6554100000000 6554700000000 6554801000000 6554802100000 6554802740000 7aad000000000",
      "10551be400000 10551be900000 10551beb00000 10551bed00000 10551bef00000 10551bf100000 10551bf300000 10551bfb00000",
      "10036e17ca9fb 10036e17ca9fd 101723eb0095d 101723eb0095f 101723eb00967",
    ]
  `);
});
