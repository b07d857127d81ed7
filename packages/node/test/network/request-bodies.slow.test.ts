import { HTTP_BODY_MAX_BYTES, type HttpHandler, noTrace } from "@kvs/env/internal";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { type Socket } from "node:net";
import { text as readText } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { WsNetwork } from "../../src/network/ws-network.ts";
import { loopback, socketTo, socketsTo } from "../loopback.ts";

const HEAD = "POST / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n";

/** Allows bodies of 100,000 bytes at `/`, and answers with the length of what it gets. */
const handler: HttpHandler = ({ path, body, unreadBody }) => {
  if (unreadBody?.type !== "arriving")
    return { status: 200, body: Buffer.from(JSON.stringify(unreadBody ?? body.length)) };
  if (path !== "/") return { status: 401 };
  return { status: 100, bodyAllowance: { owner: undefined, bytesMax: 100_000 } };
};

test("the handler decides about a long body before it is read, and words its refusal", async () => {
  const { network, listener } = await loopback({ http: handler, asksAboutBodies: true });
  const post = async (path: string, length: number): Promise<string> => {
    const options = { method: "POST", body: new Uint8Array(length), timeoutMs: 120_000 };
    const { status, body } = await network.request(
      `http://127.0.0.1:${listener.port}${path}`,
      options,
    );
    return `${status} ${Buffer.from(body ?? []).toString()}`;
  };

  expect([await post("/other", 65_536), await post("/other", 65_537)]).toEqual([
    "200 65536",
    "401 ",
  ]);
  expect([await post("/", 100_000), await post("/", 900_000)]).toEqual([
    "200 100000",
    '200 {"type":"too-long","length":900000}',
  ]);
});

test("a long body that comes in chunks of one byte arrives as it was sent", async () => {
  const { listener } = await loopback({ http: ({ body }) => ({ status: 200, body }) });
  const text = Array.from({ length: 14_000 }, (_, at) => at).join();
  const socket = await socketTo(listener.port);

  socket.write(
    `${HEAD}Transfer-Encoding: chunked\r\n\r\n${text.replaceAll(/./g, "1\r\n$&\r\n")}0\r\n\r\n`,
  );

  expect((await readText(socket)).split("\r\n\r\n")[1]).toBe(text);
});

test("short bodies that never end take no place of a request, and the oldest makes room", async () => {
  const { listener } = await loopback({ http: handler, handshakeTimeoutMs: 600_000 });
  const unfinished = `${HEAD}Content-Length: 2\r\n\r\nx`;

  const sockets = await socketsTo(listener.port, 1030, unfinished);
  const quiet = await socketTo(listener.port);
  quiet.write(`${unfinished}y`);

  expect(await readText(quiet)).toMatch(/^HTTP\/1\.1 200 .*2$/s);
  expect(await readText(sockets[0]!)).toMatch(/^HTTP\/1\.1 503 /);
  sockets.at(-1)!.write("y");
  expect(await readText(sockets.at(-1)!)).toMatch(/^HTTP\/1\.1 200 /);
});

test("short bodies may use the memory of long ones until those need it", async () => {
  const { listener } = await loopback({ http: handler, handshakeTimeoutMs: 600_000 });
  const allButOne = (length: number): string =>
    `${HEAD}Content-Length: ${length}\r\n\r\n${"x".repeat(length - 1)}`;
  const [first, second] = await socketsTo(listener.port, 320, allButOne(60_000));

  first!.write("y");
  expect(await readText(first!)).toMatch(/^HTTP\/1\.1 200 .*60000$/s);

  await socketsTo(listener.port, 4, allButOne(HTTP_BODY_MAX_BYTES));
  expect(await readText(second!)).toMatch(/^HTTP\/1\.1 503 /);
});

/** Sends 32 bodies of 4 MiB at once. @returns The most that one turn has read of them, and the statuses of the answers. */
async function afterBurst(http: HttpHandler, path: string) {
  // The sockets of the network thread cannot be watched from here.
  const listener = await new WsNetwork(noTrace).listen({
    host: "127.0.0.1",
    port: 0,
    connection: () => undefined,
    http,
    asksAboutBodies: true,
    handshakeTimeoutMs: 600_000,
  });
  onTestFinished(() => listener.close());
  const accepted: Socket[] = [];
  const note = (event: unknown): void => void accepted.push((event as { socket: Socket }).socket);
  subscribe("net.server.socket", note);
  onTestFinished(() => void unsubscribe("net.server.socket", note));
  const body = Buffer.alloc(4 << 20);
  const head = `${HEAD.replace("/", path)}Content-Length: ${body.length}\r\n\r\n`;
  const senders = await socketsTo(listener.port, 32, head);
  let [readBytes, turnBytesMax] = [0, 0];

  const answers = Promise.all(senders.map((socket) => (socket.write(body), readText(socket))));
  while (readBytes < senders.length * body.length) {
    await nextTurn();
    const bytes = accepted.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
    [readBytes, turnBytesMax] = [bytes, Math.max(turnBytesMax, bytes - readBytes)];
  }

  const statuses = new Set((await answers).map((answer) => answer.slice(9, 12)));
  return { turnMb: turnBytesMax >> 20, statuses };
}

test("refused bodies are read a few megabytes in a turn, however many they are, and each sender hears its answer", async () => {
  const { turnMb, statuses } = await afterBurst(handler, "/other");

  expect(turnMb).toBeLessThan(16);
  expect(statuses).toEqual(new Set(["401"]));
});

test("allowed bodies are read a few megabytes in a turn too", async () => {
  const bodyAllowance = { owner: undefined, bytesMax: HTTP_BODY_MAX_BYTES };
  const allowing: HttpHandler = ({ unreadBody }) =>
    unreadBody?.type === "arriving" ? { status: 100, bodyAllowance } : { status: 200 };

  const { turnMb, statuses } = await afterBurst(allowing, "/");

  expect(turnMb).toBeLessThan(16);
  expect(statuses).toEqual(new Set(["200"]));
});
