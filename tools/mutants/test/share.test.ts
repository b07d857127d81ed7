import { execFileSync } from "node:child_process";
import { createRandom, shuffle } from "@kvs/env";
import { expect, test } from "vitest";
import { listMutants } from "../src/catalogue.ts";
import { ROOT } from "../src/change.ts";
import { trialsOf } from "../src/trial.ts";
import { tryOne } from "../src/try-all.ts";

/** Trials of each type, of some 250; `pnpm mutants` runs all. One by seeds costs as much as several by tests. */
const SHARES = { tests: 2, seeds: 1 };

/** Another share with each commit: a number that follows from its id. */
function seedOfCommit(): number {
  const id = execFileSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" });
  return Number.parseInt(id.slice(0, 12), 16);
}

const attempts = [...listMutants().values()].flatMap((change) =>
  trialsOf(change).map((trial) => ({ change, trials: [trial], id: change.id })),
);

const shuffled = shuffle(createRandom(seedOfCommit()), attempts);
const share = Object.entries(SHARES).flatMap(([type, count]) =>
  shuffled.filter(({ trials }) => trials[0]!.type === type).slice(0, count),
);

test.each(share)("$id is noticed", async (attempt) => {
  expect(await tryOne(attempt)).toMatchObject({ type: "noticed" });
});
