/** In each test a loud account meets its share of a pool, and a quiet one is served. */
import { CancelSource, MemoryBudget } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { text as readText } from "node:stream/consumers";
import { setImmediate as yieldTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Call } from "../src/call.ts";
import { Cursors } from "../src/cursors.ts";
import { type Headers, ROOT, WITH_ROOT, type World, outcomeOf, startWorld } from "./world.ts";

const SHOP = "/databases/shop";
const LOUD = 'the unread answers of the API key "loud"';

async function keyFor(world: World, name: string, tenant?: string): Promise<Headers> {
  const { body } = await world.ask(`PUT /apiKeys/${name}`, { roles: ["write"], tenant }, ROOT);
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

test("a caller without a login has no share, and is served within the limits of its address", async () => {
  await using world = await startWorld({ addressLimits: { requestsPerSecond: 1000 } });

  expect(outcomeOf(await world.ask(`PUT ${SHOP}/keys/a`, 1))).toBe("200");
});

test("an evicted account loses its unread answers and its unfinished uploads", async () => {
  const memory = new MemoryBudget(16 << 20);
  const limits = { handshakeTimeoutMs: 600_000 };
  await using world = await startWorld({ ...WITH_ROOT, limits }, { memory });
  const loud = await keyFor(world, "loud");
  await world.ask(`PUT ${SHOP}/keys/long`, `"${"x".repeat(1 << 20)}"`, ROOT);
  const uploadOf = (headers: Headers): Socket =>
    send(
      world,
      `${headOf(`PUT ${SHOP}/keys/k`, { ...headers, "content-length": "200002" })}"${"x".repeat(200_000)}`,
    ).resume();
  const [lost, kept] = [uploadOf(loud), uploadOf(ROOT)];
  send(world, headOf(`GET ${SHOP}/keys/long`, loud).repeat(12));
  await until(() => memory.heldBy(LOUD) > 4 << 20);

  await until(() => (memory.onExhausted?.(), memory.heldBy(LOUD) === 0 && lost.destroyed));

  expect(String(await once(kept.end('"'), "data"))).toMatch(/^HTTP\/1.1 200/);
});

test("an evicted account learns why it is locked out, and for how long", async () => {
  const memory = new MemoryBudget(16 << 20);
  await using world = await startWorld(WITH_ROOT, { memory });
  const loud = await keyFor(world, "loud");
  memory.charge(3 << 20, LOUD);

  // On a busy machine, a lockout may be over before the next request.
  let answer = await world.ask(`GET ${SHOP}/keys/k`, undefined, loud);
  for (let tries = 0; tries < 6 && answer.status !== 429; tries++) {
    memory.onExhausted!();
    await yieldTurn();
    answer = await world.ask(`GET ${SHOP}/keys/k`, undefined, loud);
  }

  expect(answer.body.error.message).toMatch(/out of memory.*can reconnect in \d+ ms/);
  expect(Number(answer.headers["retry-after"])).toBeGreaterThan(0);
});

test("a server that has closed does not listen to its memory", async () => {
  const memory = new MemoryBudget(16 << 20);
  const world = await startWorld(WITH_ROOT, { memory });
  expect(memory.onExhausted).toBeDefined();

  await world[Symbol.asyncDispose]();

  expect(memory.onExhausted).toBeUndefined();
});

test("the requests of an account that wait take only its share of the places", async () => {
  const memory = new MemoryBudget(16 << 20);
  await using world = await startWorld(WITH_ROOT, { memory });
  const loud = await keyFor(world, "loud");
  const ofLoud = memory.charge(9 << 20, LOUD);

  send(world, headOf(`GET ${SHOP}/keys/k`, loud).repeat(384));
  await until(() => memory.waitingCount === 384);

  const { body } = await world.ask(`GET ${SHOP}/keys/k`, undefined, loud);
  expect(body.error.message).toContain(
    'the API key "loud" has reached its share of 384 concurrent HTTP requests',
  );
  expect(outcomeOf(await world.ask(`PUT ${SHOP}/keys/k`, 1, ROOT))).toBe("200");
  ofLoud.release();
  await vi.waitUntil(
    async () => (await world.ask(`GET ${SHOP}/keys/k`, undefined, loud)).body === 1,
    120_000,
  );
});

test("the uploads of an account hold only its share of the bodies, and those of strangers nothing", async () => {
  await using world = await startWorld({ ...WITH_ROOT, limits: { handshakeTimeoutMs: 600_000 } });
  const loud = await keyFor(world, "loud");
  const bytes = Buffer.alloc(16 << 20, " ");
  /** Sends all but the last byte of a body. The result sends that byte, and gives the answer. */
  const upload = async (who: Headers, length: number): Promise<() => Promise<string>> => {
    const headers = { ...who, "content-length": String(length), connection: "close" };
    const socket = send(world, headOf(`PUT ${SHOP}/none`, headers));
    await new Promise((sent) => socket.write(bytes.subarray(0, length - 1), sent));
    return () => (socket.write("1"), readText(socket));
  };
  const uploads = (count: number, who: Headers, length: number) =>
    Promise.all(Array.from({ length: count }, () => upload(who, length)));
  const ofStrangers = await uploads(4, {}, 16 << 20);
  const tooLong = await upload(loud, 16 << 20);
  const ofLoud = await uploads(20, loud, 4 << 20);

  const put = await world.ask(`PUT ${SHOP}/keys/picture`, `"${"x".repeat(1 << 20)}"`, ROOT);

  expect(outcomeOf(put)).toBe("200");
  expect(await Promise.all(ofLoud.map((end) => end()))).toContainEqual(
    expect.stringMatching(/ 503 .*OVERLOADED.*the API key \\"loud\\" exceed its limit/s),
  );
  expect(await tooLong()).toMatch(/ 413 .*HTTP_TOO_LARGE.*the request body is 16777216 bytes/s);
  expect(await ofStrangers[0]!()).toMatch(/ 401 .*UNAUTHENTICATED/s);
});

test("the accounts of a tenant have only its share of the streams", async () => {
  await using world = await startWorld(WITH_ROOT);
  await world.ask("PUT /tenants/shop", { password: "the tenant's password" }, ROOT);
  const open = async (who: Headers): Promise<[Socket, string]> => {
    const socket = send(world, headOf(`GET ${SHOP}/collections/c/live`, who));
    return [socket, String(await once(socket.resume(), "data"))];
  };
  const sockets: Socket[] = [];
  for (let account = 0; account < 5; account++) {
    const key = await keyFor(world, `key${account}`, "shop");
    for (const [socket] of await Promise.all(Array.from({ length: 100 }, () => open(key))))
      sockets.push(socket);
  }
  const last = await keyFor(world, "last", "shop");

  const [[, refused], [, served]] = [await open(last), await open(ROOT)];

  expect(refused).toMatch(
    / 429 .*the tenant \\"shop\\" has reached its limit of 500 event streams/s,
  );
  expect(served).toMatch(/^HTTP\/1\.1 200 /);
  for (const socket of sockets) socket.resetAndDestroy();
  await vi.waitUntil(async () => (await open(last))[1].startsWith("HTTP/1.1 200 "), 120_000);
});

test("the idle cursors of an account hold only its share of the memory, and killed ones nothing", async () => {
  const memory = new MemoryBudget(4 << 20);
  await using world = await startWorld(WITH_ROOT, { memory });
  const loud = await keyFor(world, "loud");
  const files = `${SHOP}/collections/files`;
  for (const id of ["a", "b", "c"])
    await world.ask(`PUT ${files}/documents/${id}`, { text: "x".repeat(200_000) }, ROOT);
  const open = async (who: Headers): Promise<string> =>
    (await world.ask(`POST ${files}/find`, { pageSize: 1, projection: { _id: 1 } }, who)).body
      .cursor;
  const next = async (cursor: string, who: Headers): Promise<string> =>
    outcomeOf(await world.ask(`POST /cursors/${cursor}`, undefined, who));
  const ofQuiet = await open(ROOT);

  const ofLoud: string[] = [];
  while (ofLoud.length < 15) ofLoud.push(await open(loud));

  await until(() => memory.usedBytes <= 2 << 20); // long values count for some turns after they were read
  expect(memory.usedBytes).toBeGreaterThan(1 << 20);
  expect(await next(ofLoud[0]!, loud)).toBe("410 CURSOR_EXPIRED");
  expect([await next(ofLoud[14]!, loud), await next(ofQuiet, ROOT)]).toEqual(["200", "200"]);
  const { body } = await world.ask("GET /operations", undefined, ROOT);
  for (const { id, type } of body.operations)
    if (type === "cursor") await world.ask(`DELETE /operations/${id}`, undefined, ROOT);
  await until(() => memory.usedBytes === 0);
});

test("the accounts of a tenant have only its share of the number of cursors", async () => {
  const cursors = new Cursors(createNodeEnvironment());
  const batches = {
    next: async () => ({ items: [1], isEnd: false }),
    close: async () => undefined,
  };
  const open = (shareOwner: string, owner: string): Promise<unknown> => {
    const caller = { owner, principal: {}, open: () => ({ release: () => undefined }) };
    const exchange = { shareOwner, nodeName: "n1", signal: new CancelSource().signal };
    const asked = { caller, query: { pageSize: 1 }, exchange };
    return cursors.first(
      { asked } as unknown as Call,
      () => batches,
      (item, page) => page.addValue(item),
    );
  };

  for (let count = 0; count < 5000; count++) await open("the loud", `account ${count % 100}`);

  await expect(open("the loud", "another")).rejects.toThrow(
    "the loud has reached its limit of 5000 open",
  );
  await open("the loud", "account 0");
  await open("the quiet", "its account");
  expect(cursors.held.count).toBe(5001);
});
