/** A Vitest reporter that writes `test-report.json`: the outcome and cost of each file and test. */
import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Reporter, TestCase, TestModule, TestState, Vitest } from "vitest/node";

export const REPORT_FILE = "test-report.json";

export interface TestReport {
  /** The most expensive file comes first. */
  readonly files: readonly FileReport[];
}

export interface FileReport {
  /** The path from the project's root. */
  readonly file: string;
  readonly durationMs: number;
  /** The CPU time of loading and running the file, with that of the processes that it waited for. */
  readonly cpuMs: number;
  readonly tests: readonly CaseReport[];
}

export interface CaseReport {
  readonly name: string;
  /** `deferred` means that the test is left to the deep tier. */
  readonly state: TestState | "deferred";
  readonly durationMs: number;
  /** Concurrent tests share a process, so each of them includes the time of the others. */
  readonly cpuMs: number;
  readonly errors: readonly string[];
}

declare module "vitest" {
  interface TaskMeta {
    /** Set by vitest.setup.ts for each file and each test that runs to its end. */
    cpuMs?: number;
  }
}

// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export of a reporter
export default class TestReporter implements Reporter {
  #root: string = "";

  onInit(vitest: Vitest): void {
    this.#root = vitest.config.root;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map((module) => ({
      file: relative(this.#root, module.moduleId),
      durationMs: Math.round(module.diagnostic().duration),
      cpuMs: module.meta().cpuMs ?? 0,
      tests: Array.from(module.children.allTests(), reportCase),
    }));
    const report: TestReport = { files: files.toSorted((a, b) => b.cpuMs - a.cpuMs) };
    writeFileSync(join(this.#root, REPORT_FILE), JSON.stringify(report));
  }
}

function reportCase(test: TestCase): CaseReport {
  const { state, errors = [] } = test.result();
  return {
    name: test.fullName,
    state: state === "skipped" && test.tags.includes("deep") ? "deferred" : state,
    durationMs: Math.round(test.diagnostic()?.duration ?? 0),
    cpuMs: test.meta().cpuMs ?? 0,
    errors: errors.map((error) => error.stack ?? error.message),
  };
}
