import { validateHistory, parseHistory } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { envScenario } from "../src/scenarios/env.ts";
import { firstRunOf, runUntil } from "./seed-runs.ts";

const PROBES = ["env.frame-damaged", "env.group-discarded", "env.request-repeated"];

test("a few seeds meet every kind of fault, no other, and no violation", async () => {
  const states = [...envScenario.faultKinds, ...PROBES];

  const counts = await runUntil(envScenario, states);

  expect([...counts.keys()].toSorted()).toEqual(states.toSorted());
});

test("two seeds give different runs", async () => {
  const [first, second] = [await firstRunOf(envScenario), await envScenario.run(3, {})];

  expect(second.hash).not.toBe(first.hash);
});

test("the history is one that others can judge", async () => {
  const { history, trace } = await firstRunOf(envScenario);
  const events = parseHistory(history!.join("\n"));

  validateHistory(events);
  expect(events.length).toBeGreaterThan(100);
  for (const line of trace)
    expect(JSON.parse(line)).toMatchObject({ component: expect.any(String) });
});
