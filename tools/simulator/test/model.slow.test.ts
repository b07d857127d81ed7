import { NO_FAULTS } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { repeats, seeds } from "../../toolchain/seeds.ts";
import { type SeedResult } from "../src/scenario.ts";
import { DocumentsRun } from "../src/scenarios/documents/documents-run.ts";
import { COLLECTION_KINDS } from "../src/scenarios/model/collection-kinds.ts";
import { CORE_FEATURES, FEATURES } from "../src/scenarios/model/features.ts";
import { type FocusName } from "../src/scenarios/model/focuses.ts";
import { isClusterSeed, runModelCluster } from "../src/scenarios/model.ts";
import { type SeededRun, runListedSeeds } from "./seed-runs.ts";

const TIMEOUT_MS = 3_600_000;
const IS_DEEP = repeats(1) > 1;

/** Every kind of collection, write, read and step of the model's tables. */
const EVERYTHING = [
  ...Array.from(COLLECTION_KINDS.keys(), (name) => `${name} collection`),
  ...[...CORE_FEATURES, ...FEATURES].flatMap(({ writes = [], reads = [], steps = [] }) => [
    ...[...writes, ...reads].map(({ name }) => `${name} outside transactions`),
    ...[...writes.filter(({ name }) => name !== "$merge"), ...reads].map(
      ({ name }) => `${name} in a transaction`,
    ),
    ...reads.map(({ name }) => `${name} beside a rollback`),
    ...steps.map(({ name }) => name),
  ]),
  ...[
    "DUPLICATE_ID",
    "DUPLICATE_KEY",
    "SCHEMA_VIOLATION",
    "VERSION_MISMATCH",
    "MOMENT_TOO_OLD",
  ].map((code) => `refusal with ${code}`),
  ...["find", "count", "distinct", "pipeline", "updateMany", "deleteMany"].map(
    (name) => `${name} with a gap`,
  ),
  "other database",
  "lost write with effect",
  "lost write without effect",
];

function everywhere(...reads: string[]): string[] {
  const places = ["in a transaction", "after a rollback to a savepoint", "in an old snapshot"];
  return reads.flatMap((name) => places.map((place) => `${name} ${place}`));
}

/** What shows that the races beside the model of documents got somewhere. */
const RACED = ["cluster.seats-raced", "cluster.index-ready"];

/** For each scenario: a tenth of its runs in the deep tier, and the states that its listed seeds must reach together. */
const EMBEDDED: readonly (readonly [string, FocusName, number, readonly string[]])[] = [
  ["all features together", "model", 6, EVERYTHING],
  [
    "documents and indexes",
    "documents",
    2,
    [
      ...RACED,
      "cluster.unique-index-ready",
      "dropped index",
      "find by wildcard outside transactions",
      ...everywhere("find"),
    ],
  ],
  ["searches by words and vectors", "search", 3, everywhere("$search", "vector search")],
  ["capped collections", "capped", 2, ["tail overtaken by one", "tail nearly overtaken"]],
  ["time series", "series", 4, ["expiry of points", ...everywhere("pipeline")]],
  ["places", "geo", 2, everywhere("near")],
  ["reads of the past", "past", 1, ["find in the past", "moment behind the last commit"]],
  [
    "live queries",
    "live",
    2,
    [
      "live document changed",
      "live document moved",
      "live in two databases",
      "live after each write",
    ],
  ],
];

function expectNoViolation({ violations }: SeedResult, replay: string): void {
  if (violations.length > 0) expect.fail(`${violations.join("\n")}\nreplay: ${replay}`);
}

/** The embedded runs of a scenario. Their probes have the names that the tables use. */
function embeddedRunOf(focus: FocusName): SeededRun {
  return {
    name: `${focus}, embedded`,
    run: async (seed, options) => {
      const result = await new DocumentsRun(seed, options, focus).run();
      const probes = [...result.probes].map(
        ([name, count]) => [name.replace("cluster.model.", ""), count] as const,
      );
      return { ...result, probes: new Map(probes) };
    },
  };
}

// The first scenario has the features of the others.
test.for(EMBEDDED.slice(0, IS_DEEP ? undefined : 1))(
  "%s equal the model in an embedded database that crashes",
  { timeout: TIMEOUT_MS },
  async ([, focus, count, states]) => {
    const run = embeddedRunOf(focus);

    await runListedSeeds(run, states);

    // The slow tier runs only the listed seeds.
    for (const seed of IS_DEEP ? seeds(count) : []) {
      const replay = isClusterSeed(focus, seed)
        ? `this test, seed ${seed}`
        : `pnpm sim --scenario ${focus} --seed ${seed}`;
      expectNoViolation(await run.run(seed, {}), replay);
    }
  },
);

test.for<FocusName>(
  IS_DEEP ? ["model", "capped", "series", "past", "live"] : ["model", "past", "live"],
)(
  "a cluster with faults equals the model in the scenario %s",
  { timeout: TIMEOUT_MS },
  async (focus) => {
    for (const seed of seeds(1).map((each) => 4 * each))
      expectNoViolation(
        await runModelCluster(focus, seed, {}),
        `pnpm sim --scenario ${focus} --seed ${seed}`,
      );
  },
);

const RESTARTED = [
  ["documents", 21, {}, RACED],
  ["search", 4, { plan: NO_FAULTS }, []],
] as const;

test.for(RESTARTED.slice(0, IS_DEEP ? undefined : 1))(
  "three nodes that restart in turn equal the model in the scenario %s",
  { timeout: TIMEOUT_MS },
  async ([focus, seed, faults, states]) => {
    const overrides = { nodes: ["n1", "n2", "n3"], ...faults, canRoll: true, safetyMs: 2000 };

    const result = await runModelCluster(focus, seed, {}, overrides);

    expectNoViolation(result, "this test");
    expect([...result.probes.keys()]).toEqual(
      expect.arrayContaining(["cluster.indexes-checked", ...states]),
    );
  },
);
