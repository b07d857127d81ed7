import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

/** The program takes some 170,000, with the sources of this package and zod's types. */
const INSTANTIATIONS_MAX = 250_000;

test("the types of documents find each mistake of a program, with bounded work for the compiler", () => {
  const project = join(import.meta.dirname, "typed-program");

  const { stdout, status } = spawnSync(
    "tsc",
    ["-p", project, "--pretty", "false", "--singleThreaded", "--extendedDiagnostics"],
    { encoding: "utf8" },
  );

  expect(stdout.split("\n").filter((line) => line.includes("error TS"))).toEqual([]);
  expect(status).toBe(0);
  expect(Number(/^Instantiations:\s+(\d+)$/mu.exec(stdout)?.[1])).toBeLessThan(INSTANTIATIONS_MAX);
});
