import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import { createRandom } from "@kvs/env";
import { Command, InvalidArgumentError, Option } from "commander";
import { listMutants } from "./catalogue.ts";
import { ROOT } from "./change.ts";
import { type LineRange, WHOLE_FILE, git, linesChangedSince } from "./changed-lines.ts";
import { drawChanges } from "./draw.ts";
import { listDeepTests, listSimulatorTests, listUsualTests, readCosts } from "./test-files.ts";
import { trialsOf } from "./trial.ts";
import { type Outcome, describeOutcome, tryAll, tryOne } from "./try-all.ts";
import { DrawnTrials, USUAL_TIERS, tryDeepTier } from "./try-drawn.ts";

/** The number of changes that `--changed` draws. */
const CHANGED_COUNT = 20;
/** The files that mutants are drawn from. */
const SOURCE_FILE = /^(?:packages|apps)\/[^/]+\/src\/.+\.ts$/u;

// Tests run in process groups of their own, which end when this process does.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => process.exit(130));
}

const command: Command = new Command("pnpm mutants")
  .description("injects deliberate bugs into the sources, and checks that tests notice them")
  .argument(
    "[names...]",
    "prefixes of the ids of written mutants; with --draw or --changed, source files, folders or globs",
  )
  .option("--list", "list the mutants, and run nothing")
  .option("--draw <count>", "draw this many random mutants", parseCount)
  .addOption(
    new Option(
      "--changed <commit>",
      `draw from the lines that changed since a commit; implies --draw ${CHANGED_COUNT}`,
    ).implies({ draw: CHANGED_COUNT }),
  )
  .option("--seed <seed>", "the seed of the draw; default: a random one", parseCount)
  .option("--only <numbers>", "run only these of the drawn mutants, such as 7,12", (text) =>
    text.split(",").map((number) => parseCount(number)),
  )
  .option("--deep", "also run the survivors of a draw against the simulator and the deep tier")
  .option("--jobs <count>", "mutants that run at the same time", parseCount, 1)
  .parse();
const options = command.opts<{
  list?: true;
  draw?: number;
  changed?: string;
  seed?: number;
  only?: number[];
  deep?: true;
  jobs: number;
}>();

if (options.draw === undefined && (options.deep ?? options.seed ?? options.only) !== undefined) {
  command.error("error: --deep, --seed and --only must be used with --draw or --changed");
}

const costs = readCosts();
const attempts = options.draw === undefined ? listWritten() : await listDrawn(options.draw);
if (!options.list) {
  let outcomes = await tryAll(attempts, { jobs: options.jobs, print: console.log });
  if (options.deep) outcomes = await retrySurvivors(outcomes);
  const { noticed = [], deep = [] } = Object.groupBy(outcomes, ({ type }) => type);
  const onlyDeep = options.deep ? `, ${deep.length} only by the deep tier` : "";
  console.log(
    `${noticed.length} noticed${onlyDeep}, ${outcomes.length - noticed.length - deep.length} not`,
  );
  if (noticed.length < outcomes.length) process.exitCode = 1;
}

/** Returns one attempt for each trial of the written mutants that the command line names. */
function listWritten(): (() => Promise<Outcome>)[] {
  const names = command.args;
  const mutants = [...listMutants().values()].filter(
    ({ id }) => names.length === 0 || names.some((name) => id.startsWith(name)),
  );
  if (mutants.length === 0) command.error(`error: there is no mutant ${names.join(" or ")}`);
  if (options.list) for (const { id, breaks } of mutants) console.log(`${id.padEnd(36)} ${breaks}`);
  return mutants.flatMap((change) =>
    trialsOf(change).map((trial) => () => tryOne({ change, trials: [trial] })),
  );
}

/** Returns one attempt for each drawn change. */
async function listDrawn(count: number): Promise<(() => Promise<Outcome>)[]> {
  const seed = options.seed ?? randomInt(1, 2 ** 31);
  console.log(`To repeat this draw, pass --seed ${seed}`);
  const drawn = await drawChanges(listCandidates(), count, createRandom(seed));
  if (drawn.length < count) console.log(`The selected lines allow only ${drawn.length} mutants`);
  const missing = options.only?.find((number) => number > drawn.length);
  if (missing !== undefined)
    command.error(`error: --only must be at most ${drawn.length}, but got ${missing}`);
  const changes = drawn.filter((_, index) => options.only?.includes(index + 1) ?? true);
  if (options.list) {
    for (const { id, find, replace } of changes) console.log(`${id}\n- ${find}\n+ ${replace}`);
    return [];
  }
  const trials = new DrawnTrials(USUAL_TIERS);
  return changes.map((change) => () => trials.tryAlone(change, listUsualTests(change.file, costs)));
}

/** Replaces the outcome of each survivor with that of the deep tier, and prints it as it comes. */
async function retrySurvivors(first: readonly Outcome[]): Promise<Outcome[]> {
  const survivors = first
    .filter(({ failedFile }) => failedFile === undefined)
    .map(({ change }) => change);
  const outcomes = first.filter(({ change }) => !survivors.includes(change));
  console.log(`Running ${survivors.length} survivors against the simulator and the deep tier`);
  const tests = {
    usual: listSimulatorTests(costs),
    listDeep: (sources: readonly string[]) => listDeepTests(sources, costs),
  };
  for await (const outcome of tryDeepTier(survivors, tests)) {
    console.log(describeOutcome(outcome));
    outcomes.push(outcome);
  }
  return outcomes;
}

/** Returns the lines that the command line selects, by file. */
function listCandidates(): Map<string, readonly LineRange[]> {
  const sources = git("ls-files", "--cached", "--others", "--exclude-standard").filter((file) =>
    SOURCE_FILE.test(file),
  );
  const unknown = command.args.find((name) => !sources.some((file) => isNamed(file, name)));
  if (unknown !== undefined) command.error(`error: no source file matches ${unknown}`);
  const diff = options.changed === undefined ? undefined : readChangedLines(options.changed);
  const candidates = new Map<string, readonly LineRange[]>();
  for (const file of sources.toSorted()) {
    const isSelected =
      command.args.length === 0 || command.args.some((name) => isNamed(file, name));
    if (!isSelected || !exists(file) || diff?.has(file) === false) continue;
    candidates.set(file, diff?.get(file) ?? WHOLE_FILE);
  }
  return candidates;
}

function readChangedLines(commit: string): Map<string, readonly LineRange[]> {
  if (git("rev-parse", "--revs-only", commit).length === 0) {
    command.error(`error: --changed must name a commit, but got ${commit}`);
  }
  return linesChangedSince(commit);
}

function exists(file: string): boolean {
  return existsSync(join(ROOT, file));
}

function isNamed(file: string, name: string): boolean {
  return matchesGlob(file, name) || matchesGlob(file, `${name.replace(/\/$/u, "")}/**`);
}

function parseCount(text: string): number {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count > 0) return count;
  throw new InvalidArgumentError("It must be a positive integer.");
}
