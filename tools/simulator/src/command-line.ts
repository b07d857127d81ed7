import { availableParallelism } from "node:os";
import { resolve } from "node:path";
import { changesOf, listMutants } from "@kvs/mutants-tool";
import { Command, CommanderError, InvalidArgumentError } from "commander";
import { type Scenario } from "./scenario.ts";

/** Which seeds to run, and what to do with them. */
export interface SimRequest {
  /** Whether this is `pnpm fuzz`. Otherwise there is exactly one scenario. */
  readonly isSearch: boolean;
  readonly scenarios: readonly Scenario[];
  /** The first seed; `undefined`: draw one. */
  readonly seed: number | undefined;
  /** How many of each scenario; `undefined`: as many as the time allows. */
  readonly seeds: number | undefined;
  /** Begin no seed after this many minutes. A search also abandons its running seeds then. */
  readonly minutes: number | undefined;
  /** A seed that takes longer is a violation; `undefined`: no limit. */
  readonly timeoutSeconds: number | undefined;
  /** The size of the cluster; `undefined`: the scenario's own. */
  readonly nodes: number | undefined;
  readonly jobs: number;
  readonly isTwice: boolean;
  /** Whether a seed with a violation is the last. */
  readonly isBailing: boolean;
  readonly isJson: boolean;
  readonly mutant: string | undefined;
  /** Absolute paths. */
  readonly historyPath: string | undefined;
  readonly tracePath: string | undefined;
}

/** The user's mistake, or a question that is answered by text: what to print, and how to end. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly exitCode: number;

  constructor(message: string, exitCode = 2) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Processes at once: more never help, and each takes a few hundred megabytes. */
const JOBS_MAX = 256;
/** Two weeks. A timer of Node.js cannot wait twice as long. */
const MINUTES_MAX = 20_000;
/** With their own 100 nodes, a single seed of the scenarios that take `--nodes` would use up their time. */
const SEARCH_NODES = 5;
/** Several times as long as the slowest seeds take on a busy machine. */
const SEARCH_TIMEOUT_SECONDS = 600;

const parseSeed = integerBetween(0, Number.MAX_SAFE_INTEGER);
const parseSeeds = integerBetween(1, 1_000_000_000);
const parseNodes = integerBetween(3, 100);
const parseJobs = integerBetween(1, JOBS_MAX);

interface Options {
  readonly scenario?: string;
  readonly seed?: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly timeout?: number;
  readonly nodes?: number;
  readonly jobs: number;
  readonly twice?: true;
  readonly bail?: true;
  readonly json?: true;
  readonly mutant?: string;
  readonly history?: string;
  readonly trace?: string;
}

/**
 * Reads the arguments of `pnpm sim`.
 *
 * @param folder Relative files resolve against this folder.
 * @throws {UsageError} if something is unknown or does not fit, or a list or help was asked for.
 */
export function parseArguments(
  given: readonly string[],
  scenarios: readonly Scenario[],
  folder: string,
): SimRequest {
  const options = parseOptions(describeSim(), given);
  const scenario = findScenario(options.scenario!, scenarios);
  const isOneSeed = (options.seeds ?? 1) === 1 && options.minutes === undefined;
  if (!isOneSeed && (options.history ?? options.trace) !== undefined) {
    throw new UsageError(
      "error: --history and --trace take one seed: leave out --seeds, --minutes",
    );
  }
  return {
    isSearch: false,
    scenarios: [scenario],
    seed: options.seed,
    seeds: options.seeds ?? (options.minutes === undefined ? 1 : undefined),
    minutes: options.minutes,
    timeoutSeconds: undefined,
    nodes: checkNodes(options.nodes, [scenario]),
    jobs: options.jobs,
    isTwice: options.twice === true,
    isBailing: options.bail === true,
    isJson: options.json === true,
    mutant: options.mutant === undefined ? undefined : findMutant(options.mutant, [scenario]),
    historyPath: options.history === undefined ? undefined : resolve(folder, options.history),
    tracePath: options.trace === undefined ? undefined : resolve(folder, options.trace),
  };
}

/**
 * Reads the arguments of `pnpm fuzz`.
 *
 * @throws {UsageError} as `parseArguments`.
 */
export function parseSearchArguments(
  given: readonly string[],
  known: readonly Scenario[],
): SimRequest {
  const options = parseOptions(describeFuzz(), given);
  const names = options.scenario?.split(",");
  const scenarios = names ? [...new Set(names)].map((name) => findScenario(name, known)) : known;
  const mutant = options.mutant === undefined ? undefined : findMutant(options.mutant, scenarios);
  if ((options.minutes ?? options.seeds) === undefined) {
    throw new UsageError(
      "error: --minutes or --seeds must be given, as in: pnpm fuzz --minutes 10",
    );
  }
  return {
    isSearch: true,
    scenarios,
    seed: options.seed,
    seeds: options.seeds,
    minutes: options.minutes,
    timeoutSeconds: options.timeout,
    nodes: checkNodes(options.nodes, scenarios) ?? SEARCH_NODES,
    jobs: options.jobs,
    isTwice: false,
    isBailing: options.bail === true,
    isJson: false,
    mutant,
    historyPath: undefined,
    tracePath: undefined,
  };
}

function parseOptions(command: Command, given: readonly string[]): Options {
  command.showSuggestionAfterError().allowExcessArguments(false).exitOverride();
  const output: string[] = [];
  const write = (text: string): void => {
    output.push(text);
  };
  command.configureOutput({ writeOut: write, writeErr: write });
  try {
    command.parse(given[0] === "--" ? given.slice(1) : given, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    throw new UsageError(output.join("").trim(), error.exitCode === 0 ? 0 : 2);
  }
  return command.opts<Options & Record<string, unknown>>();
}

function describeSim(): Command {
  return new Command("pnpm sim")
    .requiredOption("--scenario <name>", 'what to simulate; "list" names all')
    .option("--seed <number>", "the first seed; default: drawn, and printed", parseSeed)
    .option("--seeds <count>", "how many seeds, one after the other; default: 1", parseSeeds)
    .option("--minutes <minutes>", "begin no seed after this time", parseMinutes)
    .option("--nodes <count>", "the size of the cluster, where it is free", parseNodes)
    .option("--jobs <count>", "share the seeds between processes", parseJobs, 1)
    .option("--twice", "run each seed twice and compare the trace hashes")
    .option("--bail", "begin no seed after the first violation")
    .option(
      "--mutant <name>",
      'put a deliberate bug into the sources; "list" names those of the scenario',
    )
    .option("--json", "end with one line of JSON")
    .option("--history <file>", "write the history of operations (one seed)")
    .option("--trace <file>", "write the trace of events (one seed)");
}

function describeFuzz(): Command {
  const jobs = Math.min(availableParallelism(), JOBS_MAX);
  return new Command("pnpm fuzz")
    .description(
      "Searches for new bugs: runs new seeds of all scenarios, with equal time for each.",
    )
    .option("--minutes <minutes>", "how long to search", parseMinutes)
    .option("--scenario <names>", 'only these, separated by commas; "list" names all')
    .option("--jobs <count>", "how many processes run seeds", parseJobs, jobs)
    .option("--seed <number>", "the first seed; default: drawn, and printed", parseSeed)
    .option("--seeds <count>", "at most so many seeds of each scenario", parseSeeds)
    .option(
      "--nodes <count>",
      `the size of the cluster, where it is free; default: ${SEARCH_NODES}`,
      parseNodes,
    )
    .option(
      "--timeout <seconds>",
      "report a seed that takes longer as a hang",
      integerBetween(1, MINUTES_MAX * 60),
      SEARCH_TIMEOUT_SECONDS,
    )
    .option("--bail", "begin no seed after the first violation")
    .option("--mutant <name>", 'put a deliberate bug into the sources; "list" names some');
}

function findScenario(name: string, scenarios: readonly Scenario[]): Scenario {
  const lines = scenarios.map((known) => `  ${known.name.padEnd(14)} ${known.description}`);
  if (name === "list") throw new UsageError(lines.join("\n"), 0);
  const found = scenarios.find((known) => known.name === name);
  if (found !== undefined) return found;
  throw new UsageError(`error: there is no scenario "${name}". Known:\n${lines.join("\n")}`);
}

function checkNodes(nodes: number | undefined, scenarios: readonly Scenario[]): number | undefined {
  if (nodes === undefined || scenarios.some(({ hasNodes }) => hasNodes === true)) return nodes;
  const names = scenarios.map(({ name }) => name).join();
  throw new UsageError(`error: --scenario ${names} takes no --nodes`);
}

function findMutant(name: string, scenarios: readonly Scenario[]): string {
  const all = listMutants();
  if (all.has(name)) return name;
  const mutants = scenarios.flatMap((scenario) => [
    ...[...all.values()].filter(({ seeds }) => seeds?.[scenario.name] !== undefined),
    ...changesOf(scenario.unpinnedMutants ?? []),
  ]);
  const lines = [...new Set(mutants.map(({ id }) => `  ${id}`))].join("\n");
  if (name === "list") throw new UsageError(lines, 0);
  throw new UsageError(`error: there is no mutant "${name}". Known:\n${lines}`);
}

function integerBetween(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`It must be an integer from ${least} to ${most}.`);
  };
}

function parseMinutes(text: string): number {
  const value = Number(text);
  if (text.trim() !== "" && value > 0 && value <= MINUTES_MAX) return value;
  throw new InvalidArgumentError(`It must be a positive number, at most ${MINUTES_MAX}.`);
}
