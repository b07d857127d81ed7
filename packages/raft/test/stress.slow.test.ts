/** Groups at the default settings, on slow disks, slow links and processes that pause. All times are simulated. */
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../tools/toolchain/seeds.ts";

import { type DriverWorld, type WorldOptions } from "./driver-world.ts";
import { expectSound, others, started } from "./started-world.ts";

/** Without buggify, whose tiny log groups would take a sync for every few records. The limits here count syncs. */
async function calm(options: Partial<WorldOptions>): Promise<DriverWorld> {
  const world = await started({ ...options, knobs: { buggify: false, ...options.knobs } });
  await world.run(3000);
  return world;
}

function slowDisks(world: DriverWorld, syncMs: number, ids = [...world.members.keys()]): void {
  for (const id of ids) world.host(id).configureDisk({ syncMicros: 1000 * syncMs });
}

function termOf(world: DriverWorld): number {
  return Math.max(...[...world.members.values()].map(({ node }) => node.core.term));
}

/** Proposes 20 commands a second. */
async function write(world: DriverWorld, forMs: number): Promise<string[]> {
  const items: string[] = [];
  while (items.length < forMs / 50) {
    items.push(`at ${world.simulation.nowMicros}`);
    world.propose(items.at(-1)!);
    await world.run(50);
  }
  return items;
}

/** The time until a command that is proposed from now on is acknowledged, or a minute. */
async function outageMs(world: DriverWorld): Promise<number> {
  const items: string[] = [];
  while (items.length < 1200 && !items.some((item) => world.acked.has(item))) {
    items.push(...(await write(world, 50)));
  }
  return 50 * items.length;
}

/** Pauses whichever node leads, once in each period. Returns the number of elections. */
async function pauseLeaders(
  world: DriverWorld,
  { pauseMs, periodMs, count }: { pauseMs: number; periodMs: number; count: number },
): Promise<number> {
  const term = termOf(world);
  for (let left = count; left > 0; left--) {
    await world.runUntil("a leader", () => world.leader !== undefined);
    world.host(world.leader!.id).pause(pauseMs);
    await world.run(periodMs);
  }
  return termOf(world) - term;
}

/** Freezes the leader until another node has committed a command. Returns how long that took. */
async function freezeLeader(world: DriverWorld): Promise<number> {
  const host = world.host(world.leader!.id);
  host.pause(60_000);
  const tookMs = await outageMs(world);
  host.wake();
  return tookMs;
}

test.each([100, 200, 400, 1000, 2000])(
  "if all disks sync in %i ms, the leader stays and every write succeeds",
  async (syncMs) => {
    const world = await calm({});
    const term = termOf(world);

    slowDisks(world, syncMs);
    const items = await write(world, 10_000);
    await world.run(4 * syncMs);

    expect(items.filter((item) => !world.acked.has(item))).toEqual([]);
    expect(termOf(world)).toBe(term);
    expectSound(world);
  },
);

test.each([
  { nodes: 3, syncMs: 160 },
  { nodes: 3, syncMs: 400 },
  { nodes: 3, syncMs: 2000 },
  { nodes: 7, syncMs: 400 },
])("$nodes nodes with syncs of $syncMs ms replace a dead leader", async ({ nodes, syncMs }) => {
  for (const seed of seeds(fixtureSize(2, 5))) {
    const world = await calm({ seed, nodes });
    slowDisks(world, syncMs);
    await write(world, 3 * syncMs);

    world.crash(world.leader!.id);

    expect(await outageMs(world)).toBeLessThan(1000 + 8 * syncMs);
    expectSound(world);
  }
});

test("idle nodes that do not know yet that their disks are slow elect a leader", async () => {
  for (const seed of seeds(fixtureSize(2, 5))) {
    const world = await calm({ seed, nodes: 5 });
    slowDisks(world, 1000);

    world.crash(world.leader!.id);

    expect(await outageMs(world)).toBeLessThan(20_000);
  }
});

test.each([true, false])(
  "a fast node waits for a slow disk's vote if preVote is %s",
  async (preVote) => {
    for (const seed of seeds(fixtureSize(2, 5))) {
      const world = await calm({ seed, settings: { preVote } });
      slowDisks(world, 2000, [(world.leader!.id % 3) + 1]);

      world.crash(world.leader!.id);

      expect(await outageMs(world)).toBeLessThan(preVote ? 15_000 : 30_000);
    }
  },
);

test.each([400, 2000, 60_000])(
  "a leader whose disk alone takes %i ms hands over within a second",
  async (syncMs) => {
    const world = await calm({});
    const { id } = world.leader!;
    const term = termOf(world);

    slowDisks(world, syncMs, [id]);
    await write(world, 1000);

    expect(world.leader!.id).not.toBe(id);
    await write(world, 5000);
    expect(termOf(world)).toBe(term + 1);
  },
);

test.each([
  { pauseMs: 200, periodMs: 1000 },
  { pauseMs: 350, periodMs: 1000 },
  { pauseMs: 350, periodMs: 5000 },
])("pauses of $pauseMs in every $periodMs ms cost two elections at most", async (pauses) => {
  for (const seed of seeds(fixtureSize(1, 3))) {
    const world = await calm({ seed });

    const count = 90_000 / pauses.periodMs; // longer than a node remembers delays
    expect(await pauseLeaders(world, { ...pauses, count })).toBeLessThanOrEqual(2);
  }
});

test.each([
  { pauseMs: 450, periodMs: 1000 },
  { pauseMs: 550, periodMs: 1000 },
  { pauseMs: 650, periodMs: 1000 },
  { pauseMs: 2000, periodMs: 2300 },
])("elections end if each leader pauses for $pauseMs in every $periodMs ms", async (pauses) => {
  for (const seed of seeds(fixtureSize(1, 3))) {
    const world = await calm({ seed });

    await pauseLeaders(world, { ...pauses, count: 20 });

    expect(await pauseLeaders(world, { ...pauses, count: 10 })).toBe(0);
  }
});

test("a leader adapts to followers that pause together", async () => {
  const world = await calm({});
  const term = termOf(world);

  for (let second = 0; second < 90; second++) {
    await world.runUntil("a leader", () => world.leader !== undefined);
    for (const name of others(world)) world.simulation.host(name).pause(350);
    await world.run(1000);
  }

  expect(termOf(world) - term).toBeLessThanOrEqual(2);
});

test("a minute after the last pause, the timeout is the configured one again", async () => {
  const world = await calm({});
  const timeouts = () => [...world.members.values()].map(({ node }) => node.stats().timeoutTicks);
  await pauseLeaders(world, { pauseMs: 350, periodMs: 1000, count: 10 });
  expect(Math.min(...timeouts())).toBeGreaterThan(40);

  await world.run(61_000);

  expect(timeouts()).toEqual([15, 15, 15]);
  expect(await freezeLeader(world)).toBeLessThan(500);
});

test("a killed leader is replaced quickly, however far the timeout has grown", async () => {
  const world = await calm({});
  await pauseLeaders(world, { pauseMs: 700, periodMs: 1000, count: 15 });
  const { id } = world.leader!;

  world.members.delete(id);
  world.host(id).kill();

  expect(await outageMs(world)).toBeLessThan(300);
});

test("leaders that freeze one after the other are each replaced within a second", async () => {
  for (const seed of seeds(fixtureSize(1, 3))) {
    const world = await calm({ seed });
    for (let round = 0; round < 20; round++) {
      expect(await freezeLeader(world)).toBeLessThan(800);
      await world.run(1000);
    }
  }
});

test("a follower returns from partitions with the configured timeout", async () => {
  const world = await calm({});
  const [away, other] = others(world);
  await world.run(10_000);

  for (let round = 0; round < 3; round++) {
    world.simulation.network.partition([[away!], [other!, `n${world.leader!.id}`]]);
    await world.run(2000);
    world.simulation.network.heal();
    await world.run(1500);
  }

  expect(world.members.get(Number(away!.slice(1)))!.node.stats().timeoutTicks).toBe(15);
});

test("without pre-votes, a long partition does not delay the election after it", async () => {
  for (const seed of seeds(fixtureSize(2, 5))) {
    const world = await calm({ seed, settings: { preVote: false } });
    world.simulation.network.partition([["n1"], ["n2"], ["n3"]]);
    await world.run(20_000);

    world.simulation.heal();

    expect(await outageMs(world)).toBeLessThan(2000);
  }
});

test("a group that hibernates between bursts of writes adapts to pauses too", async () => {
  const world = await calm({ settings: { quietAfterTicks: 10 } });
  let elections = 0;

  for (let burst = 0; burst < 20; burst++) {
    await write(world, 50);
    elections += await pauseLeaders(world, { pauseMs: 350, periodMs: 1000, count: 1 });
  }
  await world.run(125_000);

  expect(elections).toBeLessThanOrEqual(2);
  expect(world.leader!.node.isHibernating).toBe(true);
});
