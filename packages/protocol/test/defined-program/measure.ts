/**
 * Prints the processor time that each part of two programs adds to the compiler's, as the median of three runs. Like a user's
 * program, each is compiled against declarations. An argument names another `tsc`. It needs Linux.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LARGE_PROGRAM } from "./large-program.ts";
import { REPORT_PROGRAM } from "./report-program.ts";

const compiler = process.argv[2] ?? "tsc";
const folder = mkdtempSync(join(import.meta.dirname, "../.scratch-"));
try {
  for (const name of ["env", "codec", "protocol"]) {
    const project = join(import.meta.dirname, "../../..", name, "tsconfig.build.json");
    execFileSync("tsc", [
      "-p",
      project,
      "--noCheck",
      "--emitDeclarationOnly",
      "--outDir",
      join(folder, name),
    ]);
  }
  const compilerOptions = { paths: { "@kvs/*": ["./*/index.d.ts", "./*.d.ts"] } };
  const config = {
    extends: "../typed-program/tsconfig.sources.json",
    compilerOptions,
    files: ["program.ts"],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  for (const program of [LARGE_PROGRAM, REPORT_PROGRAM]) measure(program);
} finally {
  rmSync(folder, { recursive: true });
}

function measure(program: Readonly<Record<string, string>>): void {
  writeFileSync(join(folder, "program.ts"), "");
  let before = 0;
  for (const [part, text] of Object.entries(program)) {
    writeFileSync(join(folder, "program.ts"), `${text}\n`, { flag: "a" });
    const seconds = Array.from({ length: 3 }, compileSeconds).toSorted((a, b) => a - b)[1]!;
    process.stdout.write(`${part}: ${(seconds - before).toFixed(2)} s\n`);
    before = seconds;
  }
}

function compileSeconds(): number {
  const before = childSeconds();
  execFileSync(compiler, ["-p", folder]);
  return childSeconds() - before;
}

/** Fields 16 and 17 of a process's `stat` are the user and system time of its ended children, in hundredths of a second. */
function childSeconds(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const fromThird = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fromThird[13]) + Number(fromThird[14])) / 100;
}
