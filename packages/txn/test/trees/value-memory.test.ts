import { type Environment, MemoryBudget, TurnBudget, sleep as pause } from "@kvs/env";
import { expect, test } from "vitest";
import { Store } from "../../src/index.ts";
import { ReadMemory, ValueMemory } from "../../src/trees/value-memory.ts";
import { SMALL, bytes, newStorage, put, withStore } from "../fixture.ts";

/** Room for one value of 100 KB on its way to a reader. */
const BUDGET_BYTES = 450_000;
const VALUE_BYTES = 100_000;

/** Opens a store that has long values, and whose readers share a budget. */
async function withBudget(
  body: (
    store: Store,
    budget: MemoryBudget,
    sleep: (ms: number) => Promise<void>,
    turns: TurnBudget,
  ) => Promise<void>,
): Promise<void> {
  const budget = new MemoryBudget(BUDGET_BYTES);
  await withStore(newStorage(), async (first, environment) => {
    for (const key of ["a", "b", "c"]) await first.batch([put(key, key.repeat(VALUE_BYTES))]);
    await first.close();
    const withMemory = Object.create(environment, { memory: { value: budget } }) as Environment;
    const store = await Store.open(withMemory, SMALL);
    const sleep = (ms: number): Promise<void> =>
      new Promise((resolve) => environment.clock.schedule(ms, resolve));
    await body(store, budget, sleep, TurnBudget.of(environment.clock));
    await sleep(10);
    expect([budget.usedBytes, budget.waitingCount]).toEqual([0, 0]);
    await store.close();
  });
}

test("readers of long values wait for each other's memory, and all get theirs", async () => {
  await withBudget(async (store, budget) => {
    const reading = ["a", "b", "c"].map((key) => store.get(bytes(key)));
    expect(budget.usedBytes).toBeLessThanOrEqual(BUDGET_BYTES);

    const values = await Promise.all(reading);

    expect(values.map((value) => value?.length)).toEqual([VALUE_BYTES, VALUE_BYTES, VALUE_BYTES]);
    const scanned: number[] = [];
    for await (const { value } of store.scan()) scanned.push(value.length);
    expect(scanned).toEqual([VALUE_BYTES, VALUE_BYTES, VALUE_BYTES]);
  });
});

test("a reader does not wait for ever: who has the memory may wait for the reader", async () => {
  await withBudget(async (store, budget) => {
    const all = await budget.take(BUDGET_BYTES);

    expect((await store.get(bytes("a")))?.length).toBe(VALUE_BYTES);

    expect(budget.usedBytes).toBeGreaterThan(BUDGET_BYTES);
    all.release();
  });
});

test("who reads what is not durable yet holds locks, and does not wait", async () => {
  await withBudget(async (store, budget, sleep) => {
    const all = await budget.take(BUDGET_BYTES);
    let isDone = false;

    void Promise.resolve(store.read(bytes("a"), { isNewest: true })).then(() => (isDone = true));
    await sleep(500);

    expect(isDone).toBe(true);
    all.release();
  });
});

test("readers that have waited in vain go on one by one", () =>
  withStore(newStorage(), async (_, { clock }) => {
    const budget = new MemoryBudget(BUDGET_BYTES);
    const memory = new ValueMemory(budget, clock);
    await budget.take(BUDGET_BYTES);

    const taking = Promise.all([1, 2, 3].map(() => memory.take(VALUE_BYTES)));
    await pause(clock, 3000);

    expect(budget.waitingCount).toBe(2);
    await taking;
  }));

test("the readers of different owners take turns", () =>
  withBudget(async (store, budget, sleep, turns) => {
    const [loud, quiet] = [{ name: "loud" }, { name: "quiet" }];
    const order: string[] = [];
    const all = budget.charge(BUDGET_BYTES);

    const reads = [loud, loud, loud, loud, quiet].map(async (owner) => {
      turns.owner = owner;
      await store.get(bytes("a"));
      order.push(owner.name);
    });
    await sleep(500);
    all.release();
    await Promise.all(reads);

    // The first was under way before the others came.
    expect(order).toEqual(["loud", "loud", "quiet", "loud", "loud"]);
  }));

test("a hundred readers leave three quarters of the memory to other requests", () =>
  withStore(newStorage(), async (_, { clock }) => {
    const budget = new MemoryBudget(40 * BUDGET_BYTES);
    const memory = new ReadMemory(budget, clock);
    let mostBytes = 0;
    const read = async (): Promise<void> => {
      const release = await memory.take(VALUE_BYTES);
      await pause(clock, 10);
      mostBytes = Math.max(mostBytes, budget.usedBytes);
      release();
    };

    await Promise.all(Array.from({ length: 100 }, read));

    expect(mostBytes).toBe(11 * 4 * VALUE_BYTES);
  }));
