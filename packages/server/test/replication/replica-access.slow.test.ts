import { encodeKey } from "@kvs/codec";
import { type HostedDatabase } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { ReplicaAccess } from "../../src/replication/replica-access.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];

/** Returns a follower that has applied the key "a" and a document of the collection "c". */
async function followerWithData({ app, leader, until }: ClusterWorld): Promise<string> {
  const first = await leader();
  const follower = NAMES.find((name) => name !== first)!;
  const [database, there] = [await app(first), await app(follower)];
  await database.collection("c").insert({ _id: "1" });
  const { version } = await database.kv.put("a", 1);
  await until(() => there.replica!.version >= version);
  return follower;
}

function cutOff({ simulation }: ClusterWorld, cut: string): void {
  simulation.network.partition([[cut], NAMES.filter((name) => name !== cut)]);
}

async function readBounded(database: HostedDatabase, maxStalenessMs: number): Promise<unknown> {
  return database.replica!.relaxed({ maxStalenessMs, minVersion: 0 }).getRaw(encodeKey("a"));
}

test("a follower that nobody has read from knows how old its data are when it is cut off", async () => {
  await withNodes({}, async (world) => {
    const follower = await followerWithData(world);
    const database = await world.app(follower);
    await world.sleep(3000);

    cutOff(world, follower);
    await world.sleep(100);

    expect(await readBounded(database, 1500)).toBeDefined();
    await expect(readBounded(database, 50)).rejects.toMatchObject({ code: "NOT_LEADER" });
  });
});

test("a follower that is cut off counts and finds its own documents, also where leaders read by lease", async () => {
  await withNodes({ timing: { lease: { tickMs: 10, driftBound: 0.1 } } }, async (world) => {
    const follower = await followerWithData(world);
    const documents = (await world.app(follower)).collection("c");

    cutOff(world, follower);

    expect(await documents.count({}, { consistency: "local" })).toBe(1);
    expect(await documents.find({}, { consistency: "local" }).toArray()).toHaveLength(1);
  });
});

test("a follower that shuts down sends waiting and later reads to other nodes", async () => {
  await withNodes({}, async (world) => {
    const follower = await followerWithData(world);
    const { kv } = await world.app(follower);
    const refused = { reason: { code: "NOT_LEADER" } };
    const waiting = Promise.allSettled([kv.get("a")]);

    await world.node(follower).handOver();

    expect(await waiting).toMatchObject([refused]);
    expect(await Promise.allSettled([kv.get("a")])).toMatchObject([refused]);
  });
});

test("a write without effect is not answered if its node has ceased to lead while it was evaluated", async () => {
  await withNodes({}, async (world) => {
    const follower = await followerWithData(world);
    const first = await world.leader();
    const { kv } = await world.app(first);
    const slowDisk = Promise.withResolvers<void>();
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
    const { write } = ReplicaAccess.prototype;
    const spy = vi.spyOn(ReplicaAccess.prototype, "write");
    spy.mockImplementation(function (this: ReplicaAccess, body, ...rest) {
      return write.call(this, () => body().finally(() => slowDisk.promise), ...rest);
    });
    const answers = Promise.allSettled([kv.delete("b"), kv.put("a", 2, { ifVersion: 0 })]);
    await world.sleep(10);
    spy.mockRestore();

    await world.node(first).transferLeadership(follower);
    await world.leader(first);
    slowDisk.resolve();

    const refused = { reason: { code: "NOT_LEADER", outcome: "none" } };
    expect(await answers).toMatchObject([refused, refused]);
  });
});

test("a node alone reads without asking Raft", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, leader, node }) => {
    const { kv } = await app(await leader());
    const readIndex = vi.spyOn(node("n1").raft, "readIndex");

    await kv.get("a");

    expect(readIndex).not.toHaveBeenCalled();
  });
});

test("a leader answers a read whose confirmation takes longer than a follower may wait", async () => {
  await withNodes({}, async ({ app, leader, node, sleep }) => {
    const first = await leader();
    const { kv } = await app(first);
    await kv.put("a", 1);
    const { raft } = node(first);
    const readIndex = raft.readIndex.bind(raft);
    raft.readIndex = () => sleep(2500).then(readIndex);

    expect(await kv.get("a")).toBe(1);
  });
});

test("a write does not overtake the insert that makes a dropped collection again", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, leader }) => {
    const documents = (await app(await leader())).collection("c");
    await documents.insert({});
    await documents.drop();
    expect(await documents.count()).toBe(0);

    const answers = await Promise.all([documents.insert({ _id: "a" }), documents.delete("a")]);

    expect(answers).toEqual(["a", true]);
  });
});

test("a follower that was closed no longer asks the leader how old its data are", async () => {
  await withNodes({}, async (world) => {
    const follower = world.node(await followerWithData(world));
    await follower.close();
    using readIndex = vi.spyOn(follower.raft, "readIndex");

    await world.sleep(5000);

    expect(readIndex).not.toHaveBeenCalled();
  });
});
