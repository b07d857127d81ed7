import { expect, test } from "vitest";
import * as api from "../src/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "EARTH_RADIUS_METERS",
      "NearCells",
      "POSITIONS_MAX",
      "Steps",
      "ancestorsOf",
      "anglesFrom",
      "cellInGrid",
      "cellOfPoint",
      "coverRegion",
      "coverRegionInGrid",
      "coverShape",
      "flatDistance",
      "isOnEarth",
      "isOnSphere",
      "rangesOf",
      "readPair",
      "readPoint",
      "readRegion",
      "readShape",
      "relates",
    ]
  `);
});
