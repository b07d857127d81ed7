import { NO_FAULTS } from "@kvs/sim";
import { expect, test } from "vitest";
import { seeds } from "../../../vitest.config.ts";
import { runSearchCluster, searchScenario } from "../src/scenarios/search.ts";

const TIMEOUT_MS = 600_000;
/** What shows that the workload got somewhere. */
const REACHED = ["found-by.$search", "found-by.$vectorSearch", "indexes-checked"].map(
  (state) => `cluster.${state}`,
);

test(
  "seeds are without violations, and each gives the same trace twice",
  { timeout: TIMEOUT_MS },
  async () => {
    for (const seed of seeds(1)) {
      const first = await searchScenario.run(seed, {});

      expect(first.violations).toEqual([]);
      expect(await searchScenario.run(seed, {})).toEqual(first);
    }
  },
);

test(
  "searches give what scans give on three nodes that restart in turn",
  { timeout: TIMEOUT_MS },
  async () => {
    const overrides = { nodes: ["n1", "n2", "n3"], plan: NO_FAULTS, canRoll: true, safetyMs: 2000 };

    const { violations, probes } = await runSearchCluster(4, {}, overrides);

    expect(violations).toEqual([]);
    expect([...probes.keys()]).toEqual(expect.arrayContaining(REACHED));
  },
);
