import { expect, test } from "vitest";

import { type RaftNode } from "../src/index.ts";
import { text } from "./counter.ts";
import { ManyGroups } from "./many-groups.ts";

const LAG = 8;
/** A tick of these groups is 10 ms. */
const TICK_MS = 10;

interface Lagging {
  readonly world: ManyGroups;
  readonly leader: RaftNode;
  readonly follower: RaftNode;
}

async function open(): Promise<Lagging> {
  // Heartbeats carry the commit index, too: here they are rare.
  const timing = { heartbeatTicks: 20, electionTicksMin: 40, electionTicksMax: 60 };
  const settings = { ...timing, followerLagEntries: LAG };
  const world = await ManyGroups.open({ nodes: 3, groups: 1, groupOptions: { settings } });
  await world.write(1, ["first"]);
  const leader = world.leader(1)!;
  const nodes = [...world.members.values()].map((member) => member.nodes[0]!);
  return { world, leader, follower: nodes.find((node) => node !== leader)! };
}

/** Runs in small steps until a promise has settled. Returns the virtual milliseconds that it took. */
async function timeOf(world: ManyGroups, promise: Promise<unknown>): Promise<number> {
  const startMs = world.nowMs;
  const outcome = { isSettled: false };
  void promise.finally(() => (outcome.isSettled = true));
  while (!outcome.isSettled) await world.run(0.1);
  return world.nowMs - startMs;
}

/** Commits one entry after the other until the follower has not even heard of the last commit. */
async function untilHeldBack({ world, leader, follower }: Lagging): Promise<void> {
  for (let tries = 0; tries < 100; tries++) {
    await timeOf(world, leader.propose(text("item")));
    await world.run(1);
    const isHeld = leader.core.state.leading!.heldNewsTick !== undefined;
    const { commitIndex } = follower.core;
    if (isHeld && follower.appliedIndex < commitIndex && commitIndex < leader.appliedIndex) return;
  }
  throw new Error("the follower never lagged");
}

test("a follower lags under load, and has applied everything two ticks later", async () => {
  const lagging = await open();
  for (let round = 0; round < 5; round++) {
    await untilHeldBack(lagging);

    await lagging.world.run(2 * TICK_MS + 2);

    expect(lagging.follower.appliedIndex).toBe(lagging.leader.appliedIndex);
  }
});

test("a read on a follower waits for no tick", async () => {
  const lagging = await open();
  const { world, leader, follower } = lagging;
  for (let round = 0; round < 10; round++) {
    await untilHeldBack(lagging);

    const tookMs = await timeOf(world, follower.readIndex());

    expect(follower.appliedIndex).toBe(leader.appliedIndex);
    expect(tookMs).toBeLessThan(TICK_MS / 3);
  }
});

test("a follower that knows of as many committed entries as its bound applies them at once", async () => {
  const lagging = await open();
  const { world, leader, follower } = lagging;
  for (let round = 0; round < 5; round++) {
    await untilHeldBack(lagging);
    const items = Array.from({ length: LAG }, () => text("item"));

    await timeOf(world, leader.proposeBatch(items));
    await timeOf(world, leader.propose(text("carries the commit index")));
    await world.run(1);

    expect(follower.core.commitIndex - follower.appliedIndex).toBeLessThan(LAG);
  }
});

test("a follower that lags has applied everything when it leads", async () => {
  const lagging = await open();
  const { world, leader, follower } = lagging;
  await untilHeldBack(lagging);
  const { appliedIndex } = leader;

  await timeOf(world, leader.transferLeadership(follower.core.self));

  expect(follower.appliedIndex).toBeGreaterThanOrEqual(appliedIndex - 1);
});
