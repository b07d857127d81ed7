import { KvsError } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";

/**
 * The error codes of a replicated service.
 *
 * - `RAFT_TIMEOUT` (retryable): a call had no effect within its `timeoutMs`. The message names the unreachable nodes.
 * - `RAFT_RESULT_LOST`: the command was applied, but its result is not available on this node; do not submit it again.
 * - `RAFT_MACHINE_FAILED`: a method of the state machine threw `cause`, or returned something invalid, so the node
 *   stopped. Fix the cause and open the node again.
 * - `RAFT_ID_IN_USE`: the group already has a node with this id and a different data folder; join
 *   with an empty folder and a new id.
 * - `RAFT_REMOVED`: the node was removed from its group; join with an empty folder and a new id.
 * - `RAFT_OTHER_HISTORY`: a majority of the initial nodes lost their data and re-created the group,
 *   so two histories exist; keep only the nodes that share one of them, and see the guide on
 *   recovery.
 * - `RAFT_OTHER_GROUP`: the node at an address belongs to another group; check the options `members` and `join`.
 */
export type RaftServiceErrorCode =
  | "RAFT_TIMEOUT"
  | "RAFT_RESULT_LOST"
  | "RAFT_MACHINE_FAILED"
  | "RAFT_ID_IN_USE"
  | "RAFT_REMOVED"
  | "RAFT_OTHER_HISTORY"
  | "RAFT_OTHER_GROUP";

type ServiceError = KvsError<RaftServiceErrorCode>;

const REJOIN = "start it with an empty folder, a new id and the option `join`";

export function timedOut(what: string, timeoutMs: number, why: string): ServiceError {
  const message = `${what} timed out after ${timeoutMs} ms and had no effect: ${why}`;
  return new KvsError("RAFT_TIMEOUT", message, { outcome: "none", retryable: true });
}

/** @param event Completes "… before its outcome was known". */
export function outcomeUnknown(event: string, why: string, cause?: unknown): KvsError {
  const message = `${event} before its outcome was known, and may still take effect: ${why}`;
  return new KvsError("RAFT_UNDECIDED", message, {
    outcome: "unknown",
    ...(cause !== undefined && { cause }),
  });
}

export function resultLost(why: string): ServiceError {
  const message = `the command was applied, but ${why}`;
  return new KvsError("RAFT_RESULT_LOST", message, { outcome: "applied" });
}

export function machineFailed(method: string, cause: unknown): ServiceError {
  const message = `machine.${method}() failed: ${messageOf(cause)}`;
  return new KvsError("RAFT_MACHINE_FAILED", message, { outcome: "unknown", cause });
}

export function idInUse(node: NodeId): ServiceError {
  const message =
    `node ${node} is already in the group with a different folder, or a different copy of this folder; ` +
    `to replace the node, call removeMember(${node}) on another node, and then ${REJOIN}`;
  return new KvsError("RAFT_ID_IN_USE", message, { outcome: "none", details: { node } });
}

export function removed(node: NodeId): ServiceError {
  const message = `node ${node} was removed from the group; to add it again, ${REJOIN}`;
  return new KvsError("RAFT_REMOVED", message, { outcome: "none", details: { node } });
}

export function otherGroup(address: string): ServiceError {
  const message =
    `the node at ${address} belongs to another group; ` +
    "start all initial nodes with the same `members`, and any later nodes with the option `join`";
  return new KvsError("RAFT_OTHER_GROUP", message, { outcome: "none" });
}

export function otherHistory(address: string): ServiceError {
  const message =
    `the node at ${address} has a different history from this node, ` +
    "because the group was created again with empty folders; " +
    "to continue with the old data, stop all nodes, and call recoverService on a folder that has that data";
  return new KvsError("RAFT_OTHER_HISTORY", message, { outcome: "none" });
}

/** @param failure Why the node has stopped by itself. Absent if it was closed. */
export function nodeStopped(failure?: unknown): KvsError {
  if (failure === undefined)
    return new KvsError("RAFT_STOPPED", "close() was called on this node", { outcome: "none" });
  const message = `this node has stopped: ${messageOf(failure)}`;
  return new KvsError("RAFT_STOPPED", message, { outcome: "none", cause: failure });
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
