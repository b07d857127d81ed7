import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixedSeeds } from "../../toolchain/seeds.ts";
import { type Switch } from "../src/scenarios/standby/standby-knobs.ts";
import { StandbyRun } from "../src/scenarios/standby/standby-run.ts";

const TIMEOUT = { timeout: 600_000 };
const PLANNED: Switch = {
  kind: "planned",
  disaster: "none",
  operators: 2,
  afterMs: 1500,
  faultsMs: 2000,
};
const FORCED: Switch = { ...PLANNED, kind: "forced", disaster: "cut" };
const CALM = {
  cutsLinks: false,
  target: undefined,
  cluster: { plan: NO_FAULTS, thinkMs: 200, clientsPerHost: 1 },
};

test(
  "a planned switch and back, with two operators and crashes at its steps, is linearizable",
  TIMEOUT,
  async () => {
    const knobs = {
      ...CALM,
      sizes: { a: 1, b: 3 },
      switches: [PLANNED, PLANNED],
      blowProbability: 0.1,
    };
    for (const seed of fixedSeeds(1)) {
      const { violations, probes, faults } = await new StandbyRun(seed, {}, knobs).run();

      expect(violations).toEqual([]);
      expect(probes.get("standby.promoted-as-planned")).toBe(4);
      expect(probes.get("standby.read-on-standby")).toBeGreaterThan(0);
      expect([...faults.keys()]).toContainEqual(expect.stringMatching(/^site\..*-at-step/));
    }
  },
);

test("a forced promotion accounts for every write", TIMEOUT, async () => {
  const knobs = { ...CALM, sizes: { a: 3, b: 1 }, switches: [FORCED], blowProbability: 0 };

  const { violations, probes } = await new StandbyRun(1, {}, knobs).run();

  expect(violations).toEqual([]);
  const reached = ["promoted-by-force", "writes-exported", "discarded"].map(
    (name) => `standby.${name}`,
  );
  expect([...probes.keys()]).toEqual(expect.arrayContaining(reached));
});

test(
  "after a blackout, a standby whose copies take long is promoted without the primary",
  TIMEOUT,
  async () => {
    const switches = [{ ...FORCED, blackout: { copyMs: 25_000, losesMinority: false } }];
    const knobs = { ...CALM, sizes: { a: 1, b: 3 }, switches, blowProbability: 0 };

    const { violations, probes, faults } = await new StandbyRun(1, {}, knobs).run();

    expect(violations).toEqual([]);
    expect(probes.get("standby.promoted-after-blackout")).toBe(1);
    expect(faults.get("site.slow-copy")).toBeGreaterThan(0);
  },
);

test("a standby that follows a backup target takes over without a loss", TIMEOUT, async () => {
  const target = { delayMs: 30, spells: ["lossy"], blowProbability: 0 } as const;
  const knobs = { ...CALM, sizes: { a: 1, b: 1 }, switches: [PLANNED], target };

  const { violations, probes } = await new StandbyRun(1, {}, knobs).run();

  expect(violations).toEqual([]);
  expect(probes.get("standby.promoted-as-planned")).toBe(2);
  expect(probes.get("standby.restored-after-promotion")).toBe(1);
});
