import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { LARGE_PROGRAM } from "./defined-program/large-program.ts";
import { REPORT_PROGRAM } from "./defined-program/report-program.ts";

/** The sources of this package and the four programs take some 1,170,000. `pnpm types:time` measures the time. */
const INSTANTIATIONS_MAX = 1_400_000;
const DIRECTIVE = "@ts-expect-error -- ";

const PROGRAMS = ["program.ts", "reports.ts"];
let printed = "";

function sourceOf(file: string): string {
  return readFileSync(join(import.meta.dirname, "defined-program", file), "utf8");
}

/** The errors that the directives of a program announce. */
function errorsOf(file: string): unknown[] {
  const lines = sourceOf(file).split("\n");
  return lines.flatMap((line, at) => {
    const text = line.split(DIRECTIVE)[1];
    if (text === undefined) return [];
    const rest = text.startsWith("at ")
      ? `${lines[at + 1]!.indexOf(text.slice(3)) + 1}\\)`
      : `[^]*${text.replaceAll("$", "\\$")}`;
    return [expect.stringMatching(`^${file}\\(${at + 2},${rest}`)];
  });
}

beforeAll(() => {
  const folder = mkdtempSync(join(import.meta.dirname, ".scratch-"));
  const config = {
    extends: "../typed-program/tsconfig.sources.json",
    files: [...PROGRAMS, "large.ts", "fifty-reports.ts"],
  };
  for (const file of PROGRAMS)
    writeFileSync(join(folder, file), sourceOf(file).replaceAll(DIRECTIVE, ""));
  writeFileSync(join(folder, "large.ts"), Object.values(LARGE_PROGRAM).join("\n"));
  writeFileSync(join(folder, "fifty-reports.ts"), Object.values(REPORT_PROGRAM).join("\n"));
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const flags = ["--pretty", "false", "--singleThreaded", "--extendedDiagnostics"];
  printed = spawnSync("tsc", flags, { cwd: folder, encoding: "utf8" }).stdout;
  rmSync(folder, { recursive: true });
});

test("the compiler finds each mistake in the use of a definition, and names what is wrong", () => {
  const wanted = PROGRAMS.flatMap(errorsOf);

  expect(printed.split(/\n(?=\S)/u).filter((each) => each.includes("error TS"))).toEqual(wanted);
});

test("a definition of 50 collections that are all used, and 50 reports, take bounded work of the compiler", () => {
  expect(Number(/^Instantiations:\s+(\d+)$/mu.exec(printed)?.[1])).toBeLessThan(INSTANTIATIONS_MAX);
});
