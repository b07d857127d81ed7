import { type DocumentValue, decodeUtf8 } from "@kvs/codec";
import { type Environment, isKvsError } from "@kvs/env";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol";
import { type NodeId } from "@kvs/raft";
import { nodeNameOf } from "../tls/node-identity.ts";

/** A healthy node answers well within this time. */
const TIMEOUT_MS = 1000;
/** Enough for the status of the largest cluster. */
const BODY_MAX_BYTES: number = 256 << 10;

/** What the node at an address knows of its cluster; `undefined` if none answers there, or one with another's certificate. */
export async function askNode(
  { network }: Environment,
  address: string,
  query = "",
): Promise<ClusterStatus | undefined> {
  try {
    const options = { timeoutMs: TIMEOUT_MS, maxBodyBytes: BODY_MAX_BYTES };
    const url = `http://${address}/cluster${query && `?${query}`}`;
    const { status, body, identity } = await network.request(url, options);
    if (status !== 200 || body === undefined) return undefined;
    const answer = parseClusterStatus(JSON.parse(decodeUtf8(body)) as DocumentValue);
    return identity === undefined || nodeNameOf(identity) === answer.nodeName ? answer : undefined;
  } catch (error) {
    if (isKvsError(error) || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** The id of the node that answered. Older releases give only a name, which a lost node and its successor may share. */
export function idOf({ nodeId, nodeName, members }: ClusterStatus): NodeId | undefined {
  if (nodeId !== undefined) return nodeId;
  const named = members.filter(({ name }) => name === nodeName);
  return named.length === 1 ? named[0]!.id : undefined;
}
