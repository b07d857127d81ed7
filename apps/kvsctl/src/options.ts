/** Options and parsers of arguments that several commands share. */
import type { Consistency } from "@kvs/protocol";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { FolderFlags, GlobalOptions } from "./invocation.ts";
import { moment } from "./time-argument.ts";

/** As docs/consistency.md explains them. */
const CONSISTENCIES: readonly Consistency[] = ["linearizable", "bounded", "local"];

/** The `--data-dir` of a command that runs on a server or on a folder, through `withSource`. */
class SourceOption extends Option {
  readonly isWritable: boolean;

  constructor(isWritable: boolean) {
    const verb = isWritable ? "change" : "read";
    super(
      "--data-dir <folder>",
      `${verb} this data directory instead of a server; no other process may have it open, except with {shared: true}`,
    );
    this.isWritable = isWritable;
  }
}

/**
 * Adds the options of a command that only reads: from a server, maybe older data, or from a folder.
 *
 * @param defaultDataDir The default folder of a command that never asks a server.
 */
export function reading(command: Command, defaultDataDir?: string): Command {
  const consistency = new Option("--consistency <level>", "read at this consistency level");
  command.addOption(consistency.choices(CONSISTENCIES));
  return sourceOptions(command, new SourceOption(false).default(defaultDataDir));
}

/** Adds the options of a command that writes to a server or to a folder. */
export function writing(command: Command): Command {
  return sourceOptions(command, new SourceOption(true));
}

function sourceOptions(command: Command, dataDir: SourceOption): Command {
  command
    .addOption(dataDir)
    .option("--database <name>", "use this database in --data-dir (default: default)");
  return keyOptions(command).hook("preAction", refuseTwoSources);
}

/** Refuses a command line that names both a server and a folder. `KVS_URL` is only a default. */
export function refuseTwoSources(command: Command): void {
  const isGiven = (name: string): boolean =>
    command.getOptionValueSourceWithGlobals(name) === "cli";
  if (!isGiven("url") || !isGiven("dataDir")) return;
  command.error(
    "error: specify either --url or --data-dir, not both; in a folder, --database selects the database",
  );
}

/** As `reading`, for commands that read one state of the data, which may be a past one. */
export function readingAt(command: Command): Command {
  const help = 'read the data as of a time, "10m ago", or a version; the server needs --history';
  return reading(command).option("--at <moment>", help, moment);
}

/** Returns the folder options of `reading` or `writing`, or `undefined` if the command has none. */
export function folderFlagsOf(command: Command): GlobalOptions["folder"] {
  const option = command.options.find((each) => each instanceof SourceOption);
  return option && { ...command.opts<Partial<FolderFlags>>(), isWritable: option.isWritable };
}

export function keyOptions(command: Command): Command {
  return command
    .option("--key-file <file>", "read the master keys of encrypted data from this file")
    .option("--key-variable <name>", "read the master keys from this environment variable")
    .option(
      "--key-source <source>",
      'get the master keys from "command PROGRAM …", "vault address=… …" or "aws-kms key=… …"',
    )
    .option(
      "--other-key-source <source>",
      "use this second source of master keys for any data keys that the first source cannot decrypt",
    );
}

export function extendedJson(verb: string): Option {
  return new Option("--extended-json <form>", `${verb} MongoDB's Extended JSON v2`).choices([
    "canonical",
    "relaxed",
  ]);
}

export function count(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value)) return value;
  throw new InvalidArgumentError("It must be a whole number.");
}

export function collationOption(): Option {
  const help = 'compare strings with this collation, such as {"locale":"en","strength":2}';
  return new Option("--collation <collation>", help);
}

/** The caller adds the choices, because only a validator can be turned off. */
export function validationLevelOption(): Option {
  const help = "set the validation level; moderate exempts documents that are already invalid";
  return new Option("--level <level>", help);
}

export function validationActionOption(): Option {
  const help = "reject invalid writes (error), or only log them (warn)";
  return new Option("--action <action>", help).choices(["error", "warn"]);
}
