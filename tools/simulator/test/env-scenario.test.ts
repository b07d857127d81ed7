import { validateHistory, parseHistory } from "@kvs/sim";
import { beforeAll, expect, test } from "vitest";
import { envScenario } from "../src/scenarios/env.ts";
import { type SeedResult } from "../src/scenario.ts";
import { Tally } from "../src/tally.ts";

/** Runs seeds from 1 on. */
async function runSeeds(seeds: number): Promise<SeedResult[]> {
  const results: SeedResult[] = [];
  for (let seed = 1; seed <= seeds; seed++) results.push(await envScenario.run(seed, {}));
  return results;
}

let fifty: readonly SeedResult[] = [];

beforeAll(async () => {
  fifty = await runSeeds(50);
});

test("ten seeds are without violations, and each gives the same trace twice", async () => {
  const first = fifty.slice(0, 10);
  const second = await runSeeds(10);

  expect(first.flatMap(({ violations }) => violations)).toEqual([]);
  expect(second).toEqual(first);
  expect(new Set(first.map(({ hash }) => hash)).size).toBe(10);
});

test("fifty seeds meet every kind of fault, and no violation", () => {
  const tally = new Tally(envScenario.faultKinds);
  for (const [index, result] of fifty.entries()) {
    tally.addSeed(index, result);
  }
  const { faults, probes, violations } = tally.summary(0);

  expect(violations).toBe(0);
  expect(Object.entries(faults).filter(([, count]) => count === 0)).toEqual([]);
  expect(Object.keys(faults)).toEqual(envScenario.faultKinds);
  expect(Object.keys(probes)).toEqual([
    "env.frame-damaged",
    "env.group-discarded",
    "env.request-repeated",
  ]);
});

test("the history is one that others can judge", async () => {
  const { history, trace } = await envScenario.run(3, { wantsHistory: true, wantsTrace: true });
  const events = parseHistory(history!.join("\n"));

  validateHistory(events);
  expect(events.length).toBeGreaterThan(100);
  for (const line of trace!)
    expect(JSON.parse(line)).toMatchObject({ component: expect.any(String) });
});
