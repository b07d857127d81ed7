import { KvsError } from "@kvs/env";
import { beforeEach, expect, test } from "vitest";

import { MachineAdapter } from "../../src/service/machine-adapter.ts";
import { ListMachine, ServiceWorld } from "./service-world.ts";

let world: ServiceWorld;

beforeEach(() => {
  world = new ServiceWorld();
});

test.for(["close", "abort"])(
  "a removal that is interrupted by %s after its request was sent has the outcome unknown",
  async (interruption) => {
    const [leader, follower, other] = await world.found();
    const controller = new AbortController();
    const removal = follower.removeMember(other.id, { signal: controller.signal });
    removal.catch(() => undefined);
    await world.run(1000, () => leader.status().commitIndex > follower.status().commitIndex);

    if (interruption === "abort") controller.abort();
    else void follower.close();

    await expect(world.settle(removal)).rejects.toMatchObject({
      code: "RAFT_UNDECIDED",
      outcome: "unknown",
    });
  },
);

/** An adapter, a snapshot of the list `["saved"]`, and a function that restores a stream. */
async function openAdapter(machine: ListMachine) {
  const { clock } = await world.environmentOf("n1");
  const source = Object.assign(new ListMachine(), { list: ["saved"] });
  const snapshot = (await new MachineAdapter(clock, source, 1).open()).snapshot();
  const adapter = new MachineAdapter(clock, machine, 1);
  const opened = await adapter.open();
  const restore = async (chunks: unknown): Promise<void> =>
    await opened.restore(chunks as AsyncIterable<Uint8Array>, undefined as never);
  return { adapter, snapshot, restore };
}

test("a read that waits for a restore that then throws fails with RAFT_STOPPED", async () => {
  const machine = new ListMachine();
  machine.restore = () => Promise.reject(new Error("out of order"));
  const { adapter, snapshot, restore } = await openAdapter(machine);

  const restoring = restore(snapshot).catch(() => undefined);
  const reading = adapter.read(() => machine.list);

  await expect(world.settle(reading)).rejects.toMatchObject({ code: "RAFT_STOPPED" });
  await restoring;
});

test("reads work after a restore that had to be retried", async () => {
  const machine = new ListMachine();
  const { adapter, snapshot, restore } = await openAdapter(machine);
  const error = new KvsError("DISK_TOO_MANY_FILES", "retry", { outcome: "none", retryable: true });
  const unreadable = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };

  await expect(restore(unreadable)).rejects.toBe(error);
  await world.settle(restore(snapshot));

  expect(await adapter.read(() => machine.list)).toEqual(["saved"]);
});
