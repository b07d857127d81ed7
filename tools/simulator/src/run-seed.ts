import { writeFileSync } from "node:fs";
import { type Scenario, type SeedResult } from "./scenario.ts";

/** One seed to run. It is plain data, so that it can be sent to another process. */
export interface SeedTask {
  readonly scenario: string;
  readonly seed: number;
  readonly nodes: number | undefined;
  readonly isTwice: boolean;
  /** Absolute paths. */
  readonly historyPath: string | undefined;
  readonly tracePath: string | undefined;
}

/** Runs one seed in this process, and writes its files. Whatever the run throws is a violation. */
export async function runSeed(scenarios: readonly Scenario[], task: SeedTask): Promise<SeedResult> {
  const scenario = scenarios.find(({ name }) => name === task.scenario)!;
  const first = await runOnce(scenario, task);
  const result = task.isTwice ? compare(first, await runOnce(scenario, task)) : first;
  if (task.historyPath !== undefined) writeLines(task.historyPath, result.history ?? []);
  return result;
}

/** The result of a run that did not reach its end. */
export function brokenResult(violation: string): SeedResult {
  const nothing = new Map<string, number>();
  return {
    violations: [violation],
    simulatedSeconds: 0,
    operations: 0,
    faults: nothing,
    probes: nothing,
    buggifySites: nothing,
    hash: "0".repeat(16),
  };
}

async function runOnce(scenario: Scenario, task: SeedTask): Promise<SeedResult> {
  const { seed, nodes, historyPath, tracePath } = task;
  const trace: string[] = [];
  const onTrace = (event: object): void => void trace.push(JSON.stringify(event));
  try {
    const run = scenario.run(seed, {
      nodes,
      wantsHistory: historyPath !== undefined,
      onTrace: tracePath === undefined ? undefined : onTrace,
    });
    return await endOf(run);
  } catch (error) {
    // The simulated world never fails by itself.
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return brokenResult(`the run threw ${text}`);
  } finally {
    if (tracePath !== undefined) writeLines(tracePath, trace);
  }
}

function compare(first: SeedResult, second: SeedResult): SeedResult {
  if (first.hash === second.hash) return first;
  const violation = `the same seed gave two traces: hash ${first.hash}, then ${second.hash}`;
  return { ...first, violations: [...first.violations, violation] };
}

/** The result of a run, or what was thrown where nobody waits for it, or that it stands still for good. */
async function endOf(run: Promise<SeedResult>): Promise<SeedResult> {
  const { promise: broken, reject } = Promise.withResolvers<never>();
  const stoodStill = (): void => reject(new Error("the run waits for something that never comes"));
  process.once("uncaughtException", reject);
  process.once("beforeExit", stoodStill);
  try {
    return await Promise.race([run, broken]);
  } finally {
    process.off("uncaughtException", reject);
    process.off("beforeExit", stoodStill);
  }
}

function writeLines(path: string, lines: readonly string[]): void {
  writeFileSync(path, lines.map((line) => `${line}\n`).join(""));
}
