/** Compiles the type tests of `@kvs/protocol` as a user's project, against the declarations of `kvsdb`. */
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { onTestFinished } from "vitest";

const APP = join(import.meta.dirname, "..");
const PROTOCOL = join(APP, "../../packages/protocol");
const PROGRAMS = [
  "typed-program/program.ts",
  "defined-program/program.ts",
  "defined-program/application.ts",
  "defined-program/reports.ts",
];
const WRITE_DECLARATIONS = `
  import { root, sources } from "./bundling.mjs";
  import { writeDeclarations } from "./declarations.mjs";
  const [entry, into] = process.argv.slice(1);
  writeDeclarations({ root, sources, entries: [entry], into });`;

/**
 * Returns the compiler's errors. Every constant of the programs is exported and `declaration` is
 * on, so the compiler must also be able to name each constant's type.
 *
 * @param compiler The command that runs `tsc`.
 */
export function errorsOfTypePrograms(...compiler: [string, ...string[]]): string {
  const project = mkdtempSync(join(tmpdir(), "kvs-types-"));
  onTestFinished(() => rmSync(project, { recursive: true }));
  const installed = join(project, "node_modules/kvsdb");
  const paths = [join(APP, "src/index.ts"), join(installed, "dist/types")];
  execFileSync(process.execPath, ["--input-type=module", "-e", WRITE_DECLARATIONS, ...paths], {
    cwd: APP,
  });
  cpSync(join(APP, "../../package.json"), join(installed, "package.json"));
  const zod = realpathSync(join(PROTOCOL, "node_modules/zod"));
  symlinkSync(zod, join(project, "node_modules/zod"), "junction");

  for (const [at, program] of PROGRAMS.entries()) {
    const source = readFileSync(join(PROTOCOL, "test", program), "utf8")
      .replaceAll(/"(?:\.\.\/\.\.\/src\/index\.ts|@kvs\/codec)"/gu, '"kvsdb"')
      .replaceAll(/^export type \* from .*/gmu, "")
      .replaceAll(/^const /gmu, "export const ");
    writeFileSync(join(project, `${at}-${basename(program, ".ts")}.mts`), source);
  }
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    module: "nodenext",
    target: "esnext",
    lib: ["esnext"],
    types: [],
    skipLibCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    outDir: "out",
  };
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions }));

  const [command, ...words] = compiler;
  const { error, stdout, stderr } = spawnSync(command, [...words, "--pretty", "false"], {
    cwd: project,
    encoding: "utf8",
  });
  if (error !== undefined) throw error;
  return stdout + stderr;
}
