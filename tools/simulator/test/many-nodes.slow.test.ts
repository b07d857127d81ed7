import { expect, test } from "vitest";
import { parseArguments } from "../src/command-line.ts";
import { scenarios } from "../src/registry.ts";
import { Tally } from "../src/tally.ts";
import { demoScenario } from "./demo-scenario.ts";
import { firstRunOf } from "./seed-runs.ts";

const SIZED = scenarios.filter(({ hasNodes }) => hasNodes === true);

test.each(SIZED)(
  "the scenario $name makes its faults with four nodes, and finds no violation",
  { timeout: 600_000 },
  async (scenario) => {
    const { violations, faults, operations } = await firstRunOf(scenario);

    expect(violations).toEqual([]);
    expect(scenario.faultKinds.filter((kind) => !faults.has(kind))).toEqual([]);
    expect(operations).toBeGreaterThan(0);
  },
);

test("the number of nodes reaches the request, and is refused where the seed draws it", () => {
  const parse = (name: string) =>
    parseArguments(["--scenario", name, "--nodes", "7"], scenarios, ".");

  expect(parse("nodes").nodes).toBe(7);
  expect(() => parse("cluster")).toThrow("takes no --nodes");
});

test("figures of several seeds come together in ascending order", async () => {
  const result = await demoScenario.run(1, {});
  const all = new Tally([]);

  all.addSeed(1, { ...result, figures: new Map([["wait.ms", [30, 4]]]) });
  all.addSeed(2, { ...result, figures: new Map([["wait.ms", [10]]]) });

  expect(all.summary(0).figures).toEqual({ "wait.ms": [4, 10, 30] });
});
