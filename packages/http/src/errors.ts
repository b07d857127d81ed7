import { KvsError } from "@kvs/env";

/**
 * Codes of the HTTP API. Nothing has happened.
 *
 * - `HTTP_BAD_REQUEST`: the URL, a header or the body is malformed; the message says how to correct it.
 * - `HTTP_NOT_FOUND`: the route, key, document, collection, index or schema does not exist.
 * - `HTTP_BAD_METHOD`: the route does not support this HTTP method; use one from the response's `Allow` header.
 * - `HTTP_TOO_LARGE`: the request body is larger than 4 MiB; split it, or use a client library.
 * - `HTTP_KEY_REUSED`: the caller already used this `Idempotency-Key` for a different request; use a new key for each write.
 * - `HTTP_TOO_MANY_STREAMS` (retryable): too many event streams are open on this node; close some. A node allows 1000 in
 *   total. One caller can have 100, or fewer if its share is used up.
 */
export type HttpErrorCode =
  | "HTTP_BAD_REQUEST"
  | "HTTP_NOT_FOUND"
  | "HTTP_BAD_METHOD"
  | "HTTP_TOO_LARGE"
  | "HTTP_KEY_REUSED"
  | "HTTP_TOO_MANY_STREAMS";

export function httpError(code: HttpErrorCode, message: string): KvsError<HttpErrorCode> {
  const retryable = code === "HTTP_TOO_MANY_STREAMS";
  return new KvsError(code, message, { outcome: "none", retryable });
}

export function badRequest(message: string): KvsError<HttpErrorCode> {
  return httpError("HTTP_BAD_REQUEST", message);
}

/**
 * @param what Such as "key".
 * @param where Ends the message, such as " on this node".
 */
export function notFound(what: string, where = ""): KvsError<HttpErrorCode> {
  return httpError("HTTP_NOT_FOUND", `${what} not found${where}`);
}

/** The first pattern that matches a code gives its status. */
const STATUSES: readonly (readonly [status: number, codes: RegExp])[] = [
  [401, /^UNAUTHENTICATED$/],
  [403, /^(?:FORBIDDEN|CERTIFICATE_REFUSED|TENANT_SUSPENDED)$/],
  [
    404,
    /^(?:HTTP_NOT_FOUND|COLLECTION_NOT_FOUND|(?:ACCOUNT|TENANT)_UNKNOWN|TXN_UNKNOWN_PREPARED)$/,
  ],
  [405, /^HTTP_BAD_METHOD$/],
  [409, /^DUPLICATE_|_EXISTS$|_NEEDED$|_CONFLICT$(?<!PATH_CONFLICT)|^BULK_WRITE_FAILED$/],
  [
    409,
    /^(?:TXN_(?:DEADLOCK|LOCK_TIMEOUT|PREPARED_DECIDED|READ_ONLY)|INDEX_(?:DROPPED|NOT_READY)|OPERATION_KILLED|PROMOTION_REFUSED)$/,
  ],
  [
    409,
    /^(?:CLUSTER_(?:FULL|VERSION)|CHANGES_OFF|HISTORY_OFF|TOO_MANY_ACCOUNTS|COLLECTION_IS_VIEW|TENANT_READ_ONLY)$/,
  ],
  [410, /^(?:CURSOR_EXPIRED|HISTORY_LOST|MOMENT_TOO_OLD|TXN_(?:ENDED|TIMEOUT|SNAPSHOT_TOO_OLD))$/],
  [410, /^TENANT_MOVED$/],
  [412, /^VERSION_MISMATCH$/],
  [413, /^(?!QUERY_|NET_).*_TOO_LARGE$|^MEMORY_LIMIT$|^TXN_TOO_MANY_KEYS$/],
  [422, /^(?:SCHEMA_VIOLATION|HTTP_KEY_REUSED)$/],
  [429, /^(?:RATE_LIMITED|HTTP_TOO_MANY_STREAMS|TOO_MANY_(?:CURSORS|TRANSACTIONS))$/],
  [500, /DAMAGED/],
  [503, /^(?:NOT_LEADER|SHUTTING_DOWN|PROMOTION_UNFINISHED)$/],
  [504, /^(?:DEADLINE_EXCEEDED|QUERY_TIME_LIMIT)$/],
  [507, /DISK_FULL$|^QUOTA_EXCEEDED$/],
  [400, /^(?:HTTP|BAD|CODEC|QUERY|UPDATE|INDEX|PROTOCOL|MOMENT)_/],
];

export function statusOf({ code, retryable }: KvsError): number {
  return STATUSES.find(([, codes]) => codes.test(code))?.[0] ?? (retryable ? 503 : 500);
}
