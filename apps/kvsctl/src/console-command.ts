import { type Command, InvalidArgumentError } from "commander";
import type { ConsoleFlags } from "./commands/console.ts";
import type { Invocation } from "./invocation.ts";

/** `kvsctl console`. @param offline Adds the options that name a folder and its keys. */
export function addConsoleCommand(
  program: Command,
  invocationOf: (command: Command) => Invocation,
  offline: (command: Command) => Command,
): void {
  offline(program.command("console"))
    .description("serve the web console for a data directory on this machine, until Ctrl-C")
    .option("--port <number>", "listen on this port; 0 picks a free port", port, 0)
    .action(async (flags: ConsoleFlags, command: Command) =>
      (await import("./commands/console.ts")).serveConsole(invocationOf(command), flags),
    );
}

function port(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError("It must be a port number from 0 to 65535.");
}
