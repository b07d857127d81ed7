/** The shell, and the commands for queries, for changes, and for collections and databases as a whole. */
import { type Command, Option } from "commander";
import { movedCommand } from "./aliases.ts";
import type { DeleteFlags } from "./commands/change-documents.ts";
import type { CollectionFlags, RetentionFlags } from "./commands/catalog.ts";
import type { QueryFlags } from "./commands/queries.ts";
import type { SearchFlags } from "./commands/search.ts";
import type { UpdateFlags } from "./commands/update.ts";
import type { WatchFlags } from "./commands/watch.ts";
import type { Invocation } from "./invocation.ts";
import type { ShellFlags } from "./shell/shell.ts";
import { count, extendedJson, reading, readingAt } from "./options.ts";
import { durationIn, size } from "./quantity-arguments.ts";

const load = {
  catalog: () => import("./commands/catalog.ts"),
  changeDocuments: () => import("./commands/change-documents.ts"),
  queries: () => import("./commands/queries.ts"),
  search: () => import("./commands/search.ts"),
  shell: () => import("./shell/shell.ts"),
  update: () => import("./commands/update.ts"),
  watch: () => import("./commands/watch.ts"),
};

type InvocationOf = (command: Command) => Invocation;
/** What commander hands to a command with a collection, one more word and maybe a third. */
type TwoWords<F> = [string, string | undefined, F, Command];
type ThreeWords<F> = [string, string, string | undefined, F, Command];

const COLLATION = 'how texts compare: {"locale":"en","strength":2}';

export function addShellCommand(program: Command, invocationOf: InvocationOf): void {
  const gather = (code: string, before: readonly string[] = []): string[] => [...before, code];
  reading(program.command("shell [file...]"))
    .description("a JavaScript prompt with db; or run scripts, with exit code 1 after an error")
    .option("--eval <code>", "run this code and print its value; may be repeated", gather)
    .option("--write", "with --data-dir: allow writes to the folder")
    .addOption(extendedJson("print"))
    .action(async (files: string[], flags: ShellFlags, command: Command) => {
      if (flags.write === true && command.getOptionValue("dataDir") === undefined)
        command.error("error: --write goes with --data-dir; on a server, the roles decide");
      await (await load.shell()).runShell(invocationOf(command), files, flags);
    });
}

export function addQueryCommands(program: Command, invocationOf: InvocationOf): void {
  queryOptions(readingAt(program.command("count <collection> [filter]")))
    .description('count documents: all, or those that match {"age":{"$gt":30}}')
    .action(async (...[collection, filter, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).count(invocationOf(command), collection, filter, flags),
    );
  readingAt(program.command("distinct <collection> <field> [filter]"))
    .description("list the different values of a field")
    .addOption(extendedJson("print"))
    .action(async (...[collection, field, filter, flags, command]: ThreeWords<QueryFlags>) =>
      (await load.queries()).distinct(invocationOf(command), collection, { field, filter }, flags),
    );
  queryOptions(readingAt(program.command("aggregate <collection> [pipeline]")))
    .description("run a pipeline, given as JSON, a file, or on standard input")
    .addOption(extendedJson("print"))
    .action(async (...[collection, pipeline, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).aggregate(invocationOf(command), collection, pipeline, flags),
    );
  queryOptions(readingAt(program.command("explain <collection> [query]")))
    .description("run a filter, a query of find or a pipeline, and show its plan and its work")
    .action(async (...[collection, query, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).explain(invocationOf(command), collection, query ?? "{}", flags),
    );
  reading(program.command("watch [collection] [filter]"))
    .description("print the commits to a collection, or to the whole database, until Ctrl-C")
    .option("--from <token>", "begin after the commit with this token")
    .option("--token-file <file>", "resume from the token in this file, and keep it up to date")
    .addOption(new Option("--snapshot", "begin with all matching documents").conflicts("from"))
    .option("--no-follow", "end after the commits that exist now")
    .option("--limit <n>", "end after this many commits", count)
    .addOption(extendedJson("print"))
    .action(async (...[collection, filter, flags, command]: TwoWords<WatchFlags>) =>
      (await load.watch()).watch(invocationOf(command), { collection, filter }, flags),
    );
}

export function addSearchCommand(program: Command, invocationOf: InvocationOf): void {
  const choice = (flags: string, help: string, ...choices: string[]): Option =>
    new Option(flags, help).choices(choices);
  readingAt(program.command("search <collection> [words...]"))
    .description(`find the best documents for words, 'soup -onion "green tea"', or for a vector`)
    .option("--vector <vector>", "[0.1,0.7], a file with that, or - for standard input")
    .option("--filter <filter>", 'only documents that match: {"year":{"$gt":2000}}')
    .option("--limit <n>", "print at most this many results (default 10)", count)
    .option("--skip <n>", "leave out this many results before them", count)
    .option("--fields <paths>", "look for the words only here: title,body")
    .addOption(choice("--match <words>", "how many of the words a document needs", "all", "any"))
    .addOption(choice("--syntax <syntax>", "how the words are read", "simple", "lucene"))
    .option("--fuzzy", "also find words with typing errors")
    .option("--index <name>", "default: the index named default, or the only one")
    .option("--vector-index <name>", "the same for the vector, in a search by both")
    .action(async (collection: string, words: string[], flags: SearchFlags, command: Command) => {
      const text = words.join(" ").trim();
      if (text === "" && (flags.vector ?? "") === "")
        command.error("error: give words, or --vector");
      await (await load.search()).search(invocationOf(command), collection, text, flags);
    });
}

export function addUpdateCommand(program: Command, invocationOf: InvocationOf): void {
  queryOptions(program.command("update <collection> <id> [change]"))
    .summary('change a document, or with --filter in place of the id many: {"$set":{…},"$inc":{…}}')
    .description(
      'change documents by operators, {"$set":{…},"$inc":{…}}, or by a pipeline; exit code 1 if none matches, except with --many',
    )
    .usage("<collection> (<id> | --filter <filter>) <change> [options]")
    .option("--filter <filter>", 'change the first document that matches: {"age":{"$lt":3}}')
    .option("--many", "change all that match, in one commit")
    .option("--in-parts", "with --many: commit in parts, for more than one commit holds")
    .option("--upsert", "insert a document if none matches")
    .option("--array-filters <filters>", 'conditions for $[name] in paths: [{"name":{"$gt":5}}]')
    .action(async (...[collection, first, second, flags, command]: ThreeWords<UpdateFlags>) => {
      const problem = problemOfUpdate(second !== undefined, flags);
      if (problem !== undefined) command.error(`error: ${problem}`);
      const target = { collection, id: second === undefined ? undefined : first };
      await (await load.update()).update(invocationOf(command), target, second ?? first, flags);
    });
}

function problemOfUpdate(hasId: boolean, flags: UpdateFlags): string | undefined {
  if (hasId === (flags.filter !== undefined))
    return "name the documents either by an id or by --filter, and then the change";
  if (flags.many === true && hasId) return "--many needs --filter in place of the id";
  return flags.inParts === true && flags.many !== true ? "--in-parts needs --many" : undefined;
}

export function addCatalogCommands(program: Command, invocationOf: InvocationOf): void {
  addDatabaseCommands(program, invocationOf);
  addCollectionCommands(program, invocationOf);
  addChangeLogCommands(program, invocationOf);
}

function addDatabaseCommands(program: Command, invocationOf: InvocationOf): void {
  const database = program.command("database").description("list and delete databases");
  for (const list of movedCommand(database, "list", "databases")) {
    readingAt(list)
      .description("list the databases")
      .action(async (_flags, command: Command) =>
        (await load.catalog()).listDatabases(invocationOf(command)),
      );
  }
  for (const drop of movedCommand(database, "delete <name>", "drop-database <name>")) {
    drop
      .description("delete all keys and collections of a database, which --url must also name")
      .option("--yes", "do not ask for confirmation")
      .action(async (name: string, flags: { yes?: boolean }, command: Command) =>
        (await load.catalog()).dropDatabase(invocationOf(command), name, flags),
      );
  }
}

function addCollectionCommands(program: Command, invocationOf: InvocationOf): void {
  const collection = program.command("collection").description("manage collections");
  for (const list of movedCommand(collection, "list", "collections")) {
    readingAt(list)
      .description("list the collections and their options")
      .action(async (_flags, command: Command) =>
        (await load.catalog()).listCollections(invocationOf(command)),
      );
  }
  limitOptions(validatorOptions(collection.command("create <name>")))
    .description("create an empty collection with options; a write creates any other")
    .option("--collation <collation>", COLLATION)
    .option("--insertion-order", "give documents as they were inserted, unless a query sorts")
    .option("--capped", "evict the oldest documents beyond --size and --max")
    .option("--time-field <field>", "make it a time series, whose points have a date in this field")
    .option("--meta-field <field>", "the field that names the series of a point")
    .action(async (name: string, flags: CollectionFlags, command: Command) =>
      (await load.catalog()).createCollection(invocationOf(command), name, flags),
    );
  limitOptions(validatorOptions(collection.command("set <name>")))
    .description(
      "change the limits, the retention, or the validator, which checks later writes only",
    )
    .action(async (name: string, flags: CollectionFlags, command: Command) =>
      (await load.catalog()).changeCollection(invocationOf(command), name, flags),
    );
  collection
    .command("rename <name> <new-name>")
    .description("rename a collection, in one commit")
    .option("--drop-target", "drop a collection that has the new name")
    .action(async (name: string, to: string, flags: { dropTarget?: boolean }, command: Command) =>
      (await load.catalog()).renameCollection(invocationOf(command), name, to, flags),
    );
  for (const empty of movedCommand(collection, "empty <name>", "empty <collection>")) {
    empty
      .description("delete all documents of a collection, but keep the collection")
      .option("--yes", "do not ask for confirmation")
      .action(async (name: string, flags: DeleteFlags, command: Command) =>
        (await load.changeDocuments()).empty(invocationOf(command), name, flags),
      );
  }
  for (const drop of movedCommand(collection, "delete <name>", "drop <collection>")) {
    drop
      .description("delete a collection and all its documents")
      .option("--yes", "do not ask for confirmation")
      .action(async (name: string, flags: DeleteFlags, command: Command) =>
        (await load.changeDocuments()).drop(invocationOf(command), name, flags),
      );
  }
}

function addChangeLogCommands(program: Command, invocationOf: InvocationOf): void {
  const log = program.command("change-log").description("the log that watch reads");
  reading(log.command("show"))
    .description("print its settings and its size")
    .action(async (_flags, command: Command) =>
      (await load.catalog()).showChangeLog(invocationOf(command)),
    );
  log
    .command("set")
    .description("change these settings for all databases, and keep the others")
    .addOption(
      new Option("--mode <mode>", "auto: on while it has readers").choices(["auto", "on", "off"]),
    )
    .option("--max-age <duration>", "remove older changes: 12h, 7d")
    .option("--max-bytes <size>", "remove the oldest changes beyond this size, such as 1GB", size)
    .action(async (flags: RetentionFlags, command: Command) =>
      (await load.catalog()).setChangeLog(invocationOf(command), flags),
    );
}

function queryOptions(command: Command): Command {
  return command
    .option("--hint <index>", 'the index to use: its name, or {"age":1}')
    .option("--collation <collation>", COLLATION)
    .option("--let <variables>", 'variables for expressions: {"least":30}');
}

function limitOptions(command: Command): Command {
  const granularity = new Option(
    "--granularity <unit>",
    "about the time between points of a series",
  );
  return command
    .option("--size <size>", "the maximum size of a capped collection, such as 100MB", size)
    .option("--max <n>", "the most documents of a capped collection", count)
    .addOption(granularity.choices(["seconds", "minutes", "hours"]))
    .option(
      "--bucket-span <time>",
      "in place of --granularity: the time that a bucket covers: 1h, or a number of seconds",
      durationIn("seconds"),
    )
    .option(
      "--expire-after <time>",
      "delete points of a time series after 3600 (seconds), 30d, or off",
    );
}

function validatorOptions(command: Command): Command {
  return command
    .option("--validator <filter>", "what every document must match; {} accepts all")
    .addOption(
      new Option("--level <level>", "moderate exempts documents that are already invalid").choices([
        "strict",
        "moderate",
        "off",
      ]),
    )
    .addOption(new Option("--action <action>", "warn only logs").choices(["error", "warn"]));
}
