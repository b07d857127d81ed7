import { type KvsErrorOptions, KvsError, isKvsError } from "@kvs/env";

/**
 * Codes that the two sides of a connection share.
 *
 * Of the wire:
 *
 * - `PROTOCOL_MALFORMED`: a frame violates the protocol: it is not MessagePack, is truncated, is
 *   nested too deeply, or has too many messages. The connection closes.
 * - `PROTOCOL_HANDSHAKE`: a connection did not begin with a HELLO, or sent a second one. The connection closes.
 * - `PROTOCOL_VERSION`: the releases of client and server are too far apart; upgrade the older one.
 * - `PROTOCOL_UNKNOWN_CODE`: the server does not support this kind of request; upgrade the server.
 * - `PROTOCOL_BAD_REQUEST`: a field of a request is missing, or has a wrong type or value; nothing happened.
 *
 * Of a server and its clients:
 *
 * - `OVERLOADED` (retryable): too many requests are waiting; retry later.
 * - `RATE_LIMITED` (retryable): the user, key, tenant or address has reached a limit of requests, bytes or connections; nothing
 *   happened. Retry after `details.retryAfterMs`.
 * - `SHUTTING_DOWN` (retryable): the server is shutting down, and nothing happened; retry.
 * - `NOT_LEADER` (retryable): this node is not the leader, and nothing happened; send the request to the leader.
 * - `SESSION_EXPIRED`: the cluster no longer has a record of this write or its session, so it
 *   cannot retry the write safely. If `outcome` is `none`, retry the write in a new session.
 *   Otherwise, read the data first.
 * - `WRITE_OVERTAKEN`: a write was not retried, because it could have taken effect after later writes from the same client.
 *   Read the data, and retry the write if you still need it.
 * - `DEADLINE_EXCEEDED`: the request timed out; check `outcome` before you retry.
 * - `OPERATION_KILLED`: someone killed the request, cursor, transaction or index build, or a ruled caller exceeded its time
 *   limit. Find out why before you retry. If a write commits in parts, `details.written` counts the documents that remain
 *   written. Other killed writes have no effect.
 * - `CURSOR_EXPIRED`: the cursor was closed or idle for too long, usually 30 minutes; run the query again.
 * - `TOO_MANY_CURSORS` (retryable): too many cursors are open, or a ruled caller has too many live queries; close some. By
 *   default, a connection can have 100 cursors.
 * - `TOO_MANY_TRANSACTIONS` (retryable): the connection, tenant or caller has too many open transactions; commit or roll
 *   back some. By default, a connection can have 1000.
 * - `BATCH_TOO_LARGE`: a request has too many operations or documents; split it.
 * - `UNAUTHENTICATED`: the credentials are missing, wrong, expired or revoked, or the client refused to send them to a
 *   server that it could not trust. Nothing happened. See docs/operating/login.md.
 * - `FORBIDDEN`: the caller's roles, the collection's rules or the server's `authorize` option do not allow the request. If
 *   a permission is missing, the message names it.
 * - `INTERNAL`: the server failed unexpectedly; see its log.
 *
 * Of the members of a cluster:
 *
 * - `BAD_JOIN_TOKEN`: the cluster did not issue this token, or issued it for another name; create one with `kvsctl
 *   cluster add`.
 * - `JOIN_TOKEN_EXPIRED`: the token was not used in time; create a new one.
 * - `JOIN_TOKEN_USED`: another node has already joined with this token; create one for each node.
 * - `CLUSTER_CHANGING` (retryable): another membership change is in progress; retry when it is complete.
 * - `CLUSTER_FULL`: the cluster has its maximum number of nodes; remove one, or raise `cluster.max_cluster_size`.
 * - `CLUSTER_VERSION`: a node is too old for this release or data format, or did not respond when
 *   asked for its version. Upgrade or start the nodes that the message names.
 * - `NODE_EXISTS`: a working node has this name or address; choose another, or remove that node first.
 * - `NODE_NEEDED`: removing this node would leave too few nodes; start or add other nodes first.
 *
 * Of accounts:
 *
 * - `ACCOUNT_EXISTS`: a user or API key already has this name; choose another.
 * - `ACCOUNT_UNKNOWN`: no user, role or API key has this name; nothing happened.
 * - `ACCOUNT_NEEDED`: the change would remove the last administrator, or a role that is in use; the message says what
 *   to do first.
 * - `TOO_MANY_ACCOUNTS`: the cluster has reached its limit of 10,000 users, 10,000 API keys, 1000 roles or 50,000 tenants;
 *   remove some.
 *
 * Of tenants:
 *
 * - `TENANT_EXISTS`: this name already belongs to a tenant, or to a database that holds data. Choose another name, or adopt
 *   that database as the tenant's.
 * - `TENANT_UNKNOWN`: no tenant has this name; nothing happened.
 * - `TENANT_SUSPENDED`: the account's tenant is suspended; ask the administrator of the server.
 * - `TENANT_READ_ONLY`: the tenant is currently read-only, or is being dropped. Try again later, or ask the server's
 *   administrator.
 * - `TENANT_MOVED`: the tenant has moved to another cluster; connect to `details.address`.
 * - `QUOTA_EXCEEDED`: a storage limit was reached. If it is the tenant's quota, delete data or ask
 *   for a larger quota. If it is a ruled caller's daily limit, `limits.ruled.write_per_day`, try
 *   again after midnight UTC.
 *
 * Of every `Database`:
 *
 * - `BAD_DATABASE_NAME`: a database name must be 1 to 64 bytes long, and cannot contain spaces, control characters or any
 *   of `/\."$`.
 * - `COLLECTION_NOT_FOUND`: the database has no collection of this name; `collections()` lists them.
 * - `COLLECTION_IS_VIEW`: the name belongs to a view. Views are read-only, and only MongoDB drivers can read them; use the
 *   underlying collection.
 * - `COLLECTION_EXISTS`: a collection with this name already exists, possibly with different options. Choose another name,
 *   use `changeCollection`, or drop it first.
 * - `COLLECTION_DECLARED`: the collection's schema, validator or rules are managed by `migrate`, so this call cannot change
 *   them. Change your newest definition instead, and add a migration.
 * - `COLLECTION_MOVED` (retryable): the collection was repeatedly renamed or dropped during the request; retry.
 * - `DUPLICATE_ID`: the collection already has a document with this `_id`; choose another id, or update that document.
 * - `VERSION_MISMATCH`: the current version differs from `ifVersion`, and nothing happened; read the value again.
 * - `QUERY_BAD_NAME`: a collection name must be 1 to 255 bytes long, and cannot contain `$` or control characters.
 * - `QUERY_BAD_ID`: the `_id` is an array, a regular expression or longer than 1024 bytes, or a replacement tried to change
 *   it.
 * - `BULK_WRITE_FAILED`: some operations of a bulk write failed. The error's `writeErrors` lists
 *   them, and its `result` counts what was written. Do not retry the operations that succeeded.
 * - `HISTORY_LOST`: KVS cannot continue from your change token, tailable cursor or `at` version. Either the changes or
 *   documents after it were removed, or it comes from different data, as after a restore or forced promotion. Read the
 *   current data, and start again from there. For a change feed, `details.oldestToken` is the oldest usable token.
 * - `HISTORY_OFF`: you used `at`, but the database does not keep past versions. Open it with the `history` option, or start
 *   each node with `--history`.
 * - `MOMENT_TOO_OLD`: the history does not reach back to the time or version in `at`.
 *   `details.oldestMs` and `details.oldestVersion` give the oldest time and version that you can
 *   read.
 * - `MOMENT_IN_FUTURE`: the time in `at` is more than a second ahead of the database's clock; use an earlier time, or check
 *   both clocks.
 * - `MOMENT_AMBIGUOUS`: the database's clock was set back, and showed the time in `at` twice; pass one of the versions that
 *   the message names.
 * - `CHANGES_OFF`: the change log is turned off; an administrator can turn it on with
 *   `setChangeRetention`.
 * - `TXN_IN_DOUBT`: one of the databases in `transactionAcross` did not respond. If `outcome` is
 *   `applied`, do not retry the transaction: it is committed, and that database will apply it
 *   later. If `outcome` is `unknown`, read the data before you retry.
 * - `LEASE_LOST`: you no longer hold the lease or job: it expired, was released, or passed to someone else. Nothing was
 *   written. Stop the work that depends on it.
 * - `MIGRATION_FAILED`: a migration threw an error, or a collection's schema or indexes could not be applied. Fix the error
 *   in `cause`, and call `migrate` again. It resumes after the work that was already committed.
 * - `MIGRATION_MISMATCH`: your definition conflicts with the migrations that have already run. For example, a collection
 *   changed without a new migration, or a migration was renamed. The message says what to do.
 * - `BAD_OPTION`: an argument or option is invalid; the message says how to correct it.
 */
export type ProtocolErrorCode =
  | "PROTOCOL_MALFORMED"
  | "PROTOCOL_HANDSHAKE"
  | "PROTOCOL_VERSION"
  | "PROTOCOL_UNKNOWN_CODE"
  | "PROTOCOL_BAD_REQUEST"
  | "OVERLOADED"
  | "RATE_LIMITED"
  | "SHUTTING_DOWN"
  | "NOT_LEADER"
  | "SESSION_EXPIRED"
  | "WRITE_OVERTAKEN"
  | "DEADLINE_EXCEEDED"
  | "OPERATION_KILLED"
  | "CURSOR_EXPIRED"
  | "TOO_MANY_CURSORS"
  | "TOO_MANY_TRANSACTIONS"
  | "BATCH_TOO_LARGE"
  | "UNAUTHENTICATED"
  | "FORBIDDEN"
  | "INTERNAL"
  | "BAD_JOIN_TOKEN"
  | "JOIN_TOKEN_EXPIRED"
  | "JOIN_TOKEN_USED"
  | "CLUSTER_CHANGING"
  | "CLUSTER_FULL"
  | "CLUSTER_VERSION"
  | "NODE_EXISTS"
  | "NODE_NEEDED"
  | "ACCOUNT_EXISTS"
  | "ACCOUNT_UNKNOWN"
  | "ACCOUNT_NEEDED"
  | "TOO_MANY_ACCOUNTS"
  | "TENANT_EXISTS"
  | "TENANT_UNKNOWN"
  | "TENANT_SUSPENDED"
  | "TENANT_READ_ONLY"
  | "TENANT_MOVED"
  | "QUOTA_EXCEEDED"
  | "BAD_DATABASE_NAME"
  | "COLLECTION_NOT_FOUND"
  | "COLLECTION_IS_VIEW"
  | "COLLECTION_EXISTS"
  | "COLLECTION_DECLARED"
  | "COLLECTION_MOVED"
  | "DUPLICATE_ID"
  | "VERSION_MISMATCH"
  | "QUERY_BAD_NAME"
  | "QUERY_BAD_ID"
  | "BULK_WRITE_FAILED"
  | "HISTORY_LOST"
  | "HISTORY_OFF"
  | "MOMENT_TOO_OLD"
  | "MOMENT_IN_FUTURE"
  | "MOMENT_AMBIGUOUS"
  | "CHANGES_OFF"
  | "TXN_IN_DOUBT"
  | "LEASE_LOST"
  | "MIGRATION_FAILED"
  | "MIGRATION_MISMATCH"
  | "BAD_OPTION";

const RETRYABLE: ReadonlySet<ProtocolErrorCode> = new Set([
  "OVERLOADED",
  "RATE_LIMITED",
  "SHUTTING_DOWN",
  "NOT_LEADER",
  "CLUSTER_CHANGING",
  "COLLECTION_MOVED",
  "TOO_MANY_CURSORS",
  "TOO_MANY_TRANSACTIONS",
]);

/**
 * Makes an error of one of these codes; the caller throws it. Whether it is retryable follows from
 * the code.
 *
 * @param options Default: the outcome is `none`.
 */
export function protocolError(
  code: ProtocolErrorCode,
  message: string,
  options: Partial<KvsErrorOptions> = {},
): KvsError<ProtocolErrorCode> {
  return new KvsError(code, message, {
    outcome: "none",
    retryable: RETRYABLE.has(code),
    ...options,
  });
}

/** The error of a call on a database handle that is closed. */
export function handleClosed(): KvsError {
  return new KvsError("TXN_CLOSED", "the database is closed; open it again", { outcome: "none" });
}

/** For `catch`: gives `undefined` if a right was missing, and throws any other error again. */
export function unlessForbidden(error: unknown): undefined {
  if (!isKvsError(error, "FORBIDDEN")) throw error;
}
