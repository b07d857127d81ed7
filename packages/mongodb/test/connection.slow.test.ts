import { type CancelSignal, MemoryBudget } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import { EngineDatabases } from "@kvs/server/testing";
import { type Document } from "bson";
import { expect, test } from "vitest";
import {
  MORE_TO_COME,
  RawClient,
  message,
  metric,
  startWithAccounts,
  until,
} from "./raw-client.ts";
import { type WorldOptions, memoryEnvironment, startGateway } from "./world.ts";

const CLOSED = { closed: true };

function insert(document: Document): Document {
  return { insert: "orders", documents: [document], $db: "shop" };
}

const COUNT = { count: "orders", $db: "shop" };

/** No client counts as slow before `startClock`, however busy the machine is. */
function withMemory(
  limitBytes: number,
): WorldOptions & { readonly memory: MemoryBudget; readonly startClock: () => void } {
  const memory = new MemoryBudget(limitBytes);
  const real = memoryEnvironment();
  let stoppedMs: number | undefined = real.clock.monotonicMs();
  const clock = {
    monotonicMs: () => stoppedMs ?? real.clock.monotonicMs(),
    wallMs: () => real.clock.wallMs(),
    schedule: real.clock.schedule.bind(real.clock),
    defer: real.clock.defer.bind(real.clock),
  };
  const startClock = (): void => void (stoppedMs = undefined);
  return { memory, startClock, environment: { ...real, clock, memory } };
}

/** Databases that open only when the test says so. */
function heldDatabases(): DatabaseProvider & { isAsked: boolean; release: () => void } {
  const inner = new EngineDatabases(memoryEnvironment());
  const { promise, resolve } = Promise.withResolvers<void>();
  return {
    isAsked: false,
    release: resolve,
    async open(name) {
      this.isAsked = true;
      await promise;
      return inner.open(name);
    },
  };
}

test("an HTTP request whose body is a command has no effect", async () => {
  await using world = await startGateway();
  const [page, client] = [await RawClient.silent(world), await RawClient.at(world)];
  const body = Buffer.concat([message({ hello: 1 }), message(insert({}))]);
  const head = `POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n`;

  expect(await page.ask(Buffer.concat([Buffer.from(head), body]))).toEqual(CLOSED);

  expect(await client.ask(COUNT)).toMatchObject({ n: 0 });
  expect(metric(world, "kvs_mongodb_connections_failed_total")).toBe(1);
});

test("a long message ends the connection before a login, and is served after it", async () => {
  await using world = await startWithAccounts();
  const long = { ping: 1, comment: "x".repeat(20_000) };

  expect(await (await RawClient.at(world)).ask(long)).toEqual(CLOSED);
  expect(await (await RawClient.at(world, "root")).ask(long)).toMatchObject({ ok: 1 });
});

test("a stranger that sends ahead while its hello waits loses the connection", async () => {
  await using world = await startWithAccounts();
  const client = await RawClient.at(world);
  const { topologyVersion } = await client.ask({ hello: 1 });
  const waiting = message({ hello: 1, topologyVersion, maxAwaitTimeMS: 60_000 });
  const ahead = Array.from({ length: 1000 }, () => message({ hello: 1 }));

  expect(await client.ask(Buffer.concat([waiting, ...ahead]))).toEqual(CLOSED);
});

test("commands are answered in their order, however their bytes are cut", async () => {
  await using world = await startGateway();
  const client = await RawClient.at(world);
  const bytes = Buffer.concat([message(insert({})), message(COUNT)]);

  client.socket.setNoDelay();
  for (const byte of bytes) {
    await new Promise((resolve) =>
      client.socket.write(Buffer.of(byte), () => setImmediate(resolve)),
    );
  }
  client.socket.write(bytes);

  const answers = [await client.next(), await client.next(), await client.next()];
  expect([...answers, await client.next()].map(({ n }) => n as number)).toEqual([1, 1, 1, 2]);
});

test("when its client goes, a read is cancelled, and writes that want no answer are executed", async () => {
  const databases = heldDatabases();
  const signals: (CancelSignal | undefined)[] = [];
  const authorize = ({ request, context }: Document): boolean => {
    if ((request as Document)["type"] === "count") signals.push((context as Document)["signal"]);
    return true;
  };
  await using world = await startGateway({ server: { databases, authorize } });
  const [reader, writer] = [await RawClient.at(world), await RawClient.at(world)];

  reader.socket.end(message(COUNT));
  writer.socket.end(Buffer.concat([1, 2].map((n) => message(insert({ n }), MORE_TO_COME))));
  await Promise.all([reader.closed, writer.closed]);
  const client = await RawClient.at(world); // by now the server has seen both ends
  databases.release();
  await until(() => metric(world, "kvs_mongodb_connections") === 1);

  expect(signals.map((signal) => signal?.aborted)).toEqual([true]);
  expect(await client.ask(COUNT)).toMatchObject({ n: 2 });
});

test("a closing server answers the command under way, and refuses the next", async () => {
  const databases = heldDatabases();
  await using world = await startGateway({ server: { databases } });
  const [busy, late] = [await RawClient.at(world), await RawClient.at(world)];
  const answer = busy.ask(insert({}));
  await until(() => databases.isAsked);

  const closed = world.server.close();
  const refusal = await late.ask({ ...insert({}), lsid: { id: 1 }, txnNumber: 1n });
  databases.release();
  await closed;

  expect(await answer).toMatchObject({ n: 1, ok: 1 });
  expect(refusal).toMatchObject({
    codeName: "ShutdownInProgress",
    errorLabels: ["RetryableWriteError"],
  });
  expect(await late.next()).toEqual(CLOSED);
});

test("a long message is not read before there is memory for it, and gives that back", async () => {
  const { memory, ...options } = withMemory(4 << 20);
  await using world = await startGateway(options);
  const [first, second] = [await RawClient.at(world), await RawClient.at(world)];
  const bytes = message(insert({ text: "x".repeat(700_000) }));

  first.socket.write(bytes.subarray(0, 100));
  await until(() => memory.usedBytes >= bytes.length);
  const waiting = second.ask(bytes);
  await until(() => memory.waitingCount === 1);

  expect(await first.ask(bytes.subarray(100))).toMatchObject({ n: 1 });
  expect(await waiting).toMatchObject({ n: 1 });
  expect(await first.ask(insert({ text: "x".repeat(1 << 20) }))).toMatchObject({
    codeName: "ExceededMemoryLimit",
  });
  await until(() => memory.usedBytes === 0);
});

test("clients that are silent, stop within a message or do not read lose connection and memory", async () => {
  const { memory, startClock, ...options } = withMemory(256 << 20);
  const limits = { handshakeTimeoutMs: 1000, frameTimeoutMs: 300, slowReaderMs: 300 };
  await using world = await startGateway({ ...options, server: { limits } });
  const [idle, halting] = [await RawClient.at(world), await RawClient.at(world)];
  const deaf = await RawClient.at(world);
  await RawClient.silent(world);
  await idle.ask(insert({ text: "x".repeat(2 << 20) }));

  startClock();
  halting.socket.write(message(insert({ text: "x".repeat(1 << 20) })).subarray(0, 1000));
  deaf.socket.pause();
  for (let n = 0; n < 50; n++) deaf.socket.write(message({ find: "orders", $db: "shop" }));
  await until(() => metric(world, "kvs_mongodb_connections") === 1 && memory.usedBytes === 0);

  expect(metric(world, "kvs_mongodb_connections_failed_total")).toBe(3);
  expect(await idle.ask(COUNT)).toMatchObject({ n: 1 });
  deaf.socket.destroy();
});

test("at a full port the oldest stranger makes room, and those who have logged in do not", async () => {
  await using world = await startWithAccounts({ server: { limits: { connectionsMax: 2 } } });
  const [user, stranger] = [await RawClient.at(world, "root"), await RawClient.at(world)];

  const next = await RawClient.at(world, "root");
  await stranger.closed;
  await until(() => metric(world, "kvs_mongodb_connections") === 2);

  expect(await (await RawClient.silent(world)).ask({ hello: 1 })).toEqual(CLOSED);
  for (const each of [user, next]) expect(await each.ask(COUNT)).toMatchObject({ ok: 1 });
});

test("the lists of networks hold for the gateway's port", async () => {
  await using world = await startGateway({ server: { networks: { deny: ["127.0.0.0/8"] } } });

  expect(await (await RawClient.silent(world)).ask({ hello: 1 })).toEqual(CLOSED);

  expect(metric(world, 'kvs_sockets_refused_total{reason="denied"}')).toBe(1);
});

test("an account's limits hold: a command waits for its rate, and a connection too many is refused", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["write"], { limits: { requestsPerSecond: 2, connections: 1 } });
  await world.addUser("bob", ["write"], { limits: { bytesPerSecond: 1000 } });
  const auth = { username: "ada", password: "correct horse" };
  const orders = (await world.connect({ auth, maxPoolSize: 1 })).db("shop").collection("orders");
  const bob = await RawClient.at(world, "bob");

  while (metric(world, "kvs_rate_delayed_total") === 0) await orders.findOne();
  await bob.ask(insert({ text: "x".repeat(1_000_000) }));

  expect(await (await RawClient.at(world)).logIn("ada")).toMatchObject({ code: 462 });
  expect(await bob.ask(COUNT)).toMatchObject({ code: 462 });
});

test("a driver compresses with a method that both sides have", async () => {
  await using world = await startGateway();
  const client = await world.connect({ compressors: ["zlib"] });
  const orders = client.db("shop").collection("orders");
  const raw = await RawClient.at(world);
  const text = "x".repeat(100_000);

  await orders.insertOne({ text });
  const hello = await raw.ask({ hello: 1, compression: ["brotli", "zlib"] });

  expect(await orders.findOne()).toMatchObject({ text });
  expect(hello["compression"]).toEqual(["zlib"]);
});
