import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";

import {
  type EntryBatch,
  type SnapshotStream,
  type LogPoint,
  MemoryLogStore,
  type RaftEvent,
  type StateMachine,
} from "../src/index.ts";
import { MemorySnapshotStore } from "../src/driver/snapshot-store.ts";
import { ListMachine, text } from "./counter.ts";
import { ManyGroups, type ManyGroupsOptions } from "./many-groups.ts";

const TIMEOUT_MS = 300_000;

function open(options: Partial<ManyGroupsOptions> = {}): Promise<ManyGroups> {
  return ManyGroups.open({ nodes: 3, groups: 2, segmentBytes: 1 << 18, ...options });
}

/** What promises come to: the codes of their errors, or what they resolve with. */
async function settle(
  world: ManyGroups,
  promises: readonly Promise<unknown>[],
): Promise<unknown[]> {
  const outcomes: unknown[] = [];
  let left = promises.length;
  for (const [at, promise] of promises.entries()) {
    promise
      .catch((error: unknown) => (isKvsError(error) ? error.code : error))
      .then((value) => {
        outcomes[at] = value;
        left--;
      })
      .catch(() => undefined);
  }
  await world.runUntil("all are settled", () => left === 0);
  return outcomes;
}

function leaderOf(world: ManyGroups, group = 1) {
  const node = world.leader(group)!;
  const id = node.leader!;
  return { id, node, raft: world.members.get(id)!.raft };
}

function items(world: ManyGroups, id: number, group = 1): readonly string[] {
  return world.members.get(id)!.machines[group - 1]!.items;
}

const others = (id: number): number[] => [1, 2, 3].filter((each) => each !== id);

test("a process that is closed opens no groups, not even those that it was opening", async () => {
  const world = await open();
  const { raft } = world.members.get(1)!;
  const loading = Promise.withResolvers<undefined>();
  const options = {
    group: 9,
    log: new MemoryLogStore({ incoming: [1] }),
    machine: new ListMachine(),
    snapshots: Object.assign(new MemorySnapshotStore(), { load: () => loading.promise }),
  };
  const opening = raft.open(options);
  const closing = [raft.close(), raft[Symbol.asyncDispose]()];
  loading.resolve(undefined);
  const later = raft.open({ ...options, group: 10 });

  expect(await settle(world, [opening, later, ...closing])).toEqual([
    "RAFT_STOPPED",
    "RAFT_STOPPED",
    undefined,
    undefined,
  ]);
});

test("a replica that is closed does nothing, whatever its host tells it; others go on", async () => {
  const world = await open();
  const { id, node, raft } = leaderOf(world);
  await settle(world, [node.close(), node.close(), node[Symbol.asyncDispose]()]);
  const before = JSON.stringify(node.stats());
  const message = { group: 1, from: others(id)[0]!, to: id, term: 99 };
  node.received({
    type: "heartbeat-request",
    ...message,
    round: 1,
    commitIndex: 0,
    stableIndex: 0,
  });
  node.tick(1e6, 1000);
  node.stalled();
  node.peerLost(others(id)[0]!);
  node.turn();
  node.broke(new Error("nobody hears of it"));

  expect(JSON.stringify(node.stats())).toBe(before);
  expect(node.failure).toBeUndefined();
  expect(node.describe()).toContain("stopped: closed");
  expect(raft.node(1)).toBeUndefined();
  await world.write(1, ["goes on"]);
  expect(raft.unknownGroups).toBeGreaterThan(0);
  await world.write(2, ["here too"]);
});

test("what a closed replica was asked for is refused, or of unknown outcome", async () => {
  const world = await open();
  const { id, node } = leaderOf(world);
  world.simulation.network.partition([[`n${id}`], others(id).map((each) => `n${each}`)]);
  const proposed = node.propose(text("decided by nobody"));
  const change = node.changeMembership([{ type: "remove", node: others(id)[0]! }]);
  const reads = [node.readIndex(), node.readIndex()];
  await world.run(20);
  const early = node.propose(text("of this turn"));
  void node.close();

  expect(await settle(world, [proposed, change, early, ...reads])).toEqual([
    "RAFT_UNDECIDED",
    "RAFT_UNDECIDED",
    "RAFT_STOPPED",
    "RAFT_STOPPED",
    "RAFT_STOPPED",
  ]);
});

test("reads that no quorum confirms are aborted when the leader steps down", async () => {
  const world = await open();
  const { id, node } = leaderOf(world);
  world.simulation.network.partition([[`n${id}`], others(id).map((each) => `n${each}`)]);
  const reads = [node.readIndex(), node.readIndex()];

  expect(await settle(world, reads)).toEqual(["RAFT_READ_ABORTED", "RAFT_READ_ABORTED"]);
});

test("a follower without a leader refuses reads at once", async () => {
  const world = await open();
  const { id } = leaderOf(world);
  for (const each of others(id)) world.crash(each);
  await world.run(2000);
  const node = world.members.get(id)!.nodes[0]!;

  const asked = [node.readIndex(), node.propose(text("a"))];
  expect(await settle(world, asked)).toEqual(["RAFT_NOT_LEADER", "RAFT_NOT_LEADER"]);
});

test("a change of members that another leader undid fails, and says so", async () => {
  const world = await open();
  const { id, node } = leaderOf(world);
  world.simulation.network.partition([[`n${id}`], others(id).map((each) => `n${each}`)]);
  const change = node.changeMembership([{ type: "remove", node: others(id)[0]! }]);
  let code: unknown;
  change.catch((error: unknown) => {
    code = isKvsError(error) ? error.code : error;
  });
  await world.runUntil("another leader", () => {
    const nodes = others(id).map((each) => world.members.get(each)!.nodes[0]!);
    const leader = nodes.find(({ role }) => role === "leader");
    void leader?.propose(text("theirs"));
    return leader !== undefined;
  });
  world.simulation.network.heal();

  await world.runUntil("it is settled", () => code !== undefined);
  expect(code).toBe("RAFT_CHANGE_FAILED");
  expect(node.configuration.incoming).toEqual([1, 2, 3]);
});

test("a transfer to a node that is down fails, an earlier one gives way to a later one", async () => {
  const world = await open();
  await world.run(300);
  const { id, node } = leaderOf(world);
  const [down, up] = others(id) as [number, number];
  world.crash(down);
  const first = node.transferLeadership(down);
  const refused = node.propose(text("meanwhile"));
  const failed = ["RAFT_TRANSFERRING", "RAFT_TRANSFER_FAILED"];
  expect(await settle(world, [refused, first])).toEqual(failed);

  const later = [node.transferLeadership(down), node.transferLeadership(up)];
  expect(await settle(world, later)).toEqual(["RAFT_TRANSFER_FAILED", undefined]);
  expect(leaderOf(world).id).toBe(up);
});

test("more proposals than may wait are refused one by one, in the turn in which they are made", async () => {
  const world = await open();
  const { node } = leaderOf(world);
  const outcomes: string[] = [];
  for (let at = 0; at < 100_010; at++) {
    node.propose(Uint8Array.of(65)).then(
      () => outcomes.push("applied"),
      (error: unknown) => outcomes.push(isKvsError(error) ? error.code : "?"),
    );
  }
  await world.runUntil("all are settled", () => outcomes.length === 100_010);

  expect(outcomes.filter((each) => each === "RAFT_OVERLOADED")).toHaveLength(10);
  expect(outcomes.filter((each) => each === "applied")).toHaveLength(100_000);
});

test("what is proposed in one turn goes to the core in pieces that a message carries", async () => {
  const world = await open();
  const { node } = leaderOf(world);
  const large = ["a", "b", "c", "d"].map((name) => name.padEnd(700_000, name));
  const proposed = large.map((item) => node.propose(text(item)));
  const outcomes = (await settle(world, proposed)) as number[];
  expect(outcomes.map((index) => index - outcomes[0]!)).toEqual([0, 1, 2, 3]);
  await world.run(500);
  for (const id of [1, 2, 3]) expect(items(world, id)).toEqual(large);
});

/** Fails when it is told to. */
class Fragile extends ListMachine {
  breaksAt: "apply" | "snapshot" | "restore" | undefined;

  override apply(batch: EntryBatch, point: LogPoint): void {
    if (this.breaksAt === "apply") throw new Error("apply broke");
    super.apply(batch, point);
  }

  override snapshot(): SnapshotStream {
    if (this.breaksAt === "snapshot") throw new Error("snapshot broke");
    return super.snapshot();
  }

  override async restore(image: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    if (this.breaksAt === "restore") throw new Error("restore broke");
    await super.restore(image, point);
  }
}

/** A world of fragile machines, of which one breaks. */
async function broken(
  breaksAt: "apply" | "snapshot" | "restore",
): Promise<{ world: ManyGroups; id: number }> {
  const world = await open({
    makeMachine: () => new Fragile(),
    groupOptions: { snapshotEntries: 20, keptEntries: 0 },
  });
  await world.write(1, ["a"]);
  const id = others(leaderOf(world).id)[0]!;
  (world.members.get(id)!.machines[0] as Fragile).breaksAt = breaksAt;
  return { world, id };
}

test.each(["apply", "snapshot"] as const)(
  "a state machine that fails in %s stops its replica alone, for good",
  async (breaksAt) => {
    const { world, id } = await broken(breaksAt);
    for (let at = 0; at < 50; at++) await world.write(1, [`item ${at}`]);
    await world.run(300);

    expect(world.failures).toHaveLength(1);
    expect(world.failures[0]).toMatchObject({ id, group: 1 });
    expect(String(world.failures[0]!.error)).toContain(`${breaksAt} broke`);
    const node = world.members.get(id)!.nodes[0]!;
    expect(node.describe()).toContain(`stopped: ${breaksAt} broke`);
    expect(await settle(world, [node.readIndex()])).toEqual(["RAFT_STOPPED"]);
    for (const each of others(id)) expect(items(world, each)).toHaveLength(51);
    await world.write(2, ["the other group goes on"]);
  },
);

test("a state machine that cannot take an image in stops its replica alone", async () => {
  const { world, id } = await broken("restore");
  world.simulation.network.partition([[`n${id}`], others(id).map((each) => `n${each}`)]);
  await world.run(2000); // connections are given up, and what they would deliver later
  for (let at = 0; at < 50; at++) await world.write(1, [`item ${at}`]);
  world.simulation.network.heal();
  await world.runUntil("it failed", () => world.failures.length > 0);

  expect(world.failures).toHaveLength(1);
  expect(world.failures[0]).toMatchObject({ id, group: 1 });
  expect(String(world.failures[0]!.error)).toContain("restore broke");
});

test("a replica whose disk is full waits until it is not, and goes on", async () => {
  const world = await open();
  await world.write(1, ["before"]);
  const id = others(leaderOf(world).id)[0]!;
  const large = "x".repeat(100_000); // crosses segments, for which there must be room
  world.host(id).configureDisk({ full: 1 });
  for (let at = 0; at < 6; at++) await world.write(1, [large]);
  await world.run(1000);
  expect(items(world, id).length).toBeLessThan(7);
  world.host(id).configureDisk({});
  await world.runUntil("it goes on", () => items(world, id).length === 7);

  expect(world.failures).toEqual([]);
});

test("a replica whose sync fails stops for good, and the others go on", async () => {
  const world = await open();
  const { id } = leaderOf(world);
  world.host(id).configureDisk({ syncFailed: 1 });
  void world
    .leader(1)!
    .propose(text("is not known"))
    .catch(() => undefined);
  await world.runUntil("it stopped", () => world.failures.some((each) => each.id === id));
  await world.write(1, ["goes on"]);

  expect(world.members.get(id)!.nodes[0]!.failure).toBeDefined();
  for (const each of others(id)) expect(items(world, each)).toContain("goes on");
});

test("learners become voters when the policy says so, and observers hear of all of it", async () => {
  const events: RaftEvent[] = [];
  const world = await open({
    founders: { incoming: [1, 2], learners: [3] },
    groupOptions: {
      shouldPromote: (learner) => learner === 3,
      observer: { event: (event) => void events.push(event) },
    },
  });
  await world.write(1, ["a"]);
  await world.runUntil("it votes", () => {
    return world.leader(1)!.configuration.incoming.join() === "1,2,3";
  });
  const names = new Set(events.map(({ name }) => name));
  expect([...names]).toEqual(expect.arrayContaining(["BecomeLeader", "ApplyConfChange", "Commit"]));
});

/** A list beside the process, saved with its point at every tenth entry. */
class Durable extends ListMachine implements StateMachine {
  readonly #saved: { items: readonly string[]; point: LogPoint | undefined };

  constructor(saved: { items: readonly string[]; point: LogPoint | undefined }) {
    super();
    this.#saved = saved;
    this.items.push(...saved.items);
  }

  override apply(batch: EntryBatch, point: LogPoint): void {
    super.apply(batch, point);
    if (point.index - (this.#saved.point?.index ?? 0) >= 10) this.#save(point);
  }

  override async restore(image: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    await super.restore(image, point);
    this.#save(point);
  }

  durablePoint(): LogPoint | undefined {
    return this.#saved.point;
  }

  #save(point: LogPoint): void {
    this.#saved.items = [...this.items];
    this.#saved.point = point;
  }
}

test(
  "states that are durable by themselves go on from their own index, with and without an image",
  async () => {
    const places = new Map<string, ConstructorParameters<typeof Durable>[0]>();
    const world = await open({
      groups: 1,
      segmentBytes: 1 << 14,
      makeMachine: (node, group) => {
        const key = `${node}/${group}`;
        if (!places.has(key)) places.set(key, { items: [], point: undefined });
        return new Durable(places.get(key)!);
      },
      groupOptions: { snapshotEntries: 20, keptEntries: 3 },
    });
    const expected: string[] = [];
    const write = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) {
        expected.push(`item ${expected.length}`);
        await world.write(1, [expected.at(-1)!]);
      }
    };
    await write(25);
    world.crashAll();
    await world.runUntil("all are back", () => world.members.size === 3);
    await write(25);
    const away = others(leaderOf(world).id)[0]!;
    world.crash(away);
    await write(60); // its entries are cut off meanwhile
    world.host(away).restart();
    await world.runUntil("all agree", () =>
      [1, 2, 3].every((id) => world.members.has(id) && items(world, id).length === expected.length),
    );

    for (const id of [1, 2, 3]) expect(items(world, id)).toEqual(expected);
    expect(world.failures).toEqual([]);
    expect(leaderOf(world).node.core.state.log.baseIndex).toBeGreaterThan(60);
  },
  TIMEOUT_MS,
);
