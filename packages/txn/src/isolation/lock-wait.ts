import type { KvsError, Span } from "@kvs/env";
import type { CommitRequester } from "../store/commit-log.ts";

/** The client request on whose behalf a write or a transaction takes its locks. */
export interface Requester extends CommitRequester {
  /** The request's tracing span. Absent unless the request is traced. */
  readonly span?: Span | undefined;
  /** Names the tenant or account whose quota of lock waits this request counts against. */
  readonly memoryQuota?: { readonly shareOwner?: string | undefined } | undefined;
  /** Whether the request will try other keys if this write changes nothing. */
  readonly triesOtherKeys?: boolean;
}

/** Describes a wait for a lock, for monitoring and administration. */
export interface LockWait {
  readonly waiter: LockParty;
  readonly holder: LockParty;
  /** When the wait began, in milliseconds on the monotonic clock. */
  readonly sinceMs: number;
  /** Returns a human-readable description of the key. */
  describeKey(): string;
  /**
   * Fails the wait with this error, in the same way as a timeout. It does nothing if the wait is
   * already over.
   */
  end(error: KvsError): void;
}

export interface LockParty {
  /** The id of a transaction, or a name for an autocommit write. */
  readonly id: string;
  readonly requester?: Requester | undefined;
  /**
   * The tracing span of the request that this transaction or write is currently serving, if that
   * request is traced.
   */
  readonly span?: Span | undefined;
}

/**
 * A location in the user's code, or a function that computes the location when an error message
 * needs it.
 */
export type CallSite = string | undefined | (() => string | undefined);
