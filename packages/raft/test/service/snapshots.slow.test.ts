import { sleep } from "@kvs/env";
import { beforeEach, expect, test } from "vitest";

import {
  DiskListMachine,
  ListMachine,
  range,
  ServiceWorld,
  type TestNode,
} from "./service-world.ts";

const ALONE = { members: { 1: "n1:7000" } };
let world: ServiceWorld;

beforeEach(() => {
  world = new ServiceWorld();
});

async function submitAll(node: TestNode, commands: readonly unknown[]): Promise<void> {
  for (const command of commands) await world.settle(node.submit(command));
}

/** Streams its list, at 10 ms for each item. */
async function streamingMachine(isFrozen: boolean): Promise<ListMachine> {
  const { clock } = await world.environmentOf("n1");
  async function* itemsOf(list: unknown[]): AsyncGenerator {
    for (const item of list) yield await sleep(clock, 10).then(() => item);
  }
  const machine = new ListMachine();
  machine.snapshot = () => {
    const frozen = [...machine.list];
    return isFrozen ? () => itemsOf(frozen) : itemsOf(machine.list);
  };
  machine.restore = async (items) => {
    machine.list = [];
    for await (const item of items as AsyncIterable<unknown>) machine.list.push(item);
    machine.restoreCount++;
  };
  return machine;
}

test.for([
  ["a generator over the live state holds commands back", false],
  ["a function over a frozen state lets commands pass", true],
] as const)("%s, and its snapshot has each command once", async ([, isFrozen]) => {
  const node = await world.open(1, { ...ALONE, machine: await streamingMachine(isFrozen) });
  await submitAll(node, range(20));
  const saved = node.snapshot();
  await world.run(50);

  const result = node.submit(20);
  await world.run(50);

  expect(node.machine.list.length).toBe(isFrozen ? 21 : 20);
  await world.settle(Promise.all([saved, result]));
  world.crash(node);
  const again = await world.open(1, { ...ALONE, machine: await streamingMachine(isFrozen) });
  expect([await world.listOf(again), again.machine.restoreCount]).toEqual([range(21), 1]);
});

test("close ends a snapshot that holds commands back", async () => {
  const node = await world.open(1, { ...ALONE, machine: await streamingMachine(false) });
  await submitAll(node, range(20));
  const saved = node.snapshot().catch((error) => error.code);
  await world.run(50);
  const result = node.submit(20).catch((error) => error.code);
  await world.run(20);

  await world.settle(node.close());

  expect(await world.settle(Promise.all([saved, result]))).toEqual([
    "RAFT_STOPPED",
    "RAFT_UNDECIDED",
  ]);
});

test("a restore that leaves items unread fails, instead of losing them", async () => {
  const node = await world.open(1, { ...ALONE, machine: await streamingMachine(false) });
  await submitAll(node, range(3));
  await world.settle(node.snapshot());
  world.crash(node);

  await expect(world.open(1, ALONE)).rejects.toThrow("before it had read all items");
});

test("a large nested state comes back whole", async () => {
  const byId = new Map(
    range(5000).map((id) => [id, { name: "x".repeat(100), tags: new Set([id]) }]),
  );
  const list = [{ users: { byId }, blob: Buffer.alloc(600_000, 1), empty: {} }, range(100)];
  const node = await world.open(1, ALONE);
  await submitAll(node, list);
  await world.settle(node.snapshot());
  world.crash(node);

  const { machine } = await world.open(1, ALONE);

  expect([JSON.stringify(machine.list), machine.restoreCount]).toEqual([JSON.stringify(list), 1]);
  expect((machine.list as typeof list)[0]).toHaveProperty("users.byId", byId);
});

test("the log is cut by its size, and a node that was away gets a snapshot", async () => {
  const options = { snapshotBytes: 10_000 };
  const [leader, follower] = await world.found(() => options);
  world.crash(follower);
  const commands = range(40).map((each) => `${each}`.padEnd(1000));

  await submitAll(leader, commands);

  const again = await world.open(follower.id, options);
  expect(await world.settle(again.submit("last"))).toBe(41);
  expect([await world.listOf(again), again.machine.restoreCount]).toEqual([
    [...commands, "last"],
    1,
  ]);
});

test("a command whose effect arrives in a snapshot is reported as applied, and not repeated", async () => {
  const [leader, follower, other] = await world.found();
  const result = follower.submit("once").catch((error) => error);
  await world.run(1000, () => leader.machine.list.length > 0);
  world.isolate(follower);
  await submitAll(leader, ["later"]);
  await world.run(2000);
  for (const node of [leader, other]) await world.settle(node.snapshot());

  world.simulation.heal();

  expect(await world.settle(result)).toMatchObject({
    code: "RAFT_RESULT_LOST",
    outcome: "applied",
  });
  expect(await world.listOf(follower)).toEqual(["once", "later"]);
});

test("a state on disk continues after a crash without a restore, and without duplicates", async () => {
  const [, follower] = await world.found(() => ({ machine: new DiskListMachine() }));
  await submitAll(follower, range(5));
  world.crash(follower);
  const machine = new DiskListMachine((follower.machine as DiskListMachine).store);

  const again = await world.open(follower.id, { machine });
  await submitAll(again, [5]);

  expect([await world.listOf(again), machine.restoreCount]).toEqual([range(6), 0]);
});

test("a state on disk that is lost is rebuilt from a whole log, and refused with a cut one", async () => {
  const node = await world.open(1, { ...ALONE, machine: new DiskListMachine() });
  await submitAll(node, range(5));
  world.crash(node);

  const rebuilt = await world.open(1, { ...ALONE, machine: new DiskListMachine() });
  expect(await world.listOf(rebuilt)).toEqual(range(5));
  await world.settle(rebuilt.snapshot());
  await world.run(100); // the cut reaches the disk
  await world.settle(rebuilt.close());

  await expect(world.open(1, { ...ALONE, machine: new DiskListMachine() })).rejects.toMatchObject({
    code: "RAFT_STATE_MISSING",
  });
});

test("a state on disk is refused with another folder, or with a damaged checkpoint", async () => {
  const machine = new DiskListMachine();
  const node = await world.open(1, { ...ALONE, machine });
  await submitAll(node, [1]);
  await world.settle(node.close());

  await expect(world.open(1, { ...ALONE, machine, path: "other" })).rejects.toThrow(
    "a different Raft folder",
  );
  machine.store.checkpoint![20]! ^= 1;
  await expect(world.open(1, { ...ALONE, machine })).rejects.toThrow("the checkpoint is damaged");
});

test("a snapshot() without a result stops the node before its log is cut", async () => {
  const machine = Object.assign(new ListMachine(), { snapshot: () => undefined });
  const node = await world.open(1, { ...ALONE, machine });
  await submitAll(node, [1]);

  await expect(world.settle(node.snapshot())).rejects.toThrow("must return the state");

  await world.settle(node.close());
  expect(await world.listOf(await world.open(1, ALONE))).toEqual([1]);
});
