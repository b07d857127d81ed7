import { expect, test } from "vitest";

import { ManyGroups } from "./many-groups.ts";

const NODES = 100;
const VOTERS = [1, 2, 3, 4, 5, 6, 7];
const LEARNERS = Array.from({ length: NODES - VOTERS.length }, (_, at) => at + 8);
const TIMEOUT_MS = 300_000;

function hasAll(world: ManyGroups, count: number, without: readonly number[] = []): boolean {
  const members = [...world.members.values()].filter(({ id }) => !without.includes(id));
  return members.every(({ machines }) => machines[0]!.items.length === count);
}

test(
  "a group of 7 voters and 93 learners catches up, changes its leader and its members",
  async () => {
    const founders = { incoming: VOTERS, learners: LEARNERS };
    const groupOptions = { snapshotEntries: 50, keptEntries: 10 };
    const world = await ManyGroups.open({ nodes: NODES, groups: 1, founders, groupOptions });
    const absent = [3, 50, 99];
    for (const id of absent) world.crash(id);
    for (let round = 0; round < 10; round++) {
      const items = Array.from({ length: 20 }, (_, at) => `${round}/${at}`);
      await world.write(1, items);
    }
    await world.runUntil("all who are there have all", () => hasAll(world, 200));

    // Those who were away are sent an image: the entries that they lack are gone.
    for (const id of absent) world.host(id).restart();
    await world.runUntil("all are back", () => world.members.size === NODES);
    await world.runUntil("all have all", () => hasAll(world, 200));

    const before = world.leader(1)!.leader!;
    world.crash(before);
    await world.runUntil("another leader", () => world.leader(1) !== undefined);
    await world.write(1, ["after a change of leaders"]);
    world.host(before).restart();

    let isChanged = false;
    const leader = world.leader(1)!;
    await world.runUntil("the new leader knows that a learner keeps up", () => {
      return leader.core.state.leading!.peers.get(8)!.isCaughtUp;
    });
    void leader
      .changeMembership([
        { type: "add-voter", node: 8 },
        { type: "remove", node: 100 },
        { type: "remove", node: VOTERS.find((id) => id !== leader.leader)! },
      ])
      .then(() => (isChanged = true));
    await world.runUntil("the members changed", () => isChanged);
    await world.write(1, ["after a change of members"]);

    const { incoming, learners } = leader.configuration;
    expect(incoming).toHaveLength(7);
    expect(incoming).toContain(8);
    expect(learners).toHaveLength(91);
    const removed = [100, ...VOTERS.filter((id) => !incoming.includes(id))];
    await world.runUntil("all members have all", () => {
      return world.members.size === NODES && hasAll(world, 202, removed);
    });
    expect(world.failures).toEqual([]);
  },
  TIMEOUT_MS,
);
