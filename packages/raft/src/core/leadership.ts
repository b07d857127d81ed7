/**
 * What a node knows only while it leads: of its term, and of each peer. Made when it wins an election, dropped when
 * it steps down.
 */
import { assert } from "@kvs/env/internal";

import { isVoter, isWitness, membersOf } from "./configuration.ts";
import { type LogIndex, type NodeId } from "./ids.ts";
import type { SnapshotMetadata } from "./message.ts";
import { VoterSet } from "./quorum.ts";
import type { RaftState } from "./raft-state.ts";
import type { SnapshotWindow } from "./snapshot-window.ts";

/**
 * How often in a tick a leader serves a learner. Were each turn's entries sent to each of 97 learners, it would spend
 * most of its time on nodes that no write waits for.
 */
export const LEARNER_RATION = 25;

export class Leadership {
  /** Every member, this node included; it stays itself even if it is no member any more. */
  readonly peers: Map<NodeId, Progress> = new Map();
  readonly own: Progress;
  /** All but this node, ascending. */
  others: readonly Progress[] = [];
  /** Those of them that vote, and those that do not. */
  otherVoters: readonly Progress[] = [];
  learners: readonly Progress[] = [];
  /** What is left of `LEARNER_RATION` in this tick, and which learner is next. */
  learnerRation: number = LEARNER_RATION;
  learnerTurn = 0;
  voters: VoterSet<Progress>;
  /** Voters that hold data. */
  dataVoters: readonly Progress[] = [];
  hasWitnesses = false;
  /** The empty entry with which this term began: commits all before it (Raft paper §5.4.2). */
  readonly ownTermStart: LogIndex;
  readonly uncommitted: ByteLedger = new ByteLedger();

  /** Whether there may be something to send that no peer has been offered. */
  isBroadcastDue = true;
  /** Whether the commit index grew since the last Ready. */
  isCommitNews = false;
  /** The tick in which news of a commit was held back from a peer; `undefined` if none is. */
  heldNewsTick: number | undefined;
  /** News of commits up to here is not held back: a follower's read may wait for it. */
  awaitedCommit: LogIndex = 0;
  heartbeatElapsed = 0;
  /** Whether the process stood still since the last check of the quorum. */
  hasStalled = false;
  /** The last round of heartbeats that was sent; rounds begin at 1 in each term. */
  round = 0;
  /** The last one that a quorum had answered at the last tick. */
  quorumRound = 0;
  /** The first round for reads of this tick, which went to all voters. */
  fullRound: number | undefined;
  /** The voters whose answers made the quorum for it. Only they are asked for the tick's later reads. */
  promptVoters: readonly Progress[] | undefined;
  /** Reads of followers that came in this turn. */
  readonly openRemoteReads: { readonly from: NodeId; readonly context: number }[] = [];
  /** Ascending rounds. */
  readonly pendingReads: PendingRead[] = [];

  transfer: Transfer | undefined;
  idleTicks = 0;
  /** Whether followers are asked to hibernate. */
  asksToHibernate = false;

  /** Rounds that no quorum has answered, and when each was sent: two rings of equal length. */
  readonly roundTimes: { readonly round: number; readonly sentMs: number }[] = [];
  /** When the last round that a quorum answered was sent; -Infinity before. */
  leaseStartMs: number = Number.NEGATIVE_INFINITY;
  /** Rounds up to here do not renew the lease: they were sent before a stall. */
  leaseFloorRound = 0;

  /** @param kept What was kept of it while the group hibernated. Absent: the term begins. */
  constructor(state: RaftState, kept?: HibernatingLeadership) {
    this.ownTermStart = kept?.ownTermStart ?? state.log.lastIndex + 1;
    this.own = newProgress(state, state.self);
    this.own.matchIndex = state.log.persistedIndex;
    this.own.nextIndex = state.log.lastIndex + 1;
    this.voters = new VoterSet<Progress>([], []);
    this.updateMembers(state);
    if (kept === undefined) return;
    this.round = kept.round;
    this.leaseFloorRound = kept.hasForgoneLease ? Infinity : kept.round;
    this.isBroadcastDue = false;
    for (const progress of this.others) {
      progress.acknowledge(state.log.lastIndex);
      progress.becomeReplicate();
      progress.sentCommit = state.commitIndex;
      progress.isCaughtUp = true;
    }
  }

  /** What has to be kept of it while the group hibernates; `undefined` if that is not all. */
  hibernate(state: RaftState): HibernatingLeadership | undefined {
    const { lastIndex } = state.log;
    const isEven = this.others.every(({ matchIndex }) => matchIndex === lastIndex);
    const { ownTermStart, round } = this;
    if (!isEven || state.commitIndex !== lastIndex) return undefined;
    return { ownTermStart, round, hasForgoneLease: this.leaseFloorRound === Infinity };
  }

  /** Follows the configuration: a new member starts from nothing, and one that left is forgotten. */
  updateMembers(state: RaftState): void {
    const configuration = state.membership.current;
    const members = new Set(membersOf(configuration));
    for (const id of this.peers.keys()) if (!members.has(id)) this.peers.delete(id);
    for (const id of members) {
      if (this.peers.has(id)) continue;
      this.peers.set(id, id === state.self ? this.own : newProgress(state, id));
    }
    const find = (id: NodeId): Progress => this.peers.get(id)!;
    this.others = [...members].filter((id) => id !== state.self).map(find);
    this.otherVoters = this.others;
    this.learners = NO_PEERS;
    if (configuration.learners.length > 0) {
      this.otherVoters = this.others.filter(({ id }) => isVoter(configuration, id));
      this.learners = this.others.filter(({ id }) => !isVoter(configuration, id));
    }
    const { incoming, outgoing } = configuration;
    this.voters = new VoterSet(incoming.map(find), outgoing.map(find));
    const dataVoters = [...incoming, ...outgoing].filter((id) => !isWitness(configuration, id));
    this.dataVoters = [...new Set(dataVoters)].map(find);
    this.hasWitnesses = configuration.witnesses.length > 0;
    this.isBroadcastDue = true;
    this.forgetPromptVoters();
    if (this.transfer !== undefined && !members.has(this.transfer.to)) this.transfer = undefined;
  }

  forgetPromptVoters(): void {
    this.fullRound = undefined;
    this.promptVoters = undefined;
  }
}

/** Most groups have no learner, and groups are many. */
const NO_PEERS: readonly Progress[] = [];

function newProgress(state: RaftState, id: NodeId): Progress {
  const { inflightMessagesMax, inflightMaxBytes } = state.settings;
  const window = new InflightWindow(inflightMessagesMax, inflightMaxBytes);
  const progress = new Progress(id, state.log.lastIndex + 1, window);
  progress.isActive = true; // a grace of one check of the quorum
  return progress;
}

/** The leadership of a node that leads. */
export function leadershipOf(state: RaftState): Leadership {
  assert(state.leading !== undefined, "a leader has a leadership");
  return state.leading;
}

/** Whether this leader committed an entry of its term, so that it knows all that is (Raft paper §8). */
export function hasCommittedOwnTerm(state: RaftState): boolean {
  return state.leading !== undefined && state.commitIndex >= state.leading.ownTermStart;
}

/**
 * A leadership whose group hibernates. The rest follows from the log, for everybody has all of it. Thousands of
 * leaders are idle.
 */
export interface HibernatingLeadership {
  readonly ownTermStart: LogIndex;
  readonly round: number;
  /** See `forgoLease`. */
  readonly hasForgoneLease: boolean;
}

/** A read that waits until a quorum answers a round of heartbeats that was sent after it. */
export interface PendingRead {
  /** The asking follower, or this node itself. */
  readonly from: NodeId;
  readonly context: number;
  readonly index: LogIndex;
  readonly round: number;
}

/** Leadership on its way to another node (Ongaro's dissertation §3.10). */
export interface Transfer {
  readonly to: NodeId;
  isSent: boolean;
  ticks: number;
}

/*
 * What a leader knows of one member.
 *
 *              rejected, or a message was lost
 *            ┌──────────────────────────────────┐
 *            ▼                                  │
 *        ┌───────┐  accepted              ┌───────────┐
 *   ────▶│ probe │───────────────────────▶│ replicate │
 *        └───────┘                        └───────────┘
 *            │ ▲                                │
 *   entries  │ │ installed or given up          │ entries compacted
 *  compacted ▼ │                                ▼
 *        ┌──────────┐◀──────────────────────────┘
 *        │ snapshot │
 *        └──────────┘
 *
 * probe: one message, then silence until an answer. replicate: messages run ahead, within a window.
 * snapshot: no entries until the peer has the state.
 *
 * 1. matchIndex < nextIndex, always.
 * 2. matchIndex never goes back within a term.
 */

export type ProgressState = "probe" | "replicate" | "snapshot";

export class Progress {
  readonly id: NodeId;
  readonly inflight: InflightWindow;
  matchIndex: LogIndex = 0;
  nextIndex: LogIndex;
  state: ProgressState = "probe";
  /** Whether a probe was sent and still awaits its response. Used only in the `probe` state. */
  isProbeSent = false;
  /**
   * Whether to send the peer an append request even without entries, because earlier entries may
   * have been lost in transit.
   */
  isAppendDue = false;
  /** Whether the log store is loading entries for this peer. */
  isLoading = false;
  /** Whether the leader has heard from the peer since the last quorum check. */
  isActive = false;
  /** The value of `isActive` just before the last quorum check, which cleared it. */
  wasActive = false;
  /** The last round of heartbeats that the peer answered. */
  ackedRound = 0;
  /**
   * The last heartbeat round in which the peer promised not to vote for another node. The leader's
   * lease depends on it.
   */
  promisedRound = 0;
  /** The newest data format that the peer's software supports, or 0 until the peer reports it. */
  newestFormat = 0;
  /** The format of the peer's data on disk, or 0 until the peer reports it. */
  format = 0;
  /**
   * Whether the peer's last heartbeat response said that its state cannot be trusted. Leadership
   * must not be transferred to such a peer.
   */
  isWithdrawn = false;
  /**
   * The bytes of entries that a voter can still store: what its last heartbeat response reported,
   * less the entries that were appended since. `Infinity` unless its disk is nearly full.
   */
  roomBytes: number = Infinity;
  /** The peer's `matchIndex` when the last heartbeat was sent to it. */
  matchAtHeartbeat: LogIndex = 0;
  /** The commit index that the peer was last sent. */
  sentCommit: LogIndex = 0;
  /**
   * The last tick in which the leader sent this peer a message whose only purpose was to announce
   * the commit index.
   */
  newsTick = -1;
  /** Whether the peer agreed to hibernate at the leader's current last index. */
  isHibernating = false;
  /**
   * The snapshot transfer to this peer in the `snapshot` state. It is `undefined` until a snapshot
   * is available.
   */
  transfer: SnapshotTransfer | undefined;
  /** Whether the peer has installed a snapshot and is still catching up on the entries after it. */
  isRecovering = false;
  /**
   * The index that the peer must reach to finish the current catch-up round (Ongaro's dissertation
   * §4.2.1).
   */
  roundEnd: LogIndex = 0;
  roundTicks = 0;
  /** Whether the last completed catch-up round took less than an election timeout. */
  isCaughtUp = false;

  constructor(id: NodeId, nextIndex: LogIndex, inflight: InflightWindow) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.inflight = inflight;
  }

  /** Records that the peer's log matches up to `index`. Returns whether `matchIndex` advanced. */
  acknowledge(index: LogIndex): boolean {
    const isNews = index > this.matchIndex;
    if (isNews) {
      this.matchIndex = index;
      this.isProbeSent = false;
    }
    if (index >= this.nextIndex) this.nextIndex = index + 1;
    assert(this.matchIndex < this.nextIndex, "the next entry to send follows the matching ones");
    return isNews;
  }

  /**
   * Records that the peer rejected an append at `rejectedIndex`, and moves `nextIndex` back, using
   * `hintIndex` while probing. Returns false if the rejection is stale and was ignored.
   */
  reject(rejectedIndex: LogIndex, hintIndex: LogIndex): boolean {
    if (this.state === "replicate") {
      if (rejectedIndex <= this.matchIndex) return false;
      this.becomeProbe();
      return true;
    }
    if (this.state === "snapshot" || this.nextIndex - 1 !== rejectedIndex) return false;
    this.nextIndex = Math.max(Math.min(rejectedIndex, hintIndex + 1), this.matchIndex + 1);
    this.isProbeSent = false;
    return true;
  }

  becomeProbe(): void {
    this.nextIndex = this.matchIndex + 1;
    this.#reset("probe");
  }

  becomeReplicate(): void {
    this.nextIndex = this.matchIndex + 1;
    this.#reset("replicate");
  }

  becomeSnapshot(): void {
    this.#reset("snapshot");
  }

  #reset(state: ProgressState): void {
    this.state = state;
    this.isProbeSent = false;
    this.isLoading = false;
    this.transfer = undefined;
    this.inflight.clear();
  }
}

/** A snapshot on its way to a peer. */
export interface SnapshotTransfer {
  readonly snapshot: SnapshotMetadata;
  readonly window: SnapshotWindow;
  /** Whether the leader has asked the peer for its offset, and has had no useful response since. */
  isAsking: boolean;
  /** How many bytes the driver is reading at `window.sentBytes`, or 0 if it reads none. */
  wantedBytes: number;
  /** How often the last chunk was sent: then the peer had all of it, or the chunk was lost. */
  wholeCount: number;
  /** Ticks since the peer last answered. */
  silentTicks: number;
}

/** What a quorum is computed from, without a closure each time. */
export function matchOf(progress: Progress): LogIndex {
  return progress.matchIndex;
}

/** What confirms reads. */
export function ackedRoundOf(progress: Progress): number {
  return progress.ackedRound;
}

/** What renews leases. */
export function promisedRoundOf(progress: Progress): number {
  return progress.promisedRound;
}

/** Room at first: a process holds thousands of windows, most of them of idle groups. */
const SLOTS_MIN = 4;

/**
 * The messages with entries that a peer has not acknowledged: bounds how far the leader runs ahead
 * of it, in messages and in bytes. A ring that grows up to its bound.
 */
class InflightWindow {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  #lastIndices: LogIndex[] = [];
  #bytes: number[] = [];
  #start = 0;
  #count = 0;
  #totalBytes = 0;

  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count === this.#maxMessages || this.#totalBytes >= this.#maxBytes;
  }

  /** Notes a message that ends with `lastIndex`. */
  add(lastIndex: LogIndex, bytes: number): void {
    assert(this.#count < this.#maxMessages, "a full window sends nothing");
    if (this.#count === this.#lastIndices.length) this.#grow();
    const slot = (this.#start + this.#count) % this.#lastIndices.length;
    this.#lastIndices[slot] = lastIndex;
    this.#bytes[slot] = bytes;
    this.#count++;
    this.#totalBytes += bytes;
  }

  /** Forgets the messages whose entries are all at or below `matchIndex`. */
  acknowledge(matchIndex: LogIndex): void {
    while (this.#count > 0 && this.#lastIndices[this.#start]! <= matchIndex) {
      this.#totalBytes -= this.#bytes[this.#start]!;
      this.#start = (this.#start + 1) % this.#lastIndices.length;
      this.#count--;
    }
  }

  clear(): void {
    this.#start = 0;
    this.#count = 0;
    this.#totalBytes = 0;
  }

  #grow(): void {
    const slots = Math.min(this.#maxMessages, Math.max(SLOTS_MIN, 2 * this.#count));
    const inOrder = (ring: readonly number[]): number[] => {
      const grown = [...ring.slice(this.#start), ...ring.slice(0, this.#start)];
      while (grown.length < slots) grown.push(0);
      return grown;
    };
    this.#lastIndices = inOrder(this.#lastIndices);
    this.#bytes = inOrder(this.#bytes);
    this.#start = 0;
  }
}

/** Dropped heads that are tolerated before the array is copied. */
const HOLES_MAX = 1024;

/** How many bytes were appended and are not committed yet: what bounds a leader's proposals. */
class ByteLedger {
  #lastIndices: LogIndex[] = [];
  #bytes: number[] = [];
  #head = 0;
  #totalBytes = 0;

  get totalBytes(): number {
    return this.#totalBytes;
  }

  add(lastIndex: LogIndex, bytes: number): void {
    this.#lastIndices.push(lastIndex);
    this.#bytes.push(bytes);
    this.#totalBytes += bytes;
  }

  /** Forgets what ends at or before `index`. */
  release(index: LogIndex): void {
    while (this.#head < this.#bytes.length && this.#lastIndices[this.#head]! <= index) {
      this.#totalBytes -= this.#bytes[this.#head]!;
      this.#head++;
    }
    if (this.#head < HOLES_MAX || this.#head * 2 < this.#bytes.length) return;
    this.#lastIndices = this.#lastIndices.slice(this.#head);
    this.#bytes = this.#bytes.slice(this.#head);
    this.#head = 0;
  }
}
