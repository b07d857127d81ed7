import { type TraceLevel } from "@kvs/env";
import * as z from "zod/mini";
import { AUDIT_SETTINGS, type AuditConfig } from "./audit-settings.ts";
import { BACKUP_SETTINGS, type BackupConfig } from "./backup-settings.ts";
import { ENGINE_SETTINGS, type EngineConfig } from "./engine-settings.ts";
import { keySource } from "./key-settings.ts";
import { LIMIT_SETTINGS, type LimitConfig } from "./limit-settings.ts";
import {
  choice,
  duration,
  flagValue,
  locationName,
  origins,
  place,
  size,
  sizeOrZero,
  text,
  whole,
  withSynonyms,
} from "./setting-schemas.ts";
import { LOGIN_SETTINGS, type LoginConfig } from "./login-settings.ts";
import { HTTP_SETTINGS, type HttpConfig } from "./http-settings.ts";
import { MONGODB_SETTINGS, type MongodbConfig } from "./mongodb-settings.ts";
import { RESTORE_SETTINGS, type RestoreConfig } from "./restore-settings.ts";
import { ACROSS_SETTINGS, type AcrossConfig } from "./across-settings.ts";
import { STANDBY_SETTINGS, type StandbyConfig } from "./standby-settings.ts";
import { TLS_SETTINGS, type TlsConfig } from "./tls-settings.ts";
import { VERIFY_SETTINGS, type VerifyConfig } from "./verify-settings.ts";

/**
 * Every setting of the server: its place in the configuration file, its environment variable, its
 * flag, what it means, and what a value has to be. Later sources win: file, environment, flags.
 *
 * `pnpm generate` writes the tables of docs/operating/configure.md from these rows.
 */
export interface Setting<Value = unknown> {
  /** Dotted place in the YAML file. */
  readonly path: string;
  readonly variable: string;
  /** As commander wants it: `--port <number>`. */
  readonly flag: string;
  /** The text in `--help-all` and in the manual. It omits the range, which errors report. */
  readonly description: string;
  /** The page that explains the setting, as a link from docs/operating/configure.md. */
  readonly manual?: string;
  readonly schema: z.ZodMiniType<Value>;
  readonly fallback: Value;
}

/** What the server runs with. */
export interface ServerConfig
  extends
    AuditConfig,
    BackupConfig,
    EngineConfig,
    HttpConfig,
    StandbyConfig,
    AcrossConfig,
    VerifyConfig,
    LimitConfig,
    LoginConfig,
    MongodbConfig,
    RestoreConfig,
    TlsConfig {
  readonly host: string;
  readonly port: number;
  readonly insecure: boolean;
  /** Web pages that may use the server: `https://app.example.com,…`, or `*`; "" for none. */
  readonly allowedOrigins: string;
  readonly networkCompression: "none" | "fast" | "zstd";
  /** Whether sockets, TLS and compression on the network have threads of their own. Absent: they have none. */
  readonly networkThread?: "auto" | "on" | "off";
  readonly networkEncryption: "none" | "optional" | "required";
  readonly dataDir: string;
  /** Bytes of memory for the whole process; 0: as its control group or the machine suggests. */
  readonly totalMemory?: number;
  /** The page cache's part of what the process does not need for itself. */
  readonly cachePercent?: number;
  /** Bytes of page cache; 0: as `cachePercent` says. */
  readonly memory: number;
  /** Bytes of memory that requests share; 0: what the process has left. */
  readonly requestMemory: number;
  readonly pageSize: number;
  readonly walSegmentSize: number;
  /** In milliseconds. */
  readonly checkpointInterval: number;
  /** In milliseconds. If this or `historySize` is absent, the stored value applies. */
  readonly history?: number | undefined;
  readonly historySize?: number | undefined;
  /** File with the master keys; "" for none. */
  readonly keyFile: string;
  /** Environment variable with the master keys; "" for none. */
  readonly keyVariable: string;
  /** A command or service with the master keys, as docs/operating/encryption.md writes it; "" for none. */
  readonly keySource?: string;
  /** A source that only opens data keys; "" for none. */
  readonly otherKeySource?: string;
  readonly compressValues: boolean;
  readonly compressLog: boolean;
  /** Whether the server is a node of a cluster: as it is told, never, or always. */
  readonly mode: "auto" | "single" | "cluster";
  readonly nodeId: string;
  /** Which of the cluster's nodes this one is; "" if there is no choice. */
  readonly nodeName: string;
  /** Host and port at which others reach this node; "" where it listens. */
  readonly nodeAddress: string;
  /** Where this node is; "" if that is not told. */
  readonly region?: string;
  readonly zone?: string;
  /** File that names the zone instead; "" for none. */
  readonly zoneFile?: string;
  /** The founders of the cluster, `name=host:port,…`; "" for a server that begins alone. */
  readonly clusterNodes: string;
  /** Members to ask to take this node in: `host:port,…`, or names with SRV records. */
  readonly join: string;
  readonly joinToken: string;
  /** File with a secret that all nodes share, and that lets any number of nodes join; "" for none. */
  readonly joinSecretFile?: string;
  /** Whether the node joins as a read replica, and not as a member. */
  readonly readReplica?: boolean;
  readonly replicationFactor: number;
  /** Where the leader should be; "" for anywhere. */
  readonly preferredRegion?: string;
  readonly minimumNodes: number;
  readonly maxClusterSize: number;
  /** In milliseconds, as the following. */
  readonly electionTimeout: number;
  readonly heartbeatInterval: number;
  /** Whether the leader reads by a lease. */
  readonly leaseReads: boolean;
  /** Entries after which the cluster's log is cut. */
  readonly logEntries: number;
  /** 0: never. */
  readonly removeAfter: number;
  readonly logLevel: TraceLevel;
  readonly logFormat: "auto" | "json" | "text";
  /** Folder for files of the log; "" for none. */
  readonly logDir: string;
  /** In milliseconds; 0: no query is logged. */
  readonly slowQuery: number;
}

export type SettingName = keyof ServerConfig;

export const SETTINGS: { readonly [Name in SettingName]: Setting<ServerConfig[Name]> } = {
  host: {
    path: "network.host",
    variable: "KVS_HOST",
    flag: "--host <address>",
    description: "address to listen on",
    schema: text(1, 255),
    fallback: "127.0.0.1",
  },
  port: {
    path: "network.port",
    variable: "KVS_PORT",
    flag: "--port <number>",
    description: "port for clients, nodes and HTTP; 0: any free port",
    schema: whole(0, 65_535),
    fallback: 5000,
  },
  insecure: {
    path: "network.insecure",
    variable: "KVS_INSECURE",
    flag: "--insecure",
    description: "accept remote connections without TLS or login",
    manual: "#who-can-reach-it",
    schema: flagValue,
    fallback: false,
  },
  allowedOrigins: {
    path: "network.allowed_origins",
    variable: "KVS_ALLOWED_ORIGINS",
    flag: "--allowed-origins <list>",
    description: "origins of web pages that may connect",
    manual: "#web-pages",
    schema: origins(),
    fallback: "",
  },
  ...HTTP_SETTINGS,
  networkCompression: {
    path: "network.compression",
    variable: "KVS_NETWORK_COMPRESSION",
    flag: "--network-compression <method>",
    description: "none, fast or zstd",
    manual: "#network-compression",
    schema: withSynonyms(choice("none", "fast", "zstd"), { true: "fast", false: "none" }),
    fallback: "none",
  },
  networkThread: {
    path: "network.thread",
    variable: "KVS_NETWORK_THREAD",
    flag: "--network-thread <when>",
    description: "separate threads for sockets: on, off or auto",
    manual: "#the-network-thread",
    schema: choice("auto", "on", "off"),
    fallback: "auto",
  },
  networkEncryption: {
    path: "network.encryption",
    variable: "KVS_NETWORK_ENCRYPTION",
    flag: "--network-encryption <method>",
    description: "TLS: none, optional or required",
    manual: "tls.md",
    schema: withSynonyms(choice("none", "optional", "required"), { tls: "required" }),
    fallback: "none",
  },
  ...TLS_SETTINGS,
  ...MONGODB_SETTINGS,
  ...LOGIN_SETTINGS,
  ...LIMIT_SETTINGS,
  dataDir: {
    path: "storage.data_dir",
    variable: "KVS_DATA_DIR",
    flag: "--data-dir <folder>",
    description: "data directory; created if missing",
    schema: place(1),
    fallback: "./kvs-data",
  },
  totalMemory: {
    path: "storage.total_memory",
    variable: "KVS_TOTAL_MEMORY",
    flag: "--total-memory <size>",
    description: "memory for the whole process; 0: automatic",
    manual: "#memory",
    schema: sizeOrZero(256 << 20, 2 ** 40),
    fallback: 0,
  },
  cachePercent: {
    path: "storage.cache_percent",
    variable: "KVS_CACHE_PERCENT",
    flag: "--cache-percent <number>",
    description: "percentage of the memory for caches",
    schema: whole(1, 95),
    fallback: 40,
  },
  memory: {
    path: "storage.memory",
    variable: "KVS_MEMORY",
    flag: "--memory <size>",
    description: "page cache size; 0: use --cache-percent",
    schema: sizeOrZero(1 << 20, 2 ** 34),
    fallback: 0,
  },
  requestMemory: {
    path: "storage.request_memory",
    variable: "KVS_REQUEST_MEMORY",
    flag: "--request-memory <size>",
    description: "memory for requests and transactions; 0: what is left",
    schema: size(0, 2 ** 40),
    fallback: 0,
  },
  pageSize: {
    path: "storage.page_size",
    variable: "KVS_PAGE_SIZE",
    flag: "--page-size <size>",
    description: "page size; only the default is supported",
    schema: size(4096, 4096),
    fallback: 4096,
  },
  walSegmentSize: {
    path: "storage.wal_segment_size",
    variable: "KVS_WAL_SEGMENT_SIZE",
    flag: "--wal-segment-size <size>",
    description: "largest write-ahead log file",
    schema: size(64 << 10, 1 << 30, 512),
    fallback: 64 << 20,
  },
  checkpointInterval: {
    path: "storage.checkpoint_interval",
    variable: "KVS_CHECKPOINT_INTERVAL",
    flag: "--checkpoint-interval <time>",
    description: "a shorter interval means faster recovery but more disk writes",
    schema: duration(1000, 24 * 3_600_000),
    fallback: 60_000,
  },
  history: {
    path: "storage.history",
    variable: "KVS_HISTORY",
    flag: "--history <time>",
    description:
      "how long to keep past versions; 0: keep none; default: the last value, at first 0",
    manual: "../history.md",
    schema: z.optional(duration(0, 366 * 24 * 3_600_000)),
    fallback: undefined,
  },
  historySize: {
    path: "storage.history_size",
    variable: "KVS_HISTORY_SIZE",
    flag: "--history-size <size>",
    description:
      "disk space for past versions; 0: derived from the free space; default: the last value, at first 0",
    manual: "../history.md#limit-its-size",
    schema: z.optional(size(0, 2 ** 50)),
    fallback: undefined,
  },
  keyFile: {
    path: "storage.encryption.key_file",
    variable: "KVS_ENCRYPTION_KEY_FILE",
    flag: "--encryption-key-file <file>",
    description: "encrypt the data with these master keys",
    manual: "encryption.md",
    schema: place(0),
    fallback: "",
  },
  keyVariable: {
    path: "storage.encryption.key_variable",
    variable: "KVS_ENCRYPTION_KEY_VARIABLE",
    flag: "--encryption-key-variable <name>",
    description: "environment variable that holds the master keys",
    schema: text(0, 255),
    fallback: "",
  },
  keySource: {
    path: "storage.encryption.key_source",
    variable: "KVS_ENCRYPTION_KEY_SOURCE",
    flag: "--encryption-key-source <source>",
    description: 'get the master keys from "command …", "vault …" or "aws-kms …"',
    schema: keySource(),
    fallback: "",
  },
  otherKeySource: {
    path: "storage.encryption.other_key_source",
    variable: "KVS_ENCRYPTION_OTHER_KEY_SOURCE",
    flag: "--encryption-other-key-source <source>",
    description: "second source while you change key sources",
    manual: "encryption.md#move-to-another-source",
    schema: keySource(),
    fallback: "",
  },
  compressValues: {
    path: "storage.compression.values",
    variable: "KVS_COMPRESS_VALUES",
    flag: "--compress-values",
    description: "compress values above about 1,300 bytes",
    schema: flagValue,
    fallback: false,
  },
  compressLog: {
    path: "storage.compression.log",
    variable: "KVS_COMPRESS_LOG",
    flag: "--compress-log",
    description: "compress the write-ahead log",
    schema: flagValue,
    fallback: false,
  },
  ...ENGINE_SETTINGS,
  mode: {
    path: "node.mode",
    variable: "KVS_MODE",
    flag: "--mode <mode>",
    description:
      "auto, single (never joins other nodes) or cluster (requires --cluster-nodes or --join)",
    schema: withSynonyms(choice("auto", "single", "cluster"), { standalone: "single" }),
    fallback: "auto",
  },
  nodeId: {
    path: "node.id",
    variable: "KVS_NODE_ID",
    flag: "--node-id <name>",
    description: "name of this node",
    schema: text(1, 64),
    fallback: "node-1",
  },
  nodeName: {
    path: "node.name",
    variable: "KVS_NODE_NAME",
    flag: "--node-name <name>",
    description: "an alternative to --node-id; set only one of them",
    schema: text(0, 64),
    fallback: "",
  },
  nodeAddress: {
    path: "node.address",
    variable: "KVS_NODE_ADDRESS",
    flag: "--node-address <address>",
    description: "host:port announced to clients and nodes",
    schema: text(0, 255),
    fallback: "",
  },
  region: {
    path: "node.region",
    variable: "KVS_REGION",
    flag: "--region <name>",
    description: "this node's region",
    manual: "regions.md#zones",
    schema: locationName(),
    fallback: "",
  },
  zone: {
    path: "node.zone",
    variable: "KVS_ZONE",
    flag: "--zone <name>",
    description: "this node's zone",
    schema: locationName(),
    fallback: "",
  },
  zoneFile: {
    path: "node.zone_file",
    variable: "KVS_ZONE_FILE",
    flag: "--zone-file <file>",
    description:
      "read the zone from this file, and watch it; a missing or empty file means no zone",
    schema: place(0),
    fallback: "",
  },
  clusterNodes: {
    path: "cluster.nodes",
    variable: "KVS_CLUSTER_NODES",
    flag: "--cluster-nodes <list>",
    description: "the initial nodes: name=host:port,…; also sets this node's host and port",
    schema: text(0, 32_768),
    fallback: "",
  },
  join: {
    path: "cluster.join",
    variable: "KVS_JOIN",
    flag: "--join <list>",
    description: "members to contact: host:port,…, or a name with SRV records",
    schema: text(0, 32_768),
    fallback: "",
  },
  joinToken: {
    path: "cluster.join_token",
    variable: "KVS_JOIN_TOKEN",
    flag: "--join-token <token>",
    description: "token from `kvsctl cluster add`, for the first start only",
    schema: text(0, 64),
    fallback: "",
  },
  joinSecretFile: {
    path: "cluster.join_secret_file",
    variable: "KVS_JOIN_SECRET_FILE",
    flag: "--join-secret-file <file>",
    description: "shared secret to join without tokens",
    manual: "cluster.md#join-without-tokens",
    schema: place(0),
    fallback: "",
  },
  readReplica: {
    path: "cluster.read_replica",
    variable: "KVS_READ_REPLICA",
    flag: "--read-replica",
    description: "join as a read replica",
    manual: "regions.md#read-replicas",
    schema: flagValue,
    fallback: false,
  },
  replicationFactor: {
    path: "cluster.replication_factor",
    variable: "KVS_REPLICATION_FACTOR",
    flag: "--replication-factor <number>",
    description: "number of voters with data; an even number adds a witness",
    schema: whole(2, 9),
    fallback: 3,
  },
  preferredRegion: {
    path: "cluster.preferred_region",
    variable: "KVS_PREFERRED_REGION",
    flag: "--preferred-region <name>",
    description: "region where the leader should run",
    manual: "regions.md#the-preferred-region",
    schema: locationName(),
    fallback: "",
  },
  minimumNodes: {
    path: "cluster.minimum_nodes",
    variable: "KVS_MINIMUM_NODES",
    flag: "--minimum-nodes <number>",
    description: "refuse to shrink below this size",
    schema: whole(1, 100),
    fallback: 1,
  },
  maxClusterSize: {
    path: "cluster.max_cluster_size",
    variable: "KVS_MAX_CLUSTER_SIZE",
    flag: "--max-cluster-size <number>",
    description: "refuse to grow above this size",
    schema: whole(1, 100),
    fallback: 100,
  },
  electionTimeout: {
    path: "cluster.election_timeout",
    variable: "KVS_ELECTION_TIMEOUT",
    flag: "--election-timeout <time>",
    description:
      "minimum silence of the leader before an election; the default is 1s with --region",
    manual: "cluster.md#slow-disks-and-pauses",
    schema: duration(100, 60_000),
    fallback: 150,
  },
  heartbeatInterval: {
    path: "cluster.heartbeat_interval",
    variable: "KVS_HEARTBEAT_INTERVAL",
    flag: "--heartbeat-interval <time>",
    description: "time between the leader's heartbeats",
    schema: duration(10, 30_000),
    fallback: 50,
  },
  leaseReads: {
    path: "cluster.lease_reads",
    variable: "KVS_LEASE_READS",
    flag: "--lease-reads",
    description:
      "let the leader serve reads without checking with other nodes; relies on their clocks",
    schema: flagValue,
    fallback: false,
  },
  logEntries: {
    path: "cluster.log_entries",
    variable: "KVS_LOG_ENTRIES",
    flag: "--log-entries <number>",
    description: "writes between truncations of the replication log",
    schema: whole(100, 10_000_000),
    fallback: 100_000,
  },
  removeAfter: {
    path: "cluster.remove_after",
    variable: "KVS_REMOVE_AFTER",
    flag: "--remove-after <time>",
    description: "remove a node that is unreachable this long; 0: never",
    schema: duration(0, 30 * 24 * 3_600_000),
    fallback: 0,
  },
  ...BACKUP_SETTINGS,
  ...RESTORE_SETTINGS,
  ...STANDBY_SETTINGS,
  ...ACROSS_SETTINGS,
  ...VERIFY_SETTINGS,
  ...AUDIT_SETTINGS,
  logLevel: {
    path: "log.level",
    variable: "KVS_LOG_LEVEL",
    flag: "--log-level <level>",
    description: "error, warn, info, debug or trace",
    schema: choice("error", "warn", "info", "debug", "trace"),
    fallback: "info",
  },
  logFormat: {
    path: "log.format",
    variable: "KVS_LOG_FORMAT",
    flag: "--log-format <format>",
    description: "json, text or auto",
    manual: "#logs",
    schema: choice("auto", "json", "text"),
    fallback: "auto",
  },
  logDir: {
    path: "log.dir",
    variable: "KVS_LOG_DIR",
    flag: "--log-dir <folder>",
    description: "also write the log here, in five rotating files of 16 MB",
    schema: place(0),
    fallback: "",
  },
  slowQuery: {
    path: "log.slow_query",
    variable: "KVS_LOG_SLOW_QUERY",
    flag: "--log-slow-query <time>",
    description: "log slower queries with their plans; 0: never",
    schema: duration(0, 86_400_000),
    fallback: 100,
  },
};
