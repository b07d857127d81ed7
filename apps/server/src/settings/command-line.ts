import { Command, CommanderError } from "commander";
import { addHelp, settingOptions } from "./help.ts";
import { SETTINGS, type SettingName } from "./settings.ts";

/** What the command line said. */
export interface CommandLine {
  readonly configFile: string | undefined;
  readonly flags: Readonly<Partial<Record<SettingName, unknown>>>;
}

/** The server could not start, or could not go on. */
export const EXIT_FAILED = 1;
/** The command line or the configuration is wrong: a restart would not help. */
export const EXIT_USAGE = 2;

/**
 * Reads the command line. Prints help, version or a mistake, and ends the process, where that is
 * asked for: exit code 2 for a mistake.
 */
export function readCommandLine(argv: readonly string[], version: string): CommandLine {
  const command = createCommand(version);
  parse(command, argv);
  const options: Record<string, unknown> = command.opts();
  const flags: Partial<Record<SettingName, unknown>> = {};
  for (const name of Object.keys(SETTINGS) as SettingName[]) {
    const value = options[optionName(SETTINGS[name].flag)];
    if (value !== undefined) flags[name] = value;
  }
  return { configFile: options["config"] as string | undefined, flags };
}

/** Returns the parser of the command line, with an option for every setting. */
export function createCommand(version: string): Command {
  const command = new Command("kvs-server")
    .description("A database of ordered keys and JSON documents.")
    .optionsGroup("General:")
    .version(version)
    .option("--config <file>", "YAML file with settings", process.env["KVS_CONFIG"])
    .showHelpAfterError("(kvs-server --help lists the options)");
  addHelp(command);
  for (const option of settingOptions()) command.addOption(option);
  return command;
}

function parse(command: Command, argv: readonly string[]): void {
  try {
    command.exitOverride().parse([...argv], { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode !== 0) process.exit(EXIT_USAGE);
    // Set at once, while the event comes in a later turn. EPIPE: the reader has seen enough, as in `--help | head`.
    const lost: NodeJS.ErrnoException | null = process.stdout.errored;
    if (lost === null || lost.code === "EPIPE") process.exit(0);
    process.stderr.write(
      `kvs-server: cannot write to standard output (${lost.code}); redirect it elsewhere\n`,
    );
    process.exit(EXIT_FAILED);
  }
}

/** commander's name of an option: `--data-dir <folder>` is `dataDir`. */
function optionName(flag: string): string {
  const long = flag.split(" ")[0]!.replace(/^--/, "");
  return long.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
