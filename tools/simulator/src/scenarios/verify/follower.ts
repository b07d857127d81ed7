import { type Environment } from "@kvs/env";
import {
  NodeSource,
  ReadReplica,
  type ReplicatedNodeOptions,
  type RoleNode,
  Server,
  SiteNode,
} from "@kvs/server/internal";

/** The name of the read replica or standby node, and of its host. */
export const FOLLOWER = "f1";
const PORT = 5000;
const ADDRESS = `${FOLLOWER}:${PORT}`;

interface FollowerOptions extends Required<Pick<ReplicatedNodeOptions, "store" | "onFailure">> {
  readonly seeds: readonly string[];
  /** A read replica has a token, and a standby has none. */
  readonly token: string | undefined;
}

/** Starts a copy that is no member of the cluster. */
export async function startFollower(
  environment: Environment,
  { seeds, token, ...common }: FollowerOptions,
): Promise<ReadReplica | RoleNode> {
  const place = { host: FOLLOWER, port: PORT, nodeId: FOLLOWER, insecure: true };
  const serve = (node: ReadReplica | RoleNode): Promise<Server> =>
    Server.start(environment, { databases: node, clusterControl: node, ...place });
  if (token !== undefined) {
    const replica = await ReadReplica.open(environment, {
      ...common,
      name: FOLLOWER,
      address: ADDRESS,
      seeds,
      token,
    });
    await serve(replica);
    return replica;
  }
  const nodes = [{ name: FOLLOWER, host: FOLLOWER, port: PORT }];
  const site = await SiteNode.start(environment, {
    node: { ...common, cluster: { nodeName: FOLLOWER, nodes } },
    standbyOf: {
      name: `kvs://${seeds.join()}`,
      sources: () => seeds.map((address) => new NodeSource(environment, { address })),
    },
    serve,
  });
  site.node!.listensAt(ADDRESS);
  return site.node!;
}
