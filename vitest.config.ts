/**
 * The tests of all packages, apps and tools, with one project for each tier. The suffix of a file
 * decides its tier: docs/testing.md. `vitest run PATH` runs the matching files of every tier.
 */
import { relative } from "node:path";
import type { ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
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
  "btree client codec geo http level mongodb pager protocol query search series server sim txn vector wal".split(
    " ",
  );

/** On two cores, the third worker computes while another one waits for a disk or a server. */
const WORKERS = 3;

/**
 * Runs the tests of apps and tools first. Vitest starts with the largest files, but a tool's file of
 * a few lines may run a whole suite, which would keep one worker busy long after the others.
 */
class PackagesLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number =>
      Number(relative(this.ctx.config.root, moduleId).startsWith("packages"));
    // oxlint-disable-next-line unicorn/no-array-sort -- this is the method of the sequencer
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}

export default {
  test: {
    projects: TIERS.map((tier) => ({
      extends: false,
      test: { ...TEST_OPTIONS, ...tier, maxWorkers: WORKERS },
    })),
    globalSetup: ["tools/toolchain/test-variables.ts"],
    sequence: { sequencer: PackagesLast },
    update: TEST_OPTIONS.update,
    coverage: {
      provider: "v8",
      include: CORE_PACKAGES.map((name) => `packages/${name}/src/**`),
      exclude: ["packages/*/src/index.ts"],
      reporter: ["text"],
      thresholds: Object.fromEntries(
        CORE_PACKAGES.map((name) => [`packages/${name}/**`, { lines: 90, branches: 90 }]),
      ),
    },
  },
} satisfies ViteUserConfig;
