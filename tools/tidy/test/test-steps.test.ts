import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type StepResult } from "../src/run-steps.ts";
import { hashTests, testStep } from "../src/test-steps.ts";

const PROJECT = { folder: "packages/a", kind: "package", name: "a", manifest: {} } as const;
const CONFIG = `export default { test: { reporters: ["json"], outputFile: "test-report.json" } };`;
const stop = new AbortController().signal;

let root = "";

// Inside the repository, where the project finds vitest.
beforeEach(async () => {
  root = await mkdtemp(join(import.meta.dirname, ".scratch-"));
  await mkdir(join(root, PROJECT.folder), { recursive: true });
  await writeFile(join(root, "vitest.config.ts"), CONFIG);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(root, { recursive: true });
});

async function writeTest(file: string, body: string): Promise<void> {
  const head = `import { appendFileSync } from "node:fs";\nimport { test } from "vitest";\n`;
  await writeFile(join(root, PROJECT.folder, file), `${head}test("it", () => { ${body} });`);
}

async function run(hash: string, leftOut: string[] = []): Promise<StepResult> {
  const hashes = new Map([[PROJECT.folder, hash]]);
  return testStep(PROJECT, { root, stop, hashes, variables: {} }, leftOut).run();
}

test("tests run again unless all of them passed under the same hash", async () => {
  vi.stubEnv("KVS_URL", "kvs://127.0.0.1:1");
  await writeTest("a.test.ts", `appendFileSync("runs", process.env.KVS_URL ?? "x");`);
  await writeTest("b.test.ts", `throw new Error("wrong");`);

  const results = [await run("1", ["b.test.ts"]), await run("1")];
  await rm(join(root, PROJECT.folder, "b.test.ts"));
  results.push(await run("1"), await run("1"), await run("2"));

  expect(results.map(({ failed, note }) => [failed, note])).toEqual([
    [0, "1 tests"],
    [1, "2 tests"],
    [0, "1 tests"],
    [0, "unchanged: 1 tests"],
    [0, "1 tests"],
  ]);
  expect(await readFile(join(root, PROJECT.folder, "runs"), "utf8")).toBe("xxxx");
});

test("a failure voids an earlier pass", async () => {
  await writeTest("a.test.ts", "");
  await run("1");
  await writeTest("a.test.ts", `throw new Error("a race");`);

  const withoutHash = await testStep(PROJECT, {
    root,
    stop,
    hashes: new Map(),
    variables: {},
  }).run();

  expect([withoutHash.failed, (await run("1")).failed]).toEqual([1, 1]);
});

test("the hash of a project's tests depends on the number of seeds", async () => {
  const repository = join(import.meta.dirname, "../../..");
  const hashWith = async (seeds: string): Promise<string | undefined> => {
    vi.stubEnv("TEST_SEEDS", seeds);
    return (await hashTests(repository, stop)).get("packages/wal");
  };

  const hashes = [await hashWith("1"), await hashWith("10")];

  expect(hashes).toEqual([expect.any(String), expect.any(String)]);
  expect(hashes[0]).not.toBe(hashes[1]);
});
