import { expect, test } from "vitest";
import { linesBefore, parseDiff } from "../src/line-diff.ts";
import { ON_LOAD, type TestMap, testBit, testsOf } from "../src/test-map.ts";
import { planBatches } from "../src/try-drawn.ts";

const SOURCE = "packages/wal/src/wal.ts";
const OWN = "packages/wal/test/wal.test.ts";
const OTHER = "packages/txn/test/store/store.test.ts";
const MAP: TestMap = {
  commit: "HEAD",
  tests: [
    { file: OTHER, durationMs: 100 },
    { file: OWN, durationMs: 900 },
  ],
  sources: new Map([[SOURCE, [0n, ON_LOAD, testBit(0) | testBit(1), testBit(1), 0n, 0n, 0n]]]),
};

function diffOf(file: string, ...headers: string[]) {
  return parseDiff([`diff --git ${file} ${file}`, `--- ${file}`, `+++ ${file}`, ...headers]);
}

function filesAt(line: number, diff = new Map()) {
  const lines = { start: line, end: line + 1 };
  return testsOf(MAP, diff, { file: SOURCE, lines }).map(({ file }) => file);
}

test("linesBefore follows a line across inserted, replaced and deleted lines", () => {
  const diff = diffOf(SOURCE, "@@ -2,0 +3,2 @@", "@@ -5 +7 @@ function f() {", "@@ -8,3 +9,0 @@");

  const ranges = [2, 3, 5, 7, 9, 10].map((line) => linesBefore(diff.get(SOURCE)!, line));

  expect(ranges.map(({ start, end }) => [start, end - 1])).toEqual([
    [2, 2],
    [2, 3],
    [3, 3],
    [4, 6],
    [7, 7],
    [11, 11],
  ]);
});

test("testsOf returns only the tests that execute a line, and the file's own test first", () => {
  expect(filesAt(2)).toEqual([OWN, OTHER]);
  expect(filesAt(3)).toEqual([OWN]);
  expect(filesAt(5)).toEqual([]);
});

test("testsOf returns every test of a module for a line that runs when it loads", () => {
  expect(filesAt(1)).toEqual([OWN, OTHER]);
});

test("testsOf finds the tests of a line that has moved since the map was recorded", () => {
  expect(filesAt(5, diffOf(SOURCE, "@@ -0,0 +1,2 @@"))).toEqual([OWN]);
});

test("testsOf includes test files that are newer than the map", () => {
  const added = "packages/wal/test/added.test.ts";

  expect(filesAt(5, diffOf(added, "@@ -0,0 +1,9 @@"))).toEqual([added]);
});

test("planBatches skips tests that exceed the budget, but always runs the first", () => {
  const tests = [500, 500, 90_000, 4000, 20_000].map((durationMs, index) => ({
    file: String(index),
    durationMs,
  }));

  const batches = planBatches(tests, 60_000).map((batch) => batch.map(({ file }) => file));

  expect(batches).toEqual([["0", "1"], ["3"], ["4"]]);
  expect(planBatches(tests.slice(2), 60_000)).toEqual([[tests[2]]]);
});
