/** `pnpm applications`. Ends with 1 if a step of an application fails. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestServer, startKvs, startMongodb } from "@kvs/oracle-tool/servers";
import { Argument, Command, Option } from "commander";
import { applicationNames, install } from "./install.ts";
import { runScript } from "./run-script.ts";

interface Options {
  readonly server: "kvs" | "mongodb";
  readonly isolation: "snapshot" | "serializable";
  readonly verbose?: true;
}

await new Command("pnpm applications")
  .description("Installs published applications, and runs a script of each with several users.")
  .addArgument(new Argument("[names...]", "default: all").choices(applicationNames()))
  .addOption(new Option("--server <name>").choices(["kvs", "mongodb"]).default("kvs"))
  .addOption(
    new Option("--isolation <level>", "of transactions on KVS")
      .choices(["snapshot", "serializable"])
      .default("snapshot"),
  )
  .option("--verbose", "show what the applications print")
  .action(runAll)
  .parseAsync();

async function runAll(chosen: readonly string[], options: Options): Promise<void> {
  const names = chosen.length > 0 ? chosen : applicationNames();
  const folders = names.map((name) => install(name));
  const data = mkdtempSync(join(tmpdir(), "kvs-applications-"));
  let server: TestServer | undefined;
  try {
    server = await (options.server === "kvs"
      ? startKvs(data, "--mongodb-isolation", options.isolation)
      : startMongodb(data));
    for (const [at, name] of names.entries()) {
      const uri = `${server.uri}/${name}?replicaSet=${server.replicaSet}`;
      const steps = await runScript(folders[at]!, uri, options.verbose === true);
      const failed = steps.filter(({ problem }) => problem !== undefined);
      console.log(`${name}: ${steps.length - failed.length} of ${steps.length} steps`);
      for (const step of failed) console.log(`  ${step.name}: ${step.problem}`);
      if (failed.length > 0) process.exitCode = 1;
    }
  } finally {
    await server?.stop();
    rmSync(data, { recursive: true, force: true });
  }
}
