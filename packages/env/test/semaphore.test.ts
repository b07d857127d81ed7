import { expect, test } from "vitest";
import { Semaphore } from "../src/semaphore.ts";

test("a refusal names the owner's share while the pool has room, and the limit once it is full", () => {
  const slots = new Semaphore("transactions", 4);
  slots.charge("loud");
  slots.charge("loud");
  expect(slots.tryTake("loud")).toBeUndefined();
  expect(slots.reachedLimit("loud")).toEqual({ isShare: true, limit: 2 });

  slots.charge();
  slots.charge();

  expect(slots.reachedLimit("loud")).toEqual({ isShare: false, limit: 4 });
  expect(slots.reachedLimit(undefined)).toEqual({ isShare: false, limit: 4 });
});

test("a released slot goes to the next waiter, and a second release frees no other slot", async () => {
  const slots = new Semaphore("decodings");
  const first = slots.tryTake()!;
  const second = slots.take();

  first.release();
  first.release();

  await second;
  expect([slots.usedCount, slots.hasRoom()]).toEqual([1, false]);
});
