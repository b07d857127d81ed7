import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { parseHistory, validateHistory } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { FAULTS, type Fault } from "../src/cluster/faults.ts";
import { Sandbox } from "../src/sandbox.ts";
import { type ScenarioResult } from "../src/scenario.ts";
import { clusterWith } from "../src/scenarios/cluster.ts";

/** Whatever hangs ends by then; a busy machine needs a few minutes. */
const TIMEOUT_MS = 900_000;

/** The slow tier has every sixth fault, from the kill of the leader to that of all nodes. */
const CHOSEN_FAULTS = FAULTS.filter((_, at) => at % fixtureSize(6, 1) === 0);

async function run(
  sandbox: Sandbox,
  seed: number,
  mutants: readonly string[],
  faults: readonly Fault[],
): Promise<ScenarioResult> {
  return clusterWith(faults).run({
    random: createRandom(seed),
    sandbox,
    mutants,
    historyFile: join(sandbox.folder, "history.jsonl"),
    wantsMore: (done) => done < faults.length,
    progress: () => undefined,
  });
}

test(
  "a cluster of real processes keeps its promises through its faults",
  async () => {
    const sandbox = Sandbox.create();
    try {
      const { violations, counts, acknowledged } = await run(sandbox, 1, [], CHOSEN_FAULTS);

      expect(violations).toEqual([]);
      expect(CHOSEN_FAULTS.filter(({ name }) => counts[name] !== 1)).toEqual([]);
      expect(acknowledged).toBeGreaterThan(0);
      validateHistory(parseHistory(readFileSync(join(sandbox.folder, "history.jsonl"), "utf8")));
    } finally {
      sandbox.clean();
    }
  },
  TIMEOUT_MS,
);

/** It cuts the leader off from the other nodes, not from its clients. */
const LONE_LEADER = FAULTS.find(({ name }) => name === "leader alone")!;

test(
  "a leader that answers before a majority has a write is found out",
  { tags: "deep", timeout: TIMEOUT_MS },
  async () => {
    const sandbox = Sandbox.create();
    try {
      const { violations } = await run(
        sandbox,
        52,
        ["server.ack-before-quorum"],
        [LONE_LEADER, LONE_LEADER, LONE_LEADER],
      );

      expect(violations).not.toEqual([]);
    } finally {
      sandbox.clean();
    }
  },
);
