import { statSync } from "node:fs";
import { open } from "@kvs/query";
import { expect, test } from "vitest";
import { KIND_NAMES, kindOf } from "../src/draw-scenario.ts";
import { FAULT_SCENARIOS } from "../src/fault-scenarios.ts";
import { GOLDEN_FILE, readGolden } from "../src/golden.ts";
import { judge } from "../src/judge.ts";
import { describeCase } from "../src/report.ts";
import { show } from "../src/show.ts";

const { recordings } = readGolden(GOLDEN_FILE);

const RUNS = KIND_NAMES.flatMap((kind) => [
  [kind, kind, []] as const,
  [`without shortcuts, ${kind}`, kind, ["all"]] as const,
]);

test.each(RUNS)("KVS gives MongoDB's recorded answers: %s", async (_name, kind, shortcutsOff) => {
  await using database = await open(":memory:", { shortcutsOff });
  const cases: string[] = [];
  let comparisons = 0;

  const ofKind = recordings.filter((_, number) => kindOf(number) === kind);
  for (const recording of ofKind) {
    const verdict = await judge(database, "c", recording);
    comparisons += verdict.comparisons;
    cases.push(
      ...verdict.differences.map((each) =>
        describeCase({ documents: each.before, calls: [each.call] }, each),
      ),
    );
  }

  expect(cases.slice(0, 3)).toEqual([]);
  expect(comparisons).toBeGreaterThan(50);
});

test("the golden file has the fixed scenarios as they are now, and stays small", () => {
  const recorded = recordings
    .slice(0, FAULT_SCENARIOS.length)
    .map(({ documents, calls }) => ({ documents, calls }));

  expect(show(recorded) === show(FAULT_SCENARIOS), "run pnpm oracle --record").toBe(true);
  expect(statSync(GOLDEN_FILE).size).toBeLessThan(500_000);
});
