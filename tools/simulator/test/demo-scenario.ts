import {
  CRASH_IMAGES,
  CRASH_POINTS,
  CRASH_POINTS_IN_RECOVERY,
  type Scenario,
  type SeedResult,
} from "../src/scenario.ts";

/**
 * A scenario without a simulator, for tests of the command: seeds that end with 7 violate,
 * seed 1001 throws, seed 1002 has a hash by chance.
 */
export const demoScenario: Scenario = {
  name: "demo",
  description: "a scenario for tests",
  faultKinds: ["disk.full", "net.cut"],
  run: async (seed, options) => {
    options.onTrace?.({ at: 0 });
    if (seed === 1001) throw new Error("the world ended");
    const isBroken = seed % 10 === 7;
    const shaky = seed === 1002 ? Math.floor(Math.random() * 2 ** 40) : 0;
    const result: SeedResult = {
      violations: isBroken ? ["a record was lost"] : [],
      simulatedSeconds: 1.5,
      operations: 10,
      faults: new Map([
        ["net.cut", seed % 2],
        [CRASH_POINTS, 30],
        [CRASH_POINTS_IN_RECOVERY, 10],
        [CRASH_IMAGES, 4],
      ]),
      probes: new Map([["reached", 1]]),
      buggifySites: new Map([["site", 0]]),
      hash: (seed * 0x1_0001 + shaky).toString(16).padStart(16, "0"),
    };
    return {
      ...result,
      ...(options.wantsHistory === true ? { history: ['{"index":0}', '{"index":1}'] } : {}),
    };
  },
};

/** How each of the first seeds of `brokenScenario` fails to give a result. */
const BREAKAGES: ReadonlyMap<number, () => void> = new Map<number, () => void>([
  [1, () => void Promise.reject(new Error("nobody waits for this"))],
  [2, () => undefined],
  [3, () => process.exit(13)],
  [4, () => void process.kill(process.pid, "SIGKILL")],
  [100, () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)],
]);

/**
 * Seed 1 throws in the background, seed 2 stands still, seeds 3 and 4 end the process, and seed 100
 * blocks it for ever. It must run in a process of its own.
 */
const brokenScenario: Scenario = {
  ...demoScenario,
  name: "broken",
  hasNodes: true,
  run: (seed, options) => {
    const breakage = BREAKAGES.get(seed);
    if (breakage === undefined) return demoScenario.run(seed, options);
    breakage();
    return new Promise(() => undefined);
  },
};

export const DEMO_SCENARIOS: readonly Scenario[] = [demoScenario, brokenScenario];
