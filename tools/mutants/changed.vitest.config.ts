/// <reference lib="esnext" />
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import {
  BaseSequencer,
  type Reporter,
  type TestModule,
  type TestSpecification,
  type Vitest,
} from "vitest/node";
import { TEST_OPTIONS } from "../toolchain/test-options.ts";
import type { TrialPlan, TrialReport } from "./src/trial.ts";

const { files, progressFile, reportFile } = JSON.parse(
  process.env["TRIAL_PLAN"] ?? '{ "files": [] }',
) as TrialPlan;

/** Runs files in the order of the trial. Vitest starts with the slowest, which puts off the first failure. */
class GivenOrder extends BaseSequencer {
  override sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number =>
      files.findIndex((path) => moduleId.endsWith(path));
    return Promise.resolve(specifications.toSorted((a, b) => rankOf(a) - rankOf(b)));
  }
}

/** Reports the first failure, and stops the run there. `bail` alone ignores failures outside tests. */
class FirstFailure implements Reporter {
  #vitest: Vitest | undefined;
  #failure: TrialReport["failure"];

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleEnd(module: TestModule): void {
    const path = module.moduleId;
    for (const test of module.children.allTests("failed")) {
      const message = `${test.fullName}: ${describe(test.result().errors?.[0])}`;
      this.stopAt({ type: "test", path, message });
    }
    const [error] = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (error !== undefined) this.stopAt({ type: "setup", path, message: describe(error) });
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests("passed")]);
    const report: TrialReport = { passed: tests.length, failure: this.#failure };
    writeFileSync(reportFile, JSON.stringify(report));
  }

  stopAt(failure: TrialReport["failure"]): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    void this.#vitest?.cancelCurrentRun("test-failure");
  }
}

function describe(error: { readonly name?: string; readonly message: string } | undefined): string {
  return `${error?.name ?? "Error"}: ${error?.message}`;
}

const reporter = new FirstFailure();

/** Runs the tests of a trial in one process, until the first failure. */
export default defineConfig({
  test: {
    ...TEST_OPTIONS,
    include: [...files],
    setupFiles: [...TEST_OPTIONS.setupFiles, join(import.meta.dirname, "src/progress.setup.ts")],
    provide: { progressFile },
    reporters: [reporter],
    onUnhandledError(error) {
      const { VITEST_TEST_PATH: path } = error as { VITEST_TEST_PATH?: string };
      reporter.stopAt({ type: "unhandled", path, message: `unhandled ${describe(error)}` });
    },
    bail: 1,
    maxWorkers: 1,
    sequence: { sequencer: GivenOrder },
    // These go by the clock. The trial has a limit that a busy machine does not reach.
    testTimeout: 0,
    hookTimeout: 0,
  },
});
