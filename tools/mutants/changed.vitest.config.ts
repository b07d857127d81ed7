/// <reference lib="es2023" />
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { TEST_OPTIONS } from "../toolchain/test-options.ts";

/** Runs files in the order of the trial. Vitest starts with the slowest, which puts off the first failure. */
class GivenOrder extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const order = JSON.parse(process.env["TEST_ORDER"] ?? "[]") as string[];
    const rankOf = ({ moduleId }: TestSpecification): number =>
      order.findIndex((path) => moduleId.includes(path));
    return Promise.resolve(files.toSorted((a, b) => rankOf(a) - rankOf(b)));
  }
}

/** A package's tests as a trial: in one process, until the first failure. */
export default defineConfig({
  test: {
    ...TEST_OPTIONS,
    include: ["test/**/*.test.ts"],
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
