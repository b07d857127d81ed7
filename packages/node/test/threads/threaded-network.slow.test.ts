import {
  type ByteStream,
  type Connection,
  SEND_BUFFER_BYTES,
  type TraceFields,
  noTrace,
} from "@kvs/env/internal";
import { type NetworkTlsSubject, networkConformance } from "@kvs/sim";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { NodeClock } from "../../src/node-clock.ts";
import { startWorker } from "../../src/threads/start-worker.ts";
import { ThreadedNetwork } from "../../src/threads/threaded-network.ts";
import { WsNetwork } from "../../src/network/ws-network.ts";
import { hasOpenssl, makeTlsSubject } from "../certificates.ts";
import {
  type Loopback,
  Recorder,
  connectTo,
  frameOf,
  loopback,
  numberOf,
  sharedTrace,
  useNetwork,
} from "../loopback.ts";

const MIB = 1 << 20;
const ADDRESS = { host: "127.0.0.1", port: 0 };
/** The tests of the network without a thread. They run here once more, in turns. */
const OTHER_FILES = [
  "network/ws-connection.slow",
  "network/ws-network.slow",
  "network/stream-listener.slow",
  "tls/tls.slow",
  "network/http-service.slow",
  "network/request-bodies.slow",
  "network/socket-bounds.slow",
  "network/port-sockets.slow",
];

let worker: Worker;
const network = new ThreadedNetwork(
  sharedTrace,
  (data) => (worker = startWorker("network-worker", data)),
);
useNetwork(network);
afterAll(() => worker.terminate());

describe("conformance", () => {
  let tls: NetworkTlsSubject | undefined;
  beforeAll(() => void (tls = makeTlsSubject()));

  for (const { name, needsTls, run } of networkConformance()) {
    (needsTls === true ? test.runIf(hasOpenssl) : test)(name, () => {
      const sides = { server: network, client: new WsNetwork(noTrace) };
      return run({ ...sides, clock: new NodeClock(), host: ADDRESS.host, ...(tls && { tls }) });
    });
  }
});

for (const name of OTHER_FILES) {
  describe(name, async () => void (await import(`../${name}.test.ts?threaded`)));
}

/** Opens a connection that the server does not read, and sends it so many frames. */
async function flood(server: Loopback, count: number, frameBytes: number): Promise<Recorder> {
  const client = await connectTo(server);
  const served = server.served.at(-1)!;
  served.connection.pause();
  for (let at = 0; at < count; at++) client.connection.send(frameOf(at, frameBytes));
  return served;
}

const receivedBy = (served: readonly Recorder[]): number =>
  served.reduce((sum, { connection }) => sum + connection.receivedBytes!, 0);

test.each([
  { what: "bytes", count: 100, frameBytes: 40_000, fromBytes: 0.9 * MIB, toBytes: 1.3 * MIB },
  { what: "frames", count: 10_000, frameBytes: 40, fromBytes: 150_000, toBytes: 400_000 },
])("of a flood that is not delivered, few $what are read", async (sizes) => {
  const served = await flood(await loopback(), sizes.count, sizes.frameBytes);

  await expect.poll(() => receivedBy([served])).toBeGreaterThan(sizes.fromBytes);
  await sleep(120);
  expect(receivedBy([served])).toBeLessThan(sizes.toBytes);

  served.connection.resume();
  await served.until(({ frames }) => frames.length === sizes.count);
  expect(served.frames.every((frame, at) => numberOf(frame) === at)).toBe(true);
  expect(served.frames[0]!.buffer.byteLength).toBe(sizes.frameBytes); // it has not kept its neighbours
});

test("floods share a bound, slow down nobody else for good, and give back what they held", async () => {
  const server = await loopback();
  const floods: Recorder[] = [];
  for (let at = 0; at < 16; at++) floods.push(await flood(server, 30, 40_000));
  await expect.poll(() => receivedBy(floods)).toBeGreaterThan(7.5 * MIB);

  const other = await flood(server, 100, 40_000);
  other.connection.resume();
  await other.until(({ frames }) => frames.length === 100);
  expect(receivedBy(floods)).toBeLessThan(14 * MIB);

  for (const { connection } of floods) connection.close("discard");
  await Promise.all(floods.map((each) => each.closed()));
  const later = await flood(server, 30, 40_000);
  await expect.poll(() => receivedBy([later])).toBeGreaterThan(0.9 * MIB);
});

test("a connection counts against the limit while its frames wait, though its socket is gone", async () => {
  const released = Promise.withResolvers<void>();
  const server = await loopback({ connectionsMax: 1, admitSocket: () => released.resolve });
  const client = await connectTo(server);
  server.served[0]!.connection.pause();
  client.connection.send(frameOf(1));
  client.connection.close();
  await released.promise;

  const refused = network.connect(server.url).then((each) => new Recorder(each).closed());

  await refused.catch(() => undefined); // status 503, if the thread has not let go of the first yet
  expect(server.served).toHaveLength(1);
  server.served[0]!.connection.resume();
  expect(await server.served[0]!.closed()).toBe("remote");
  expect(server.served[0]!.frames).toHaveLength(1);
});

test("the part of a frame that has come is counted", async () => {
  const server = await loopback();
  const socket = connect(server.listener.port, ADDRESS.host);
  onTestFinished(() => void socket.destroy());
  const bytes =
    "GET / HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
    `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${"A".repeat(22)}==\r\n\r\n`;
  socket.write(bytes);
  const { connection } = await server.accepted(0);

  socket.write(Uint8Array.of(0x82, 0x80 | 100, 0, 0, 0, 0, 1));

  await expect.poll(() => connection.receivedBytes).toBe(bytes.length + 7);
});

test("a sender is stopped while its peer does not read, and goes on when it does", async () => {
  const server = await loopback();
  const client = await connectTo(server);
  const served = server.served[0]!;
  const frame = frameOf(7, 400_000).subarray(0, 300_000);
  client.connection.pause();

  let sent = 0;
  // Until the system's buffers are full, the thread takes the bytes and the sender may go on.
  for (let count = -1; count < served.drainedCount; await sleep(20)) {
    count = served.drainedCount;
    do sent++;
    while (served.connection.send(frame));
  }
  expect(served.connection.bufferedBytes).toBeGreaterThan(SEND_BUFFER_BYTES);
  const { drainedCount } = served;
  client.connection.resume();

  await served.until((each) => each.drainedCount > drainedCount);
  await client.until(({ frames }) => frames.length === sent);
  expect(client.frames.every((each) => each.length === 300_000 && numberOf(each) === 7)).toBe(true);
  await expect.poll(() => served.connection.bufferedBytes).toBe(0);
});

test("what was written counts as written by the time the peer's next bytes come", async () => {
  const buffered: number[] = [];
  const stream = (each: ByteStream): void => {
    const data = (): void => void (buffered.push(each.bufferedBytes), each.write(Uint8Array.of(1)));
    each.start({ data, closed: () => undefined });
  };
  const listener = await network.listenStreams({ ...ADDRESS, stream });
  onTestFinished(() => listener.close());
  const socket = connect(listener.port, ADDRESS.host);

  for (let count = 0; count < 4; count++) {
    socket.write("?");
    await once(socket, "data");
  }

  expect(buffered).toEqual([0, 0, 0, 0]);
  socket.destroy();
});

test("a stream whose peer does not read overflows", async () => {
  const closed = Promise.withResolvers<string>();
  const stream = (each: ByteStream): void => {
    each.start({ data: () => undefined, closed: closed.resolve });
    each.write(new Uint8Array(MIB));
    each.write(new Uint8Array(80 * MIB));
  };
  const listener = await network.listenStreams({ ...ADDRESS, stream });
  onTestFinished(() => listener.close());

  const socket = connect(listener.port, ADDRESS.host).on("error", () => undefined);
  onTestFinished(() => void socket.destroy());

  expect(await closed.promise).toBe("overflow");
});

test.each([
  ["cannot be made", (): Worker => new Worker("no path")],
  ["ends while it loads", (): Worker => new Worker("throw new Error('no path')", { eval: true })],
])("if the thread %s, this one listens and says so", async (_, start) => {
  const events: (TraceFields | undefined)[] = [];
  const trace = { ...noTrace, event: (...event: unknown[]) => void events.push(event[3] as never) };
  const failed = new ThreadedNetwork(trace, start);
  const connection = (_connection: Connection): void => undefined;

  const listener = await failed.listen({ ...ADDRESS, connection, http: () => ({ status: 204 }) });
  onTestFinished(() => listener.close());

  expect(
    (await failed.request(`http://127.0.0.1:${listener.port}/`, { timeoutMs: 60_000 })).status,
  ).toBe(204);
  expect(events).toEqual([{ error: expect.stringContaining("no path") }]);
});

test("a process ends once its listeners are closed, and with an error if the thread ends before", async () => {
  const program = `import { startWorker } from "${new URL("../../src/threads/start-worker.ts", import.meta.url).href}";
    import { ThreadedNetwork } from "${new URL("../../src/threads/threaded-network.ts", import.meta.url).href}";
    let worker;
    const network = new ThreadedNetwork({}, (data) => (worker = startWorker("network-worker", data)));
    const listen = () => network.listenStreams({ host: "127.0.0.1", port: 0, stream() {} });
    await (await listen()).close();
    process.once("beforeExit", async () => {
      await listen();
      console.log("it listens again");
      await worker.terminate();
    });`;

  const ended = promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);

  await expect(ended).rejects.toMatchObject({
    code: 1,
    stdout: "it listens again\n",
    stderr: expect.stringContaining("the network thread exited: exit code 1"),
  });
});
