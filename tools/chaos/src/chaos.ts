import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { createRandom } from "@kvs/env";
import { type Mutant, activeChanges, changedEnvironment, changesOf } from "@kvs/mutants-tool";
import { type ChaosRequest, UsageError, parseArguments } from "./command-line.ts";
import { Sandbox } from "./sandbox.ts";
import { type Scenario, type ScenarioResult } from "./scenario.ts";

const MAIN = fileURLToPath(new URL("./main.ts", import.meta.url));
const CLIENT = "packages/client/";
const MS_PER_MINUTE = 60_000;
/** Broken promises that are printed; all are counted. */
const VIOLATIONS_PRINTED = 20;

export interface ChaosOutput {
  print(text: string): void;
  warn(text: string): void;
}

/**
 * Runs what the arguments ask for.
 *
 * @returns The exit code: 0 if every promise was kept, or could not be tried here; 1 if not; 2 if
 *   the arguments make no sense.
 */
export async function chaos(
  given: readonly string[],
  scenarios: readonly Scenario[],
  output: ChaosOutput,
): Promise<number> {
  let request: ChaosRequest;
  try {
    request = parseArguments(given, scenarios);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    if (error.exitCode === 0) output.print(`${error.message}\n`);
    else output.warn(`${error.message}\n`);
    return error.exitCode;
  }
  // A cluster's clients run in this process, the processes that write load their bugs themselves.
  const bugs = changesOf(request.mutants).filter(({ file }) => file.startsWith(CLIENT));
  if (bugs.length > 0 && activeChanges().length === 0) return runWith(bugs, given);
  const wanted = scenarios.filter(({ name, isOnlyByName }) =>
    request.scenario === undefined ? isOnlyByName !== true : name === request.scenario,
  );
  const seed = request.seed ?? randomInt(2 ** 31);
  let exitCode = 0;
  for (const scenario of wanted) {
    const minutes = (request.minutes ?? Infinity) / wanted.length;
    const result = await runOne(scenario, { request, seed, minutes }, output);
    if (result.violations.length > 0) exitCode = 1;
    if (request.isJson) {
      output.print(`${JSON.stringify({ scenario: scenario.name, seed, ...result })}\n`);
    }
  }
  return exitCode;
}

/** Runs the same once more, in a process whose clients have these bugs. @returns Its exit code. */
async function runWith(bugs: readonly Mutant[], given: readonly string[]): Promise<number> {
  const env = changedEnvironment(bugs);
  const child = spawn(process.execPath, [MAIN, ...given], { env, stdio: "inherit" });
  const [exitCode] = (await once(child, "close")) as [number | null];
  return exitCode ?? 1;
}

interface Run {
  readonly request: ChaosRequest;
  readonly seed: number;
  readonly minutes: number;
}

async function runOne(
  scenario: Scenario,
  { request, seed, minutes }: Run,
  output: ChaosOutput,
): Promise<ScenarioResult> {
  const say = (text: string): void => output.warn(`${scenario.name}: ${text}\n`);
  const rounds = request.rounds ?? (request.minutes === undefined ? scenario.rounds : Infinity);
  const begin = performance.now();
  const sandbox = Sandbox.create();
  say(`seed ${seed}, in ${sandbox.folder}`);
  try {
    const result = await scenario.run({
      random: createRandom(seed).split(scenario.name),
      sandbox,
      mutants: request.mutants,
      historyFile: request.history,
      minutes: request.minutes === undefined ? undefined : minutes,
      wantsMore: (done) =>
        done < rounds && (done === 0 || performance.now() - begin < minutes * MS_PER_MINUTE),
      progress: say,
    });
    describe(result).forEach(say);
    return result;
  } finally {
    sandbox.clean();
  }
}

function describe(result: ScenarioResult): string[] {
  const { rounds, acknowledged, violations, skipped, counts } = result;
  const lines = skipped === undefined ? [] : [`skipped: ${skipped}`];
  const details = Object.entries(counts).map(([name, count]) => `${name} ${count}`);
  if (rounds > 0) {
    lines.push(`${rounds} rounds, ${acknowledged} answers; ${details.join(", ")}`);
    lines.push(`${violations.length} violations`);
  }
  return [...lines, ...violations.slice(0, VIOLATIONS_PRINTED).map((text) => `VIOLATION ${text}`)];
}
