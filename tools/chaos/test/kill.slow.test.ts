import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { repeats } from "../../toolchain/seeds.ts";
import { Sandbox } from "../src/sandbox.ts";
import { type ScenarioContext } from "../src/scenario.ts";
import { kill } from "../src/scenarios/kill.ts";

const ROUNDS = repeats(2);
const MUTANT_ROUNDS = 10;

function contextOf(sandbox: Sandbox, rounds: number, mutants: readonly string[]): ScenarioContext {
  return {
    random: createRandom(7),
    sandbox,
    mutants,
    wantsMore: (done) => done < rounds,
    progress: () => undefined,
  };
}

test(`a store keeps what it answered, whole and in order, through ${ROUNDS} kills of its process`, async () => {
  // On a slow machine all of them may come before the first answer.
  for (let acknowledged = 0, tries = 0; acknowledged === 0; tries++) {
    expect(tries, "no batch is ever answered").toBeLessThan(20);
    const sandbox = Sandbox.create();
    try {
      const result = await kill.run({
        ...contextOf(sandbox, ROUNDS, []),
        random: createRandom(7 + tries),
      });

      expect(result.violations).toEqual([]);
      expect(result.rounds).toBe(ROUNDS);
      ({ acknowledged } = result);
    } finally {
      sandbox.clean();
    }
  }
});

// A test of the checker, which seldom changes.
test("a store that commits before its rows are in the log is found out by kills", async () => {
  const sandbox = Sandbox.create();
  try {
    const result = await kill.run(contextOf(sandbox, MUTANT_ROUNDS, ["txn.commit-before-mini"]));

    expect(result.violations).not.toEqual([]);
  } finally {
    sandbox.clean();
  }
});
