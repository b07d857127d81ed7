import { type KvsError, type Random, backoffDelayMs } from "@kvs/env/internal";
import { type RequestKind, retryAfterMsOf } from "@kvs/protocol/internal";

/**
 * Which requests are retried after which failure. dispatcher.ts asks, and passes a retry on to
 * retry-queue.ts or pacer.ts. Bound requests, those of cursors and transactions, are never retried.
 *
 * | failure | reads | writes |
 * |---|---|---|
 * | connection lost before sending | again | again |
 * | connection lost after sending | again | again if numbered; else fails as unknown |
 * | retryable error with outcome none | again, 6 times | again, 6 times |
 * | `RATE_LIMITED` | again, in order, until the deadline | the same |
 * | `OVERLOADED` | again, 6 times | again, in order; 6 times once it is the first |
 * | `TOO_MANY_CURSORS` in a burst of queries | again, until the deadline | – |
 * | `CLUSTER_VERSION` if retryable | – | again, until the deadline |
 * | `DISK_FULL` | – | fails |
 * | `NOT_LEADER` | again, at the leader | again, at the leader |
 * | error with outcome unknown | – | again if numbered; else fails |
 * | any other error | fails | fails |
 * | no response before the deadline | fails | fails as unknown |
 *
 * Writes are numbered if the cluster has sessions. No write is executed twice, and a failed write
 * that may have been executed has the outcome `unknown`. A server lets a cursor's step wait before
 * it responds with `RATE_LIMITED`.
 */
export type RetryDecision = "again" | "fail";

/** The most attempts after retryable errors. They take about a second and a half in total. */
export const ATTEMPTS_MAX = 7;

/** Errors that a retry would get too, whatever their outcome. */
const FINAL_CODES: ReadonlySet<string> = new Set(["FORBIDDEN", "WRITE_OVERTAKEN"]);

/** The fields of a `PendingRequest` that decide about a retry. They are described there. */
export interface RetryState {
  readonly kind: RequestKind;
  readonly attempts: number;
  readonly isNumbered: boolean;
  readonly isInDoubt: boolean;
}

/** Decides about a request that was sent on a connection which is now lost or abandoned. */
export function decideAfterLoss({ kind, isNumbered }: RetryState): RetryDecision {
  if (kind.isBound) return "fail";
  return kind.isWrite && !isNumbered ? "fail" : "again";
}

/** Decides about a request whose response is an error other than `RATE_LIMITED`. */
export function decideAfterError(request: RetryState, error: KvsError): RetryDecision {
  const { kind, attempts, isNumbered, isInDoubt } = request;
  if (kind.isBound) return "fail";
  // This copy timed out, but an earlier one may have been executed, so retry until the deadline.
  if (isInDoubt && error.code === "DEADLINE_EXCEEDED") return "again";
  if (error.code === "SESSION_EXPIRED") {
    return error.outcome === "none" && isNumbered ? "again" : "fail"; // in another session
  }
  if (FINAL_CODES.has(error.code)) return "fail";
  const isSafe = error.outcome === "none" ? error.retryable : isNumbered;
  // During an election every node responds NOT_LEADER. The deadline bounds these retries, and
  // connection-pool.ts delays them. A write in doubt is also retried until its deadline.
  const hasAttemptsLeft = isInDoubt || attempts < attemptsMax(error);
  return isSafe && hasAttemptsLeft ? "again" : "fail";
}

/**
 * Decides about a request after `RATE_LIMITED`. It fails at once if the server's delay would pass
 * its deadline, `leftMs` from now. A write in doubt does not: the error would deny its effect.
 */
export function decideAfterRateLimit(
  request: RetryState,
  error: KvsError,
  leftMs: number,
): RetryDecision {
  if (request.kind.isBound) return "fail";
  return request.isInDoubt || retryAfterMsOf(error)! < leftMs ? "again" : "fail";
}

function attemptsMax({ code, details }: KvsError): number {
  if (code === "NOT_LEADER" || code === "CLUSTER_VERSION") return Infinity;
  if (code === "TOO_MANY_CURSORS" && details["isBurst"] === true) return Infinity;
  // The server has already freed what it could; an operator must do the rest.
  return code === "DISK_FULL" ? 1 : ATTEMPTS_MAX;
}

/** Redirects that are followed without a pause. More of them may be a loop. */
const REDIRECTS_AT_ONCE_MAX = 2;
/** Attempts with short pauses. Including the time to connect, they last about as long as an election. */
const SEARCH_QUICK_MAX = 8;
const SEARCH_BACKOFF_MAX_MS = 250;

/**
 * The delay before the client connects to the next node of a cluster.
 *
 * @param attempt 1 for the first attempt since a request succeeded.
 * @param isRedirect Whether the previous node named the leader.
 */
export function nextNodeDelayMs(attempt: number, isRedirect: boolean, random: Random): number {
  if (isRedirect && attempt <= REDIRECTS_AT_ONCE_MAX) return 0;
  return Math.min(
    backoffMs(Math.max(1, attempt - SEARCH_QUICK_MAX), random),
    SEARCH_BACKOFF_MAX_MS,
  );
}

const BACKOFF = { firstMs: 20, maxMs: 1000 };

/**
 * The delay before retry number `attempt`, counted from 1. It doubles with each attempt, and half
 * of it is random, so that clients do not all retry at once.
 */
export function backoffMs(attempt: number, random: Random): number {
  const fullMs = backoffDelayMs(BACKOFF, attempt);
  return fullMs / 2 + random.nextFloat() * (fullMs / 2);
}
