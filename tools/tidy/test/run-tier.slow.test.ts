import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { hasProc } from "../../toolchain/process-stat.ts";
import { runCommand } from "../src/run-command.ts";

const ROOT = join(import.meta.dirname, "../../..");
const PASSING = `test("passes", () => expect(process.env.GIVEN).toBe("yes"));`;

/** Runs a tier in a small project, and returns the lines of its standard output. */
async function run(stages: string[][], files: Record<string, string>) {
  const root = await mkdtemp(join(tmpdir(), "kvs tier-"));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(join(root, "node_modules"));
  await symlink(join(ROOT, "node_modules/vitest"), join(root, "node_modules/vitest"), "junction");
  const all = {
    "package.json": JSON.stringify({ scripts: { good: "node -v", bad: "node missing.js" } }),
    "vitest.config.mjs": `export default { test: { name: "fast", globals: true } };`,
    ...files,
  };
  for (const [name, text] of Object.entries(all)) await writeFile(join(root, name), text);
  const tier = { stages, projects: ["fast"], variables: { GIVEN: "yes" } };
  const program = `import { runTier } from "${import.meta.resolve("../src/run-tier.ts")}";
    const stop = new AbortController().signal;
    await runTier(${JSON.stringify(tier)}, { root: process.cwd(), vitestArguments: [], stop, print: console.log });`;
  const words = ["--input-type=module", "-e", program];
  const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: root });
  return stdout.trimEnd().split("\n");
}

test("a tier counts scripts and tests, and names the failed and skipped tests", async () => {
  const tests = `${PASSING} test("breaks", () => expect(1).toBe(2)); test.skipIf(true)("absent", () => {});`;

  const lines = await run([["good"]], { "a.test.js": tests });

  expect(lines).toEqual(expect.arrayContaining(["FAIL breaks", "skip absent"]));
  expect(lines.at(-1)).toBe("2 passed, 1 failed");
});

test.skipIf(!hasProc)(
  "a tier reports each file's CPU time, with that of the programs that the file starts",
  async () => {
    const spin = "for (let n = 0; process.cpuUsage().user < 800_000; ) while (++n % 1e6);";
    const setup = JSON.stringify(join(ROOT, "tools/toolchain/vitest.setup.ts"));

    const lines = await run([], {
      "vitest.config.mjs": `export default { test: { name: "fast", globals: true, setupFiles: [${setup}] } };`,
      "a.test.js": PASSING,
      "b.test.js": `import { execFileSync } from "node:child_process";
        test("spins", () => void execFileSync(process.execPath, ["-e", "${spin}"]), 300_000);`,
    });

    const costs = lines.flatMap((line) => [...line.matchAll(/^ *([\d.]+) s {2}(\S+)$/g)]);
    expect(new Set(costs.map(([, , file]) => file))).toEqual(new Set(["a.test.js", "b.test.js"]));
    expect(Number(costs.find(([, , file]) => file === "b.test.js")![1])).toBeGreaterThan(0.7);
  },
);

test.for([
  ["1", "1 passed, 0 failed"],
  ["10", "1 passed, 1 failed"],
] as const)(
  "with TEST_SEEDS=%s, a tier with a failing deep test ends with %s",
  async ([factor, counts]) => {
    const config = `process.env.TEST_SEEDS = "${factor}";
    const { tags, setupFiles } = (await import("${import.meta.resolve("../../toolchain/test-options.ts")}")).TEST_OPTIONS;
    export default { test: { name: "fast", globals: true, tags, setupFiles } };`;
    const tests = `${PASSING} test.skipIf(false)("is large", { tags: "deep" }, () => expect(1).toBe(2));`;

    const lines = await run([], { "vitest.config.mjs": config, "a.test.js": tests });

    expect(lines).not.toContain("skip is large");
    expect(lines.at(-1)).toBe(counts);
  },
);

test("a tier shows the output of a failed script, and runs no later stage", async () => {
  const lines = await run([["bad", "good"], ["good"]], { "a.test.js": PASSING });

  expect(lines.join("\n")).toMatch(/^FAIL bad$.*missing\.js/ms);
  expect(lines.at(-1)).toBe("1 passed, 1 failed");
});

test("a test file that does not load fails the tier", async () => {
  const lines = await run([], { "a.test.js": PASSING, "b.test.js": "throw new Error();" });

  expect(lines.at(-1)).toBe("1 passed, 1 failed");
});

test("a tier does not count an earlier report when Vitest crashes", async () => {
  const report = { files: [{ file: "a.test.js", cpuMs: 1, tests: [{ state: "passed" }] }] };

  const lines = await run([], {
    "test-report.json": JSON.stringify(report),
    "vitest.config.mjs": "process.exit(0);",
  });

  expect(lines.at(-1)).toBe("0 passed, 1 failed");
});

test.for([
  [0, "3 passed, 0 failed"],
  [Infinity, "2 passed, 1 failed"],
] as const)(
  "two workers with a lifetime of %s ms run three files that each need a new process: %s",
  async ([lifetimeMs, counts]) => {
    const file = `test("is first", () => expect(globalThis.files = (globalThis.files ?? 0) + 1).toBe(1));`;
    const config = `import { recyclingPool } from "${import.meta.resolve("../../toolchain/recycling-pool.ts")}";
    const pool = recyclingPool(${lifetimeMs});
    export default { test: { name: "fast", globals: true, isolate: false, maxWorkers: 2, pool } };`;

    const lines = await run([], {
      "vitest.config.mjs": config,
      "a.test.js": file,
      "b.test.js": file,
      "c.test.js": file,
    });

    expect(lines.at(-1)).toBe(counts);
  },
);

test("plain vitest runs a file from the root, and hides the caller's variables from it", async () => {
  const variables = { KVS_URL: "kvs://127.0.0.1:1", HTTPS_PROXY: "http://127.0.0.1:1" };
  const words = ["run", "--no-cache", "tools/tidy/test/test-setup.test.ts"];

  const result = await runCommand("vitest", words, { cwd: ROOT, variables });

  expect(result).toEqual({ exitCode: 0, output: expect.stringContaining("4 passed") });
});
