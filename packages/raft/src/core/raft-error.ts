import { KvsError } from "@kvs/env";

import { type LogIndex, NOBODY, type NodeId } from "./ids.ts";

/**
 * The error codes of `RaftCore`. A call that fails with one of them appends nothing to the log, so
 * the outcome is always `none`.
 *
 * - `RAFT_NOT_LEADER` (retryable): this node is not the leader; `details.leader` names the leader, if known.
 * - `RAFT_OVERLOADED` (retryable): too many proposals or reads are waiting; retry later.
 * - `RAFT_TRANSFERRING` (retryable): leadership is being transferred; retry on the new leader.
 * - `RAFT_CHANGE_PENDING` (retryable): another membership change is in progress, or a new leader
 *   has not yet committed an entry; retry.
 * - `RAFT_INVALID_CHANGE`: the requested membership is invalid; correct the operations.
 * - `RAFT_LEARNER_BEHIND` (retryable): the node is too far behind to become a voter; let it catch up.
 * - `RAFT_VOTERS_SILENT` (retryable): the requested membership would lack a reachable majority; start or remove the
 *   unreachable nodes.
 * - `RAFT_INVALID_TRANSFER`: the target is already the leader, is a witness, or is not a voter;
 *   choose another node.
 * - `RAFT_BATCH_TOO_LARGE`: a proposal is empty or larger than the limit; split it.
 * - `RAFT_INVALID_OPTIONS`: a node's settings conflict with each other, or with its stored log.
 * - `RAFT_LOG_DIFFERS`: this replica's committed or acknowledged entries differ from the leader's, because a disk was
 *   lost or rolled back; rejoin it with an empty disk and a new id.
 */
export type RaftErrorCode =
  | "RAFT_NOT_LEADER"
  | "RAFT_OVERLOADED"
  | "RAFT_TRANSFERRING"
  | "RAFT_CHANGE_PENDING"
  | "RAFT_INVALID_CHANGE"
  | "RAFT_LEARNER_BEHIND"
  | "RAFT_VOTERS_SILENT"
  | "RAFT_INVALID_TRANSFER"
  | "RAFT_BATCH_TOO_LARGE"
  | "RAFT_INVALID_OPTIONS"
  | "RAFT_LOG_DIFFERS";

export function notLeader(leader: NodeId): KvsError<RaftErrorCode> {
  const hint =
    leader === NOBODY ? "no leader is known; wait and retry" : `send the request to node ${leader}`;
  return refusal("RAFT_NOT_LEADER", `this node is not the leader; ${hint}`, {
    retryable: true,
    details: leader === NOBODY ? {} : { leader },
  });
}

export function overloaded(bytes: number, max: number): KvsError<RaftErrorCode> {
  const message = `too much data is waiting to be committed (${bytes} bytes, and the limit is ${max}); retry later`;
  return refusal("RAFT_OVERLOADED", message, { retryable: true, details: { bytes, max } });
}

export function tooManyReads(count: number): KvsError<RaftErrorCode> {
  const message = `too many reads (${count}) are waiting to be confirmed; retry later`;
  return refusal("RAFT_OVERLOADED", message, { retryable: true, details: { count } });
}

export function transferring(to: NodeId): KvsError<RaftErrorCode> {
  const message = `leadership is being transferred to node ${to}; retry on that node`;
  return refusal("RAFT_TRANSFERRING", message, { retryable: true, details: { to } });
}

export function changePending(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_CHANGE_PENDING", `${why}; retry later`, { retryable: true });
}

export function invalidChange(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_INVALID_CHANGE", `invalid membership change: ${why}`, {});
}

export function learnerBehind(node: NodeId, match: LogIndex): KvsError<RaftErrorCode> {
  const message =
    `node ${node} is missing the log entries after ${match}; ` +
    "add it as a learner first, and let it catch up";
  return refusal("RAFT_LEARNER_BEHIND", message, { retryable: true, details: { node, match } });
}

export function votersSilent(node: NodeId): KvsError<RaftErrorCode> {
  const message =
    `node ${node} is unreachable, and without it the new voters would have no majority; ` +
    "start that node, or remove it too";
  return refusal("RAFT_VOTERS_SILENT", message, { retryable: true, details: { node } });
}

export function invalidTransfer(to: NodeId, why: string): KvsError<RaftErrorCode> {
  const message = `cannot transfer leadership to node ${to}: ${why}`;
  return refusal("RAFT_INVALID_TRANSFER", message, { details: { to } });
}

export function batchTooLarge(bytes: number, max: number): KvsError<RaftErrorCode> {
  const message = `a proposal must have 1 to ${max} bytes, but got ${bytes}${bytes > max ? "; split it" : ""}`;
  return refusal("RAFT_BATCH_TOO_LARGE", message, { details: { bytes, max } });
}

export function invalidOptions(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_INVALID_OPTIONS", why, {});
}

/** The replica cannot go on: Raft rules this out as long as disks keep what they have confirmed. */
export function logDiffers(index: LogIndex, what: string): KvsError<RaftErrorCode> {
  const message =
    `${what} (entry ${index}): a disk was lost, or replaced by an older copy; ` +
    "rejoin this node with an empty disk and a new id";
  return refusal("RAFT_LOG_DIFFERS", message, { details: { index } });
}

interface RefusalOptions {
  readonly retryable?: boolean;
  readonly details?: Readonly<Record<string, number>>;
}

function refusal(
  code: RaftErrorCode,
  message: string,
  options: RefusalOptions,
): KvsError<RaftErrorCode> {
  return new KvsError(code, message, { outcome: "none", ...options });
}
