import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";

import { text } from "./counter.ts";
import { ManyGroups } from "./many-groups.ts";

const GROUPS = 200;
const ITEM_BYTES = 4000;
const MAX_BYTES = 2 << 20;
/** They propose five times what may be held. */
const ROUNDS = 14;
const TIMEOUT_MS = 300_000;

/** What became of the proposals of a flood. */
class Flood {
  readonly world: ManyGroups;
  readonly accepted: Map<number, string[]> = new Map();
  refused = 0;
  settled = 0;
  made = 0;
  readonly errors: unknown[] = [];

  constructor(world: ManyGroups) {
    this.world = world;
    for (const group of world.groupIds) this.accepted.set(group, []);
  }

  /** One item for each group. */
  propose(): void {
    for (const group of this.world.groupIds) {
      const item = `${this.made++}`.padEnd(ITEM_BYTES, ".");
      const leader = this.world.leader(group);
      if (leader === undefined) continue;
      leader.propose(text(item)).then(
        () => {
          this.settled++;
          this.accepted.get(group)!.push(item);
        },
        (error: unknown) => {
          if (isKvsError(error, "RAFT_OVERLOADED")) this.refused++;
          else this.errors.push(error);
        },
      );
    }
  }

  /** The most that any process holds. */
  get heldBytes(): number {
    return Math.max(...[...this.world.members.values()].map(({ raft }) => raft.heldBytes));
  }

  /** All is decided, and every replica has what was accepted, once. */
  agrees(): boolean {
    if (this.settled + this.refused < this.made) return false;
    return this.world.groupIds.every((group) => {
      const expected = [...this.accepted.get(group)!].toSorted().join();
      return [...this.world.members.values()].every(({ machines }) => {
        return [...machines[group - 1]!.items].toSorted().join() === expected;
      });
    });
  }
}

/** All leaders on one process, so that it is known whose memory fills. */
async function ledByFirst(): Promise<ManyGroups> {
  const world = await ManyGroups.open({
    nodes: 3,
    groups: GROUPS,
    segmentBytes: 1 << 20,
    memoryMaxBytes: MAX_BYTES,
    groupOptions: { proposalTimeoutTicks: 100_000 },
  });
  for (const group of world.groupIds) {
    const leader = world.leader(group)!;
    if (leader !== world.members.get(1)!.nodes[group - 1]) {
      leader.transferLeadership(1).catch(() => undefined);
    }
  }
  await world.runUntil("node 1 leads all", () =>
    world.members.get(1)!.nodes.every(({ role }) => role === "leader"),
  );
  await world.run(500);
  return world;
}

/** Proposes for a while, far more than fits. Returns the most that was held. */
async function flood(flooding: Flood, rounds: number): Promise<number> {
  let mostBytes = 0;
  for (let round = 0; round < rounds; round++) {
    flooding.propose();
    await flooding.world.run(20);
    mostBytes = Math.max(mostBytes, flooding.heldBytes);
  }
  return mostBytes;
}

test(
  "a leader of 200 groups whose peers' disks hang refuses proposals, and holds no more than it may",
  async () => {
    const world = await ledByFirst();
    const flooding = new Flood(world);
    for (const id of [2, 3]) world.host(id).configureDisk({ latencyMinMicros: 250_000 });
    const mostBytes = await flood(flooding, ROUNDS);

    expect(flooding.refused).toBeGreaterThan(GROUPS);
    // What is proposed within one turn is looked at one by one: nothing but overhead is above the bound.
    expect(mostBytes).toBeLessThan(1.1 * MAX_BYTES);

    for (const id of [2, 3]) world.host(id).configureDisk({});
    await world.runUntil("all that was accepted is everywhere", () => flooding.agrees());
    expect(flooding.errors).toEqual([]);
    expect(flooding.settled).toBeGreaterThan(GROUPS);
    const before = flooding.settled;
    flooding.propose();
    await world.runUntil("proposals are taken again", () => flooding.settled === before + GROUPS);
  },
  TIMEOUT_MS,
);

test(
  "a peer that is cut off costs no memory, and gets from the log what it missed",
  async () => {
    const world = await ledByFirst();
    const flooding = new Flood(world);
    world.simulation.network.partition([["n1", "n2"], ["n3"]]);
    const mostBytes = await flood(flooding, ROUNDS);
    await world.run(500);

    expect(flooding.refused).toBe(0);
    expect(flooding.settled).toBe(ROUNDS * GROUPS);
    expect(mostBytes).toBeLessThan(1.5 * MAX_BYTES);

    world.simulation.network.heal();
    await world.runUntil("it caught up", () => flooding.agrees());
    expect(flooding.heldBytes).toBeLessThan(1.5 * MAX_BYTES);
  },
  TIMEOUT_MS,
);

test(
  "a follower whose disk is behind takes in no more than it may, and catches up",
  async () => {
    const world = await ledByFirst();
    const flooding = new Flood(world);
    world.host(3).configureDisk({ latencyMinMicros: 2_000_000 });
    await flood(flooding, ROUNDS);
    const { raft } = world.members.get(3)!;

    expect(raft.deferredAppends).toBeGreaterThan(0);
    expect(raft.heldBytes).toBeLessThan(2 * MAX_BYTES);
    expect(flooding.settled).toBeGreaterThan(10 * GROUPS);

    world.host(3).configureDisk({});
    await world.runUntil("it caught up", () => flooding.agrees(), 60_000);
    expect(flooding.errors).toEqual([]);
  },
  TIMEOUT_MS,
);
