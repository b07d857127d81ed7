import { KvsError, type KvsErrorOptions } from "@kvs/env";

/**
 * Codes of the server itself. What it sends to clients has codes of `@kvs/protocol` and of the
 * layers below.
 *
 * - `CERTIFICATE_REFUSED`: the connection's certificate is revoked, expired or no longer trusted; renew it.
 * - `PROMOTION_REFUSED`: the current state of the primary or standby does not allow this command. Nothing has changed, and
 *   the message says why.
 * - `PROMOTION_UNFINISHED`: a promotion did not finish, and the old primary may already refuse writes; run the command
 *   again.
 * - `REPAIR_FAILED`: a node's store was not replaced, and the node stays quarantined; the message says why.
 * - `SERVER_BAD_CERTIFICATE`: other nodes would refuse this node's certificate; the message says why.
 * - `SERVER_BAD_CLUSTER`: the list of nodes is invalid, or lacks this node; correct `cluster.nodes`.
 * - `SERVER_DAMAGED_NODE`: a file of the node, such as `node.json`, is damaged or was written by a newer version of
 *   KVS; restore the file, or upgrade.
 * - `SERVER_DIFFERS`: the node's writes differ from the cluster's, because disks were lost or rolled back; replace the
 *   node, and keep its directory to look for lost writes.
 * - `SERVER_DIVERGED`: a standby node or read replica has commits that its source lacks, or its data is from another
 *   cluster. Check the source's address. If that is correct, export those commits and then discard them.
 * - `SERVER_HAS_DATA`: the node's directory holds data of its own, which the cluster's data would replace. Export it, start
 *   the node with an empty directory, and import it into the cluster.
 * - `SERVER_INSECURE`: the server would accept connections from other machines without requiring both TLS and login.
 *   Require both, or set `insecure` if you trust the network.
 * - `SERVER_LOST_DATA`: a member's data or page file is missing; mount its disk, or replace the node.
 * - `SERVER_NO_ID`: a retried insert had already succeeded, but its generated ids are unknown; query for the documents.
 * - `SERVER_OTHER_NODE`: the data directory belongs to another node, or to another cluster; start it as that node, or
 *   use an empty directory.
 * - `SERVER_UNKNOWN_COMMAND`: the cluster's log has an entry from a newer version of KVS; upgrade this node.
 * - `SERVER_WRITE_KNOWN`: the server received the same write twice. The caller gets the result of the first, and does not
 *   need to do anything.
 * - `TOO_MANY_DATABASES` (retryable): too many databases are in use at once; close the connections, cursors and
 *   transactions in some of them.
 */
export type ServerErrorCode =
  | "CERTIFICATE_REFUSED"
  | "PROMOTION_REFUSED"
  | "PROMOTION_UNFINISHED"
  | "REPAIR_FAILED"
  | "SERVER_BAD_CERTIFICATE"
  | "SERVER_BAD_CLUSTER"
  | "SERVER_DAMAGED_NODE"
  | "SERVER_DIFFERS"
  | "SERVER_DIVERGED"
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
