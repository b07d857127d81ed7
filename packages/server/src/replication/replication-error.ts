import { KvsError, isKvsError } from "@kvs/env";
import { type LeaderHint, notLeader, protocolError } from "@kvs/protocol/internal";
import { serverError } from "../base/server-error.ts";

/** Raft errors after which nothing has happened, so the client may retry here or on another node. */
const ELSEWHERE = ["RAFT_NOT_LEADER", "RAFT_TRANSFERRING", "RAFT_READ_ABORTED", "RAFT_DROPPED"];
/** Errors of a replica that has stopped, or whose store a snapshot has replaced meanwhile. */
const STOPPED = ["RAFT_STOPPED", "TXN_CLOSED", "TXN_SNAPSHOT_CLOSED"];

/**
 * Translates a replication error into a protocol code that clients act on. An error with an unknown outcome is
 * unchanged.
 *
 * @param leader The leader, as far as this node knows.
 */
export function toClientError(error: unknown, leader: LeaderHint | undefined): unknown {
  if (!isKvsError(error) || error.outcome !== "none") return error;
  if (ELSEWHERE.includes(error.code)) return notLeader(leader);
  if (STOPPED.includes(error.code)) {
    const message = "replication has stopped on this node; try another node of the cluster";
    return protocolError("SHUTTING_DOWN", message, { cause: error });
  }
  if (error.code !== "RAFT_OVERLOADED") return error;
  const message =
    "too many writes are waiting for replication, and the memory reserved for them is full; try again later";
  return protocolError("OVERLOADED", message, { cause: error });
}

/** The error with which open transactions end when leadership moves. */
export function leaderChangedError(): KvsError {
  const message =
    "the cluster's leader changed, and the transaction was rolled back; retry the transaction";
  return new KvsError("NOT_LEADER", message, { outcome: "none", retryable: true });
}

/** The error for a node whose committed or acknowledged entries differ from the cluster's. */
export function dataDiffersError(path: string, cause?: unknown): Error {
  const message =
    `the data in ${path} differs from the cluster's data: disks were lost or replaced with older ` +
    "copies, so this node has writes that the others lack, or lacks writes that it had acknowledged. " +
    "Keep the directory if you want to look for those writes, and rejoin the node with an empty " +
    "directory, --join and a token from kvsctl cluster add";
  return serverError("SERVER_DIFFERS", message, { details: { path }, cause });
}
