import { KvsError } from "@kvs/env";

import { type LogIndex, NOBODY, type NodeId } from "./ids.ts";

/**
 * Codes of the core. None of them leaves a trace in the log: the outcome is always `none`.
 *
 * - `RAFT_NOT_LEADER` (retryable): this node is not the leader; `details.leader` names the leader, if known.
 * - `RAFT_OVERLOADED` (retryable): too many proposals or reads are waiting; retry later.
 * - `RAFT_TRANSFERRING` (retryable): leadership is being transferred; retry on the new leader.
 * - `RAFT_CHANGE_PENDING` (retryable): another membership change is in progress, or the leader is too new; retry.
 * - `RAFT_INVALID_CHANGE`: the requested membership is invalid; correct the operations.
 * - `RAFT_LEARNER_BEHIND` (retryable): the node is too far behind to become a voter; let it catch up.
 * - `RAFT_VOTERS_SILENT` (retryable): the requested membership would lack a reachable majority; start or remove the
 *   silent nodes.
 * - `RAFT_INVALID_TRANSFER`: the target already leads, or is not a voter with data; choose another node.
 * - `RAFT_BATCH_TOO_LARGE`: a proposal is empty or larger than the limit; split it.
 * - `RAFT_INVALID_OPTIONS`: the settings of a node contradict each other or its log.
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
  const hint = leader === NOBODY ? "no leader is known; wait and retry" : `ask node ${leader}`;
  return refusal("RAFT_NOT_LEADER", `this node does not lead; ${hint}`, {
    retryable: true,
    details: leader === NOBODY ? {} : { leader },
  });
}

export function overloaded(bytes: number, max: number): KvsError<RaftErrorCode> {
  const message = `${bytes} bytes wait to be committed, ${max} are allowed; retry when some are`;
  return refusal("RAFT_OVERLOADED", message, { retryable: true, details: { bytes, max } });
}

export function tooManyReads(count: number): KvsError<RaftErrorCode> {
  const message = `${count} reads wait to be confirmed; retry when some are`;
  return refusal("RAFT_OVERLOADED", message, { retryable: true, details: { count } });
}

export function transferring(to: NodeId): KvsError<RaftErrorCode> {
  const message = `leadership is passing to node ${to}; ask it`;
  return refusal("RAFT_TRANSFERRING", message, { retryable: true, details: { to } });
}

export function changePending(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_CHANGE_PENDING", `${why}; retry later`, { retryable: true });
}

export function invalidChange(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_INVALID_CHANGE", `${why}; correct the change`, {});
}

export function learnerBehind(node: NodeId, match: LogIndex): KvsError<RaftErrorCode> {
  const message = `node ${node} lacks entries after ${match}; add it as a learner first`;
  return refusal("RAFT_LEARNER_BEHIND", message, { retryable: true, details: { node, match } });
}

export function votersSilent(node: NodeId): KvsError<RaftErrorCode> {
  const message = `without node ${node}, which does not answer, the voters to be have no majority; start it, or remove it too`;
  return refusal("RAFT_VOTERS_SILENT", message, { retryable: true, details: { node } });
}

export function invalidTransfer(to: NodeId, why: string): KvsError<RaftErrorCode> {
  const message = `leadership cannot pass to node ${to}: ${why}`;
  return refusal("RAFT_INVALID_TRANSFER", message, { details: { to } });
}

export function batchTooLarge(bytes: number, max: number): KvsError<RaftErrorCode> {
  const message = `a proposal has 1 to ${max} bytes, not ${bytes}; split it`;
  return refusal("RAFT_BATCH_TOO_LARGE", message, { details: { bytes, max } });
}

export function invalidOptions(why: string): KvsError<RaftErrorCode> {
  return refusal("RAFT_INVALID_OPTIONS", `${why}; correct the settings`, {});
}

/** The replica cannot go on: Raft rules this out as long as disks keep what they have confirmed. */
export function logDiffers(index: LogIndex, what: string): KvsError<RaftErrorCode> {
  const message = `${what} (entry ${index}): a disk was lost, or replaced by an older copy; let this node join again under a new id, with an empty disk`;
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
