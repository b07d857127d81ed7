import { MemoryBudget, subjectOwner } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { LiveMemory } from "../../../src/engine/live/live-memory.ts";

const [ADA, BOB] = ["ada", "bob"].map((name) => subjectOwner(name, "acme")) as [string, string];

/** Live queries get 1,200 of the 4,800 bytes. Ada holds 100, Bob 40, and another tenant 200. */
function filledMemory(): { memory: LiveMemory; budget: MemoryBudget } {
  const budget = new MemoryBudget(4800);
  const memory = new LiveMemory(budget, () => {});
  memory.take(200, true, "zenith");
  memory.take(100, true, ADA);
  memory.take(40, true, BOB);
  return { memory, budget };
}

test.for<[string, string | undefined, number, number]>([
  ["all live queries", undefined, 1200, 340],
  ["the live queries of acme", "acme", (1200 - 200) / 2, 140],
  [`the live queries of ${ADA}`, ADA, (500 - 40) / 2, 100],
])("new queries may fill the limit of %s, and no more", ([whose, owner, limitBytes, heldBytes]) => {
  const { memory, budget } = filledMemory();

  memory.take(limitBytes - heldBytes, true, owner);

  expect(budget.usedBytes).toBe(340 + limitBytes - heldBytes);
  expect(() => memory.take(1, true, owner)).toThrow(`${whose} are limited to ${limitBytes} bytes`);
});

test("open queries may grow to one and a half times the limit", () => {
  const { memory } = filledMemory();

  const fits = [1460, 1461].map((bytes) => memory.hasRoom(bytes, false, undefined));

  expect(fits).toEqual([true, false]);
});

test("bytes that are moved count for their new owner, until it gives them back", () => {
  const { memory, budget } = filledMemory();

  memory.move(60, ADA, BOB);
  memory.give(90, BOB);

  expect([memory.heldBy(ADA), memory.heldBy(BOB)]).toEqual([40, 10]);
  expect([memory.usedBytes, budget.usedBytes]).toEqual([250, 250]);
});

test("one result may take a third of the limit, and never more than 16 MiB", () => {
  const unlimited = new LiveMemory(undefined, () => {});

  expect([filledMemory().memory.resultBytesMax, unlimited.resultBytesMax]).toEqual([400, 16 << 20]);
});
