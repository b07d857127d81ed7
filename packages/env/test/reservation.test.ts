import { expect, test } from "vitest";
import { MemoryBudget } from "../src/memory-budget.ts";

class Quota {
  usedBytes = 0;

  hasSpare(bytes: number): boolean {
    return this.usedBytes + bytes <= 15;
  }

  add(bytes: number): void {
    this.usedBytes += bytes;
  }
}

test("a reservation grows and shrinks in its pool, the pool's parent and its quota together", () => {
  const requests = new MemoryBudget(100);
  const filters = new MemoryBudget("filters", requests);
  const quota = new Quota();
  const counts = (): number[] => [filters.heldBy("a"), requests.usedBytes, quota.usedBytes];

  const reservation = filters.charge(10, "a", quota);
  reservation.add(60);
  expect(counts()).toEqual([70, 70, 70]);
  reservation.resize(5);
  expect(counts()).toEqual([5, 5, 5]);
  reservation.release();
  expect(counts()).toEqual([0, 0, 0]);
});

test("tryAdd fails beyond the quota, beyond the share, and behind a waiter", () => {
  const budget = new MemoryBudget(100);
  const limited = budget.charge(10, undefined, new Quota());
  const owned = budget.charge(40, "a");

  expect([limited.tryAdd(6), owned.tryAdd(6), owned.tryAdd(5)]).toEqual([false, false, true]);
  void budget.take(100);
  expect([limited.tryAdd(1), budget.usedBytes]).toEqual([false, 55]);
});

test("a released reservation can neither grow nor release the memory of another", () => {
  const budget = new MemoryBudget(100);
  budget.charge(30, "a");
  const reservation = budget.charge(10, "a");

  reservation.release();
  reservation.release();
  reservation.resize(5);

  expect([reservation.tryAdd(1), reservation.bytes, budget.heldBy("a")]).toEqual([false, 0, 30]);
});

test("a reservation cannot shrink by more than it holds", () => {
  const budget = new MemoryBudget(100);
  budget.charge(30);

  expect(() => budget.charge(10).add(-11)).toThrow("a size is a whole number");
});
