/**
 * Prints the processor time that each part of the large program adds to the compiler's, as the median of three runs. Like a user's
 * program, it is compiled against declarations. An argument names another `tsc`. It needs a POSIX shell.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LARGE_PROGRAM } from "./large-program.ts";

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
  const compilerOptions = { paths: { "@kvs/*": ["./*/index.d.ts"] } };
  const config = {
    extends: "../typed-program/tsconfig.sources.json",
    compilerOptions,
    files: ["program.ts"],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  let before = 0;
  for (const [part, text] of Object.entries(LARGE_PROGRAM)) {
    writeFileSync(join(folder, "program.ts"), `${text}\n`, { flag: "a" });
    const seconds = Array.from({ length: 3 }, compileSeconds).toSorted((a, b) => a - b)[1]!;
    process.stdout.write(`${part}: ${(seconds - before).toFixed(2)} s\n`);
    before = seconds;
  }
} finally {
  rmSync(folder, { recursive: true });
}

/** The last line of the shell's `times` has the user and system time of its children. */
function compileSeconds(): number {
  const printed = execFileSync("sh", ["-c", '"$0" -p "$1" && times', compiler, folder], {
    encoding: "utf8",
  });
  const times = [...printed.matchAll(/(\d+)m([\d.]+)s/gu)].slice(-2);
  return times.reduce(
    (sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds),
    0,
  );
}
