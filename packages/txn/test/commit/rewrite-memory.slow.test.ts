import { type Environment, MemoryBudget, TurnBudget, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { Store, Transactions } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { SMALL, bytes, newStorage, put, withStore } from "../fixture.ts";

const VALUE_BYTES = 100_000;
/** What one write holds. Writes have half of the budget, which is room for one. */
const WRITE_BYTES = 4 * VALUE_BYTES;
const BUDGET_BYTES = 1_000_000;

interface World {
  readonly budget: MemoryBudget;
  readonly transactions: Transactions;
  readonly turns: TurnBudget;
  beforeCommit?: () => unknown;
  /** The keys that were read so far. */
  readonly read: string[];
  /** Reads these keys and writes the first. The commit takes 100 ms. */
  readonly rewrite: (keys: string, afterReading?: () => Promise<unknown>) => Promise<unknown>;
  readonly pause: (ms: number) => Promise<void>;
}

/** The keys a, b and c have long values, x one of three times that length, and s a short one. */
function withWorld(body: (world: World) => Promise<void>, commitMs = 100): Promise<void> {
  const budget = new MemoryBudget(BUDGET_BYTES);
  return withStore(newStorage(), async (first, plain) => {
    for (const key of "abc") await first.batch([put(key, key.repeat(VALUE_BYTES))]);
    await first.batch([put("s", "short"), put("x", "x".repeat(3 * VALUE_BYTES))]);
    await first.close();
    const environment = Object.create(plain, { memory: { value: budget } }) as Environment;
    const store = await Store.open(environment, SMALL);
    const pause = (ms: number): Promise<void> => sleep(environment.clock, ms);
    let version = store.publishedTs + 2 ** 40;
    const log = simpleCommitLog(environment.clock, store, async ({ batch, listener }) => {
      await world.beforeCommit?.();
      listener.onProposed(++version);
      await pause(commitMs);
      return store.propose(batch);
    });
    const transactions = new Transactions(environment, { source: store, log, readsNewest: true });
    const read: string[] = [];
    const rewrite: World["rewrite"] = (names, afterReading) => {
      const keys = names.split("").map((name) => ({ name, key: bytes(name) }));
      return transactions.write(keys, async () => {
        for (const { name, key } of keys) if (await transactions.readNewest(key)) read.push(name);
        await afterReading?.();
        return [put(names[0]!, "n".repeat(VALUE_BYTES))];
      });
    };
    const turns = TurnBudget.of(environment.clock);
    const world: World = { budget, transactions, turns, read, rewrite, pause };
    await body(world);
    await pause(10);
    expect([budget.usedBytes, budget.waitingCount]).toEqual([0, 0]);
    await store.close();
  });
}

test("a write holds memory for a long value until it is decided, and others wait for it before they read", () =>
  withWorld(async ({ budget, read, rewrite, pause }) => {
    const writes = ["a", "b", "c", "s"].map((key) => rewrite(key));
    await pause(90);

    expect(read).toHaveLength(2);
    expect(read).toContain("s");
    expect(budget.usedBytes).toBe(WRITE_BYTES);
    await Promise.all(writes);
    expect(read.toSorted()).toEqual(["a", "b", "c", "s"]);
  }));

test("a write waits neither for the memory of requests, nor for its own", () =>
  withWorld(async ({ budget, read, rewrite, pause }) => {
    const all = await budget.take(BUDGET_BYTES);

    const write = rewrite("abc");
    await pause(500);

    expect(read).toEqual(["a", "b", "c"]);
    await write;
    all.release();
  }));

test("a write that fails gives its memory to the next", () =>
  withWorld(async ({ read, rewrite, pause }) => {
    await expect(rewrite("a", () => Promise.reject(new Error("no")))).rejects.toThrow("no");

    const write = rewrite("b");
    await pause(90);

    expect(read).toEqual(["a", "b"]);
    await write;
  }));

test("a write waits for one that is submitted, however long that takes", () =>
  withWorld(async ({ read, rewrite, pause }) => {
    const writes = [rewrite("a"), rewrite("b")];
    await pause(9000);

    expect(read).toHaveLength(1);
    await Promise.all(writes);
  }, 10_000));

test("a write does not wait for ever for one that may be waiting for it", () =>
  withWorld(async ({ read, rewrite, pause }) => {
    const second = pause(50).then(() => rewrite("b"));

    await rewrite("a", () => second);

    expect(read).toEqual(["a", "b"]);
  }));

test("a write that follows another of its key takes memory for the proposed value", () =>
  withWorld(async ({ read, rewrite, pause }) => {
    const writes = [rewrite("a"), rewrite("a"), rewrite("a")];
    await pause(90);

    expect(read).toEqual(["a"]);
    await Promise.all(writes);
    expect(read).toEqual(["a", "a", "a"]);
  }));

test("a write that has memory for one value waits again for a much longer one", () =>
  withWorld(async ({ budget, read, rewrite, pause }) => {
    const write = rewrite("ax");
    while (read.length < 2) await pause(5);
    await pause(5);

    expect(budget.usedBytes).toBe(BUDGET_BYTES);
    await write;
  }));

test("a submitted write that reads its old value does not wait for one that is behind it in the commit log", () =>
  withWorld(async (world) => {
    const { transactions, read, rewrite, pause } = world;
    const isFirstRead = Promise.withResolvers<unknown>();
    world.beforeCommit = async () => {
      world.beforeCommit = () => isFirstRead.promise;
      while (read.length === 0) await pause(10);
      isFirstRead.resolve(await transactions.readNewest(bytes("a")));
    };

    await Promise.all([
      transactions.write([{ key: bytes("a") }], () => [put("a", "new")]),
      rewrite("b"),
    ]);

    expect(await isFirstRead.promise).toMatchObject({ value: { length: VALUE_BYTES } });
  }));

test("the writes of different owners take turns", () =>
  withWorld(async ({ turns, read, rewrite, pause }) => {
    const writes = [rewrite("x")];
    await pause(50);

    turns.owner = {};
    writes.push(rewrite("a"), rewrite("b"));
    await pause(20);
    turns.owner = {};
    writes.push(rewrite("c"));
    await Promise.all(writes);

    expect(read.indexOf("c")).toBe(2);
  }));
