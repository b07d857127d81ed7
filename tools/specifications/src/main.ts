/** `pnpm specifications`. `compare` ends with 1 if less than 90 % pass. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestServer, startKvs, startMongodb } from "@kvs/oracle-tool/servers";
import { Command } from "commander";
import { MongoClient } from "mongodb";
import { QUICK_RECOVERY } from "./entities.ts";
import { PASSED, type Results, compare } from "./results.ts";
import { runCase } from "./run-case.ts";
import { type Case, readCases, whySkipped } from "./test-format.ts";

interface Selection {
  readonly only?: string;
  readonly failed?: true;
}

const MEMORY_FOLDER = "/dev/shm";

const program = new Command("pnpm specifications").description(
  "Runs the tests of the checkout of mongodb/specifications that MONGODB_SPECIFICATIONS names.",
);
program
  .command("run")
  .argument(
    "<server>",
    "kvs or mongodb, which it starts; or the URI of a replica set whose data may be lost",
  )
  .argument("<results>", "a JSON file; results of tests that are not run stay in it")
  .option("--only <pattern>", "a regular expression for 'file: description'")
  .option("--failed", "only the tests that have failed according to that file")
  .action(run);
program
  .command("compare")
  .argument("<reference>", "the results of MongoDB")
  .argument("<other>", "the results of KVS")
  .action((reference: string, other: string) => {
    const { text, isEnough } = compare(readResults(reference), readResults(other));
    console.log(text);
    process.exitCode = isEnough ? 0 : 1;
  });
await program.parseAsync();

async function run(name: string, file: string, { only = "", failed }: Selection): Promise<void> {
  const results = existsSync(file) ? { ...readResults(file) } : {};
  const chosen = allCases()
    .filter((each) => new RegExp(only, "u").test(each.name))
    .filter((each) => failed !== true || results[each.name]?.startsWith("failed") === true);
  const folder = mkdtempSync(join(existsSync(MEMORY_FOLDER) ? MEMORY_FOLDER : tmpdir(), "specs-"));
  let server: TestServer | undefined;
  try {
    if (name === "kvs" || name === "mongodb")
      server = await (name === "kvs" ? startKvs : startMongodb)(folder);
    await runAll(chosen, server?.uri ?? name, results);
  } finally {
    writeFileSync(file, JSON.stringify(results, undefined, 1));
    await server?.stop();
    rmSync(folder, { recursive: true });
  }
  const kinds = Map.groupBy(chosen, (each) => results[each.name]!.split(":")[0]);
  console.log(Array.from(kinds, ([kind, { length }]) => `${length} ${kind}`).join(", "));
}

function allCases(): Case[] {
  const checkout = process.env["MONGODB_SPECIFICATIONS"] ?? "";
  if (checkout === "" || !existsSync(join(checkout, "source")))
    program.error("MONGODB_SPECIFICATIONS must name a checkout of mongodb/specifications");
  const { cases, otherFiles } = readCases(checkout);
  console.log(`Not in the unified format: ${otherFiles.join(", ") || "none"}`);
  return cases;
}

async function runAll(cases: Case[], uri: string, results: Record<string, string>): Promise<void> {
  await using internal = await new MongoClient(uri, QUICK_RECOVERY).connect();
  const { version } = await internal.db("admin").command({ buildInfo: 1 });
  console.log(`${cases.length} tests, on a server of version ${version as string}`);
  for (const each of cases) {
    const reason = whySkipped(each, version);
    try {
      if (reason === undefined) await runCase(each, uri, internal);
      results[each.name] = reason === undefined ? PASSED : `skipped: ${reason}`;
    } catch (error) {
      results[each.name] = `failed: ${(error as Error).message}`;
      console.log(`${each.name}\n    ${results[each.name]}`);
    }
  }
}

function readResults(file: string): Results {
  return JSON.parse(readFileSync(file, "utf8")) as Results;
}
