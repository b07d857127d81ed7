import type { Command, OptionValues } from "commander";
import { createProgram } from "../src/program.ts";

/** What kvsctl made of a command line. */
interface Parsed {
  /** The options of the command that would run. Undefined if none would, as after `--help`. */
  readonly options: OptionValues | undefined;
  /** The command that would run. */
  readonly command: Command | undefined;
  readonly output: string;
}

/** Parses a command line without running the command. Throws if the command line is invalid. */
export function parseOnly(line: string): Parsed {
  let chosen: Command | undefined;
  let output = "";
  const disarm = (command: Command): void => {
    command.configureOutput({ writeOut: (text) => (output += text), writeErr: () => undefined });
    if (command.commands.length === 0) command.action(() => void (chosen = command));
    for (const subcommand of command.commands) disarm(subcommand);
  };
  const program = createProgram("0");
  disarm(program);
  try {
    const words = line.replace(/ +# .*/, "").match(/'[^']*'|\S+/g) ?? [];
    program.parse(
      words.map((word) => word.replaceAll("'", "")),
      { from: "user" },
    );
  } catch (error) {
    if ((error as { exitCode?: number }).exitCode !== 0) throw error;
  }
  return { options: chosen?.opts(), command: chosen, output };
}
