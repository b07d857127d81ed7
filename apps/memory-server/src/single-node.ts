/** A cluster of one, for a server with a folder or with users. */
import { type Environment, hashesOf, isKvsError } from "@kvs/env/internal";
import { scramVerifier } from "@kvs/protocol/internal";
import { ReplicatedNode } from "@kvs/server";
import { type User } from "./settings.ts";

/** The defaults would fill 64 MiB for each log at the first start. */
const NODE_STORE = { memoryBytes: 32 << 20, segmentBytes: 1 << 20, checkpointLogBytes: 8 << 20 };
/** The least that drivers accept. The passwords of tests are no secrets. */
const SCRAM_ITERATIONS = 4096;

export function openNode(
  environment: Environment,
  folder: string | undefined,
): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, {
    cluster: { nodeName: "node-1", nodes: [{ name: "node-1", host: "127.0.0.1", port: 5000 }] },
    store: { path: folder ?? "data", ...NODE_STORE },
    onFailure: (error) =>
      environment.clock.defer(() => {
        throw error;
      }),
  });
}

export async function addUser(
  environment: Environment,
  node: ReplicatedNode,
  user: User,
): Promise<void> {
  const { name, password, roles: grant } = user;
  const hashes = hashesOf(environment);
  const verifier = await scramVerifier(hashes, environment.random, password, SCRAM_ITERATIONS);
  try {
    await node.accounts.change({ action: "createUser", name, grant, verifier }, {});
  } catch (error) {
    if (!isKvsError(error, "ACCOUNT_EXISTS")) throw error;
    // The folder may be from a release that had weaker roles for those of MongoDB.
    await node.accounts.change({ action: "changeUser", name, grant }, {});
  }
}
