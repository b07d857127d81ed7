import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { type Clock, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type RunningServer, loadConfig, runServer } from "@kvs/server-app";
import { freePorts } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { expect, onTestFinished, test } from "vitest";

/** More than two batches of either client. */
const DOCUMENTS = 1100;

/** Its timers are real, but no deadline passes while it is held, so that a drain outlasts any stall of the machine. */
function holdable(clock: Clock, hold: { sinceMs?: number | undefined }): Clock {
  const monotonicMs = (): number => hold.sinceMs ?? clock.monotonicMs();
  return new Proxy(clock, {
    get: (_, name) => {
      const member: unknown = name === "monotonicMs" ? monotonicMs : Reflect.get(clock, name);
      return typeof member === "function" ? (member.bind(clock) as unknown) : member;
    },
  });
}

async function start(
  more: object,
  clockOf = (clock: Clock): Clock => clock,
): Promise<RunningServer> {
  const [port] = await freePorts(1);
  const flags = { port, mongodbPort: 0, memory: "4MB", walSegmentSize: "1MB", ...more };
  const real = createNodeEnvironment();
  const environment = { ...real, clock: clockOf(real.clock), disk: new MemoryDisk() };
  return runServer(environment, loadConfig({ variables: {}, flags }));
}

async function openCursors(server: RunningServer): Promise<number | undefined> {
  const family = (await server.collectMetrics()).find(({ name }) => name === "kvs_cursors");
  return (family!.series[0] as { value: number }).value;
}

async function countRest(cursor: AsyncIterator<unknown>): Promise<number> {
  let count = 0;
  while ((await cursor.next()).done !== true) count++;
  return count;
}

test("clients of both protocols find a new replica, and finish their cursors while it drains", async () => {
  const primary = await start({ mongodbReplicaSet: "kvs" });
  const native = await connect(`kvs://127.0.0.1:${primary.port}/default?zone=b`, {
    consistency: "local",
  });
  const driver = new MongoClient(`mongodb://127.0.0.1:${primary.mongodbPort}/default`, {
    readPreference: "secondaryPreferred",
  });
  onTestFinished(async () => {
    await Promise.all([native.close(), driver.close()]);
    await primary.close();
  });
  const kinds = new Map<string, string>();
  driver.on("serverDescriptionChanged", ({ address, newDescription }) =>
    kinds.set(address, newDescription.type),
  );
  const [items, driverItems] = [native.collection("items"), driver.db().collection("items")];
  await items.insertMany(Array.from({ length: DOCUMENTS }, (_, n) => ({ n })));
  const load = { isOver: false, errors: [] as unknown[] };
  const reading = [() => items.findOne({ n: 0 }), () => driverItems.findOne({ n: 0 })].map(
    async (read) => {
      while (!load.isOver)
        await read().then(
          () => sleep(10),
          (error: unknown) => load.errors.push(error),
        );
    },
  );

  const { token: joinToken } = await native.cluster().addNode();
  const joining = {
    nodeId: "r1",
    readReplica: true,
    zone: "b",
    join: `127.0.0.1:${primary.port}`,
    joinToken,
  };
  const hold: { sinceMs?: number | undefined } = {};
  let clock!: Clock;
  const replica = await start(
    { ...joining, mongodbReplicaSet: "kvs" },
    (real) => (clock = holdable(real, hold)),
  );
  const kind = (): string | undefined => kinds.get(`127.0.0.1:${replica.mongodbPort}`);
  await expect.poll(kind).toBe("RSSecondary");
  const cursor = driverItems.find({}, { batchSize: 500, readPreference: "secondary" });
  const ofDriver = cursor[Symbol.asyncIterator]();
  await ofDriver.next();
  let ofNative: AsyncIterator<unknown> | undefined;
  const openNative = async (): Promise<unknown> => {
    await ofNative?.return?.();
    ofNative = items.find({})[Symbol.asyncIterator]();
    await ofNative.next();
    return openCursors(replica);
  };
  await expect.poll(openNative).toBe(1);

  hold.sinceMs = clock.monotonicMs();
  const closed = replica.close();
  await expect.poll(kind).toBe("RSOther");
  await sleep(1500); // a replica that did not wait for cursors would be unlisted by now
  expect(await countRest(ofDriver)).toBe(DOCUMENTS - 1);
  await expect
    .poll(async () => (await native.cluster().getClusterStatus()).replicas)
    .toBeUndefined();
  expect(await countRest(ofNative!)).toBe(DOCUMENTS - 1);
  hold.sinceMs = undefined;
  await closed;
  load.isOver = true;
  await Promise.all(reading);

  expect(load.errors).toEqual([]);
});
