import { execFileSync } from "node:child_process";
import { createRandom, shuffle } from "@kvs/env";
import { expect, test } from "vitest";
import { listMutants } from "../src/catalogue.ts";
import { ROOT } from "../src/change.ts";
import { trialsOf } from "../src/trial.ts";
import { tryOne } from "../src/try-all.ts";

/**
 * Trials by tests, of some 250; `pnpm mutants` runs all. Those by seeds are left to it: after a change of the sources a
 * seed runs differently, and the search for another one can take many minutes.
 */
const SHARE = 2;

/** Another share with each commit: a number that follows from its id. */
function seedOfCommit(): number {
  const id = execFileSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" });
  return Number.parseInt(id.slice(0, 12), 16);
}

const attempts = [...listMutants().values()].flatMap((change) =>
  trialsOf(change).map((trial) => ({ change, trials: [trial], id: change.id })),
);

const byTests = attempts.filter(({ trials }) => trials[0]!.type === "tests");
const share = shuffle(createRandom(seedOfCommit()), byTests).slice(0, SHARE);

test.each(share)("$id is noticed", async (attempt) => {
  expect(await tryOne(attempt)).toMatchObject({ type: "noticed" });
});
