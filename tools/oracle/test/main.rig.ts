import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { seeds } from "../../toolchain/seeds.ts";
import { findProgram } from "../../toolchain/rigs.config.ts";

const ORACLE = fileURLToPath(new URL("../src/main.ts", import.meta.url));
const env = { ...process.env, MONGOD_PROGRAM: findProgram("mongod") };

test.each(seeds(1))("KVS answers the calls of seed %i as a running MongoDB does", (seed) => {
  const words = [ORACLE, "--seed", String(seed), "--comparisons", "5000"];

  const { status, stdout, stderr } = spawnSync(process.execPath, words, { env, encoding: "utf8" });

  expect(status, stdout + stderr).toBe(0);
});
