import { parseHistory, validateHistory } from "@kvs/sim";
import { expect, test } from "vitest";
import { type SeedResult } from "../src/scenario.ts";
import { transactionsScenario } from "../src/scenarios/transactions.ts";

const TIMEOUT_MS = 600_000;
/** From here on the rare states below come early. */
const FIRST_SEED = 20;
const SEEDS_MAX = 80;

/** What a level allows, and what else is rare: seeds in which it never comes prove little. */
const HAS_TO_COME: readonly string[] = [
  "read-committed: lost-update",
  "read-committed: unrepeatable-read",
  "read-committed: phantom",
  "read-committed: G-single",
  "read-committed: write-skew",
  "snapshot: write-skew",
  "nobody on call, as snapshots allow",
  "names that belong to two, as snapshots allow",
  ...[2, 3, 4, 5, 6, 7, 8, 9, 10].map((size) => `deadlocks of ${size}`),
  "deadlocks",
  "conflicts",
  "refreshes",
  "lock timeouts",
  "window overflow",
  "snapshots too old",
  "forgotten transactions",
  "savepoints left",
  "prepared",
  "in doubt after an opening",
  "locks in doubt checked",
  "committed in two stores",
  "committed without an answer",
];

test(
  "transactions at each level show what it allows and nothing else, through crashes and faults",
  { timeout: TIMEOUT_MS },
  async () => {
    const counts = new Map<string, number>();
    const isMet = (): boolean => HAS_TO_COME.every((state) => (counts.get(state) ?? 0) > 0);
    let seed = FIRST_SEED;
    for (; seed < FIRST_SEED + SEEDS_MAX && !isMet(); seed++) {
      const { violations, operations, probes } = await transactionsScenario.run(seed, {});
      expect(violations, `seed ${seed}`).toEqual([]);
      for (const [name, count] of [...probes, ["operations", operations] as const]) {
        counts.set(name, (counts.get(name) ?? 0) + count);
      }
    }

    console.log(`${seed - FIRST_SEED} seeds: ${JSON.stringify(Object.fromEntries(counts))}`);
    const missing = HAS_TO_COME.filter((name) => (counts.get(name) ?? 0) === 0);
    expect(missing).toEqual([]);
    expect([...counts.keys()].filter((name) => name.startsWith("serializable: "))).toEqual([]);
    expect(counts.get("operations replayed by timestamp")).toBeGreaterThan(30_000);
  },
);

test("the same seed gives the same run, and a history that other judges can read", async () => {
  const run = (seed: number): Promise<SeedResult> =>
    transactionsScenario.run(seed, { wantsTrace: true, wantsHistory: true });
  const [first, second] = [await run(3), await run(3)];

  expect(second.hash).toBe(first.hash);
  expect(second.trace).toEqual(first.trace);
  expect(second.history).toEqual(first.history);
  expect(second.probes).toEqual(first.probes);
  const events = parseHistory(first.history!.join("\n"));
  expect(events.length).toBeGreaterThan(500);
  validateHistory(events);
});
