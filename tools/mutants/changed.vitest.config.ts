/// <reference lib="es2023" />
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { TEST_OPTIONS } from "../toolchain/test-options.ts";

/** The test files of the trial, relative to the root. */
const FILES = JSON.parse(process.env["TEST_ORDER"] ?? "[]") as string[];

/** Runs files in the order of the trial. Vitest starts with the slowest, which puts off the first failure. */
class GivenOrder extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number =>
      FILES.findIndex((path) => moduleId.includes(path));
    return Promise.resolve(files.toSorted((a, b) => rankOf(a) - rankOf(b)));
  }
}

/** Runs the tests of a trial in one process, until the first failure. */
export default defineConfig({
  test: {
    ...TEST_OPTIONS,
    include: FILES,
    reporters: ["json"],
    outputFile: process.env["REPORT_FILE"]!,
    bail: 1,
    maxWorkers: 1,
    sequence: { sequencer: GivenOrder },
    // These go by the clock. The trial has a limit that a busy machine does not reach.
    testTimeout: 0,
    hookTimeout: 0,
  },
});
