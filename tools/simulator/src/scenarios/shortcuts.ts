/**
 * Sends the same generated calls to an engine with all shortcuts and to one with none. The answers,
 * the errors, the documents after each write and the final content of each index must be equal.
 */
import { shortcutNames } from "@kvs/env/internal";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { describeDifference } from "./shortcuts/compare-steps.ts";
import { drawCalls } from "./shortcuts/draw-calls.ts";
import { playCalls } from "./shortcuts/play-calls.ts";

export const shortcutsScenario: Scenario = {
  name: "shortcuts",
  description: "generated calls give the same results with all shortcuts and with none",
  faultKinds: [],
  run: compareEngines,
};

async function compareEngines(seed: number, { onTrace }: SeedOptions): Promise<SeedResult> {
  const calls = drawCalls(seed);
  const fast = await playCalls(calls, { seed, shortcutsOff: [], onTrace });
  const plain = await playCalls(calls, { seed, shortcutsOff: shortcutNames(), onTrace });
  // Later steps may differ only because this one did.
  const difference = fast.steps
    .map((step, at) => describeDifference(step, plain.steps[at]!))
    .find((each) => each !== undefined);
  const takenThoughOff = Object.keys(plain.result.probes).filter((name) =>
    name.startsWith("shortcut."),
  );
  const { hash, simulatedSeconds, probes } = fast.result;
  return {
    violations: [
      ...(difference === undefined ? [] : [difference]),
      ...fast.problems.map((problem) => `with shortcuts: ${problem}`),
      ...plain.problems.map((problem) => `without shortcuts: ${problem}`),
      ...takenThoughOff.map((name) => `${name} was taken although it was off`),
    ],
    simulatedSeconds,
    operations: fast.steps.length,
    faults: new Map(),
    // A shortcut that was never taken shows as 0.
    probes: new Map([
      ...shortcutNames().map((name) => [`shortcut.${name}`, 0] as const),
      ...Object.entries(probes),
    ]),
    buggifySites: new Map(),
    hash,
  };
}
