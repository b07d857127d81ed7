import { Argument, Command, InvalidArgumentError, Option } from "commander";
import { addAccountCommands } from "./account-commands.ts";
import { addAliases } from "./aliases.ts";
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
import type { PreparedFlags } from "./commands/in-doubt.ts";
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
import { COLUMN_TYPES, type ColumnType, SOURCE_FORMATS } from "@kvs/transfer";
import { addExamples } from "./examples.ts";
import { addHelp, visibleSubcommands, withHelpArgument } from "./help.ts";
import { type GlobalOptions, type Invocation, newInvocation } from "./invocation.ts";
import { addLoginCommands, addLoginOptions, credentialsOf } from "./login-commands.ts";
import { addOperationCommands } from "./operation-commands.ts";
import { durationIn } from "./quantity-arguments.ts";
import { count, extendedJson, folderFlagsOf, keyOptions, reading, readingAt } from "./options.ts";
import { addQueueCommands } from "./queue-commands.ts";
import { addRulesCommands } from "./rules-commands.ts";
import { addStandbyCommands } from "./standby-commands.ts";
import { addCertificateCommands, addTlsOptions, tlsOf } from "./tls-commands.ts";
import type { JsonFlags } from "./output.ts";

/** What a command needs is loaded when it is called: most of them need a quarter of all modules. */
const load = {
  changeDocuments: () => import("./commands/change-documents.ts"),
  cluster: () => import("./commands/cluster.ts"),
  completion: () => import("./commands/completion.ts"),
  compact: () => import("./commands/compact.ts"),
  copy: () => import("./commands/copy.ts"),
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
  const program = new Command("kvsctl")
    .description("Reads and writes a KVS server's data, administers it, and inspects its files.")
    .version(version)
    .showHelpAfterError("(--help lists what there is)")
    .showSuggestionAfterError()
    .configureOutput({ outputError: (text, write) => write(explainUsage(text, true)) })
    .configureHelp({ subcommandTerm, commandUsage })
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
  addBackupCommands(program, { invocationOf, keyOptions, count, defaultDataDir: DEFAULT_DATA_DIR });
  program.commandsGroup("Data directory of a stopped server:");
  addConsoleCommand(program, invocationOf, offline);
  addOfflineCommands(program);
  program.commandsGroup("More:");
  addTransactionCommands(program);
  addCompletionCommand(program);
  for (const command of [program, ...allCommands(program)]) addGlobalOptions(command);
  for (const command of allCommands(program)) {
    const below = visibleSubcommands(command)
      .map((each) => each.name())
      .join("|");
    const words = [...parentsOf(command).map((each) => each.name()), subcommandTerm(command)];
    if (below !== "") words.push(`<${below}>`);
    command.showHelpAfterError(`(usage: ${words.join(" ")}; --help has more)`);
    command.configureOutput({ outputError: (text, write) => write(explainUsage(text, false)) });
  }
  addAliases(program);
  addExamples(program);
  addHelp(program);
  return program;
}

/** Maps the names that other programs use to the top-level commands of kvsctl. */
const OTHER_WORDS: Readonly<Record<string, string>> = {
  set: "put",
  rm: "del or delete",
  remove: "del or delete",
  ls: "scan or find",
  list: "scan or find",
  query: "find",
  select: "find",
  dbs: "database list",
  tables: "collection list",
  rename: "collection rename",
  tail: "watch",
  dump: "export or backup create",
  load: "import",
  ping: "stats",
  status: "cluster status",
};

/** What commander says of a wrong command line, as kvsctl says it. */
function explainUsage(text: string, isTopLevel: boolean): string {
  const [, word = ""] = /unknown command '([^']*)'/.exec(text) ?? [];
  const meant = Object.hasOwn(OTHER_WORDS, word) ? OTHER_WORDS[word] : undefined;
  const message = text.replace(/^error:/, "kvsctl:");
  if (meant === undefined || !isTopLevel) return message;
  return `${message.split("\n", 1)[0]}\n(Did you mean ${meant}?)\n`;
}

/** The program, and the groups of commands that a command is in. */
function parentsOf({ parent }: Command): Command[] {
  return parent === null ? [] : [...parentsOf(parent), parent];
}

/** Returns the usage line of a command's help. Commander's own would show hidden aliases. */
function commandUsage(command: Command): string {
  const names = [...parentsOf(command), command].map((each) => each.name());
  return [...names, command.usage()].join(" ");
}

/** Returns a command's name and arguments. It omits `[options]`, which every command has. */
function subcommandTerm(command: Command): string {
  if (visibleSubcommands(command).length > 0) return command.name();
  const words = command.registeredArguments.map((argument) => {
    const name = `${argument.name()}${argument.variadic ? "…" : ""}`;
    return argument.required ? `<${name}>` : `[${name}]`;
  });
  return [command.name(), ...words].join(" ");
}

function addKeyCommands(program: Command): void {
  readingAt(program.command("get <key>"))
    .description("print a value; exit code 1 if there is none")
    .addOption(extendedJson("print"))
    .action(async (key: string, flags: JsonFlags, command: Command) =>
      (await load.keyValue()).get(invocationOf(command), key, flags),
    );
  program
    .command("put <key> <value>")
    .description("put a value: JSON if it parses, else text")
    .option("--ttl <duration>", "the value expires after this time: 90s, 12h")
    .option("--if-version <version>", "only if the key has this version; 0: if it is absent", count)
    .action(async (key: string, value: string, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).put(invocationOf(command), key, value, flags),
    );
  program
    .command("del <key>")
    .description("remove a key; exit code 1 if there is none")
    .option("--if-version <version>", "only if the key has this version", count)
    .action(async (key: string, flags: WriteFlags, command: Command) =>
      (await load.keyValue()).remove(invocationOf(command), key, flags),
    );
  readingAt(program.command("scan"))
    .description("list keys in order")
    .option(
      "--prefix <prefix>",
      "only keys that begin with this text, or with these parts: '[1,2]'",
    )
    .option("--gte <key>", "only keys from this one on")
    .option("--lt <key>", "only keys before this one")
    .option("--reverse", "begin at the last key")
    .option("--limit <n>", "print at most this many results", count)
    .addOption(extendedJson("print"))
    .action(async (flags: ScanFlags, command: Command) =>
      (await load.keyValue()).scan(invocationOf(command), flags),
    );
}

function addStoreCommands(program: Command): void {
  reading(program.command("stats"))
    .description("print the counts and sizes of the database")
    .action(async (_flags, command: Command) => (await load.stats()).stats(invocationOf(command)));
  program
    .command("compact")
    .description("release unused disk space while the server runs")
    .option("--convert", "also convert to data format 24, which earlier releases cannot open")
    .action(async (flags: { convert?: boolean }, command: Command) =>
      (await load.compact()).compact(invocationOf(command), flags),
    );
  program
    .command("checkpoint")
    .description("write changed pages to disk now, which shortens a crash recovery")
    .action(async (_flags, command: Command) =>
      (await load.compact()).checkpoint(invocationOf(command)),
    );
}

function addDocumentCommands(program: Command): void {
  readingAt(program.command("find <collection> [query]"))
    .description('find documents: {"filter":{…},"sort":{…}, …}')
    .option("--limit <n>", "print at most this many results", count)
    .option("--page", "print the first page, and the token of the next")
    .option("--after <token>", "print the page that this token leads to")
    .option("--live", "go on printing how the result changes")
    .option("--tail", "of a capped collection: go on printing new documents")
    .addOption(extendedJson("print"))
    .action(
      async (collection: string, query: string | undefined, flags: FindFlags, command: Command) =>
        (await load.documents()).find(invocationOf(command), collection, query ?? "{}", flags),
    );
  program
    .command("insert <collection> <document>")
    .description("store a document")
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
  program
    .command("replace <collection> <id> <document>")
    .description("replace a document; exit code 1 if there is none")
    .option("--upsert", "insert the document if it does not exist")
    .action(async (...[collection, id, document, flags, command]: ReplaceArguments) =>
      (await load.changeDocuments()).replace(
        invocationOf(command),
        { collection, id },
        document,
        flags,
      ),
    );
  program
    .command("delete <collection> [id...]")
    .description("delete documents by their ids, or by a filter")
    .option("--filter <filter>", 'delete the documents that match: {"age":{"$lt":3}}')
    .option("--yes", "do not ask for confirmation")
    .action(async (collection: string, ids: string[], flags: DeleteFlags, command: Command) =>
      (await load.changeDocuments()).deleteDocuments(invocationOf(command), collection, ids, flags),
    );
}

function addFileCommands(program: Command): void {
  program
    .command("import <collection> <file>")
    .description("store a JSON, GeoJSON or CSV file; - is standard input")
    .addOption(
      new Option("--format <format>", "default: from the file's extension").choices(SOURCE_FORMATS),
    )
    .addOption(extendedJson("read nothing but"))
    .option("--stop-on-error", "stop at the first bad record")
    .addOption(
      new Option("--replace", "replace stored documents that have the same ids").conflicts([
        "skip",
        "resume",
      ]),
    )
    .addOption(new Option("--skip", "skip records whose ids already exist").conflicts(["resume"]))
    .option("--resume", "continue an interrupted import from a pipe")
    .option("--by-time", "time series: a known id with another time or series is a new point")
    .option("--name <name>", "prefix of generated ids; default: the file's name")
    .option("--encoding <name>", "default: UTF-8, or UTF-16 with a byte order mark")
    .option(
      "--type <column=type>",
      `of a column of CSV, or of texts and times in JSON: ${COLUMN_TYPES.join(", ")}`,
      columnType,
    )
    .option("--rename <name=new>", "rename a column or field", newName)
    .addOption(new Option("--decimal <mark>", "CSV: the decimal separator").choices([".", ","]))
    .option("--null <text>", "CSV: the text of a missing value: NA, NULL, n/a")
    .option("--trim", "CSV: remove spaces around fields")
    .option("--unescape", `CSV: remove the ' and the ="…" by which an export protects texts`)
    .option("--header <line>", "CSV: the line with the column names; 0: none", count)
    .option("--footer <line>", "CSV: the line where totals or notes begin", count)
    .action(async (collection: string, file: string, flags: ImportFlags, command: Command) =>
      (await load.import()).importFile(invocationOf(command), collection, file, flags),
    );
  readingAt(program.command("export <collection> [file]"))
    .description("write all documents, as .jsonl, .json, .geojson or .csv")
    .addOption(
      new Option("--format <format>", "default: from the file's extension").choices(SOURCE_FORMATS),
    )
    .option("--verbatim", "CSV: write texts that look like formulas as they are")
    .option("--bom", "CSV: begin with the byte order mark, by which Excel knows UTF-8")
    .addOption(
      new Option(
        "--spreadsheet",
        'CSV for Excel and the like: with the mark, and 00123 as ="00123"',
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

function addIndexCommands(program: Command): void {
  const index = program.command("index").description("the indexes of a collection");
  index
    .command("create <collection> <fields>")
    .description('build an index on a path, or on {"country":1,"size":-1}')
    .option("--name <name>", "default: the paths and orders")
    .option("--unique", "refuse two documents with the same key")
    .option("--sparse", "leave out documents that have none of the fields")
    .option("--filter <filter>", "leave out documents that do not match")
    .option(
      "--expire-after <time>",
      "remove a document this long after the date in the field: 30d, or a number of seconds",
      durationIn("seconds"),
    )
    .option("--collation <collation>", 'how texts compare: {"locale":"en","strength":2}')
    .option("--search", "for kvsctl search by words; the fields are title,body or all: '$**'")
    .option("--language <language>", "with --search: find the other forms of a word: english, …")
    .addOption(
      new Option("--vector <dimensions>", "for kvsctl search by a vector of this length")
        .argParser(count)
        .conflicts("search"),
    )
    .addOption(
      new Option("--similarity <measure>", "with --vector; default: cosine").choices([
        "cosine",
        "dotProduct",
        "euclidean",
      ]),
    )
    .option("--options <options>", 'further options of createIndex: {"weights":{"title":10}}')
    .action(async (collection: string, fields: string, flags: IndexFlags, command: Command) =>
      (await load.indexes()).createIndex(invocationOf(command), collection, fields, flags),
    );
  readingAt(index.command("list <collection>"))
    .description("list the indexes")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.indexes()).listIndexes(invocationOf(command), collection),
    );
  index
    .command("set <collection> <name>")
    .description("hide an index from queries, show it again, or change its expiry")
    .addOption(new Option("--hide", "keep it up to date, but do not use it").conflicts("unhide"))
    .option("--unhide", "use it again")
    .option(
      "--expire-after <time>",
      "the new time after which documents are removed: 30d, or a number of seconds",
      durationIn("seconds"),
    )
    .action(async (collection: string, name: string, flags: IndexChangeFlags, command: Command) =>
      (await load.indexes()).changeIndex(invocationOf(command), collection, name, flags),
    );
  index
    .command("delete <collection> <name>")
    .description("remove an index; exit code 1 if there is none")
    .action(async (collection: string, name: string, _flags, command: Command) =>
      (await load.indexes()).dropIndex(invocationOf(command), collection, name),
    );
}

function addSchemaCommands(program: Command): void {
  const schema = program.command("schema").description("the schema of a collection");
  schema
    .command("set <collection> <schema>")
    .description("enforce a JSON Schema, given as JSON or a file, and list what breaks it")
    .addOption(
      new Option("--level <level>", "moderate exempts documents that are already invalid")
        .choices(["strict", "moderate"])
        .default("strict"),
    )
    .addOption(
      new Option("--action <action>", "warn only logs").choices(["error", "warn"]).default("error"),
    )
    .action(async (collection: string, given: string, flags: SchemaFlags, command: Command) =>
      (await load.schema()).setSchema(invocationOf(command), collection, given, flags),
    );
  readingAt(schema.command("show <collection>"))
    .description("print the schema; exit code 1 if there is none")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.schema()).getSchema(invocationOf(command), collection),
    );
  reading(schema.command("check <collection> [schema]"))
    .description("list the documents that break a schema; exit code 1 if there are any")
    .action(async (collection: string, given: string | undefined, _flags, command: Command) =>
      (await load.schema()).checkSchema(invocationOf(command), collection, given),
    );
  schema
    .command("delete <collection>")
    .description("remove the schema; exit code 1 if there is none")
    .action(async (collection: string, _flags, command: Command) =>
      (await load.schema()).dropSchema(invocationOf(command), collection),
    );
}

function addMigrationCommands(program: Command): void {
  const migrations = program.command("migration").description("the migrations of a database");
  reading(migrations.command("status", { isDefault: true }))
    .description("show their state; exit code 1 after a failure")
    .action(async (_flags, command: Command) =>
      (await load.migrations()).showMigrations(invocationOf(command)),
    );
  migrations
    .command("undeclare")
    .description("let an earlier or a changed definition declare the collections")
    .action(async (_flags, command: Command) =>
      (await load.migrations()).undeclareCollections(invocationOf(command)),
    );
}

function addClusterCommands(program: Command): void {
  const cluster = program
    .command("cluster")
    .description("status, membership, verification and repair of the cluster");
  cluster
    .command("status")
    .description("list the nodes with their roles, states and lag")
    .action(async (_flags, command: Command) =>
      (await load.cluster()).clusterStatus(invocationOf(command)),
    );
  cluster
    .command("transfer [node]")
    .description("hand leadership to a node, or to the most up-to-date one")
    .action(async (node: string | undefined, _flags, command: Command) =>
      (await load.cluster()).transfer(invocationOf(command), node),
    );
  cluster
    .command("list")
    .description("list the members: number, name, address, role")
    .action(async (_flags, command: Command) =>
      (await load.cluster()).members(invocationOf(command)),
    );
  cluster
    .command("add")
    .description("make a token with which one new node may join")
    .option("--name <name>", "the new node's name; default: its own setting")
    .addOption(
      new Option("--expires <time>", "how long the token works: 12h, or a number of minutes")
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
  serverOrFolder(cluster.command("verify"))
    .description("compare all copies, and check pages and indexes; exit code 0 if all is well")
    .addOption(
      new Option("--last", "print the last verdict, and start no run").conflicts("dataDir"),
    )
    .action(async (flags: ClusterVerifyFlags, command: Command) =>
      (await load.verify()).verify(invocationOf(command), flags),
    );
  cluster
    .command("repair <node>")
    .description("replace a node's data by those of the majority, and verify again")
    .action(async (node: string, _flags, command: Command) =>
      (await load.verify()).repair(invocationOf(command), node),
    );
  offline(cluster.command("recover"))
    .description("make a stopped node a cluster of its own, after a majority was lost for good")
    .option("--accept-loss", "proceed; without this flag, only print what would be lost")
    .action(async (flags: ClusterRecoverFlags, command: Command) =>
      (await load.recoverCluster()).recoverFromLoss(invocationOf(command), flags),
    );
}

function addDemoCommand(program: Command): void {
  program
    .command("demo")
    .description("run a throw-away cluster until Ctrl-C")
    .option("--nodes <n>", "how many nodes, 1 to 9", demoNodes, 1)
    .option("--secure", "with TLS, certificates and login")
    .option("--mongodb", "with ports for MongoDB's drivers and tools")
    .action(async (flags: DemoOptions, command: Command) =>
      (await load.demo()).demo(invocationOf(command), flags),
    );
}

function addOfflineCommands(program: Command): void {
  offline(program.command("recover"))
    .description("run crash recovery, as the next start would")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.recover()).recover(invocationOf(command), flags),
    );
  offline(program.command("check"))
    .description("verify all of its files")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).check(invocationOf(command), flags),
    );
  const wal = program.command("wal").description("the log");
  offline(wal.command("dump"))
    .description("print its records")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).walDump(invocationOf(command), flags),
    );
  offline(wal.command("verify"))
    .description("read the whole log, and report each segment and how the log ends")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.offline()).walVerify(invocationOf(command), flags),
    );
  offline(program.command("page").description("the page file").command("dump"))
    .description("print one page of a stopped server's page file")
    .argument("<number>", "0 is the first", count)
    .action(async (page: number, flags: OfflineFlags, command: Command) =>
      (await load.offline()).pageDump(invocationOf(command), flags, page),
    );
  addCopyCommand(program);
  addKeysCommands(program);
}

function addTransactionCommands(program: Command): void {
  const txn = program.command("txn").description("prepared transactions");
  reading(txn.command("list"))
    .description("list the transactions that wait for their coordinator's decision")
    .action(async (_flags, command: Command) =>
      (await load.inDoubt()).listInDoubt(invocationOf(command)),
    );
  for (const decision of ["commit", "rollback"] as const) {
    serverOrFolder(txn.command(`${decision} <id>`))
      .description(`decide one in place of its coordinator: ${decision}`)
      .action(async (globalId: string, flags: PreparedFlags, command: Command) => {
        const { decideInDoubt } = await load.inDoubt();
        const isCommit = decision === "commit";
        await decideInDoubt(invocationOf(command), flags, { globalId, isCommit });
      });
  }
  program
    .command("history")
    .description("recorded histories of clients")
    .command("check <file>")
    .description(
      "judge a history in JSON Lines; - is standard input; exit code 1 if it is violated",
    )
    .addOption(
      new Option("--level <level>", "the isolation level that the history must satisfy")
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
    .description('print the script for Tab: eval "$(kvsctl completion bash)"')
    .addArgument(new Argument("<shell>").choices(["bash", "zsh"]))
    .action(async (shell: "bash" | "zsh", _flags, command: Command) =>
      invocationOf(command).output.line((await load.completion()).completionScript(program, shell)),
    );
}

function addCopyCommand(program: Command): void {
  offline(withHelpArgument(program.command("copy <file>")))
    .description("write a backup of it to a file")
    .action(async (file: string, flags: OfflineFlags, command: Command) =>
      (await load.copy()).copy(invocationOf(command), file, flags),
    );
}

function addKeysCommands(program: Command): void {
  const keys = program.command("encryption-key").description("keys of encrypted data");
  keys
    .command("create")
    .description("print a line with a fresh master key")
    .option("--name <name>", "the key's name; default: a random one")
    .action(async (flags: { name?: string }, command: Command) =>
      (await load.keys()).newKey(invocationOf(command), flags.name),
    );
  offline(keys.command("list"))
    .description("print the data keys of a data directory")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).listDataKeys(invocationOf(command), flags),
    );
  offline(keys.command("rotate"))
    .description("re-encrypt a stopped server's data with a new data key")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).rotateKeys(invocationOf(command), flags),
    );
  offline(keys.command("rewrap"))
    .description("wrap a stopped server's data keys with the newest master key")
    .action(async (flags: OfflineFlags, command: Command) =>
      (await load.keys()).rewrapKeys(invocationOf(command), flags),
    );
}

/** Options of commands that ask a server, or open a stopped one's data. */
function serverOrFolder(command: Command): Command {
  return keyOptions(
    command.option("--data-dir <folder>", "of a stopped server; default: ask the running one"),
  );
}

/** Options of commands that work on a data directory. */
function offline(command: Command): Command {
  return keyOptions(command.option("--data-dir <folder>", "where the data is", DEFAULT_DATA_DIR));
}

/** They may stand before the command and behind it. */
function addGlobalOptions(command: Command): void {
  command
    .addOption(new Option("--url <url>", `the database (default: KVS_URL, or ${DEFAULT_URL})`))
    .option("--json", "one JSON value per line")
    .addOption(
      new Option(
        "--timeout <time>",
        "time limit of a request: 30s, or a number of milliseconds (default 10s)",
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
  throw new InvalidArgumentError(`It has to be from 1 to ${DEMO_NODES_MAX}.`);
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
  throw new InvalidArgumentError(`It is COLUMN=TYPE, with one of ${COLUMN_TYPES.join(", ")}.`);
}

/** Gathers `--rename Name=name`. */
function newName(
  text: string,
  names: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const at = text.lastIndexOf("=");
  if (at > 0 && at < text.length - 1)
    return new Map([...names, [text.slice(0, at), text.slice(at + 1)]]);
  throw new InvalidArgumentError("It is NAME=NEWNAME.");
}
