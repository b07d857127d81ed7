/** In each test a loud tenant or account meets its share of a pool within the engine, and a quiet one is served. */
import { MemoryBudget } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { type AccessWorld, codeOf, withAccess } from "./access-world.ts";

async function tenantOf(world: AccessWorld, name: string): Promise<ConnectedDatabase> {
  await world.root.tenants().create(name, { password: name });
  return world.connect({ user: name, password: name }, name);
}

const TEXT = "x".repeat(50_000);

/** Reads the first result of a search, and leaves its cursor open. */
function openSearch(db: Pick<ConnectedDatabase, "collection">): Promise<unknown> {
  const search = { $search: { text: { query: "a", path: "text" } } };
  return db.collection("logs").aggregate([search])[Symbol.asyncIterator]().next();
}

/** Their analyzed forms take 1.1 MB. */
const SHORT_LOGS = Array.from({ length: 1100 }, () => ({ text: "a ".repeat(13) }));

test("the transaction of a single request uses the share of its tenant", () =>
  withAccess({ memory: new MemoryBudget(6 << 20) }, async (world) => {
    const [loud, quiet] = [await tenantOf(world, "loud"), await tenantOf(world, "quiet")];
    const copy = (db: ConnectedDatabase): Promise<unknown> =>
      db
        .collection("notes")
        .aggregate([{ $merge: "copies" }])
        .toArray();
    for (const db of [loud, quiet])
      await db.collection("notes").insertMany(Array.from({ length: 5 }, () => ({ text: TEXT })));
    const open = await loud.begin();
    for (let at = 0; at < 26; at++) await open.put(at, TEXT);

    await expect(copy(loud)).rejects.toThrow(
      'the tenant "loud" need more memory for writes than its limit',
    );

    expect(await codeOf(copy(quiet))).toBe("ok");
  }));

test("the searches in the transactions of a tenant hold only its share of their memory", () =>
  withAccess({ memory: new MemoryBudget(6 << 20) }, async (world) => {
    const [loud, quiet] = [await tenantOf(world, "loud"), await tenantOf(world, "quiet")];
    const searchOwn = async (db: ConnectedDatabase, count: number): Promise<unknown> => {
      await db.collection("logs").createIndex({ text: "search" });
      const logs = (await db.begin()).collection("logs");
      await logs.insertMany(Array.from({ length: count }, () => ({ text: "a ".repeat(1000) })));
      return logs.search("a");
    };

    await expect(searchOwn(loud, 100)).rejects.toThrow(
      `exceeds the memory limit of ${3 << 19} bytes`,
    );

    expect(await codeOf(searchOwn(quiet, 50))).toBe("ok");
  }));

test("the open searches of a tenant keep only its share of pending documents", () => {
  const memory = new MemoryBudget(6 << 20);
  return withAccess({ memory }, async (world) => {
    const [loud, quiet] = [await tenantOf(world, "loud"), await tenantOf(world, "quiet")];
    for (const db of [loud, quiet]) await db.collection("logs").createIndex({ text: "search" });
    const transactions: { rollback(): Promise<void> }[] = [];
    const leaveOpen = async (db: ConnectedDatabase): Promise<unknown> => {
      const transaction = await db.begin();
      transactions.push(transaction);
      await transaction.collection("logs").insertMany(structuredClone(SHORT_LOGS));
      return openSearch(transaction);
    };
    await leaveOpen(loud);
    await leaveOpen(loud);

    await expect(leaveOpen(loud)).rejects.toThrow(
      'the open searches of the tenant "loud" would hold',
    );

    expect(await codeOf(leaveOpen(quiet))).toBe("ok");
    expect(memory.usedBytes).toBeGreaterThan(3 << 20);
    for (const transaction of transactions) await transaction.rollback();
    await world.sleep(1000);
    expect(memory.usedBytes).toBe(0);
  });
});

test("the open searches of the only account may keep as much as all memory of requests", () =>
  withAccess({ memory: new MemoryBudget(6 << 20) }, async (world) => {
    await world.root.collection("logs").createIndex({ text: "search" });
    const codes: string[] = [];

    for (let at = 0; at < 6; at++) {
      const transaction = await world.root.begin();
      await transaction.collection("logs").insertMany(structuredClone(SHORT_LOGS));
      codes.push(await codeOf(openSearch(transaction)));
    }

    expect(codes).toEqual(["ok", "ok", "ok", "ok", "ok", "MEMORY_LIMIT"]);
  }));

test("a search counts as memory of requests while it indexes many pending documents", () => {
  const memory = new MemoryBudget(64 << 20);
  return withAccess({ memory }, async (world) => {
    await world.root.collection("logs").createIndex({ text: "search" });
    const transaction = await world.root.begin();
    await transaction.collection("logs").insertMany(structuredClone(SHORT_LOGS));
    await world.sleep(1000);
    const charge = vi.spyOn(memory, "charge");

    await openSearch(transaction);

    expect(charge).toHaveBeenCalledWith(memory.limitBytes / 4);
  });
});

test("an idle search that keeps more than all memory of requests leaves room for other tenants", () => {
  const memory = new MemoryBudget(2 << 20);
  return withAccess({ memory }, async (world) => {
    const loud = await tenantOf(world, "loud");
    const logs = loud.collection("logs");
    await logs.createIndex({ text: "search" });
    await logs.insertMany(Array.from({ length: 1100 }, () => ({ text: "a ".repeat(60) })));

    await openSearch(loud);

    expect(memory.usedBytes).toBeGreaterThan(memory.limitBytes / 2);
    expect(memory.usedBytes).toBeLessThanOrEqual(memory.limitBytes);
  });
});

test("the reads of two accounts take turns", () => {
  const memory = new MemoryBudget(1 << 20); // it has room for one reader of a long document
  return withAccess({ memory }, async (world) => {
    await world.users.create("ann", { password: "ann", roles: ["read"] });
    const quiet = await world.connect({ user: "ann", password: "ann" });
    await world.root.collection("notes").insertOne({ text: TEXT.repeat(4) });
    const read = (db: ConnectedDatabase): Promise<unknown> =>
      db
        .collection("notes")
        .find({ projection: { _id: 1 } })
        .toArray();
    let all = memory.charge(memory.limitBytes);
    const reads = Array.from({ length: 8 }, () => read(world.root));
    await world.sleep(500);
    let isAnswered = false;
    reads.push(read(quiet).then(() => (isAnswered = true)));
    await world.sleep(500);

    // One read was under way already. Then each account has one turn.
    for (let turn = 0; turn < 3; turn++) {
      const afterRead = memory.take(memory.limitBytes);
      all.release();
      all = await afterRead;
      await world.sleep(100);
    }

    expect([isAnswered, memory.waitingCount]).toEqual([true, 1]);
    all.release();
    await Promise.all(reads);
  });
});
