import { type Environment, assert, isKvsError, within } from "@kvs/env/internal";
import { type ClusterStatus, type NodeRecord } from "@kvs/protocol";
import { removeStandaloneNote } from "@kvs/query/engine/internal";
import { makeDirectory, removeTree, storePaths } from "@kvs/txn/internal";
import { addressOf } from "../replication/cluster-options.ts";
import { founder, knownNode } from "../replication/membership/identify.ts";
import { NodeFile } from "../replication/membership/node-file.ts";
import { SessionFile } from "../replication/sessions/session-table.ts";
import { type OtherSite, OtherSiteClient, type OtherState } from "../standby/other-site.ts";
import { PrimarySite } from "../standby/primary-site.ts";
import { type RoleDependencies, type SiteRole } from "../standby/site-role.ts";
import { StandbySite, secretOf } from "../standby/standby-site.ts";
import { writeTimelinesFile } from "../timelines/timelines-file.ts";
import { FIRST_EPOCH, asStandby } from "../timelines/site-record.ts";
import { amongNodes } from "../tls/node-network.ts";
import { FollowerNode } from "./follower-node.ts";
import { ReplicatedNode, type ReplicatedNodeOptions } from "./replicated-node.ts";

/** How long a primary waits at its start for the other site, which may have been promoted meanwhile. */
const FIRST_LOOK_MS = 1500;

/** A node in one role. Give it to `Server.start` as `databases` and `clusterControl`, and a `ReplicatedNode` also as `peers`. */
export type RoleNode = ReplicatedNode | FollowerNode;

export interface SiteNodeOptions {
  /** A standby uses its store, its list of nodes and its TLS. The rest is for the time when the node is part of a primary. */
  readonly node: Omit<ReplicatedNodeOptions, "site">;
  /** The other site. With it, an empty directory becomes a standby, unless the node is to join a cluster. */
  readonly standbyOf?: OtherSite | undefined;
  /** Starts serving the node. It is called again after each change of role, when the earlier result has closed. */
  readonly serve: (node: RoleNode) => Promise<{ close(): Promise<void> }>;
}

interface OpenRole {
  readonly node: RoleNode;
  readonly site: SiteRole;
}

/**
 * Opens a node in the role that its data directory names, primary or standby, and reopens it whenever that role changes.
 * If it cannot reopen, it calls the node's `onFailure`. promotion.ts tells how roles change.
 *
 * @example
 * ```ts
 * const site = await SiteNode.start(environment, {
 *   node: { cluster, store },
 *   standbyOf,
 *   serve: (node) => Server.start(environment, { databases: node, clusterControl: node }),
 * });
 * ```
 */
export class SiteNode implements AsyncDisposable {
  readonly #environment: Environment;
  readonly #options: SiteNodeOptions;
  #open: (OpenRole & { readonly server: { close(): Promise<void> } }) | undefined;
  /** Opening, reopening and closing follow each other. */
  #step: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;

  private constructor(environment: Environment, options: SiteNodeOptions) {
    this.#environment = environment;
    this.#options = options;
  }

  /** @throws {KvsError} as `ReplicatedNode.open` and `FollowerNode.open`; what `serve` throws. Nothing is left open. */
  static async start(environment: Environment, options: SiteNodeOptions): Promise<SiteNode> {
    const site = new SiteNode(environment, options);
    await (site.#step = site.#openRole(true));
    return site;
  }

  /** `undefined` between two roles, and after `close`. */
  get node(): RoleNode | undefined {
    return this.#open?.node;
  }

  /** Hands leadership over, and closes the server and the node. A second call waits for the first. */
  close(): Promise<void> {
    this.#closing ??= this.#step.then(() => this.#closeRole(true));
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #openRole(isFirst: boolean): Promise<void> {
    assert(this.#open === undefined, "a directory is open in one role at a time");
    const environment = this.#environment;
    const { node: options, standbyOf: otherSite, serve } = this.#options;
    const { tls } = options;
    const reopen = (): void => this.#reopen();
    const deps = { environment: amongNodes(environment, tls), tls, otherSite, reopen };
    const file = await prepareDirectory(environment, this.#options);
    assert(file?.nextRole === undefined, "a node takes its saved role before it opens");
    let role: OpenRole;
    if (file?.site?.standby !== undefined)
      role = await openStandby(environment, options, deps, file);
    else {
      const other = isFirst && otherSite ? await firstLook(environment, otherSite) : undefined;
      // The members that it once joined may be gone, and the cluster has another id since.
      const own = file?.site === undefined ? options : { ...options, join: undefined };
      role = await openPrimary(environment, own, deps, other);
    }
    try {
      this.#open = { ...role, server: await serve(role.node) };
    } catch (error) {
      await role.site.close();
      await role.node.close().catch(() => undefined);
      throw error;
    }
  }

  /** @param isLeaving Whether the other nodes go on in this role, so that one of them should lead. */
  async #closeRole(isLeaving: boolean): Promise<void> {
    if (this.#open === undefined) return;
    const { node, site, server } = this.#open;
    this.#open = undefined;
    await site.close();
    if (isLeaving) await node.handOver();
    else node.feed.close(); // the server would wait for the open steps of followers
    try {
      await server.close();
    } finally {
      await node.close();
    }
  }

  #reopen(): void {
    const change = async (): Promise<void> => {
      if (this.#open === undefined || this.#closing !== undefined) return;
      try {
        await this.#closeRole(false);
        await this.#openRole(false);
      } catch (error) {
        const { onFailure } = this.#options.node;
        const message =
          "this node failed to reopen in its new role; it will take that role at its next start";
        this.#environment.trace.event("error", "server.standby", message, { error: String(error) });
        if (onFailure === undefined) throw error;
        onFailure(error);
      }
    };
    this.#step = this.#step.then(change, () => undefined);
  }
}

/** Makes an empty directory a standby, and lets a node take the role that it has saved. */
async function prepareDirectory(
  environment: Environment,
  { node: { store, cluster, join }, standbyOf }: SiteNodeOptions,
): Promise<NodeFile | undefined> {
  const { disk } = environment;
  const { path } = store;
  const found = await NodeFile.find(environment, path);
  const isEmpty = async (): Promise<boolean> =>
    (await NodeFile.find(environment, path)) === undefined &&
    (await disk.stat(storePaths(path).pages)) === undefined;
  const isNewStandby = standbyOf !== undefined && join === undefined && (await isEmpty());
  if (!isNewStandby && found?.nextRole === undefined) return found;
  const statePath = found?.statePath ?? path;
  await makeDirectory(environment, statePath);
  const lock = await disk.lock(storePaths(statePath).lock);
  try {
    const file = await NodeFile.open(environment, path);
    if (isNewStandby && (await isEmpty())) {
      const { identity, members } = founder(environment, cluster);
      const { clusterId, nodeId } = identity;
      await file.setNextRole({ clusterId, nodeId, members, site: asStandby(FIRST_EPOCH) });
    }
    if (file.nextRole !== undefined) await takeNextRole(environment, file, path);
    return file;
  } finally {
    await lock.release();
  }
}

/** Every step can be repeated, and the last one ends the change. */
async function takeNextRole(environment: Environment, file: NodeFile, path: string): Promise<void> {
  const { disk } = environment;
  assert(file.nextRole !== undefined, "the Raft log is removed only for a role that is saved");
  const { clusterId, site, dropsStore } = file.nextRole;
  await removeStandaloneNote(environment, path);
  for (const each of [file.logPath, file.snapshotPath]) await removeTree(disk, each);
  await new SessionFile(environment, path).remove();
  await disk.syncDirectory(path);
  if (dropsStore === true) await removeTree(disk, file.pathOf(file.nextStateName()));
  else if (site.promotion !== undefined) {
    const { history } = site.promotion;
    await writeTimelinesFile(environment, file.statePath, { history, clusterId });
  }
  await file.takeNextRole();
}

async function firstLook(
  environment: Environment,
  otherSite: OtherSite,
): Promise<OtherState | undefined> {
  const other = new OtherSiteClient(otherSite);
  try {
    return await within(environment.clock, FIRST_LOOK_MS, other.state(environment));
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  } finally {
    await other.close();
  }
}

async function openPrimary(
  environment: Environment,
  options: SiteNodeOptions["node"],
  deps: RoleDependencies,
  other: OtherState | undefined,
): Promise<OpenRole> {
  let site: PrimarySite | undefined;
  const node = await ReplicatedNode.open(environment, {
    ...options,
    site: {
      start: (parts) => (site = new PrimarySite({ ...parts, ...deps }, other)),
      otherHistory: other?.history,
    },
  });
  return { node, site: site! };
}

async function openStandby(
  environment: Environment,
  { store, cluster, tls, onFailure }: SiteNodeOptions["node"],
  deps: RoleDependencies,
  file: NodeFile,
): Promise<OpenRole> {
  const { identity, members: stored } = knownNode(file, cluster, store.path);
  const listed = cluster.nodes.length > 1 ? cluster.nodes : [];
  const members = stored.map((member) => {
    const found = listed.find(({ name }) => name === member.name);
    return found === undefined ? member : { ...member, address: addressOf(found.host, found.port) };
  });
  const { name } = members.find(({ id }) => id === identity.nodeId)!;
  if (members.length > 1) tls?.checkNode(name);
  const peerNames = members.map((member) => member.name).filter((each) => each !== name);
  const node = await FollowerNode.open(environment, {
    store,
    file,
    name,
    sources: [],
    isPaused: file.site!.standby!.accepted !== undefined,
    verifiedAs: {
      type: "standby",
      site: { id: identity.clusterId, names: members.map((member) => member.name).toSorted() },
      sources: deps.otherSite?.sources() ?? [],
    },
    status: (own) => standbyStatus(own, file, members),
    admitsFollower: (peer, secret) =>
      peerNames.includes(peer) && (secret === undefined || secret === secretOf(file)),
    ...(onFailure && { onFailure }),
  });
  const site = new StandbySite({
    ...deps,
    file,
    follower: node.follower,
    members,
    wrongNode: () => node.verifier!.wrongStandbyNode(),
  });
  node.site = site;
  return { node, site };
}

/** Clients learn the standby's other nodes, and that none of them leads. */
function standbyStatus(
  own: ClusterStatus,
  file: NodeFile,
  members: readonly NodeRecord[],
): ClusterStatus {
  const { clusterId, nodeId } = file.identity!;
  const [self] = own.members;
  const known = members.length === 1 ? [{ ...self!, id: nodeId }] : members;
  return {
    ...own,
    clusterId,
    nodeId,
    isStandby: true,
    members: known.map(({ id, name, address }) => ({ ...self!, id, name, address })),
  };
}
