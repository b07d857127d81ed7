import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixedSeeds } from "../../toolchain/seeds.ts";
import { REGION_FAULT } from "../src/scenarios/regions/region-cuts.ts";
import { runRegions } from "../src/scenarios/regions/regions-run.ts";

const TIMEOUT = { timeout: 600_000 };
const CUTS_ONLY = { plan: NO_FAULTS, diskBytes: undefined, canRoll: false, safetyMs: 6000 };

test("relays feed their regions through every fault", TIMEOUT, async () => {
  for (const seed of fixedSeeds(1)) {
    const knobs = { layout: "relayed", cluster: { safetyMs: 4000 } } as const;

    const { violations, probes } = await runRegions(seed, {}, knobs);

    expect(violations).toEqual([]);
    expect(probes.get("regions.fed-by-relay")).toBe(1);
  }
});

test(
  "replicas answer at every level while regions are cut off, and the voters then spread",
  TIMEOUT,
  async () => {
    const knobs = {
      layout: "lopsided",
      cutMsMax: 1000,
      startsReplicasLate: false,
      cluster: CUTS_ONLY,
    } as const;

    const { violations, probes, faults } = await runRegions(1, {}, knobs);

    expect(violations).toEqual([]);
    expect(faults.get(REGION_FAULT)).toBeGreaterThan(1);
    const reads = ["linearizable", "bounded", "local"].map(
      (level) => `regions.${level}-read-of-a-replica`,
    );
    expect([...probes.keys()]).toEqual(
      expect.arrayContaining([...reads, "regions.placement-awaited"]),
    );
  },
);
