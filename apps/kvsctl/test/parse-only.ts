import type { Command, OptionValues } from "commander";
import { createProgram } from "../src/program.ts";

/** What kvsctl made of a command line. */
interface Parsed {
  /** The options of the command that would run. Undefined if none would, as after `--help`. */
  readonly options: OptionValues | undefined;
  readonly output: string;
}

/** Parses a command line without running the command. Throws if the command line is invalid. */
export function parseOnly(line: string): Parsed {
  let options: OptionValues | undefined;
  let output = "";
  const disarm = (command: Command): void => {
    command.configureOutput({ writeOut: (text) => (output += text), writeErr: () => undefined });
    if (command.parent !== null) command.action(() => void (options = command.opts()));
    for (const subcommand of command.commands) disarm(subcommand);
  };
  const program = createProgram("0");
  disarm(program);
  try {
    program.parse(line.split(" "), { from: "user" });
  } catch (error) {
    if ((error as { exitCode?: number }).exitCode !== 0) throw error;
  }
  return { options, output };
}
