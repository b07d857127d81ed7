import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type Change, ROOT, changedEnvironment } from "./change.ts";
import { type Mutant } from "./catalogue.ts";
import { type Ended, runLimited } from "./run-limited.ts";

/** One run of tests or seeds that should notice a change of the sources. */
export type Trial =
  | {
      readonly type: "tests";
      /** From the root, in the order in which they run. */
      readonly files: readonly string[];
      /** A part of the names of those to run. */
      readonly name: string;
      /** The value of `TEST_SEEDS`, which multiplies the repetitions of randomized tests. */
      readonly seedFactor: number;
      readonly limitMs: number;
    }
  | {
      readonly type: "seeds";
      readonly scenario: string;
      readonly seed: number;
      /** If `seed` finds nothing, the seeds from 1 to this one are tried. */
      readonly others: number;
      readonly shows?: RegExp | undefined;
      readonly limitMs: number;
    };

/**
 * `noticed`: a test failed, or a seed found a broken promise. `unseen`: all went well. `unfit`: the trial did not run
 * as intended, and shows nothing.
 */
export interface Verdict {
  readonly type: "noticed" | "unseen" | "unfit";
  /** By what, or why. */
  readonly reason: string;
  /** The test file that failed, if one did. */
  readonly failedFile?: string;
}

const VITEST_CONFIG: string = join(import.meta.dirname, "../changed.vitest.config.ts");
const SIMULATOR: string = join(ROOT, "tools/simulator/src/main.ts");
/** Seeds that are tried when the one that is named does not find a mutant any more. */
const SEEDS_MAX = 200;
/** A mutant may make its test loop or wait for ever. Times are counted as `runLimited` does. */
const TEST_MAX_MS = 60_000;
/** The same for many seeds. */
const TRIAL_MAX_MS = 600_000;
/** The test that notices a written mutant may need more seeds than CI tries. */
const SEED_FACTOR = 5;
const COMPILE_CACHE: string = join(ROOT, "node_modules/.cache/compile");
const REASON_CHARACTERS_MAX = 160;

/** One trial for each test and each scenario that must notice a mutant. */
export function trialsOf({ tests = {}, seeds = {}, shows }: Mutant): Trial[] {
  return [
    ...Object.entries(tests).map(([file, name]): Trial => ({
      type: "tests",
      files: [file],
      name,
      seedFactor: SEED_FACTOR,
      limitMs: TEST_MAX_MS,
    })),
    ...Object.entries(seeds).map(([scenario, seed]): Trial => ({
      type: "seeds",
      scenario,
      seed,
      others: SEEDS_MAX,
      shows,
      limitMs: TRIAL_MAX_MS,
    })),
  ];
}

/** Runs a trial on changed sources, in processes of its own. */
export function tryChanges(changes: readonly Change[], trial: Trial): Promise<Verdict> {
  const env = { NODE_COMPILE_CACHE: COMPILE_CACHE, ...changedEnvironment(changes) };
  return trial.type === "tests" ? runTests(env, trial) : runSeeds(env, trial);
}

/** What Vitest reports, as far as it is read: https://vitest.dev/guide/reporters.html#json-reporter */
interface Report {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message?: string;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly failureMessages?: readonly string[];
    }[];
  }[];
}

async function runTests(
  env: NodeJS.ProcessEnv,
  { files, name, seedFactor, limitMs }: Trial & { readonly type: "tests" },
): Promise<Verdict> {
  const folder = mkdtempSync(join(tmpdir(), "kvs-mutant-"));
  try {
    const reportFile = join(folder, "report.json");
    const pattern = name.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
    const given = ["run", "--config", VITEST_CONFIG, "-t", pattern];
    const ended = await runLimited(join(ROOT, "node_modules/.bin/vitest"), given, {
      cwd: ROOT,
      env: {
        ...env,
        REPORT_FILE: reportFile,
        TEST_ORDER: JSON.stringify(files),
        TEST_SEEDS: String(seedFactor),
      },
      limitMs,
    });
    if (ended.isLate) return { type: "noticed", reason: "the tests do not end" };
    return judgeReport(reportFile, ended, `no test in ${files.join()} is called "${name}"`);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function judgeReport(file: string, { exitCode, output }: Ended, ifNone: string): Verdict {
  let report: Report;
  try {
    report = JSON.parse(readFileSync(file, "utf8")) as Report;
  } catch {
    return { type: "unfit", reason: `Vitest left no report: ${output.trim()}` };
  }
  const { numPassedTests, numFailedTests, testResults } = report;
  const failure = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .flatMap(({ fullName, failureMessages = [] }) =>
      failureMessages.map((message) => `${fullName}: ${firstLine(message)}`),
    )[0];
  // A test's own timeout goes by the clock, and so may come from a busy machine. A name that is not defined is no subtle bug.
  if (/(?:Test|Hook) timed out|ReferenceError/u.test(failure ?? ""))
    return { type: "unfit", reason: failure! };
  const failed = testResults.find(({ status }) => status === "failed");
  if (numFailedTests > 0) {
    const failedFile = relative(ROOT, failed!.name);
    return { type: "noticed", reason: failure ?? "a test failed", failedFile };
  }
  if (numPassedTests === 0) {
    const message = testResults.find((result) => result.message)?.message;
    return { type: "unfit", reason: message ?? ifNone };
  }
  // An assertion that fails outside any test also ends the run with an error.
  if (exitCode !== 0) return { type: "noticed", reason: "an unhandled error" };
  return { type: "unseen", reason: `${numPassedTests} tests pass` };
}

async function runSeeds(
  env: NodeJS.ProcessEnv,
  { scenario, seed, others, shows, limitMs }: Trial & { readonly type: "seeds" },
): Promise<Verdict> {
  const likely = ["--seed", String(seed)];
  const all = ["--seed", "1", "--seeds", String(others), "--bail"];
  for (const seeds of seed === 1 && shows === undefined ? [all] : [likely, all]) {
    const given = [SIMULATOR, "--scenario", scenario, ...seeds];
    const ended = await runLimited(process.execPath, given, { cwd: ROOT, env, limitMs });
    if (ended.isLate) return { type: "noticed", reason: "the simulation does not end" };
    const found = ended.output.split("\n").filter((line) => line.startsWith("VIOLATION "));
    const sign = found.find((line) => shows === undefined || shows.test(line));
    if (sign !== undefined) return { type: "noticed", reason: firstLine(sign) };
    if (found.length > 0 && seeds === all) {
      return { type: "unseen", reason: `nothing that was found shows ${shows}: ${found[0]}` };
    }
    if (found.length === 0 && ended.exitCode !== 0) {
      return { type: "unfit", reason: ended.output.trim() };
    }
  }
  return { type: "unseen", reason: `${others} seeds of ${scenario} find nothing` };
}

function firstLine(text: string): string {
  return text.split("\n")[0]!.slice(0, REASON_CHARACTERS_MAX);
}
