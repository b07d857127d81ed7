import { MemoryBudget } from "@kvs/env";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { type AccessWorld, codeOf, withAccess } from "./access-world.ts";

const PAGES = Array.from({ length: 60 }, () => ({ text: "x".repeat(50_000) }));

async function tenantOf(world: AccessWorld, name: string): Promise<ConnectedDatabase> {
  await world.root.tenants().create(name, { password: name });
  return world.connect({ user: name, password: name }, name);
}

/** Opens a transaction, and cursors that keep about 1 MB each. @returns What commits that transaction. */
async function hold(db: ConnectedDatabase, cursorCount: number): Promise<() => Promise<string>> {
  const pages = db.collection("pages");
  await pages.insertMany(structuredClone(PAGES.slice(0, 20)));
  await pages.insertMany(structuredClone(PAGES.slice(20, 40)));
  await pages.insertMany(structuredClone(PAGES.slice(40)));
  const cursors = Array.from({ length: cursorCount }, () => pages.find()[Symbol.asyncIterator]());
  for (const cursor of cursors) await cursor.next();
  const transaction = await db.begin();
  await transaction.put("draft", 1);
  return async () => {
    const code = await codeOf(transaction.commit());
    for (const cursor of cursors) await cursor.return?.().catch(() => undefined);
    return code;
  };
}

async function exhaust(world: AccessWorld, memory: MemoryBudget): Promise<void> {
  memory.onExhausted?.();
  await world.sleep(1000);
}

test("when the memory is exhausted, the tenant that holds most loses what it has open, and can come back", () => {
  const memory = new MemoryBudget(16 << 20);
  return withAccess({ memory }, async (world) => {
    const [loud, next] = [await tenantOf(world, "loud"), await tenantOf(world, "next")];
    const [commitLoud, commitNext] = [await hold(loud, 5), await hold(next, 3)];
    const beforeBytes = memory.usedBytes;

    await exhaust(world, memory);
    await exhaust(world, memory); // the memory may not have come free yet

    expect(memory.usedBytes).toBeLessThan(beforeBytes / 2);
    expect(await commitLoud()).not.toBe("ok");
    expect(await commitNext()).toBe("ok");
    expect(await loud.kv.get("draft")).toBeUndefined();
  });
});

test("an evicted tenant is kept out for five seconds, and told why", () => {
  const memory = new MemoryBudget(16 << 20);
  return withAccess({ memory }, async (world) => {
    const commit = await hold(await tenantOf(world, "loud"), 5);
    await tenantOf(world, "next");
    const connectAs = (name: string) =>
      world.connect({ user: name, password: name, connectTimeoutMs: 1000 }, name);

    await exhaust(world, memory);

    await expect(connectAs("loud")).rejects.toMatchObject({
      code: "RATE_LIMITED",
      message: expect.stringContaining("was about to run out of memory"),
    });
    expect(world.servers.get("n1")!.metrics()).toMatch(
      /^kvs_rate_limited_total\S*tenant\S* [1-9]/m,
    );
    expect(await codeOf(connectAs("next"))).toBe("ok");
    await world.sleep(4000);
    expect(await codeOf(connectAs("loud"))).toBe("ok");
    await commit();
  });
});

test("an eviction waits for no timer", () => {
  const memory = new MemoryBudget(16 << 20);
  return withAccess({ memory }, async (world) => {
    const commit = await hold(await tenantOf(world, "loud"), 5);
    const beforeBytes = memory.usedBytes;

    memory.onExhausted?.();
    await world.sleep(1);

    expect(memory.usedBytes).toBeLessThan(beforeBytes / 2);
    expect(await commit()).not.toBe("ok");
  });
});

test("a tenant that holds little is not evicted", () => {
  const memory = new MemoryBudget(16 << 20);
  return withAccess({ memory }, async (world) => {
    const commit = await hold(await tenantOf(world, "modest"), 1);

    await exhaust(world, memory);

    expect(await commit()).toBe("ok");
  });
});

test("the only account of a server is not evicted", () => {
  const memory = new MemoryBudget(16 << 20);
  return withAccess({ memory }, async (world) => {
    const commit = await hold(world.root, 5);

    await exhaust(world, memory);

    expect(await commit()).toBe("ok");
  });
});
