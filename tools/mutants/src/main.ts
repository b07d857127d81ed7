import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import { createRandom } from "@kvs/env";
import { Command, InvalidArgumentError, Option } from "commander";
import { listMutants } from "./catalogue.ts";
import { ROOT } from "./change.ts";
import { drawChanges } from "./draw.ts";
import { type LineRange, diffSince, git } from "./line-diff.ts";
import { SOURCE_FILE, readTestMap, testsOf } from "./test-map.ts";
import { trialsOf } from "./trial.ts";
import { type Outcome, tryAll, tryOne } from "./try-all.ts";
import { DrawnTrials } from "./try-drawn.ts";

/** The number of changes that `--changed` draws, which takes about ten minutes. */
const CHANGED_COUNT = 30;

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
  .option("--seconds <count>", "the time for the tests of one drawn mutant", parseCount, 60)
  .option("--jobs <count>", "mutants that run at the same time", parseCount, 1)
  .parse();
const options = command.opts<{
  list?: true;
  draw?: number;
  changed?: string;
  seed?: number;
  only?: number[];
  seconds: number;
  jobs: number;
}>();

const attempts = options.draw === undefined ? listWritten() : await listDrawn(options.draw);
if (!options.list) {
  const outcomes = await tryAll(attempts, { jobs: options.jobs, print: console.log });
  const noticed = outcomes.filter(({ type }) => type === "noticed").length;
  console.log(`${noticed} noticed, ${outcomes.length - noticed} not`);
  if (noticed < outcomes.length) process.exitCode = 1;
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
  const changes = drawn.filter((_, index) => options.only?.includes(index + 1) ?? true);
  if (options.list) {
    for (const { id, find, replace } of changes) console.log(`${id}\n- ${find}\n+ ${replace}`);
    return [];
  }
  const map = readTestMap();
  if (map === undefined) command.error("error: there is no test map yet; run pnpm coverage first");
  const diff = diffSince(map.commit);
  const trials = new DrawnTrials(options.seconds * 1000);
  return changes.map((change) => () => {
    const tests = testsOf(map, diff, change).filter(({ file }) => exists(file));
    return trials.run(change, tests);
  });
}

/** Returns the lines that the command line selects, by file. */
function listCandidates(): Map<string, readonly LineRange[]> {
  const sources = git("ls-files", "--cached", "--others", "--exclude-standard").filter((file) =>
    SOURCE_FILE.test(file),
  );
  const unknown = command.args.find((name) => !sources.some((file) => isNamed(file, name)));
  if (unknown !== undefined) command.error(`error: no source file matches ${unknown}`);
  const diff = options.changed === undefined ? undefined : diffSince(options.changed);
  const candidates = new Map<string, readonly LineRange[]>();
  for (const file of sources.toSorted()) {
    const isSelected =
      command.args.length === 0 || command.args.some((name) => isNamed(file, name));
    if (!isSelected || !exists(file) || diff?.has(file) === false) continue;
    const changed = diff?.get(file)!.map(({ after }) => after);
    candidates.set(file, changed ?? [{ start: 1, end: Infinity }]);
  }
  return candidates;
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
