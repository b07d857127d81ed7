import { MemoryBudget } from "@kvs/env";
import { expect, test } from "vitest";
import { StepMemory } from "../../../src/indexes/packed/step-memory.ts";

/** Runs a step for each space at once. The spaces below 10 are of one database. @returns Each space with the MiB in use in its step. */
async function stepsOf(requestBytes: number, spaces: readonly number[]): Promise<number[][]> {
  const requests = new MemoryBudget(requestBytes);
  const memory = new StepMemory(requests, (space) => (space < 10 ? "loud" : "quiet"));
  const steps: number[][] = [];
  await Promise.all(
    spaces.map((space) =>
      memory.run(space, async () => steps.push([space, requests.usedBytes >> 20])),
    ),
  );
  expect(requests.usedBytes).toBe(0);
  return steps;
}

test("the packers of different databases take turns, however many indexes each has", async () => {
  const steps = await stepsOf(160 << 20, [1, 2, 3, 4, 10]);

  expect(steps.map(([space]) => space)).toEqual([1, 2, 10, 3, 4]);
});

test("steps count as memory of requests, and a small server makes one at a time", async () => {
  const most = async (requestBytes: number): Promise<number> =>
    Math.max(...(await stepsOf(requestBytes, [1, 2, 3])).map(([, mibs]) => mibs!));

  expect([await most(160 << 20), await most(1 << 30)]).toEqual([40, 96]);
});
