import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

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

test("the error for a misspelt field of an index names the field", () => {
  const folder = mkdtempSync(join(import.meta.dirname, ".scratch-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const keys = ["{ nmae: 1 }", "{ age: 1, nmae: -1 }", '"nmae"', '["age", "nmae"]'];
  const program = `import * as z from "zod";
    declare const db: import("@kvs/protocol").Database;
    const schema = z.object({ name: z.string(), age: z.number() });
    ${keys.map((key) => `db.collection("c", { schema, indexes: [{ key: "age" }, { key: ${key}, unique: true }] });`).join("\n")}`;
  const config = { extends: "../typed-program/tsconfig.sources.json", files: ["program.ts"] };
  writeFileSync(join(folder, "program.ts"), program);
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));

  const { stdout } = spawnSync("tsc", ["-p", folder, "--pretty", "false"], { encoding: "utf8" });

  expect(stdout.split(/\n(?=\S)/u)).toEqual(keys.map(() => expect.stringContaining("nmae")));
  expect(stdout).not.toContain("~standard");
});
