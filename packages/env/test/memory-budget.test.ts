import { expect, test } from "vitest";
import { CancelSource } from "../src/cancel-signal.ts";
import { MemoryBudget } from "../src/memory-budget.ts";
import { settle } from "./hand-clock.ts";

test("room is taken while there is some, and can be taken again once given back", () => {
  const budget = new MemoryBudget(100);
  const taken = [60, 41, 40].map((bytes) => budget.tryTake(bytes));
  expect(taken.map((each) => each?.bytes)).toEqual([60, undefined, 40]);
  expect(budget.usedBytes).toBe(100);
  for (const each of taken) each?.release();
  expect(budget.usedBytes).toBe(0);
});

test("those who wait are served in their order, a large one before the small ones after it", async () => {
  const budget = new MemoryBudget(100);
  const order: string[] = [];
  const first = await budget.take(80);
  const large = budget.take(90).finally(() => order.push("large"));
  const small = budget.take(20).then(() => order.push("small"));
  expect(budget.tryTake(1)).toBeUndefined();
  await settle();
  expect([order, budget.waitingCount]).toEqual([[], 2]);

  first.release();
  const second = await large;
  await settle();
  expect([order, budget.usedBytes]).toEqual([["large"], 90]);
  second.release();
  await small;
  expect([order, budget.usedBytes]).toEqual([["large", "small"], 20]);
});

test("what can never fit is refused at once, for good", async () => {
  const budget = new MemoryBudget(100);
  await expect(budget.take(101)).rejects.toMatchObject({
    code: "MEMORY_LIMIT",
    outcome: "none",
    retryable: false,
  });
  expect(budget.usedBytes).toBe(0);
});

test("who gives up takes nothing, and lets those behind it go on", async () => {
  const budget = new MemoryBudget(100);
  const first = await budget.take(50);
  const source = new CancelSource();
  const large = budget.take(60, source.signal);
  const small = budget.take(30);
  source.cancel(new Error("gone"));
  await expect(large).rejects.toThrow("gone");
  await small;
  expect([budget.usedBytes, budget.waitingCount]).toEqual([80, 0]);
  await expect(budget.take(1, source.signal)).rejects.toThrow("gone");
  first.release();
  (await small).release();
  expect(budget.usedBytes).toBe(0);
});

test("who waits for the longest is let in without room if nobody will give any", async () => {
  const budget = new MemoryBudget(100);
  const held = budget.charge(50);
  const first = budget.take(60);
  const second = budget.take(10);
  budget.admitFirst();
  await first;
  expect([budget.usedBytes, budget.waitingCount]).toEqual([110, 1]);
  (await first).release();
  (await second).release();
  held.release();
  budget.admitFirst();
  expect([budget.usedBytes, budget.waitingCount]).toEqual([0, 0]);
});

test("what exists already counts, though there is no room: others wait for longer", async () => {
  const budget = new MemoryBudget(100);
  const held = budget.charge(150);
  let isAdmitted = false;
  const waiting = budget.take(10).then(() => (isAdmitted = true));

  held.resize(100);
  await Promise.resolve();
  expect([budget.usedBytes, isAdmitted]).toEqual([100, false]);

  held.resize(90);
  await waiting;
  expect(budget.usedBytes).toBe(100);
});

test("an owner may hold half of what the others leave, so room is left after many owners", () => {
  const budget = new MemoryBudget(1000);
  const held = new Map(["a", "b", "c", "d"].map((owner) => [owner, budget.charge(0, owner)]));
  const fill = (owner: string): number => {
    while (held.get(owner)!.tryAdd(1));
    return budget.heldBy(owner);
  };

  expect(["a", "b", "c", "d"].map(fill)).toEqual([500, 250, 125, 63]);

  expect([budget.fits(0, "a"), budget.fits(0, "e"), budget.fits(62)]).toEqual([false, true, true]);
  held.get("a")!.release();
  expect([budget.heldBy("a"), fill("b")]).toEqual([0, 406]);
});

test("owners that wait take turns", async () => {
  const budget = new MemoryBudget(1);
  const order: string[] = [];
  const use = async (owner: string): Promise<void> => {
    const turn = await budget.take(1, undefined, owner);
    order.push(owner);
    turn.release();
  };
  const first = budget.charge(1);
  const uses = ["a", "a", "a", "b", "b", "c"].map(use);

  first.release();
  await Promise.all(uses);

  expect(order.join("")).toBe("abcaba");
});

test("an owner that waits because of what it holds itself holds up nobody else", async () => {
  const budget = new MemoryBudget(100);
  const loud = await budget.take(70, undefined, "loud");
  const large = budget.charge(10, "large");
  const waits = [budget.take(1, undefined, "loud"), budget.take(95, undefined, "large")];

  budget.admitFirst();

  expect(budget.waitingCount).toBe(2);
  budget.tryTake(5, "quiet")!.release();
  large.release();
  expect(budget.tryTake(5, "quiet")).toBeUndefined();
  loud.release();
  await Promise.all(waits);
  expect([budget.heldBy("loud"), budget.heldBy("large")]).toEqual([1, 95]);
});

test("a waiter loses its turn when its owner is charged beyond its share", async () => {
  const budget = new MemoryBudget(100);
  budget.charge(30);
  const source = new CancelSource();
  const loud = budget.take(80, source.signal, "loud");
  const quiet = budget.take(10, undefined, "quiet");

  budget.charge(40, "loud");
  await quiet;

  source.cancel(new Error("gone"));
  await expect(loud).rejects.toThrow("gone");
  expect([budget.usedBytes, budget.waitingCount]).toEqual([80, 0]);
});

test("queues without a share take turns, and each may use all of the room", async () => {
  const budget = new MemoryBudget(100);
  const order: string[] = [];
  const first = budget.charge(100);

  const steps = ["loud", "loud", "loud", "quiet"].map(async (queue) => {
    const turn = await budget.takeInTurn(100, queue);
    order.push(queue);
    turn.release();
  });
  first.release();
  await Promise.all(steps);

  expect([order, budget.usedBytes]).toEqual([["loud", "quiet", "loud", "loud"], 0]);
});

test("two long requests of one owner do not fill the budget, although the first is below its share", async () => {
  const budget = new MemoryBudget(100);
  const first = await budget.take(49, undefined, "loud");

  const second = budget.take(49, undefined, "loud");

  expect([budget.usedBytes, budget.tryTake(10, "quiet")?.bytes]).toEqual([49, 10]);
  first.release();
  await second;
  expect(budget.heldBy("loud")).toBe(49);
});

test("a pool takes its size and share from its row, unless its creator gives a size", () => {
  const writes = new MemoryBudget("transactionWrites", new MemoryBudget(900));

  expect([writes.limitBytes, writes.limitOf("a")]).toEqual([300, 200]);
  expect(new MemoryBudget("searchedWrites", new MemoryBudget(2 ** 30)).limitBytes).toBe(192 << 20);
  expect(new MemoryBudget("liveResults").limitBytes).toBe(384 << 20);
  expect(new MemoryBudget("liveCommits", 7).limitBytes).toBe(7);
});

test("a child's reservation counts in the parent without an owner, even beyond the parent's limit", async () => {
  const requests = new MemoryBudget(100);
  const filters = new MemoryBudget("filters", requests);
  requests.charge(90);

  const filter = filters.tryTake(20, "a")!;
  const request = requests.take(10);

  expect([filters.heldBy("a"), requests.heldBy("a"), requests.usedBytes]).toEqual([20, 0, 110]);
  expect(requests.waitingCount).toBe(1);
  filter.release();
  await request;
  expect([filters.usedBytes, requests.usedBytes]).toEqual([0, 100]);
});

test("a pool whose row has no parent does not charge the request memory", () => {
  const requests = new MemoryBudget(900);

  new MemoryBudget("transactionWrites", requests).charge(100);

  expect(requests.usedBytes).toBe(0);
});
