import type { DocumentObject, DocumentValue } from "@kvs/codec";
import { badArgument, checkInteger, describeGiven } from "../base/arguments.ts";
import { KnownOptions, type OptionNames } from "../base/known-options.ts";
import { TRANSACTION_TIMEOUT_MS_MAX } from "../base/limits.ts";
import type { Claims } from "./document-rules.ts";

/**
 * The isolation level, which decides what a transaction sees of other transactions.
 *
 * - `read-committed`: each call sees what was committed before that call, so two calls may see
 *   different data. Writes to the same key wait for each other.
 * - `snapshot`: all reads see one snapshot. The transaction cannot write a key that another has
 *   written since that snapshot.
 * - `serializable`: transactions behave as if they had run one at a time, in an order that agrees
 *   with real time.
 */
export type Isolation = "read-committed" | "snapshot" | "serializable";

/** Options for `db.begin` and `db.transaction`. */
export interface TransactionOptions {
  /** The isolation level. Default: `serializable`. */
  readonly isolation?: Isolation;
  /**
   * When a write locks its key: at once (`pessimistic`), or only at the commit (`optimistic`).
   * Default: `pessimistic`.
   */
  readonly mode?: "pessimistic" | "optimistic";
  /** Makes the transaction read-only, so that it never waits or conflicts. Default: false. */
  readonly readOnly?: boolean;
  /**
   * Rolls the transaction back after this many idle milliseconds, from 1 to an hour. A server caps
   * it at `limits.transaction_timeout`, which is 10 minutes by default. Default: 60,000.
   */
  readonly timeoutMs?: number;
}

/** How `transaction` retries after a conflict. */
export interface RetryOptions extends TransactionOptions {
  /** No new attempt begins after this many milliseconds. Default: 30,000. */
  readonly deadlineMs?: number;
  /** The maximum number of attempts. Default: as many as the deadline allows. */
  readonly attempts?: number;
}

export interface BeginOptions extends TransactionOptions {
  /**
   * The id of an open transaction of the same store, which is continued in this database. It is committed once each of its
   * executors was asked to commit, and all get the same answer; any of them rolls it back. It has no form on the wire.
   */
  readonly joins?: string;
  /**
   * The id of the failed attempt that this transaction repeats. It keeps that attempt's age, and after conflicts it
   * reserves what conflicted, for which `begin` may wait. An id that the database does not know is ignored.
   */
  readonly retryOf?: string | undefined;
  /**
   * The time until the caller stops retrying. A queue that would not serve the transaction by then
   * refuses it with `DEADLINE_EXCEEDED`.
   */
  readonly timeLeftMs?: number | undefined;
  /**
   * How long `begin` may wait for its turn. The transaction then fails with `TXN_CONFLICT`, and its
   * retry keeps the position. It has no form on the wire.
   */
  readonly waitMsMax?: number | undefined;
  /** Lets a client return the transaction before its server has answered. A failure to begin then fails its requests. */
  readonly isAhead?: boolean | undefined;
  /**
   * Allows the transaction to read commits that have their position in the log, but are not durable yet. The caller must
   * keep what it reads to itself until a commit, a prepare or a rollback with `confirmsReads` has succeeded.
   */
  readonly followsCommits?: boolean | undefined;
  /** The id that a server has promised for it. It has no form on the wire. */
  readonly id?: string | undefined;
  /** As `CallerContext.claims`, for all requests of the transaction. */
  readonly claims?: Claims | undefined;
  /** The most that the transaction may store. It has no form on the wire. */
  readonly writeBytesMax?: number | undefined;
}

/** What a server adds to options, quotas and exchanges, so that the pools behind it can give each caller a share. It has no form on the wire. */
export interface ShareOwned {
  /** The tenant or account whose shares are used, as `MemoryBudget` takes it. Absent on a server with one account or none. */
  readonly shareOwner?: string | undefined;
}

const ISOLATIONS: readonly unknown[] = ["read-committed", "snapshot", "serializable"];
const NONE: TransactionOptions = {};
const MODES: readonly unknown[] = ["pessimistic", "optimistic"];

const NAMES: OptionNames<TransactionOptions> = {
  isolation: true,
  mode: true,
  readOnly: true,
  timeoutMs: true,
};
const BEGIN_OPTIONS: KnownOptions<TransactionOptions> = new KnownOptions("begin", NAMES);
const RETRY_OPTIONS: KnownOptions<RetryOptions> = new KnownOptions("transaction", {
  ...NAMES,
  deadlineMs: true,
  attempts: true,
});

/**
 * Checks the options of `begin`.
 *
 * @returns The options that were given, and no others.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkTransactionOptions(
  options: Isolation | TransactionOptions = {},
): TransactionOptions {
  const { isolation, mode, readOnly, timeoutMs } =
    typeof options === "string" ? { isolation: options } : BEGIN_OPTIONS.read(options);
  if ((isolation ?? mode ?? readOnly ?? timeoutMs) === undefined) return NONE; // most have none
  requireOneOf("isolation", isolation, ISOLATIONS);
  requireOneOf("mode", mode, MODES);
  requireOneOf("readOnly", readOnly, [true, false]);
  checkInteger("timeoutMs", timeoutMs, 1, TRANSACTION_TIMEOUT_MS_MAX);
  return {
    ...(isolation === undefined ? {} : { isolation }),
    ...(mode === undefined ? {} : { mode }),
    ...(readOnly === undefined ? {} : { readOnly }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  };
}

/** The limits of retries, and the options of each attempt. */
export interface CheckedRetries {
  readonly deadlineMs?: number | undefined;
  readonly attempts?: number | undefined;
  readonly begin: Isolation | TransactionOptions;
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkRetryOptions(options: Isolation | RetryOptions = {}): CheckedRetries {
  if (typeof options === "string") return { begin: options };
  const { deadlineMs, attempts, ...begin } = RETRY_OPTIONS.read(options);
  checkInteger("deadlineMs", deadlineMs, 1);
  checkInteger("attempts", attempts, 1);
  return { deadlineMs, attempts, begin };
}

/** The fields of a BEGIN, as a document. @throws {KvsError} `BAD_OPTION`. */
export function transactionOptionsDocument(
  options: Isolation | (BeginOptions & ShareOwned) | undefined,
): DocumentObject {
  if (typeof options !== "object") return { ...checkTransactionOptions(options) };
  return { ...forwardedOptions(options), ...attemptOptions(options) };
}

/**
 * The public options among those of an executor, for a database that knows no others.
 *
 * @throws {KvsError} `BAD_OPTION`, also for an option without which the transaction would lose its rules or its atomicity.
 */
export function forwardedOptions(options: BeginOptions): TransactionOptions {
  for (const name of ["joins", "claims"] as const) {
    if (options[name] !== undefined)
      throw badArgument(
        name,
        `this database does not support the transaction option "${name}"; connect to a kvs-server instead`,
      );
  }
  return publicOptions(options);
}

function publicOptions({ isolation, mode, readOnly, timeoutMs }: BeginOptions): TransactionOptions {
  return checkTransactionOptions({ isolation, mode, readOnly, timeoutMs } as TransactionOptions);
}

/**
 * The counterpart of `transactionOptionsDocument`. Unknown members come from a newer client, and are ignored.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function readTransactionOptions(document: DocumentValue): BeginOptions {
  const isObject = typeof document === "object" && document !== null;
  const given = (isObject ? document : {}) as BeginOptions;
  return { ...publicOptions(given), ...attemptOptions(given) };
}

/** The options that `Database.transaction` adds for an attempt. */
function attemptOptions({ retryOf, timeLeftMs, followsCommits }: BeginOptions): {
  readonly retryOf?: string;
  readonly timeLeftMs?: number;
  readonly followsCommits?: true;
} {
  return {
    ...(typeof retryOf === "string" && { retryOf }),
    ...(typeof timeLeftMs === "number" && timeLeftMs >= 0 && { timeLeftMs }),
    ...(followsCommits === true && { followsCommits }),
  };
}

function requireOneOf(name: string, value: unknown, allowed: readonly unknown[]): void {
  if (value === undefined || allowed.includes(value)) return;
  const names = allowed.map((each) => JSON.stringify(each)).join(", ");
  throw badArgument(name, `"${name}" must be one of ${names}, but got ${describeGiven(value)}`);
}
