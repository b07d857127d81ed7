/** Identifies a write that may be retried, and is executed at most once. */
export interface NumberedWrite {
  /** The id that `HostedReplica.openSession` returned. */
  readonly session: number;
  /** Its place among the writes of the session, from 1 on. */
  readonly sequence: number;
  /** The client will not retry writes below this number; 0 leaves the floor unchanged. */
  readonly floor: number;
  /** Whether another copy of it may have been executed, or may still arrive. */
  readonly isRepeated: boolean;
  /** Stands for the caller, who must be the one that opened the session. A server sets it; absent for the anonymous. */
  readonly owner?: number;
}

/**
 * Identifies a write or a commit by the numbers of a gateway's client, so that it is executed once. It has no form on
 * the wire: only code within the server can name one.
 */
export interface RetryableWrite {
  /** Stands for the session and its owner: at most 1024 bytes. */
  readonly session: Uint8Array;
  /** Grows from each write or transaction of the session to the next. */
  readonly number: number;
  /** Whether its owner may write nowhere. The question whether it has committed then stores nothing. */
  readonly isReadOnly?: boolean;
  /** Of a `commit`: the gateway's own answer. It is stored with the commit, or with the decision that there is none. */
  readonly answer?: Uint8Array | undefined;
  /** Of the question whether it has committed: receives the `answer` that counts, which may be that of an earlier copy. */
  readonly recall?: ((answer: Uint8Array | undefined) => void) | undefined;
}

/** How stale the data of a read may be. */
export interface Freshness {
  /** Milliseconds; `Infinity`: any age. */
  readonly maxStalenessMs: number;
  /** The data are not older than this version. */
  readonly minVersion: number;
}
