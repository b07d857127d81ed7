import { type DocumentValue } from "@kvs/codec";
import { type Environment, type ShortcutName, createRandom, sleep } from "@kvs/env/internal";
import { type Answer, type Call, KvsSide, isRead } from "@kvs/oracle-tool";
import { checkIndexes, openEngine } from "@kvs/query/engine/internal";
import { SIM_EPOCH_MS, Simulation, type SimulationResult } from "@kvs/sim/internal";
import { type SeedOptions } from "../../scenario.ts";
import { withSmallThresholds } from "../model/small-thresholds.ts";

const STORE = { path: "data", memoryBytes: 4 << 20, segmentBytes: 1 << 20 };
/** The engine packs the points of a time series in the background, within this time. */
const PAUSE_MS = 3000;
const CALLS_PER_PAUSE = 10;
const LIMIT_MS = 3_600_000;
const SMALL_THRESHOLDS_SHARE = 0.75;

/** The reads that show the final state, through each index. */
const FINAL_READS: readonly Call[] = [{ method: "find" }, { method: "countDocuments" }];

/** One call and its answer. A read is a step for each hint. */
export interface Step {
  readonly call: Call;
  readonly hint: DocumentValue | undefined;
  readonly answer: Answer;
  /** The shortcuts that the engine took meanwhile. */
  readonly taken: readonly string[];
}

export interface Play {
  readonly steps: readonly Step[];
  /** Where the indexes do not match the documents at the end. */
  readonly problems: readonly string[];
  readonly result: SimulationResult;
}

interface PlayOptions extends Pick<SeedOptions, "onTrace"> {
  readonly seed: number;
  readonly shortcutsOff: readonly ShortcutName[];
}

/** Makes the calls, one at a time, on a new embedded database without faults. */
export async function playCalls(calls: readonly Call[], options: PlayOptions): Promise<Play> {
  const { seed, shortcutsOff, onTrace } = options;
  const knobs = { buggify: false, shortcutsOff };
  const simulation = new Simulation({ seed, knobs, ...(onTrace && { onTrace }) });
  const isSmall = createRandom(seed).split("thresholds").chance(SMALL_THRESHOLDS_SHARE);
  const steps: Step[] = [];
  const ending: { problems?: readonly string[] } = {};

  const main = async (given: Environment): Promise<void> => {
    const sized = isSmall ? withSmallThresholds(given, seed) : given;
    const environment = withRepeatableIds(sized, seed, () => steps.length);
    const opened = await openEngine(environment, STORE);
    const side = new KvsSide(opened.engine.database("default"), "c");
    const ask = async (call: Call, hint?: DocumentValue): Promise<void> => {
      const before = simulation.hooks.probes();
      const answer = await (isRead(call) ? side.read(call, hint) : side.write(call));
      const taken = Object.entries(simulation.hooks.probes())
        .filter(([name, count]) => name.startsWith("shortcut.") && count !== before[name])
        .map(([name]) => name.slice("shortcut.".length));
      steps.push({ call, hint, answer, taken });
    };
    for (const [at, call] of calls.entries()) {
      await ask(call);
      // The second read has a hint, or meets what the first has left in the caches of plans.
      const hints = side.hintsFor(call);
      if (isRead(call) && hints.length > 1) {
        await ask(call, at % 2 === 0 ? undefined : hints[(at >> 1) % hints.length]);
      }
      if (at % CALLS_PER_PAUSE === CALLS_PER_PAUSE - 1) await sleep(environment.clock, PAUSE_MS);
    }
    for (const call of FINAL_READS) for (const hint of side.hintsFor(call)) await ask(call, hint);
    const problems = await checkIndexes(opened.store);
    await opened.close();
    ending.problems = problems;
  };

  simulation.addHost("n1", { main });
  await simulation.run({ untilMs: LIMIT_MS, until: () => ending.problems !== undefined });
  if (ending.problems === undefined) throw new Error(`step ${steps.length} does not end`);
  return { steps, problems: ending.problems, result: simulation.result() };
}

/**
 * Generated ids and dates must be equal in both engines, although shortcuts save time and random
 * numbers. So the wall clock advances only between steps, and random bytes depend only on the step.
 */
function withRepeatableIds(
  environment: Environment,
  seed: number,
  step: () => number,
): Environment {
  const { clock, random } = environment;
  return {
    ...environment,
    clock: {
      wallMs: () => SIM_EPOCH_MS + step() * PAUSE_MS,
      monotonicMs: () => clock.monotonicMs(),
      schedule: (delayMs, action) => clock.schedule(delayMs, action),
      defer: (action) => clock.defer(action),
    },
    random: {
      fill: (target) => createRandom(seed).split(`step ${step()}`).fill(target),
      nextUint32: () => random.nextUint32(),
      below: (bound) => random.below(bound),
      nextFloat: () => random.nextFloat(),
      chance: (probability) => random.chance(probability),
      split: (label) => random.split(label),
    },
  };
}
