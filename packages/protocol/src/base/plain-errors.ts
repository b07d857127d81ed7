/** Errors without the keys, ids and versions of what is stored, for callers that may not read those. */
import { type ErrorDetails, KvsError } from "@kvs/env";

const PLAIN_TEXTS: ReadonlyMap<string, string> = new Map([
  ["DUPLICATE_KEY", "another document already has this key in a unique index"],
  ["VERSION_MISMATCH", "the current version does not match ifVersion; nothing was changed"],
  [
    "TXN_CONFLICT",
    "a concurrent write changed data that the transaction used; retry the transaction",
  ],
  ["TXN_DEADLOCK", "the transaction was rolled back to resolve a deadlock; retry the transaction"],
  [
    "TXN_LOCK_TIMEOUT",
    "timed out waiting for a lock held by another transaction; retry the transaction",
  ],
]);
const PLAIN_DETAILS: ReadonlySet<string> = new Set([
  "transaction",
  "index",
  "keyPattern",
  "mongoCode",
  "expected",
]);

/** Takes a `KvsError`, or the error of one operation in an answer. One that names nothing stored stays as it is. */
export function plainError<E extends { readonly code: string; readonly details: ErrorDetails }>(
  error: E,
): E {
  const { code } = error;
  const text = PLAIN_TEXTS.get(code);
  if (text === undefined) return error;
  const details = Object.fromEntries(
    Object.entries(error.details).filter(([name]) => PLAIN_DETAILS.has(name)),
  );
  if (!("outcome" in error)) return { ...error, message: `${code}: ${text}`, details };
  const { outcome, retryable } = error as unknown as KvsError;
  return new KvsError(code, text, { outcome, retryable, details }) as unknown as E;
}

/**
 * The details that hold keys, ids or values of documents. They travel between the layers and the
 * nodes, because the MongoDB gateway builds `keyValue` and `errInfo` from them.
 */
const DATA_DETAILS = /^(?:key|keyValue|keyPattern|document|errInfo)$/u;

/** The details that an application gets, and may log. Returns its argument if that holds no data. */
export function withoutData(details: ErrorDetails): ErrorDetails {
  const entries = Object.entries(details);
  const kept = entries.filter(([name]) => !DATA_DETAILS.test(name));
  return kept.length === entries.length ? details : Object.fromEntries(kept);
}
