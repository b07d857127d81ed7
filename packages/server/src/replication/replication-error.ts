import { KvsError, isKvsError } from "@kvs/env";
import { type LeaderHint, notLeader, protocolError } from "@kvs/protocol";
import { serverError } from "../base/server-error.ts";

/** Raft errors after which nothing has happened, so the client may retry here or on another node. */
const ELSEWHERE = ["RAFT_NOT_LEADER", "RAFT_TRANSFERRING", "RAFT_READ_ABORTED", "RAFT_DROPPED"];
/** The replica is stopped, or its state was replaced by that of a snapshot meanwhile. */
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
    const message = "this node's replica is not at work; another node of the cluster may be";
    return protocolError("SHUTTING_DOWN", message, { cause: error });
  }
  if (error.code !== "RAFT_OVERLOADED") return error;
  const message =
    "more writes wait for the other nodes than memory is set aside for; try again later";
  return protocolError("OVERLOADED", message, { cause: error });
}

/** The error with which open transactions end when leadership moves. */
export function leadershipMoved(): KvsError {
  const message = "leadership of the cluster moved; the transaction is rolled back, begin it again";
  return new KvsError("NOT_LEADER", message, { outcome: "none", retryable: true });
}

/** The entries that this node has committed or acknowledged differ from the cluster's. */
export function dataDiffer(path: string, cause?: unknown): Error {
  const message =
    `the data in ${path} differ from those of the cluster: disks were lost, or replaced by older copies, and this node ` +
    "holds writes that the others lack, or lacks some that it had acknowledged. Keep the directory if you want to look for " +
    "them, and let the node join again with an empty one, --join and a token of: kvsctl cluster add";
  return serverError("SERVER_DIFFERS", message, { details: { path }, cause });
}
