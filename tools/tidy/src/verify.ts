/**
 * `node verify.ts TIER [VITEST ARGUMENTS…]` is behind `npm test`, `npm run test:slow`,
 * `npm run test:deep` and `pnpm coverage`. With arguments, it leaves out the static checks.
 */
import { randomInt } from "node:crypto";
import { fileURLToPath } from "node:url";
import { type Tier, runTier } from "./run-tier.ts";

/** The range of the deep tier's first seed: above the fixed seeds, and within what seeds.ts accepts. */
const FIRST_SEEDS = { min: 1_000_000, max: 1_000_000_000 };

const TIERS: Readonly<Record<string, Tier>> = {
  fast: {
    stages: [["format"], ["lint:fast"], ["types", "bundle"]],
    projects: ["fast"],
    variables: { BUNDLE_DIR: inRoot("dist") },
  },
  slow: {
    stages: [["unused", "lint", "release --dry-run"]],
    projects: ["slow"],
    variables: { BUNDLE_DIR: inRoot("dist"), RELEASE_DIR: inRoot("release") },
  },
  deep: {
    stages: [["format"], ["types", "unused", "lint", "release --dry-run"]],
    projects: ["fast", "slow", "deep"],
    variables: {
      BUNDLE_DIR: inRoot("dist"),
      RELEASE_DIR: inRoot("release"),
      TEST_SEEDS: process.env["TEST_SEEDS"] ?? "10",
      TEST_FIRST_SEED:
        process.env["TEST_FIRST_SEED"] ?? String(randomInt(FIRST_SEEDS.min, FIRST_SEEDS.max)),
    },
  },
  coverage: {
    stages: [["release --dry-run"]],
    projects: ["fast", "slow"],
    // The other folders test the tools, or the built package in processes of its own.
    folders: [
      "packages/",
      ...["kvsctl", "memory-server", "operator", "server"].map((app) => `apps/${app}/`),
      ...["layer-arguments/", "react", "replica-mistakes", "switch-user", "tanstack"].map(
        (test) => `apps/kvsdb/test/${test}`,
      ),
      ...["conformance", "oracle", "simulator"].map((tool) => `tools/${tool}/`),
    ],
    variables: { BUNDLE_DIR: inRoot("dist"), RELEASE_DIR: inRoot("release") },
    vitestArguments: ["--coverage"],
  },
};
/** The scripts that build what the tests start. */
const BUILDS: ReadonlySet<string> = new Set(["bundle", "release --dry-run"]);

const [name = "", ...vitestArguments] = process.argv.slice(2);
const tier = TIERS[name];
if (tier === undefined) {
  throw new Error(`the tier must be one of ${Object.keys(TIERS).join(", ")}, but got "${name}"`);
}
const builds = tier.stages.flat().filter((script) => BUILDS.has(script));
const { TEST_SEEDS: factor, TEST_FIRST_SEED: firstSeed } = tier.variables;
if (firstSeed !== undefined) {
  console.log(`To repeat this run's seeds, set TEST_SEEDS=${factor} TEST_FIRST_SEED=${firstSeed}`);
}

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => stop.abort());
}
const { failed } = await runTier(
  vitestArguments.length === 0 ? tier : { ...tier, stages: [builds] },
  { root: inRoot("."), vitestArguments, stop: stop.signal, print: console.log },
);
process.exitCode = failed === 0 ? 0 : 1;

function inRoot(path: string): string {
  return fileURLToPath(new URL(`../../../${path}`, import.meta.url));
}
