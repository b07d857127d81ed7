import { expect, test } from "vitest";
import { Schedule } from "../src/schedule.ts";
import { demoScenario } from "./demo-scenario.ts";

const quick = { ...demoScenario, name: "quick" };
const slow = { ...demoScenario, name: "slow" };

test("scenarios get the same time, however long their seeds take", () => {
  const schedule = new Schedule([quick, slow], 0, Infinity);

  let nowMs = 0;
  while (nowMs < 2000) {
    const turn = schedule.start(nowMs)!;
    nowMs += turn.scenario === quick ? 1 : 100;
    schedule.finish(turn, nowMs);
  }

  expect([schedule.usedMs(quick, nowMs), schedule.usedMs(slow, nowMs)]).toEqual([1000, 1000]);
});

test("a running seed counts, so that a slow scenario does not get every job", () => {
  const schedule = new Schedule([slow, quick], 0, Infinity);
  schedule.start(0);
  schedule.finish(schedule.start(0)!, 10);

  expect(schedule.start(50)).toMatchObject({ scenario: quick, seed: 1 });
});

test("each scenario gets each seed once, and the first seed decides which one begins", () => {
  const schedule = new Schedule([quick, slow], 41, 2);

  const turns = Array.from({ length: 5 }, () => schedule.start(0));

  expect(turns.map((turn) => turn && `${turn.scenario.name} ${turn.seed}`)).toEqual([
    "slow 41",
    "quick 41",
    "slow 42",
    "quick 42",
    undefined,
  ]);
  expect(schedule.isExhausted).toBe(true);
});
