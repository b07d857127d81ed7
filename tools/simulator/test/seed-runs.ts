/** Runs of whole scenarios that several tests look at. A seed takes seconds, so each runs once in a process. */
import { expect } from "vitest";
import { type Scenario, type SeedResult } from "../src/scenario.ts";

/**
 * For each scenario, few seeds that together reach the rare states that its test asks for. Others begin with seed 1. When a change
 * moves those states, `runUntil` searches on and prints the seeds to list here.
 */
const LISTED_SEEDS: Readonly<Record<string, readonly number[]>> = {
  env: [46, 45, 13, 41, 29],
  storage: [19, 20],
  transactions: [21, 20, 22, 24, 25, 27, 28],
  raft: [10],
  service: [220, 228, 230, 232, 273],
  cluster: [3],
  verify: [4, 5, 6, 7],
  queues: [201, 7, 15, 31, 193],
};

/** The seeds that a search tries at most. */
const SEARCHED_SEEDS = 100;

type Recording = SeedResult & { readonly trace: readonly string[] };

const firstRuns = new Map<Scenario, Promise<Recording>>();

/** Runs a seed on four nodes, with its trace and its history. */
export async function record(scenario: Scenario, seed: number): Promise<Recording> {
  const trace: string[] = [];
  const onTrace = (event: object): void => void trace.push(JSON.stringify(event));
  return { ...(await scenario.run(seed, { nodes: 4, wantsHistory: true, onTrace })), trace };
}

export function firstSeedOf({ name }: Scenario): number {
  return LISTED_SEEDS[name]?.[0] ?? 1;
}

/** The run of the scenario's first seed, with its trace and its history. */
export function firstRunOf(scenario: Scenario): Promise<Recording> {
  if (!firstRuns.has(scenario)) {
    firstRuns.set(scenario, record(scenario, firstSeedOf(scenario)));
  }
  return firstRuns.get(scenario)!;
}

/**
 * Runs the listed seeds, and further ones until each of `states` has come. No seed may find a violation.
 *
 * @param states Names of probes and of faults.
 * @returns How often each probe and fault came.
 */
export async function runUntil(
  scenario: Scenario,
  states: readonly string[],
): Promise<Map<string, number>> {
  const listed = LISTED_SEEDS[scenario.name] ?? [1];
  const searched = Array.from({ length: SEARCHED_SEEDS }, (_, at) => at + listed[0]!);
  const counts = new Map<string, number>();
  const missing = (): string[] => states.filter((state) => (counts.get(state) ?? 0) === 0);
  for (const seed of new Set([...listed, ...searched])) {
    const before = missing();
    if (before.length === 0 && !listed.includes(seed)) break;
    const run = seed === listed[0] ? firstRunOf(scenario) : scenario.run(seed, {});
    const { violations, probes, faults } = await run;
    expect(violations, `seed ${seed}`).toEqual([]);
    for (const [name, count] of [...probes, ...faults]) {
      counts.set(name, (counts.get(name) ?? 0) + count);
    }
    const reached = before.filter((state) => !missing().includes(state));
    if (!listed.includes(seed) && reached.length > 0) {
      console.log(`List seed ${seed} of ${scenario.name}, which reaches: ${reached.join(", ")}`);
    }
  }
  expect(missing()).toEqual([]);
  return counts;
}
