import { join } from "node:path";
import type { TestUserConfig } from "vitest/config";

/** The options of Vitest that the tiers, the rigs and the trials of mutants share. */
export const TEST_OPTIONS = {
  setupFiles: [join(import.meta.dirname, "vitest.setup.ts")],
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
    NODE_COMPILE_CACHE: join(import.meta.dirname, "../../node_modules/.cache/compile"),
  },
  // No package has module-level mutable state, so files may share a process: half the start-up.
  isolate: false,
  tags: [{ name: "deep", description: "The large form of a test. Only the deep tier runs it." }],
  allowOnly: false,
  // A missing snapshot is a failure; `-u` writes it.
  update: "none",
} satisfies TestUserConfig;
