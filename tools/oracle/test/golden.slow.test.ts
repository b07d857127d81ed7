import { statSync } from "node:fs";
import { expect, test } from "vitest";
import { KIND_NAMES } from "../src/draw-scenario.ts";
import { FAULT_SCENARIOS } from "../src/fault-scenarios.ts";
import { GOLDEN_FILE } from "../src/golden.ts";
import { show } from "../src/show.ts";
import { RECORDINGS, expectGoldenAnswers } from "./golden-answers.ts";

test.each(KIND_NAMES)("KVS gives MongoDB's recorded answers: %s", (kind) =>
  expectGoldenAnswers(kind, []),
);

test("the golden file has the fixed scenarios as they are now, and stays small", () => {
  const recorded = RECORDINGS.slice(0, FAULT_SCENARIOS.length).map(({ documents, calls }) => ({
    documents,
    calls,
  }));

  expect(show(recorded) === show(FAULT_SCENARIOS), "run pnpm oracle --record").toBe(true);
  expect(statSync(GOLDEN_FILE).size).toBeLessThan(500_000);
});
