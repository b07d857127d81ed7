import { durationMsOf } from "@kvs/env/internal";
import { type Command, InvalidArgumentError } from "commander";
import type { DiagnoseFlags } from "./commands/diagnose.ts";
import type * as Commands from "./commands/operations.ts";
import { withHelpArgument } from "./help.ts";
import type { Invocation } from "./invocation.ts";

const load = (): Promise<typeof Commands> => import("./commands/operations.ts");

/** Adds `operation`, `connection`, `top` and `slow-query` for the URL's node, and `diagnose` for all. */
export function addOperationCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
  count: (text: string) => number,
): void {
  addListAndKill(program, invocationOf, count);
  const connection = program.command("connection").description("list a node's connections");
  connection
    .command("list")
    .description("list the open connections to a node")
    .action(async (_flags, command: Command) =>
      (await load()).listConnections(invocationOf(command)),
    );
  program
    .command("top")
    .description("show the duration and number of a node's requests, by collection")
    .action(async (_flags, command: Command) => (await load()).showTop(invocationOf(command)));
  const slowQuery = program.command("slow-query").description("list a node's slow queries");
  slowQuery
    .command("list")
    .description(
      "list a node's slow queries, grouping those that differ only in their values, and suggest indexes",
    )
    .option(
      "--threshold <time>",
      "set the slow query threshold, such as 20ms, or off; it applies until the node restarts",
      threshold,
    )
    .action(async (flags: { threshold?: number | "off" }, command: Command) =>
      (await load()).listSlowQueries(invocationOf(command), flags.threshold),
    );
  withHelpArgument(program.command("diagnose [file]"))
    .description(
      "write a diagnostic archive of all nodes for a bug report, without data or secrets",
    )
    .option("--data-dir <folder>", "inspect this data directory instead of a running server")
    .option("--log-dir <folder>", "include the end of the server's log from this directory")
    .action(async (file: string | undefined, flags: DiagnoseFlags, command: Command) => {
      const { diagnose } = await import("./commands/diagnose.ts");
      await diagnose(invocationOf(command), file, flags, program.version());
    });
}

function addListAndKill(
  program: Command,
  invocationOf: (command: Command) => Invocation,
  count: (text: string) => number,
): void {
  const operation = program.command("operation").description("list and stop a node's operations");
  operation
    .command("list")
    .description("list a node's running requests, cursors and transactions, and what blocks them")
    .action(async (_flags, command: Command) =>
      (await load()).listOperations(invocationOf(command)),
    );
  operation
    .command("kill")
    .description("stop an operation; a write that is already committing will still complete")
    .argument("<id>", "the id that `operation list` prints", count)
    .action(async (id: number, _flags, command: Command) =>
      (await load()).killOperation(invocationOf(command), id),
    );
}

function threshold(text: string): number | "off" {
  const ms = text === "off" ? text : durationMsOf(text);
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError("It must be a duration such as 20ms or 2s, or off.");
}
