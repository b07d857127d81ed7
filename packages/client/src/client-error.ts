import { KvsError, type Outcome, isKvsError, quote, withoutCode } from "@kvs/env";
import { describeGiven } from "@kvs/protocol";

/**
 * Codes of the client. Errors from a server have their own codes.
 *
 * - `BAD_URL`: the URL is not of the form `kvs://host:port,host:port/database`.
 * - `CLIENT_CLOSED`: the client is closed; connect again.
 * - `CONNECTION_FAILED` (retryable): no server could be reached, and nothing happened; check the URL and the servers.
 * - `CONNECTION_LOST`: the connection broke during a request; check `outcome` before you repeat it. If the only effect was
 *   to roll back a transaction, the error is retryable.
 * - `LOGIN_CHANGED`: `db.reauthenticate` has ended a call of the earlier user; `outcome` tells whether a write may have happened.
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
  const message = `${shown}: ${what}; write kvs://host:port/database`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

/** `BAD_URL` for a value that is not a string, or is empty. */
export function noUrl(given: unknown): KvsError<ClientErrorCode> {
  const isUnset = given === undefined || given === null || given === "";
  const shown = describeGiven(
    given,
    isUnset ? "is the variable set that it comes from?" : undefined,
  );
  const message = `connect takes the URL of a server, "kvs://host:port/database", not ${shown}`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

/** `BAD_URL` for a path, which belongs to `open`. */
export function folderGiven(path: string): KvsError<ClientErrorCode> {
  const shown = quote(path);
  const message = `${shown} is no server; for data in the own process write open(${shown})`;
  return new KvsError("BAD_URL", message, { outcome: "none" });
}

export function clientClosed(): KvsError<ClientErrorCode> {
  const message = "the database was closed; connect again";
  return new KvsError("CLIENT_CLOSED", message, { outcome: "none" });
}

export function loginChanged(outcome: Outcome): KvsError<ClientErrorCode> {
  const message =
    "the call was ended by db.reauthenticate, because it belongs to the earlier login";
  return new KvsError("LOGIN_CHANGED", message, { outcome });
}

/** Says why a connection failed and what to do, if it knows more than the error's own message. What it throws is the error. */
export type FailureExplainer = (address: string, cause: KvsError) => string | undefined;

/** `CONNECTION_FAILED`, with advice for the user. */
export function connectionFailed(
  address: string,
  cause: unknown,
  explainer: FailureExplainer | undefined,
): KvsError<ClientErrorCode> {
  const message = isKvsError(cause)
    ? (explainer?.(address, cause) ?? explain(address, cause))
    : `no connection to ${address}`;
  const details = isKvsError(cause) ? { address, reported: cause.code } : { address };
  const options = { outcome: "none", retryable: true, cause, details } as const;
  return new KvsError("CONNECTION_FAILED", message, options);
}

/** Whether an attempt to connect has failed for lack of time. */
export function isUnanswered(error: unknown): boolean {
  return isKvsError(error) && error.details["reported"] === "NET_TIMEOUT";
}

/** Absent nodes are common in a cluster, so these causes tell less than any other, and the last tells least. */
const ABSENCES: readonly unknown[] = ["NET_UNREACHABLE", "NET_TIMEOUT", "NET_REFUSED"];

function rankOf({ details }: KvsError): number {
  return ABSENCES.indexOf(details["reported"]);
}

/** The most telling error of those that the hosts gave, with the causes of the other hosts. */
export function everyHostFailed(failures: ReadonlyMap<string, KvsError>): KvsError {
  const [address, error] = [...failures].reduce((best, next) =>
    rankOf(next[1]) <= rankOf(best[1]) ? next : best,
  );
  const others = [...failures]
    .filter(([each]) => each !== address)
    .map(([each, { code, details }]) => `${each} with ${details["reported"] ?? code}`);
  if (others.length === 0) return error;
  const message = `${withoutCode(error)} (also tried: ${others.join(", ")})`;
  return new KvsError(error.code, message, error);
}

/** `CONNECTION_FAILED`: the node is of a standby, or of a primary that a promotion has replaced. */
export function notPrimary(address: string, isStandby: boolean): KvsError<ClientErrorCode> {
  const what = isStandby ? "a standby" : "a cluster that a promotion has replaced";
  const message = `${address} is a node of ${what}; the URL needs a host of the primary that answers`;
  const options = { outcome: "none", retryable: true, details: { address } } as const;
  return new KvsError("CONNECTION_FAILED", message, options);
}

/** `CONNECTION_FAILED`: only a standby answers, and the URL names a host that is not known to belong to it. */
export function primaryMissing(standby: string, address: string): KvsError<ClientErrorCode> {
  const message =
    `${standby} is a node of a standby, and no primary answers at ${address}; ` +
    "to read from the standby or to promote it, name only its hosts";
  const options = { outcome: "none", retryable: true, details: { address } } as const;
  return new KvsError("CONNECTION_FAILED", message, options);
}

/** A platform's WebSocket hides the cause, and its error has advice of its own. */
function explain(address: string, { code, details, message }: KvsError): string {
  if (code === "NET_TIMEOUT")
    return `${address} did not answer in time; check host and port, and firewalls between`;
  return `no connection to ${address}: ${details["advice"] ?? message}`;
}

/** For a network that tells its failures apart, as the sockets of Node.js do. */
export function explainSocketFailure(address: string, cause: KvsError): string | undefined {
  switch (cause.code) {
    case "NET_REFUSED":
      return `no server answers at ${address}; start one with \`npm start\`, or check host and port`;
    case "NET_UNREACHABLE":
      return `no way leads to ${address}; check the name of the host, and the network`;
    case "NET_TLS":
      return cause.details["isPlainPort"] === true
        ? `the server at ${address} does not speak TLS; write kvs://, or turn its network.encryption on`
        : `no TLS with ${address}: ${cause.details["reason"] ?? cause.message}`;
    case "NET_REJECTED":
      return explainRejection(address, cause);
    default:
      return undefined;
  }
}

function explainRejection(address: string, { details: { status, reason } }: KvsError): string {
  if (status === 426)
    return `the server at ${address} takes only TLS; write kvss:// in place of kvs://`;
  if (reason !== undefined) return `the server at ${address} refused the connection: ${reason}`;
  if (status === 403) {
    return `the server or proxy at ${address} refuses this client (status 403); check network.allow and network.deny`;
  }
  if (status === 502 || status === 504)
    return `the proxy at ${address} reaches no server; try again later`;
  return status === 503
    ? `the server at ${address} has as many connections as it takes; try again later`
    : `what answers at ${address} is no KVS server, or is just closing; check host and port`;
}

/**
 * `CONNECTION_LOST`: the request had been sent, and no answer came.
 *
 * @param what The name of the request's kind.
 */
export function connectionLost(
  what: string,
  outcome: Outcome,
  cause: unknown,
): KvsError<ClientErrorCode> {
  const known =
    outcome === "unknown"
      ? "whether it happened is not known: read before you repeat it"
      : "it had no effect and can be repeated";
  const message = `the connection broke before the server answered the request "${what}"; ${known}`;
  const isRepeatable = outcome === "none";
  const options = { outcome, retryable: isRepeatable, cause, details: { request: what } };
  return new KvsError("CONNECTION_LOST", message, options);
}

/** The reason for abandoning a silent connection whose node answers over a new one. */
export function deadConnection(): KvsError<ClientErrorCode> {
  const message = "nothing came over the connection, while the server answers over a new one";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** The reason for no longer using a removed node. */
export function noMember(): KvsError<ClientErrorCode> {
  const message = "the node was removed from the cluster";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** The reason for abandoning a silent node that has lost its leadership. */
export function anotherLeads(): KvsError<ClientErrorCode> {
  const message = "the node did not answer, and another one leads the cluster now";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none" });
}

/** `CONNECTION_LOST`: a cursor was lost with its connection. */
export function cursorLost(cause: unknown): KvsError<ClientErrorCode> {
  const message = "the connection that held the cursor broke; begin the walk again";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none", cause });
}

/** `CONNECTION_LOST` (retryable): the server rolls back the transactions of a lost connection. */
export function transactionLost(
  id: string,
  cause: unknown,
  reason: string = `the connection that held transaction ${id} broke`,
): KvsError<ClientErrorCode> {
  const message = `${reason}, so it is rolled back; begin it again`;
  const details = { transaction: id };
  return new KvsError("CONNECTION_LOST", message, {
    outcome: "none",
    retryable: true,
    cause,
    details,
  });
}

/** `TXN_ENDED`, as an embedded database reports it. */
export function transactionEnded(id: string, how: string, preparedAs?: string): KvsError {
  const isPrepared = preparedAs !== undefined;
  const next = isPrepared ? "commitPrepared or rollbackPrepared decides it" : "begin another";
  const message = `transaction ${id} ${how}; ${next}`;
  const details = isPrepared ? { transaction: id, preparedAs } : { transaction: id };
  return new KvsError("TXN_ENDED", message, { outcome: "none", details });
}
