/**
 * The tests of all packages, apps and tools, with one project for each tier. The suffix of a file
 * decides its tier: docs/testing.md. `vitest run PATH` runs the matching files of every tier.
 */
import type { ViteUserConfig } from "vitest/config";
import { PackagesLast } from "./tools/toolchain/packages-last.ts";
import { recyclingPool } from "./tools/toolchain/recycling-pool.ts";
import { TEST_OPTIONS } from "./tools/toolchain/test-options.ts";

const TESTS = "{packages,apps,tools}/*/test/**";
/** Fixtures may be projects with tests of their own. */
const EXCLUDED = ["**/node_modules/**", "**/fixtures/**", "**/.scratch-*/**"];

const TIERS = [
  {
    name: "fast",
    include: [`${TESTS}/*.test.ts`],
    exclude: [...EXCLUDED, "**/*.{slow,deep}.test.ts"],
  },
  { name: "slow", include: [`${TESTS}/*.slow.test.ts`], exclude: EXCLUDED },
  { name: "deep", include: [`${TESTS}/*.deep.test.ts`], exclude: EXCLUDED },
];

/** The packages whose lines and branches `pnpm coverage` requires to be covered to 90 %. */
const CORE_PACKAGES =
  "archive btree client codec geo http level mongodb pager protocol query raft search series server sim txn vector wal".split(
    " ",
  );

/** On two cores, the third worker computes while another one waits for a disk or a server. */
const WORKERS = 3;
/** A new worker needs a few seconds to load and compile the sources again. */
const WORKER_LIFETIME_MS = 400_000;

export default {
  test: {
    projects: TIERS.map((tier) => ({
      extends: false,
      test: {
        ...TEST_OPTIONS,
        ...tier,
        maxWorkers: WORKERS,
        pool: recyclingPool(WORKER_LIFETIME_MS),
      },
    })),
    globalSetup: ["tools/toolchain/test-variables.ts"],
    sequence: { sequencer: PackagesLast },
    update: TEST_OPTIONS.update,
    coverage: {
      provider: "v8",
      include: CORE_PACKAGES.map((name) => `packages/${name}/src/**`),
      exclude: ["packages/*/src/{index,internal}.ts"],
      reporter: ["text", "json"],
      reportOnFailure: true,
      thresholds: Object.fromEntries(
        CORE_PACKAGES.map((name) => [`packages/${name}/**`, { lines: 90, branches: 90 }]),
      ),
    },
  },
} satisfies ViteUserConfig;
