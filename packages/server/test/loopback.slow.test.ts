import { encodeDocument } from "@kvs/codec";
import { type Connection, type Environment, SEND_BUFFER_BYTES } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { RequestCode } from "@kvs/protocol";
import { once } from "node:events";
import { connect } from "node:net";
import { expect, test } from "vitest";
import { Server } from "../src/server/server.ts";
import { EngineDatabases } from "../src/testing/engine-databases.ts";
import { Peer } from "./peer.ts";
import { keyOf } from "./world.ts";

test("over real sockets: a frame is answered, garbage ends its connection, closing ends all", async () => {
  const environment = createNodeEnvironment();
  const databases = new EngineDatabases(environment);
  const server = await Server.start(environment, { databases, port: 0 });
  const url = `ws://127.0.0.1:${server.port}/v1`;
  const [good, evil] = await Promise.all([Peer.at(environment, url), Peer.at(environment, url)]);

  expect(await good.fields(RequestCode.GET, keyOf("a"))).toEqual([null, 0, null]);
  evil.connection.send(new Uint8Array([0xc1]));
  expect(await evil.ending()).toBe("PROTOCOL_MALFORMED");
  expect(await good.fields(RequestCode.PING)).toEqual([]);
  await server.close();
  expect(await good.ending()).toBe("SHUTTING_DOWN");
});

test("over real sockets: many frames at once wait for one another", async () => {
  const environment = createNodeEnvironment();
  const databases = new EngineDatabases(environment, { commitMs: 1 });
  const limits = { connectionRequestsMax: 3 };
  const server = await Server.start(environment, { databases, port: 0, limits });
  const client = await Peer.at(environment, `ws://127.0.0.1:${server.port}/v1`);
  const value = encodeDocument(new Uint8Array(3000));

  for (let id = 1001; id <= 1300; id++) {
    client.send([id, RequestCode.PUT, 60_000, keyOf(String(id)), value]);
  }
  for (let id = 1001; id <= 1300; id++) expect((await client.answerTo(id))[1]).toBe(0);

  expect(databases.storage.commitCount).toBe(300);
  await server.close();
});

test("over real sockets: a client that goes while its frames wait is not taken for a slow reader", async () => {
  const environment = createNodeEnvironment();
  const databases = new EngineDatabases(environment, { commitMs: 2 });
  const limits = { connectionRequestsMax: 1, slowReaderMs: 3_600_000 };
  await using server = await Server.start(environment, { databases, port: 0, limits });
  const client = await Peer.at(environment, `ws://127.0.0.1:${server.port}/v1`);
  for (let id = 1001; id <= 1100; id++) {
    client.send([id, RequestCode.PUT, 60_000, keyOf("a"), encodeDocument(id)]);
  }
  await client.answerTo(1001);

  client.connection.close("discard");

  await expect.poll(() => server.connectionCount).toBe(0);
});

test("over real sockets: a slow reader that goes is not waited for", async () => {
  const environment = createNodeEnvironment();
  const { network } = environment;
  const listen = network.listen.bind(network);
  let accepted: Connection | undefined;
  network.listen = (options) =>
    listen({ ...options, connection: (each) => options.connection((accepted = each)) });
  const databases = new EngineDatabases(environment);
  const limits = { connectionRequestsMax: 1, slowReaderMs: 3_600_000 };
  await using server = await Server.start(environment, { databases, port: 0, limits });
  const client = await Peer.at(environment, `ws://127.0.0.1:${server.port}/v1`);
  await client.fields(RequestCode.PUT, keyOf("a"), encodeDocument(new Uint8Array(2 << 20)));
  client.connection.pause();
  for (let id = 1001; id <= 1100; id++) client.send([id, RequestCode.GET, 60_000, keyOf("a")]);
  await expect.poll(() => accepted!.bufferedBytes).toBeGreaterThan(SEND_BUFFER_BYTES);

  client.connection.close("discard");

  await expect.poll(() => server.connectionCount).toBe(0);
});

/** Its listeners wait minutes for an upgrade, so that a short `handshakeTimeoutMs` holds only for the hello. */
function patientWithUpgrades(): Environment {
  const real = createNodeEnvironment();
  const network: Environment["network"] = {
    listen: (options) => real.network.listen({ ...options, handshakeTimeoutMs: 300_000 }),
    connect: (url, options) => real.network.connect(url, options),
    request: (url, options) => real.network.request(url, options),
  };
  return { ...real, network };
}

test("over real sockets: who sends a byte now and then is hung up on", async () => {
  const environment = patientWithUpgrades();
  const databases = new EngineDatabases(environment);
  const limits = { handshakeTimeoutMs: 300, endingGraceMs: 300 };
  const server = await Server.start(environment, { databases, port: 0, limits });
  const key = "dGhlIHNhbXBsZSBub25jZQ==";
  const socket = connect(server.port, "127.0.0.1", () => {
    socket.write(
      `GET /v1 HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
        `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${key}\r\n\r\n`,
    );
  });
  // A masked message of 60,000 bytes, of which one follows the other.
  const dripping = [0x82, 0xfe, 0xea, 0x60, 0, 0, 0, 0];
  const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
  socket.on("error", () => undefined);
  await once(socket, "data"); // an earlier byte could overtake the request
  socket.resume();

  const drip = setInterval(() => socket.write(new Uint8Array([dripping.shift() ?? 0x90])), 20);
  await closed;
  clearInterval(drip);

  expect(server.metrics()).toContain("kvs_connections_failed_total 1\n");
  expect(server.metrics()).toContain("kvs_frames_received_total 0\n");
  await server.close();
});

test.concurrent("over real sockets: who asks for nothing, or for half of something, is hung up on, and counted", async () => {
  const environment = createNodeEnvironment();
  const databases = new EngineDatabases(environment);
  const limits = { handshakeTimeoutMs: 200 };
  await using server = await Server.start(environment, { databases, port: 0, limits });

  const closings = ["", "GET /health HTTP/1.1\r\nHo"].map((text) => {
    const socket = connect(server.port, "127.0.0.1", () => socket.write(text));
    socket.on("error", () => undefined);
    socket.resume();
    return new Promise<void>((resolve) => socket.once("close", () => resolve()));
  });
  await Promise.all(closings);

  expect(server.metrics()).toContain("kvs_connections_silent_total 2\n");
});

test.concurrent("over real sockets: who says no hello is hung up on, and counted", async () => {
  const environment = patientWithUpgrades();
  const databases = new EngineDatabases(environment);
  const limits = { handshakeTimeoutMs: 200 };
  await using server = await Server.start(environment, { databases, port: 0, limits });

  const mute = await Peer.at(environment, `ws://127.0.0.1:${server.port}/v1`, { hello: false });

  expect(await mute.ending()).toBe("DEADLINE_EXCEEDED");
  expect(server.metrics()).toContain("kvs_connections_silent_total 1\n");
});
