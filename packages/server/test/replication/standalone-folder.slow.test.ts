import { type Environment, createRandom, sleep } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { type DiskCall, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { StoreMachine } from "../../src/replication/store-machine.ts";
import { withNodes } from "./cluster-world.ts";

const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 16 };
const CLUSTER = { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] };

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

/** Adds 1 to a counter through a server, and returns it. */
function countInServer(storage: SimStorage, ending: "stop" | "kill" = "stop"): Promise<number> {
  return live(storage, async (environment) => {
    const node = await ReplicatedNode.open(environment, { cluster: CLUSTER, store: STORE });
    const { kv } = await node.open("app");
    const count = ((await kv.get<number>("count")) ?? 0) + 1;
    await kv.put("count", count);
    if (ending === "stop") await node.close();
    return count;
  });
}

function countInProgram(storage: SimStorage, onCall?: () => undefined): Promise<number> {
  const count = async (environment: Environment): Promise<number> => {
    const opened = await openEngine(environment, STORE);
    const { kv } = opened.engine.database("app");
    try {
      const next = ((await kv.get<number>("count")) ?? 0) + 1;
      await kv.put("count", next);
      return next;
    } finally {
      await opened.close();
    }
  };
  return live(storage, count, onCall);
}

const newStorage = (): SimStorage => new SimStorage({ random: createRandom(1) });
const REFUSED = { code: "BAD_OPTION", message: expect.stringContaining("stop it with Ctrl-C") };

test("a program and a server take turns in one folder, and each sees what the other wrote", async () => {
  const storage = newStorage();
  const counts: number[] = [];

  for (let round = 0; round < 3; round++)
    counts.push(await countInServer(storage), await countInProgram(storage));

  expect(counts).toEqual([1, 2, 3, 4, 5, 6]);
  expect(
    storage.files().filter((path) => /node\.json|raft|sessions|standalone/.test(path)),
  ).toEqual([]);
});

test("a server that stops between a commit and its application still hands its folder over", async () => {
  const storage = newStorage();

  await live(storage, async (environment) => {
    const node = await ReplicatedNode.open(environment, { cluster: CLUSTER, store: STORE });
    const { kv } = await node.open("app");
    await kv.put("count", 1);
    const apply = Reflect.get(StoreMachine.prototype, "apply");
    using slow = vi.spyOn(StoreMachine.prototype, "apply");
    slow.mockImplementation(async function (this: StoreMachine, ...given) {
      await sleep(environment.clock, 50);
      return apply.apply(this, given);
    });
    const first = kv.put("other", 1).catch(() => undefined);
    await sleep(environment.clock, 10);
    const second = kv.put("count", 2).catch(() => undefined);
    await sleep(environment.clock, 10);
    await Promise.all([node.close(), first, second]);
  });

  expect(await countInProgram(storage)).toBe(3);
});

test("after a server was killed a program is refused, until a server has stopped there", async () => {
  const storage = newStorage();
  await countInServer(storage);
  await countInServer(storage, "kill");

  await expect(countInProgram(storage)).rejects.toMatchObject(REFUSED);

  expect([await countInServer(storage), await countInProgram(storage)]).toEqual([3, 4]);
});

test("the note of a clean stop is void after a release that does not remove it has served the folder", async () => {
  const storage = newStorage();
  await countInServer(storage);
  await live(storage, ({ disk }) => disk.rename("data/standalone", "note"));
  await countInServer(storage, "kill");
  await live(storage, ({ disk }) => disk.rename("note", "data/standalone"));

  await expect(countInProgram(storage)).rejects.toMatchObject(REFUSED);
});

test("a node that has other members keeps its folder", async () => {
  await withNodes({}, async ({ leader, node, simulation }) => {
    const name = await leader();

    await node(name).close();

    const files = simulation.host(name).storage.files();
    expect(files.filter((path) => /node\.json|standalone/.test(path))).toHaveLength(1);
  });
});

test("after a power cut at any moment of the takeover, both a program and a server go on", async () => {
  const storage = newStorage();
  const random = createRandom(2);
  await countInServer(storage);
  const images: SimStorage[] = [];
  let left = Infinity;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (operation === "unlink" && path.endsWith("node.json")) left = 20;
    if (left !== Infinity && left-- > 0) images.push(storage.sampleCrashImage(random));
  };
  await live(
    storage,
    async (environment) => (await openEngine(environment, STORE)).close(),
    onCall,
  );

  expect(images).toHaveLength(20);
  for (const image of images) {
    expect([await countInProgram(image.clone()), await countInServer(image)]).toEqual([2, 2]);
  }
});
