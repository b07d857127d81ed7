import { type Command, InvalidArgumentError, Option } from "commander";
import type { ShowFlags, VerifyFlags } from "./commands/audit.ts";
import type { Invocation } from "./invocation.ts";

const CATEGORIES = ["login", "admin", "write", "read", "server"];
const UNITS_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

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

/** The log is in UTC, so a time without a zone is, too. */
function time(text: string): number {
  const [, amount, unit] = /^(\d+)([smhd])$/.exec(text) ?? [];
  if (unit !== undefined) return Date.now() - Number(amount) * UNITS_MS[unit]!;
  const [, day, clock = "00:00", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ??
    [];
  const ms = Date.parse(`${day}T${clock}${zone}`);
  // Date.parse takes February 30 for a day in March.
  if (!Number.isNaN(ms) && new Date(day!).toISOString().startsWith(day!)) return ms;
  throw new InvalidArgumentError(
    "It is a time such as 2026-03-01, 2026-03-01T12:00Z, or 2h for two hours ago.",
  );
}
