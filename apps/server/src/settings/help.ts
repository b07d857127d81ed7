/** The help of kvs-server: a summary for `--help`, and every setting for `--help-all`. */
import { assert } from "@kvs/env/internal";
import { type Command, Option } from "commander";
import { formatDefault } from "./setting-schemas.ts";
import { SETTINGS, type Setting, type SettingName } from "./settings.ts";

/** The settings that `--help` lists, by heading. Each line must fit in 80 columns. */
const COMMON_SETTINGS: Readonly<Record<string, Partial<Record<SettingName, string>>>> = {
  Basics: {
    dataDir: "data directory",
    host: "address to listen on",
    port: "port to listen on",
    totalMemory: "memory limit (default: automatic)",
    mongodbPort: "port for MongoDB drivers",
    logLevel: "error, warn, info, debug, …",
  },
  Security: {
    networkEncryption: "TLS: none, optional, required",
    tlsCertificateFile: "the server's certificate chain",
    tlsKeyFile: "the server's private key",
    tlsAuthorityFile: "CAs that sign node and client certificates",
    login: "auto, required or optional",
    keyFile: "encrypt the data with these master keys",
    insecure: "allow remote clients without TLS or login",
  },
  Cluster: {
    nodeId: "name of this node",
    clusterNodes: "nodes of a new cluster: name=host:port,…",
    join: "join an existing cluster: host:port,…",
    joinToken: "the token from `kvsctl cluster add`",
  },
  Backups: {
    backupTo: "back up continuously to a folder, S3 or Azure",
    backupKeepFor: "how far back you can restore",
    restoreFrom: "restore an empty data directory at startup",
  },
};

/** The headings of `--help-all`, in order, each with a pattern for the paths of its settings. */
const GROUPS: readonly (readonly [heading: string, paths: RegExp])[] = [
  ["Storage and memory", /^(?:storage|engine)\./],
  ["Network and TLS", /^network\./],
  ["Login", /^security\./],
  ["Cluster", /^(?:node|cluster)\./],
  ["Backup and restore", /^(?:backup|restore)\./],
  ["Logging", /^log\./],
  ["MongoDB drivers", /^mongodb\./],
  ["Limits and timeouts (0 removes a limit of a user, ruled caller or address)", /^limits\./],
  ["Standbys and other clusters", /^(?:standby|across)\./],
  ["Verification", /^verify\./],
  ["Audit log", /^audit\./],
];

const EXAMPLES = `Examples:
  kvs-server --data-dir /var/lib/kvs --total-memory 2GB
  kvs-server --config kvs.yaml
  kvs-server --backup-to s3://bucket/kvs --backup-keep-for 30d
  kvs-server --port 5001 --data-dir n2 --join 127.0.0.1:5000 --join-token TOKEN`;

const UNITS = "Times and sizes accept units: 500ms, 30s, 10m, 12h, 7d; 64KB, 512MB, 2GB.";

/** The width of the column of flags in `--help`. */
const FLAG_COLUMNS = 29;

/** Makes `--help` print the summary, and adds `--help-all`. */
export function addHelp(command: Command): void {
  command
    .helpOption("-h, --help", "show the common options")
    .option("--help-all", "show all options")
    .configureHelp({ formatHelp: () => shortHelp(command) })
    .on("option:help-all", () => {
      command.configureHelp({}).addHelpText("after", `\n${UNITS}`).help();
    });
}

/** Returns an option for every setting, in the order and groups of `--help-all`. */
export function settingOptions(): Option[] {
  const settings: readonly Setting[] = Object.values(SETTINGS);
  const options = GROUPS.flatMap(([heading, paths]) =>
    settings
      .filter(({ path }) => paths.test(path))
      .map((setting) => new Option(setting.flag, describe(setting)).helpGroup(`${heading}:`)),
  );
  assert(options.length === settings.length, "every setting is in one group of the help");
  return options;
}

function describe(setting: Setting): string {
  const value = formatDefault(setting);
  const suffix = value === undefined ? "" : `, default ${value}`;
  return `${setting.description} (${setting.variable}${suffix})`;
}

function shortHelp(command: Command): string {
  const groups = Object.entries(COMMON_SETTINGS).map(([heading, summaries]) => {
    const lines = Object.entries(summaries).map(([name, summary]) => {
      const setting = SETTINGS[name as SettingName];
      const value = formatDefault(setting);
      const hasDefault = value !== undefined && value !== "0";
      return helpLine(setting.flag, hasDefault ? `${summary} (default ${value})` : summary);
    });
    return [`${heading}:`, ...lines].join("\n");
  });
  const general = [
    "General:",
    helpLine("--config <file>", "YAML file with settings"),
    helpLine("-V, --version", "print the version"),
    helpLine("--help-all", "list all options and environment variables"),
  ];
  const usage = `Usage: ${command.name()} [options]`;
  const sections = [usage, command.description(), ...groups, general.join("\n"), EXAMPLES, UNITS];
  return `${sections.join("\n\n")}\n`;
}

function helpLine(flag: string, summary: string): string {
  return `  ${flag.padEnd(FLAG_COLUMNS)}  ${summary}`;
}
