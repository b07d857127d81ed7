import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { type Change, ROOT, applyChange } from "../src/change.ts";
import { drawChanges } from "../src/draw.ts";
import { DrawnTrials, USUAL_TIERS, tryDeepTier } from "../src/try-drawn.ts";

const FIXTURES = "tools/mutants/test/fixtures";
const STEPS = `${FIXTURES}/steps.test.ts`;
const LIMITS = `${FIXTURES}/limits.test.ts`;
const BROKEN = `${FIXTURES}/broken.test.ts`;
const LONG = `${FIXTURES}/long.test.ts`;
const HARMLESS: Change = {
  id: "harmless",
  file: `${FIXTURES}/limits.ts`,
  find: "100",
  replace: "99",
};

/** The tests share their runs without changes, as the mutants of a draw do. */
const trials = new DrawnTrials(USUAL_TIERS);

function changeIncrement(replace: string): Change {
  return { id: "increment", file: `${FIXTURES}/steps.ts`, find: "return value + 1;", replace };
}

test("drawChanges draws only from the given lines, and a seed repeats the draw", async () => {
  const source = "packages/vector/src/top-k.ts";
  const text = readFileSync(join(ROOT, source), "utf8");
  const candidates = new Map([[source, [{ start: 20, end: 60 }]]]);

  const changes = await drawChanges(candidates, 5, createRandom(1));

  expect(changes).toHaveLength(5);
  for (const change of changes) {
    const line = Number(/:(\d+) /u.exec(change.id)?.[1]);
    expect(line).toBeGreaterThanOrEqual(20);
    expect(line).toBeLessThan(60);
    expect(applyChange(text, change)).not.toBe(text);
  }
  expect(await drawChanges(candidates, 3, createRandom(1))).toEqual(changes.slice(0, 3));
});

test.each([
  ["in a child process", "return value === 5 ? 0 : value + 1;", "in a child process"],
  ["outside any test", 'void Promise.reject(new Error("lost")); return value + 1;', "unhandled"],
  ["by a crash of the worker", 'process.kill(process.pid, "SIGKILL"); return 0;', "unhandled"],
])("a change that fails %s is noticed by the file that runs it", async (_, replace, reason) => {
  const outcome = await trials.tryAlone(changeIncrement(replace), [LIMITS, STEPS, BROKEN]);

  expect(outcome).toMatchObject({ type: "noticed", failedFile: STEPS });
  expect(outcome.reason).toContain(reason);
});

test(
  "a file that fails without the change notices nothing, and the later files still run",
  { tags: "deep" },
  async () => {
    expect(await trials.tryAlone(HARMLESS, [BROKEN, LIMITS])).toMatchObject({
      type: "unfit",
      reason: expect.stringContaining(BROKEN),
    });
    expect(await trials.tryAlone(changeIncrement("return 0;"), [BROKEN, STEPS])).toMatchObject({
      type: "noticed",
      failedFile: STEPS,
    });
  },
);

test(
  "a test that hangs notices a change, and one that is long without the change does not",
  { tags: "deep" },
  async () => {
    const impatient = new DrawnTrials({ ...USUAL_TIERS, suspectMs: 1500 });
    const hang = changeIncrement("return new Promise(() => undefined);");

    expect(await impatient.tryAlone(hang, [LONG, STEPS])).toMatchObject({
      type: "noticed",
      reason: `${STEPS}: a test does not end`,
    });
  },
);

test("tryDeepTier tells which of the survivors that run together only the deep tier notices", async () => {
  const lowLimit = { ...HARMLESS, id: "low limit", replace: "5" };
  const survivors = [changeIncrement("return 1 + value;"), lowLimit];

  const outcomes = await Array.fromAsync(
    tryDeepTier(survivors, { usual: [], listDeep: () => [LIMITS] }),
  );

  expect(outcomes.map(({ change, type }) => [change.id, type])).toEqual([
    ["low limit", "deep"],
    ["increment", "unseen"],
  ]);
});
