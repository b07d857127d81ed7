import { open } from "@kvs/query";
import { expect } from "vitest";
import { kindOf } from "../src/draw-scenario.ts";
import { GOLDEN_FILE, readGolden } from "../src/golden.ts";
import { judge } from "../src/judge.ts";
import { describeCase } from "../src/report.ts";
import { type Recording } from "../src/scenario.ts";

export const RECORDINGS: readonly Recording[] = readGolden(GOLDEN_FILE).recordings;

/** Makes the recorded calls of one kind on KVS, and expects MongoDB's answers. */
export async function expectGoldenAnswers(
  kind: string,
  shortcutsOff: readonly "all"[],
): Promise<void> {
  await using database = await open(":memory:", { shortcutsOff });
  const cases: string[] = [];
  let comparisons = 0;

  const ofKind = RECORDINGS.filter((_, number) => kindOf(number) === kind);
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
}
