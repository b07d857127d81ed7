/** `pnpm oracle:concurrent`. Ends with 1 if KVS has a problem, or differs from MongoDB. */
import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { type TestServer, startKvs, startMongodb } from "../servers.ts";
import { type Outcome, compareOutcomes, runCallers } from "./run-callers.ts";
import { WORKLOADS } from "./workloads.ts";

interface Options {
  readonly seed: number;
  readonly rounds: number;
  readonly callers: number;
  readonly operations: number;
  readonly workloads: readonly string[];
}

const names = Object.keys(WORKLOADS);

await new Command("pnpm oracle:concurrent")
  .description(
    "Lets many callers work at once on KVS and on MongoDB, and compares what comes of it.",
  )
  .option("--seed <number>", "of the first round", positive, randomInt(1, 1_000_000))
  .option("--rounds <number>", "each with the next seed", positive, 5)
  .option("--callers <number>", "at once", positive, 16)
  .option("--operations <number>", "of each caller in a round", positive, 50)
  .addOption(new Option("--workloads <names...>").choices(names).default(names))
  .action(run)
  .parseAsync();

async function run({
  seed: first,
  rounds,
  callers,
  operations,
  workloads,
}: Options): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "kvs-oracle-"));
  const servers: TestServer[] = [];
  try {
    servers.push(await startMongodb(join(folder, "mongodb")));
    servers.push(await startKvs(join(folder, "kvs"), "--mongodb-isolation", "snapshot"));
    for (let seed = first; seed < first + rounds; seed++) {
      const options = { seed, workloads, callerCount: callers, operationCount: operations };
      const ofMongodb = await runCallers(servers[0]!.uri, options);
      const ofKvs = await runCallers(servers[1]!.uri, options);
      const differences = compareOutcomes(ofKvs, ofMongodb);
      console.log(`seed ${seed}\n${describe("MongoDB", ofMongodb)}\n${describe("KVS", ofKvs)}`);
      console.log(`  ${differences.join("\n  ") || "the same documents, and as many events"}`);
      if (differences.length + ofKvs.problems.length > 0) process.exitCode = 1;
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(folder, { recursive: true, force: true });
  }
}

function describe(server: string, { errors, problems }: Outcome): string {
  const counts = [...errors].map(([name, count]) => `${name} (${count})`).toSorted();
  return [`  ${server} answered ${counts.join(", ") || "no error"}`, ...problems].join("\n    ");
}

function positive(text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new InvalidArgumentError("Give 1 to 9,999,999.");
  return Number(text);
}
