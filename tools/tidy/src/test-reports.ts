import { readFile } from "node:fs/promises";
import { basename, relative } from "node:path";
import { type StepResult } from "./run-steps.ts";

/** Where each project's vitest leaves its counts; see vitest.config.ts. */
export const REPORT_FILE = "test-report.json";

/** The fields we read of vitest's JSON report. */
interface TestReport {
  readonly success: boolean;
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly testResults: readonly TestFile[];
}

interface TestFile {
  /** Its path. */
  readonly name: string;
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly failureMessages: readonly string[] | null;
    /** Set by vitest.setup.ts. */
    readonly meta?: { readonly processorMs?: number };
  }[];
}

/**
 * Reads the report of one project, and names each test that failed with the first line of its reason. A missing report, or a run
 * that failed although no test did (a file that does not load, no test at all), counts as one failure. The note names the tests
 * that were skipped: their names say what they lack.
 */
export async function readTestReport(root: string, file: string): Promise<StepResult> {
  const report = await parseReport(file);
  if (report === undefined) {
    return { passed: 0, failed: 1, output: `the run left no ${REPORT_FILE}` };
  }
  const { numPassedTests: passed, numFailedTests: failed, testResults } = report;
  const skipped = nameSkipped(report).map((name) => `skipped: ${name}`);
  const note = [`${passed + failed} tests`, ...skipped].join("\n");
  const tests = testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.map(({ fullName, meta }) => ({
      file: relative(root, name).replaceAll("\\", "/"),
      name: fullName,
      processorMs: meta?.processorMs ?? 0,
    })),
  );
  return !report.success && failed === 0
    ? { passed, failed: 1, note, tests, output: "the run failed although no test did" }
    : { passed, failed, note, tests, output: nameFailures(report).join("\n") };
}

async function parseReport(file: string): Promise<TestReport | undefined> {
  try {
    const report = JSON.parse(await readFile(file, "utf8")) as Partial<TestReport>;
    const { success, numPassedTests, numFailedTests = 0, testResults = [] } = report;
    if (success === undefined || numPassedTests === undefined) return undefined;
    return { success, numPassedTests, numFailedTests, testResults };
  } catch {
    return undefined;
  }
}

function nameSkipped({ testResults }: TestReport): string[] {
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  return tests.filter(({ status }) => status === "skipped").map(({ fullName }) => fullName);
}

function nameFailures({ testResults }: TestReport): string[] {
  return testResults.flatMap(({ name, assertionResults }) =>
    assertionResults
      .filter(({ status }) => status === "failed")
      .map(({ fullName, failureMessages }) => {
        const reason = failureMessages?.[0]?.split("\n")[0] ?? "no reason given";
        return `${basename(name)}: ${fullName}: ${reason}`;
      }),
  );
}
