import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";

import { type EntryBatch, type SnapshotStream, type LogPoint, readByLease } from "../src/index.ts";
import { ListMachine, text } from "./counter.ts";
import { ManyGroups } from "./many-groups.ts";

/** Takes its time, until it is told to finish. */
class Slow extends ListMachine {
  slowIn: "apply" | "snapshot" | "restore" | undefined;
  calls = 0;
  finish: () => void = () => undefined;

  override async apply(batch: EntryBatch, point: LogPoint): Promise<void> {
    await this.#wait("apply");
    super.apply(batch, point);
  }

  override snapshot(): SnapshotStream {
    return this.#late(super.snapshot());
  }

  override async restore(image: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    await this.#wait("restore");
    await super.restore(image, point);
  }

  async *#late(image: SnapshotStream): AsyncGenerator<Uint8Array, void, undefined> {
    await this.#wait("snapshot");
    yield* image;
  }

  #wait(call: "apply" | "snapshot" | "restore"): Promise<void> {
    if (this.slowIn !== call) return Promise.resolve();
    this.calls++;
    return new Promise((resolve) => (this.finish = resolve));
  }
}

async function open(): Promise<{ world: ManyGroups; id: number; machine: Slow }> {
  const world = await ManyGroups.open({
    nodes: 3,
    groups: 2,
    segmentBytes: 1 << 18,
    makeMachine: () => new Slow(),
    groupOptions: { snapshotEntries: 20, keptEntries: 0 },
  });
  await world.write(1, ["a"]);
  const leader = world.leader(1)!.leader!;
  const id = leader === 1 ? 2 : 1;
  return { world, id, machine: world.members.get(id)!.machines[0] as Slow };
}

test.each(["apply", "snapshot"] as const)(
  "closing waits for a state machine that is busy with %s, and nothing follows",
  async (call) => {
    const { world, id, machine } = await open();
    machine.slowIn = call;
    for (let at = 0; at < 30; at++) await world.write(1, [`item ${at}`]);
    await world.runUntil("it is busy", () => machine.calls > 0);
    const node = world.members.get(id)!.nodes[0]!;
    let isClosed = false;
    void node.close().then(() => (isClosed = true));
    await world.run(200);
    expect(isClosed).toBe(false);
    machine.finish();
    await world.runUntil("it is closed", () => isClosed);
    const { length } = machine.items;
    await world.write(1, ["goes on"]);
    await world.run(200);

    expect(machine.calls).toBe(1);
    expect(machine.items).toHaveLength(length);
    expect(node.failure).toBeUndefined();
  },
);

test("closing waits for a state machine that takes an image in", async () => {
  const { world, id, machine } = await open();
  world.simulation.network.partition([
    [`n${id}`],
    [1, 2, 3].filter((e) => e !== id).map((e) => `n${e}`),
  ]);
  await world.run(2000);
  for (let at = 0; at < 50; at++) await world.write(1, [`item ${at}`]);
  machine.slowIn = "restore";
  world.simulation.network.heal();
  await world.runUntil("it is busy", () => machine.calls > 0);
  const node = world.members.get(id)!.nodes[0]!;
  let isClosed = false;
  void node.close().then(() => (isClosed = true));
  await world.run(100);
  expect(isClosed).toBe(false);
  machine.finish();
  await world.runUntil("it is closed", () => isClosed);
  expect(machine.items.length).toBeGreaterThan(20);
  expect(node.failure).toBeUndefined();
});

test("a log that is closed under its replicas stops them, each by itself", async () => {
  const { world, id } = await open();
  const { store, nodes } = world.members.get(id)!;
  void store.close();
  await world.runUntil("both noticed it", () => {
    for (const group of world.groupIds)
      world
        .leader(group)
        ?.propose(text("b"))
        .catch(() => "");
    return world.failures.length === 2;
  });

  expect(new Set(world.failures.map(({ group }) => group))).toEqual(new Set([1, 2]));
  for (const { failure } of nodes) expect(isKvsError(failure)).toBe(true);
});

test("a lease of a replica that is closed is none", async () => {
  const { world, id } = await open();
  const node = world.members.get(id)!.nodes[0]!;
  void node.close();
  await expect(readByLease(world.host(id).environment, node, () => "never read")).rejects.toThrow(
    "RAFT_STOPPED",
  );
});

test("a bug is told as one, whatever was thrown", async () => {
  const { world, id } = await open();
  const node = world.members.get(id)!.nodes[0]!;
  node.broke("not even an error");

  expect(isKvsError(node.failure, "RAFT_BROKEN")).toBe(true);
  expect(String(node.failure)).toContain("not even an error");
  await expect(node.propose(text("a"))).rejects.toThrow("RAFT_STOPPED");
});
