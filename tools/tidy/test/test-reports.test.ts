import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type StepResult } from "../src/run-steps.ts";
import { readTestReport } from "../src/test-reports.ts";

let root = "";

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tidy-"));
});

afterEach(async () => {
  await rm(root, { recursive: true });
});

async function read(text: string): Promise<StepResult> {
  await writeFile(join(root, "test-report.json"), text);
  return readTestReport(root, join(root, "test-report.json"));
}

function report(passed: number, failed: number, success: boolean, ...tests: object[]): string {
  const testResults = [{ name: join(root, "a", "a.test.ts"), assertionResults: tests }];
  return JSON.stringify({ numPassedTests: passed, numFailedTests: failed, success, testResults });
}

test("the tests are counted, and each has its file and its processor time", async () => {
  const timed = { status: "passed", fullName: "runs", meta: { processorMs: 7 } };

  expect(await read(report(2, 1, false, timed))).toMatchObject({
    passed: 2,
    failed: 1,
    note: "3 tests",
    tests: [{ file: "a/a.test.ts", name: "runs", processorMs: 7 }],
  });
});

test("tests that were skipped are named", async () => {
  const skipped = { status: "skipped", fullName: "there is no history: runs" };

  const { note } = await read(report(1, 0, true, skipped));

  expect(note).toBe("1 tests\nskipped: there is no history: runs");
});

test("a project without a report is a failure", async () => {
  const result = await readTestReport(root, join(root, "test-report.json"));

  expect(result).toEqual({ passed: 0, failed: 1, output: "the run left no test-report.json" });
});

test("a run that failed without a failing test is a failure", async () => {
  expect(await read(report(3, 0, false))).toMatchObject({ passed: 3, failed: 1 });
});

test("half a report is a failure", async () => {
  expect(await read('{ "numPassedTests": 3')).toMatchObject({ passed: 0, failed: 1 });
});

test("a test that failed is named, with the first line of its reason", async () => {
  const tests = [
    { status: "passed", fullName: "one holds", failureMessages: [] },
    { status: "failed", fullName: "two holds", failureMessages: ["Error: it is 3\n    at …"] },
  ];

  const { output } = await read(report(1, 1, false, ...tests));

  expect(output).toBe("a.test.ts: two holds: Error: it is 3");
});
