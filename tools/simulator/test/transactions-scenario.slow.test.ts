import { parseHistory, validateHistory } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { transactionsScenario } from "../src/scenarios/transactions.ts";
import { firstRunOf, runListedSeeds } from "./seed-runs.ts";

const TIMEOUT_MS = 600_000;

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
  "txn.chain-formed",
  "txn.chain-broken",
];

test(
  "transactions at each level show what it allows and nothing else, through crashes and faults",
  { timeout: TIMEOUT_MS },
  async () => {
    const counts = await runListedSeeds(transactionsScenario, [
      ...HAS_TO_COME,
      ["operations replayed by timestamp", 30_001],
    ]);

    expect([...counts.keys()].filter((name) => name.startsWith("serializable: "))).toEqual([]);
  },
);

test("the history is one that other judges can read", async () => {
  const { history } = await firstRunOf(transactionsScenario);

  const events = parseHistory(history!.join("\n"));
  expect(events.length).toBeGreaterThan(500);
  validateHistory(events);
});
