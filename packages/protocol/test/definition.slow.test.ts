import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { LARGE_PROGRAM } from "./defined-program/large-program.ts";

/** The sources of this package and both programs take some 760,000. `pnpm types:time` measures the time. */
const INSTANTIATIONS_MAX = 1_100_000;
const DIRECTIVE = "@ts-expect-error -- ";

const program = readFileSync(join(import.meta.dirname, "defined-program/program.ts"), "utf8");
let printed = "";

beforeAll(() => {
  const folder = mkdtempSync(join(import.meta.dirname, ".scratch-"));
  const config = {
    extends: "../typed-program/tsconfig.sources.json",
    files: ["program.ts", "large.ts"],
  };
  writeFileSync(join(folder, "program.ts"), program.replaceAll(DIRECTIVE, ""));
  writeFileSync(join(folder, "large.ts"), Object.values(LARGE_PROGRAM).join("\n"));
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const flags = ["--pretty", "false", "--singleThreaded", "--extendedDiagnostics"];
  printed = spawnSync("tsc", flags, { cwd: folder, encoding: "utf8" }).stdout;
  rmSync(folder, { recursive: true });
});

test("the compiler finds each mistake in the use of a definition, and names what is wrong", () => {
  const lines = program.split("\n");
  const wanted = lines.flatMap((line, at) => {
    const text = line.split(DIRECTIVE)[1];
    if (text === undefined) return [];
    const rest = text.startsWith("at ")
      ? `${lines[at + 1]!.indexOf(text.slice(3)) + 1}\\)`
      : `[^]*${text.replaceAll("$", "\\$")}`;
    return [expect.stringMatching(`^program.ts\\(${at + 2},${rest}`)];
  });

  expect(printed.split(/\n(?=\S)/u).filter((each) => each.includes("error TS"))).toEqual(wanted);
});

test("a definition of 50 collections that are all used takes bounded work of the compiler", () => {
  expect(Number(/^Instantiations:\s+(\d+)$/mu.exec(printed)?.[1])).toBeLessThan(INSTANTIATIONS_MAX);
});
