import { createNodeEnvironment } from "@kvs/node";
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { Transform } from "node:stream";
import { setTimeout as wait } from "node:timers/promises";
import { Server } from "@kvs/server";
import { EngineDatabases } from "@kvs/server/testing";
import { expect, onTestFinished, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { connect } from "../wiring/connect.ts";
import { failureOf } from "./world.ts";

const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

async function startServer(environment = createNodeEnvironment()): Promise<string> {
  const server = await Server.start(environment, {
    databases: new EngineDatabases(environment),
    port: 0,
  });
  onTestFinished(() => server.close());
  return `kvs://127.0.0.1:${server.port}/app`;
}

test("over real sockets: keys, documents, scans, errors", async () => {
  const url = await startServer();
  const db = await connect(url, PATIENCE);

  await Promise.all(Array.from({ length: 3000 }, (_, n) => db.kv.put(n, { n })));
  const values = await Promise.all(Array.from({ length: 3000 }, (_, n) => db.kv.get(n)));
  expect(values).toEqual(Array.from({ length: 3000 }, (_, n) => ({ n })));
  let count = 0;
  for await (const { value } of db.kv.scan()) count += Number((value as { n: number }).n >= 0);
  expect(count).toBe(3000);
  const ids = await db.collection("people").insertMany([{ name: "Ada" }, { name: "Alan" }]);
  expect(await db.collection("people").get(ids[1]!)).toEqual({ _id: ids[1], name: "Alan" });
  expect(await failureOf(db.kv.put(1, 1, { ifVersion: 0 }))).toMatchObject({
    code: "VERSION_MISMATCH",
  });
  await db.close();
});

test("connect passes silent hosts, and closes its sockets to them", async () => {
  const closings: Promise<unknown>[] = [];
  const silent = createServer((socket) => closings.push(once(socket.resume(), "close")));
  await once(silent.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void silent.close());
  // This one accepts the WebSocket, and ignores the HELLO.
  const mute = await createNodeEnvironment().network.listen({
    host: "127.0.0.1",
    port: 0,
    connection: (connection) =>
      void closings.push(
        new Promise((closed) => connection.start({ frame() {}, drained() {}, closed })),
      ),
  });
  onTestFinished(() => mute.close());
  const hosts = `127.0.0.1:${(silent.address() as AddressInfo).port},127.0.0.1:${mute.port}`;

  await using db = await connect((await startServer()).replace("//", `//${hosts},`), PATIENCE);

  expect(await db.kv.get("a")).toBeUndefined();
  expect(await Promise.all(closings)).toHaveLength(2);
});

test("over real sockets: a value of 16 MiB there and back", async () => {
  const db = await connect(await startServer(), PATIENCE);
  const large = new Uint8Array((16 << 20) - 10).fill(7);

  await db.kv.put("large", large);

  expect(Buffer.compare((await db.kv.get<Uint8Array>("large"))!, large)).toBe(0);
  await db.close();
});

test("over real sockets: a value that takes seconds on a slow line is sent once", async () => {
  // Time passes with the line's bytes, so that a busy machine does not look like a line that has stopped.
  let lineMs = 0;
  const environment = createNodeEnvironment();
  environment.clock.monotonicMs = () => lineMs;
  const { port, hostname } = new URL(await startServer(environment));
  const slow = createServer((near) => {
    const far = connectTcp(Number(port), hostname);
    const brake = new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        const delayMs = chunk.length / 250; // 250 kB a second
        void wait(delayMs).then(() => {
          lineMs += delayMs;
          done(null, chunk);
        });
      },
    });
    for (const socket of [near, far]) socket.on("error", () => undefined);
    near.pipe(brake).pipe(far).pipe(near);
  }).listen(0, hostname);
  await once(slow, "listening");
  onTestFinished(() => void slow.close());
  const db = await connectWith(
    environment,
    `kvs://${hostname}:${(slow.address() as AddressInfo).port}/app`,
    PATIENCE,
  );

  await db.kv.put("large", new Uint8Array(1 << 20)); // without numbers it would fail with its connection

  expect(lineMs).toBeLessThan((2 << 20) / 250);
  await db.close();
});

test("over real sockets: no server, and what to do", async () => {
  expect(await failureOf(connect("kvs://127.0.0.1:1/app"))).toMatchObject({
    code: "CONNECTION_FAILED",
    message:
      "CONNECTION_FAILED: no server is listening at 127.0.0.1:1; start one with `npm start`, or check the host and port",
  });
});
