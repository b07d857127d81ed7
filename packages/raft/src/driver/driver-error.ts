import { KvsError } from "@kvs/env";

import { type LogIndex, type NodeId } from "../core/ids.ts";

/**
 * The error codes of a running replica, in addition to those of `RaftCore`.
 *
 * - `RAFT_DROPPED` (retryable): a new leader overwrote the proposal; propose it again. If `outcome` is `unknown`, the start
 *   of the batch may be committed, so check that first.
 * - `RAFT_UNDECIDED`: the proposal may or may not be committed; check whether it took effect before you retry.
 * - `RAFT_READ_ABORTED` (retryable): the leader changed before it confirmed the read; retry the read.
 * - `RAFT_CHANGE_FAILED` (retryable): a new leader undid the membership change; check the members, and retry.
 * - `RAFT_TRANSFER_FAILED` (retryable): the target did not become the leader; retry.
 * - `RAFT_STOPPED`: the replica was closed, or its disk or state machine failed; open it again.
 * - `RAFT_STATE_MISSING`: the log is truncated, and the state machine's own data or the snapshot is missing; restore it,
 *   or rejoin the node with an empty folder and a new id.
 * - `RAFT_BROKEN`: a bug violated an invariant, and this replica stopped. Report it with its `cause`. If it recurs,
 *   rejoin the node under a new id.
 */
export type RaftDriverErrorCode =
  | "RAFT_DROPPED"
  | "RAFT_UNDECIDED"
  | "RAFT_READ_ABORTED"
  | "RAFT_CHANGE_FAILED"
  | "RAFT_TRANSFER_FAILED"
  | "RAFT_STOPPED"
  | "RAFT_STATE_MISSING"
  | "RAFT_BROKEN";

type DriverError = KvsError<RaftDriverErrorCode>;

export function dropped(index: LogIndex, isPartial: boolean): DriverError {
  const message = isPartial
    ? `a new leader overwrote the batch, starting at entry ${index}; check what was committed before you retry`
    : `a new leader overwrote entry ${index}; retry the proposal`;
  const outcome = isPartial ? "unknown" : "none";
  return new KvsError("RAFT_DROPPED", message, { outcome, retryable: true, details: { index } });
}

export function undecided(index: LogIndex, why: string): DriverError {
  const message =
    `${why} before it was known whether entry ${index} was committed; ` +
    "check whether it took effect before you retry";
  return new KvsError("RAFT_UNDECIDED", message, { outcome: "unknown", details: { index } });
}

export function readAborted(): DriverError {
  const message = "the leader changed before it confirmed the read; retry the read";
  return new KvsError("RAFT_READ_ABORTED", message, { outcome: "none", retryable: true });
}

export function changeFailed(index: LogIndex): DriverError {
  const message = `a new leader undid the membership change at entry ${index}; retry the change`;
  const options = { outcome: "none", retryable: true, details: { index } } as const;
  return new KvsError("RAFT_CHANGE_FAILED", message, options);
}

export function transferFailed(to: NodeId): DriverError {
  const message = `node ${to} did not become the leader; retry the transfer`;
  const options = { outcome: "none", retryable: true, details: { to } } as const;
  return new KvsError("RAFT_TRANSFER_FAILED", message, options);
}

/** What a bug becomes, so that it stops one replica instead of the process. */
export function broken(cause: unknown): DriverError {
  const what = cause instanceof Error ? cause.message : String(cause);
  const message = `the replica stopped because of an internal error (${what}); please report this bug`;
  return new KvsError("RAFT_BROKEN", message, { outcome: "unknown", cause });
}

export function stateMissing(baseIndex: LogIndex, what: string): DriverError {
  const message =
    `the log no longer has the entries up to ${baseIndex}, and ${what}; ` +
    "restore the missing files, or rejoin this node with an empty folder and a new id";
  return new KvsError("RAFT_STATE_MISSING", message, { outcome: "none", details: { baseIndex } });
}

/** The error that stopped a replica, in parentheses; empty if it was closed. */
export function describeFailure(failure: unknown): string {
  return failure instanceof Error ? ` (${failure.message})` : "";
}

export function stopped(cause?: unknown): DriverError {
  const message = `the replica is stopped${describeFailure(cause)}; open it again`;
  const options = { outcome: "none" } as const;
  return new KvsError(
    "RAFT_STOPPED",
    message,
    cause === undefined ? options : { ...options, cause },
  );
}
