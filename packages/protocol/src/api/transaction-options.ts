import type { DocumentObject, DocumentValue } from "@kvs/codec";
import { badArgument, checkInteger, describeGiven } from "./arguments.ts";
import type { BeginOptions, ShareOwned } from "../executors/executor.ts";
import { KnownOptions, type OptionNames } from "./known-options.ts";
import { TRANSACTION_TIMEOUT_MS_MAX } from "../wire/limits.ts";
import type { Isolation, RetryOptions, TransactionOptions } from "./transaction.ts";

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
  const { retryOf, shareOwner: _shareOwner, ...others } = options;
  return { ...checkTransactionOptions(others), ...(retryOf !== undefined && { retryOf }) };
}

/**
 * The counterpart of `transactionOptionsDocument`. Unknown members come from a newer client, and are ignored.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function readTransactionOptions(document: DocumentValue): BeginOptions {
  const isObject = typeof document === "object" && document !== null;
  const { isolation, mode, readOnly, timeoutMs, retryOf } = (
    isObject ? document : {}
  ) as BeginOptions;
  const options = checkTransactionOptions({
    isolation,
    mode,
    readOnly,
    timeoutMs,
  } as TransactionOptions);
  return typeof retryOf === "string" ? { ...options, retryOf } : options;
}

function requireOneOf(name: string, value: unknown, allowed: readonly unknown[]): void {
  if (value === undefined || allowed.includes(value)) return;
  const names = allowed.map((each) => JSON.stringify(each)).join(", ");
  throw badArgument(name, `${name} is one of ${names}, not ${describeGiven(value)}`);
}
