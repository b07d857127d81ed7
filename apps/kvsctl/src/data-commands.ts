/** The shell, and the commands for queries, for changes, and for collections and databases as a whole. */
import { type Command, Option } from "commander";
import type { DeleteFlags } from "./commands/change-documents.ts";
import type { CollectionFlags, RetentionFlags } from "./commands/catalog.ts";
import type { QueryFlags } from "./commands/queries.ts";
import type { SearchFlags } from "./commands/search.ts";
import type { UpdateFlags } from "./commands/update.ts";
import type { WatchFlags } from "./commands/watch.ts";
import type { Invocation } from "./invocation.ts";
import type { ShellFlags } from "./shell/shell.ts";
import {
  collationOption,
  validationActionOption,
  validationLevelOption,
  count,
  extendedJson,
  reading,
  readingAt,
  writing,
} from "./options.ts";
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

export function addShellCommand(program: Command, invocationOf: InvocationOf): void {
  const gather = (code: string, before: readonly string[] = []): string[] => [...before, code];
  reading(program.command("shell [file...]"))
    .description("open a JavaScript prompt, or run scripts; exit code 1 if a script fails")
    .option("--eval <code>", "run this code and print its value; may be repeated", gather)
    .option("--write", "allow writes to the directory in --data-dir")
    .addOption(extendedJson("print"))
    .action(async (files: string[], flags: ShellFlags, command: Command) => {
      if (flags.write === true && command.getOptionValue("dataDir") === undefined)
        command.error(
          "error: --write requires --data-dir; on a server, your roles determine write access",
        );
      await (await load.shell()).runShell(invocationOf(command), files, flags);
    });
}

export function addQueryCommands(program: Command, invocationOf: InvocationOf): void {
  queryOptions(readingAt(program.command("count <collection> [filter]")))
    .description("count all documents, or those that match a filter")
    .action(async (...[collection, filter, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).count(invocationOf(command), collection, filter, flags),
    );
  readingAt(program.command("distinct <collection> <field> [filter]"))
    .description("list the distinct values of a field")
    .addOption(extendedJson("print"))
    .action(async (...[collection, field, filter, flags, command]: ThreeWords<QueryFlags>) =>
      (await load.queries()).distinct(invocationOf(command), collection, { field, filter }, flags),
    );
  queryOptions(readingAt(program.command("aggregate <collection> [pipeline]")))
    .description("run an aggregation pipeline, given as JSON, as a file, or on standard input")
    .addOption(extendedJson("print"))
    .action(async (...[collection, pipeline, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).aggregate(invocationOf(command), collection, pipeline, flags),
    );
  queryOptions(readingAt(program.command("explain <collection> [query]")))
    .description("run a filter, query or pipeline, and show its plan and execution statistics")
    .action(async (...[collection, query, flags, command]: TwoWords<QueryFlags>) =>
      (await load.queries()).explain(invocationOf(command), collection, query ?? "{}", flags),
    );
  reading(program.command("watch [collection] [filter]"))
    .description("print the commits to a collection, or to the whole database, until Ctrl-C")
    .option("--from <token>", "start after the commit with this token")
    .option("--token-file <file>", "resume from the token in this file, and keep it up to date")
    .addOption(new Option("--snapshot", "print all matching documents first").conflicts("from"))
    .option("--no-follow", "exit after printing the existing commits")
    .option("--limit <n>", "exit after this many commits", count)
    .addOption(extendedJson("print"))
    .action(async (...[collection, filter, flags, command]: TwoWords<WatchFlags>) =>
      (await load.watch()).watch(invocationOf(command), { collection, filter }, flags),
    );
}

export function addSearchCommand(program: Command, invocationOf: InvocationOf): void {
  const choice = (flags: string, help: string, ...choices: string[]): Option =>
    new Option(flags, help).choices(choices);
  readingAt(program.command("search <collection> [words...]"))
    .description(`search for documents by words, such as 'soup -onion "green tea"', or by a vector`)
    .option(
      "--vector <vector>",
      "search by this vector: JSON such as [0.1,0.7], a file, or - for standard input",
    )
    .option(
      "--filter <filter>",
      'search only documents that match this filter, such as {"year":{"$gt":2000}}',
    )
    .option("--limit <n>", "print at most this many results (default 10)", count)
    .option("--skip <n>", "skip this many results", count)
    .option("--fields <paths>", "search only these fields, such as title,body")
    .addOption(
      choice(
        "--match <words>",
        "choose whether a document must contain all of the words, or any of them",
        "all",
        "any",
      ),
    )
    .addOption(
      choice("--syntax <syntax>", "parse the words with this query syntax", "simple", "lucene"),
    )
    .option("--fuzzy", "also match misspelled words")
    .option(
      "--index <name>",
      "use this index (default: the index named default, or the only index)",
    )
    .option("--vector-index <name>", "use this vector index in a search by both words and a vector")
    .action(async (collection: string, words: string[], flags: SearchFlags, command: Command) => {
      const text = words.join(" ").trim();
      if (text === "" && (flags.vector ?? "") === "")
        command.error("error: specify the words to search for, or --vector");
      await (await load.search()).search(invocationOf(command), collection, text, flags);
    });
}

export function addUpdateCommand(program: Command, invocationOf: InvocationOf): void {
  queryOptions(writing(program.command("update <collection> <id> [change]")))
    .summary("update documents by id or by a filter")
    .description(
      'update documents with operators, such as {"$set":{…}}, or with a pipeline; exit code 1 if none matches, except with --many',
    )
    .usage("<collection> (<id> | --filter <filter>) <change> [options]")
    .option(
      "--filter <filter>",
      'update the first document that matches this filter, such as {"age":{"$lt":3}}',
    )
    .option("--many", "update all matching documents in one commit")
    .option(
      "--in-parts",
      "split an update that is too large for one commit into several; needs --many",
    )
    .option("--upsert", "insert a document if none matches")
    .option(
      "--array-filters <filters>",
      'select the array elements for $[name] in paths, such as [{"name":{"$gt":5}}]',
    )
    .action(async (...[collection, first, second, flags, command]: ThreeWords<UpdateFlags>) => {
      const problem = problemOfUpdate(second !== undefined, flags);
      if (problem !== undefined) command.error(`error: ${problem}`);
      const target = { collection, id: second === undefined ? undefined : first };
      await (await load.update()).update(invocationOf(command), target, second ?? first, flags);
    });
}

function problemOfUpdate(hasId: boolean, flags: UpdateFlags): string | undefined {
  if (hasId === (flags.filter !== undefined))
    return "specify either a document id or --filter, followed by the change";
  if (flags.many === true && hasId) return "--many needs --filter instead of an id";
  return flags.inParts === true && flags.many !== true ? "--in-parts needs --many" : undefined;
}

export function addCatalogCommands(program: Command, invocationOf: InvocationOf): void {
  addDatabaseCommands(program, invocationOf);
  addCollectionCommands(program, invocationOf);
  addChangeLogCommands(program, invocationOf);
}

function addDatabaseCommands(program: Command, invocationOf: InvocationOf): void {
  const database = program.command("database").description("list and delete databases");
  readingAt(database.command("list"))
    .description("list the databases")
    .action(async (_flags, command: Command) =>
      (await load.catalog()).listDatabases(invocationOf(command)),
    );
  writing(database.command("delete <name>"))
    .description(
      "delete all keys and collections of a database; --url or --database must select the same database",
    )
    .option("--yes", "do not ask for confirmation")
    .action(async (name: string, flags: { yes?: boolean }, command: Command) =>
      (await load.catalog()).dropDatabase(invocationOf(command), name, flags),
    );
}

function addCollectionCommands(program: Command, invocationOf: InvocationOf): void {
  const collection = program.command("collection").description("manage collections");
  readingAt(collection.command("list"))
    .description("list the collections and their options")
    .action(async (_flags, command: Command) =>
      (await load.catalog()).listCollections(invocationOf(command)),
    );
  limitOptions(validatorOptions(writing(collection.command("create <name>"))))
    .description(
      "create a collection with options; a collection without options is created by its first write",
    )
    .addOption(collationOption())
    .option("--insertion-order", "return documents in insertion order, unless a query sorts them")
    .option("--capped", "evict the oldest documents beyond --size and --max")
    .option(
      "--time-field <field>",
      "create a time series collection, with each point's time in this field",
    )
    .option(
      "--meta-field <field>",
      "group the points into series by this field, such as a sensor id",
    )
    .action(async (name: string, flags: CollectionFlags, command: Command) =>
      (await load.catalog()).createCollection(invocationOf(command), name, flags),
    );
  limitOptions(validatorOptions(writing(collection.command("set <name>"))))
    .description(
      "change a collection's limits, retention or validator; a new validator checks only later writes",
    )
    .action(async (name: string, flags: CollectionFlags, command: Command) =>
      (await load.catalog()).changeCollection(invocationOf(command), name, flags),
    );
  writing(collection.command("rename <name> <new-name>"))
    .description("rename a collection, in one commit")
    .option("--drop-target", "delete an existing collection that has the new name")
    .action(async (name: string, to: string, flags: { dropTarget?: boolean }, command: Command) =>
      (await load.catalog()).renameCollection(invocationOf(command), name, to, flags),
    );
  writing(collection.command("empty <name>"))
    .description("delete all documents of a collection, but keep the collection")
    .option("--yes", "do not ask for confirmation")
    .action(async (name: string, flags: DeleteFlags, command: Command) =>
      (await load.changeDocuments()).empty(invocationOf(command), name, flags),
    );
  writing(collection.command("delete <name>"))
    .description("delete a collection and all its documents")
    .option("--yes", "do not ask for confirmation")
    .action(async (name: string, flags: DeleteFlags, command: Command) =>
      (await load.changeDocuments()).drop(invocationOf(command), name, flags),
    );
}

function addChangeLogCommands(program: Command, invocationOf: InvocationOf): void {
  const log = program
    .command("change-log")
    .description("manage the change log, which `watch` reads");
  reading(log.command("show"))
    .description("print the change log's settings and size")
    .action(async (_flags, command: Command) =>
      (await load.catalog()).showChangeLog(invocationOf(command)),
    );
  writing(log.command("set"))
    .description("change the given settings of the change log, for all databases")
    .addOption(
      new Option(
        "--mode <mode>",
        "turn the change log on or off; auto turns it on while it has readers",
      ).choices(["auto", "on", "off"]),
    )
    .option("--max-age <duration>", "remove changes older than this, such as 12h or 7d")
    .option("--max-bytes <size>", "remove the oldest changes beyond this size, such as 1GB", size)
    .action(async (flags: RetentionFlags, command: Command) =>
      (await load.catalog()).setChangeLog(invocationOf(command), flags),
    );
}

function queryOptions(command: Command): Command {
  return command
    .option("--hint <index>", 'use this index, given by name or by key, such as {"age":1}')
    .addOption(collationOption())
    .option("--let <variables>", 'define variables for expressions, such as {"minAge":30}');
}

function limitOptions(command: Command): Command {
  const granularity = new Option(
    "--granularity <unit>",
    "set the approximate interval between the points of a series",
  );
  return command
    .option("--size <size>", "limit a capped collection to this size, such as 100MB", size)
    .option("--max <n>", "limit a capped collection to this many documents", count)
    .addOption(granularity.choices(["seconds", "minutes", "hours"]))
    .option(
      "--bucket-span <time>",
      "set the time span of a bucket, instead of --granularity: 1h, or a number of seconds",
      durationIn("seconds"),
    )
    .option(
      "--expire-after <time>",
      "delete time series points after this duration: 30d, a number of seconds, or off",
    );
}

function validatorOptions(command: Command): Command {
  return command
    .option(
      "--validator <filter>",
      "require every document to match this filter; {} accepts all documents",
    )
    .addOption(validationLevelOption().choices(["strict", "moderate", "off"]))
    .addOption(validationActionOption());
}
