/** The command `tenant`. */
import { type Command, Option } from "commander";
import { FROM, restorePointOptions } from "./backup-commands.ts";
import type { MoveFlags } from "./commands/tenant-move.ts";
import type { TenantRestoreFlags } from "./commands/tenant-restore.ts";
import type * as Tenants from "./commands/tenants.ts";
import type { Invocation } from "./invocation.ts";
import { loginFlagsOf } from "./login-commands.ts";
import { count, keyOptions } from "./options.ts";
import { durationIn, quotaSize } from "./quantity-arguments.ts";

/** With the steps that follow the last round, a move then stops writes for less than two seconds. */
const PAUSE_MS = 1500;

type Action = (invocation: Invocation, name: string, flags: Tenants.TenantFlags) => Promise<void>;

export function addTenantCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const tenant = program
    .command("tenant")
    .description("manage tenants, which are databases with their own accounts and quotas");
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
  ).option("--adopt", "use the existing database of that name, with its data");
  add("list", "list all tenants with their usage", (all) => all.list);
  add(
    "show [name]",
    "print a tenant's quotas and usage (default: your own tenant)",
    (all) => all.show,
  );
  withQuotas(
    add("set <name>", "change the given quotas of a tenant; 0 removes a quota", (all) => all.set),
  );
  add(
    "suspend <name>",
    "stop a tenant's operations, and reject requests from its accounts",
    (all) => all.suspend,
  );
  add("resume <name>", "reactivate a suspended tenant", (all) => all.resume);
  withPassword(
    add(
      "set-password <name>",
      "replace a tenant's password, and print the new one",
      (all) => all.password,
    ),
  );
  add("delete <name>", "delete a tenant with its accounts and data", (all) => all.drop).option(
    "--yes",
    "do not ask for confirmation",
  );
  addRestore(tenant, invocationOf);
  addMove(tenant, invocationOf);
}

function addRestore(tenant: Command, invocationOf: (command: Command) => Invocation): void {
  const restore = tenant
    .command("restore <name>")
    .description(
      "restore a tenant's data to a point in time from a continuous backup, replacing its current data",
    )
    .requiredOption("--from <url>", FROM);
  restorePointOptions(restore)
    .option(
      "--source <name>",
      "restore the data of this tenant in the backup (default: the same tenant)",
    )
    .option("--scratch-dir <folder>", "unpack the backup here (default: the current directory)")
    .option("--yes", "do not ask for confirmation");
  keyOptions(restore).action(async (name: string, flags: TenantRestoreFlags, command: Command) =>
    (await import("./commands/tenant-restore.ts")).restore(invocationOf(command), name, flags),
  );
}

function addMove(tenant: Command, invocationOf: (command: Command) => Invocation): void {
  const takeBack = "reactivate the tenant's copy on the old cluster, if the new cluster is lost";
  tenant
    .command("move <name>")
    .description("move a tenant to another cluster while it stays online")
    .option(
      "--to <url>",
      "move to this cluster, and log in there with KVS_TO_PASSWORD or KVS_TO_API_KEY",
    )
    .option(
      "--address <url>",
      "redirect the tenant's clients to this address (default: the hosts in --to)",
    )
    .addOption(
      new Option(
        "--max-pause <time>",
        "limit how long writes pause while the last changes are copied: 3s, or a number of milliseconds",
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
    .option(
      "--storage <size>",
      "limit the size of keys, documents and indexes, such as 1GB",
      quotaSize,
    )
    .option("--requests <number>", "limit the requests per second on each node", count)
    .option(
      "--bandwidth <size>",
      "limit the request and response bytes per second on each node",
      quotaSize,
    )
    .option("--connections <number>", "limit the connections to each node", count)
    .option("--memory <size>", "limit the query memory on each node; at least 1MB", quotaSize);
}
