import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runScript } from "../src/run-script.ts";

const STEPS = new URL("../programs/steps.mjs", import.meta.url).href;

function run(body: string): ReturnType<typeof runScript> {
  const folder = mkdtempSync(join(tmpdir(), "kvs-script-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const head = `import { database, everyUser, finish, step } from ${JSON.stringify(STEPS)};`;
  writeFileSync(join(folder, "script.mjs"), `${head}\n${body}`);
  return runScript(folder, "mongodb://127.0.0.1:1/shop", false);
}

test("a step fails if one of its users does, and later steps run", async () => {
  const steps = await run(`
    await step("first", () => everyUser(async (user) => { if (user === 3) throw new Error(database); }));
    await step("second", () => {});
    finish();`);

  expect(steps).toEqual([{ name: "first", problem: "shop" }, { name: "second" }]);
});

test("a script that ends early has failed, even with the exit code 0", async () => {
  const steps = await run(`console.log("last words"); process.disconnect();`);

  expect(steps).toEqual([
    { name: "the script", problem: "it ended after 0 steps, with 0\nlast words\n" },
  ]);
});
