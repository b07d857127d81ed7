import { type ObjectStore } from "@kvs/archive";
import { type Environment } from "@kvs/env";
import { NodeSource, ReplicatedNode, Server, SiteNode } from "@kvs/server/internal";
import { clusterBackup } from "@kvs/server/backup";
import { ALONE, SMALL_FILES } from "./make-data.ts";

/** The administrator of both sites. */
export const SITE_LOGIN = { user: "root", password: "correct horse" } as const;

export interface SiteOptions {
  /** The data directory. */
  readonly path: string;
  readonly port: number;
  /** The port of the primary, if this site is its standby. */
  readonly primaryPort?: number;
  readonly backupTarget?: ObjectStore;
}

/** Starts a site of one node, and its server, in the role that its data directory names. */
export function startSite(environment: Environment, options: SiteOptions): Promise<SiteNode> {
  const { path, port, primaryPort, backupTarget: target } = options;
  const address = `127.0.0.1:${primaryPort}`;
  const primary = {
    name: `kvs://${address}`,
    sources: () => [new NodeSource(environment, { address, login: SITE_LOGIN })],
  };
  return SiteNode.start(environment, {
    node: {
      cluster: { nodeName: "node-1", nodes: ALONE },
      store: { path, ...SMALL_FILES },
      backup: target && clusterBackup({ target }),
    },
    standbyOf: primaryPort === undefined ? undefined : primary,
    async serve(node) {
      const peers = node instanceof ReplicatedNode && { peers: node };
      const parts = { databases: node, clusterControl: node, nodeId: "node-1", ...peers };
      const server = await Server.start(environment, { ...parts, port });
      node.listensAt(`127.0.0.1:${port}`);
      return server;
    },
  });
}

/** The node of a site that is a primary. */
export function primaryOf({ node }: SiteNode): ReplicatedNode {
  if (node instanceof ReplicatedNode) return node;
  throw new Error("the site is not a primary");
}

/** Whether the backup of a primary has all its commits. */
export function isArchived(site: SiteNode): boolean {
  const node = primaryOf(site);
  const status = node.backupStatus();
  return status?.state === "ok" && status.archivedVersion === node.store.publishedTs;
}

/** Whether a standby follows its primary, and has all its commits. */
export function isFollowing(standby: SiteNode, primary: SiteNode): boolean {
  const status = standby.node?.site?.status();
  return status?.state === "following" && status.version === primaryOf(primary).store.publishedTs;
}
