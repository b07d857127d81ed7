import { KvsError, isKvsError } from "@kvs/env";
import { protocolError, requestKind } from "@kvs/protocol/internal";
import { transactionLostError } from "./client-error.ts";
import { type PendingRequest } from "./pending-request.ts";

const CHECK_THE_DATA = "it may or may not have taken effect, so check the data before you retry";

/**
 * The error of a request that missed its deadline. A request that was still waiting to be resent
 * after `RATE_LIMITED` or `CLUSTER_VERSION`, or a write after `OVERLOADED`, fails with that error instead.
 */
export function timeoutError(
  request: PendingRequest,
  timeoutMs: number,
  connectError: unknown,
): KvsError {
  const { kind, channel, lastError, isInDoubt } = request;
  const isSent = channel !== undefined || isInDoubt;
  if (!isSent && isKvsError(lastError, "RATE_LIMITED", "CLUSTER_VERSION")) return lastError;
  if (!isSent && kind.isWrite && isKvsError(lastError, "OVERLOADED")) return lastError;
  const outcome = isSent && kind.isWrite ? "unknown" : "none";
  const cause = lastError ?? connectError;
  const why = channel === undefined && cause instanceof Error ? ` (${cause.message})` : "";
  const known = describeOutcome(request, outcome);
  const message = `the request "${kind.name}" timed out after ${timeoutMs} ms; ${known}${why}`;
  const details = { request: kind.name, timeoutMs };
  return protocolError("DEADLINE_EXCEEDED", message, { outcome, details, cause });
}

/** The error of a request that was sent, got no response, and cannot be retried. */
export function lostRequestError({ kind, transaction }: PendingRequest, cause: KvsError): KvsError {
  if (kind.isBound && !kind.isWrite) return lostBoundRequestError(transaction, cause);
  const message = `the connection was lost before the server responded to the request "${kind.name}"; ${CHECK_THE_DATA}`;
  const details = { request: kind.name };
  return new KvsError("CONNECTION_LOST", message, { outcome: "unknown", cause, details });
}

/** Matches a server's error for an unknown request code, alone or inside another request. */
const UNKNOWN_REQUEST =
  /^PROTOCOL_.* request with code (\d+)(?:;| is no write| is not made within| is not read-only)/;

/**
 * Turns an older server's error for an unknown request into advice to upgrade. The server knows
 * only the request's code, and reports a malformed field if another request wraps it.
 */
export function explainUnknownRequest(error: KvsError): KvsError {
  const found = UNKNOWN_REQUEST.exec(error.message);
  const kind = found === null ? undefined : requestKind(Number(found[1]));
  if (kind === undefined) return error;
  const message = `the server is too old for the request "${kind.name}"; upgrade it, or all nodes of its cluster`;
  return protocolError("PROTOCOL_UNKNOWN_CODE", message, { details: error.details, cause: error });
}

/** The error of a request that succeeded, but whose response cannot be decoded. */
export function malformedResponseError({ kind }: PendingRequest, cause: unknown): KvsError {
  const outcome = kind.isWrite ? "applied" : "none";
  const message = `the response to the request "${kind.name}" cannot be decoded`;
  return protocolError("PROTOCOL_MALFORMED", message, { outcome, cause });
}

/** The error of a cursor or transaction that was lost with its connection. */
export function lostBoundRequestError(transaction: string | undefined, cause?: KvsError): KvsError {
  if (transaction !== undefined) return transactionLostError(transaction, cause);
  const message = "the cursor's connection was lost; run the query again";
  return new KvsError("CONNECTION_LOST", message, { outcome: "none", cause });
}

/** The error of a request beyond `requestsMax` or `bytesMax`. */
export function tooManyPendingError(requests: number, bytes: number): Error {
  const message =
    `too many pending requests (${requests} requests, ${bytes} bytes); ` +
    "await some of them before you send more";
  return protocolError("OVERLOADED", message, { details: { requests, bytes } });
}

function describeOutcome({ transaction }: PendingRequest, outcome: "none" | "unknown"): string {
  if (outcome === "unknown") return CHECK_THE_DATA;
  if (transaction === undefined) return "it had no effect and can be retried";
  return `transaction ${transaction} was rolled back`;
}
