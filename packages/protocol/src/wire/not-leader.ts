import type { KvsError } from "@kvs/env";
import { type ProtocolErrorCode, protocolError } from "../base/protocol-error.ts";

/** The node that a redirect points to. */
export interface LeaderHint {
  readonly name: string;
  /** Host and port. */
  readonly address: string;
}

/**
 * The error of a request that only the leader executes, on another node.
 *
 * @param leader The leader as this node knows it; `undefined` while it knows none.
 */
export function notLeader(leader: LeaderHint | undefined): KvsError<ProtocolErrorCode> {
  if (leader === undefined) {
    const message = "the cluster currently has no leader; retry after a leader is elected";
    return protocolError("NOT_LEADER", message);
  }
  const { name, address } = leader;
  const message = `this node is not the leader; send the request to ${name} at ${address}`;
  return protocolError("NOT_LEADER", message, { details: { leader: address, leaderName: name } });
}

/** The leader's address in a `NOT_LEADER`; `undefined` if it has none, or for another error. */
export function leaderAddressOf(error: KvsError): string | undefined {
  const { leader } = error.details;
  return error.code === "NOT_LEADER" && typeof leader === "string" ? leader : undefined;
}
