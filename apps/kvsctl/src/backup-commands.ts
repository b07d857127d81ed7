import { statSync } from "node:fs";
import { type Command } from "commander";
import type { TargetFlags, VerifyFlags } from "./commands/backups.ts";
import type { RestoreFlags } from "./commands/restore.ts";
import { withHelpArgument } from "./help.ts";
import { type Invocation, callersPath } from "./invocation.ts";
import { count, reading, refuseTwoSources } from "./options.ts";
import { moment } from "./time-argument.ts";

export const FROM =
  "read this backup target: a directory, s3://bucket/prefix or azblob://container/prefix";

/** What the commands share with the rest of the program. */
interface Shared {
  readonly invocationOf: (command: Command) => Invocation;
  readonly keyOptions: (command: Command) => Command;
  readonly defaultDataDir: string;
}

/** The subcommands of `backup`, by their heading in its help. */
const HELP_GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Commands for a backup file:": ["create"],
  "Commands for a continuous backup, which a server writes to its --backup-to:": [
    "list",
    "log",
    "take",
  ],
  "Commands for both (pass a file, or --from for a continuous backup):": ["verify", "restore"],
};

/** Adds `backup` and its subcommands. */
export function addBackupCommands(program: Command, shared: Shared): void {
  const backup = program
    .command("backup")
    .description("create, verify and restore backup files and continuous backups");
  reading(withHelpArgument(backup.command("create <file>")))
    .description("copy all databases of a server or a folder into a file; - is standard output")
    .action(async (file: string, _flags: object, command: Command) =>
      (await import("./commands/backup.ts")).backup(shared.invocationOf(command), file),
    );
  addTargetCommands(backup, shared);
  addVerifyCommand(backup, shared);
  addRestoreCommand(backup, shared);
  for (const [heading, names] of Object.entries(HELP_GROUPS))
    for (const command of backup.commands)
      if (names.includes(command.name())) command.helpGroup(heading);
}

/** Adds the commands for continuous backups: `list`, `log` and `take`. */
function addTargetCommands(parent: Command, { invocationOf, keyOptions }: Shared): void {
  const fromTarget = (name: string): Command =>
    keyOptions(parent.command(name).requiredOption("--from <url>", FROM));
  fromTarget("list")
    .description(
      "print the time range that a continuous backup can restore; exit code 1 if nothing can be restored, or part of the backup is missing",
    )
    .action(async (flags: TargetFlags, command: Command) =>
      (await import("./commands/backups.ts")).list(invocationOf(command), flags),
    );
  fromTarget("log")
    .description(
      "list the drops, large deletions and large updates in a continuous backup, each with the --at value that undoes it",
    )
    .action(async (flags: TargetFlags, command: Command) =>
      (await import("./commands/backups.ts")).log(invocationOf(command), flags),
    );
  parent
    .command("take")
    .description(
      "make the server write a full backup to its continuous backup target now, and wait for it",
    )
    .action(async (_flags, command: Command) =>
      (await import("./commands/backups.ts")).take(invocationOf(command)),
    );
}

function addVerifyCommand(backup: Command, { invocationOf, keyOptions }: Shared): void {
  keyOptions(backup.command("verify [file]").option("--from <url>", FROM))
    .description(
      "verify a backup file (- is standard input) or a continuous backup by restoring it into a scratch directory and checking the data; exit code 1 on failure",
    )
    .option(
      "--scratch-dir <folder>",
      "restore into this directory, which needs space for twice the data (default: the system's temporary directory)",
    )
    .action(async (file: string | undefined, flags: Partial<VerifyFlags>, command: Command) => {
      const mistake = verifyMistakeOf(file, flags.from);
      if (mistake !== undefined) command.error(`error: ${mistake}`);
      const invocation = invocationOf(command);
      if (file !== undefined)
        return (await import("./commands/verify-file.ts")).verifyFile(invocation, file, flags);
      return (await import("./commands/backups.ts")).verify(invocation, flags as VerifyFlags);
    });
}

/** Returns what is wrong with the arguments that name the backup to verify, if anything. */
function verifyMistakeOf(file: string | undefined, from: string | undefined): string | undefined {
  if (from === undefined) {
    if (file === undefined) return "specify a backup file, or a backup target with --from";
    return file.includes("://") ? "to verify a backup target, use --from" : undefined;
  }
  if (file !== undefined) return "specify either a file or --from, not both";
  return isFile(from) ? `${from} is a file; to verify a backup file, omit --from` : undefined;
}

function isFile(path: string): boolean {
  try {
    return statSync(callersPath(path)).isFile();
  } catch {
    return false; // a URL, or a target that reports its own error when it is opened
  }
}

function addRestoreCommand(
  backup: Command,
  { invocationOf, keyOptions, defaultDataDir }: Shared,
): void {
  const restore = backup
    .command("restore [file]")
    .description(
      "restore a data directory from a file (- is standard input), or a data directory or one collection from a continuous backup",
    )
    .option("--data-dir <folder>", "restore into this data directory", defaultDataDir)
    .option("--from <url>", FROM);
  restorePointOptions(restore)
    .option(
      "--collection <name>",
      "restore only this collection, into the server at --url or the existing folder in --data-dir",
    )
    .option("--into <name>", "give the restored collection this name (default: its original name)")
    .option(
      "--database <name>",
      "read the collection from this database in the backup (default: the database in --url); with --data-dir, also restore into it",
    )
    .option(
      "--scratch-dir <folder>",
      "unpack the backup here for --collection (default: the current directory)",
    );
  keyOptions(restore).action(
    async (
      given: string | undefined,
      flags: Partial<RestoreFlags> & { dataDir: string },
      command: Command,
    ) => {
      // The shell has split `--at 10m ago`.
      const file = given === "ago" && flags.at?.isRelative === true ? undefined : given;
      const hasUrl = command.getOptionValueSourceWithGlobals("url") === "cli";
      const mistake = mistakeOf(file, flags) ?? (hasUrl ? mistakeWithUrl(flags) : undefined);
      if (mistake !== undefined) command.error(`error: ${mistake}`);
      const invocation = invocationOf(command);
      if (file !== undefined)
        return (await import("./commands/copy.ts")).restore(invocation, file, flags.dataDir);
      if (flags.collection === undefined) {
        return (await import("./commands/restore.ts")).restoreFolder(
          invocation,
          flags as RestoreFlags,
        );
      }
      const { restoreCollection } = await import("./commands/restore-collection.ts");
      refuseTwoSources(command);
      const hasFolder = command.getOptionValueSource("dataDir") === "cli";
      const folder = hasFolder ? { ...flags, isWritable: true } : undefined;
      // Here `--at` is a moment of the backup, and not one at which to read the destination.
      const target = { ...invocation, options: { ...invocation.options, folder, at: undefined } };
      return restoreCollection(target, flags.collection, flags as RestoreFlags);
    },
  );
}

/** A flag that would be ignored could make somebody believe that another moment or place was restored. */
function mistakeOf(file: string | undefined, flags: Partial<RestoreFlags>): string | undefined {
  const has = (...names: (keyof RestoreFlags)[]): boolean =>
    names.some((name) => flags[name] !== undefined);
  if (file === undefined && !has("from"))
    return "specify a backup file, or a backup target with --from";
  if (file !== undefined && has("from"))
    return "specify either a file or --from, not both; a time with spaces needs quotes";
  if (file?.includes("://") === true) return "to restore from a backup target, use --from";
  if (file !== undefined && has("at", "timeline", "collection")) {
    return "--at, --timeline and --collection need --from; a backup file can only be restored in full";
  }
  if (!has("collection") && has("into", "database", "scratchDir")) {
    return "--into, --database and --scratch-dir need --collection";
  }
  return undefined;
}

/** Whoever names a server expects the data to arrive there. */
function mistakeWithUrl({ from, collection }: Partial<RestoreFlags>): string | undefined {
  if (from === undefined || collection !== undefined) return undefined;
  return "--url needs --collection; to restore all data, restore into an empty --data-dir, and start a server on it";
}

/** Adds the options that select the moment of a continuous backup to restore. */
export function restorePointOptions(command: Command): Command {
  return command
    .option(
      "--at <moment>",
      'restore the data as of 2026-03-01T12:00Z, "10m ago", or a commit version (default: the latest)',
      moment,
    )
    .option(
      "--timeline <number>",
      "restore from this timeline (default: the timeline that was current at --at)",
      count,
    );
}
