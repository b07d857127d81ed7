import { ByteWriter, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, sleep } from "@kvs/env";
import { type EntryBatch, type LogPoint } from "@kvs/raft";
import { type DiskCall, type DiskVerdict, Simulation } from "@kvs/sim";
import { encodeBatch, replaceFile } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { CommandEncoder } from "../../src/replication/command.ts";
import { NodeFile } from "../../src/replication/membership/node-file.ts";
import { ReplicaState } from "../../src/replication/replica-state.ts";
import { SessionFile } from "../../src/replication/sessions/session-table.ts";
import { StoreMachine } from "../../src/replication/store-machine.ts";

const FULL: DiskVerdict = { type: "error", code: "DISK_FULL" };

test("a command that waits for the disk reads the leaves of the commands behind it", () =>
  onHost(async (environment, disk) => {
    const first = await open(environment, "data");
    for (let index = 1; index <= 300; index++) await put(first.machine, index, 900);
    await first.state.store.close();
    const { machine } = await open(environment, "data");
    const batches = Array.from({ length: 40 }, (_, at) => entryAt(301 + at, keyAt(7 * at), 1));
    const startsMs: number[] = [];
    disk.verdict = ({ operation }) => {
      if (operation === "readAt") startsMs.push(environment.clock.monotonicMs());
      return undefined;
    };

    machine.expectEntries(batches);
    for (const batch of batches) await machine.apply(batch, pointAt(batch.firstIndex));

    const together = startsMs.map((ms) => startsMs.filter((other) => other === ms).length);
    expect(Math.max(...together)).toBeGreaterThan(10);
  }));

test("the log may be truncated only as far as the store is durable", () =>
  onHost(async (environment) => {
    const { machine, state } = await open(environment, "data");
    await put(machine, 1);
    machine.durablePoint(); // begins to save the sessions
    await machine.untilSessionsSaved();

    expect(state.store.replicated.durableTs).toBeLessThan(state.store.publishedTs);
    expect(machine.durablePoint()).toBeUndefined();
    await state.store.checkpoint();
    expect(machine.durablePoint()).toEqual(pointAt(1));
  }));

test("a command waits while the disk is full, and is applied once there is space", () =>
  onHost(async (environment, disk) => {
    const { machine, state } = await open(environment, "data");
    const valueBytes = 900_000;
    disk.verdict = ({ operation }) => (operation === "allocate" ? FULL : undefined);

    const applying = put(machine, 1, valueBytes);
    await sleep(environment.clock, 1000);
    expect(await state.store.get(keyAt(1))).toBeUndefined();
    disk.verdict = () => undefined;
    await applying;

    expect((await state.store.get(keyAt(1)))?.length).toBe(valueBytes);
  }));

test("a command that waits for a full disk fails when the node stops", () =>
  onHost(async (environment, disk) => {
    const { machine } = await open(environment, "data");
    disk.verdict = ({ operation }) => (operation === "allocate" ? FULL : undefined);
    const applying = put(machine, 1, 900_000);

    machine.stop();

    await expect(applying).rejects.toMatchObject({ code: "WAL_DISK_FULL" });
  }));

test("the log may be truncated only as far as the sessions are saved", () =>
  onHost(async (environment) => {
    const { machine, state } = await open(environment, "data");
    const points = [];

    for (const index of [1, 2]) {
      await put(machine, index);
      await state.store.checkpoint();
      points.push(machine.durablePoint()); // begins to save the sessions
      await machine.untilSessionsSaved();
    }

    expect([...points, machine.durablePoint()]).toEqual([undefined, pointAt(1), pointAt(2)]);
  }));

test("a node does not start with a damaged file of sessions, or one of an unknown format", () =>
  onHost(async (environment) => {
    const { machine, state } = await open(environment, "data");
    const file = new SessionFile(environment, "data");
    const reopen = (): Promise<unknown> => StoreMachine.open(environment, state, file);
    await file.save(machine.sessions.encode().with(0, 2));

    await expect(reopen()).rejects.toThrow("a format that this program knows");
    for (const length of [0, 3, 4, 7]) {
      await replaceFile(environment, "data", "data/sessions", new Uint8Array(length));
      await expect(reopen()).rejects.toMatchObject({ code: "SERVER_DAMAGED_NODE" });
    }
  }));

test("the old store stays until the node's file names the one from a snapshot", () =>
  onHost(async (environment, disk) => {
    const [behind, ahead] = [await open(environment, "behind"), await open(environment, "ahead")];
    await put(behind.machine, 1);
    await put(ahead.machine, 2);
    disk.verdict = ({ path }) => (path.includes("node.json") ? FULL : undefined);

    const replacing = behind.state.replace(ahead.state.snapshot());

    await expect(replacing).rejects.toMatchObject({ code: "DISK_FULL" });
    expect(await behind.state.store.get(keyAt(1))).toHaveLength(1);
  }));

interface FaultyDisk {
  verdict: (call: DiskCall) => DiskVerdict | undefined;
}

async function onHost(
  body: (environment: Environment, disk: FaultyDisk) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const disk: FaultyDisk = { verdict: () => undefined };
  let isDone = false;
  simulation.addHost("n1", {
    onDiskCall: (call) => disk.verdict(call),
    main: async (environment) => {
      await body(environment, disk);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 60_000 });
  expect(isDone).toBe(true);
}

async function open(
  environment: Environment,
  path: string,
): Promise<{ machine: StoreMachine; state: ReplicaState }> {
  const file = await NodeFile.open(environment, path);
  const options = { memoryBytes: 4 << 20, segmentBytes: 64 << 10 };
  const state = await ReplicaState.open({ environment, options, file });
  const machine = await StoreMachine.open(environment, state, new SessionFile(environment, path));
  return { machine, state };
}

/** Applies the entry at `index`: a command that puts `keyAt(index)`. */
async function put(machine: StoreMachine, index: number, valueBytes = 1): Promise<void> {
  await machine.apply(entryAt(index, keyAt(index), valueBytes), pointAt(index));
}

function entryAt(index: number, key: Uint8Array, valueBytes: number): EntryBatch {
  const writer = new ByteWriter();
  encodeBatch(writer, [{ type: "put", key, value: new Uint8Array(valueBytes) }]);
  const data = new CommandEncoder().encode({ term: 1, timestamp: index * 1000 }, writer.toBytes());
  const offsets = Uint32Array.of(0, data.length);
  return { kind: "command", term: 1, firstIndex: index, data, offsets };
}

function keyAt(index: number): Uint8Array {
  return encodeUtf8(`key ${index}`);
}

function pointAt(index: number): LogPoint {
  return { index, term: 1, configuration: {} as LogPoint["configuration"] };
}
