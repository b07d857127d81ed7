import { MemoryBudget, subjectOwner } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { LiveMemory } from "../../../src/engine/live/live-memory.ts";

const [ADA, BOB] = ["ada", "bob"].map((name) => subjectOwner(name, "acme")) as [string, string];

/** Live queries get 1,200 of the 4,800 bytes. Ada holds 100, Bob 40, and another tenant 200. */
function filledMemory(): { memory: LiveMemory; budget: MemoryBudget } {
  const budget = new MemoryBudget(4800);
  const memory = new LiveMemory(budget, () => {});
  memory.pool.charge(200, "zenith");
  memory.pool.charge(100, ADA);
  memory.pool.charge(40, BOB);
  return { memory, budget };
}

test.for<[string, string | undefined, number, number]>([
  ["all live queries", undefined, 1200, 340],
  ["the live queries of acme", "acme", (1200 - 200) / 2, 140],
  [`the live queries of ${ADA}`, ADA, (500 - 40) / 2, 100],
])("new queries may fill the limit of %s, and no more", ([whose, owner, limitBytes, heldBytes]) => {
  const { memory, budget } = filledMemory();

  memory.requireRoom(limitBytes - heldBytes, true, owner);
  memory.pool.charge(limitBytes - heldBytes, owner);

  expect(budget.usedBytes).toBe(340 + limitBytes - heldBytes);
  expect(() => memory.requireRoom(1, true, owner)).toThrow(
    `${whose} are limited to ${limitBytes} bytes`,
  );
});

test("open queries may grow to one and a half times the limit", () => {
  const { memory } = filledMemory();

  const fits = [1460, 1461].map((bytes) => memory.hasRoom(bytes, false, undefined));

  expect(fits).toEqual([true, false]);
});

test("a live query's bytes count for its owner and as request memory, until they are released", () => {
  const { memory, budget } = filledMemory();

  memory.pool.charge(60, ADA).release();
  memory.pool.charge(10, BOB);

  expect([memory.pool.heldBy(ADA), memory.pool.heldBy(BOB)]).toEqual([100, 50]);
  expect([memory.pool.usedBytes, budget.usedBytes]).toEqual([350, 350]);
});

test("one result may take a third of the limit, and never more than 16 MiB", () => {
  const unlimited = new LiveMemory(undefined, () => {});

  expect([filledMemory().memory.resultBytesMax, unlimited.resultBytesMax]).toEqual([400, 16 << 20]);
});
