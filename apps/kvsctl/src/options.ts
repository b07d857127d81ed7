/** Options and parsers of arguments that several commands share. */
import type { Consistency } from "@kvs/protocol";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { FolderFlags } from "./invocation.ts";
import { moment } from "./time-argument.ts";

/** As docs/consistency.md explains them. */
const CONSISTENCIES: readonly Consistency[] = ["linearizable", "bounded", "local"];

/** Tells the `--data-dir` of `reading` from that of a command which repairs or restores a folder. */
class SourceOption extends Option {}

/** Options of commands that read by `withSource`: from a server, maybe older data, or from a folder. */
export function reading(command: Command): Command {
  const consistency = new Option("--consistency <level>", "read at this consistency level");
  return sourceOptions(command.addOption(consistency.choices(CONSISTENCIES)), "read");
}

/** Options of commands that write by `withSource`: to a server, or to a folder. */
export function writing(command: Command): Command {
  return sourceOptions(command, "change");
}

function sourceOptions(command: Command, verb: string): Command {
  const help = `${verb} this data directory instead of a server; no other process may have it open, except with {shared: true}`;
  return keyOptions(
    command
      .addOption(new SourceOption("--data-dir <folder>", help))
      .option("--database <name>", "use this database in --data-dir (default: default)"),
  );
}

/** As `reading`, for commands that read one state of the data, which may be a past one. */
export function readingAt(command: Command): Command {
  const help = 'read the data as of a time, "10m ago", or a version; the server needs --history';
  return reading(command).option("--at <moment>", help, moment);
}

/** What the options of `reading` say about a folder; `undefined` for a command without them. */
export function folderFlagsOf(command: Command): Partial<FolderFlags> | undefined {
  const isReading = command.options.some((option) => option instanceof SourceOption);
  return isReading ? command.opts<Partial<FolderFlags>>() : undefined;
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
