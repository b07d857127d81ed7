import { validateHistory, parseHistory } from "@kvs/sim";
import { beforeAll, expect, test } from "vitest";
import { envScenario } from "../src/scenarios/env.ts";
import { type SeedResult } from "../src/scenario.ts";
import { Tally } from "../src/tally.ts";

const PROBES = ["env.frame-damaged", "env.group-discarded", "env.request-repeated"];
/** Together these meet every fault and probe. If they no longer do, the rest of the first fifty follow. */
const FIRST_SEEDS = [46, 45, 13, 41, 29];
const SEEDS = new Set([...FIRST_SEEDS, ...Array.from({ length: 50 }, (_, at) => at + 1)]);

const results: SeedResult[] = [];
const tally = new Tally(envScenario.faultKinds);

beforeAll(async () => {
  for (const seed of SEEDS) {
    results.push(await envScenario.run(seed, {}));
    tally.addSeed(seed, results.at(-1)!);
    const { faults, probes } = tally.summary(0);
    const isMet = !Object.values(faults).includes(0) && PROBES.every((name) => name in probes);
    if (isMet && results.length >= FIRST_SEEDS.length) break;
  }
});

test("five seeds are without violations, and each gives the same trace twice", async () => {
  const first = results.slice(0, FIRST_SEEDS.length);
  for (const [at, seed] of FIRST_SEEDS.entries()) {
    expect(await envScenario.run(seed, {})).toEqual(first[at]);
  }

  expect(first.flatMap(({ violations }) => violations)).toEqual([]);
  expect(new Set(first.map(({ hash }) => hash)).size).toBe(FIRST_SEEDS.length);
});

test("at most fifty seeds meet every kind of fault, and no violation", () => {
  const { faults, probes, violations } = tally.summary(0);

  expect(violations).toBe(0);
  expect(Object.entries(faults).filter(([, count]) => count === 0)).toEqual([]);
  expect(Object.keys(faults)).toEqual(envScenario.faultKinds);
  expect(Object.keys(probes)).toEqual(PROBES);
});

test("the history is one that others can judge", async () => {
  const { history, trace } = await envScenario.run(3, { wantsHistory: true, wantsTrace: true });
  const events = parseHistory(history!.join("\n"));

  validateHistory(events);
  expect(events.length).toBeGreaterThan(100);
  for (const line of trace!)
    expect(JSON.parse(line)).toMatchObject({ component: expect.any(String) });
});
