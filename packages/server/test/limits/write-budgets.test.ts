import { type Clock } from "@kvs/env";
import { type Principal, protocolError } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type RuledLimits, resolveRuledLimits } from "../../src/limits/ruled-limits.ts";
import { WriteBudgets } from "../../src/limits/write-budgets.ts";

const DAY_MS = 86_400_000;

/** Budgets on a clock that jumps to each timer. */
function createBudgets(limits: Partial<RuledLimits>, accountRate?: number) {
  const time = { nowMs: 0 };
  const schedule = (delayMs: number, ring: () => void) => {
    time.nowMs += delayMs;
    queueMicrotask(ring);
    return { cancel() {} };
  };
  const now = () => time.nowMs;
  const clock = { monotonicMs: now, wallMs: now, schedule } as unknown as Clock;
  const budgets = new WriteBudgets(clock, resolveRuledLimits(limits), () => accountRate);
  const write = (
    key: string,
    bytes: number,
    { isGrowing = true, commit = async () => "ok" } = {},
  ) =>
    budgets
      .charge({ key, principal: {} as Principal }, { bytes, isGrowing, kill: undefined }, commit)
      .catch(({ code }: { code: string }) => code);
  return { time, budgets, write };
}

test("a commit waits until the caller's earlier commits are paid for at its byte rate", async () => {
  const { time, budgets, write } = createBudgets({ bytesPerSecond: 1000 });
  await write("bob", 3999);
  budgets.sweep(time.nowMs);

  await write("ada", 1);
  expect(time.nowMs).toBe(0);
  await write("bob", 1);
  expect(time.nowMs).toBe(3000);
});

test("the byte rate of an account replaces the default for its commits", async () => {
  const { time, write } = createBudgets({ bytesPerSecond: 1000 }, 0);

  for (const bytes of [5000, 5000]) await write("bob", bytes);

  expect(time.nowMs).toBe(0);
});

test("the daily limit refuses the byte beyond it, but no delete, until the next UTC day", async () => {
  const { time, write } = createBudgets({ writeBytesPerDay: 100 });

  const outcomes = await Promise.all([60, 41, 40, 1].map((bytes) => write("bob", bytes)));

  expect(outcomes).toEqual(["ok", "QUOTA_EXCEEDED", "ok", "QUOTA_EXCEEDED"]);
  expect(await write("bob", 500, { isGrowing: false })).toBe("ok");
  time.nowMs = DAY_MS - 1;
  expect(await write("bob", 1)).toBe("QUOTA_EXCEEDED");
  time.nowMs = DAY_MS;
  expect(await write("bob", 100)).toBe("ok");
});

test.for([
  ["none", "ok"],
  ["unknown", "QUOTA_EXCEEDED"],
] as const)(
  "after a commit fails with the outcome %s, the next gets %s",
  async ([outcome, next]) => {
    const { write } = createBudgets({ writeBytesPerDay: 100 });
    const commit = () => Promise.reject(protocolError("NOT_LEADER", "lost", { outcome }));

    await write("bob", 100, { commit });

    expect(await write("bob", 100)).toBe(next);
  },
);

test("beyond 100,000 callers in a day, those who have written least are forgotten", async () => {
  const { write } = createBudgets({ writeBytesPerDay: 100 });
  await write("heavy", 90);
  await write("light", 1);

  for (let count = 0; count < 99_999; count++) await write(String(count), 2);

  expect([await write("heavy", 11), await write("light", 100)]).toEqual(["QUOTA_EXCEEDED", "ok"]);
});
