import type { CancelSignal, KvsError, Span } from "@kvs/env";

/** The request for which a write or a transaction takes its locks. */
export interface Requester {
  /** Once it is set, the waits for locks fail with its reason, which is a `KvsError` with the outcome `none`. */
  readonly kill?: CancelSignal | undefined;
  /** Absent unless the request is traced. */
  readonly span?: Span | undefined;
  /** Names the tenant or account whose share of the waits for locks the request uses. */
  readonly memoryQuota?: { readonly shareOwner?: string | undefined } | undefined;
  /** Whether the request goes on with other keys if this write changes nothing. */
  readonly triesOtherKeys?: boolean;
}

/** A wait for a lock, as an operator sees it. */
export interface LockWait {
  readonly waiter: LockParty;
  readonly holder: LockParty;
  /** When it began, on the monotonic clock. */
  readonly sinceMs: number;
  /** The key as people call it. */
  describeKey(): string;
  /** Fails the wait as its timeout would, with this error. It does nothing once the wait is over. */
  end(error: KvsError): void;
}

export interface LockParty {
  /** The id of a transaction, or a name for an autocommit write. */
  readonly id: string;
  readonly requester?: Requester | undefined;
  /** The span of the request that it works for now, if that is traced. */
  readonly span?: Span | undefined;
}

/** A place in the user's code, or a function that finds it out if a message needs it. */
export type CallSite = string | undefined | (() => string | undefined);
