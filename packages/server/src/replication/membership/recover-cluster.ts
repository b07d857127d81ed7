import { type Environment } from "@kvs/env";
import { type NodeRecord } from "@kvs/protocol";
import { writeSoleVoter } from "@kvs/raft/internal";
import { WalLogStore } from "@kvs/raft/wal";
import { type StoreOptions, noteRollback } from "@kvs/txn/internal";
import { serverError } from "../../base/server-error.ts";
import { DATA_GROUP, logKeys } from "../data-log.ts";
import { drawClusterId } from "./identify.ts";
import { NodeFile } from "./node-file.ts";
import { StoreCondition } from "../store-condition.ts";

export interface ClusterRecoveryOptions extends Pick<StoreOptions, "path" | "encryption"> {
  /** Reports what the node has, and changes nothing. */
  readonly isDryRun: boolean;
}

/** What a stopped node has, and what becomes of it. */
export interface ClusterRecovery {
  readonly nodeName: string;
  /** The other members of the old cluster. They cannot join the new one with their data. */
  readonly others: readonly NodeRecord[];
  /** The index and term of the last entry in the node's log. Later entries that only other nodes had are lost. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Entries up to here are known to be committed. Later ones may never have been acknowledged. */
  readonly commitIndex: number;
  /** A node of a standby has no log. It becomes a standby of one node, which can be promoted alone. */
  readonly isStandby?: true;
}

/**
 * Makes a stopped node the only member of a new cluster, with its whole log. Use it when a majority is permanently
 * lost; entries that only the other nodes had are lost with them. After a crash the call can be repeated.
 *
 * The node gets a new cluster id because the others may be alive behind a broken network. After a forced change of members,
 * both halves would continue as the same cluster. Entries whose outcome was unknown become committed.
 *
 * @throws {KvsError} `SERVER_OTHER_NODE` unless the directory belongs to a node that holds data; `SERVER_DAMAGED_NODE`
 *   if it is quarantined, or entries of its log are damaged; as `WalLogStore.open`.
 */
export async function recoverCluster(
  environment: Environment,
  options: ClusterRecoveryOptions,
): Promise<ClusterRecovery> {
  const { path, isDryRun } = options;
  const file = await NodeFile.find(environment, path);
  if (file?.identity === undefined || file.identity.isWitness) throw noData(path);
  if ((await StoreCondition.open(environment, file)).isQuarantined) throw quarantined(path);
  const { nodeId } = file.identity;
  const members = membersOf(file, nodeId);
  if (file.site?.standby !== undefined) {
    if (!isDryRun) await file.secede(drawClusterId(environment));
    return { ...members, lastIndex: 0, lastTerm: 0, commitIndex: 0, isStandby: true };
  }
  const log = await WalLogStore.open(environment, {
    path: file.logPath,
    ...(await logKeys(environment, file, options)),
  });
  try {
    const groupLog = await log.group(DATA_GROUP);
    const { hardState, base, runs, lastIndex, damaged } = groupLog.image();
    if (damaged.length > 0) throw damagedLog(path);
    const found: ClusterRecovery = {
      ...members,
      lastIndex,
      lastTerm: runs.at(-1)?.term ?? base.term,
      commitIndex: hardState.commitIndex,
    };
    if (isDryRun) return found;
    await noteRollback(environment, file.statePath);
    // The cluster id changes before the log, so that messages of the old members are ignored from now on.
    await file.secede(drawClusterId(environment));
    await writeSoleVoter(groupLog, nodeId);
    return found;
  } finally {
    await log.close();
  }
}

function membersOf(
  { members }: NodeFile,
  nodeId: number,
): Pick<ClusterRecovery, "nodeName" | "others"> {
  return {
    nodeName: members.find(({ id }) => id === nodeId)?.name ?? `node ${nodeId}`,
    others: members.filter(({ id }) => id !== nodeId),
  };
}

function noData(path: string): Error {
  const message = `cannot recover a cluster from ${path}: it is not the directory of a node that holds data`;
  return serverError("SERVER_OTHER_NODE", message, { details: { path } });
}

function quarantined(path: string): Error {
  const message =
    `the node in ${path} is quarantined, so its data may be wrong; ` +
    "recover from another node, or restore a backup. To use this data anyway, delete " +
    'the file "quarantine" from that directory, and run the command again';
  return serverError("SERVER_DAMAGED_NODE", message, { details: { path } });
}

function damagedLog(path: string): Error {
  const message =
    `the log in ${path} is damaged, and only other nodes have the missing entries; ` +
    "recover from another node";
  return serverError("SERVER_DAMAGED_NODE", message, { details: { path } });
}
