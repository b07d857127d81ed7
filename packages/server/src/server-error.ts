import { KvsError, type KvsErrorOptions } from "@kvs/env";

/**
 * Codes of the server itself. What it sends to clients has codes of `@kvs/protocol` and of the
 * layers below.
 *
 * - `CERTIFICATE_REFUSED`: the server ended a connection whose certificate is now revoked, expired or of an authority that it no longer knows.
 * - `SERVER_BAD_CERTIFICATE`: other nodes would refuse this node's certificate; the message says why.
 * - `SERVER_BAD_CLUSTER`: the list of a cluster's nodes is wrong, or does not have this node; the message says what to write.
 * - `SERVER_DAMAGED_NODE`: the file that says which node a data directory belongs to is damaged, or of a newer program; restore it from a copy.
 * - `SERVER_DIFFERS`: the node holds writes that its cluster lacks, or lacks some that it had acknowledged, because disks were lost or replaced by older copies; let it join again as a new node, and keep its directory to look for the writes.
 * - `SERVER_HAS_DATA`: a cluster begins with empty data directories, and this one holds data of a single server; export them, and import them into the cluster.
 * - `SERVER_INSECURE`: the server would listen beyond this machine, without encryption or login; require
 *   encryption, or set `insecure` if you trust the network.
 * - `SERVER_LOST_DATA`: the node is a member of its cluster and has no data, or its page file is missing; mount its
 *   disk, restore a backup, or let it join as a new one, with `--join`.
 * - `SERVER_NO_ID`: an insertion was repeated whose documents had no ids; they are inserted, and the ids that they were given are not known.
 * - `SERVER_OTHER_NODE`: the data directory belongs to another node, or to another cluster; start it as that node, or
 *   use an empty directory.
 * - `SERVER_UNKNOWN_COMMAND`: the cluster's log has a command that only a newer program knows; use that one.
 * - `SERVER_WRITE_KNOWN`: another copy of the write came first; whoever asked for it is given that one's answer.
 * - `TOO_MANY_DATABASES` (retryable): the server has its maximum number of databases in use.
 */
export type ServerErrorCode =
  | "CERTIFICATE_REFUSED"
  | "SERVER_BAD_CERTIFICATE"
  | "SERVER_BAD_CLUSTER"
  | "SERVER_DAMAGED_NODE"
  | "SERVER_DIFFERS"
  | "SERVER_HAS_DATA"
  | "SERVER_INSECURE"
  | "SERVER_LOST_DATA"
  | "SERVER_NO_ID"
  | "SERVER_OTHER_NODE"
  | "SERVER_UNKNOWN_COMMAND"
  | "SERVER_WRITE_KNOWN"
  | "TOO_MANY_DATABASES";

/** Makes the error; the caller throws it. Nothing happened, unless an outcome is given. */
export function serverError(
  code: ServerErrorCode,
  message: string,
  options: Partial<KvsErrorOptions> = {},
): KvsError<ServerErrorCode> {
  return new KvsError(code, message, { outcome: "none", ...options });
}
