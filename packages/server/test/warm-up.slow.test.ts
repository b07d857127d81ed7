import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { warmUp } from "../src/connection/warm-up.ts";
import { EngineDatabases, EngineStorage } from "../src/testing/engine-databases.ts";

/** Warms up over a database in memory, and tells what it holds then. */
async function warmedUp(
  limitMs: number,
  isBroken = false,
  isWanted?: () => boolean,
  workMs = 0,
): Promise<{ readonly rounds: number; readonly places: number; readonly keys: number }> {
  const simulation = new Simulation({ seed: 1 });
  const result = Promise.withResolvers<{ rounds: number; places: number; keys: number }>();
  result.promise.catch(() => undefined); // looked at when the simulation has ended
  let isDone = false;
  simulation.addHost("n1", {
    main: async (environment) => {
      // Simulated work takes no time, so no turn would ever use up its budget.
      const { clock } = environment;
      const simulatedMs = clock.monotonicMs.bind(clock);
      let readings = 0;
      clock.monotonicMs = () => simulatedMs() + workMs * readings++;
      const databases = new EngineDatabases(environment, { storage: new EngineStorage() });
      const broken = { open: () => Promise.reject(new Error("no database")) };
      try {
        const rounds = await warmUp(environment, isBroken ? broken : databases, limitMs, isWanted);
        await using database = await databases.open("default");
        const places = await database.collection("places").count();
        let keys = 0;
        for await (const entry of database.kv.scan({ prefix: ["warm-up"] })) keys += +!!entry;
        result.resolve({ rounds, places, keys });
      } catch (error) {
        result.reject(error);
      }
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone });
  return result.promise;
}

test("a warm-up sends insertions, finds, puts and gets through a session, and all are answered", async () => {
  const { rounds, places, keys } = await warmedUp(1000);

  expect(rounds).toBeGreaterThan(10);
  expect(places).toBe(rounds * 256);
  expect(keys).toBe(rounds * 32);
});

test.each([0.5, 1, 2, 3])(
  "a warm-up survives turns that end with a frame's last request: %d ms a step",
  async (workMs) => {
    let asked = 0;

    expect(await warmedUp(Infinity, false, () => asked++ < 3, workMs)).toEqual({
      rounds: 3,
      places: 768,
      keys: 96,
    });
  },
);

test("a warm-up ends at its limit of time", async () => {
  expect(await warmedUp(0)).toEqual({ rounds: 0, places: 0, keys: 0 });
});

test("a warm-up ends when it is no longer wanted", async () => {
  let asked = 0;

  expect(await warmedUp(1000, false, () => asked++ < 2)).toMatchObject({ rounds: 2 });
});

test("a warm-up whose requests fail says so", async () => {
  await expect(warmedUp(1000, true)).rejects.toThrow("a warm-up request failed");
});
