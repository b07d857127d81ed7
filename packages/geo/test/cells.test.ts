import { expect, test } from "vitest";
import { cellAt, cellInGrid, cellOfPoint } from "../src/cells.ts";
import { ancestorsOf, rangesOf } from "../src/index.ts";

// The tokens are those of the library s2js at level 24.
test.each([
  [11.58, 48.14, "479e758c64e31"],
  [0, 0, "1000000000001"],
  [100, 10, "30550eb704031"],
  [-170, -20, "7182f8d7d6ae5"],
  [-74, 40.7, "89c25a38cfc25"],
  [-90, 5, "8ff5558a801d5"],
  [30, -80, "b06762eaa7d1b"],
  [180, 5, "654aab352ab2b"],
  [0, 90, "5000000000001"],
])("the cell of [%d, %d] is S2's %s", (x, y, token) => {
  expect(cellOfPoint({ x, y }).toString(16).padStart(13, "0")).toBe(token);
});

test("the corners of a grid, and points outside it, get cells of the grid", () => {
  const grid = { min: -10, max: 10, bits: 26 };

  expect(cellInGrid(grid, { x: -10, y: -10 })).toBe(1);
  expect(cellInGrid(grid, { x: 10, y: -10 })).toBe(2 ** 49 - 1);
  expect(cellInGrid(grid, { x: 99, y: -99 })).toBe(2 ** 49 - 1);
});

test("neighbors make one range, and each larger cell around them is in it or an ancestor", () => {
  const face = cellAt(0, 0, 0, 0);
  const quarter = cellAt(0, 0, 0, 1);
  const cells = [cellAt(0, 0, 0, 2), cellAt(0, 1, 0, 2), cellAt(0, 1, 1, 2), cellAt(0, 0, 0, 9)];

  expect(rangesOf(cells)).toEqual([{ first: 1, last: 3 * 2 ** 45 - 1 }]);
  expect(quarter).toBe(2 ** 46);
  expect(ancestorsOf(cells)).toEqual([face]);
  expect(ancestorsOf(cells.slice(0, 1))).toEqual([quarter, face]);
});
