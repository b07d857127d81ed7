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
    .description("read and verify a node's audit log, even while the server runs");
  audit
    .command("verify <folder>")
    .description(
      "verify the log's hash chain, and print its head (the last record's number and hash); exit code 1 if the chain is broken",
    )
    .option(
      "--key-file <file>",
      "read the keys that authenticate the audit log from this file, if the server uses any",
    )
    .option(
      "--head <seq:hash>",
      "fail unless the log's hash chain contains this head, which an earlier `audit verify` printed",
    )
    .option("--from <seq>", "start at the file that contains this record", count)
    .action(async (folder: string, flags: VerifyFlags, command: Command) =>
      (await import("./commands/audit.ts")).verify(invocationOf(command), folder, flags),
    );
  audit
    .command("show <folder>")
    .description("print audit records; with --json, print them as they are stored")
    .option("--user <name>", "show only records of this user, API key or subject")
    .option("--database <name>", "show only records of this database")
    .option("--collection <name>", "show only records of this collection")
    .addOption(
      new Option("--category <category>", "show only records of this category").choices(CATEGORIES),
    )
    .option("--action <action>", "show only this action, such as put")
    .option("--address <host>", "show only records from this client address")
    .option("--transaction <id>", "show only records of this transaction")
    .option("--outcome <outcome>", "show only this outcome: ok, or an error code")
    .option("--failed", "show only failed and denied requests")
    .option(
      "--since <time>",
      "show records from this time on: 2026-03-01T12:00Z, or 2h for two hours ago",
      time,
    )
    .option("--until <time>", "show records before this time", time)
    .option("--after <seq:hash>", "start after this record")
    .option(
      "--position-file <file>",
      "resume from the position in this file, and keep it up to date",
    )
    .option("--follow", "keep running, and print new records, including those in new files")
    .action(async (folder: string, flags: ShowFlags, command: Command) =>
      (await import("./commands/audit.ts")).show(invocationOf(command), folder, flags),
    );
}
