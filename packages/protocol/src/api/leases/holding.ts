/**
 * What the holder of a lease and the worker of a queue have in common. Each writes heartbeats, and loses what it holds when
 * these stop. No clock of a server decides that, because wall clocks jump and a leader's monotonic clock ends with its term.
 *
 *   holder  ── sends heartbeat n ─────────────── silence ──▶ its signal fires
 *   waiter  ─────────── first sees heartbeat n ─────────────── silence ──▶ takes over, if the heartbeat is still n
 *
 * 1. Each side measures on its own monotonic clock. The waiter begins later, so a holder that runs is told first.
 * 2. Safety needs no clock. A holder's transaction reads a document that the takeover writes, so one of them fails.
 * 3. A waiter stores how long it has seen heartbeat n, and a later waiter counts on from there. So
 *    processes that each live briefly take over together. The stored time is a sum of intervals that
 *    do not overlap, and therefore never exceeds the true silence.
 *
 * Source: Kubernetes' leader election, in which the candidate measures too.
 */
import {
  type CancelSignal,
  type Clock,
  type KvsError,
  type Random,
  type Timer,
  ignoreFailure,
  isKvsError,
  scheduleUpkeep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { badArgument, describeGiven, wholeTtlMs } from "../../base/arguments.ts";
import { TRANSACTION_TIMEOUT_MS } from "../../base/limits.ts";
import { type RetryOptions, checkRetryOptions } from "../../data/transaction-options.ts";
import type { Executor } from "../../executors/executor.ts";
import { type Collection, ExecutorCollection } from "../collections/collection.ts";
import type { Database } from "../database.ts";
import type { ExecutorTransaction, Transaction } from "../transactions/transaction.ts";

/** The platform's `AbortSignal` type, or `CancelSignal` if the program does not declare it. */
export type PlatformSignal = typeof globalThis extends { AbortSignal: { prototype: infer Signal } }
  ? Signal
  : CancelSignal;

export interface PlatformController {
  readonly signal: PlatformSignal;
  abort(reason: unknown): void;
}

/** Every runtime has it, and it reads nothing of the environment. */
declare const AbortController: new () => PlatformController;

/** Users pass these signals to `fetch` and to streams, which refuse that of a `CancelSource`. */
export function newController(): PlatformController {
  return new AbortController();
}

/** What holders need of their database handle. */
export interface HolderContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly database: Pick<Database, "collection" | "begin" | "transaction">;
  readonly executor: Executor;
  /** The handle calls these before it closes, and waits for them. A holder removes its own when it has ended. */
  readonly closers: Set<() => Promise<void>>;
  isClosed: boolean;
}

/** @returns The option, or its default. @throws {KvsError} `BAD_OPTION`. */
export function checkedTtlMs(ttlMs: number = 10_000): number {
  return wholeTtlMs(ttlMs, 100, 86_400_000);
}

/** The time from one heartbeat to the next. */
export function heartbeatMs(ttlMs: number): number {
  return ttlMs / 4;
}

/**
 * How long a holder may be silent. An outage of `ttlMs` can begin just before a heartbeat is due, and afterwards the client
 * needs time to find the leader.
 */
export function silenceMs(ttlMs: number): number {
  return ttlMs + 2 * heartbeatMs(ttlMs);
}

/** The members that the heartbeat documents of leases and workers have in common. */
export interface StoredHeartbeat {
  readonly ttlMs: number;
  readonly beat: number;
  /** Invariant 3. It counts only while its `beat` is that of the document. */
  readonly silence?: { readonly beat: number; readonly ms: number };
}

/** How long earlier waiters have seen the document's present heartbeat. */
export function storedSilenceMs({ beat, silence }: StoredHeartbeat): number {
  return silence?.beat === beat && silence.ms > 0 ? silence.ms : 0;
}

/**
 * Stores for later waiters that a heartbeat has not changed for `silentMs`. The write does nothing if
 * the heartbeat has changed by then. If the write fails, the takeover only comes later.
 *
 * @param filter Selects the holder's document.
 */
export function storeSilence(
  documents: Collection<object, unknown>,
  filter: object,
  heartbeat: StoredHeartbeat,
  silentMs: number,
): Promise<unknown> | undefined {
  const { beat } = heartbeat;
  const ms = Math.floor(silentMs);
  if (ms <= storedSilenceMs(heartbeat)) return undefined;
  return documents
    .updateOne({ ...filter, beat }, { $max: { silence: { beat, ms } } })
    .catch(ignoreFailure);
}

/** A collection whose requests do not delay a shutdown: see `CallerContext.shutdown`. */
export function collectionUntil(
  { executor }: HolderContext,
  name: string,
  shutdown: CancelSignal,
): Collection<object, unknown> {
  const execute: Executor["execute"] = (request, context) =>
    executor.execute(request, { ...context, shutdown });
  return new ExecutorCollection({ execute }, name);
}

/** The pause after a request has failed. */
export function retryMs(ttlMs: number): number {
  return Math.min(heartbeatMs(ttlMs) / 4, 500);
}

const PASSING: ReadonlySet<string> = new Set([
  "CONNECTION_LOST",
  "DEADLINE_EXCEEDED",
  "LOGIN_CHANGED",
  "MEMORY_LIMIT",
  "SESSION_EXPIRED",
  "TENANT_READ_ONLY",
  "TXN_CLOSED", // of a node's store; a handle that closes ends its holders first
  "WRITE_OVERTAKEN",
]);

/** Whether a request that is safe to repeat may succeed later. */
export function isOutage(error: unknown): error is KvsError {
  if (!isKvsError(error)) return false;
  return error.retryable || error.outcome === "unknown" || PASSING.has(error.code);
}

export interface Fence {
  readonly ttlMs: number;
  /** Fires when the holder learns of its loss. */
  readonly signal: CancelSignal;
  /** Reads the document that a takeover writes. */
  read(tx: Transaction): Promise<unknown>;
  /** The first step of each attempt. @throws {KvsError} `LEASE_LOST`. */
  enter(tx: Transaction): Promise<void>;
}

/**
 * Ends a transaction that has read a takeover, and waits until the takeover is durable. Call it
 * before the holder gives up, because a failover may still undo what a callback has read.
 *
 * @throws {KvsError} A retryable error if the takeover may be lost.
 */
export async function confirmLoss(tx: Transaction): Promise<void> {
  await (tx as Partial<ExecutorTransaction>).rollBackAndConfirm?.();
}

/**
 * Runs a transaction that commits only for the present holder: rule 2.
 *
 * The locks of a frozen holder would keep its successor waiting. So the transaction may be idle only as long as its holder may
 * be silent, and a holder that runs keeps it busy.
 */
export async function runFenced<R>(
  { clock, database }: HolderContext,
  fence: Fence,
  body: (tx: Transaction) => Promise<R>,
  options: RetryOptions = {},
): Promise<R> {
  checkFenced(body, options);
  const { signal } = fence;
  const timeoutMs = Math.min(Math.ceil(silenceMs(fence.ttlMs)), TRANSACTION_TIMEOUT_MS);
  const attempt = async (tx: Transaction): Promise<R> => {
    throwIfCanceled(signal);
    await fence.enter(tx);
    // A read that meets a failover ends the transaction. Only its error allows another attempt; later calls get `TXN_ENDED`.
    let failure: KvsError | undefined;
    const keepBusy = (): Timer =>
      scheduleUpkeep(clock, timeoutMs / 6, () => {
        if (signal.aborted) return;
        fence.read(tx).catch((error: unknown) => {
          ignoreFailure(error);
          if (isKvsError(error, "CONNECTION_LOST", "DEADLINE_EXCEEDED")) failure ??= error;
        });
        timer = keepBusy();
      });
    let timer = keepBusy();
    const unlock = (): void => void tx.rollback().catch(ignoreFailure);
    signal.addEventListener("abort", unlock);
    try {
      const result = await body(tx);
      throwIfCanceled(signal);
      if (failure !== undefined) throw failure;
      return result;
    } catch (error) {
      throw isKvsError(error, "TXN_ENDED") ? (failure ?? error) : error;
    } finally {
      timer.cancel();
      signal.removeEventListener("abort", unlock);
    }
  };
  throwIfCanceled(signal);
  try {
    return await database.transaction(attempt, { timeoutMs, ...options });
  } catch (error) {
    throw signal.aborted && isKvsError(error) && error.outcome === "none" ? signal.reason : error;
  }
}

function checkFenced(body: unknown, options: RetryOptions): void {
  if (typeof body !== "function")
    throw badArgument(
      "body",
      `the transaction body must be a function, but got ${describeGiven(body)}`,
    );
  checkRetryOptions(options);
  if (typeof options !== "object" || (options.isolation ?? "serializable") !== "serializable") {
    const message =
      'a transaction under a lease or job must be serializable; remove the option "isolation"';
    throw badArgument("isolation", message);
  }
}
