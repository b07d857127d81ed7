/** The first start of a single server on a directory of format 1, with crashes and a full disk at each disk call. */
import {
  CopyOnWriteDisk,
  type Environment,
  createRandom,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import { type DiskCall, type DiskVerdict, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";

const FIRST_RELEASE = { furtherFormats: -24 };
const FULL: DiskVerdict = { type: "error", code: "DISK_FULL" };
const KEYS = ["a", "b", "c"];
const READS = new Set(["readAt", "stat", "size", "list", "space"]);
/** The deep run tries every call. Other runs skip reads, and the calls that a full disk does not refuse. */
const TRIES_EVERY_CALL = repeats(1) > 1;

interface Start {
  readonly hooks?: Partial<Environment["hooks"]>;
  readonly onCall?: (call: DiskCall) => DiskVerdict | undefined;
  readonly isOnlyReading?: boolean;
}

/** Runs a server as a process of its own, which is killed when the body is done. */
async function withServer<T>(
  storage: SimStorage,
  { hooks = {}, onCall = () => undefined, isOnlyReading = false }: Start,
  body: (node: ReplicatedNode, environment: Environment) => Promise<T>,
): Promise<T> {
  try {
    return await new InstantWorld(storage, { hooks, disk: { onCall } }).run(async (given) => {
      const disk = isOnlyReading ? new CopyOnWriteDisk(given.disk) : given.disk;
      const node = await ReplicatedNode.open(
        { ...given, disk },
        {
          cluster: { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] },
          store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
        },
      );
      return body(node, given);
    });
  } finally {
    storage.processDied();
  }
}

async function oldDirectory(end: "closed" | "killed"): Promise<SimStorage> {
  const storage = new SimStorage({ random: createRandom(1) });
  await withServer(storage, { hooks: FIRST_RELEASE }, async (node, { clock }) => {
    const { kv } = await node.open("app");
    for (const key of KEYS) await kv.put(key, key.repeat(1400));
    await sleep(clock, 1000);
    expect(node.store.format).toBe(1);
    if (end === "closed") await node.close();
  });
  return storage;
}

async function expectValues(node: ReplicatedNode, keys = KEYS): Promise<void> {
  const { kv } = await node.open("app");
  for (const key of keys) expect(await kv.get(key)).toBe(key.repeat(1400));
}

/** Whether the first release opens the directory. If it does, it finds the old values and nothing newer. */
function opensInFirstRelease(storage: SimStorage, keys = KEYS): Promise<boolean> {
  const opening = withServer(storage.clone(), { hooks: FIRST_RELEASE }, async (node) => {
    await expectValues(node, keys);
    expect(await (await node.open("app")).kv.get("new")).toBeUndefined();
    return true;
  });
  return opening.catch((error: unknown) => {
    if (!isKvsError(error, "SERVER_DAMAGED_NODE", "PAGER_UNKNOWN_VERSION")) throw error;
    return false;
  });
}

test.each(["closed", "killed"] as const)(
  "a power cut at any disk call of the first start loses nothing of a server that was %s",
  async (end) => {
    const storage = await oldDirectory(end);
    const random = createRandom(2);
    const images: SimStorage[] = [];
    let callCount = 0;
    const onCall = ({ operation }: DiskCall): undefined => {
      if (!TRIES_EVERY_CALL && READS.has(operation)) return;
      if (callCount++ % fixtureSize(3, 1) === 0)
        images.push(storage.worstCase(), storage.sampleCrashImage(random));
    };
    await withServer(storage, { onCall }, async (node) => {
      expect(node.store.format).toBe(25);
      await (await node.open("app")).kv.put("new", 1);
    });

    const outcomes = new Set<boolean>();
    for (const image of images) {
      outcomes.add(await opensInFirstRelease(image));
      await withServer(image, {}, async (node) => {
        expect(node.store.format).toBe(25);
        await expectValues(node);
      });
    }
    expect([...outcomes]).toEqual([true, false]);
  },
);

/** Whether a full disk refuses a call. The files of the logs and the pages have room, but no file can be created or grow. */
function grows({ operation, path }: DiskCall): boolean {
  return operation === "allocate" || (operation === "writeAt" && path.endsWith(".new"));
}

test.each(["closed", "killed"] as const)(
  "a server that was %s starts if the disk is full from any call on, and is raised once there is space",
  async (end) => {
    const old = await oldDirectory(end);
    const calls: DiskCall[] = [];
    await withServer(old.clone(), { onCall: (call) => void calls.push(call) }, () =>
      Promise.resolve(),
    );
    const swept = calls.filter((call) => TRIES_EVERY_CALL || grows(call) || call === calls.at(-1));
    expect(swept.length).toBeGreaterThan(1);

    for (const { index: from } of swept) {
      const storage = old.clone();
      let isFull = true;
      const onCall = (call: DiskCall): DiskVerdict | undefined =>
        isFull && call.index >= from && grows(call) ? FULL : undefined;
      await withServer(storage, { onCall }, async (node, { clock }) => {
        await expectValues(node);
        expect(node.store.format).toBe(25);
        await (await node.open("app")).kv.delete("a");
        isFull = false;
        await sleep(clock, 2000);
        expect([node.store.format, node.clusterRows.get("format")]).toEqual([25, 25]);
      });
      expect(await opensInFirstRelease(storage)).toBe(false);
    }
  },
);

test("while a full disk keeps both files in the old format, a server reads and deletes, and refuses puts", async () => {
  const storage = await oldDirectory("killed");
  let isFull = true;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined =>
    isFull && operation.startsWith("write") && /pages\.kvs|node\.json/.test(path)
      ? FULL
      : undefined;

  await withServer(storage, { onCall }, async (node, { clock }) => {
    const { kv } = await node.open("app");
    await expect(kv.put("new", 1)).rejects.toMatchObject({ code: "DISK_FULL", outcome: "none" });
    await kv.delete("a");
    await expectValues(node, ["b", "c"]);
    const meanwhile = storage.clone();

    isFull = false;
    await sleep(clock, 2000);
    await kv.put("new", 1);

    expect(node.store.format).toBe(25);
    return meanwhile;
  }).then(async (meanwhile) => expect(await opensInFirstRelease(meanwhile, ["b"])).toBe(true));
});

test("a tool that only reads a server's directory raises nothing, not even for its copies", async () => {
  const storage = await oldDirectory("killed");

  await withServer(storage, { isOnlyReading: true }, async (node, { clock }) => {
    await sleep(clock, 2000);
    await expectValues(node);
    expect(node.store.format).toBe(1);
  });

  expect(await opensInFirstRelease(storage)).toBe(true);
});
