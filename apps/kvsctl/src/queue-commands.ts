import { type Command, Option } from "commander";
import type * as Commands from "./commands/queues.ts";
import type { Invocation } from "./invocation.ts";
import { count, reading, writing } from "./options.ts";

const load = (): Promise<typeof Commands> => import("./commands/queues.ts");

/** `kvsctl queue list`, `retry` and `purge`. */
export function addQueueCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const queue = program.command("queue").description("list, retry and purge the jobs of queues");
  reading(queue.command("list [queue]"))
    .description("list the queues with their job counts, or one queue's jobs with their errors")
    .addOption(state("list only jobs in this state", ["ready", "delayed", "running", "failed"]))
    .option(
      "--limit <n>",
      "list at most this many jobs per state, up to 1000 (default: 100)",
      count,
    )
    .action(async (name: string | undefined, flags: Commands.ListFlags, command: Command) => {
      if (name !== undefined) return (await load()).listJobs(invocationOf(command), name, flags);
      if ((flags.state ?? flags.limit) !== undefined)
        command.error("error: --state and --limit need the name of a queue");
      return (await load()).listQueues(invocationOf(command));
    });
  writing(queue.command("retry <queue>"))
    .description("retry the failed jobs now, and reset their attempt counts")
    .addOption(state("select the jobs in this state", ["failed", "delayed"]))
    .option("--key <key>", "retry only the job with this key, whether it is failed or delayed")
    .action(async (name: string, flags: Commands.RetryFlags, command: Command) =>
      (await load()).retryJobs(invocationOf(command), name, flags),
    );
  writing(queue.command("purge <queue>"))
    .description("delete the failed jobs, or other jobs that are not running")
    .addOption(state("select the jobs in this state", ["failed", "delayed", "ready", "all"]))
    .option("--key <key>", "delete only the job with this key, whether it is failed or waiting")
    .option("--yes", "do not ask for confirmation")
    .action(async (name: string, flags: Commands.PurgeFlags, command: Command) =>
      (await load()).purgeJobs(invocationOf(command), name, flags),
    );
}

function state(help: string, states: readonly string[]): Option {
  return new Option("--state <state>", help).choices(states);
}
