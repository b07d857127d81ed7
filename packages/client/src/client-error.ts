import { KvsError, type Outcome, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import { describeGiven } from "@kvs/protocol/internal";

/**
 * Codes of the client. Errors from a server have their own codes.
 *
 * - `BAD_URL`: the URL is not of the form `kvs://host:port,host:port/database`.
 * - `CLIENT_CLOSED`: the client is closed; connect again.
 * - `CONNECTION_FAILED` (retryable): no server could be reached, and nothing happened; check the URL and the servers.
 * - `CONNECTION_LOST`: the connection broke during a request; check `outcome` before you retry. If the only effect was
 *   to roll back a transaction, the error is retryable.
 * - `LOGIN_CHANGED`: `db.reauthenticate` canceled a call of the previous user; `outcome` tells whether a write may have happened.
 */
export type ClientErrorCode =
  | "BAD_URL"
  | "CLIENT_CLOSED"
  | "CONNECTION_FAILED"
  | "CONNECTION_LOST"
  | "LOGIN_CHANGED";

/** The most characters of a URL that a message shows. */
const URL_CHARACTERS_MAX = 200;

/** `BAD_URL`, saying what is wrong with the URL. */
export function badUrl(url: string, what: string): KvsError<ClientErrorCode> {
  // Messages end up in logs, so the password is removed.
  const safe = url.replace(/^([^:@]*:?\/\/)?.*@/s, "$1…@");
  const isLong = safe.length > URL_CHARACTERS_MAX;
  const shown = JSON.stringify(isLong ? `${safe.slice(0, URL_CHARACTERS_MAX)}…` : safe);
  const message = `invalid URL ${shown}: ${what}; expected kvs://host:port/database`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

/** `BAD_URL` for a value that is not a string, or is empty. */
export function missingUrlError(given: unknown): KvsError<ClientErrorCode> {
  const isUnset = given === undefined || given === null || given === "";
  const shown = describeGiven(
    given,
    isUnset
      ? "if it comes from an environment variable, check that the variable is set"
      : undefined,
  );
  const message = `connect expects a server URL such as "kvs://host:port/database", but got ${shown}`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

/** `BAD_URL` for a path, which belongs to `open`. */
export function pathAsUrlError(path: string): KvsError<ClientErrorCode> {
  const shown = quote(path);
  const message = `${shown} is not a server URL; for an embedded database, use open(${shown})`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

export function clientClosedError(): KvsError<ClientErrorCode> {
  const message = "the database was closed; connect again";
  return new KvsError("CLIENT_CLOSED", message, { outcome: "none" });
}

export function loginChangedError(outcome: Outcome): KvsError<ClientErrorCode> {
  const message =
    "the call was canceled by db.reauthenticate, because it was made under the previous login";
  return new KvsError("LOGIN_CHANGED", message, { outcome });
}

/** Returns a better message for a failure to connect, if it has one. It may throw another error. */
export type FailureExplainer = (address: string, cause: KvsError) => string | undefined;

/** `CONNECTION_FAILED`, with advice for the user. */
export function connectionFailedError(
  address: string,
  cause: unknown,
  explainer: FailureExplainer | undefined,
): KvsError<ClientErrorCode> {
  const message = isKvsError(cause)
    ? (explainer?.(address, cause) ?? describeFailure(address, cause))
    : `cannot connect to ${address}`;
  const details = isKvsError(cause) ? { address, reported: cause.code } : { address };
  const options = { outcome: "none", retryable: true, cause, details } as const;
  return new KvsError("CONNECTION_FAILED", message, options);
}

export function isConnectTimeout(error: unknown): boolean {
  return isKvsError(error) && error.details["reported"] === "NET_TIMEOUT";
}

/** Absent nodes are common, so these causes are the least informative, in descending order. */
const ABSENT_NODE_CODES: readonly unknown[] = ["NET_UNREACHABLE", "NET_TIMEOUT", "NET_REFUSED"];

function rankOf({ details }: KvsError): number {
  return ABSENT_NODE_CODES.indexOf(details["reported"]);
}

/** The most informative of the hosts' errors, with the causes of the others in its message. */
export function allHostsFailedError(failures: ReadonlyMap<string, KvsError>): KvsError {
  const [address, error] = [...failures].reduce((best, next) =>
    rankOf(next[1]) <= rankOf(best[1]) ? next : best,
  );
  const others = [...failures]
    .filter(([each]) => each !== address)
    .map(([each, { code, details }]) => `${each} failed with ${details["reported"] ?? code}`);
  if (others.length === 0) return error;
  const message = `${withoutCode(error)} (also tried: ${others.join(", ")})`;
  return new KvsError(error.code, message, error);
}

/** `CONNECTION_FAILED`: the node belongs to a standby, or to a primary that was replaced. */
export function notPrimaryError(address: string, isStandby: boolean): KvsError<ClientErrorCode> {
  const what = isStandby
    ? "a standby cluster"
    : "a former primary that was replaced by a promotion";
  const message = `${address} belongs to ${what}; the URL must include a reachable host of the primary`;
  return unusableNodeError(address, message);
}

/** `CONNECTION_FAILED`: the node is standalone, but the other hosts belong to another cluster. */
export function otherClusterError(address: string): KvsError<ClientErrorCode> {
  const message =
    `${address} is a single server, but the other hosts belong to a different cluster; all hosts of the URL ` +
    "must belong to one cluster or its standby. If this node has lost its data, replace it";
  return unusableNodeError(address, message);
}

/** `CONNECTION_FAILED`: the node is empty, or has another store than the client has used. */
export function otherStoreError(address: string): KvsError<ClientErrorCode> {
  const message =
    `${address} does not have the data that this client has used; if the server's disk is not mounted, ` +
    "mount it. If you replaced the data on purpose, close this client and connect again";
  return unusableNodeError(address, message);
}

/** `CONNECTION_FAILED`: the node closed a new connection before the client could use it. */
export function lostWhileOpeningError(address: string): KvsError<ClientErrorCode> {
  return unusableNodeError(address, `${address} closed the new connection`);
}

/** `CONNECTION_FAILED`: only a standby responds, but a host of the URL may not belong to it. */
export function primaryMissingError(standby: string, address: string): KvsError<ClientErrorCode> {
  const message =
    `${standby} belongs to a standby cluster, and no primary is reachable at ${address}; ` +
    "to read from the standby or to promote it, list only its hosts in the URL";
  return unusableNodeError(address, message);
}

function unusableNodeError(address: string, message: string): KvsError<ClientErrorCode> {
  const options = { outcome: "none", retryable: true, details: { address } } as const;
  return new KvsError("CONNECTION_FAILED", message, options);
}

/** The default message. A platform's WebSocket hides the cause, so its error carries advice. */
function describeFailure(address: string, { code, details, message }: KvsError): string {
  if (code === "NET_TIMEOUT")
    return `the connection to ${address} timed out; check the host, the port and any firewalls`;
  return `cannot connect to ${address}: ${details["advice"] ?? message}`;
}

/** The `FailureExplainer` for Node.js, whose sockets report why they failed. */
export function explainSocketFailure(address: string, cause: KvsError): string | undefined {
  switch (cause.code) {
    case "NET_REFUSED":
      return `no server is listening at ${address}; start one with \`npm start\`, or check the host and port`;
    case "NET_UNREACHABLE":
      return `${address} is unreachable; check the host name and the network`;
    case "NET_TLS":
      return cause.details["isPlainPort"] === true
        ? `the server at ${address} does not use TLS; connect with kvs://, or turn on network.encryption on the server`
        : `the TLS handshake with ${address} failed: ${cause.details["reason"] ?? cause.message}`;
    case "NET_REJECTED":
      return explainRejection(address, cause);
    default:
      return undefined;
  }
}

function explainRejection(address: string, { details: { status, reason } }: KvsError): string {
  if (status === 426) return `the server at ${address} requires TLS; use kvss:// instead of kvs://`;
  if (reason !== undefined) return `the server at ${address} refused the connection: ${reason}`;
  if (status === 403) {
    return `the server or proxy at ${address} rejected this client (status 403); check network.allow and network.deny`;
  }
  if (status === 502 || status === 504)
    return `the proxy at ${address} cannot reach the server; try again later`;
  return status === 503
    ? `the server at ${address} has reached its connection limit; try again later`
    : `the service at ${address} is not a KVS server, or is shutting down; check the host and port`;
}

/** The reason for abandoning a silent connection whose node responds over a new one. */
export function deadConnectionError(): KvsError<ClientErrorCode> {
  const message = "the connection stalled, although the server still responds on a new connection";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** The reason for no longer using a removed node. */
export function nodeRemovedError(): KvsError<ClientErrorCode> {
  const message = "the node was removed from the cluster";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** The reason for abandoning a silent node that has lost its leadership. */
export function leaderChangedError(): KvsError<ClientErrorCode> {
  const message = "the node did not respond, and another node is now the leader";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** `CONNECTION_LOST` (retryable): the server rolls back the transactions of a lost connection. */
export function transactionLostError(
  id: string,
  cause: unknown,
  reason: string = `the connection of transaction ${id} was lost`,
): KvsError<ClientErrorCode> {
  const message = `${reason}, so the transaction was rolled back; retry it`;
  const details = { transaction: id };
  return new KvsError("CONNECTION_LOST", message, {
    outcome: "none",
    retryable: true,
    cause,
    details,
  });
}

/** `TXN_ENDED`, as an embedded database reports it. */
export function transactionEndedError(id: string, how: string, preparedAs?: string): KvsError {
  const isPrepared = preparedAs !== undefined;
  const next = isPrepared
    ? "finish it with commitPrepared or rollbackPrepared"
    : "start a new transaction";
  const message = `transaction ${id} ${how}; ${next}`;
  const details = isPrepared ? { transaction: id, preparedAs } : { transaction: id };
  return new KvsError("TXN_ENDED", message, { outcome: "none", details });
}
