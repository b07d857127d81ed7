import { encodeDocument } from "@kvs/codec";
import { MemoryBudget } from "@kvs/env";
import { RequestCode } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type Peer } from "./peer.ts";
import { type World, type WorldOptions, keyOf, withServer } from "./world.ts";

/** Enough for one value of 200 KB on its way, and not for two. */
const BUDGET_BYTES = 1_200_000;
const value = encodeDocument("v".repeat(200_000));

/** Runs a body beside a server with a small budget, and looks whether all of it is given back afterwards. */
async function withBudget(
  options: WorldOptions,
  body: (world: World, budget: MemoryBudget) => Promise<void>,
): Promise<void> {
  const budget = new MemoryBudget(BUDGET_BYTES);
  await withServer({ knobs: { buggify: false }, budget, ...options }, async (world) => {
    await body(world, budget);
    for (let ms = 0; budget.usedBytes > 0 && ms < 60_000; ms += 100) await world.sleep(100);
    expect([budget.usedBytes, budget.waitingCount]).toEqual([0, 0]);
  });
}

function put(peer: Peer, id: number, bytes: Uint8Array): void {
  peer.send([id, RequestCode.PUT, 60_000, keyOf(`k${id}`), bytes]);
}

test("long requests wait for each other's memory; short ones do not wait", async () => {
  await withBudget({ memory: { commitMs: 50 } }, async (world, budget) => {
    const clients = [await world.peer(), await world.peer(), await world.peer()];
    const other = await world.peer();

    for (const client of clients) put(client, 1, value);
    while (budget.waitingCount < 2) await world.sleep(1);
    expect(await other.fields(RequestCode.PING)).toEqual([]);
    expect(world.metric("kvs_memory_waiting")).toBe(2);
    expect(world.metric("kvs_memory_used_bytes")).toBeLessThanOrEqual(BUDGET_BYTES);

    const answers = await Promise.all(clients.map((client) => client.answerTo(1)));
    expect(answers.map(([, status]) => status)).toEqual([0, 0, 0]);
    expect(world.metric("kvs_memory_frames_awaited_total")).toBe(2);
  });
});

test("what can never have its memory is refused for good, and its connection goes on", async () => {
  await withBudget({}, async (world) => {
    const client = await world.peer();

    put(client, 1, encodeDocument("v".repeat(300_000)));

    const [, status, code, , isRetryable] = await client.answerTo(1);
    expect([status, code, isRetryable]).toEqual([1, "MEMORY_LIMIT", false]);
    expect(await client.fields(RequestCode.PING)).toEqual([]);
  });
});

test("a frame that is longer than all memory is not read: its client is told, and hung up on", async () => {
  await withBudget({}, async (world) => {
    const client = await world.peer();

    put(client, 1, encodeDocument("v".repeat(2_000_000), { maxBytes: 2 ** 24 }));

    expect(await client.ending()).toBe("MEMORY_LIMIT");
  });
});

test("connections that die give back what they have and wait for", async () => {
  await withBudget({ memory: { commitMs: 100 } }, async (world, budget) => {
    const clients = [await world.peer(), await world.peer(), await world.peer()];
    for (const client of clients) put(client, 1, value);
    while (budget.waitingCount < 2) await world.sleep(1);

    for (const client of clients) client.connection.close("discard");
    while (world.server.connectionCount > 0) await world.sleep(1);

    // What is given back counts as garbage, so the two that had nothing would each cause a collection.
    expect(budget.givenBytes).toBeLessThan(BUDGET_BYTES);
  });
});

test("a server that closes gives back all", async () => {
  await withBudget({ memory: { commitMs: 100 } }, async (world, budget) => {
    const clients = [await world.peer(), await world.peer()];
    for (const client of clients) put(client, 1, value);
    while (budget.waitingCount < 1) await world.sleep(1);

    await world.server.close();
  });
});

test("answers that nobody reads count, until their connection is given up", async () => {
  const limits = { slowReaderMs: 2000 };
  const large = encodeDocument("v".repeat(230_000));
  await withBudget({ server: { limits } }, async (world, budget) => {
    const client = await world.peer();
    put(client, 1, large);
    await client.answerTo(1);

    client.connection.pause();
    const ids = Array.from({ length: 40 }, (_, at) => at + 2);
    client.send(...ids.map((id) => [id, RequestCode.GET, 60_000, keyOf("k1")]));
    while (budget.usedBytes < large.length) await world.sleep(1);
    while (world.server.connectionCount > 0) await world.sleep(100);
  });
});

test("one connection may ask for more at once than it can be sent at once", async () => {
  await withBudget({}, async (world) => {
    const client = await world.peer();
    put(client, 1, value);
    await client.answerTo(1);

    const ids = Array.from({ length: 500 }, (_, at) => at + 2); // 100 MB
    client.send(...ids.map((id) => [id, RequestCode.GET, 60_000, keyOf("k1")]));
    await client.answerTo(501);

    expect(client.answers.filter(([, status]) => status === 0).length).toBeGreaterThan(500);
  });
});

test("open transactions share their memory; one that gets none is told so, and is still open", async () => {
  const chunk = encodeDocument("v".repeat(60_000));
  const write = (peer: Peer, transaction: unknown, key: string): ReturnType<Peer["ask"]> =>
    peer.ask(RequestCode.WITHIN, transaction as number, RequestCode.PUT, keyOf(key), chunk);
  await withBudget({}, async (world, budget) => {
    const client = await world.peer();
    const begin = async (): Promise<unknown> =>
      (await client.fields(RequestCode.BEGIN, encodeDocument({})))[0];
    const [first, second] = [await begin(), await begin()];

    for (const key of ["a", "b", "c", "d"]) expect((await write(client, first, key))[1]).toBe(0);
    expect(world.metric("kvs_client_transactions")).toBe(2);
    let refused = await write(client, second, "e");
    for (let key = 0; refused[1] === 0; key++) refused = await write(client, second, `f${key}`);
    expect([refused[2], refused[4]]).toEqual(["TXN_OVERLOADED", true]);

    await client.fields(RequestCode.COMMIT, first as number);
    expect((await write(client, second, "z"))[1]).toBe(0);
    let alone = await write(client, second, "y");
    for (let key = 0; alone[1] === 0; key++) alone = await write(client, second, `x${key}`);
    expect([alone[2], alone[4]]).toEqual(["TXN_TOO_LARGE", false]);
    client.connection.close("discard");
    expect(budget.limitBytes).toBe(BUDGET_BYTES);
  });
});

test("a client that reads a sorted walk may write something long meanwhile", async () => {
  await withBudget({}, async (world) => {
    const client = await world.peer();
    const documents = Array.from({ length: 3 }, (_, n) => encodeDocument({ n }));
    await client.fields(RequestCode.INSERT, "c", documents);
    const query = encodeDocument({ sort: { n: -1 } });
    const [cursor] = await client.fields(RequestCode.FIND, "c", query, 1); // a sort holds 1 MiB at least

    put(client, 1000, value);
    expect((await client.answerTo(1000))[1]).toBe(0);

    const [, rest] = await client.fields(RequestCode.CURSOR_NEXT, cursor as number, 10);
    expect(rest).toHaveLength(2);
  });
});

test("a long write that waits for a transaction's lock does not keep the transaction from its end", async () => {
  await withBudget({}, async (world) => {
    const [owner, other] = [await world.peer(), await world.peer()];
    const [transaction] = await owner.fields(RequestCode.BEGIN, encodeDocument({}));
    const within = (key: string, bytes: Uint8Array): ReturnType<Peer["ask"]> =>
      owner.ask(RequestCode.WITHIN, transaction as number, RequestCode.PUT, keyOf(key), bytes);
    const chunk = encodeDocument("v".repeat(60_000));
    for (const key of ["k1", "a", "b"]) expect((await within(key, chunk))[1]).toBe(0);

    put(other, 1, value);
    while (world.metric("kvs_memory_used_bytes") < value.length) await world.sleep(1);
    expect((await within("c", encodeDocument("v".repeat(100_000))))[1]).toBe(0);
    expect((await owner.ask(RequestCode.COMMIT, transaction as number))[1]).toBe(0);

    expect((await other.answerTo(1))[1]).toBe(0);
  });
});

test("a long request does not wait for a walk of another client that is read slowly", async () => {
  await withBudget({}, async (world) => {
    const [reader, writer] = [await world.peer(), await world.peer()];
    const documents = Array.from({ length: 3 }, (_, n) => encodeDocument({ n }));
    await reader.fields(RequestCode.INSERT, "c", documents);
    const query = encodeDocument({ sort: { n: -1 } });
    const [cursor] = await reader.fields(RequestCode.FIND, "c", query, 1);

    const { clock } = world.environment;
    const beganMs = clock.monotonicMs();
    put(writer, 1, encodeDocument("v".repeat(230_000)));
    expect((await writer.answerTo(1))[1]).toBe(0);

    expect(clock.monotonicMs() - beganMs).toBeLessThan(5000);
    await reader.fields(RequestCode.CURSOR_CLOSE, cursor as number);
  });
});

test("a connection is not taken for dead while its frame waits for memory", async () => {
  await withBudget({ memory: { commitMs: 40_000 } }, async (world) => {
    const clients = [await world.peer(), await world.peer(), await world.peer()];
    for (const client of clients) put(client, 1, value);

    const answers = await Promise.all(clients.map((client) => client.answerTo(1)));

    expect(answers.map(([, status]) => status)).toEqual([0, 0, 0]);
  });
});

test("a transaction that others wait for reads long values at once", async () => {
  await withBudget({}, async (world) => {
    const [owner, other] = [await world.peer(), await world.peer()];
    for (const key of [1, 2, 3, 4]) {
      put(owner, key, encodeDocument("v".repeat(100_000)));
      await owner.answerTo(key);
    }
    const [transaction] = await owner.fields(RequestCode.BEGIN, encodeDocument({}));
    await owner.fields(RequestCode.GET_FOR_UPDATE, transaction as number, keyOf("k9"));

    put(other, 9, value);
    while (world.metric("kvs_memory_used_bytes") < value.length) await world.sleep(1);
    for (const key of ["k1", "k2", "k3", "k4"]) {
      await owner.fields(RequestCode.WITHIN, transaction as number, RequestCode.GET, keyOf(key));
    }
    await owner.fields(RequestCode.COMMIT, transaction as number);

    expect((await other.answerTo(9))[1]).toBe(0);
  });
});
