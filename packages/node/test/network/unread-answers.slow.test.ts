import { type Socket } from "node:net";
import { buffer as readAll } from "node:stream/consumers";
import { expect, test, vi } from "vitest";
import { loopback, socketTo } from "../loopback.ts";

const GET = "GET / HTTP/1.1\r\nHost: h\r\n\r\n";
const LAST = "GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";
const BODY = new Uint8Array(256 << 10);

/** A port whose answers have 256 KB each. */
async function serve() {
  const closed: number[] = [];
  let [socketCount, answerCount] = [0, 0];
  const { listener } = await loopback({
    handshakeTimeoutMs: 600_000,
    idleTimeoutMs: 600_000,
    admitSocket: () => {
      const number = socketCount++;
      return () => void closed.push(number);
    },
    http: () => (answerCount++, { status: 200, body: BODY }),
  });
  /** Asks for so many answers on a new socket, and reads none. */
  const stall = async (count: number): Promise<Socket> => {
    const socket = (await socketTo(listener.port)).pause();
    const before = answerCount;
    socket.write(GET.repeat(count - 1) + LAST);
    await vi.waitUntil(() => answerCount >= before + Math.min(count, 128), 120_000);
    return socket;
  };
  return { closed, stall };
}

test("a socket that asks for more answers than it may leave unread is closed, and others stay", async () => {
  const { closed, stall } = await serve();
  const quiet = await stall(100);

  await stall(300);

  await vi.waitUntil(() => closed.length > 0, 120_000);
  expect(closed).toEqual([1]);
  expect((await readAll(quiet)).length).toBeGreaterThan(100 * BODY.length);
});

test("of many sockets that leave their answers unread, the first is closed", async () => {
  const { closed, stall } = await serve();

  const sockets = [await stall(120), await stall(120), await stall(120)];

  await vi.waitUntil(() => closed.length > 0, 120_000);
  expect(closed).toEqual([0]);
  expect((await readAll(sockets[2]!)).length).toBeGreaterThan(120 * BODY.length);
  for (const socket of sockets) socket.destroy();
});
