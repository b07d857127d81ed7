import { join } from "node:path";
import { type ClusterNode, ReplicatedNode, Server } from "@kvs/server";
import { onTestFinished } from "vitest";
import { environmentAt } from "./environment-at.ts";

/**
 * Starts the nodes of a cluster's fixture on free ports, until the current test ends.
 *
 * @param path The folder that has a data directory for each node.
 */
export function openCluster(
  path: string,
  manifest: { readonly createdMs: number; readonly nodes: readonly ClusterNode[] },
): Promise<ReplicatedNode[]> {
  const { nodes } = manifest;
  const ports = new Map<number, number>();
  const environment = environmentAt(manifest, ports);
  return Promise.all(
    nodes.map(async ({ name: nodeName, port }) => {
      const store = { path: join(path, nodeName) };
      const node = await ReplicatedNode.open(environment, { cluster: { nodeName, nodes }, store });
      const parts = { databases: node, clusterControl: node, peers: node, nodeId: nodeName };
      const server = await Server.start(environment, { ...parts, port: 0 });
      onTestFinished(() => server.close().then(() => node.close()));
      ports.set(port, server.port);
      return node;
    }),
  );
}
