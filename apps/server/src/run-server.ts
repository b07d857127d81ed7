import { statSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import {
  AssertionFailure,
  type Environment,
  type KvsError,
  MemoryDisk,
  isKvsError,
  noTrace,
  scheduleUpkeep,
  withoutCode,
} from "@kvs/env/internal";
import { openEngine } from "@kvs/query/internal";
import {
  type CheckStatus,
  type MetricFamily,
  type NodeSource,
  type AuditOptions,
  type JwtOptions,
  ReadReplica,
  ReplicatedNode,
  type ResourceUsage,
  type RoleNode,
  Server,
  SiteNode,
  addressOf,
  warmUp,
  type ReplicatedNodeOptions,
} from "@kvs/server/internal";
import { auditOptionsOf } from "./settings/audit-settings.ts";
import { isEverywhere } from "./settings/contradictions.ts";
import { RecentLog, describeProgram } from "./diagnostics.ts";
import { withEngineSettings } from "./settings/engine-settings.ts";
import { consoleFilesOf, httpGatewayOf } from "./settings/http-settings.ts";
import { limitOptions } from "./settings/limit-settings.ts";
import { loadAcrossPeers } from "./load-across-peers.ts";
import { loadBackup, warnOfMissingTarget } from "./load-backup.ts";
import { type LoadedSite, loadOtherSite } from "./load-other-site.ts";
import { jwtOptionsOf, loginOptionsOf } from "./settings/login-settings.ts";
import { loadGateway } from "./settings/mongodb-settings.ts";
import { splitMemory } from "./request-memory.ts";
import { restoreAtStart } from "./restore-at-start.ts";
import { compressionOf, nodeOptionsOf } from "./served-data.ts";
import { SettingFiles } from "./settings/setting-files.ts";
import { itemsOf } from "./settings/setting-schemas.ts";
import type { ServerConfig } from "./settings/settings.ts";
import { counter, readSystemMetrics } from "./system-metrics.ts";
import { type ServedTls, followFiles, openTls } from "./settings/tls-settings.ts";
import { protocolError } from "@kvs/protocol/internal";
import { findMembers } from "./find-members.ts";

/** Free space below which health warns, and fails: 5 % and 1 % of the disk. */
const SPACE_WARN_SHARE = 0.05;
const SPACE_FAIL_SHARE = 0.01;
/** Resident memory beyond the page cache at which health warns: code, requests, answers. */
const MEMORY_WARN_BYTES: number = 384 << 20;

/** Since version 12, macOS listens on this port of all its addresses. */
const AIRPLAY_PORT = 5000;

/** A client that has waited for the start has connected by then, and needs the processor more than a warm-up. */
const WARM_UP_DELAY_MS = 50;
/** Longer ones gain little. */
const WARM_UP_MS = 200;
/** Of the store in memory that it writes into. */
const SCRATCH_BYTES: number = 4 << 20;

/** A server that accepts requests. */
export interface RunningServer {
  readonly port: number;
  /** Of the gateway for MongoDB's drivers, if it is on. */
  readonly mongodbPort?: number | undefined;
  /** What a client needed when the server started: nothing, an account, or `kvsctl setup` to create the first account. */
  readonly login?: "none" | "account" | "setup";
  /** Reads the files of TLS and those with secrets now. They are also read when they change. */
  reload?(): Promise<void>;
  /** All that `GET /metrics` answers, as plain data. The server's counters start anew when a standby changes its role. */
  collectMetrics(): Promise<MetricFamily[]>;
  /**
   * Finishes what is under way, makes a checkpoint, closes files. A second call waits for the first.
   *
   * @throws {KvsError} `ARCHIVE_INCOMPLETE`, after all is closed, if the continuous backup lacks commits.
   */
  close(): Promise<void>;
}

/**
 * Opens the data and serves it.
 *
 * @param version Of the program, which the console shows.
 * @param beforeServing Called before a port opens. Clients may be answered from then on, and little of the start is left.
 * @throws {KvsError} `DISK_LOCKED`, `NET_ADDRESS_IN_USE`, `SERVER_INSECURE`, and all that tells of
 *   damaged data, or of data of another version. Nothing is left open.
 */
export async function runServer(
  world: Environment,
  given: ServerConfig,
  version?: string,
  beforeServing?: () => void,
): Promise<RunningServer> {
  const slowQueries = { count: 0 };
  const trace = RecentLog.of(world.trace);
  const environment = { ...withEngineSettings({ ...world, trace }, given), trace, slowQueries };
  const config = { ...given, memory: splitMemory(given).cacheBytes };
  const backup = await loadBackup(config);
  const secure = await openTls(environment, config);
  const slowQueryMs = config.slowQuery === 0 ? undefined : config.slowQuery;
  const files = new SettingFiles(trace, config);
  let otherSite: LoadedSite | undefined;
  let acrossPeers: readonly NodeSource[] = [];
  const closeTargets = (): void => {
    files.close();
    for (const peer of acrossPeers) void peer.close();
    backup?.close();
    otherSite?.close?.();
  };
  try {
    await restoreAtStart(environment, config);
    otherSite = await loadOtherSite(environment, config, secure?.tls, files);
    acrossPeers = await loadAcrossPeers(environment, files, secure?.tls);
    const secrets: Secrets = {
      secure,
      jwt: await jwtOptionsOf(config, files),
      audit: await auditOptionsOf(config, files),
    };
    let served: ServedNode | undefined;
    const serve = async (node: RoleNode | ReadReplica): Promise<Server> => {
      beforeServing?.();
      // A port that the system has chosen stays the same in each role.
      const ports = served && {
        port: served.server.port,
        mongodbPort: served.mongodbPort ?? ("off" as const),
      };
      served = await serveNode(environment, { ...config, ...ports, version }, secrets, node);
      if (!config.backupTo && node instanceof ReplicatedNode)
        warnOfMissingTarget(environment, node);
      return served.server;
    };
    const ofData = { ...environment, slowQueryMs, onSlowQuery: () => void slowQueries.count++ };
    const node = await nodeOptionsOf(environment, config, {
      files,
      tls: secure?.tls,
      backup: backup?.start,
    });
    const site = await (config.readReplica === true
      ? startReadReplica(ofData, config, node, serve)
      : SiteNode.start(ofData, { node: { ...node, acrossPeers }, standbyOf: otherSite, serve }));
    const { server, mongodbPort, login } = served!;
    if (secure !== undefined) followFiles(secure);
    let closing: Promise<void> | undefined;
    const isIdle = (): boolean => closing === undefined && served!.server.connectionCount === 0;
    scheduleUpkeep(environment.clock, WARM_UP_DELAY_MS, () => {
      if (isIdle()) void compileCode(environment, isIdle);
    });
    return {
      port: server.port,
      mongodbPort,
      login,
      reload: async () => void (await Promise.all([secure?.files.reload(), files.reload()])),
      collectMetrics: () => served!.server.collectMetrics(),
      close: () =>
        (closing ??= (backup?.watchStop(() => site.close()) ?? site.close()).finally(() => {
          secure?.files.close();
          closeTargets();
        })),
    };
  } catch (error) {
    closeTargets();
    throw error;
  }
}

/** What it keeps outlasts the engines and servers that come and go with a node's role. */
interface WatchedEnvironment extends Environment {
  readonly trace: RecentLog;
  readonly slowQueries: { readonly count: number };
}

/** What comes from files that are followed. It is read once, so that a promotion does not depend on what the files hold by then. */
interface Secrets {
  readonly secure: ServedTls | undefined;
  readonly jwt: JwtOptions | undefined;
  readonly audit: AuditOptions | undefined;
}

interface ServedNode {
  readonly server: Server;
  readonly mongodbPort: number | undefined;
  readonly login: NonNullable<RunningServer["login"]>;
}

/** Opens the ports for a node. Closing the server closes that of the gateway, too. */
async function serveNode(
  environment: WatchedEnvironment,
  config: ServerConfig & { readonly version: string | undefined },
  { secure, jwt, audit }: Secrets,
  node: RoleNode | ReadReplica,
): Promise<ServedNode> {
  const startGateway = await loadGateway(environment, config);
  const server = await Server.start(environment, {
    databases: node,
    clusterControl: node,
    ...(node instanceof ReplicatedNode && { peers: node }),
    host: config.host,
    port: config.port,
    insecure: config.insecure,
    tls: secure?.tls,
    compression: compressionOf(config),
    login: await loginOptionsOf(config, node.accounts.hasAccounts, jwt),
    allowedOrigins: itemsOf(config.allowedOrigins),
    httpGateway: httpGatewayOf(environment, config),
    consoleFiles: consoleFilesOf(config),
    nodeId: node.name,
    version: config.version,
    audit,
    verify: { intervalMs: config.verifyInterval, bytesPerSecond: config.verifyRate },
    ...limitOptions(config),
    resourceUsage,
    systemMetrics: async () => [
      counter("kvs_slow_queries_total", environment.slowQueries.count),
      ...(await readSystemMetrics(config.dataDir)),
    ],
    diagnostics: () => describeProgram(config, config.version, environment.trace),
    probes: {
      storage: () => (node.store.isPoisoned ? "fail" : "ok"),
      memory: () => memoryStatus(config),
      diskSpace: () => spaceStatus(config.dataDir),
    },
  });
  try {
    if (node instanceof ReplicatedNode) node.waitForMembers(() => server.needsLogin);
    if (!(node instanceof ReadReplica)) announceAddress(node, config, server.port);
    const mongodbPort = await startGateway?.(server.gatewayHost);
    return { server, mongodbPort, login: server.needsLogin ? loginOf(node, config) : "none" };
  } catch (error) {
    await server.close().catch(() => undefined);
    throw error;
  }
}

/** A node that copies the data of others may not have received their accounts yet. */
function loginOf(node: RoleNode | ReadReplica, config: ServerConfig): "account" | "setup" {
  const { firstAdmin, join, standbyOf } = config;
  return node.accounts.hasAccounts || firstAdmin || join || standbyOf ? "account" : "setup";
}

/** Tells the node where others reach it, unless the list of founders says so. */
function announceAddress(node: RoleNode, config: ServerConfig, port: number): void {
  const { nodeAddress, clusterNodes, host } = config;
  if (nodeAddress !== "") node.listensAt(nodeAddress);
  else if (clusterNodes === "" && !isEverywhere(host)) node.listensAt(addressOf(host, port));
}

/**
 * Does in memory what clients will ask for, until the first one comes: in a fresh process the first
 * batches of documents keep the event loop busy for 20 ms each, after this for 10.
 */
async function compileCode(environment: Environment, isIdle: () => boolean): Promise<void> {
  const inMemory = { ...environment, disk: new MemoryDisk(), trace: noTrace, tracer: undefined };
  const options = { path: "warm-up", memoryBytes: SCRATCH_BYTES, segmentBytes: SCRATCH_BYTES };
  const scratch = await openEngine(inMemory, options);
  try {
    await warmUp(inMemory, scratch.engine, WARM_UP_MS, isIdle);
  } catch (error) {
    // Clients may have come meanwhile, and taken the memory that it shares with them.
    if (error instanceof AssertionFailure) throw error;
    environment.trace.event("warn", "server", "the warm-up failed", { error: String(error) });
  }
  await scratch.close();
}

function resourceUsage(): ResourceUsage {
  const { user, system } = process.cpuUsage();
  return { processorMs: (user + system) / 1000, memoryBytes: process.memoryUsage.rss() };
}

function memoryStatus(config: ServerConfig): CheckStatus {
  return process.memoryUsage.rss() > config.memory + MEMORY_WARN_BYTES ? "warn" : "ok";
}

async function spaceStatus(path: string): Promise<CheckStatus> {
  const { bavail, blocks } = await statfs(path);
  const share = bavail / blocks;
  if (share < SPACE_FAIL_SHARE) return "fail";
  return share < SPACE_WARN_SHARE ? "warn" : "ok";
}

/** What a person is told when the server cannot start: what happened, and what to do. */
export function explainStart(
  error: unknown,
  config: ServerConfig,
  platform: string = process.platform,
): string {
  const listening = explainListening(error, config, platform);
  if (listening !== undefined) return listening;
  if (isKvsError(error, "DISK_LOCKED")) {
    const { owner } = error.details;
    const who = owner === undefined ? "another process" : `process ${owner}`;
    return `the data directory ${config.dataDir} is in use by ${who}; stop that process, or use another --data-dir`;
  }
  if (isKvsError(error, "DISK_READ_ONLY")) {
    return `the folder ${config.dataDir} is on a read-only file system; choose another --data-dir, or mount a volume there`;
  }
  if (isKvsError(error, "DISK_DENIED")) return explainDenied(error, config);
  if (isPathBlocked(error)) {
    return `cannot create the folder ${config.dataDir} because part of its path is a file; choose another --data-dir`;
  }
  if (isKvsError(error, "BAD_JOIN_TOKEN")) return explainToken(error, config);
  if (isKvsError(error)) return withoutCode(error);
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** Another database's folder is also refused with `DISK_EXISTS`, and that message has its own advice. */
function isPathBlocked(error: unknown): boolean {
  return (
    isKvsError(error, "DISK_NOT_FOUND", "DISK_EXISTS") && !("foreignDatabase" in error.details)
  );
}

function explainToken(error: KvsError, { joinSecretFile, joinToken }: ServerConfig): string {
  if (!joinSecretFile || joinToken !== "") return withoutCode(error);
  return `the secret in ${joinSecretFile} does not match the leader's; start all nodes with the same --join-secret-file`;
}

/** A volume that another user owns is the usual case in containers. */
function explainDenied({ details }: KvsError, { dataDir }: ServerConfig): string {
  const refused = String(details["path"] ?? dataDir);
  const user = process.geteuid?.();
  const owner = ownerOf(refused);
  const advice = "choose another --data-dir, or change its permissions";
  if (owner === undefined || user === undefined || owner.uid === user) {
    return `cannot write to ${refused}; ${advice}`;
  }
  const who = `user ${user} has no permission to write to ${refused}`;
  return (
    `${who}: ${owner.path} belongs to user ${owner.uid}; ` +
    `start the server as that user, or run: chown -R ${user} ${dataDir}`
  );
}

/** Who owns a path, or the folder above it that there is. */
function ownerOf(path: string): { readonly path: string; readonly uid: number } | undefined {
  for (let place = resolve(path); ; place = dirname(place)) {
    try {
      return { path: place, uid: statSync(place).uid };
    } catch {
      if (dirname(place) === place) return undefined;
    }
  }
}

/** Why the server cannot listen, if that is what the error says. */
function explainListening(
  error: unknown,
  config: ServerConfig,
  platform: string,
): string | undefined {
  if (isKvsError(error, "NET_ADDRESS_IN_USE", "NET_DENIED")) {
    const isGateway = String(error.details["target"]).endsWith(`:${config.mongodbPort}`);
    if (isGateway) return `${withoutCode(error)}; choose another --mongodb-port`;
  }
  if (isKvsError(error, "NET_ADDRESS_IN_USE")) {
    const other = config.port < 65_535 ? config.port + 1 : 5000;
    const advice =
      platform === "darwin" && config.port === AIRPLAY_PORT
        ? "on macOS that is usually AirPlay Receiver; turn it off in System Settings"
        : "stop the other program";
    return `port ${config.port} is in use; ${advice}, or choose another port: --port ${other}`;
  }
  if (isKvsError(error, "NET_DENIED")) {
    return `no permission to listen on port ${config.port}; choose a port above 1023, such as --port 5000`;
  }
  if (isKvsError(error, "NET_UNREACHABLE") && error.details["members"] === undefined) {
    return `${config.host} is not an address of this machine; choose another --host, such as 127.0.0.1`;
  }
  return undefined;
}

/**
 * Opens a read replica, and has it served.
 *
 * @param node What a member with the same settings would open with.
 * @returns What closes both. The replica leaves the lists of clients before its server stops answering.
 * @throws {KvsError} as `ReadReplica.open` and `serve`. Nothing is left open.
 */
async function startReadReplica(
  environment: Environment,
  { nodeId: name, nodeAddress, host, port, join, joinToken }: ServerConfig,
  { store, location, currentZone, tls, onFailure, membership }: ReplicatedNodeOptions,
  serve: (replica: ReadReplica) => Promise<Server>,
): Promise<{ close(): Promise<void> }> {
  if (port === 0 && nodeAddress === "") {
    throw protocolError(
      "BAD_OPTION",
      "a read replica needs a fixed port; set --port to a value other than 0",
    );
  }
  const address = nodeAddress === "" ? addressOf(host, port) : nodeAddress;
  const seeds = (): Promise<readonly string[]> => findMembers(join);
  const token = joinToken || membership?.sharedToken;
  const options = { name, address, seeds, token, location, currentZone, store, tls, onFailure };
  const replica = await ReadReplica.open(environment, options);
  const server = await serve(replica).catch(async (error: unknown) => {
    await replica.close().catch(() => undefined); // the first error is the one to report
    throw error;
  });
  return {
    close: async () => {
      await server.drain();
      await replica.handOver();
      await server.close().finally(() => replica.close());
    },
  };
}
