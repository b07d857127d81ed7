/** The command `tenant`. */
import { type Command, Option } from "commander";
import { FROM } from "./backup-commands.ts";
import type { MoveFlags } from "./commands/tenant-move.ts";
import type { TenantRestoreFlags } from "./commands/tenant-restore.ts";
import type * as Tenants from "./commands/tenants.ts";
import type { Invocation } from "./invocation.ts";
import { loginFlagsOf } from "./login-commands.ts";
import { count, keyOptions } from "./options.ts";
import { durationIn, quotaSize } from "./quantity-arguments.ts";
import { moment } from "./time-argument.ts";

/** With the steps that follow the last round, a move then stops writes for less than two seconds. */
const PAUSE_MS = 1500;

type Action = (invocation: Invocation, name: string, flags: Tenants.TenantFlags) => Promise<void>;

export function addTenantCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const tenant = program
    .command("tenant")
    .description("databases with their own logins and quotas");
  const add = (usage: string, help: string, pick: (all: typeof Tenants) => Action): Command => {
    const command = tenant.command(usage).description(help);
    return command.action(async () => {
      const action = pick(await import("./commands/tenants.ts"));
      await action(invocationOf(command), command.args[0] ?? "", command.opts());
    });
  };
  withPassword(
    withQuotas(
      add("create <name>", "create a tenant, and print its credentials once", (all) => all.create),
    ),
  ).option("--adopt", "give the tenant a database that already has data");
  add("list", "print all tenants with their usage", (all) => all.list);
  add(
    "show [name]",
    "print a tenant's quotas and usage; without a name, your own",
    (all) => all.show,
  );
  withQuotas(
    add("set <name>", "change the quotas that are given; 0 removes one", (all) => all.set),
  );
  add("suspend <name>", "end a tenant's work, and refuse its accounts", (all) => all.suspend);
  add("resume <name>", "make a tenant active again", (all) => all.resume);
  withPassword(
    add(
      "set-password <name>",
      "replace a tenant's password, and print the new one",
      (all) => all.password,
    ),
  );
  add("delete <name>", "remove a tenant with its accounts and data", (all) => all.drop).option(
    "--yes",
    "do not ask",
  );
  addRestore(tenant, invocationOf);
  addMove(tenant, invocationOf);
}

function addRestore(tenant: Command, invocationOf: (command: Command) => Invocation): void {
  const restore = tenant
    .command("restore <name>")
    .description("replace a tenant's data by those of a moment in the continuous backup")
    .requiredOption("--from <url>", FROM)
    .option(
      "--at <moment>",
      '2026-03-01T12:00Z, "10m ago", or the version of a commit; default: the newest',
      moment,
    )
    .option("--timeline <number>", "default: the timeline that was current at that moment", count)
    .option("--source <name>", "the tenant in the backup whose data it gets; default: itself")
    .option("--scratch-dir <folder>", "where the backup is unpacked; default: this folder")
    .option("--yes", "do not ask");
  keyOptions(restore).action(async (name: string, flags: TenantRestoreFlags, command: Command) =>
    (await import("./commands/tenant-restore.ts")).restore(invocationOf(command), name, flags),
  );
}

function addMove(tenant: Command, invocationOf: (command: Command) => Invocation): void {
  const takeBack = "use the old copy again, because the new cluster is lost";
  tenant
    .command("move <name>")
    .description("move a tenant to another cluster while it works")
    .option("--to <url>", "the new cluster; log in with KVS_TO_PASSWORD or KVS_TO_API_KEY")
    .option("--address <url>", "what the tenant's clients are told; default: the hosts of --to")
    .addOption(
      new Option(
        "--max-pause <time>",
        "how long writes may wait for the last changes: 3s, or a number of milliseconds",
      )
        .argParser(durationIn("milliseconds"))
        .default(PAUSE_MS, `${PAUSE_MS / 1000}s`),
    )
    .addOption(new Option("--take-back", takeBack).conflicts(["to", "address"]))
    .action(async (name: string, own: MoveFlags, command: Command) => {
      const flags = { ...own, allowPlainCredentials: loginFlagsOf(command).allowPlainCredentials };
      await (await import("./commands/tenant-move.ts")).move(invocationOf(command), name, flags);
    });
}

function withPassword(command: Command): Command {
  const help = "read the password from standard input (default: KVS_NEW_PASSWORD, or a random one)";
  return command.option("--password-stdin", help);
}

function withQuotas(command: Command): Command {
  return command
    .option("--storage <size>", "keys, documents and indexes, such as 1GB", quotaSize)
    .option("--requests <number>", "requests a second on each node", count)
    .option("--bandwidth <size>", "bytes of requests and answers a second on each node", quotaSize)
    .option("--connections <number>", "connections to each node", count)
    .option("--memory <size>", "memory of its queries on each node, at least 1MB", quotaSize);
}
