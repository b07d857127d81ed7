import { join } from "node:path";
import { expect, test } from "vitest";
import { findLibrary } from "../../../tools/toolchain/rigs.config.ts";
import { errorsOfTypePrograms } from "./type-programs.ts";

const TSC = join(findLibrary("typescript", "5.9.3"), "node_modules/typescript/bin/tsc");

test("the type tests pass on TypeScript 5.9, with declaration on", () => {
  expect(errorsOfTypePrograms(process.execPath, TSC)).toBe("");
});
