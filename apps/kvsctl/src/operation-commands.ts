import { durationMsOf } from "@kvs/env";
import { type Command, InvalidArgumentError } from "commander";
import type { DiagnoseFlags } from "./commands/diagnose.ts";
import type * as Commands from "./commands/operations.ts";
import { withHelpArgument } from "./help.ts";
import type { Invocation } from "./invocation.ts";

const load = (): Promise<typeof Commands> => import("./commands/operations.ts");

/** `kvsctl operations`, `connections`, `top` and `slow-queries`. Each is about the node that the URL names, and `diagnose` about all. */
export function addOperationCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
  count: (text: string) => number,
): void {
  const operations = program
    .command("operations")
    .description(
      "the running requests, open cursors and transactions of a node, and who waits for whom",
    )
    .action(async (_flags, command: Command) =>
      (await load()).listOperations(invocationOf(command)),
    );
  operations
    .command("kill")
    .description("stop an operation; a write that is being committed goes on")
    .argument("<id>", "as operations prints it", count)
    .action(async (id: number, _flags, command: Command) =>
      (await load()).killOperation(invocationOf(command), id),
    );
  program
    .command("connections")
    .description("the connections to a node")
    .action(async (_flags, command: Command) =>
      (await load()).listConnections(invocationOf(command)),
    );
  program
    .command("top")
    .description("the time and count of a node's requests, by collection")
    .action(async (_flags, command: Command) => (await load()).showTop(invocationOf(command)));
  program
    .command("slow-queries")
    .description("a node's slow queries by shape, with the index that would help")
    .option(
      "--threshold <time>",
      "first set the time from which a query is slow, until the node restarts, such as 20ms; off: none is",
      threshold,
    )
    .action(async (flags: { threshold?: number | "off" }, command: Command) =>
      (await load()).listSlowQueries(invocationOf(command), flags.threshold),
    );
  withHelpArgument(program.command("diagnose [file]"))
    .description("write an archive about all nodes for a bug report, without data or secrets")
    .option("--data-dir <folder>", "describe this folder, and ask no server")
    .option("--log-dir <folder>", "add the end of the server's log in this folder")
    .action(async (file: string | undefined, flags: DiagnoseFlags, command: Command) => {
      const { diagnose } = await import("./commands/diagnose.ts");
      await diagnose(invocationOf(command), file, flags, program.version());
    });
}

function threshold(text: string): number | "off" {
  const ms = text === "off" ? text : durationMsOf(text);
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError("Give a time such as 20ms or 2s, or off.");
}
