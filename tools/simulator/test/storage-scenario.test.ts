import { beforeAll, describe, expect, test } from "vitest";
import {
  CRASH_IMAGES,
  CRASH_POINTS,
  CRASH_POINTS_IN_RECOVERY,
  type SeedResult,
} from "../src/scenario.ts";
import { storageScenario } from "../src/scenarios/storage.ts";

const TIMEOUT_MS = 600_000;
/** From here on the rare states below come early. */
const FIRST_SEED = 19;
const SEEDS_MIN = 2;
const SEEDS_MAX = 40;
const STATES = [
  CRASH_POINTS,
  CRASH_IMAGES,
  "answers checked",
  "stores ten times their cache",
  "txn.batch-undone",
  "txn.checkpoint-flushed",
  "txn.load-extended",
  "wal.torn-tail",
];

const run = (seed: number): Promise<SeedResult> => storageScenario.run(seed, { wantsTrace: true });

// `pnpm verify:sim` runs a seed of this scenario each time.
describe("storage", () => {
  /** A seed takes seconds, so both tests look at the same first runs. */
  const firstRuns: SeedResult[] = [];

  beforeAll(async () => {
    for (let at = 0; at < SEEDS_MIN; at++) firstRuns.push(await run(FIRST_SEED + at));
  }, TIMEOUT_MS);

  test(
    "a store lives through random workloads, crashes, faults and damage",
    { timeout: TIMEOUT_MS },
    async () => {
      const counts = new Map<string, number>();
      const isMet = (): boolean => STATES.every((state) => (counts.get(state) ?? 0) > 0);
      let runs = 0;
      for (; runs < SEEDS_MIN || (runs < SEEDS_MAX && !isMet()); runs++) {
        const seed = FIRST_SEED + runs;
        const { violations, operations, probes, faults } = firstRuns[runs] ?? (await run(seed));
        expect(violations, `seed ${seed}`).toEqual([]);
        for (const [name, count] of [...probes, ...faults, ["operations", operations] as const]) {
          counts.set(name, (counts.get(name) ?? 0) + count);
        }
      }

      console.log(`${runs} seeds: ${JSON.stringify(Object.fromEntries(counts))}`);
      for (const state of STATES) expect(counts.get(state), state).toBeGreaterThan(0);
      const share = counts.get(CRASH_POINTS_IN_RECOVERY)! / counts.get(CRASH_POINTS)!;
      expect(share).toBeGreaterThan(1 / 3);
    },
  );

  test("the same seed gives the same run", { timeout: TIMEOUT_MS }, async () => {
    const [first, second] = [firstRuns[0]!, await run(FIRST_SEED)];

    expect(second.hash).toBe(first.hash);
    expect(second.trace).toEqual(first.trace);
    expect(second.operations).toBe(first.operations);
    expect(second.faults).toEqual(first.faults);
    expect(firstRuns[1]!.hash).not.toBe(first.hash);
  });
});
