import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { parseHistory, validateHistory } from "@kvs/sim";
import { expect, test } from "vitest";
import { FAULTS } from "../src/cluster/faults.ts";
import { Sandbox } from "../src/sandbox.ts";
import { type ScenarioResult } from "../src/scenario.ts";
import { cluster } from "../src/scenarios/cluster.ts";

/** Whatever hangs ends by then; a busy machine needs a few minutes. */
const TIMEOUT_MS = 900_000;

async function run(
  sandbox: Sandbox,
  seed: number,
  mutants: readonly string[],
  faults: number = FAULTS.length,
): Promise<ScenarioResult> {
  return cluster.run({
    random: createRandom(seed),
    sandbox,
    mutants,
    historyFile: join(sandbox.folder, "history.jsonl"),
    wantsMore: (done) => done < faults,
    progress: () => undefined,
  });
}

test(
  "a cluster of real processes keeps its promises through every fault",
  async () => {
    const sandbox = Sandbox.create();
    try {
      const { violations, counts, acknowledged } = await run(sandbox, 1, []);

      expect(violations).toEqual([]);
      expect(FAULTS.filter(({ name }) => counts[name] !== 1)).toEqual([]);
      expect(acknowledged).toBeGreaterThan(0);
      validateHistory(parseHistory(readFileSync(join(sandbox.folder, "history.jsonl"), "utf8")));
    } finally {
      sandbox.clean();
    }
  },
  TIMEOUT_MS,
);

// Its first fault cuts the leader off from the other nodes, not from its clients.
const SEED_OF_LONE_LEADER = 52;

test(
  "a leader that answers before a majority has a write is found out",
  async () => {
    const sandbox = Sandbox.create();
    try {
      const { violations } = await run(
        sandbox,
        SEED_OF_LONE_LEADER,
        ["server.ack-before-quorum"],
        3,
      );

      expect(violations).not.toEqual([]);
    } finally {
      sandbox.clean();
    }
  },
  TIMEOUT_MS,
);
