/** In each test a loud account meets its share of a pool, and a quiet one is served. */
import { MemoryBudget } from "@kvs/env";
import { type Socket, connect } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Headers, ROOT, WITH_ROOT, type World, outcomeOf, startWorld } from "./world.ts";

const SHOP = "/databases/shop";
const LOUD = 'the unread answers of the API key "loud"';

async function keyFor(world: World, name: string): Promise<Headers> {
  const { body } = await world.ask(`PUT /apiKeys/${name}`, { roles: ["write"] }, ROOT);
  return { authorization: `Bearer ${body.key}` };
}

function headOf(line: string, headers: Headers): string {
  const lines = Object.entries({ host: "h", ...headers }).map(
    ([name, value]) => `${name}: ${value}\r\n`,
  );
  return `${line.replace(" ", " /v1")} HTTP/1.1\r\n${lines.join("")}\r\n`;
}

/** A socket that sends a text, and reads nothing unless it is resumed. */
function send(world: World, text: string): Socket {
  const socket = connect(world.server.port, "127.0.0.1").pause();
  socket.on("error", () => undefined).write(text);
  onTestFinished(() => void socket.destroy());
  return socket;
}

function until(isSo: () => boolean): Promise<unknown> {
  return vi.waitUntil(isSo, { timeout: 120_000, interval: 20 });
}

test("the answers that an account does not read hold only its share of the memory", async () => {
  const memory = new MemoryBudget(16 << 20);
  await using world = await startWorld(WITH_ROOT, { memory });
  const loud = await keyFor(world, "loud");
  await world.ask(`PUT ${SHOP}/keys/long`, `"${"x".repeat(1 << 20)}"`, ROOT);

  const socket = send(world, headOf(`GET ${SHOP}/keys/long`, loud).repeat(40));
  await until(() => memory.heldBy(LOUD) > memory.shareOf(LOUD));

  const put = await world.ask(`PUT ${SHOP}/keys/picture`, `"${"x".repeat(300_000)}"`, ROOT);
  expect(outcomeOf(put)).toBe("200");
  expect(memory.heldBy(LOUD) >> 20).toBeLessThan(10);
  socket.resetAndDestroy();
  await until(() => memory.usedBytes === 0);
});

test("the requests of an account that wait take only its share of the places", async () => {
  const memory = new MemoryBudget(16 << 20);
  await using world = await startWorld(WITH_ROOT, { memory });
  const loud = await keyFor(world, "loud");
  memory.charge(9 << 20, LOUD);

  send(world, headOf(`GET ${SHOP}/keys/k`, loud).repeat(384));
  await until(() => memory.waitingCount === 384);

  const { body } = await world.ask(`GET ${SHOP}/keys/k`, undefined, loud);
  expect(body.error.message).toContain('the API key "loud" has its share of 384 HTTP requests');
  expect(outcomeOf(await world.ask(`PUT ${SHOP}/keys/k`, 1, ROOT))).toBe("200");
  memory.give(9 << 20, LOUD);
  await vi.waitUntil(
    async () => (await world.ask(`GET ${SHOP}/keys/k`, undefined, loud)).body === 1,
    120_000,
  );
});
