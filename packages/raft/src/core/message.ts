/**
 * What nodes of a group say to each other. Plain values; the arrays inside are shared and immutable.
 *
 * Names follow the paper: a *request* goes out, a *response* answers it. Terms are those of the
 * sender when it sent, but for pre-votes: they carry the term that the sender would campaign in.
 */
import type { Configuration } from "./configuration.ts";
import { type EntryBatch } from "./entry.ts";
import { type GroupId, type LogIndex, type NodeId, type Term } from "./ids.ts";

interface Envelope {
  readonly group: GroupId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** A request for a vote or a pre-vote (Raft paper §5.2; Ongaro's dissertation §9.6). */
export interface VoteRequest extends Envelope {
  readonly type: "vote-request";
  readonly isPreVote: boolean;
  /**
   * Whether the leader asked the sender to campaign. If so, nodes may vote even though they still
   * hear from that leader.
   */
  readonly isTransfer: boolean;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface VoteResponse extends Envelope {
  readonly type: "vote-response";
  readonly isPreVote: boolean;
  readonly granted: boolean;
  /** The responder's last log index, from which a candidate may learn that it lacks entries. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

/**
 * The leader's request to append zero or more entries after the entry at `prevIndex` and `prevTerm`
 * (AppendEntries, Raft paper §5.3).
 */
export interface AppendRequest extends Envelope {
  readonly type: "append-request";
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly EntryBatch[];
  readonly commitIndex: LogIndex;
  /**
   * The highest log index that every voter other than a witness has stored. Witnesses may discard
   * the entries up to this index.
   */
  readonly stableIndex: LogIndex;
}

/**
 * A follower's response to an `AppendRequest`. Either its log matches the leader's up to
 * `matchIndex`, or it does not match at `rejectedIndex`.
 */
export interface AppendResponse extends Envelope {
  readonly type: "append-response";
  readonly accepted: boolean;
  /**
   * The index up to which the follower's log is durable and matches the leader's. It has no meaning
   * if the request was rejected.
   */
  readonly matchIndex: LogIndex;
  /** The `prevIndex` that did not match, or 0 if the request was accepted. */
  readonly rejectedIndex: LogIndex;
  /**
   * The index from which the leader should retry after a rejection: the follower's last entry, up
   * to `prevIndex`, whose term is at most the request's `prevTerm`.
   */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

/**
 * A heartbeat, which tells a follower that the leader is alive. The responses confirm that the
 * sender is still the leader.
 */
export interface HeartbeatRequest extends Envelope {
  readonly type: "heartbeat-request";
  /** The number of this heartbeat round, which the response repeats. It increases within a term. */
  readonly round: number;
  /** The leader's commit index, capped at the last index that this follower is known to match. */
  readonly commitIndex: LogIndex;
  readonly stableIndex: LogIndex;
  /** The format version of the leader's data, to which followers upgrade theirs. Default: 1. */
  readonly format?: number;
  /**
   * Asks for the follower's wall clock, and tells it how far that clock was found to be ahead.
   * Raft itself ignores this field.
   */
  readonly clock?: { readonly askedMs: number; readonly errorMs: number };
}

export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeat-response";
  readonly round: number;
  /**
   * The number of ticks for which the sender promises not to vote for another node, even if its
   * connection to the leader breaks. Leases rely on this promise. 0 means no promise.
   */
  readonly patienceTicks: number;
  /** The newest data format version that the sender's software supports. Default: 1. */
  readonly newestFormat?: number;
  /** The format version of the sender's data on disk. Default: 1. */
  readonly format?: number;
  /**
   * Whether the sender's state cannot be trusted, so that leadership must not be transferred to it.
   * This field is sent only together with `format` and `newestFormat`.
   */
  readonly isWithdrawn?: boolean;
  /**
   * The bytes of entries that the sender can still store, if its disk is nearly full. This field is
   * sent only together with `format` and `newestFormat`.
   */
  readonly roomBytes?: number;
  /** The response to the request's `clock`. Send it only then, because release 0.3.0 misreads it. */
  readonly clock?: { readonly askedMs: number; readonly wallMs: number };
}

/**
 * A node's data format versions: the newest that its software supports, and the version that its
 * data on disk currently uses.
 */
export interface NodeFormats {
  readonly newest: number;
  readonly current: number;
}

/** An idle leader's request that followers pause their timers if they are fully caught up. */
export interface HibernateRequest extends Envelope {
  readonly type: "hibernate-request";
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
}

export interface HibernateResponse extends Envelope {
  readonly type: "hibernate-response";
  readonly accepted: boolean;
  /** The `lastIndex` of the request that this message responds to. */
  readonly lastIndex: LogIndex;
}

/** Identifies a snapshot, and gives its size and checksum. */
export interface SnapshotMetadata {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
  /** The size of the snapshot. It is 0 for a witness, which receives no snapshot data. */
  readonly sizeBytes: number;
  /** The checksum of the whole snapshot. The receiver must verify it before installing. */
  readonly checksum: number;
}

/**
 * Carries one chunk of a snapshot. If `data` is empty, it only asks how many bytes the receiver
 * already has.
 */
export interface SnapshotRequest extends Envelope {
  readonly type: "snapshot-request";
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly data: Uint8Array;
  /** The checksum of `data`. */
  readonly checksum: number;
}

/** Reports that the receiver has durably stored the first `offset` bytes of a snapshot. */
export interface SnapshotResponse extends Envelope {
  readonly type: "snapshot-response";
  readonly index: LogIndex;
  readonly offset: number;
}

/**
 * Transfers leadership. It tells the receiver to start an election immediately, provided that its
 * log ends at the same entry as the leader's (Ongaro's dissertation §3.10).
 */
export interface TimeoutNow extends Envelope {
  readonly type: "timeout-now";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

/**
 * A follower's request for an index at which a read is linearizable (ReadIndex, Ongaro's
 * dissertation §6.4).
 */
export interface ReadRequest extends Envelope {
  readonly type: "read-request";
  /** A unique id for this request, which the response repeats. */
  readonly context: number;
}

export interface ReadResponse extends Envelope {
  readonly type: "read-response";
  readonly context: number;
  readonly index: LogIndex;
}

/**
 * Requests the entries after `prevIndex` from a peer. A node sends it if it has lost payloads, or
 * has learned that a witness has a longer log.
 */
export interface FetchRequest extends Envelope {
  readonly type: "fetch-request";
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
}

export interface FetchResponse extends Envelope {
  readonly type: "fetch-response";
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  /**
   * The entries after `prevIndex`. Empty if the responder's log differs at `prevIndex`, or was
   * compacted past it.
   */
  readonly entries: readonly EntryBatch[];
  /** The last index of the responder's log, which may be beyond the end of `entries`. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** An earlier `prevIndex` to retry with, if the logs did not match. */
  readonly hintIndex: LogIndex;
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | HeartbeatRequest
  | HeartbeatResponse
  | HibernateRequest
  | HibernateResponse
  | SnapshotRequest
  | SnapshotResponse
  | TimeoutNow
  | ReadRequest
  | ReadResponse
  | FetchRequest
  | FetchResponse;
