import { createRandom } from "@kvs/env";
import { Sandbox } from "../src/sandbox.ts";
import { type Scenario, type ScenarioResult } from "../src/scenario.ts";

/** Runs one round of a scenario, in a sandbox of its own. */
export function runOneRound(scenario: Scenario): Promise<ScenarioResult> {
  return runRounds(scenario, 1);
}

export async function runRounds(scenario: Scenario, count: number): Promise<ScenarioResult> {
  const sandbox = Sandbox.create();
  try {
    return await scenario.run({
      random: createRandom(1),
      sandbox,
      mutants: [],
      wantsMore: (done) => done < count,
      progress: () => undefined,
    });
  } finally {
    sandbox.clean();
  }
}
