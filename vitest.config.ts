import { join } from "node:path";
import { defineConfig } from "vitest/config";

/**
 * The tests of one package: `vitest run --config ../../vitest.config.ts`, started in its folder.
 *
 * `test-report.json` is what `npm test` sums; turbo caches it with the task.
 */
export default defineConfig({
  test: {
    include: ["test/**/*.test.ts"],
    reporters: ["default", "json"],
    outputFile: { json: "test-report.json" },
    // Tests assert no times; this only ends what hangs, on a machine that may be busy.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    pool: "forks",
    // Node loads the sources itself, as it does for users. Vite's runner would turn each use of an import into a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Tests and the programs that they start strip and compile each source once. Node checks an entry against the text.
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/compile") },
    // No package has module-level mutable state, so files may share a process: half the start-up.
    isolate: false,
    // Turbo runs three packages at a time.
    maxWorkers: 2,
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
});
