import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

/** The program takes some 105,000 beyond the sources of this package, which grow with each schema of a message. */
const INSTANTIATIONS_MAX = 150_000;

/** Compiles a project without errors, and returns the compiler's work. */
function instantiationsOf(config: string): number {
  const project = join(import.meta.dirname, "typed-program", config);
  const { stdout, status } = spawnSync(
    "tsc",
    ["-p", project, "--pretty", "false", "--singleThreaded", "--extendedDiagnostics"],
    { encoding: "utf8" },
  );
  expect(stdout.split("\n").filter((line) => line.includes("error TS"))).toEqual([]);
  expect(status).toBe(0);
  return Number(/^Instantiations:\s+(\d+)$/mu.exec(stdout)?.[1]);
}

test("the types of documents find each mistake of a program, with bounded work for the compiler", () => {
  const ofProgram = instantiationsOf("tsconfig.json") - instantiationsOf("tsconfig.sources.json");

  expect(ofProgram).toBeLessThan(INSTANTIATIONS_MAX);
});
