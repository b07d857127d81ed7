import { expect, test } from "vitest";
import { seeds } from "../../../vitest.config.ts";
import { ClusterRun } from "../src/scenarios/cluster/cluster-run.ts";
import { documentsScenario } from "../src/scenarios/documents.ts";

const TIMEOUT_MS = 600_000;
/** What shows that the workloads got somewhere. */
const REACHED = ["things-written", "seats-raced", "index-ready", "indexes-checked"].map(
  (state) => `cluster.${state}`,
);

test(
  "seeds are without violations, and each gives the same trace twice",
  { timeout: TIMEOUT_MS },
  async () => {
    for (const seed of seeds(1)) {
      const first = await documentsScenario.run(seed, {});

      expect(first.violations).toEqual([]);
      expect([...first.probes.keys()]).toEqual(expect.arrayContaining(REACHED));
      expect(await documentsScenario.run(seed, {})).toEqual(first);
    }
  },
);

test(
  "indexes stay whole on three nodes that restart in turn",
  { timeout: TIMEOUT_MS },
  async () => {
    const overrides = {
      nodes: ["n1", "n2", "n3"],
      hasIndexes: true,
      canRoll: true,
      safetyMs: 2000,
    };

    const { violations, probes } = await new ClusterRun(21, {}, overrides).run();

    expect(violations).toEqual([]);
    expect([...probes.keys()]).toEqual(expect.arrayContaining(REACHED));
  },
);
