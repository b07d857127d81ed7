/**
 * Runs of whole scenarios for tests. A test that needs rare states runs the seeds that
 * listed-seeds.json has under its name, and no others. A change to the sources can move those
 * states to other seeds. The test then fails, and `RELIST_COMMAND` searches for new ones.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { type Counts, type Scenario, type SeedResult } from "../src/scenario.ts";
import { addCounts } from "../src/tally.ts";

const LIST_FILE = join(import.meta.dirname, "listed-seeds.json");
/** The files run one at a time, because they all rewrite the same list. */
const RELIST_COMMAND = "KVS_REWRITE=1 vitest run --no-file-parallelism";
/** The search for new seeds gives up after this seed. */
const SEARCHED_SEEDS_MAX = 300;

/** A scenario, or a run with fixed knobs. Its name is its key in the list. */
export type SeededRun = Pick<Scenario, "name" | "run">;

/** The name of a probe or a fault that must occur, or its name and how often it must occur. */
export type State = string | readonly [name: string, least: number];

type Recording = SeedResult & { readonly trace: readonly string[] };

/** A seed takes seconds, and several tests look at a scenario's first one. */
const firstRuns = new Map<string, Promise<Recording>>();

/**
 * Runs the listed seeds. None may find a violation, and together they must reach all `states`.
 * With `KVS_REWRITE=1`, seeds that miss a state are replaced in the list instead.
 *
 * @returns How often each probe and fault occurred.
 */
export async function runListedSeeds(run: SeededRun, states: readonly State[]): Promise<Counts> {
  const bySeed = new Map<number, Counts>();
  for (const seed of listedSeedsOf(run)) bySeed.set(seed, await countStates(run, seed));
  let counts = sumOf(bySeed.values());
  if (process.env["KVS_REWRITE"] === "1" && shortfallOf(states, counts) > 0) {
    const chosen = await searchSeeds(run, states, bySeed);
    writeList({ ...readList(), [run.name]: [...chosen.keys()] });
    counts = sumOf(chosen.values());
  }
  const advice =
    `the listed seeds of "${run.name}" must reach these states; ` +
    `to list new seeds, run: ${RELIST_COMMAND} ${expect.getState().testPath}`;
  expect(
    states.filter((state) => shortfallOf([state], counts) > 0),
    advice,
  ).toEqual([]);
  return counts;
}

/** Runs a seed on four nodes, with its trace and its history. */
export async function record(run: SeededRun, seed: number): Promise<Recording> {
  const trace: string[] = [];
  const onTrace = (event: object): void => void trace.push(JSON.stringify(event));
  return { ...(await run.run(seed, { nodes: 4, wantsHistory: true, onTrace })), trace };
}

export function firstSeedOf(run: SeededRun): number {
  return listedSeedsOf(run)[0]!;
}

/** The run of the first listed seed, with its trace and its history. */
export function firstRunOf(run: SeededRun): Promise<Recording> {
  const seed = firstSeedOf(run);
  const key = `${run.name} ${seed}`;
  if (!firstRuns.has(key)) firstRuns.set(key, record(run, seed));
  return firstRuns.get(key)!;
}

function listedSeedsOf({ name }: SeededRun): readonly number[] {
  return readList()[name] ?? [1];
}

async function countStates(run: SeededRun, seed: number): Promise<Counts> {
  // Other tests read the recording of a whole scenario. For other runs, it would only cost time.
  const isRecorded = "description" in run && seed === firstSeedOf(run);
  const { violations, probes, faults } = await (isRecorded ? firstRunOf(run) : run.run(seed, {}));
  expect(violations, `seed ${seed} of "${run.name}"`).toEqual([]);
  return sumOf([probes, faults]);
}

/** Tries seeds from 1 until all states are reached, and then picks few of them, the best first. */
async function searchSeeds(
  run: SeededRun,
  states: readonly State[],
  known: ReadonlyMap<number, Counts>,
): Promise<Map<number, Counts>> {
  const tried = new Map(known);
  for (let seed = 1; shortfallOf(states, sumOf(tried.values())) > 0; seed++) {
    if (seed > SEARCHED_SEEDS_MAX) {
      const missing = states.filter((state) => shortfallOf([state], sumOf(tried.values())) > 0);
      expect.fail(`no seed of "${run.name}" below ${seed} reaches ${missing.join("; ")}`);
    }
    if (!tried.has(seed)) tried.set(seed, await countStates(run, seed));
  }
  const chosen = new Map<number, Counts>();
  const shortfallWith = (...more: Counts[]): number =>
    shortfallOf(states, sumOf([...chosen.values(), ...more]));
  while (shortfallWith() > 0) {
    const [seed, counts] = [...tried]
      .filter(([each]) => !chosen.has(each))
      .reduce((best, next) => (shortfallWith(next[1]) < shortfallWith(best[1]) ? next : best));
    chosen.set(seed, counts);
  }
  return chosen;
}

/** How many states are missing. A state that must occur several times counts in part. */
function shortfallOf(states: readonly State[], counts: Counts): number {
  return states.reduce((sum: number, state) => {
    const [name, least] = typeof state === "string" ? [state, 1] : state;
    return sum + Math.max(0, 1 - (counts.get(name) ?? 0) / least);
  }, 0);
}

function sumOf(all: Iterable<Counts>): Counts {
  const sums = new Map<string, number>();
  for (const counts of all) addCounts(sums, counts);
  return sums;
}

function readList(): Readonly<Record<string, readonly number[]>> {
  return JSON.parse(readFileSync(LIST_FILE, "utf8")) as Record<string, number[]>;
}

/** Writes the list as the formatter would. */
function writeList(list: Readonly<Record<string, readonly number[]>>): void {
  const lines = Object.keys(list)
    .toSorted()
    .map((name) => `  ${JSON.stringify(name)}: [${list[name]!.join(", ")}]`);
  writeFileSync(LIST_FILE, `{\n${lines.join(",\n")}\n}\n`);
}
