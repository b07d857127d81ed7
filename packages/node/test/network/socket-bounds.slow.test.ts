import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { loopback, socketTo, testedNetwork } from "../loopback.ts";

const GET = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";

test("a socket that says nothing is asked about, and released when it closes", async () => {
  const hosts: string[] = [];
  const released = Promise.withResolvers<void>();
  const { listener } = await loopback({
    admitSocket: (host) => (hosts.push(host) === 1 ? released.resolve : undefined),
  });

  const first = await socketTo(listener.port);
  const second = await socketTo(listener.port);
  await once(second.resume(), "close");
  first.destroy();

  await released.promise;
  expect(hosts).toEqual(["127.0.0.1", "127.0.0.1"]);
  expect(second.bytesRead).toBe(0);
});

test("pings of a client that reads nothing do not fill the memory with answers", async () => {
  const { url, served, accepted } = await loopback();
  const peer = new WebSocket(url);
  onTestFinished(() => peer.terminate());
  await once(peer, "open");
  peer.pause();
  const { connection } = await accepted(0);
  connection.send(new Uint8Array(32 << 20));
  const before = connection.bufferedBytes;

  for (let count = 0; count < 100; count++) peer.ping(new Uint8Array(125));
  peer.send(Uint8Array.of(1));
  await served[0]!.until(({ frames }) => frames.length === 1);

  expect(connection.bufferedBytes).toBeLessThan(before + 125);
  peer.resume();
  await once(peer, "message");
  peer.ping();
  await once(peer, "pong");
  peer.terminate();
});

test("an idle socket outlasts the time of an exchange", async () => {
  const { listener } = await loopback({
    handshakeTimeoutMs: 300,
    idleTimeoutMs: 600_000,
    http: () => ({ status: 200 }),
  });
  const [idle, stalled] = [await socketTo(listener.port), await socketTo(listener.port)];
  idle.write(GET);
  await once(idle, "data");

  // This socket is closed after the time of an exchange, which has begun later than that of the idle one.
  stalled.write("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n");
  await once(stalled.resume(), "close");
  idle.write(GET);

  const [answer] = await Promise.race([once(idle, "data"), once(idle, "close")]);
  expect(String(answer)).toMatch(/^HTTP\/1\.1 200 .*timeout=600/s);
});

test.concurrent.for([
  { what: "sends its headers slowly", first: "GET / HTTP/1.1\r\n", drip: "a: b\r\n" },
  {
    what: "sends its body slowly",
    first: "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n",
    drip: "x",
  },
  { what: "sends empty lines after a request", first: GET, drip: "\r\n" },
  { what: "does not read its answer", first: GET.replace("/", "/long"), drip: "" },
])("a client that $what loses its socket", async ({ first, drip }, context) => {
  const released = Promise.withResolvers<string>();
  const listener = await testedNetwork().listen({
    host: "127.0.0.1",
    port: 0,
    handshakeTimeoutMs: 100,
    admitSocket: () => () => released.resolve("closed"),
    connection: () => undefined,
    http: ({ path }) => ({ status: 200, body: new Uint8Array(path === "/long" ? 16 << 20 : 1) }),
  });
  const socket = connect(listener.port, "127.0.0.1").on("error", () => undefined);
  const dripping = setInterval(() => socket.write(drip), 20);
  context.onTestFinished(async () => {
    clearInterval(dripping);
    socket.destroy();
    await listener.close();
  });

  socket.write(first);

  context.expect(await released.promise).toBe("closed");
});
