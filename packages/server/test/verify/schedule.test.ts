import { type Clock } from "@kvs/env";
import { type VerifyReport } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Schedule } from "../../src/verify/schedule.ts";

const DAY_MS = 86_400_000;

test.each([
  ["a new server stores nothing", { led: 0.005 }, undefined],
  ["a server that stays stores its start", { led: 0.01 }, "mark"],
  ["a run waits for its time", { led: 1, passed: 6 }, undefined],
  ["the time under earlier leaders counts", { led: 1, passed: 7 }, "run"],
  ["a new leader lets the nodes come back", { led: 0.0001, passed: 8 }, undefined],
  ["a stored time in the future is set anew", { led: 1, passed: -900 }, "mark"],
  ["a wall clock that was set back delays nothing", { led: 7, passed: 1 }, "run"],
  [
    "an incomplete run is repeated after a day",
    { led: 0.5, passed: 1, state: "not-compared" },
    "run",
  ],
  [
    "an incomplete run is not repeated earlier",
    { led: 0.5, passed: 0.9, state: "not-compared" },
    undefined,
  ],
  ["a schedule that is off starts nothing", { led: 9, passed: 9, interval: 0 }, undefined],
])("%s", (_, days: { led: number; passed?: number; state?: string; interval?: number }, due) => {
  const { led, passed, state = "agrees", interval = 7 } = days;
  let nowMs = 0;
  const schedule = new Schedule({ monotonicMs: () => nowMs, wallMs: () => 0 } as Clock);
  const last = { copies: [{ state: "agrees" }, { state }] } as unknown as VerifyReport;

  nowMs = led * DAY_MS;

  expect(schedule.due(interval * DAY_MS, passed && -passed * DAY_MS, last)).toBe(due);
});

test("the interval counts from the end of the leader's last run", () => {
  let nowMs = 0;
  const schedule = new Schedule({ monotonicMs: () => nowMs, wallMs: () => 0 } as Clock);
  nowMs = 5000;
  schedule.noteRun();

  const due = [5999, 6000].map((atMs) => {
    nowMs = atMs;
    return schedule.due(1000, 0, undefined);
  });

  expect(due).toEqual([undefined, "run"]);
});
