import { beforeEach, expect, test } from "vitest";

import { ListMachine, range, ServiceWorld } from "./service-world.ts";

let world: ServiceWorld;

beforeEach(() => {
  world = new ServiceWorld();
});

test("a command submitted on a follower returns its result, and every node reads it", async () => {
  const nodes = await world.found();
  const command = { at: new Date(5), tags: new Set(["a"]), bytes: Buffer.from("hi"), big: 7n };

  expect(await world.settle(nodes[1].submit(command))).toBe(1);

  for (const node of nodes) expect(await world.listOf(node)).toStrictEqual([command]);
});

test.for([0, 1, 2, 3, 5])(
  "commands are applied once and in order if the leader dies %i ms after they are submitted",
  async (delayMs) => {
    const [leader, follower, other] = await world.found();
    const results = Promise.all(range(2000).map((each) => follower.submit(each)));

    await world.run(delayMs);
    world.crash(leader);

    expect(await world.settle(results)).toEqual(range(2000, 1));
    expect(await world.listOf(other)).toEqual(range(2000));
  },
);

test("a command that an isolated leader has appended is applied once by its successor", async () => {
  const [leader, follower] = await world.found();
  world.isolate(leader);
  const result = leader.submit("once");

  await world.run(2000);
  world.simulation.heal();

  expect(await world.settle(result)).toBe(1);
  expect(await world.listOf(follower)).toEqual(["once"]);
});

test("a timeout reports an unknown outcome for a sent command, and none for an unsent one", async () => {
  const [, follower, other] = await world.found();
  world.isolate(follower);

  await expect(world.settle(follower.submit("sent", { timeoutMs: 3000 }))).rejects.toMatchObject({
    code: "RAFT_UNDECIDED",
    outcome: "unknown",
  });
  await expect(world.settle(follower.submit("unsent", { timeoutMs: 100 }))).rejects.toMatchObject({
    code: "RAFT_TIMEOUT",
    outcome: "none",
    message: expect.stringContaining(`node ${other.id} at n${other.id}:7000 is unreachable`),
  });

  world.simulation.heal();
  await world.settle(follower.submit("next"));
  expect(await world.listOf(other)).toEqual(["next"]);
});

test("a signal ends an unsent command with its reason, and a sent one as undecided", async () => {
  const [, follower] = await world.found();
  const reason = new Error("enough");
  const [early, late] = [new AbortController(), new AbortController()];
  const unsent = follower.submit("unsent", { signal: early.signal }).catch((error) => error);
  early.abort(reason);
  const sent = follower.submit("sent", { signal: late.signal }).catch((error) => error);

  await world.run(0.01);
  late.abort(reason);

  expect(await unsent).toBe(reason);
  expect(await sent).toMatchObject({ code: "RAFT_UNDECIDED", cause: reason });
  await world.settle(follower.submit("next"));
  expect(await world.listOf(follower)).toEqual(["sent", "next"]);
  await expect(follower.read(() => 1, { signal: late.signal })).rejects.toBe(reason);
});

test("a result is a copy from the time of its command, and a command one from its call", async () => {
  const state = { count: 0 };
  const machine = new ListMachine();
  machine.apply = (command) => Object.assign(state, command);
  const node = await world.open(1, { members: { 1: "n1:7000" }, machine });
  const command = { count: 1 };

  const first = node.submit(command);
  command.count = 2;

  expect(await world.settle(Promise.all([first, node.submit(command)]))).toEqual([
    { count: 1 },
    { count: 2 },
  ]);
});

test("a result that cannot be copied is reported as applied", async () => {
  const machine = Object.assign(new ListMachine(), { apply: () => new Error("no") });
  const node = await world.open(1, { members: { 1: "n1:7000" }, machine });

  await expect(world.settle(node.submit(1))).rejects.toMatchObject({
    code: "RAFT_RESULT_LOST",
    outcome: "applied",
    message: expect.stringContaining("but got an instance of Error"),
  });
});

test("a read never sees an asynchronous command half done", async () => {
  const { clock } = await world.environmentOf("n1");
  const machine = new ListMachine();
  machine.apply = async () => {
    machine.list.push("begun");
    await new Promise<void>((resolve) => clock.schedule(10, resolve));
    machine.list.pop();
  };
  const node = await world.open(1, { members: { 1: "n1:7000" }, machine });
  await world.settle(node.submit(0));

  const reads = range(30).map(async (delayMs) => {
    await new Promise<void>((resolve) => clock.schedule(delayMs, resolve));
    const result = node.read(() => machine.list.length);
    await node.submit(delayMs);
    return await result;
  });

  expect(await world.settle(Promise.all(reads))).toEqual(range(30).fill(0));
});

test("an exception in apply stops the node, and reaches the caller, the listener and the logger", async () => {
  const cause = new TypeError("no such field");
  const machine = new ListMachine();
  machine.apply = () => {
    throw cause;
  };
  const heard: unknown[] = [];
  const logger = { info() {}, warn() {}, error: (line: string) => heard.push(line) };
  const node = await world.open(1, { members: { 1: "n1:7000" }, machine, logger });
  node.on("error", (error) => heard.push(error));

  await expect(world.settle(node.submit("poison"))).rejects.toThrow(
    "apply() failed: no such field",
  );
  await world.run(1);

  expect(heard).toMatchObject([
    expect.stringContaining("no such field"),
    { code: "RAFT_MACHINE_FAILED", cause },
  ]);
  await expect(node.read(() => 1)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
  await world.settle(node.close());
  const repaired = await world.open(1, { members: { 1: "n1:7000" } });
  expect(await world.listOf(repaired)).toEqual(["poison"]);
});

test("close rejects the calls that wait for a leader", async () => {
  const node = await world.open(1);
  const calls = [node.submit(1), node.read(() => 1), node.waitForLeader({ timeoutMs: Infinity })];
  const errors = Promise.all(calls.map((call) => call.catch((error) => error.code)));

  await world.settle(node.close());

  expect(await errors).toEqual(["RAFT_STOPPED", "RAFT_STOPPED", "RAFT_STOPPED"]);
});

test("a command of 16 MiB is refused at once, and one just below is applied", async () => {
  const node = await world.open(1, { members: { 1: "n1:7000" } });

  await expect(node.submit(new Uint8Array(16 << 20))).rejects.toMatchObject({
    code: "RAFT_BATCH_TOO_LARGE",
  });
  expect(await world.settle(node.submit(new Uint8Array((16 << 20) - 8)))).toBe(1);
});

test("more than 100,000 waiting commands are refused", async () => {
  const node = await world.open(1);
  for (let count = 0; count < 100_000; count++) node.submit(count).catch(() => undefined);

  await expect(node.submit(0)).rejects.toMatchObject({ code: "RAFT_OVERLOADED", outcome: "none" });
});
