import { KvsError } from "@kvs/env";

/**
 * The error codes of the log store. Errors from the underlying write-ahead log (`WAL_…`) are passed
 * on unchanged.
 *
 * - `RAFT_LOG_DAMAGED`: the log is inconsistent or was written by a newer version of KVS, and was left unchanged;
 *   rejoin the node with a new id.
 * - `RAFT_LOG_CLOSED`: the log store is closed.
 */
export type RaftLogErrorCode = "RAFT_LOG_DAMAGED" | "RAFT_LOG_CLOSED";

export function logDamaged(what: string, cause?: unknown): KvsError<RaftLogErrorCode> {
  const message = `${what}; remove the node and add it again with a new id`;
  const options = { outcome: "none" } as const;
  return new KvsError(
    "RAFT_LOG_DAMAGED",
    message,
    cause === undefined ? options : { ...options, cause },
  );
}

export function logClosed(): KvsError<RaftLogErrorCode> {
  return new KvsError("RAFT_LOG_CLOSED", "the log store is closed; open it again", {
    outcome: "none",
  });
}
