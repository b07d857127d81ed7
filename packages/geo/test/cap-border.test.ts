import { expect, test } from "vitest";
import { type Region, type Shape, readRegion, readShape, relates } from "../src/index.ts";

const EARTH_MM = 6_378_100_000;

test.for([0.001, 1, 2, 2.967, 3.14])(
  "a point belongs to a circle of %f radians up to 3 mm beyond its border",
  (radians) => {
    const region = readRegion("within", { $centerSphere: [[0, 0], radians] }) as Region;
    const isWithin = (beyondMm: number): boolean => {
      const longitude = ((radians + beyondMm / EARTH_MM) * 180) / Math.PI;
      return relates(readShape([longitude, 0]) as Shape, "within", region);
    };

    expect([-12, 0, 2, 4, 12].map(isWithin)).toEqual([true, true, true, false, false]);
  },
);
