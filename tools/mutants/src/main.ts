import { randomInt } from "node:crypto";
import { createRandom } from "@kvs/env";
import { Command, InvalidArgumentError } from "commander";
import { AREAS, type Area } from "./areas.ts";
import { listMutants } from "./catalogue.ts";
import { type Change } from "./change.ts";
import { drawChanges } from "./draw.ts";
import { TRIAL_MAX_MS, type Trial, calibrate, trialsOf } from "./trial.ts";
import { type Attempt, type Outcome, tryAll } from "./try-all.ts";

/** Seeds that are tried if no test notices a drawn change. */
const SEEDS = 5;
/** Changes that are drawn after all mutants have run: two in each area. */
const FURTHER_CHANGES: number = 2 * AREAS.length;

// Tests run in process groups of their own, which end when this process does.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => process.exit(130));
}

const areaNames = AREAS.map(({ name }) => name).join(", ");
const command = new Command("pnpm mutants")
  .description("puts each deliberate bug into the sources, and checks that its tests notice")
  .argument(
    "[names...]",
    "mutants, or the beginnings of their names; with --draw areas, or changes such as tree.7; default: all, then some drawn changes",
  )
  .option("--list", "list the mutants or changes, and run nothing")
  .option("--draw <count>", `instead draw this many small changes in ${areaNames}`, parseCount)
  .option("--seed <seed>", "the seed of the draw; default: a random one", parseCount)
  .option("--quick", "try drawn changes with the quick tests of their area only")
  .option("--jobs <count>", "tests that run at the same time", parseCount, 1)
  .parse();
const options = command.opts<{
  list?: true;
  quick?: true;
  draw?: number;
  seed?: number;
  jobs: number;
}>();

if (options.draw !== undefined) {
  const outcomes = await tryDrawn(options.draw);
  if (!summarize(outcomes)) process.exitCode = 1;
} else if (options.list) {
  for (const { id, breaks } of listMutants().values()) console.log(`${id.padEnd(36)} ${breaks}`);
} else {
  if (!summarize(await tryAndPrint(listAttempts()))) process.exitCode = 1;
  // Some drawn changes alter no behaviour, so a survivor is for reading and does not fail the run.
  if (command.args.length === 0) summarize(await tryDrawn(FURTHER_CHANGES));
}

function tryAndPrint(attempts: readonly Attempt[]): Promise<Outcome[]> {
  return tryAll(attempts, { jobs: options.jobs, print: (line) => console.log(line) });
}

/** Prints the sums, and returns whether all were noticed. */
function summarize(outcomes: readonly Outcome[]): boolean {
  const noticed = outcomes.filter(({ type }) => type === "noticed").length;
  if (outcomes.length > 0) console.log(`${noticed} noticed, ${outcomes.length - noticed} not`);
  return noticed === outcomes.length;
}

/** One attempt for each trial of the mutants that the command line names. */
function listAttempts(): Attempt[] {
  const names = command.args;
  const mutants = [...listMutants().values()].filter(
    ({ id }) => names.length === 0 || names.some((name) => id.startsWith(name)),
  );
  if (mutants.length === 0) command.error(`error: there is no mutant ${names.join(" or ")}`);
  return mutants.flatMap((change) =>
    trialsOf(change).map((trial) => ({ change, trials: [trial] })),
  );
}

async function tryDrawn(count: number): Promise<Outcome[]> {
  const seed = options.seed ?? randomInt(2 ** 31);
  const names = command.args.map((name) => name.replace(/\.\d+$/u, ""));
  const unknown = names.find((name) => AREAS.every((area) => area.name !== name));
  if (unknown !== undefined) command.error(`error: ${unknown} is no area; there are ${areaNames}`);
  const areas = AREAS.filter(({ name }) => names.length === 0 || names.includes(name));
  console.log(`pnpm mutants --draw ${count} --seed ${seed} ${command.args.join(" ")}`.trim());
  const outcomes: Outcome[] = [];
  for (const [at, area] of areas.entries()) {
    const share = Math.floor((count + areas.length - 1 - at) / areas.length);
    const changes = await drawNamed(area, share, seed);
    if (options.list) {
      for (const { id, find, replace } of changes) console.log(`${id}\n- ${find}\n+ ${replace}`);
    } else {
      outcomes.push(...(await tryInArea(area, changes)));
    }
  }
  return outcomes;
}

/** The changes of an area that the command line names by number, or else its share. */
async function drawNamed(area: Area, share: number, seed: number): Promise<Change[]> {
  const numbers = command.args
    .filter((name) => name.startsWith(`${area.name}.`))
    .map((name) => Number(name.slice(area.name.length + 1)));
  const random = createRandom(seed).split(area.name);
  const changes = await drawChanges(area, Math.max(share, ...numbers), random);
  return changes.filter((_, at) => numbers.length === 0 || numbers.includes(at + 1));
}

async function tryInArea(area: Area, changes: readonly Change[]): Promise<Outcome[]> {
  if (changes.length === 0) return [];
  const trials: Trial[] = [];
  for (const trial of trialsIn(area)) trials.push(await calibrate(trial));
  return tryAndPrint(changes.map((change) => ({ change, trials })));
}

function trialsIn({ quickTests, slowTests, scenario }: Area): Trial[] {
  const limitMs = TRIAL_MAX_MS;
  const quick: Trial = { type: "tests", files: quickTests, name: "", limitMs };
  if (options.quick) return [quick];
  return [
    quick,
    { ...quick, files: slowTests },
    { type: "seeds", scenario, seed: 1, others: SEEDS, limitMs },
  ];
}

function parseCount(text: string): number {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count > 0) return count;
  throw new InvalidArgumentError("It is an integer above 0.");
}
