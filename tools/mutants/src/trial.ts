import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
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
      /** The limit of each test. */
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
  /** The test file that failed or hung, if one did. */
  readonly failedFile?: string | undefined;
  /** The time of the slowest test, if all passed. */
  readonly longestTestMs?: number;
}

/** What a trial passes to changed.vitest.config.ts. */
export interface TrialPlan {
  readonly files: readonly string[];
  /** Gets a line with the path of the test file whenever a file or a test begins. */
  readonly progressFile: string;
  /** Gets the `TrialReport`, as JSON. */
  readonly reportFile: string;
}

export interface TrialReport {
  readonly passed: number;
  readonly failure: Failure | undefined;
}

interface Failure {
  /** `setup` means that a file did not load, or that a hook for all its tests failed. */
  readonly type: "test" | "setup" | "unhandled";
  /** The absolute path of the test file. A crash of the worker has none. */
  readonly path: string | undefined;
  readonly message: string;
}

const VITEST: string = join(ROOT, "node_modules/vitest/vitest.mjs");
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
  // A trial without changes must run the same programs as one with them, and so no bundle either.
  const { BUNDLE_DIR: _bundle, ...variables } = changedEnvironment(changes);
  const env = { NODE_COMPILE_CACHE: COMPILE_CACHE, ...variables };
  return trial.type === "tests" ? runTests(env, trial) : runSeeds(env, trial);
}

async function runTests(
  env: NodeJS.ProcessEnv,
  trial: Trial & { readonly type: "tests" },
): Promise<Verdict> {
  const { files, name, seedFactor, limitMs } = trial;
  const folder = mkdtempSync(join(tmpdir(), "kvs-mutant-"));
  try {
    const plan: TrialPlan = {
      files,
      progressFile: join(folder, "progress"),
      reportFile: join(folder, "report.json"),
    };
    writeFileSync(plan.progressFile, "");
    const given = [VITEST, "run", "--config", VITEST_CONFIG, "-t", RegExp.escape(name)];
    const ended = await runLimited(process.execPath, given, {
      cwd: ROOT,
      env: { ...env, TRIAL_PLAN: JSON.stringify(plan), TEST_SEEDS: String(seedFactor) },
      limitMs,
      readProgress: () => statSync(plan.progressFile).size,
    });
    return judgeTests(plan, ended, name);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function judgeTests(
  { files, progressFile, reportFile }: TrialPlan,
  ended: Ended,
  name: string,
): Verdict {
  const fileAt = (path: string): string | undefined => files.find((file) => path.endsWith(file));
  const lastFile = fileAt(readFileSync(progressFile, "utf8").trimEnd());
  if (ended.isLate) return { type: "noticed", reason: "a test does not end", failedFile: lastFile };
  if (!existsSync(reportFile)) {
    const reason = `Vitest left no report: ${ended.output.trim()}`;
    return { type: "unfit", reason, failedFile: lastFile };
  }
  const { passed, failure } = JSON.parse(readFileSync(reportFile, "utf8")) as TrialReport;
  if (failure !== undefined) {
    const type = showsNothing(failure, name) ? "unfit" : "noticed";
    const failedFile = fileAt(failure.path ?? "") ?? lastFile;
    return { type, reason: firstLine(failure.message), failedFile };
  }
  if (passed === 0 && name !== "") {
    return { type: "unfit", reason: `no test in ${files.join()} is called "${name}"` };
  }
  if (ended.exitCode !== 0) {
    return { type: "unfit", reason: `Vitest failed: ${ended.output.trim()}`, failedFile: lastFile };
  }
  return { type: "unseen", reason: `${passed} tests pass`, longestTestMs: ended.longestStepMs };
}

/** Whether a failure says nothing about the tests' power to find bugs. */
function showsNothing({ type, message }: Failure, name: string): boolean {
  // The named test has not run, or the changed source has not loaded.
  if (type === "setup" && (name !== "" || /^SyntaxError| does not fit /u.test(message)))
    return true;
  // A test's own timeout goes by the clock, and so may come from a busy machine. A name that is not defined is no subtle bug.
  return /(?:Test|Hook) timed out|ReferenceError/u.test(firstLine(message));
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
