/** The help of kvsctl: a summary for `--help`, and every command for `--help-all`. */
import type { Command } from "commander";

/** The commands that `--help` lists, by heading. Each line must fit in 80 columns. */
const COMMON_COMMANDS: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  Data: [
    ["shell", "open a JavaScript prompt, or run scripts"],
    ["get, put, del, scan", "read and write keys and values"],
    ["increment, ttl, expire", "add to a counter; show or change a key's expiry"],
    ["find, count, aggregate", "query documents"],
    ["insert, update, delete", "write documents"],
    ["import, export", "read and write JSON, GeoJSON and CSV files"],
    ["database, collection", "list and manage databases and collections"],
    ["index, schema, rules", "manage a collection's indexes, schema and rules"],
  ],
  Servers: [
    ["demo", "run a temporary cluster until Ctrl-C"],
    ["cluster", "show the status; add, remove and repair nodes"],
    ["stats, operation, top", "show sizes, running requests and load"],
    ["setup", "create the first administrator"],
    ["user, role, api-key", "manage accounts and permissions"],
    ["certificate", "create and revoke TLS certificates"],
  ],
  Backups: [
    ["backup", "create, list, verify and restore backups"],
    ["check", "verify the data directory of a stopped server"],
  ],
};

const OPTIONS_AND_EXAMPLES = `Options:
  --url <url>              server and database (KVS_URL; default: local server)
  --user <name>            log in as this user, with KVS_PASSWORD or a prompt
  --json                   print one JSON value per line
  --timeout <time>         limit the duration of each request (default: 10s)

Examples:
  kvsctl put greeting hello
  kvsctl import people people.csv
  kvsctl find people '{"filter":{"age":{"$gt":30}}}'
  kvsctl index create people email --data-dir ./data
  kvsctl user create ada --role admin
  kvsctl cluster status --url kvs://db.example.org:5000
  kvsctl backup create monday.copy
  kvsctl backup restore monday.copy --data-dir restored

Add --data-dir <folder> to a data command to use a folder instead of a server.
Run "kvsctl <command> --help" for a command's arguments and options.
Run "kvsctl --help-all" for all commands and global options.`;

/** The width of the column of commands in `--help`. */
const COMMAND_COLUMNS = 23;

/**
 * Makes the program's `--help` print the summary, and adds `--help-all`. Call it after all commands
 * are added, because a command inherits its parent's help configuration when it is created.
 */
export function addHelp(program: Command): void {
  const fullHelp = program.configureHelp();
  program
    .helpCommand("help [command]", "show the help of a command")
    .option("--help-all", "list all commands and global options")
    .configureHelp({ ...fullHelp, formatHelp: () => shortHelp(program) })
    .on("option:help-all", () => program.configureHelp(fullHelp).help());
}

function shortHelp(program: Command): string {
  const groups = Object.entries(COMMON_COMMANDS).map(([heading, rows]) => {
    const lines = rows.map(([names, summary]) => `  ${names.padEnd(COMMAND_COLUMNS)}  ${summary}`);
    return [`${heading}:`, ...lines].join("\n");
  });
  const usage = `Usage: ${program.name()} <command> [options]`;
  return `${[usage, program.description(), ...groups, OPTIONS_AND_EXAMPLES].join("\n\n")}\n`;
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
