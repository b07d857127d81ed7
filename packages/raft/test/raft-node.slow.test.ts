import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../tools/toolchain/seeds.ts";

import { chaos, powerCuts } from "./driver-chaos.ts";
import { text } from "./counter.ts";
import { type DriverWorld } from "./driver-world.ts";
import { expectSound, others, started } from "./started-world.ts";

const TIMEOUT_MS = 300_000;

test(
  "clusters of drivers keep all promises under crashes, partitions and pauses, and heal",
  async () => {
    let reads = 0;
    for (const seed of seeds(fixtureSize(2, 4))) {
      const world = await chaos({ seed });
      expect(world.violations, `seed ${seed}\n${world.describe()}`).toEqual([]);
      expect(world.failures, `seed ${seed}`).toEqual([]);
      expect(world.acked.size).toBeGreaterThan(5);
      reads += world.reads;
    }
    expect(reads).toBeGreaterThan(12);
  },
  TIMEOUT_MS,
);

test(
  "power cuts of all hosts at once lose nothing that was acknowledged",
  async () => {
    for (const seed of seeds(2)) {
      const world = await powerCuts({ seed });
      expect(world.violations, `seed ${seed}`).toEqual([]);
      expect(world.failures, `seed ${seed}`).toEqual([]);
    }
  },
  TIMEOUT_MS,
);

test("a connection that hung in a one-way cut is replaced once the network is well", async () => {
  const world = await started();
  await world.run(300);
  const { id } = world.leader!;
  const deaf = (id % 3) + 1;
  for (let round = 0; round < 3; round++) {
    const cut = world.simulation.network.cut(`n${id}`, `n${deaf}`);
    world.propose(`item ${round}`);
    await world.run(8000);
    cut.heal();
    await world.runUntil("it hears the leader", () => has(world, deaf, `item ${round}`), 1500);
  }
});

/** A leader that took a write and is cut off from all others, one way or both. */
async function cutOff(cut: "deaf" | "mute" | "both", seed: number) {
  const world = await started({ seed });
  await world.run(200);
  const old = world.leader!;
  const self = `n${old.id}`;
  const inwards = others(world).map((name) => [name, self] as const);
  const outwards = others(world).map((name) => [self, name] as const);
  world.simulation.network.cutAll([
    ...(cut === "mute" ? [] : inwards),
    ...(cut === "deaf" ? [] : outwards),
  ]);
  const outcome: { error?: unknown } = {};
  old.node.propose(text("in doubt")).catch((error: unknown) => (outcome.error = error));
  return { world, old, outcome };
}

test("a leader that hears nobody any more, and is heard, names its successor", async () => {
  for (const seed of seeds(fixtureSize(4, 10))) {
    const { world, old, outcome } = await cutOff("deaf", seed);
    await world.runUntil("its caller is told", () => outcome.error !== undefined);
    // Nobody has to wait out its silence: that would take 150 ms and more.
    await world.runUntil("another leader", () => (world.leader?.id ?? old.id) !== old.id, 100);
  }
});

// An election timeout lasts 300 ms at most. Who is told of a newer term waits another one for its leader.
test.each([
  { cut: "deaf", withinMs: 340 },
  { cut: "both", withinMs: 340 },
  { cut: "mute", withinMs: 640 },
] as const)(
  "a leader that is cut off ($cut) steps down, and tells who waits for it",
  async ({ cut, withinMs }) => {
    for (const seed of seeds(fixtureSize(4, 10))) {
      const { world, old, outcome } = await cutOff(cut, seed);
      await world.runUntil("its caller is told", () => outcome.error !== undefined, withinMs);
      expect(isKvsError(outcome.error, "RAFT_UNDECIDED") && outcome.error.outcome).toBe("unknown");
      expect(old.node.role).not.toBe("leader");
      await world.runUntil("another leader", () => world.leader !== undefined, 700);
      world.simulation.network.heal();
      world.propose("after");
      await world.runUntil("it goes on", () => world.acked.has("after"));
      expectSound(world);
    }
  },
  TIMEOUT_MS,
);

test("who waits for a change of members is told, too, when its leader is cut off", async () => {
  const { world, old } = await cutOff("both", 1);
  const node = (old.id % 3) + 1;
  const outcome: { error?: unknown } = {};
  old.node
    .changeMembership([{ type: "remove", node }])
    .catch((error: unknown) => (outcome.error = error));
  await world.runUntil("it is told", () => outcome.error !== undefined, 400);
  expect(isKvsError(outcome.error, "RAFT_UNDECIDED")).toBe(true);
});

function has(world: DriverWorld, id: number, item: string): boolean {
  return world.members.get(id)!.machine.items.includes(item);
}
