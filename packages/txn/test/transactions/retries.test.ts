import { noTrace } from "@kvs/env/internal";
import { Simulation } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { type ConflictWindow } from "../../src/isolation/conflict-window.ts";
import { LockTable } from "../../src/isolation/lock-table.ts";
import { Retries } from "../../src/transactions/retries.ts";
import { type Transaction } from "../../src/transactions/transaction.ts";

test("retries that reserve one key go oldest first, with a linear number of overlap checks", async () => {
  const { clock } = new Simulation({ seed: 1 }).addHost("host").environment;
  const order: number[] = [];
  const retries = new Retries({
    clock,
    trace: noTrace,
    describeKey: String,
    locks: new LockTable({ clock }),
    window: {} as ConflictWindow,
    guard: async ({ age }) => void order.push(age),
  });
  const attempts = { durationMs: 0, contended: { points: ["hot"], ranges: [] } };
  const ages = Array.from({ length: 200 }, (_, at) => (at * 77) % 200);
  const all = ages.map(
    (age) =>
      ({ age, attempts, beganMs: 0, options: { timeoutMs: 9000 } }) as unknown as Transaction,
  );
  const has = vi.spyOn(Set.prototype, "has");

  const running = all.map((each) =>
    retries.reserve(each, {})!.then(() => retries.noteEnd(each, false)),
  );
  for (const each of all) if (each.age % 3 === 1) retries.noteEnd(each, false);
  await Promise.all(running);
  const checkCount = has.mock.calls.filter(([key]) => key === "hot").length;
  has.mockRestore();

  expect(order).toEqual(ages.filter((age) => age % 3 !== 1).toSorted((a, b) => a - b));
  expect(checkCount).toBeLessThan(4 * all.length);
});
