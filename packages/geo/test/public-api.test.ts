import { expect, test } from "vitest";
import * as api from "../src/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "EARTH_RADIUS_METERS",
      "NearCells",
      "POSITIONS_MAX",
      "Steps",
      "WorkLimit",
      "ancestorsOf",
      "anglesFrom",
      "atOnce",
      "cellInGrid",
      "cellOfPoint",
      "coverRegion",
      "coverRegionInGrid",
      "coverShape",
      "coverShapeInSlices",
      "flatDistance",
      "isOnEarth",
      "isOnSphere",
      "rangesOf",
      "readLeadingPair",
      "readPair",
      "readPoint",
      "readRegion",
      "readRegionInSlices",
      "readShape",
      "readShapeInSlices",
      "relates",
      "relatesInSlices",
    ]
  `);
});
