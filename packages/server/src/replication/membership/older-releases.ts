/**
 * Recognizes nodes of releases before 0.2.0, and refuses to start among them.
 *
 * Every node writes data format 24 or later without asking the others. An older node would misread
 * such data, and as a leader it would damage them: for example, it would ignore a unique index.
 * Three checks keep such a node out:
 *
 * 1. `refuseOlderMembers` stops a node before it changes its directory, so that the directory can
 *    still go back to its release.
 * 2. `PeerReleaseCheck` keeps Raft away from an older member that was down during that start.
 * 3. The leader refuses an older node that asks to join as a member or as a read replica.
 */
import { BASELINE_FORMAT } from "@kvs/codec/internal";
import { type Environment, type KvsError } from "@kvs/env";
import { type ClusterStatus, protocolError } from "@kvs/protocol/internal";
import { askNode } from "../../calls/ask-node.ts";
import { type ClusterOptions, addressOf } from "../cluster-options.ts";
import { type NodeFile } from "./node-file.ts";

/** How long a member may take to reveal its release. It is generous, because the member may be overloaded. */
export const RELEASE_TIMEOUT_MS = 5000;

export interface StartingNode {
  readonly file: NodeFile;
  readonly cluster: ClusterOptions;
  /** The addresses of members, if the node was started to join them. */
  readonly seeds: readonly string[] | undefined;
}

/**
 * Asks the other members for their releases. Call it before anything in the data directory changes.
 *
 * A member whose directory already has format 24 does not ask. It has no way back to protect, and
 * one forgotten node must not keep the rest of an upgraded cluster from restarting.
 *
 * @throws {KvsError} `CLUSTER_VERSION` if a member runs a release before 0.2.0, or may do so.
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
  refuseSilentMembers(node.file, statuses);
}

/**
 * A member that is down may still run an older release. Nodes of 0.2.0 would accept and elect it
 * when it returns, so the first node of a rolling upgrade must have seen every member. Without a
 * running node of 0.2.0, all nodes were stopped for the upgrade, and `PeerReleaseCheck` suffices.
 */
function refuseSilentMembers(file: NodeFile, statuses: readonly ClusterStatus[]): void {
  if (statuses.length === 0 || statuses.some(({ release }) => release !== undefined)) return;
  const isListed = (id: number): boolean =>
    statuses.some(({ members }) => members.some((member) => member.id === id));
  const silent = file.members.filter(
    ({ id }) =>
      id !== file.identity?.nodeId && isListed(id) && statuses.every(({ nodeId }) => nodeId !== id),
  );
  if (silent.length === 0) return;
  const nodes = silent.map(({ name }) => name).join(", ");
  const message =
    `${nodes} did not respond, but every member must be known to run 0.2.0 before the first one is upgraded; ` +
    "start or remove the unreachable nodes, and try again";
  throw protocolError("CLUSTER_VERSION", message, { details: { nodes } });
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

/**
 * Whether a status comes from a Raft member of a release before 0.2.0. Members report `timing` from
 * 0.2.0 on. Standby nodes, read replicas and servers without a cluster never report it.
 */
export function isOfOlderMember(status: ClusterStatus): boolean {
  const { clusterId, nodeName, members, isStandby, timing } = status;
  const isMember = clusterId !== 0 && members.some(({ name }) => name === nodeName);
  return isMember && isStandby !== true && timing === undefined;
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

/** `CLUSTER_VERSION`: the named nodes run a release before 0.2.0. */
export function olderReleaseError(names: readonly string[]): KvsError {
  const nodes = names.join(", ");
  const message =
    `the version of KVS on ${nodes} is older than 0.2.0, and cannot share a cluster with this version; ` +
    "either upgrade every node to 0.2.0 first, or stop all nodes and start them on the new version";
  return protocolError("CLUSTER_VERSION", message, { details: { nodes } });
}
