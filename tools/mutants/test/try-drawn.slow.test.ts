import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { expect, onTestFinished, test } from "vitest";
import { ROOT, applyChange } from "../src/change.ts";
import { drawChanges } from "../src/draw.ts";
import { readTestMap, testsOf } from "../src/test-map.ts";
import { DrawnTrials } from "../src/try-drawn.ts";

const SOURCE = "packages/vector/src/top-k.ts";
const COVERING = "packages/vector/test/top-k.test.ts";
const UNRELATED = "packages/geo/test/cells.test.ts";
const text = readFileSync(join(ROOT, SOURCE), "utf8");

test("drawChanges draws only from the given lines, and a seed repeats the draw", async () => {
  const candidates = new Map([[SOURCE, [{ start: 20, end: 60 }]]]);

  const changes = await drawChanges(candidates, 5, createRandom(1));

  expect(changes).toHaveLength(5);
  for (const change of changes) {
    expect(change.lines.start).toBeGreaterThanOrEqual(20);
    expect(change.lines.start).toBeLessThan(60);
    expect(applyChange(text, change)).not.toBe(text);
  }
  expect(await drawChanges(candidates, 3, createRandom(1))).toEqual(changes.slice(0, 3));
});

test("a recorded map leads to the test file that notices a change", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-test-map-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const mapFile = join(folder, "map.bin");
  const words = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--config=tools/mutants/changed.vitest.config.ts",
    "--coverage",
    `--coverage.reportsDirectory=${join(folder, "report")}`,
    `--reporter=${join(ROOT, "tools/mutants/src/map-reporter.ts")}`,
    // With one worker and no isolation, Vitest would report both files as one.
    "--maxWorkers=2",
  ];
  const variables = { TEST_MAP_FILE: mapFile, TEST_ORDER: JSON.stringify([COVERING, UNRELATED]) };
  execFileSync(process.execPath, words, { cwd: ROOT, env: { ...process.env, ...variables } });
  const start = text.split("\n").findIndex((line) => line.includes("constructor(")) + 1;
  const find = text.split("\n")[start - 1]!;
  const change = { id: "1", file: SOURCE, find, replace: `${find} throw new Error("mutant");` };

  const lines = { start, end: start + 1 };
  const tests = testsOf(readTestMap(mapFile)!, new Map(), { file: SOURCE, lines });
  const trials = new DrawnTrials(60_000);

  expect(tests.map(({ file }) => file)).toEqual([COVERING]);
  expect(tests[0]!.durationMs).toBeGreaterThan(0);
  expect(await trials.run(change, tests)).toMatchObject({ type: "noticed" });
  expect(await trials.run({ ...change, replace: `${find};` }, tests)).toMatchObject({
    type: "unseen",
  });
});
