import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "./run-command.ts";

export interface Tier {
  /** Scripts of package.json, cheapest first. The scripts of one stage run in parallel. */
  readonly stages: readonly (readonly string[])[];
  /** The projects of vitest.config.ts that run after the last stage. */
  readonly projects: readonly string[];
  /** The folders whose tests run if the command has no arguments. Default: all. */
  readonly folders?: readonly string[];
  /** Environment variables for the tests. */
  readonly variables: Readonly<Record<string, string>>;
  /** Arguments that Vitest always gets in this tier. */
  readonly vitestArguments?: readonly string[];
}

export interface TierOptions {
  readonly root: string;
  readonly vitestArguments: readonly string[];
  readonly stop: AbortSignal;
  readonly print: (line: string) => void;
}

/** Each script and each test counts once. */
export interface Counts {
  readonly passed: number;
  readonly failed: number;
}

/** The part of Vitest's JSON report that is read here. */
interface TestReport {
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly status: string; readonly fullName: string }[];
  }[];
}

/**
 * Runs the stages of a tier and then its tests, and stops after the first stage that fails. The
 * last line that it prints is `N passed, N failed`.
 */
export async function runTier(tier: Tier, options: TierOptions): Promise<Counts> {
  const startMs = performance.now();
  const stages = [
    ...tier.stages.map((scripts) => () => scripts.map((script) => runScript(script, options))),
    () => [runTests(tier, options)],
  ];
  let passed = 0;
  let failed = 0;
  for (const start of stages) {
    for (const counts of await Promise.all(start())) {
      passed += counts.passed;
      failed += counts.failed;
    }
    if (failed > 0) break;
  }
  const ending = options.stop.aborted ? "Interrupted" : "Finished";
  options.print(`${ending} after ${secondsSince(startMs)}.`);
  options.print(`${passed} passed, ${failed} failed`);
  return { passed, failed };
}

async function runScript(script: string, { root, stop, print }: TierOptions): Promise<Counts> {
  const startMs = performance.now();
  print(`run  ${script}`);
  const words = ["--silent", "run", "--", ...script.split(" ")];
  const { exitCode, output } = await runCommand("npm", words, { cwd: root, stop });
  if (exitCode !== 0) {
    print(`FAIL ${script}\n${output}`);
    return { passed: 0, failed: 1 };
  }
  print(`ok   ${script} (${secondsSince(startMs)})`);
  return { passed: 1, failed: 0 };
}

async function runTests(
  { projects, folders = [], variables, vitestArguments: tierArguments = [] }: Tier,
  { root, vitestArguments, stop, print }: TierOptions,
): Promise<Counts> {
  const reportFile = join(root, "test-report.json");
  // If Vitest crashes, the report of an earlier run must not be counted.
  rmSync(reportFile, { force: true });
  const words = [
    "run",
    ...projects.map((project) => `--project=${project}`),
    "--reporter=default",
    "--reporter=json",
    `--outputFile.json=${reportFile}`,
    ...tierArguments,
    ...(vitestArguments.length === 0 ? folders : vitestArguments),
  ];
  const options = { cwd: root, stop, variables, showsOutput: true };
  const { exitCode, output } = await runCommand("vitest", words, options);
  if (!existsSync(reportFile)) {
    print(`FAIL tests: Vitest wrote no report${output}`);
    return { passed: 0, failed: 1 };
  }

  const { testResults } = JSON.parse(readFileSync(reportFile, "utf8")) as TestReport;
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  const { passed = [], failed = [], skipped = [] } = Object.groupBy(tests, ({ status }) => status);
  // Vitest also reports the tests that a filter excludes as skipped.
  if (vitestArguments.length === 0) for (const { fullName } of skipped) print(`skip ${fullName}`);
  for (const { fullName } of failed) print(`FAIL ${fullName}`);
  // An error outside any test, such as a file that does not load, shows only in the exit code.
  return { passed: passed.length, failed: Math.max(failed.length, exitCode === 0 ? 0 : 1) };
}

function secondsSince(startMs: number): string {
  return `${Math.round((performance.now() - startMs) / 1000)} s`;
}
