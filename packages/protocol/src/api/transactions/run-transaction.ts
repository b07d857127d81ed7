import { type Clock, KvsError, type Random, isKvsError, sleep } from "@kvs/env";
import {
  ContentionQueue,
  type Ticket,
  backoffDelayMs,
  noTrace,
  withoutCode,
} from "@kvs/env/internal";
import type { Transaction } from "./transaction.ts";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import {
  type BeginOptions,
  type CheckedRetries,
  checkRetryOptions,
  type Isolation,
  type RetryOptions,
  type TransactionOptions,
} from "../../data/transaction-options.ts";
import { PendingCalls } from "./pending-calls.ts";

export const DEADLINE_MS_DEFAULT = 30_000;
/** The pause before a retry is a random fraction of this delay. */
const RETRY = { firstMs: 2, maxMs: 500 };
/** Other callers free slots without notice, so the first call that waits for one asks this often. */
const SLOT_POLL_MS = 50;
/** No store has more open transactions. */
const SLOTS_MAX = 10_000;

/** What `runTransaction` needs of a transaction. */
interface Attempt extends Pick<Transaction, "id" | "rollback"> {
  commit(): Promise<unknown>;
  /** As that of `ExecutorTransaction`. */
  sendSingly?(): void;
  /** As those of `ExecutorTransaction`. */
  trackCalls?(pending: PendingCalls): void;
  delayClose?(commit: Promise<unknown>): Promise<unknown>;
  /** As that of `ExecutorTransaction`. */
  rollBackAndConfirm?(): Promise<void>;
}

/** The dependencies of `runTransaction`. */
export interface TransactionRunner<T extends Attempt = Transaction> {
  readonly clock: Clock;
  readonly random: Random;
  /** The result of `newSlotQueue`, which the calls of one database share. */
  readonly slots?: ContentionQueue;
  readonly begin: (
    options: Isolation | TransactionOptions,
    attempt: Pick<BeginOptions, "retryOf" | "timeLeftMs">,
  ) => Promise<T>;
}

/**
 * Creates the queue in which calls wait while too many transactions are open. If thousands of them
 * retried independently, their refusals would take the CPU time that the open transactions need.
 */
export function newSlotQueue(clock: Clock): ContentionQueue {
  const subject = "a transaction, because too many are open";
  return new ContentionQueue({ clock, trace: noTrace, subject, stallMs: SLOT_POLL_MS });
}

/**
 * Runs a body in transactions until one commits. See `Database.transaction`.
 *
 * Pauses are drawn evenly from a range that doubles, so that conflicting transactions do not collide again. Source:
 * Brooker, "Exponential Backoff And Jitter" (AWS, 2015), full jitter.
 */
export async function runTransaction<R, T extends Attempt = Transaction>(
  runner: TransactionRunner<T>,
  body: (tx: T) => Promise<R>,
  options: RetryOptions = {},
): Promise<R> {
  if (typeof body !== "function") {
    const expected =
      "the first argument of transaction must be a function, as in transaction(async (tx) => { … })";
    throw badArgument("body", `${expected}, but got ${describeGiven(body)}`);
  }
  const { clock, slots = newSlotQueue(clock) } = runner;
  const { deadlineMs = DEADLINE_MS_DEFAULT, ...retries } = checkRetryOptions(options);
  // A larger burst would only flood the connection with begins that are refused.
  if (slots.runningCount === SLOTS_MAX) slots.limitTo(SLOTS_MAX);
  const ticket = slots.arrive(clock.monotonicMs() + deadlineMs);
  try {
    return await repeat({ ...runner, slots }, body, retries, ticket);
  } finally {
    slots.leave(ticket);
  }
}

/** The call keeps its turn among `slots` between its attempts, unless an attempt finds no slot. */
async function repeat<R, T extends Attempt>(
  { clock, random, slots, begin }: Required<TransactionRunner<T>>,
  body: (tx: T) => Promise<R>,
  { attempts, begin: options }: CheckedRetries,
  ticket: Ticket,
): Promise<R> {
  const leftMs = (): number => Math.max(0, Math.ceil(ticket.deadlineMs - clock.monotonicMs()));
  let tx: T | undefined;
  let sendsSingly = false;
  const first = slots.take(ticket);
  if (first !== undefined) await first;
  for (let tries = 1; ; tries++) {
    try {
      tx = await begin(options, { retryOf: tx?.id, timeLeftMs: leftMs() });
      const result = await runOnce(tx, body, sendsSingly);
      slots.release(ticket, true);
      return result;
    } catch (error) {
      if (!mayRepeat(error) || leftMs() === 0 || tries === attempts) throw error;
      // A server whose limits cannot take the writes of `atCommit` together would refuse every attempt.
      sendsSingly ||= isKvsError(error, "OVERLOADED", "RATE_LIMITED");
      const pauseMs = Math.min(backoffDelayMs(RETRY, tries) * random.nextFloat(), leftMs());
      await (lacksSlot(error) ? untilSlot(slots, ticket, error) : sleep(clock, pauseMs));
    }
  }
}

/** @throws The refusal, if the call's deadline passes first. */
async function untilSlot(slots: ContentionQueue, ticket: Ticket, refusal: unknown): Promise<void> {
  slots.limitTo(slots.runningCount - 1);
  slots.release(ticket);
  await slots.take(ticket)?.catch(() => Promise.reject(refusal));
}

function lacksSlot(error: unknown): boolean {
  return isKvsError(error, "TOO_MANY_TRANSACTIONS", "TXN_TOO_MANY");
}

function mayRepeat(error: unknown): error is KvsError {
  return isKvsError(error) && error.retryable && error.outcome === "none";
}

async function runOnce<R, T extends Attempt>(
  tx: T,
  body: (tx: T) => Promise<R>,
  sendsSingly: boolean,
): Promise<R> {
  if (sendsSingly) tx.sendSingly?.();
  const calls = new PendingCalls();
  tx.trackCalls?.(calls);
  let result: R;
  try {
    result = await body(tx);
  } catch (error) {
    return await rollBackAfter(tx, error);
  }
  const pending = calls.finish();
  try {
    await (pending === undefined ? tx.commit() : commitAfter(tx, pending));
  } catch (error) {
    if (!isPrepared(error)) throw error;
  }
  return result;
}

/** The body has returned, so a `close` of the database waits for its pending calls and the commit. */
function commitAfter(tx: Attempt, pending: Promise<void>): Promise<unknown> {
  const commit = pending.then(
    () => tx.commit(),
    (error: unknown) => rollBackAfter(tx, error),
  );
  return tx.delayClose?.(commit) ?? commit;
}

/** Rolls back, and throws the error of the body or of one of its calls. */
async function rollBackAfter(tx: Attempt, error: unknown): Promise<never> {
  // The body may have read a commit that is not durable yet. If that is lost, it must run again.
  if (tx.rollBackAndConfirm !== undefined && mayRevealData(error))
    await tx.rollBackAndConfirm().catch((doubt: unknown) => throwWithCause(doubt, error));
  else await tx.rollback().catch(() => undefined); // the body's error is more useful
  throw waitedForItself(error, tx) ?? error;
}

/**
 * Throws why a rollback has failed, with the body's error as its cause. After a conflict, that error
 * came from rows that were lost, and must not leave the call.
 */
function throwWithCause(error: unknown, cause: unknown): never {
  if (!isKvsError(error) || error.code === "TXN_CONFLICT" || error === cause) throw error;
  const { code, outcome, retryable, details } = error;
  throw new KvsError(code, withoutCode(error), { outcome, retryable, details, cause });
}

/** Whether an error of a body may depend on what the body has read. */
function mayRevealData(error: unknown): boolean {
  if (mayRepeat(error)) return false;
  return !isKvsError(error, "DEADLINE_EXCEEDED", "TXN_ENDED", "CLIENT_CLOSED");
}

/**
 * The error for a body that has waited for a call outside of its transaction, while that call waited for a lock of the
 * transaction. Another attempt would do the same. The wait cannot be refused when it begins: a call that the body does not
 * await gets its lock after the commit.
 */
function waitedForItself(error: unknown, { id }: Attempt): KvsError | undefined {
  if (!isKvsError(error)) return undefined;
  // A client repeats the call until its deadline, and then names the last refusal.
  const wait = error.code === "DEADLINE_EXCEEDED" ? error.cause : error;
  if (!isKvsError(wait, "TXN_LOCK_TIMEOUT") || wait.details["holder"] !== id) return undefined;
  const { code, outcome, details } = error;
  const key = /a lock on (.+), held by/su.exec(wait.message)?.[1] ?? "a key"; // details hold no keys
  const message =
    `transaction ${id} blocked itself: its body waited for a write to ${key} ` +
    "that was made outside the transaction, while the transaction held the lock; " +
    "inside the body, use tx instead of the database: tx.put(…), tx.collection(…)" +
    (outcome === "none" ? "" : ". That write may still take effect");
  return new KvsError(code, message, { outcome, retryable: false, details, cause: error });
}

/** Whether the body prepared the transaction. Its coordinator then decides, so there is nothing to commit. */
function isPrepared(error: unknown): boolean {
  return isKvsError(error, "TXN_ENDED") && error.details["preparedAs"] !== undefined;
}
