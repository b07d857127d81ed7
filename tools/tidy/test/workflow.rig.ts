import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";

const ACTIONLINT = findProgram("actionlint");
const WORKFLOW = readFileSync(
  new URL("../../../.github/workflows/test.yml", import.meta.url),
  "utf8",
);

const lint = (input: string) => spawnSync(ACTIONLINT, ["-"], { input, encoding: "utf8" });

test("actionlint finds nothing in the workflow", () => {
  expect(lint(WORKFLOW)).toMatchObject({ status: 0, stdout: "" });
});

test("actionlint would find a system that does not exist", () => {
  expect(lint(WORKFLOW.replace("windows-latest", "windows-95")).stdout).toContain("windows-95");
});
