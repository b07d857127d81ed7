import { type KvsError, type Random, backoffDelayMs } from "@kvs/env/internal";
import { type RequestKind, retryAfterMsOf } from "@kvs/protocol/internal";

/**
 * Which requests are retried after which failure:
 *
 * | what happened | reads | writes | steps of cursors |
 * |---|---|---|---|
 * | not sent, the connection was lost | again | again | fails |
 * | sent, the connection was lost | again | with a number: again; else fails: unknown | fails |
 * | answered: retryable, outcome none | again, 6 times | again, 6 times | fails |
 * | answered: over a rate | again, in order, until the deadline | the same | fails; the server lets them wait first |
 * | answered: overloaded | again, 6 times | again, in order; 6 times once it is the first | fails |
 * | answered: a burst of queries has all cursors | again, until the deadline | – | – |
 * | answered: the disk is full | – | fails | fails |
 * | answered: another node leads | again there | again there | fails |
 * | answered: outcome unknown | – | with a number: again; else fails | fails |
 * | answered: any other error | fails | fails | fails |
 * | no answer before the deadline | fails | fails: unknown | fails |
 *
 * Writes are numbered if the cluster has sessions. No write is executed twice, and a failed write that may have been
 * executed has the outcome `unknown`.
 */
export type RetryDecision = "again" | "fail";

/** The most attempts of a request that meets retryable errors. They take about a second and a half. */
export const ATTEMPTS_MAX = 7;

/** Whatever the outcome, the next copy would be refused, too. */
const FINAL_CODES: ReadonlySet<string> = new Set(["FORBIDDEN", "WRITE_OVERTAKEN"]);

/** The state of a request that decides about a retry. */
export interface RetryState {
  readonly kind: RequestKind;
  /** Times it was sent and answered with an error. */
  readonly attempts: number;
  /** Whether it is a numbered write, whose repetitions the cluster recognizes. */
  readonly isNumbered: boolean;
  /** Whether a copy of it was sent and not answered. */
  readonly isInDoubt: boolean;
}

/** What to do with a request whose connection was lost. */
export function decideAfterLoss({ kind, isNumbered }: RetryState): RetryDecision {
  if (kind.isBound) return "fail";
  return kind.isWrite && !isNumbered ? "fail" : "again";
}

/** What to do with a request that was answered with an error. */
export function decideAfterError(request: RetryState, error: KvsError): RetryDecision {
  const { kind, attempts, isNumbered, isInDoubt } = request;
  if (kind.isBound) return "fail";
  // The error concerns only this copy. An earlier one may have been executed, so retry until the deadline.
  if (isInDoubt && error.code === "DEADLINE_EXCEEDED") return "again";
  if (error.code === "SESSION_EXPIRED") {
    return error.outcome === "none" && isNumbered ? "again" : "fail"; // in another session
  }
  if (FINAL_CODES.has(error.code)) return "fail";
  const isSafe = error.outcome === "none" ? error.retryable : isNumbered;
  // During an election every node answers NOT_LEADER. The deadline bounds these retries, and the pool paces them.
  // A write in doubt is also retried until its deadline.
  const hasAttemptsLeft = isInDoubt || attempts < attemptsMax(error);
  return isSafe && hasAttemptsLeft ? "again" : "fail";
}

/**
 * What to do with a request that was answered with `RATE_LIMITED`. One whose turn comes too late fails at once, unless
 * an earlier copy may have been executed: that error would say that nothing happened.
 *
 * @param leftMs The time until its deadline.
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
  if (code === "NOT_LEADER" || (code === "TOO_MANY_CURSORS" && details["isBurst"] === true))
    return Infinity;
  // The server has already freed what it could; an operator must do the rest.
  return code === "DISK_FULL" ? 1 : ATTEMPTS_MAX;
}

/** Redirects that are followed without a pause. More of them may be a loop. */
const REDIRECTS_AT_ONCE_MAX = 2;
/** Attempts with short pauses. Including the time to connect, they last about as long as an election. */
const SEARCH_QUICK_MAX = 8;
const SEARCH_BACKOFF_MAX_MS = 250;

/**
 * How long to wait before the next node of a cluster is asked.
 *
 * @param attempt 1 for the first after a request was answered.
 * @param isTold Whether the previous node named the leader.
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
 * The pause before a retry. It doubles with each attempt, and half of it is random, so that clients do not all retry at
 * once.
 *
 * @param attempt 1 for the first repetition.
 */
export function backoffMs(attempt: number, random: Random): number {
  const fullMs = backoffDelayMs(BACKOFF, attempt);
  return fullMs / 2 + random.nextFloat() * (fullMs / 2);
}
