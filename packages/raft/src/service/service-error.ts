import { type ErrorDetails, KvsError, describeValue, isKvsError } from "@kvs/env/internal";

import { type NodeId } from "../core/ids.ts";

/**
 * The error codes of a replicated service.
 *
 * - `RAFT_TIMEOUT` (retryable): a call had no effect within its `timeoutMs`. The message names the unreachable nodes.
 * - `RAFT_REFUSED`: the state machine's `apply` refused the command by throwing a `refusal`.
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
  | "RAFT_REFUSED"
  | "RAFT_RESULT_LOST"
  | "RAFT_MACHINE_FAILED"
  | "RAFT_ID_IN_USE"
  | "RAFT_REMOVED"
  | "RAFT_OTHER_HISTORY"
  | "RAFT_OTHER_GROUP";

type ServiceError = KvsError<RaftServiceErrorCode>;

const OUTLINE_FIELDS_MAX = 8;
const REJOIN = "start it with an empty folder, a new id and the option `join`";

/**
 * Makes the error that `apply` throws to refuse a command, before it has changed anything. `submit`
 * rejects with this error, and all nodes go on. Like a result, a refusal must depend only on the
 * state and the command.
 *
 * @example
 * ```ts
 * if (stock < count) throw refusal(`only ${stock} in stock`, { stock });
 * ```
 */
export function refusal(message: string, details: ErrorDetails = {}): KvsError<"RAFT_REFUSED"> {
  return new KvsError("RAFT_REFUSED", message, { outcome: "none", details });
}

export function isRefusal(error: unknown): error is KvsError {
  return isKvsError(error, "RAFT_REFUSED");
}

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

/** Where a command is in the log: the index of its entry, and its position in that entry, from 0. */
export type CommandPlace = { readonly index: number; readonly position: number };

/** The message is logged, so it leaves out the command's values. The hidden `command` has them. */
export function applyFailed(command: unknown, place: CommandPlace, cause: unknown): ServiceError {
  const message =
    `machine.apply() failed: ${messageOf(cause)}; the command was ${outlineOf(command)}, ` +
    `at position ${place.position} of log entry ${place.index}`;
  const options = { outcome: "unknown", details: place, cause } as const;
  const error = new KvsError("RAFT_MACHINE_FAILED", message, options);
  return Object.defineProperty(error, "command", { value: command });
}

/** Shows an object's `type` and the names of its first fields. */
function outlineOf(command: unknown): string {
  if (typeof command === "string") return "a string";
  const kind = describeValue(command);
  if (kind !== "an object") return kind;
  const fields = Object.entries(command as object)
    .slice(0, OUTLINE_FIELDS_MAX)
    .map(
      ([name, value]) => `${name.slice(0, 40)}: ${name === "type" ? describeValue(value) : "…"}`,
    );
  return `{ ${fields.join(", ")} }`;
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
