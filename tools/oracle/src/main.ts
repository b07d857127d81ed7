/** `pnpm oracle`. Ends with 0 if every difference is known, with 1 if not, and with 2 if it cannot run. */
import { randomInt } from "node:crypto";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { open } from "@kvs/query";
import { Command, InvalidArgumentError, Option } from "commander";
import { MongoClient } from "mongodb";
import { KIND_NAMES, kindOf } from "./draw-scenario.ts";
import { WORKLOADS, describeExcess, excessesOf } from "./examined.ts";
import { GOLDEN_FILE, writeGolden } from "./golden.ts";
import { Mongod } from "./mongod.ts";
import { type Report, describeReport } from "./report.ts";
import { Run } from "./run.ts";
import { type Recording } from "./scenario.ts";

/** The golden set: many short scenarios, which KVS answers in a few seconds. */
const GOLDEN = { seed: 1, scenarios: 116, share: 0.15 };
/** A small cache, and no work beside the answers. */
const LEAN_MONGOD = [
  "--wiredTigerCacheSizeGB",
  "0.25",
  "--setParameter",
  "diagnosticDataCollectionEnabled=false",
  // MongoDB's other engine, which would run `countDocuments`, disagrees with this one: there MinKey is greater than missing.
  "--setParameter",
  "internalQueryFrameworkControl=forceClassicEngine",
  "--slowms",
  "1000000",
  "--quiet",
];
const MEMORY_FOLDER = "/dev/shm";

interface Arguments {
  readonly seed?: number;
  readonly comparisons: number;
  readonly scenario?: number;
  readonly kind?: readonly string[];
  readonly cases: number;
  readonly json?: string;
  readonly record?: true;
  readonly shortcuts: boolean;
  readonly examined?: number;
  readonly workload?: readonly string[];
}

const given = new Command("pnpm oracle")
  .description("Compares the answers of KVS to generated calls with those of MongoDB.")
  .option("--seed <number>", "decides all calls; default: a random one", wholeNumber)
  .option("--comparisons <number>", "how many at least", wholeNumber, 20_000)
  .option("--no-shortcuts", "turn off the fast paths of KVS")
  .option("--scenario <number>", "only this scenario of the seed", wholeNumber)
  .addOption(new Option("--kind <kinds...>", "only scenarios of these kinds").choices(KIND_NAMES))
  .option(
    "--cases <number>",
    "end after so many differences, each shrunk and printed",
    wholeNumber,
    5,
  )
  .option("--json <file>", "write the report to this file, too")
  .addOption(
    new Option(
      "--record",
      "write MongoDB's answers to the fixed set into the golden file",
    ).conflicts(["seed", "comparisons", "scenario", "kind", "cases"]),
  )
  .addOption(
    new Option(
      "--examined <number>",
      "compare the documents examined, not the answers, for so many reads",
    )
      .argParser(wholeNumber)
      .conflicts(["comparisons", "scenario", "kind", "cases", "json", "record"]),
  )
  .addOption(
    new Option(
      "--workload <kinds...>",
      "with --examined: only data and reads of these kinds",
    ).choices(Object.keys(WORKLOADS)),
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse(process.argv.filter((word) => word !== "--"))
  .opts<Arguments>();

const folder = mkdtempSync(
  join(existsSync(MEMORY_FOLDER) ? MEMORY_FOLDER : tmpdir(), "kvs-oracle-"),
);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(2));
process.on("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
const mongod = await Mongod.start(folder, ...LEAN_MONGOD);
if (typeof mongod === "string") {
  console.error(mongod);
  process.exit(2);
}
try {
  const { examined } = given;
  const faults = await (examined === undefined
    ? compareAnswers(mongod)
    : compareExamined(mongod, examined));
  process.exitCode = faults === 0 ? 0 : 1;
} finally {
  await mongod.stop("SIGKILL");
}

/** @returns How many differences are unexplained. */
async function compareAnswers(server: Mongod): Promise<number> {
  const report = await compareWith(server);
  console.log(describeReport(report));
  if (given.json !== undefined) {
    writeFileSync(
      resolve(process.env["INIT_CWD"] ?? ".", given.json),
      `${JSON.stringify(report, undefined, 2)}\n`,
    );
  }
  return report.unexplained;
}

/** @returns For how many reads KVS examines too many documents. */
async function compareExamined({ url, version }: Mongod, reads: number): Promise<number> {
  const seed = given.seed ?? randomInt(2 ** 32);
  console.log(`seed ${seed}`);
  await using ours = await open(":memory:");
  await using client = await MongoClient.connect(url);
  const kinds = given.workload ?? Object.keys(WORKLOADS);
  let count = 0;
  for await (const excess of excessesOf(ours, client.db("oracle"), { seed, reads, kinds })) {
    console.log(describeExcess(excess));
    count++;
  }
  console.log(
    `seed ${seed}, MongoDB ${version}: ${count} of ${reads} reads examine too many documents`,
  );
  return count;
}

async function compareWith({ url, version }: Mongod): Promise<Report> {
  const isGolden = given.record === true;
  const seed = isGolden ? GOLDEN.seed : (given.seed ?? randomInt(2 ** 32));
  console.log(`seed ${seed}`);
  const report: Report = {
    seed,
    mongodb: version,
    scenarios: 0,
    calls: 0,
    comparisons: {},
    known: {},
    optimized: 0,
    unexplained: 0,
    cases: [],
  };
  const recordings: Recording[] = [];
  await using ours = await open(":memory:", {
    shortcutsOff: given.shortcuts ? [] : ["all"],
  });
  // MongoDB may cut a character in two, also in the message of an error.
  await using client = await MongoClient.connect(url, {
    maxPoolSize: 4,
    ignoreUndefined: true,
    enableUtf8Validation: false,
  });
  const limits = isGolden
    ? { share: GOLDEN.share, comparisons: Infinity, cases: Infinity }
    : { ...given, share: 1 };
  const onRecording = (number: number, recording: Recording): void => {
    if (isGolden) recordings[number] = recording;
  };
  await new Run(ours, report, {
    ...limits,
    seed,
    numbers: scenarioNumbers(),
    print: console.log,
    onRecording,
  }).against(client.db("oracle"));
  if (isGolden) writeGolden(GOLDEN_FILE, { version, seed, recordings });
  return report;
}

function* scenarioNumbers(): Generator<number> {
  const { scenario, kind = KIND_NAMES, record } = given;
  const isFinite = record === true || kind.every((each) => each === "faults");
  const end = scenario === undefined ? (isFinite ? GOLDEN.scenarios : Infinity) : scenario + 1;
  for (let number = scenario ?? 0; number < end; number++) {
    if (scenario !== undefined || kind.includes(kindOf(number))) yield number;
  }
}

function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError("It is a whole number.");
  return Number(text);
}
