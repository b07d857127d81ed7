import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { REPORT_FILE, type TestReport } from "./test-report.ts";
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

/** How many of the most expensive test files a tier prints. */
const PRINTED_FILES = 10;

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
  const reportFile = join(root, REPORT_FILE);
  // If Vitest crashes, the report of an earlier run must not be counted.
  rmSync(reportFile, { force: true });
  const words = [
    "run",
    ...projects.map((project) => `--project=${project}`),
    "--reporter=default",
    `--reporter=${join(import.meta.dirname, "test-report.ts")}`,
    ...tierArguments,
    ...(vitestArguments.length === 0 ? folders : vitestArguments),
  ];
  const options = { cwd: root, stop, variables, showsOutput: true };
  const { exitCode, output } = await runCommand("vitest", words, options);
  if (!existsSync(reportFile)) {
    print(`FAIL tests: Vitest wrote no report${output}`);
    return { passed: 0, failed: 1 };
  }

  const report = JSON.parse(readFileSync(reportFile, "utf8")) as TestReport;
  print(describeCost(report));
  const tests = report.files.flatMap((file) => file.tests);
  const { passed = [], failed = [], skipped = [] } = Object.groupBy(tests, ({ state }) => state);
  // Vitest also reports the tests that a filter excludes as skipped.
  if (vitestArguments.length === 0) for (const { name } of skipped) print(`skip ${name}`);
  for (const { name } of failed) print(`FAIL ${name}`);
  // An error outside any test, such as a file that does not load, shows only in the exit code.
  return { passed: passed.length, failed: Math.max(failed.length, exitCode === 0 ? 0 : 1) };
}

/** The tests' total CPU time, and the most expensive files. No time fails a tier, because machines differ. */
function describeCost({ files }: TestReport): string {
  const totalMs = files.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  return [
    `The tests used ${Math.round(totalMs / 1000)} s of CPU time. The most expensive files:`,
    ...files
      .slice(0, PRINTED_FILES)
      .map(({ file, cpuMs }) => `${(cpuMs / 1000).toFixed(1).padStart(8)} s  ${file}`),
  ].join("\n");
}

function secondsSince(startMs: number): string {
  return `${Math.round((performance.now() - startMs) / 1000)} s`;
}
