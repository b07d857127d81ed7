import { spawnSync } from "node:child_process";
import { join } from "node:path";
import type { ViteUserConfig } from "vitest/config";

/** A number that follows from the commit, or `all`. Tests inherit it from the process that starts them. */
const TURN = process.env["TEST_TURN"] ?? turnOfCommit();
// Any other word would leave every case out.
if (!/^(?:all|\d+)$/.test(TURN)) throw new Error(`TEST_TURN is "${TURN}": give a number, or "all"`);

/**
 * The tests of one package: `vitest run --config ../../vitest.config.ts`, started in its folder.
 *
 * `test-report.json` is what `npm test` sums; turbo caches it with the task.
 */
export default {
  test: {
    include: ["test/**/*.test.ts"],
    setupFiles: [join(import.meta.dirname, "vitest.setup.ts")],
    reporters: ["default", "json"],
    outputFile: { json: "test-report.json" },
    // Tests assert no times; this only ends what hangs, on a machine that may be busy.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 300_000 } },
    pool: "forks",
    // All cores are taken, so the collector's threads would only wait for each other.
    // Simulated disks make many short-lived buffers, which would start one full collection after another.
    execArgv: [
      "--single-threaded-gc",
      "--min-semi-space-size=32",
      "--initial-old-space-size=512",
      "--external-memory-accounted-in-global-limit",
      // Most code of a test runs too briefly to repay the slowest of V8's compilers.
      "--invocation-count-for-turbofan=30000",
    ],
    // Node loads the sources itself, as it does for users. Vite's runner would turn each use of an import into a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Tests and the programs that they start strip and compile each source once. Node checks an entry against the text.
    env: {
      NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/compile"),
      TEST_TURN: TURN,
    },
    // No package has module-level mutable state, so files may share a process: half the start-up.
    isolate: false,
    // Turbo runs several packages at a time. A second worker would load and optimize the same code again.
    maxWorkers: process.env["TURBO_HASH"] === undefined ? 2 : 1,
    allowOnly: false,
    // A missing snapshot is a failure; `-u` writes it.
    update: "none",
    coverage: {
      provider: "v8",
      include: ["src/**"],
      exclude: ["src/index.ts"],
      reporter: ["text"],
    },
  },
} satisfies ViteUserConfig;

/**
 * Whether this run tries a case of a long row, such as every byte of a file: it tries one in `turns`, and the commit
 * decides which. `TEST_TURN=all` tries every case, `TEST_TURN=3` those of one turn.
 */
export function hasTurn(at: number, turns: number): boolean {
  return TURN === "all" || at % turns === Number(TURN) % turns;
}

function turnOfCommit(): string {
  const git = spawnSync("git", ["rev-parse", "HEAD"], { cwd: import.meta.dirname });
  return String(git.status === 0 ? Number.parseInt(String(git.stdout).slice(0, 6), 16) : 0);
}
