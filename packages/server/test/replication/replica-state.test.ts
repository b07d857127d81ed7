import { ByteWriter, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, KvsError, createRandom } from "@kvs/env";
import { type DiskCall, type DiskVerdict, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { encodeBatch } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { NodeFile } from "../../src/replication/membership/node-file.ts";
import { ReplicaState } from "../../src/replication/replica-state.ts";

const OPTIONS = { memoryBytes: 1 << 20, segmentBytes: 1 << 16 };

/** Runs a body as a process of its own, which is killed when the body is done. */
async function inProcess<T>(
  storage: SimStorage,
  body: (environment: Environment) => Promise<T>,
  onCall: (call: DiskCall) => DiskVerdict | undefined = () => undefined,
): Promise<T> {
  try {
    return await new InstantWorld(storage, { disk: { onCall } }).run(body);
  } finally {
    storage.processDied();
  }
}

async function open(environment: Environment, path: string): Promise<ReplicaState> {
  const file = await NodeFile.open(environment, path);
  return ReplicaState.open({ environment, options: OPTIONS, file });
}

async function apply({ store }: ReplicaState, timestamp: number): Promise<void> {
  const writer = new ByteWriter();
  encodeBatch(writer, [{ type: "put", key: encodeUtf8("key"), value: encodeUtf8("value") }]);
  await store.replicated.apply(writer.toBytes(), timestamp);
  await store.checkpoint();
}

test("a node that was killed while it installed a snapshot keeps its store through a later power cut", async () => {
  const storage = new SimStorage({ random: createRandom(1) });
  let killed: SimStorage | undefined;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (operation === "syncDirectory" && path === "data") killed = storage.clone();
  };
  const install = async (environment: Environment): Promise<void> => {
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    for (const timestamp of [10_000, 20_000]) {
      await apply(source, timestamp);
      await state.replace(source.snapshot());
    }
  };
  await inProcess(storage, install, onCall);

  await inProcess(killed!, async (environment) => {
    const state = await open(environment, "data");
    expect(state.path).toBe("data/state-2");
    await apply(state, 30_000);
  });
  await inProcess(killed!.worstCase(), async (environment) => {
    const state = await open(environment, "data");
    expect([state.path, state.store.publishedTs]).toEqual(["data/state-2", 30_000]);
  });
});

test("a snapshot whose store could not be named on a full disk leaves no file open, and is installed later", async () => {
  let isFull = false;
  let openFiles = 0;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined => {
    if (path.endsWith("state-1/pages.kvs")) {
      if (operation === "open") openFiles++;
      if (operation === "close") openFiles--;
    }
    const isRefused = isFull && operation === "writeAt" && path.includes("node.json");
    return isRefused ? { type: "error", code: "DISK_FULL" } : undefined;
  };
  const install = async (environment: Environment): Promise<void> => {
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    await apply(source, 10_000);
    isFull = true;
    await expect(state.replace(source.snapshot())).rejects.toMatchObject({ code: "DISK_FULL" });
    const leftOpen = openFiles;
    isFull = false;
    await state.replace(source.snapshot());
    expect([leftOpen, state.store.publishedTs]).toEqual([0, 10_000]);
  };
  await inProcess(new SimStorage({ random: createRandom(1) }), install, onCall);
});

test("a snapshot that is installed again does not remove a store that node.json may name already", async () => {
  const storage = new SimStorage({ random: createRandom(1) });
  let phase: "first" | "renamed" | "again" = "first";
  let killed: SimStorage | undefined;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (phase === "first" && operation === "rename" && path.includes("node.json"))
      phase = "renamed";
    if (phase === "again" && operation === "removeDirectory") killed ??= storage.clone();
  };
  const install = async (environment: Environment): Promise<void> => {
    // A real disk opens a directory for its sync; the simulated one knows only final failures there.
    const { disk } = environment;
    const syncDirectory = disk.syncDirectory.bind(disk);
    disk.syncDirectory = (path) => {
      if (phase !== "renamed") return syncDirectory(path);
      phase = "again";
      const options = { outcome: "none", retryable: true } as const;
      return Promise.reject(new KvsError("DISK_TOO_MANY_FILES", "too many files", options));
    };
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    await apply(state, 10_000);
    await apply(source, 20_000);
    await expect(state.replace(source.snapshot())).rejects.toMatchObject({ retryable: true });
    await state.replace(source.snapshot());
  };
  await inProcess(storage, install, onCall);

  await inProcess(killed!, async (environment) => {
    expect((await open(environment, "data")).store.publishedTs).toBe(10_000);
  });
});

test("a second process in the directory removes nothing of a snapshot that is being installed", async () => {
  const storage = new SimStorage({ random: createRandom(1) });
  await inProcess(storage, async (environment) => {
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    await apply(source, 10_000);
    async function* interrupted(): AsyncIterable<Uint8Array> {
      yield* source.snapshot();
      await expect(open(environment, "data")).rejects.toMatchObject({ code: "DISK_LOCKED" });
    }
    await state.replace(interrupted());
    expect(state.store.publishedTs).toBe(10_000);
  });
});

test("nor a store that was installed since it read node.json", async () => {
  const storage = new SimStorage({ random: createRandom(1) });
  await inProcess(storage, async (environment) => {
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    const file = await NodeFile.open(environment, "data");
    await apply(source, 10_000);
    await state.replace(source.snapshot());
    const second = ReplicaState.open({ environment, options: OPTIONS, file });
    await expect(second).rejects.toMatchObject({ code: "DISK_LOCKED" });
  });
  await inProcess(storage, async (environment) => {
    expect((await open(environment, "data")).store.publishedTs).toBe(10_000);
  });
});

test("a node that started without history settings keeps its stored ones when it installs a snapshot", () =>
  inProcess(new SimStorage({ random: createRandom(1) }), async (environment) => {
    const history = { historyMs: 3_600_000, historyBytes: 1 << 30 };
    const file = await NodeFile.open(environment, "data");
    const options = { ...OPTIONS, ...history };
    await (await ReplicaState.open({ environment, options, file })).close();
    const [source, state] = [await open(environment, "source"), await open(environment, "data")];
    await apply(source, 10_000);

    await state.replace(source.snapshot());

    expect(state.store.stats().history).toMatchObject({ windowMs: 3_600_000, maxBytes: 1 << 30 });
  }));
