import { expect, test } from "vitest";
import { QuickCalls } from "../../src/disk/quick-calls.ts";

/** Makes calls of this length, one after the other, while they may begin. Returns when that ended. */
function callEach(calls: QuickCalls, tookMs: number, fromMs: number, count: number): number {
  let nowMs = fromMs;
  for (let made = 0; made < count && calls.mayBegin(nowMs); made++) {
    calls.note(nowMs, nowMs + tookMs);
    nowMs += tookMs;
  }
  return nowMs;
}

test("fast calls go on for ever, and pay for a slow one now and then", () => {
  const calls = new QuickCalls();

  const endMs = callEach(calls, 0.003, 0, 1000);
  calls.note(endMs, endMs + 2);

  expect(endMs).toBeCloseTo(3, 5);
  expect(calls.mayBegin(endMs + 2)).toBe(true);
});

test("long reads go on while they take only the time of a copy", () => {
  const mayGoOn = [0.1, 0.6].map((tookMs) => {
    const calls = new QuickCalls();
    for (let nowMs = 0; nowMs < 100; nowMs++) calls.note(nowMs, nowMs + tookMs, 512 << 10);
    return calls.mayBegin(100);
  });

  expect(mayGoOn).toEqual([true, false]);
});

test("a disk that is slow throughout is asked for a fiftieth of the time", () => {
  const calls = new QuickCalls();

  let busyMs = 0;
  for (let nowMs = 0; nowMs < 10_000; nowMs += 1) {
    if (!calls.mayBegin(nowMs)) continue;
    calls.note(nowMs, nowMs + 1);
    busyMs += 1;
  }

  expect(busyMs).toBeGreaterThan(100);
  expect(busyMs).toBeLessThanOrEqual(210);
});

test("one long stall uses up all credit, and the pause after it is as long as it was bad", () => {
  const calls = new QuickCalls();
  callEach(calls, 0.001, 0, 10_000);

  calls.note(10, 110);

  expect(calls.mayBegin(110 + 94 * 50)).toBe(false);
  expect(calls.mayBegin(110 + 96 * 50)).toBe(true);
});
