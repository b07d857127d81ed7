/**
 * Refuses to start or join among nodes that could misread what this node writes.
 *
 * Every node writes the baseline format without asking the others. A release before 0.3.0 would
 * misread such data. A cluster of 0.3.0 that has not reached the baseline is refused too: one of its
 * members may return with an older release, and nodes of 0.3.0 would send it data and elect it.
 *
 * 1. `refuseOlderMembers` stops a node before it changes its directory, so that the directory can
 *    still go back to its release.
 * 2. Raft's transport refuses an older member that was down during that start, and `PeerGate` sends it no data.
 * 3. At a join, the leader checks the new node's format, and the new node checks the cluster's.
 */
import { BASELINE_FORMAT } from "@kvs/codec/internal";
import { type Environment, type KvsError, describeOlderNodes } from "@kvs/env/internal";
import { type ClusterStatus, protocolError } from "@kvs/protocol/internal";
import { askNode } from "../../calls/ask-node.ts";
import { type ClusterOptions, addressOf } from "../cluster-options.ts";
import { type NodeFile } from "./node-file.ts";

/** How long a member may take to reveal its release. It is generous, because the member may be overloaded. */
const RELEASE_TIMEOUT_MS = 5000;

export interface StartingNode {
  readonly file: NodeFile;
  readonly cluster: ClusterOptions;
  /** The addresses of members, if the node was started to join them. */
  readonly seeds: readonly string[] | undefined;
}

/**
 * Asks the other members for their releases. Call it before anything in the data directory changes.
 *
 * A member whose directory already has the baseline does not ask. It has no way back to protect, and
 * one forgotten node must not keep the rest of an upgraded cluster from restarting.
 *
 * @throws {KvsError} `CLUSTER_VERSION` if a member runs a release before 0.3.0, or runs 0.3.0 below the baseline.
 */
export async function refuseOlderMembers(
  environment: Environment,
  node: StartingNode,
): Promise<void> {
  const statuses =
    node.file.identity === undefined
      ? await askAsNewNode(environment, node)
      : await askAsMember(environment, node);
  const names = statuses.filter(isOfOlderMember).map(({ nodeName }) => nodeName);
  if (names.length > 0) throw olderReleaseError([...new Set(names)].toSorted());
  // This member has not confirmed the baseline, so no cluster of the previous release can have reached it.
  const isRolling = statuses.some(({ dataFormat }) => dataFormat === undefined);
  if (node.file.identity !== undefined && isRolling) checkClusterFormat(node.file.format);
}

/**
 * Checks the format of a running cluster in which this node is about to take part.
 *
 * @throws {KvsError} `CLUSTER_VERSION` if it is below the baseline.
 */
export function checkClusterFormat(format: number): void {
  if (format >= BASELINE_FORMAT) return;
  const message =
    `the cluster must have data format ${BASELINE_FORMAT} before it gets a node of this version, but has format ${format}; ` +
    "either run 0.3.0 on this node and all others, including standbys and read replicas, until the leader logs the new format, " +
    "or stop all nodes and start them on the new version";
  throw protocolError("CLUSTER_VERSION", message, { details: { format } });
}

/** Returns the statuses of the other members of a node that has a data directory. */
async function askAsMember(
  environment: Environment,
  { file, cluster, seeds = [] }: StartingNode,
): Promise<ClusterStatus[]> {
  if (file.format >= BASELINE_FORMAT) return [];
  const { clusterId, nodeId } = file.identity!;
  const stored = file.members.filter(({ id }) => id !== nodeId).map(({ address }) => address);
  const addresses = [...stored, ...otherFounders(cluster), ...seeds];
  const statuses = await askAll(environment, addresses, RELEASE_TIMEOUT_MS);
  return statuses.filter((status) => status.clusterId === clusterId);
}

/** Returns the statuses of the other founders, or of the seeds and the voters that the seeds list. */
async function askAsNewNode(
  environment: Environment,
  { cluster, seeds }: StartingNode,
): Promise<ClusterStatus[]> {
  if (seeds === undefined) return askAll(environment, otherFounders(cluster));
  const ofSeeds = await askAll(environment, seeds);
  const voters = ofSeeds
    .flatMap(({ members }) => members)
    .filter(({ role, address }) => role === "voter" && address !== "" && !seeds.includes(address))
    .map(({ address }) => address);
  return [...ofSeeds, ...(await askAll(environment, voters))];
}

function otherFounders({ nodeName, nodes }: ClusterOptions): string[] {
  const others = nodes.length > 1 ? nodes.filter(({ name }) => name !== nodeName) : [];
  return others.map(({ host, port }) => addressOf(host, port));
}

async function askAll(
  environment: Environment,
  addresses: readonly string[],
  timeoutMs?: number,
): Promise<ClusterStatus[]> {
  const statuses = await Promise.all(
    [...new Set(addresses)].map((address) => askNode(environment, address, "", timeoutMs)),
  );
  return statuses.filter((status) => status !== undefined);
}

/** Whether a status comes from a Raft member of a release before 0.3.0. Only members report `release`. */
function isOfOlderMember(status: ClusterStatus): boolean {
  const { clusterId, nodeName, members, isStandby, release } = status;
  const isMember = clusterId !== 0 && members.some(({ name }) => name === nodeName);
  return isMember && isStandby !== true && release === undefined;
}

/**
 * Checks the newest format that a joining member or read replica knows.
 *
 * @param format The format of the cluster's data.
 * @throws {KvsError} `CLUSTER_VERSION` if the node could not read the cluster's data.
 */
export function checkJoiningRelease(name: string, newestFormat: number, format: number): void {
  if (newestFormat >= format) return;
  if (newestFormat < BASELINE_FORMAT) throw olderReleaseError([name]);
  const message =
    `${name} runs a version of KVS that is too old for the cluster's data; ` +
    "upgrade it to the version of the other nodes";
  throw protocolError("CLUSTER_VERSION", message, { details: { format, newestFormat } });
}

function olderReleaseError(names: readonly string[]): KvsError {
  const nodes = names.join(", ");
  return protocolError("CLUSTER_VERSION", describeOlderNodes(nodes), { details: { nodes } });
}
