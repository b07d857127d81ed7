import { Argument, type Command, InvalidArgumentError, Option } from "commander";
import { addAccountCommands } from "./account-commands.ts";
import { addTenantCommands } from "./tenant-commands.ts";
import { addAuditCommands } from "./audit-commands.ts";
import { addBackupCommands } from "./backup-commands.ts";
import { addConsoleCommand } from "./console-command.ts";
import type { DeleteFlags, ReplaceFlags } from "./commands/change-documents.ts";
import type { AddFlags } from "./commands/cluster.ts";
import type { FindFlags } from "./commands/documents.ts";
import type { OfflineFlags } from "./commands/encryption.ts";
import { HISTORY_LEVELS, type HistoryFlags } from "./commands/history-levels.ts";
import type { ExportFlags } from "./commands/export.ts";
import type { ImportFlags } from "./commands/import.ts";
import type { IndexChangeFlags, IndexFlags } from "./commands/indexes.ts";
import type { ScanFlags, WriteFlags } from "./commands/key-value.ts";
import type { ClusterRecoverFlags } from "./commands/recover-cluster.ts";
import type { SchemaFlags } from "./commands/schema.ts";
import type { ClusterVerifyFlags } from "./commands/verify.ts";
import {
  addCatalogCommands,
  addQueryCommands,
  addSearchCommand,
  addShellCommand,
  addUpdateCommand,
} from "./data-commands.ts";
import type { DemoOptions } from "./demo/demo-cluster.ts";
import { COLUMN_TYPES, type ColumnType, SOURCE_FORMATS } from "@kvs/transfer/internal";
import { addExamples } from "./examples.ts";
import { addHelp, withHelpArgument } from "./help.ts";
import { type GlobalOptions, type Invocation, newInvocation } from "./invocation.ts";
import { addLoginCommands, addLoginOptions, credentialsOf } from "./login-commands.ts";
import { addOperationCommands } from "./operation-commands.ts";
import { durationIn } from "./quantity-arguments.ts";
import {
  collationOption,
  validationActionOption,
  validationLevelOption,
  count,
  extendedJson,
  folderFlagsOf,
  keyOptions,
  reading,
  readingAt,
  writing,
} from "./options.ts";
import { addQueueCommands } from "./queue-commands.ts";
import { addRulesCommands } from "./rules-commands.ts";
import { addStandbyCommands } from "./standby-commands.ts";
import { SuggestingCommand } from "./suggestions.ts";
import { addCertificateCommands, addTlsOptions, tlsOf } from "./tls-commands.ts";
import type { JsonFlags } from "./output.ts";

/** What a command needs is loaded when it is called: most of them need a quarter of all modules. */
const load = {
  backup: () => import("./commands/backup.ts"),
  changeDocuments: () => import("./commands/change-documents.ts"),
  cluster: () => import("./commands/cluster.ts"),
  completion: () => import("./commands/completion.ts"),
  compact: () => import("./commands/compact.ts"),
  demo: () => import("./commands/demo.ts"),
  documents: () => import("./commands/documents.ts"),
  export: () => import("./commands/export.ts"),
  history: () => import("./commands/history.ts"),
  import: () => import("./commands/import.ts"),
  inDoubt: () => import("./commands/in-doubt.ts"),
  indexes: () => import("./commands/indexes.ts"),
  keyValue: () => import("./commands/key-value.ts"),
  keys: () => import("./commands/keys.ts"),
  offline: () => import("./commands/offline.ts"),
  recover: () => import("./commands/recover.ts"),
  recoverCluster: () => import("./commands/recover-cluster.ts"),
  migrations: () => import("./commands/migrations.ts"),
  schema: () => import("./commands/schema.ts"),
  stats: () => import("./commands/stats.ts"),
  verify: () => import("./commands/verify.ts"),
};

const DEFAULT_URL = "kvs://127.0.0.1:5000/default";
/** More processes than this are no fun on one machine. */
const DEMO_NODES_MAX = 9;
const DEFAULT_DATA_DIR = "./kvs-data";

/** Every command of kvsctl. */
export function createProgram(version: string): Command {
  const program = new SuggestingCommand("kvsctl")
    .description("Reads and writes the data of a KVS server or folder, and administers it.")
    .version(version)
    .showHelpAfterError("(run kvsctl --help for usage)")
    .showSuggestionAfterError()
    .configureOutput({ outputError: (text, write) => write(text.replace(/^error:/, "kvsctl:")) })
    .configureHelp({ subcommandTerm })
    .enablePositionalOptions()
    .exitOverride();
  program.commandsGroup("Data:");
  addShellCommand(program, invocationOf);
  addKeyCommands(program);
  addDocumentCommands(program);
  addQueryCommands(program, invocationOf);
  addSearchCommand(program, invocationOf);
  addUpdateCommand(program, invocationOf);
  addChangeCommands(program);
  addFileCommands(program);
  addIndexCommands(program);
  addSchemaCommands(program);
  addRulesCommands(program, invocationOf);
  addMigrationCommands(program);
  addQueueCommands(program, invocationOf);
  addCatalogCommands(program, invocationOf);
  addStoreCommands(program);
  program.commandsGroup("Servers:");
  addDemoCommand(program);
  addOperationCommands(program, invocationOf, count);
  addClusterCommands(program);
  addStandbyCommands(program, { invocationOf, offline, extendedJson, count });
  addCertificateCommands(program, invocationOf);
  addLoginCommands(program, invocationOf);
  addAccountCommands(program, invocationOf);
  addTenantCommands(program, invocationOf);
  addAuditCommands(program, invocationOf, count);
  program.commandsGroup("Backups:");
  addBackupCommands(program, { invocationOf, keyOptions, defaultDataDir: DEFAULT_DATA_DIR });
  program.commandsGroup("Data directory of a stopped server:");
  addConsoleCommand(program, invocationOf, offline);
  addOfflineCommands(program);
  program.commandsGroup("More:");
  addTransactionCommands(program);
  addCompletionCommand(program);
  for (const command of [program, ...allCommands(program)]) addGlobalOptions(command);
  for (const command of allCommands(program)) {
    const below = command.commands.map((each) => each.name()).join("|");
    const words = [...parentsOf(command).map((each) => each.name()), subcommandTerm(command)];
    if (below !== "") words.push(`<${below}>`);
    command.showHelpAfterError(`(usage: ${words.join(" ")}; add --help for details)`);
  }
  addExamples(program);
  addHelp(program);
  return program;
}

/** The program, and the groups of commands that a command is in. */
function parentsOf({ parent }: Command): Command[] {
  return parent === null ? [] : [...parentsOf(parent), parent];
}

/** Returns a command's name and arguments. It omits `[options]`, which every command has. */
function subcommandTerm(command: Command): string {
  if (command.commands.length > 0) return command.name();
  const words = command.registeredArguments.map((argument) => {
    const name = `${argument.name()}${argument.variadic ? "…" : ""}`;
    return argument.required ? `<${name}>` : `[${name}]`;
  });
  return [command.name(), ...words].join(" ");
}

function addKeyCommands(program: Command): void {
  readingAt(program.command("get <key>"))
    .description("print a key's value; exit code 1 if the key does not exist")
    .addOption(extendedJson("print"))
    .action(async (key: string, flags: JsonFlags, command: Command) =>
      (await load.keyValue()).get(invocationOf(command), key, flags),
    );
  writing(program.command("put <key> <value>"))
    .description(
      "set a key's value, which is stored as JSON if it parses, and otherwise as a string",
    )
    .option("--ttl <duration>", "expire the key after this duration, such as 90s or 12h")
    .option("--keep-ttl", "keep the expiry of the existing value; --ttl then applies to a new key")
    .option(
      "--if-version <version>",
      "write only if the key has this version; 0 means that the key must not exist",
      count,
    )
    .action(async (key: string, value: string, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).put(invocationOf(command), key, value, flags),
    );
  writing(program.command("increment <key> [amount]"))
    .description("add an integer to a key's value (default: 1), and print the sum")
    .option("--ttl <duration>", "expire the key after this duration, if this command creates it")
    .action(async (key: string, amount: string | undefined, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).increment(invocationOf(command), key, amount ?? "1", flags),
    );
  readingAt(program.command("ttl <key>"))
    .description('print when a key expires, or "never"; exit code 1 if it does not exist')
    .action(async (key: string, _flags, command: Command) =>
      (await load.keyValue()).showExpiry(invocationOf(command), key),
    );
  writing(program.command("expire <key> <duration>"))
    .description('expire a key after a duration, or "never"; exit code 1 if it does not exist')
    .option("--if-version <version>", "write only if the key has this version", count)
    .action(async (key: string, duration: string, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).expire(invocationOf(command), key, duration, flags),
    );
  writing(program.command("del <key>"))
    .description("delete a key; exit code 1 if it does not exist")
    .option("--if-version <version>", "delete only if the key has this version", count)
    .action(async (key: string, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).remove(invocationOf(command), key, flags),
    );
  readingAt(program.command("scan"))
    .description("list keys in order")
    .option(
      "--prefix <prefix>",
      "list only keys with this prefix: a string, or key parts such as '[1,2]'",
    )
    .option("--gte <key>", "list only keys greater than or equal to this key")
    .option("--lt <key>", "list only keys less than this key")
    .option("--reverse", "list keys in descending order")
    .option("--limit <n>", "print at most this many results", count)
    .addOption(extendedJson("print"))
    .action(async (flags: ScanFlags, command: Command) =>
      (await load.keyValue()).scan(invocationOf(command), flags),
    );
}

function addStoreCommands(program: Command): void {
  reading(program.command("stats"))
    .description("print database statistics, such as sizes and transaction counts")
    .action(async (_flags, command: Command) => (await load.stats()).stats(invocationOf(command)));
  writing(program.command("compact"))
    .description("release unused disk space")
    .option("--convert", "has no effect: every compaction converts long values")
    .action(async (flags: { convert?: boolean }, command: Command) =>
      (await load.compact()).compact(invocationOf(command), flags),
    );
  writing(program.command("checkpoint"))
    .description("write modified pages to disk now, to shorten crash recovery")
    .action(async (_flags, command: Command) =>
      (await load.compact()).checkpoint(invocationOf(command)),
    );
}

function addDocumentCommands(program: Command): void {
  readingAt(program.command("find <collection> [query]"))
    .description('find the documents that match a query, such as {"filter":{…},"sort":{…}}')
    .option("--limit <n>", "print at most this many results", count)
    .option("--page", "print the first page and the token for the next page")
    .option("--after <token>", "print the next page, given the token from the previous page")
    .option("--live", "keep running, and print changes to the result")
    .option("--tail", "keep running, and print a capped collection's new documents")
    .addOption(extendedJson("print"))
    .action(
      async (collection: string, query: string | undefined, flags: FindFlags, command: Command) =>
        (await load.documents()).find(invocationOf(command), collection, query ?? "{}", flags),
    );
  writing(program.command("insert <collection> <document>"))
    .description("insert a document")
    .action(async (collection: string, document: string, _flags, command: Command) =>
      (await load.documents()).insert(invocationOf(command), collection, document),
    );
}

type ReplaceArguments = [
  collection: string,
  id: string,
  document: string,
  flags: ReplaceFlags,
  command: Command,
];

function addChangeCommands(program: Command): void {
  writing(program.command("replace <collection> <id> <document>"))
    .description("replace a document; exit code 1 if it does not exist")
    .option("--upsert", "insert the document if it does not exist")
    .action(async (...[collection, id, document, flags, command]: ReplaceArguments) =>
      (await load.changeDocuments()).replace(
        invocationOf(command),
        { collection, id },
        document,
        flags,
      ),
    );
  writing(program.command("delete <collection> [id...]"))
    .description("delete documents by their ids, or by a filter")
    .option(
      "--filter <filter>",
      'delete the documents that match this filter, such as {"age":{"$lt":3}}',
    )
    .option("--yes", "do not ask for confirmation")
    .action(async (collection: string, ids: string[], flags: DeleteFlags, command: Command) =>
      (await load.changeDocuments()).deleteDocuments(invocationOf(command), collection, ids, flags),
    );
}

function addFileCommands(program: Command): void {
  writing(program.command("import <collection> <file>"))
    .description("import a JSON, GeoJSON or CSV file into a collection; - is standard input")
    .addOption(formatOption())
    .addOption(extendedJson("read the input only as"))
    .option("--stop-on-error", "stop at the first invalid record")
    .addOption(
      new Option("--replace", "replace stored documents that have the same ids").conflicts([
        "skip",
        "resume",
      ]),
    )
    .addOption(new Option("--skip", "skip records whose ids already exist").conflicts(["resume"]))
    .option("--resume", "continue an interrupted import from a pipe")
    .option(
      "--by-time",
      "in a time series, treat an existing id with a different time or series as a new point",
    )
    .option("--name <name>", "use this prefix for generated ids (default: the file's name)")
    .option(
      "--encoding <name>",
      "read this character encoding (default: UTF-8, or UTF-16 with a byte order mark)",
    )
    .option(
      "--type <column=type>",
      `set the type of a CSV column, or of a JSON field, to one of: ${COLUMN_TYPES.join(", ")}`,
      columnType,
    )
    .option("--rename <name=new>", "rename a column or field", newName)
    .addOption(
      new Option("--decimal <mark>", "use this decimal separator in CSV").choices([".", ","]),
    )
    .option(
      "--time-zone <zone>",
      "read dates and times without a zone in this one, such as Europe/Berlin (default: UTC)",
    )
    .option(
      "--null <text>",
      "treat this string in CSV as a missing value, such as NA or NULL; may be repeated",
      (text: string, texts: readonly string[] | undefined) => [...(texts ?? []), text],
    )
    .option(
      "--quotes",
      "let quotes enclose CSV fields (default: unless a TSV file shows otherwise)",
    )
    .option("--no-quotes", "read quotes as ordinary characters, and each line as a record")
    .option("--trim", "remove spaces around CSV fields")
    .option(
      "--unescape",
      `remove the ' and ="…" escapes for spreadsheets from CSV (default: if the file is an export)`,
    )
    .option("--no-unescape", "store those escapes as part of the strings")
    .option("--header <line>", "read the CSV column names from this line; 0 means no header", count)
    .option(
      "--footer <line>",
      "ignore the CSV file from this line on, for example to skip totals",
      count,
    )
    .action(async (collection: string, file: string, flags: ImportFlags, command: Command) =>
      (await load.import()).importFile(invocationOf(command), collection, file, flags),
    );
  readingAt(program.command("export <collection> [file]"))
    .description(
      "export a collection to a .jsonl, .json, .geojson or .csv file, or to standard output",
    )
    .addOption(formatOption())
    .option("--verbatim", "do not escape CSV strings that look like formulas")
    .option("--bom", "start the CSV file with a byte order mark, so that Excel detects UTF-8")
    .addOption(
      new Option(
        "--spreadsheet",
        'write CSV for spreadsheets: add a byte order mark, and write 00123 as ="00123"',
      ).conflicts("verbatim"),
    )
    .addOption(extendedJson("write"))
    .action(
      async (collection: string, file: string | undefined, flags: ExportFlags, command: Command) =>
        (await load.export()).exportCollection(
          invocationOf(command),
          collection,
          file ?? "-",
          flags,
        ),
    );
}

function formatOption(): Option {
  const help = "use this file format (default: from the file's extension)";
  return new Option("--format <format>", help).choices(SOURCE_FORMATS);
}

function addIndexCommands(program: Command): void {
  const index = program.command("index").description("manage a collection's indexes");
  writing(index.command("create <collection> <fields>"))
    .description('create an index on one field, or on several, such as {"country":1,"size":-1}')
    .option("--name <name>", "name the index (default: derived from its fields and sort orders)")
    .option("--unique", "reject documents with a duplicate index key")
    .option("--sparse", "index only documents that have at least one of the fields")
    .option("--filter <filter>", "index only documents that match this filter")
    .option(
      "--expire-after <time>",
      "delete a document this long after the date in the field: 30d, or a number of seconds",
      durationIn("seconds"),
    )
    .addOption(collationOption())
    .option("--search", "create a full-text index; give the fields as title,body, or '$**' for all")
    .option("--language <language>", "stem words in this language, such as english; needs --search")
    .addOption(
      new Option("--vector <dimensions>", "create a vector index with this number of dimensions")
        .argParser(count)
        .conflicts("search"),
    )
    .addOption(
      new Option(
        "--similarity <measure>",
        "compare vectors by this measure; needs --vector (default: cosine)",
      ).choices(["cosine", "dotProduct", "euclidean"]),
    )
    .option(
      "--options <options>",
      'pass more options to createIndex, such as {"weights":{"title":10}}',
    )
    .action(async (collection: string, fields: string, flags: IndexFlags, command: Command) =>
      (await load.indexes()).createIndex(invocationOf(command), collection, fields, flags),
    );
  readingAt(index.command("list <collection>"))
    .description("list a collection's indexes")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.indexes()).listIndexes(invocationOf(command), collection),
    );
  writing(index.command("set <collection> <name>"))
    .description("hide or unhide an index, or change its expiry time")
    .addOption(
      new Option("--hide", "hide the index from queries, but keep it up to date").conflicts(
        "unhide",
      ),
    )
    .option("--unhide", "let queries use the index again")
    .option(
      "--expire-after <time>",
      "change the time after which documents expire: 30d, or a number of seconds",
      durationIn("seconds"),
    )
    .action(async (collection: string, name: string, flags: IndexChangeFlags, command: Command) =>
      (await load.indexes()).changeIndex(invocationOf(command), collection, name, flags),
    );
  writing(index.command("delete <collection> <name>"))
    .description("delete an index; exit code 1 if it does not exist")
    .action(async (collection: string, name: string, _flags, command: Command) =>
      (await load.indexes()).dropIndex(invocationOf(command), collection, name),
    );
}

function addSchemaCommands(program: Command): void {
  const schema = program.command("schema").description("manage a collection's JSON Schema");
  writing(schema.command("set <collection> <schema>"))
    .description(
      "enforce a JSON Schema, given as JSON or a file, and list the documents that violate it",
    )
    .addOption(validationLevelOption().choices(["strict", "moderate"]).default("strict"))
    .addOption(validationActionOption().default("error"))
    .action(async (collection: string, given: string, flags: SchemaFlags, command: Command) =>
      (await load.schema()).setSchema(invocationOf(command), collection, given, flags),
    );
  readingAt(schema.command("show <collection>"))
    .description("print the schema; exit code 1 if there is none")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.schema()).getSchema(invocationOf(command), collection),
    );
  reading(schema.command("check <collection> [schema]"))
    .description("list the documents that violate a schema; exit code 1 if there are any")
    .action(async (collection: string, given: string | undefined, _flags, command: Command) =>
      (await load.schema()).checkSchema(invocationOf(command), collection, given),
    );
  writing(schema.command("delete <collection>"))
    .description("delete the schema; exit code 1 if there is none")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.schema()).dropSchema(invocationOf(command), collection),
    );
}

function addMigrationCommands(program: Command): void {
  const migrations = program
    .command("migration")
    .description("inspect and manage a database's migrations");
  reading(migrations.command("status", { isDefault: true }))
    .description("show the state of the migrations; exit code 1 if one has failed")
    .action(async (_flags, command: Command) =>
      (await load.migrations()).showMigrations(invocationOf(command)),
    );
  writing(migrations.command("undeclare"))
    .description(
      "remove the collections' declarations, so that migrate() accepts an earlier or modified definition; documents are kept",
    )
    .action(async (_flags, command: Command) =>
      (await load.migrations()).undeclareCollections(invocationOf(command)),
    );
}

function addClusterCommands(program: Command): void {
  const cluster = program
    .command("cluster")
    .description("show the cluster's status, change its members, and verify or repair its data");
  cluster
    .command("status")
    .description("list the nodes with their roles, states and lag")
    .action(async (_flags, command: Command) =>
      (await load.cluster()).clusterStatus(invocationOf(command)),
    );
  cluster
    .command("transfer [node]")
    .description("transfer leadership to a node (default: the most up-to-date node)")
    .action(async (node: string | undefined, _flags, command: Command) =>
      (await load.cluster()).transfer(invocationOf(command), node),
    );
  cluster
    .command("list")
    .description("list the members with their ids, names, addresses and roles")
    .action(async (_flags, command: Command) =>
      (await load.cluster()).members(invocationOf(command)),
    );
  cluster
    .command("add")
    .description("create a token that lets one new node join, or replace a lost member")
    .option(
      "--name <name>",
      "name the new node; use an existing member's name to replace that member after its data is lost (default: the name in the node's settings)",
    )
    .addOption(
      new Option(
        "--expires <time>",
        "expire the token after this duration: 12h, or a number of minutes",
      )
        .argParser(durationIn("minutes"))
        .default(60, "1h"),
    )
    .action(async (flags: AddFlags, command: Command) =>
      (await load.cluster()).addNode(invocationOf(command), flags),
    );
  cluster
    .command("remove <node>")
    .description("remove a node from the cluster")
    .action(async (node: string, _flags, command: Command) =>
      (await load.cluster()).removeNode(invocationOf(command), node),
    );
  reading(cluster.command("verify"))
    .description(
      "compare the data of all nodes, and check pages and indexes; exit code 0 if all checks pass",
    )
    .addOption(
      new Option("--last", "print the last result instead of starting a verification").conflicts(
        "dataDir",
      ),
    )
    .action(async (flags: ClusterVerifyFlags, command: Command) =>
      (await load.verify()).verify(invocationOf(command), flags),
    );
  cluster
    .command("repair <node>")
    .description(
      "replace a node's data with the majority's data, and verify again; the node must be running. To replace a lost node, use `kvsctl cluster add --name NODE`",
    )
    .action(async (node: string, _flags, command: Command) =>
      (await load.verify()).repair(invocationOf(command), node),
    );
  offline(cluster.command("recover"))
    .description(
      "turn a stopped node into a single-node cluster, after the permanent loss of a majority",
    )
    .option(
      "--accept-loss",
      "perform the recovery; without this flag, only print what would be lost",
    )
    .action(async (flags: ClusterRecoverFlags, command: Command) =>
      (await load.recoverCluster()).recoverFromLoss(invocationOf(command), flags),
    );
}

function addDemoCommand(program: Command): void {
  program
    .command("demo")
    .description("run a temporary cluster until Ctrl-C")
    .option("--nodes <n>", "start this many nodes, from 1 to 9", demoNodes, 1)
    .option("--secure", "enable TLS, certificates and login")
    .option("--mongodb", "open ports for MongoDB drivers and tools")
    .action(async (flags: DemoOptions, command: Command) =>
      (await load.demo()).demo(invocationOf(command), flags),
    );
}

function addOfflineCommands(program: Command): void {
  offline(program.command("recover"))
    .description("run crash recovery on a stopped server's data directory")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.recover()).recover(invocationOf(command), flags),
    );
  offline(program.command("check"))
    .description("verify all files in a stopped server's data directory")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).check(invocationOf(command), flags),
    );
  const wal = program.command("wal").description("inspect the write-ahead log");
  offline(wal.command("dump"))
    .description("print the records of the write-ahead log")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).walDump(invocationOf(command), flags),
    );
  offline(wal.command("verify"))
    .description("verify the write-ahead log, and report each segment and how the log ends")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).walVerify(invocationOf(command), flags),
    );
  offline(program.command("page").description("inspect the page file").command("dump"))
    .description("print one page of a stopped server's page file")
    .argument("<number>", "the page number, starting at 0", count)
    .action(async (page: number, flags: OfflineFlags, command: Command) =>
      (await load.offline()).pageDump(invocationOf(command), flags, page),
    );
  addCopyCommand(program);
  addKeysCommands(program);
}

function addTransactionCommands(program: Command): void {
  const txn = program.command("txn").description("list and resolve prepared transactions");
  reading(txn.command("list"))
    .description("list the prepared transactions that are in doubt until their coordinator decides")
    .action(async (_flags, command: Command) =>
      (await load.inDoubt()).listInDoubt(invocationOf(command)),
    );
  for (const decision of ["commit", "rollback"] as const) {
    writing(txn.command(`${decision} <id>`))
      .description(
        `${decision === "commit" ? "commit" : "roll back"} a prepared transaction without its coordinator`,
      )
      .action(async (globalId: string, _flags, command: Command) => {
        const { decideInDoubt } = await load.inDoubt();
        const isCommit = decision === "commit";
        await decideInDoubt(invocationOf(command), { globalId, isCommit });
      });
  }
  program
    .command("history")
    .description("check recorded transaction histories for isolation anomalies")
    .command("check <file>")
    .description(
      "check a JSON Lines history for anomalies; - is standard input; exit code 1 on a violation",
    )
    .addOption(
      new Option("--level <level>", "check the history against this isolation level")
        .choices(HISTORY_LEVELS)
        .default("strict-serializable"),
    )
    .action(async (file: string, flags: HistoryFlags, command: Command) =>
      (await load.history()).checkHistory(invocationOf(command), file, flags),
    );
}

function addCompletionCommand(program: Command): void {
  program
    .command("completion")
    .description('print a shell completion script; load it with eval "$(kvsctl completion bash)"')
    .addArgument(new Argument("<shell>").choices(["bash", "zsh"]))
    .action(async (shell: "bash" | "zsh", _flags, command: Command) =>
      invocationOf(command).output.line((await load.completion()).completionScript(program, shell)),
    );
}

function addCopyCommand(program: Command): void {
  reading(withHelpArgument(program.command("copy <file>")), DEFAULT_DATA_DIR)
    .description("back up a data directory into a file")
    .action(async (file: string, _flags, command: Command) =>
      (await load.backup()).copy(invocationOf(command), file),
    );
}

function addKeysCommands(program: Command): void {
  const keys = program.command("encryption-key").description("manage the keys of encrypted data");
  keys
    .command("create")
    .description("generate a master key, and print it as a line for a key file")
    .option("--name <name>", "name the key (default: a random name)")
    .action(async (flags: { name?: string }, command: Command) =>
      (await load.keys()).newKey(invocationOf(command), flags.name),
    );
  offline(keys.command("list"))
    .description("list the data keys of a data directory")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).listDataKeys(invocationOf(command), flags),
    );
  offline(keys.command("rotate"))
    .description("re-encrypt a stopped server's data with a new data key")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).rotateKeys(invocationOf(command), flags),
    );
  offline(keys.command("rewrap"))
    .description("re-encrypt a stopped server's data keys with the newest master key")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).rewrapKeys(invocationOf(command), flags),
    );
}

/** Options of commands that work on a data directory. */
function offline(command: Command): Command {
  return keyOptions(
    command.option("--data-dir <folder>", "use this data directory", DEFAULT_DATA_DIR),
  );
}

/** They may stand before the command and behind it. */
function addGlobalOptions(command: Command): void {
  command
    .addOption(
      new Option(
        "--url <url>",
        `connect to this server and database (default: KVS_URL, or ${DEFAULT_URL})`,
      ),
    )
    .option("--json", "print one JSON value per line")
    .addOption(
      new Option(
        "--timeout <time>",
        "limit the duration of each request: 30s, or a number of milliseconds (default: 10s)",
      ).argParser(durationIn("milliseconds")),
    );
  addTlsOptions(command);
  addLoginOptions(command);
}

function allCommands(command: Command): Command[] {
  return command.commands.flatMap((each) => [each, ...allCommands(each)]);
}

function invocationOf(command: Command): Invocation {
  return newInvocation({
    url: globalOption(command, "url") ?? process.env["KVS_URL"] ?? DEFAULT_URL,
    tls: tlsOf(command),
    credentials: credentialsOf(command),
    json: globalOption(command, "json") ?? false,
    timeout: globalOption(command, "timeout") ?? 10_000,
    consistency: globalOption(command, "consistency"),
    folder: folderFlagsOf(command),
    at: command.opts<GlobalOptions>().at,
  });
}

/** Behind the command wins over before it. */
function globalOption<Name extends keyof GlobalOptions>(
  command: Command,
  name: Name,
): GlobalOptions[Name] | undefined {
  for (let each: Command | null = command; each !== null; each = each.parent) {
    const value = each.opts<Partial<GlobalOptions>>()[name];
    if (value !== undefined) return value;
  }
  return undefined;
}

function demoNodes(text: string): number {
  const nodes = count(text);
  if (nodes >= 1 && nodes <= DEMO_NODES_MAX) return nodes;
  throw new InvalidArgumentError(`It must be from 1 to ${DEMO_NODES_MAX}.`);
}

/** Gathers `--type price=number --type zip=text`; `--type text` is for all other columns. */
function columnType(
  text: string,
  types: ReadonlyMap<string, ColumnType> = new Map(),
): ReadonlyMap<string, ColumnType> {
  const at = text.lastIndexOf("=");
  const type = COLUMN_TYPES.find((each) => each === text.slice(at + 1));
  if (type !== undefined && at !== 0)
    return new Map([...types, [at === -1 ? "*" : text.slice(0, at), type]]);
  throw new InvalidArgumentError(
    `It must be COLUMN=TYPE, where TYPE is one of ${COLUMN_TYPES.join(", ")}.`,
  );
}

/** Gathers `--rename Name=name`. */
function newName(
  text: string,
  names: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const at = text.lastIndexOf("=");
  if (at > 0 && at < text.length - 1)
    return new Map([...names, [text.slice(0, at), text.slice(at + 1)]]);
  throw new InvalidArgumentError("It must be NAME=NEWNAME.");
}
