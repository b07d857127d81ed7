import { once } from "node:events";
import { type AddressInfo, type Server, type Socket, connect, createServer } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LOOPBACK } from "../src/cluster/delaying-proxy.ts";
import { Wires } from "../src/cluster/wires.ts";

let wires: Wires;
/** A node that sends back whatever it is sent. */
let echo: Server;
const sockets: Socket[] = [];

beforeEach(async () => {
  wires = await Wires.open(["client", "n1"], ["n1"]);
  echo = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.pipe(socket);
  });
  echo.listen(0, LOOPBACK);
  await once(echo, "listening");
  wires.lead("n1", (echo.address() as AddressInfo).port);
});

afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
  wires.close();
  echo.close();
});

function dial(): Socket {
  const port = wires.detoursOf("client")[Wires.addressOf("n1")]!;
  const socket = connect(port, LOOPBACK).setEncoding("utf8");
  sockets.push(socket);
  return socket;
}

async function hear(socket: Socket, length: number): Promise<string> {
  let heard = "";
  while (heard.length < length) heard += (await once(socket, "data"))[0];
  return heard;
}

test("what is sent arrives whole and in its order, and so does the end", async () => {
  const socket = dial();
  const sent = "0123456789".repeat(100_000);

  socket.end(sent);

  expect(await hear(socket, sent.length)).toBe(sent);
  await once(socket, "end");
});

test.each([
  ["client", "n1"],
  ["n1", "client"],
])("what %s sends to %s while it is silent arrives when it is open again", async (from, to) => {
  const socket = dial();
  socket.write("a");
  expect(await hear(socket, 1)).toBe("a");
  let heard = "";
  socket.on("data", (text: string) => (heard += text));

  wires.silence(from, to);
  socket.write("b");
  const other = dial(); // another connection stands for time that passes
  other.write("c");
  await once(other, "connect");
  expect(heard).toBe("");

  wires.mend();
  expect(await hear(other, 1)).toBe("c");
  if (heard === "") await once(socket, "data");
  expect(heard).toBe("b");
});

test("connections break when they are reset, and where nobody listens", async () => {
  const socket = dial();
  socket.write("a");
  await hear(socket, 1);

  wires.reset();
  await expect(once(socket, "end")).rejects.toMatchObject({ code: "ECONNRESET" });

  wires.lead("n1", undefined);
  await expect(once(dial(), "end")).rejects.toMatchObject({ code: "ECONNRESET" });
});

test("a long link takes more bytes while the first are still on their way", async () => {
  wires.separate("client", "n1", 1000);
  wires.mend();
  const socket = dial();
  let heardLength = 0;
  socket.on("data", (text: string) => (heardLength += text.length));

  socket.write("x".repeat(1 << 20));
  await expect.poll(() => wires.sentBytes("client", "n1"), { timeout: 60_000 }).toBe(1 << 20);

  expect(heardLength).toBe(0);
  await expect.poll(() => heardLength, { timeout: 60_000 }).toBe(1 << 20);
});
