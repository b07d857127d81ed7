import { type DocumentValue, decodeUtf8 } from "@kvs/codec";
import { type Environment, isKvsError } from "@kvs/env";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol";
import { type NodeId } from "@kvs/raft";
import { NODE_CALLS } from "./node-calls.ts";
import { isAnswerOf, send } from "./send.ts";

/**
 * What the node at an address knows of its cluster; `undefined` if none answers there, or one with another's certificate.
 *
 * @param timeoutMs Replaces the usual timeout of the call.
 */
export async function askNode(
  environment: Environment,
  address: string,
  query = "",
  timeoutMs?: number,
): Promise<ClusterStatus | undefined> {
  const usual = NODE_CALLS.status;
  const call = timeoutMs === undefined ? usual : { ...usual, timeoutMs: () => timeoutMs };
  try {
    const response = await send(environment, call, address, { message: query });
    const { status, body } = response;
    if (status !== 200 || body === undefined) return undefined;
    const answer = parseClusterStatus(JSON.parse(decodeUtf8(body)) as DocumentValue);
    return isAnswerOf(answer.nodeName, response) ? answer : undefined;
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
