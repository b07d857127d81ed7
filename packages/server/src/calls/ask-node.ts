import { type DocumentValue, decodeUtf8 } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol/internal";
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
