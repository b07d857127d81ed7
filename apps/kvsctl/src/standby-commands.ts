import { type Command, type Option } from "commander";
import type { DivergedFlags } from "./commands/standby-export.ts";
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
  const standby = program.command("standby").description("a standby cluster and its primary");
  addExportCommand(standby, shared);
}

function addExportCommand(
  standby: Command,
  { invocationOf, offline, extendedJson, count }: Shared,
): void {
  offline(standby.command("export <file>"))
    .description(
      "write the commits that only a stopped old primary has into a new file; - is standard output",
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
