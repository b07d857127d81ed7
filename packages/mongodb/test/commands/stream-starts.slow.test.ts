import { MemoryBudget } from "@kvs/env";
import { type Document } from "mongodb";
import { expect, test } from "vitest";
import { type Cluster, NODES, withCluster } from "../sessions/cluster.ts";
import { memoryEnvironment, startGateway } from "../world.ts";

const WATCH = { aggregate: "c", pipeline: [{ $changeStream: {} }], cursor: {} };
const NEAREST = { $readPreference: { mode: "nearest" } };
const insert = (_id: number): Document => ({ insert: "c", documents: [{ _id }] });
const idsOf = (events: Document[]): unknown[] => events.map((event) => event["documentKey"]._id);

async function more(cluster: Cluster, node: string, opened: Document | undefined) {
  const getMore = { getMore: opened!["cursor"].id, collection: "c", maxTimeMS: 500 };
  const answer = (await cluster.ask(node, getMore))!;
  expect(answer).toMatchObject({ ok: 1 });
  return idsOf(answer["cursor"].nextBatch);
}

test("a server's first stream starts from the time of hello, and from that of a write", async () => {
  await using world = await startGateway({ isReplicated: true });
  const db = (await world.connect()).db("app");
  const things = db.collection<{ _id: number }>("c");
  const native = await world.databases.open("app");
  await things.insertOne({ _id: 0 });
  expect(await native.changeRetention()).toMatchObject({ isOn: false }); // the driver has greeted, too

  const hello = await db.command({ hello: 1 });
  await things.insertOne({ _id: 1 });
  const written = await db.command(insert(2));
  await things.insertOne({ _id: 3 });

  const firstFrom = async ({ operationTime }: Document): Promise<unknown> => {
    await using stream = things.watch([], { startAtOperationTime: operationTime });
    return idsOf([await stream.next()])[0];
  };
  expect([await firstFrom(hello), await firstFrom(written)]).toEqual([1, 2]);
  expect(hello["$clusterTime"].clusterTime).toEqual(hello["operationTime"]);
});

test("the first stream has a write that arrives while the log is being turned on", () =>
  withCluster({}, async (cluster) => {
    const node = await cluster.primary();
    await Promise.all([1, 2].map((_id) => cluster.ask(node, insert(_id)))); // two connections

    const opening = cluster.ask(node, WATCH);
    await cluster.sleep(1);
    await cluster.ask(node, insert(3));

    const opened = await opening;
    expect([
      ...idsOf(opened!["cursor"].firstBatch),
      ...(await more(cluster, node, opened)),
    ]).toEqual([3]);
  }));

test("a stream on a new connection overtakes an insert that creates its collection", () =>
  withCluster({ names: ["n1"] }, async (cluster) => {
    const node = await cluster.primary();
    await cluster.ask(node, { ping: 1 });

    const inserting = cluster.ask(node, insert(1));
    await cluster.sleep(12);
    const line = await cluster.connect(node);
    await line!.ask({ hello: 1, $db: "admin" });
    await cluster.sleep(15);
    const opened = await line!.ask({ ...WATCH, $db: "app" });

    await inserting;
    expect(await more(cluster, node, opened)).toEqual([1]);
  }));

test("a secondary has the primary turn the log on, and its stream outlasts an election", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const [secondary, other] = NODES.filter((name) => name !== primary) as [string, string];
    await cluster.ask(primary, insert(0));
    const early = await cluster.ask(secondary, { ...WATCH, ...NEAREST });
    await cluster.ask(primary, insert(1));
    expect(await more(cluster, secondary, early)).toEqual([1]);

    cluster.simulation.network.partition([[primary], [secondary], [other]]);
    expect([await more(cluster, secondary, early), await more(cluster, secondary, early)]).toEqual([
      [],
      [],
    ]);
    const late = await cluster.ask(secondary, { ...WATCH, ...NEAREST });
    cluster.simulation.network.heal();
    await cluster.ask(await cluster.primary(), insert(2));

    expect([await more(cluster, secondary, early), await more(cluster, secondary, late)]).toEqual([
      [2],
      [2],
    ]);
  }));

test("without a leader, a causal read is answered from data that are new enough, or waits within its time", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const [secondary, other] = NODES.filter((name) => name !== primary) as [string, string];
    const write = async (_id: number): Promise<Document> => {
      const answer = await cluster.ask(primary, { ...insert(_id), lsid: cluster.session().lsid });
      return { afterClusterTime: answer!["operationTime"] };
    };
    const count = async (readConcern: Document, maxTimeMS = 0): Promise<unknown> => {
      const answer = await cluster.ask(secondary, {
        count: "c",
        readConcern,
        maxTimeMS,
        ...NEAREST,
      });
      return answer!["codeName"] ?? answer!["n"];
    };
    const first = await write(1);
    await cluster.sleep(500);
    cluster.simulation.network.partition([[secondary], [primary, other]]);
    const second = await write(2);

    expect([await count(first, 200), await count(second, 200)]).toEqual([1, "MaxTimeMSExpired"]);
    const waiting = count(second);
    await cluster.sleep(5000);
    cluster.simulation.network.heal();
    expect(await waiting).toBe(2);
  }));

test("lastWriteDate stays current in an idle cluster, and stands still on a node that is cut off", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const [cutOff, other] = NODES.filter((name) => name !== primary) as [string, string];
    const ageSeconds = async (node: string): Promise<number> => {
      const { localTime, lastWrite } = (await cluster.ask(node, { hello: 1 }))!;
      return (localTime - lastWrite.lastWriteDate) / 1000;
    };
    await cluster.ask(primary, insert(1));
    await cluster.sleep(2000);

    cluster.simulation.network.partition([[cutOff], [primary, other]]);
    await cluster.sleep(20_000);

    expect(Math.max(await ageSeconds(primary), await ageSeconds(other))).toBeLessThan(2);
    expect(await ageSeconds(cutOff)).toBeGreaterThanOrEqual(20);
  }));

test("hello announces the longest message that the server has the memory for", async () => {
  const environment = { ...memoryEnvironment(), memory: new MemoryBudget(10_000_000) };
  await using world = await startGateway({ environment });
  const client = await world.connect();
  const document = { text: "x".repeat(10_000) };
  const write = { namespace: "app.c", name: "insertOne" } as const;

  const { maxMessageSizeBytes } = await client.db().command({ hello: 1 });
  const result = await client.bulkWrite(
    Array.from({ length: 300 }, () => ({ ...write, document: { ...document } })),
  );

  expect([maxMessageSizeBytes, result.insertedCount]).toEqual([2_000_000, 300]);
});
