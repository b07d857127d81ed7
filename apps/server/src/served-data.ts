import { readFile } from "node:fs/promises";
import { connectWith } from "@kvs/client/internal";
import { type CompressionMethod, type Environment, isKvsError, sleep } from "@kvs/env";
import {
  CLUSTER_VERSION,
  type Invitation,
  type JoinRequest,
  badArgument,
  protocolError,
} from "@kvs/protocol/internal";
import {
  type ClusterOptions,
  type JoinOptions,
  type NetworkTls,
  type ReplicatedNodeOptions,
  type StartBackup,
  addressOf,
  amongNodes,
  isLocationName,
  parseClusterNodes,
} from "@kvs/server/internal";
import { findMembers } from "./find-members.ts";
import { encryptionOf } from "./settings/key-settings.ts";
import type { SettingFiles } from "./settings/setting-files.ts";
import { SETTINGS, type ServerConfig } from "./settings/settings.ts";
import { createHash } from "node:crypto";

/** Length of a tick of Raft: times of elections and heartbeats are rounded to it. */
const TICK_MS = 10;
/** Leases last while no clock runs faster than another by more than one part in ten. Quartz is off by one in 10,000. */
const DRIFT_BOUND = 0.1;
/** Of the cluster's log, this part stays when it is cut: who lags by less needs no image. */
const KEPT_SHARE = 0.1;
/** How long a node with the cluster's secret tries to join, and its pause between two attempts. */
const PATIENCE_MS = 60_000;
const JOIN_PAUSE_MS = 1000;

/** What the server has loaded from the files that its settings name. */
interface Loaded {
  readonly files: SettingFiles;
  readonly tls?: NetworkTls | undefined;
  readonly backup?: StartBackup | undefined;
}

/** How to open the data that a server serves: its part of a cluster's, which may be a cluster of one. */
export async function nodeOptionsOf(
  environment: Environment,
  config: ServerConfig,
  { files, tls, backup }: Loaded,
): Promise<ReplicatedNodeOptions> {
  const sharedToken = await followSharedToken(config, files);
  return {
    cluster: clusterOf(config),
    join: await joinOf(environment, config, tls, sharedToken),
    ...(await locationOf(config, files)),
    tls,
    backup: config.backupTo === "off" ? "off" : backup,
    compression: compressionOf(config),
    store: {
      path: config.dataDir,
      memoryBytes: config.memory,
      segmentBytes: config.walSegmentSize,
      checkpointIntervalMs: config.checkpointInterval,
      historyMs: config.history,
      historyBytes: config.historySize === 0 ? "auto" : config.historySize,
      compression: { values: config.compressValues, log: config.compressLog },
      ...encryptionOf(config),
      mayBlock: false, // others are to be answered, and heard, while the disk hangs
    },
    membership: {
      replicationFactor: config.replicationFactor,
      minimumNodes: config.minimumNodes,
      maxClusterSize: config.mode === "single" ? 1 : config.maxClusterSize,
      removeAfterMs: config.removeAfter,
      sharedToken,
    },
    timing: timingOf(config),
    raft: {
      snapshotEntries: config.logEntries,
      keptEntries: Math.floor(config.logEntries * KEPT_SHARE),
    },
    // Nothing of it can be trusted any more: the process ends, and the next start recovers.
    onFailure: (error) => {
      environment.clock.defer(() => {
        throw error;
      });
    },
  };
}

/** The method for the network; `undefined` for none. */
export function compressionOf({ networkCompression }: ServerConfig): CompressionMethod | undefined {
  return networkCompression === "none" ? undefined : networkCompression;
}

/**
 * The file of the zone is followed, because Kubernetes may fill it only after the start of a pod on a new machine.
 *
 * @throws {KvsError} `BAD_OPTION` if there is such a file, and it cannot be read or names no zone.
 */
async function locationOf(
  config: ServerConfig,
  files: SettingFiles,
): Promise<Pick<ReplicatedNodeOptions, "location" | "currentZone">> {
  const { region = "", zone = "", zoneFile = "", preferredRegion = "" } = config;
  const location = { region, zone, preferredRegion };
  if (zoneFile === "") return { location };
  const setting = SETTINGS.zoneFile.path;
  const text = await readFile(zoneFile, "utf8").catch(({ code }: NodeJS.ErrnoException) => {
    if (code === "ENOENT") return "";
    throw badArgument(setting, `${setting}: cannot read ${zoneFile} (${code})`);
  });
  const parse = (content: string): string => {
    const name = content.trim();
    if (name === "" || isLocationName(name)) return name;
    const rule = '1 to 64 letters, digits, "_", "-" and "."';
    throw badArgument(setting, `${setting}: ${zoneFile} must contain a zone name of ${rule}`);
  };
  return { location, currentZone: files.follow("zoneFile", { text, parse, mayComeLater: true }) };
}

/** Without a list the server is alone; data that belong to a cluster know better. */
function clusterOf({ clusterNodes, nodeName, nodeId, host, port }: ServerConfig): ClusterOptions {
  if (clusterNodes === "") {
    const isRenamed = nodeId !== SETTINGS.nodeId.fallback;
    return { nodeName: nodeId, isRenamed, nodes: [{ name: nodeId, host, port }] };
  }
  return parseClusterNodes(clusterNodes, nodeName === "" ? undefined : nodeName);
}

/**
 * A new node needs the members that it is to join. One that has joined knows them: names that do not resolve any
 * more, as those of pods that are gone, must not keep it from its start.
 */
async function joinOf(
  environment: Environment,
  config: ServerConfig,
  tls: NetworkTls | undefined,
  sharedToken: (() => string) | undefined,
): Promise<JoinOptions | undefined> {
  const { join } = config;
  if (join === "") return undefined;
  let seeds: readonly string[] = [];
  try {
    seeds = await findMembers(join);
  } catch (error) {
    if (!isKvsError(error, "NET_UNREACHABLE")) throw error;
    environment.trace.event(
      "warn",
      "server.members",
      "could not find any member of the cluster to join",
      { join },
    );
  }
  return {
    seeds,
    ask: async (attempt, newestFormat) => {
      tls?.checkNode(config.nodeId); // before the token is used up
      const ask = async (): Promise<Invitation> => {
        const members = await findMembers(join);
        const asking = { ...config, joinToken: config.joinToken || (sharedToken?.() ?? "") };
        return askToJoin(amongNodes(environment, tls), asking, members, { attempt, newestFormat });
      };
      return config.joinSecretFile ? patiently(environment, ask) : ask();
    },
  };
}

/** An orchestrator may start a node before its cluster answers, and waits longer after each exit. */
async function patiently<T>({ clock, trace }: Environment, ask: () => Promise<T>): Promise<T> {
  const endMs = clock.monotonicMs() + PATIENCE_MS;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      // For two election timeouts, the leader takes the lost predecessor of this name for alive.
      const mayPass =
        error.retryable || error.outcome === "unknown" || error.code === "NODE_EXISTS";
      if (!mayPass || clock.monotonicMs() >= endMs) throw error;
      trace.event("warn", "server.members", "could not join the cluster yet; retrying", {
        code: error.code,
      });
    }
    await sleep(clock, JOIN_PAUSE_MS);
  }
}

function timingOf(config: ServerConfig): NonNullable<ReplicatedNodeOptions["timing"]> {
  const electionTicksMin = Math.round(config.electionTimeout / TICK_MS);
  return {
    electionTicksMin,
    electionTicksMax: 2 * electionTicksMin,
    heartbeatTicks: Math.floor(config.heartbeatInterval / TICK_MS),
    ...(config.leaseReads && { lease: { tickMs: TICK_MS, driftBound: DRIFT_BOUND } }),
  };
}

/** How long a joining node waits for a leader to admit it. */
const JOIN_TIMEOUT_MS = 30_000;

/**
 * Asks the members of a cluster to admit this node.
 *
 * @param identity The node keeps its attempt, so that a retry gets the same answer.
 * @throws {KvsError} `CONNECTION_FAILED`, and as `Cluster.joinCluster`.
 */
async function askToJoin(
  environment: Environment,
  config: ServerConfig,
  seeds: readonly string[],
  identity: Pick<JoinRequest, "attempt" | "newestFormat">,
): Promise<Invitation> {
  const { joinToken: token, host, port, nodeId, nodeAddress } = config;
  if (token === "") {
    const message = "a new node needs a join token; create one with kvsctl cluster add";
    throw protocolError("BAD_JOIN_TOKEN", `${message}, and pass it with --join-token TOKEN`);
  }
  if (port === 0 && nodeAddress === "") {
    throw protocolError(
      "BAD_OPTION",
      "a joining node needs a fixed port; set --port to a value other than 0",
    );
  }
  const address = nodeAddress === "" ? addressOf(host, port) : nodeAddress;
  await using database = await connectWith(environment, `kvs://${seeds.join()}/default`, {
    timeoutMs: JOIN_TIMEOUT_MS,
    name: "kvs-server",
  });
  const request = { ...identity, token, name: nodeId, address, version: CLUSTER_VERSION };
  return database.cluster().joinCluster(request);
}

/** The join secret never expires, so it must be too long to guess: this many hexadecimal digits are 128 bits. */
const SECRET_CHARACTERS_MIN = 32;

/**
 * Gives the join token that the cluster's shared secret stands for now; `undefined` without a secret.
 *
 * @throws {KvsError} `BAD_OPTION` if the file cannot be read, or is too short.
 */
async function followSharedToken(
  { joinSecretFile: path = "" }: ServerConfig,
  files: SettingFiles,
): Promise<(() => string) | undefined> {
  if (path === "") return undefined;
  const setting = SETTINGS.joinSecretFile.path;
  const text = await readFile(path, "utf8").catch(({ code }: NodeJS.ErrnoException) => {
    throw badArgument(setting, `${setting}: cannot read ${path} (${code})`);
  });
  return files.follow("joinSecretFile", { text, parse: (content) => tokenOf(content, path) });
}

function tokenOf(content: string, path: string): string {
  const setting = SETTINGS.joinSecretFile.path;
  const secret = content.trim();
  if (secret.length < SECRET_CHARACTERS_MIN) {
    const message = `${path} must contain at least ${SECRET_CHARACTERS_MIN} characters; generate a secret with: openssl rand -hex 32`;
    throw badArgument(setting, `${setting}: ${message}`);
  }
  return createHash("sha256").update(secret).digest("hex");
}
