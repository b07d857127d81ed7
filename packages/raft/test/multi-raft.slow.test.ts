import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";

import { type ManyGroupsOptions, ManyGroups } from "./many-groups.ts";

const GROUPS = 100;
const TIMEOUT_MS = 300_000;

function open(options: Partial<ManyGroupsOptions> = {}): Promise<ManyGroups> {
  return ManyGroups.open({ nodes: 3, groups: GROUPS, segmentBytes: 1 << 20, ...options });
}

/** Breaks the core of one replica: it was told of a write that it never asked for. */
function breakCore(world: ManyGroups, id: number, group: number): void {
  const { core } = world.members.get(id)!.nodes[group - 1]!;
  expect(() => core.persisted(1e6)).toThrow("a report is about a Ready that was taken");
}

test("a broken invariant of one group stops that replica by name, and no other", async () => {
  const world = await open({ groups: 3 });
  const leader = world.leader(2)!.leader!;
  const broken = world.members.get(leader)!.nodes[1]!;
  breakCore(world, leader, 2);

  await world.runUntil("it is noticed", () => world.failures.length > 0);
  const refused = await broken.propose(new Uint8Array(1)).catch((error: unknown) => error);
  for (const group of world.groupIds) await world.write(group, [`item of ${group}`]);
  await world.run(300);

  expect(world.failures).toHaveLength(1);
  expect(world.failures[0]).toMatchObject({ id: leader, group: 2 });
  const error = world.failures[0]?.error;
  expect(isKvsError(error, "RAFT_BROKEN") && error.outcome).toBe("unknown");
  expect(isKvsError(refused, "RAFT_STOPPED") && refused.cause).toBe(error);
  expect(broken.describe()).toContain("RAFT_BROKEN");
  for (const { id, machines } of world.members.values()) {
    const expected = world.groupIds.map((group) => {
      return id === leader && group === 2 ? [] : [`item of ${group}`];
    });
    expect(machines.map(({ items }) => items)).toEqual(expected);
  }
});

test("a request to a replica whose core broke is refused, and stops it", async () => {
  const world = await open({ groups: 2 });
  const id = world.leader(1)!.leader!;
  const node = world.members.get(id)!.nodes[0]!;
  breakCore(world, id, 1);

  const refused = await node.readIndex().catch((error: unknown) => error);

  expect(isKvsError(refused, "RAFT_STOPPED")).toBe(true);
  expect(isKvsError(node.failure, "RAFT_BROKEN")).toBe(true);
});

test("replicas that share one source of chance draw timeouts of their own", async () => {
  const world = await open();
  for (const { nodes } of world.members.values()) {
    const timeouts = nodes.map(({ core }) => core.state.electionTimeout);
    expect(new Set(timeouts).size).toBeGreaterThan(8);
  }
});

test(
  "what all groups have to say to a peer in a turn leaves together",
  async () => {
    const world = await open();
    for (const group of world.groupIds) await world.write(group, ["a"]);
    await world.run(500);
    const firstSend = world.sends.length;

    await world.run(1000);

    const sends = world.sends.slice(firstSend);
    const heartbeats = sends.flatMap(({ messages }) => messages);
    // Twenty rounds a second of each leader to two peers, and as many answers.
    expect(heartbeats.length).toBeGreaterThan(GROUPS * 2 * 19 * 2);
    // A hundred ticks a second of three nodes to two peers, and answers to what comes in between.
    expect(sends.length).toBeLessThan(100 * 6 * 2);
  },
  TIMEOUT_MS,
);

test(
  "one sync makes what all groups appended in a turn durable",
  async () => {
    const world = await open();
    await world.run(1000);
    const before = world.hosts.map((host) => host.storage.stats.calls);
    const done: Promise<unknown>[] = [];
    for (const group of world.groupIds) {
      done.push(world.leader(group)!.propose(new Uint8Array(10)));
    }
    let isDone = false;
    void Promise.all(done).then(() => (isDone = true));
    await world.runUntil("all are applied", () => isDone);

    for (const [at, host] of world.hosts.entries()) {
      expect(host.storage.stats.calls - before[at]!).toBeLessThan(GROUPS / 4);
    }
  },
  TIMEOUT_MS,
);
