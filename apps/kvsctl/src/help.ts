/** The help of kvsctl. */
import { type Command, Help } from "commander";

/** Returns the subcommands that help and completion offer, which excludes hidden aliases. */
export function visibleSubcommands(command: Command): Command[] {
  const visible = new Help().visibleCommands(command);
  return command.commands.filter((each) => visible.includes(each));
}

/**
 * Makes `COMMAND help` print the help of a command whose argument is an output file. The command
 * would otherwise create a file named `help` and report success. `./help` still names a file.
 */
export function withHelpArgument(command: Command): Command {
  return command.hook("preAction", () => {
    if (command.args[0] === "help") command.help();
  });
}
