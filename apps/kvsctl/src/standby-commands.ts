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
    .description("a standby cluster and its primary; --url names one site");
  addSwitchCommands(standby, shared);
  addExportCommand(standby, shared);
}

function addSwitchCommands(standby: Command, { invocationOf }: Shared): void {
  standby
    .command("status")
    .description("print the role of the site, and how far each of its nodes is")
    .action(async (_flags, command: Command) =>
      (await import("./commands/standby.ts")).status(invocationOf(command)),
    );
  standby
    .command("promote")
    .description(
      "fence the primary and make this standby the primary; lift the fence of a fenced one",
    )
    .option(
      "--force",
      "go on if the primary cannot be fenced, or a node is known to differ; writes that only the primary has are lost",
    )
    .option("--primary <url>", "fence this primary first, for a standby of a backup target")
    .action(async (flags: PromoteFlags, command: Command) =>
      (await import("./commands/standby.ts")).promote(invocationOf(command), flags),
    );
  standby
    .command("discard")
    .description("drop the commits that only this site has, and follow the primary")
    .option("--accept-loss", "do it; without this flag, only tell what would be dropped")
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
      "write the commits that only a stopped old primary has into a new file; - is standard output",
    )
    .addOption(
      new Option("--primary <url>", "the new primary, which knows the fork").conflicts("after"),
    )
    .option("--after <version>", "the fork, which standby promote has printed", count)
    .addOption(extendedJson("the form of").default("relaxed"))
    .action(async (file: string, flags: DivergedFlags, command: Command) =>
      (await import("./commands/standby-export.ts")).exportDiverged(
        invocationOf(command),
        file,
        flags,
      ),
    );
}
