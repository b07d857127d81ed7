import { FIRST_FORMAT, crc32, encodeUtf8, newestFormat } from "@kvs/codec/internal";
import { type Environment, assert, randomId } from "@kvs/env/internal";
import { type ClusterStatus, type Invitation, type NodeRecord } from "@kvs/protocol";
import { removeTree, storePaths } from "@kvs/txn/internal";
import { serverError } from "../../base/server-error.ts";
import { askNode } from "../../calls/ask-node.ts";
import { type ClusterNode, type ClusterOptions, addressOf } from "../cluster-options.ts";
import { refuseForgetful } from "./founding.ts";
import { startedAlone } from "./lost-disk-check.ts";
import { type NodeFile, type NodeIdentity } from "./node-file.ts";
import { checkClusterFormat } from "./older-releases.ts";
import { removeStore } from "../replica-state.ts";

/** How a node joins an existing cluster. */
export interface JoinOptions {
  /** Members, as host and port. */
  readonly seeds: readonly string[];
  /**
   * Asks the cluster to admit this node; requests with the same attempt come from the same node. The request must
   * include `newestFormat`, or the cluster assumes the first release.
   */
  readonly ask: (attempt: string, newestFormat: number) => Promise<Invitation>;
}

/** A node's identity, and the members that it knows. */
export interface Identified {
  readonly identity: NodeIdentity;
  readonly members: readonly NodeRecord[];
}

export interface IdentifyOptions {
  readonly file: NodeFile;
  readonly cluster: ClusterOptions;
  readonly join: JoinOptions | undefined;
  /** The data directory. */
  readonly path: string;
}

/**
 * Finds the identity of a data directory's node: the stored one, or else that of a joining node or a founder.
 *
 * @throws {KvsError} `SERVER_OTHER_NODE`, `SERVER_HAS_DATA`, `SERVER_LOST_DATA`; what `join.ask` throws.
 */
export async function identify(
  environment: Environment,
  { file, cluster, join, path }: IdentifyOptions,
): Promise<Identified> {
  refuseFollower(file, path);
  if (file.claimedBy !== undefined) throw startedAlone(path, file.claimedBy);
  if (join !== undefined && file.isFounding) await clear(environment, file, path);
  if (file.identity !== undefined) {
    const found = knownNode(file, cluster, path);
    if (join !== undefined) await refuseStranger(environment, found, { seeds: join.seeds, path });
    const { diskId, isFounding } = file;
    if (isFounding) await refuseForgetful(environment, { ...found, diskId }, path);
    return found;
  }
  if (join !== undefined) return invited(environment, { file, join, path });
  const found = founder(environment, cluster);
  await refuseForgetful(environment, { ...found, diskId: undefined }, path);
  return found;
}

/** @throws {KvsError} `SERVER_OTHER_NODE` if the data only follow a cluster, and must not be written. */
function refuseFollower(file: NodeFile, path: string): void {
  if (file.follower === undefined) return;
  const what =
    file.follower === "standby"
      ? "a standby; start kvs-server on that directory, and promote it with: kvsctl standby promote"
      : "a read replica; start it with --read-replica, or use an empty directory";
  const message = `the data in ${path} belongs to ${what}`;
  throw serverError("SERVER_OTHER_NODE", message, { details: { path } });
}

/**
 * Empties the directory of a founder whose cluster never began, so that the node can join another cluster. It holds no
 * data.
 */
async function clear(environment: Environment, file: NodeFile, path: string): Promise<void> {
  await removeTree(environment.disk, file.logPath);
  await removeStore(environment, path);
  await file.abortFounding();
}

/** The identity stored in a data directory. @throws {KvsError} `SERVER_OTHER_NODE` if the options name another node. */
export function knownNode(file: NodeFile, cluster: ClusterOptions, path: string): Identified {
  const { identity, members } = file;
  assert(identity !== undefined, "a node that is known has an identity");
  // Only a list of several nodes can contradict the stored identity.
  if (cluster.nodes.length > 1) refuseOther({ identity, members }, cluster, path);
  const isRenamed = cluster.isRenamed === true && members.length === 1;
  if (!isRenamed) return { identity, members };
  return { identity, members: members.map((own) => ({ ...own, name: cluster.nodeName })) };
}

/**
 * Derives a founder's identity from the list of nodes. All founders get the same list, so they derive the same ids. A
 * single node draws a random cluster id.
 */
export function founder(environment: Environment, { nodeName, nodes }: ClusterOptions): Identified {
  const members = nodes.toSorted(byName).map(({ name, host, port }, at): NodeRecord => ({
    id: at + 1,
    name,
    address: addressOf(host, port),
  }));
  const self = members.find(({ name }) => name === nodeName);
  assert(self !== undefined, "a node is one of its cluster");
  const isAlone = nodes.length === 1;
  const clusterId = isAlone ? drawClusterId(environment) : crcOf(nodes);
  return { identity: { clusterId, nodeId: self.id, isWitness: false }, members };
}

/** A number that no other cluster has. */
export function drawClusterId({ random }: Environment): number {
  // An id that is derived from a list of nodes is below 2^32, so a random id never equals one.
  return randomId(random);
}

/**
 * Joins a cluster, which assigns the node's identity. After a crash, a repeated call continues the same attempt.
 *
 * @throws {KvsError} `SERVER_HAS_DATA`: the directory already holds data; `CLUSTER_VERSION`; what `join.ask` throws.
 */
async function invited(
  { disk, hooks, trace }: Environment,
  {
    file,
    join,
    path,
  }: { readonly file: NodeFile; readonly join: JoinOptions; readonly path: string },
): Promise<Identified> {
  if ((await disk.stat(storePaths(path).pages)) !== undefined) throw hasData(path);
  const invitation = await join.ask(await file.joinAttempt(), newestFormat(hooks));
  const { clusterId, nodeId, isWitness, members, format = FIRST_FORMAT } = invitation;
  checkClusterFormat(format);
  await file.raiseFormat(format);
  const found = { identity: { clusterId, nodeId, isWitness }, members };
  await file.join(found.identity, members);
  trace.event("info", "server.members", "this node has joined the cluster", { id: nodeId });
  return found;
}

/**
 * Asks the members whether this node still belongs to their cluster. Those that do not answer are ignored.
 *
 * @throws {KvsError} `SERVER_OTHER_NODE`: the node was removed, or all that answer belong to another cluster.
 */
async function refuseStranger(
  environment: Environment,
  { identity }: Identified,
  options: { readonly seeds: readonly string[]; readonly path: string },
): Promise<void> {
  const { clusterId, nodeId: self } = identity;
  const reason = await whyStranger(environment, { clusterId, self }, options.seeds);
  if (reason === undefined) return;
  const { path } = options;
  const message = `the data in ${path} ${reason}; to join as a new node, use an empty directory and a new token`;
  throw serverError("SERVER_OTHER_NODE", message, { details: { path } });
}

/** Why a node is no member of the cluster that answers at these addresses; `undefined` if nothing says so. */
export async function whyStranger(
  environment: Environment,
  node: { readonly clusterId: number; readonly self: number },
  seeds: readonly string[],
): Promise<string | undefined> {
  const answers = await askAll(environment, seeds);
  const own = answers.filter(({ clusterId }) => clusterId === node.clusterId);
  if (answers.length > 0 && own.length === 0)
    return "belongs to a different cluster than the one being joined";
  const isOut = own.some(({ role, members, nextId }) => {
    // The node may have joined after the leader last read the member list.
    const isNewer = node.self >= nextId;
    return role === "leader" && !isNewer && members.every(({ id }) => id !== node.self);
  });
  return isOut ? "belongs to a node that was removed from the cluster" : undefined;
}

async function askAll(
  environment: Environment,
  addresses: readonly string[],
): Promise<ClusterStatus[]> {
  const asked = await Promise.all(addresses.map((address) => askNode(environment, address)));
  return asked.filter((status) => status !== undefined);
}

/** `SERVER_HAS_DATA`: a new node cannot start with existing data; use an empty directory. */
export function hasData(path: string): Error {
  const message =
    `${path} already holds data, which joining the cluster would overwrite; ` +
    "export the data, import it into the cluster, and start this node with an empty directory";
  return serverError("SERVER_HAS_DATA", message, { details: { path } });
}

/**
 * Refuses options that name another node or cluster than the data directory does. The list in the options may be older
 * than the membership. So it is accepted if the cluster id was derived from it, or the former id before a recovery, or
 * if it names only known members.
 */
function refuseOther(found: Identified, { nodeName, nodes }: ClusterOptions, path: string): void {
  const { identity, members } = found;
  const self = members.find(({ id }) => id === identity.nodeId);
  const isKnown = nodes.every(({ name }) => members.some((member) => member.name === name));
  const isListed = [identity.clusterId, identity.formerClusterId].includes(crcOf(nodes));
  const isSameCluster = isListed || isKnown;
  if (isSameCluster && self?.name === nodeName) return;
  const what = isSameCluster
    ? `belongs to node ${self?.name ?? identity.nodeId}, but this node was started as ${nodeName}`
    : "belongs to a cluster with a different node list; " +
      "change members with kvsctl cluster add and kvsctl cluster remove";
  const message =
    `the data in ${path} ${what}; start the node under its original name, ` +
    "which needs no node list, or use an empty directory";
  throw serverError("SERVER_OTHER_NODE", message, { details: { path } });
}

/** A checksum of the names, which all founders compute alike. */
function crcOf(nodes: readonly ClusterNode[]): number {
  const names = nodes.toSorted(byName).map(({ name }) => name);
  return crc32(encodeUtf8(names.join()));
}

function byName(a: ClusterNode, b: ClusterNode): number {
  return a.name < b.name ? -1 : 1;
}
