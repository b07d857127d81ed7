import { type Command, Option } from "commander";
import type { DivergedFlags } from "./commands/standby-export.ts";
import type { PromoteFlags } from "./commands/standby.ts";
import { withHelpArgument } from "./help.ts";
import type { Invocation } from "./invocation.ts";

/** What the commands share with the rest of the program. */
interface Shared {
  readonly invocationOf: (command: Command) => Invocation;
  /** Adds `--data-dir` and the flags of the master keys. */
  readonly offline: (command: Command) => Command;
  readonly extendedJson: (verb: string) => Option;
  readonly count: (text: string) => number;
}

/** `kvsctl standby …`. */
export function addStandbyCommands(program: Command, shared: Shared): void {
  const standby = program
    .command("standby")
    .description("manage a standby cluster and its primary; --url selects the site");
  addSwitchCommands(standby, shared);
  addExportCommand(standby, shared);
}

function addSwitchCommands(standby: Command, { invocationOf }: Shared): void {
  standby
    .command("status")
    .description("print the site's role and the replication progress of each node")
    .action(async (_flags, command: Command) =>
      (await import("./commands/standby.ts")).status(invocationOf(command)),
    );
  standby
    .command("promote")
    .description(
      "fence the primary (stop its writes) and promote this standby, or let a fenced primary accept writes again",
    )
    .option(
      "--force",
      "promote even if the primary cannot be fenced or a node's data is known to differ; writes that only the primary has are lost",
    )
    .option(
      "--primary <url>",
      "stop writes on this primary first; use this if the standby follows a backup target",
    )
    .action(async (flags: PromoteFlags, command: Command) =>
      (await import("./commands/standby.ts")).promote(invocationOf(command), flags),
    );
  standby
    .command("discard")
    .description("discard the commits that only this site has, and follow the primary")
    .option(
      "--accept-loss",
      "discard the commits; without this flag, only print what would be lost",
    )
    .action(async (flags: { acceptLoss?: boolean }, command: Command) =>
      (await import("./commands/standby.ts")).discard(invocationOf(command), flags),
    );
}

function addExportCommand(
  standby: Command,
  { invocationOf, offline, extendedJson, count }: Shared,
): void {
  offline(withHelpArgument(standby.command("export <file>")))
    .description(
      "save a stopped former primary's unreplicated commits in a new file; - is standard output",
    )
    .addOption(
      new Option(
        "--primary <url>",
        "ask this new primary for the version at which the sites diverged",
      ).conflicts("after"),
    )
    .option(
      "--after <version>",
      "export the commits after this version, which `standby promote` printed",
      count,
    )
    .addOption(extendedJson("write").default("relaxed"))
    .action(async (file: string, flags: DivergedFlags, command: Command) =>
      (await import("./commands/standby-export.ts")).exportDiverged(
        invocationOf(command),
        file,
        flags,
      ),
    );
}
