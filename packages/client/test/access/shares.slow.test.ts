/** In each test a loud tenant or account meets its share of a pool, and a quiet one is served. */
import { encodeDocument, encodeKey } from "@kvs/codec";
import { MemoryBudget } from "@kvs/env";
import { FrameWriter, RequestCode } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { type AccessWorld, ROOT, codeOf, helloOf, withAccess } from "./access-world.ts";

interface Neighbours {
  readonly world: AccessWorld;
  readonly loud: ConnectedDatabase;
  readonly quiet: ConnectedDatabase;
  readonly memory: MemoryBudget;
}

/** Runs a body with two tenants, and looks whether all memory is given back once they are dropped. */
function withTenants(
  limitBytes: number,
  body: (given: Neighbours) => Promise<void>,
): Promise<void> {
  const memory = new MemoryBudget(limitBytes);
  return withAccess({ memory }, async (world) => {
    const tenants = world.root.tenants();
    const tenant = async (name: string): Promise<ConnectedDatabase> => {
      await tenants.create(name, { password: name });
      return world.connect({ user: name, password: name }, name);
    };
    await body({ world, memory, loud: await tenant("loud"), quiet: await tenant("quiet") });
    await tenants.drop("loud");
    await tenants.drop("quiet");
    await world.sleep(60_000);
    expect([memory.usedBytes, memory.waitingCount]).toEqual([0, 0]);
  });
}

/** Repeats work until it is refused. @returns How often it was not, and the refusal's message. */
async function untilRefused(work: (at: number) => Promise<unknown>): Promise<[number, string]> {
  for (let count = 0; count < 100; count++) {
    const refusal = await work(count).then(
      () => undefined,
      (error: unknown) => (error as Error).message,
    );
    if (refusal !== undefined) return [count, refusal];
  }
  return [100, "nothing was refused"];
}

const TEXT = "x".repeat(50_000);

test("the open transactions of a tenant hold only its share of their memory", () =>
  withTenants(6 << 20, async ({ loud, quiet }) => {
    const [first, second] = [await loud.begin(), await loud.begin()];

    const [count, tooLarge] = await untilRefused((at) => first.put(["a", at], TEXT));
    const [, refusal] = await untilRefused((at) => second.put(["b", at], TEXT));

    expect([count, tooLarge]).toEqual([27, expect.stringContaining("TXN_TOO_LARGE")]);
    expect(refusal).toMatch(
      /TXN_OVERLOADED.*the tenant "loud" need more memory for writes than its limit of \d+ bytes/,
    );
    await quiet.transaction((transaction) => transaction.put("report", TEXT.repeat(6)));
    await first.rollback();
    expect(await codeOf(second.put("more", TEXT.repeat(6)))).toBe("ok");
  }));

test("an account has shares only while the server has another, also on a connection that is open", () =>
  withAccess({ memory: new MemoryBudget(6 << 20) }, async (world) => {
    const largest = async (): Promise<number> => {
      const transaction = await world.root.begin();
      const [count] = await untilRefused((at) => transaction.put(["a", at], TEXT));
      await transaction.rollback();
      return count;
    };

    const alone = await largest();
    await world.users.create("ann", { password: "ann" });
    const shared = await largest();
    await world.users.remove("ann");

    expect([alone, shared, await largest()]).toEqual([41, 27, 41]);
  }));

test("an account that floods is refused beyond its part of the requests, and another is served", () =>
  withAccess({ requestsMax: 80 }, async (world) => {
    const locking = await world.root.begin();
    await locking.getForUpdate("k");
    const wire = await world.loggedIn(
      "n1",
      await world.users.createApiKey("k", { roles: ["write"] }),
    );
    const put = [RequestCode.PUT, encodeKey("k"), encodeDocument(1), null, null] as const;

    const last = await wire.ask(...Array.from({ length: 100 }, () => put));

    expect(last.fields[1]).toContain('the API key "k" has 40 requests');
    expect(await codeOf(world.root.kv.put("other", 1))).toBe("ok");
  }));

test("the answers that a tenant does not read hold only its share of the memory", () =>
  withTenants(32 << 20, async ({ world, loud, quiet, memory }) => {
    await loud.kv.put("video", "x".repeat(3 << 20));
    const apiKey = await world.users.createApiKey("k", { tenant: "loud", roles: ["read"] });
    for (let count = 0; count < 12; count++) {
      const connection = await world.environment.network.connect("ws://n1:5000/v1");
      connection.start({ frame: () => undefined, closed: () => undefined });
      connection.pause();
      const frame = new FrameWriter();
      const requests = [helloOf(apiKey, "loud"), [RequestCode.GET, encodeKey("video")] as const];
      for (const [at, [code, field]] of requests.entries()) {
        frame.beginRequest(1, at + 1, code, 10_000);
        frame.bytes(field as Uint8Array);
        frame.end();
      }
      connection.send(frame.take());
      await world.sleep(100);
    }
    await world.sleep(1000);

    expect(memory.heldBy('the unread answers of the tenant "loud"') >> 20).toBeGreaterThanOrEqual(
      9,
    );
    expect(memory.usedBytes >> 20).toBeLessThan(16 + 2 * 3); // the share, and reads that began below it
    expect(await codeOf(quiet.kv.put("picture", "x".repeat(1 << 20)))).toBe("ok");
    expect(memory.heldBy('the unread answers of the tenant "loud"')).toBeGreaterThan(0);
  }));

function within(vertexCount: number): object {
  const ring = Array.from({ length: vertexCount }, (_, at) => {
    const angle = (2 * Math.PI * at) / vertexCount;
    return [Math.cos(angle), Math.sin(angle)];
  });
  return {
    at: { $geoWithin: { $geometry: { type: "Polygon", coordinates: [[...ring, ring[0]]] } } },
  };
}

const PLACES = Array.from({ length: 1100 }, () => ({ at: [0, 0] }));

test.each([
  ["queries", (db: ConnectedDatabase) => db.collection("places").find({ filter: within(500) })],
  [
    "pipelines",
    (db: ConnectedDatabase) =>
      db.collection("places").aggregate([{ $set: { at: "$at" } }, { $match: within(500) }]),
  ],
  [
    "pipelines that have read their collection",
    (db: ConnectedDatabase) =>
      db
        .collection("places")
        .aggregate([
          { $match: within(500) },
          { $group: { _id: null, all: { $push: "$at" } } },
          { $unwind: "$all" },
        ]),
  ],
])("the filters of a tenant's open %s hold only its share of their memory", (_, query) =>
  withTenants(4 << 20, async ({ loud, quiet, memory }) => {
    for (const db of [loud, quiet]) await db.collection("places").insertMany(PLACES);

    const [count, refusal] = await untilRefused(() => query(loud)[Symbol.asyncIterator]().next());

    expect([count, refusal]).toEqual([
      2,
      expect.stringMatching(/MEMORY_LIMIT.*of the tenant "loud"/),
    ]);
    expect(memory.usedBytes).toBeGreaterThan(750_000);
    expect(await query(quiet).toArray()).toHaveLength(PLACES.length);
  }),
);

test("a tenant's requests wait for its unread answers, in their order, and not for its long requests", () =>
  withTenants(4 << 20, async ({ world, loud, memory }) => {
    await loud.kv.put("k", TEXT + TEXT);
    const requests = memory.charge(3 << 20, 'the tenant "loud"');
    expect(await loud.kv.get("k")).toBe(TEXT + TEXT);
    requests.release();
    const unread = memory.charge(3 << 20, 'the unread answers of the tenant "loud"');
    const answers: unknown[] = [];

    const both = [loud.kv.get("k").then((value) => answers.push(value)), loud.kv.put("k", "later")];
    await world.sleep(1000);

    expect(answers).toEqual([]);
    unread.release();
    await Promise.all(both);
    expect(answers).toEqual([TEXT + TEXT]);
  }));

test("a filter counts towards the quota of its tenant", () =>
  withTenants(32 << 20, async ({ world, loud }) => {
    await world.root.tenants().setQuotas("loud", { queryMemoryBytes: 1 << 20 });
    const count = (vertexCount: number): Promise<string> =>
      codeOf(
        loud
          .collection("places")
          .find({ filter: within(vertexCount) })
          .toArray(),
      );

    expect([await count(1000), await count(2000), await count(1000)]).toEqual([
      "ok",
      "MEMORY_LIMIT",
      "ok",
    ]);
  }));

test("the open sorts of a tenant without a quota hold only its share of the memory", () =>
  withTenants(2 << 20, async ({ loud, quiet }) => {
    for (const db of [loud, quiet]) await db.collection("places").insertMany(PLACES);
    const sorted = (db: ConnectedDatabase) => db.collection("places").find({ sort: { at: -1 } });

    const [, refusal] = await untilRefused(() => sorted(loud)[Symbol.asyncIterator]().next());

    expect(refusal).toContain('the queries of the tenant "loud" need more than its share of');
    expect(await sorted(quiet).toArray()).toHaveLength(PLACES.length);
  }));

test("the live queries of a tenant hold only its share of their memory", () =>
  withTenants(4 << 20, async ({ loud, quiet }) => {
    for (const db of [loud, quiet]) await db.collection("notes").insertOne({ n: 1000, text: TEXT });
    const readers: AsyncIterator<unknown>[] = [];
    const follow = (db: ConnectedDatabase, at: number): Promise<unknown> => {
      readers.push(
        db
          .collection("notes")
          .find({ filter: { n: { $gt: at } } })
          .live(),
      );
      return readers.at(-1)!.next();
    };

    const [, refusal] = await untilRefused((at) => follow(loud, at));

    expect(refusal).toContain('the live queries of the tenant "loud" are limited to 524288 bytes');
    expect(await codeOf(follow(quiet, 0))).toBe("ok");
    for (const reader of readers) await reader.return?.();
  }));

test("the live queries of a tenant that run for long leave places for those of another", () =>
  withTenants(16 << 20, async ({ world, loud, quiet, memory }) => {
    await loud.collection("notes").insertOne({ n: 1000, text: TEXT.repeat(3) });
    await quiet.collection("notes").insertOne({ n: 1000 });
    const follow = (db: ConnectedDatabase, at: number) =>
      db
        .collection("notes")
        .find({ filter: { n: { $gt: at } }, projection: { n: 1 } })
        .live();
    const all = memory.charge(memory.limitBytes); // a run that reads a long document waits for memory
    const readers = Array.from({ length: 10 }, (_, at) => follow(loud, at));
    const results = readers.map((reader) => reader.next());
    await world.until(() => memory.waitingCount >= 4);

    readers.push(follow(quiet, 0));
    await readers.at(-1)!.next();

    expect(memory.waitingCount).toBe(4);
    all.release();
    await Promise.all(results);
    for (const reader of readers) await reader.return?.();
  }));

test("the idle cursors of a tenant hold only its share of the memory, until they are killed or abandoned", () =>
  withTenants(16 << 20, async ({ world, loud, quiet, memory }) => {
    const files = Array.from({ length: 12 }, () => ({ text: TEXT.repeat(4) }));
    for (const db of [loud, quiet]) await db.collection("files").insertMany(files);
    const query = (db: ConnectedDatabase) => db.collection("files").find();
    const open = (db: ConnectedDatabase) => query(db)[Symbol.asyncIterator]().next();

    const [, refusal] = await untilRefused(() => open(loud));

    expect(refusal).toMatch(/MEMORY_LIMIT.*the open cursors of the tenant "loud" need more than/);
    expect(memory.usedBytes).toBeGreaterThan(6 << 20);
    expect(memory.usedBytes).toBeLessThanOrEqual(8 << 20);
    expect(await query(quiet).toArray()).toHaveLength(12);
    await world.sleep(61_000);
    expect(await codeOf(open(loud))).toBe("ok");
    const operations = world.root.operations();
    for (const { id, type } of (await operations.list()).operations)
      if (type === "cursor") await operations.kill(id);
    expect(memory.usedBytes).toBe(0);
  }));

test("an account has only its share of the connections, and all of them while it is the only one", () =>
  withAccess({ connectionsMax: 16 }, async (world) => {
    const apiKey = await world.users.createApiKey("loud", { roles: ["read"] });
    const connectRoot = () => world.connect({ ...ROOT, connections: 1, timeoutMs: 3000 });

    const [count, refusal] = await untilRefused(() => world.loggedIn("n1", apiKey));

    expect([count, refusal]).toEqual([8, expect.stringContaining("RATE_LIMITED")]);
    expect(await codeOf(connectRoot())).toBe("ok");
    await world.users.revokeApiKey("loud");
    await world.sleep(1000);
    // Four of them are in the reserve of administrators.
    expect(await untilRefused(connectRoot)).toEqual([14 + 4, expect.any(String)]);
  }));
