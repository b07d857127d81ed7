import { type Environment, type KeyProvider, KvsError, createRandom } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { type DiskCall, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Store, type StoreOptions, listKeys } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { rotateLogKeys } from "../../src/replication/data-log.ts";
import { withFollowers } from "../follow/follow-world.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";
import { grow, join, roleOf } from "./growth.ts";

const SECRET = "a telling secret";
const ROWS = 12;
const provider: KeyProvider = {
  name: "plain",
  wrap: async (dataKey) => ({ masterKeyName: "k", bytes: dataKey.slice() }),
  unwrap: async ({ bytes }) => bytes.slice(),
};
const encryption = { provider };
const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 16 };
const CLUSTER = { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] };
const CRASH_MODES = ["worst-case", "keep-all", "subset", "torn"] as const;
/** The distance between the disk calls at which the power fails. */
const STRIDE = fixtureSize(5, 1);
const NAMES = ["n1", "n2", "n3"];

/** The nodes read these options at each start. */
type ChangingOptions = { -readonly [Name in keyof StoreOptions]?: StoreOptions[Name] };
type App = Awaited<ReturnType<ReplicatedNode["open"]>>;

async function writeRows({ kv }: App, from = 0, count = ROWS): Promise<void> {
  for (let at = from; at < from + count; at++) await kv.put(["row", at], `${SECRET} ${at}`);
}

async function expectRows({ kv }: App, count = ROWS): Promise<void> {
  const values: unknown[] = [];
  for await (const { value } of kv.scan({ prefix: ["row"] })) values.push(value);
  expect(values).toEqual(Array.from({ length: count }, (_, at) => `${SECRET} ${at}`));
}

function filesWithPlainText(storage: SimStorage): string[] {
  return storage.files().filter((path) => Buffer.from(storage.readFile(path)).includes(SECRET));
}

/** Runs a body as a process of its own, which is killed afterwards. */
async function live<T>(
  storage: SimStorage,
  body: (environment: Environment) => Promise<T>,
  onCall: (call: DiskCall) => undefined = () => undefined,
): Promise<T> {
  const world = new InstantWorld(storage, { disk: { onCall } });
  try {
    return await world.run(body);
  } finally {
    storage.processDied(world.environment.disk);
  }
}

function openNode(
  environment: Environment,
  store: Partial<StoreOptions> = {},
): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, { cluster: CLUSTER, store: { ...STORE, ...store } });
}

async function serverData(
  ending: "stop" | "kill",
  store: Partial<StoreOptions> = {},
): Promise<SimStorage> {
  const storage = new SimStorage({ random: createRandom(1) });
  await live(storage, async (environment) => {
    const node = await openNode(environment, store);
    await writeRows(await node.open("app"));
    if (ending === "stop") await node.close();
  });
  return storage;
}

/** Runs a body, and returns what a power cut would leave at its disk calls that may write, `STRIDE` apart. */
async function crashImages(
  storage: SimStorage,
  body: (environment: Environment) => Promise<unknown>,
): Promise<SimStorage[]> {
  const images: SimStorage[] = [];
  let callCount = 0;
  await live(storage, body, ({ operation }) => {
    if (["readAt", "stat", "size", "list", "space"].includes(operation)) return;
    if (callCount++ % STRIDE !== 0) return;
    const at = images.length;
    images.push(storage.sampleCrashImage(createRandom(at), CRASH_MODES[at % CRASH_MODES.length]));
  });
  return images;
}

async function expectEncryptedServer(storage: SimStorage): Promise<void> {
  await live(storage, async (environment) =>
    expectRows(await (await openNode(environment, { encryption })).open("app")),
  );
  expect(filesWithPlainText(storage.worstCase())).toEqual([]);
}

/** The keys that the Raft log still has. A start reads the whole log, so it fails if a record needs another. */
function logKeyIds(storage: SimStorage): Promise<number[]> {
  return live(storage, async (environment) => {
    const keys = (await listKeys(environment, "data/raft"))!;
    return keys.filter(({ state }) => state !== "destroyed").map(({ id }) => id);
  });
}

test.each(["stop", "kill"] as const)(
  "after a %s, a crash at any disk call of a server's first start with a key loses nothing, and the next start leaves no plain text",
  async (ending) => {
    const storage = await serverData(ending);
    expect(filesWithPlainText(storage).join()).toContain("data/raft/");

    const images = await crashImages(storage, (environment) =>
      openNode(environment, { encryption }),
    );

    expect(filesWithPlainText(storage.worstCase())).toEqual([]);
    expect(images.length).toBeGreaterThan(100 / STRIDE);
    for (const image of images) await expectEncryptedServer(image);
  },
);

test("a rotation leaves only the new key in the Raft log, and after a crash the next start finishes it", async () => {
  const storage = await serverData("kill", { encryption });

  const images = await crashImages(storage, (environment) =>
    rotateLogKeys(environment, { path: "data", encryption }),
  );

  expect(await logKeyIds(storage)).toEqual([2]);
  for (const image of [storage, ...images]) {
    await expectEncryptedServer(image);
    expect(await logKeyIds(image)).toHaveLength(1);
  }
});

test("a program can open a stopped server's folder after the keys of its Raft log were rotated", async () => {
  const storage = await serverData("stop", { encryption });

  await live(storage, (environment) => rotateLogKeys(environment, { path: "data", encryption }));

  await live(storage, async (environment) => {
    const { engine } = await openEngine(environment, { ...STORE, encryption });
    await expectRows(engine.database("app"));
  });
});

test("a start with a key encrypts the evidence of a repair, and removes evidence that is incomplete", async () => {
  const storage = await serverData("stop");
  const key = new TextEncoder().encode(SECRET);
  await live(storage, async (environment) => {
    for (const path of ["data/evidence-1", "data/evidence-2", "data/verify.partial/replay"]) {
      const store = await Store.open(environment, { ...STORE, path });
      await store.batch([{ type: "put", key, value: key }]);
      await store.close();
    }
  });
  storage.removeFile("data/evidence-2/pages.kvs");

  await expectEncryptedServer(storage);

  await live(storage, async (environment) => {
    const options = { path: "data/evidence-1", encryption, readOnly: true };
    expect(await (await Store.open(environment, options)).get(key)).toEqual(key);
  });
  expect(storage.files().filter((path) => path.includes("evidence-2"))).toEqual([]);
});

test.each(["KEY_UNKNOWN_MASTER", "KEY_REFUSED"])(
  "a node starts although the master key of its partly encrypted evidence is gone (%s)",
  async (code) => {
    const storage = await serverData("stop", { encryption });
    const path = "data/evidence-1";
    const retired: KeyProvider = {
      ...provider,
      wrap: async (dataKey) => ({ masterKeyName: "retired", bytes: dataKey.slice() }),
    };
    await live(storage, async (environment) => {
      const store = await Store.open(environment, {
        ...STORE,
        path,
        encryption: { provider: retired },
      });
      await store.rotateKeys();
      await store.close();
    });
    storage.removeFile(`${path}/log/encrypted`); // as release 0.2.0 leaves a rotated store
    const unwrap: KeyProvider["unwrap"] = async ({ masterKeyName, bytes }) => {
      if (masterKeyName === "retired") throw new KvsError(code, "no key", { outcome: "none" });
      return bytes.slice();
    };

    await live(storage, async (environment) => {
      const options = { encryption: { provider: { ...provider, unwrap } } };
      await expectRows(await (await openNode(environment, options)).open("app"));
    });

    expect(storage.files().filter((each) => each.startsWith(path))).toEqual([]);
  },
);

/** Restarts a node with a key. Its power fails at a later disk call of each start, until a start succeeds. */
async function restartThroughCrashes(
  world: ClusterWorld,
  name: string,
  cut: { host: string; callsLeft: number },
): Promise<number> {
  const host = world.simulation.host(name);
  for (let crashes = 0; ; crashes++) {
    world.crash(name);
    Object.assign(cut, { host: name, callsLeft: crashes * fixtureSize(11, 3) });
    host.restart();
    await world.until(() => cut.callsLeft < 0 || world.isAtWork(name));
    if (cut.callsLeft < 0) continue;
    cut.host = "";
    return crashes;
  }
}

test("the members of a cluster get a key one at a time, through crashes and writes, and keep no plain text", async () => {
  const store: ChangingOptions = {
    segmentBytes: 1 << 16,
  };
  const cut = { host: "", callsLeft: 0 };
  const onDiskCall = (host: string) =>
    host === cut.host && cut.callsLeft-- <= 0 ? ({ type: "halt" } as const) : undefined;
  await withNodes({ store, onDiskCall }, async (world) => {
    await writeRows(await world.app(await world.leader()));
    store.encryption = encryption;

    for (const [at, name] of NAMES.entries()) {
      expect(await restartThroughCrashes(world, name, cut)).toBeGreaterThan(fixtureSize(8, 30));
      await writeRows(await world.app(await world.leader()), ROWS * (at + 1));
    }

    await expectRows(await world.app(await world.leader()), ROWS * 4);
    const { publishedTs } = world.node(await world.leader()).store;
    for (const name of NAMES) {
      await world.until(() => world.node(name).store.publishedTs >= publishedTs);
      expect(filesWithPlainText(world.simulation.host(name).storage)).toEqual([]);
    }
  });
});

test("a member with a key that installs the snapshot of an unencrypted leader keeps no plain text", async () => {
  const store: ChangingOptions = {
    checkpointIntervalMs: 100,
  };
  await withNodes({ store, raft: { snapshotEntries: 10, keptEntries: 1 } }, async (world) => {
    const leader = await world.leader();
    const name = NAMES.find((each) => each !== leader)!;
    world.crash(name);
    for (let round = 0; round < 4; round++) {
      await writeRows(await world.app(leader), round * ROWS);
      await world.sleep(300);
    }
    store.encryption = encryption;

    await world.restart(name);

    await world.until(
      () => world.node(name).store.publishedTs >= world.node(leader).store.publishedTs,
    );
    await world.sleep(1000); // virtual time: the installation ends
    const { storage } = world.simulation.host(name);
    expect(storage.files()).toContain("data/state-1/pages.kvs");
    expect(filesWithPlainText(storage)).toEqual([]);
  });
});

test("a witness that gets a key keeps no plain text in its log", async () => {
  const store: ChangingOptions = {};
  const options = {
    names: ["n1"],
    spares: ["n2", "n3"],
    membership: { replicationFactor: 2 },
    store,
  };
  await withNodes(options, async (world) => {
    await grow(world, "n2");
    await join(world, "n3");
    await world.until(() => roleOf(world, "n1", "n3") === "witness");
    await writeRows(await world.app(await world.leader()));
    world.crash("n3");
    expect(filesWithPlainText(world.simulation.host("n3").storage)).not.toEqual([]);
    store.encryption = encryption;

    await world.restart("n3");

    expect(filesWithPlainText(world.simulation.host("n3").storage)).toEqual([]);
    await world.until(() => world.node("n3").status().role === "witness");
  });
});

test("followers of an unencrypted primary keep no plain text, whether they get their key before or after their copy", async () => {
  await withFollowers({ names: ["n1"] }, async (world) => {
    await writeRows(await world.app(await world.leader()));
    await world.start("late", { of: ["n1"] });
    await world.caughtUp("late", "n1");

    for (const name of ["late", "early"]) {
      await world.start(name, { of: ["n1"], store: { encryption } });
      await world.expectSame(name, "n1");

      expect(filesWithPlainText(world.simulation.host(name).storage)).toEqual([]);
    }
  });
});
