import { type Command, Option } from "commander";
import type { ShowFlags, VerifyFlags } from "./commands/audit.ts";
import type { Invocation } from "./invocation.ts";
import { time } from "./time-argument.ts";

const CATEGORIES = ["login", "admin", "write", "read", "server"];

/** `kvsctl audit …` */
export function addAuditCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
  count: (text: string) => number,
): void {
  const audit = program
    .command("audit")
    .description("read and check a node's audit log; its server may run");
  audit
    .command("verify <folder>")
    .description("check the chain of hashes, and print its head; exit code 1 if it does not hold")
    .option("--key-file <file>", "file with the audit log's keys, if it has any")
    .option("--head <seq:hash>", "a head that was kept elsewhere; the chain must lead through it")
    .option("--from <seq>", "begin at the file with this record", count)
    .action(async (folder: string, flags: VerifyFlags, command: Command) =>
      (await import("./commands/audit.ts")).verify(invocationOf(command), folder, flags),
    );
  audit
    .command("show <folder>")
    .description("print records; with --json as they are in the files")
    .option("--user <name>", "only of this user, API key or subject")
    .option("--database <name>", "only of this database")
    .option("--collection <name>", "only of this collection")
    .addOption(new Option("--category <category>", "only of this category").choices(CATEGORIES))
    .option("--action <action>", "only this action, such as put")
    .option("--address <host>", "only from this address")
    .option("--transaction <id>", "only of this transaction")
    .option("--outcome <outcome>", "only this outcome: ok, or the code of an error")
    .option("--failed", "only failures and refusals")
    .option("--since <time>", "from this time on: 2026-03-01T12:00Z, or 2h for two hours ago", time)
    .option("--until <time>", "before this time", time)
    .option("--after <seq:hash>", "begin after this record")
    .option("--position-file <file>", "keeps the last record that was read, and continues there")
    .option("--follow", "wait for new records, also in new files")
    .action(async (folder: string, flags: ShowFlags, command: Command) =>
      (await import("./commands/audit.ts")).show(invocationOf(command), folder, flags),
    );
}
