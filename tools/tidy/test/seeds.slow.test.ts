import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const SEEDS_URL = new URL("../../toolchain/seeds.ts", import.meta.url);

/** The module reads its variables once, so each call starts a process. */
function evaluate(env: Readonly<Record<string, string>>): { stdout: string; stderr: string } {
  const program = `const { seeds, fixedSeeds } = await import(${JSON.stringify(SEEDS_URL)});
    console.log(seeds(2).join(), fixedSeeds(2).join());`;
  return spawnSync(process.execPath, ["--eval", program], { env, encoding: "utf8" });
}

test.each([
  [{}, "1,2 1,2"],
  [{ TEST_FIRST_SEED: "500" }, "1,2 1,2"],
  [{ TEST_SEEDS: "3" }, "1,2,3,4,5,6 1,2,3,4,5,6"],
  [{ TEST_SEEDS: "3", TEST_FIRST_SEED: "500" }, "1,2,500,501,502,503 1,2,3,4,5,6"],
])("with %j, seeds(2) and fixedSeeds(2) return %s", (env, expected) => {
  expect(evaluate(env).stdout.trim()).toBe(expected);
});

test.each(["abc", "-1", "", "1234567890"])("TEST_FIRST_SEED=%s is refused", (text) => {
  expect(evaluate({ TEST_FIRST_SEED: text }).stderr).toContain("must be a whole number");
});
