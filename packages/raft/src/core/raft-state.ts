/**
 * All that a node knows. Mutated in place by the functions of this folder, owned by `RaftCore`.
 *
 * 1. `term` and `commitIndex` never go back; `votedFor` changes once in a term.
 * 2. base <= handedIndex <= commitIndex <= last entry, and applied <= handed, but for a state that
 *    is younger than the commit index known after a restart.
 * 3. `leading` is there if and only if `role` is "leader".
 * 4. `role` is not "follower" only if this node is a voter with data, and nothing of it is lost.
 */
import { ManyFields, assert, type Random } from "@kvs/env/internal";

import { Membership } from "./configuration.ts";
import { type EntryBatch } from "./entry.ts";
import { FailureDetector } from "./failure-detector.ts";
import { type GroupId, type LogIndex, NOBODY, type NodeId, type Term } from "./ids.ts";
import { type HibernatingLeadership, Leadership } from "./leadership.ts";
import { RaftLog } from "./log.ts";
import type { FetchRequest, NodeFormats, SnapshotMetadata, VoteResponse } from "./message.ts";
import { checkOptions, type RaftOptions, type RaftSettings } from "./raft-options.ts";
import type { RaftObserver } from "./raft-trace.ts";
import { NextReady } from "./ready.ts";
import type { DropReason } from "./validate.ts";

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/** A Ready whose content is not reported durable yet. */
export interface PendingWrite {
  readonly number: number;
  /** The last entry it made durable, lowered if entries were cut off since. */
  lastIndex: LogIndex;
  readonly term: Term;
  /** When it was handed out, plus the time that its length, or that of a write before it, may take. */
  readonly tick: number;
  readonly repairs: readonly EntryBatch[];
  /** False if the Ready only holds back messages until earlier ones are durable. */
  readonly hasContent: boolean;
  /** On a leader: how long its fastest successor took to acknowledge these entries, or has taken so far. */
  peerTicks: number;
}

/** Why a node began an election, or gave up its leadership. */
export type ElectionCause =
  | { readonly type: "leader-silent"; readonly leader: NodeId; readonly silentTicks: number }
  | { readonly type: "connection-lost" | "handed-over"; readonly leader: NodeId }
  | { readonly type: "no-leader" | "election-failed" | ResignationCause };

export type ResignationCause = "slow-disk" | "full-disks" | "no-quorum" | "withdrawn" | "removed";

/** Reads that this follower asked its leader to confirm. */
export interface ForwardedRead {
  readonly context: number;
  ticks: number;
}

/** A snapshot that is arriving. */
export interface IncomingSnapshot {
  readonly snapshot: SnapshotMetadata;
  /** Bytes that were handed out to be written, from the start, without a gap. */
  receivedBytes: number;
}

/** An election that this node stands for, or asks about. */
export interface Election {
  /** Who answered, and how. */
  readonly votes: Map<NodeId, boolean>;
  /** The refusal of the witness with the best log, if that is better than this node's. */
  bestRefusal: VoteResponse | undefined;
}

const FIRST_FORMATS: NodeFormats = { newest: 1, current: 1 };
const promoteNobody = (): boolean => false;

export class RaftState extends ManyFields {
  readonly self: NodeId;
  readonly group: GroupId;
  readonly isWitness: boolean;
  readonly settings: RaftSettings;
  readonly random: Random;
  readonly checksum: (bytes: Uint8Array) => number;
  readonly shouldPromote: (learner: NodeId) => boolean;
  readonly observer: RaftObserver | undefined;
  readonly log: RaftLog;
  readonly membership: Membership;
  readonly detector: FailureDetector;
  #nextReady: NextReady | undefined;

  role: Role = "follower";
  term: Term;
  votedFor: NodeId;
  /** Whether the term or vote has changed since it was last included in a `Ready`. */
  isHardStateDirty = false;
  /** The latest term that has been durably written to disk. */
  durableTerm: Term;
  leader: NodeId = NOBODY;
  commitIndex: LogIndex;
  /** The last entry that the driver reported as applied. */
  appliedIndex: LogIndex;
  /** The index of the last entry that was passed to the driver to be applied. */
  handedIndex: LogIndex;
  /**
   * The highest log index that every voter other than a witness has stored, as far as this node
   * knows.
   */
  stableIndex: LogIndex = 0;

  /** The number of ticks since the core was created. */
  ticks = 0;
  /** The driver's monotonic clock at the last tick, for leases. */
  nowMs = 0;
  /**
   * The number of ticks since a follower last heard from its leader, or since a leader last checked
   * its quorum.
   */
  electionElapsed = 0;
  electionTimeout = 0;
  /**
   * The random part of `electionTimeout`, drawn from the configured range. It excludes any increase
   * for observed delays.
   */
  drawnTicks = 0;
  /**
   * Why this node started an election or stepped down. It is `undefined` once the node has heard
   * from a leader or has been elected.
   */
  electionCause: ElectionCause | undefined;
  /**
   * The number of the `Ready` that makes this term's vote durable. It is `Infinity` until that
   * `Ready` is created, and 0 if no vote is waiting to be written.
   */
  voteNumber = 0;
  /** The tick at which the last vote became durable. */
  votedTick = 0;
  /** The tick at which the last disk sync finished. */
  syncedTick = 0;
  /** Whether `electionElapsed` was restarted since the last call of `tick`. */
  hasWaitBegun = false;
  /**
   * Whether this node has already postponed its own campaign in favor of another node. It is reset
   * when the node hears from a leader or enters a new term.
   */
  hasGivenWay = false;
  /**
   * The tick before which this node grants no vote, even if the term or leader changes, so that the
   * leader's lease stays valid. It also applies after a restart, because the node may have made
   * that promise before. `Infinity` means that the promise was just made, and the next call of
   * `tick` computes its end.
   */
  voteBarrierTick: number;
  /**
   * Whether this node's state cannot be trusted, so that another node should be the leader. See
   * `RaftCore.setWithdrawn`.
   */
  isWithdrawn = false;
  /** What this node reports to its leader as `HeartbeatResponse.roomBytes`. */
  roomBytes: number = Infinity;
  /** Whether this node has resigned because of full disks, and has committed nothing as leader since. */
  hasYieldedToFullDisks = false;
  /** The data format versions that this node announces to its peers. */
  formats: NodeFormats = FIRST_FORMATS;
  /** The format version of the leader's data, as the leader reported it to this follower. */
  leaderFormat = 1;
  /** Whether the group is idle, so that its timers are paused and it sends no messages. */
  isHibernating = false;

  /** The election in progress while this node is a candidate or pre-candidate. */
  election: Election | undefined;
  #leading: Leadership | undefined;
  #hibernatingLeadership: HibernatingLeadership | undefined;

  lastNumber = 0;
  #pendingWrites: PendingWrite[] | undefined;

  /**
   * The id shared by the reads that were requested since the last `Ready`, or 0 if there are none.
   */
  openReadContext = 0;
  lastReadContext = 0;
  #forwardedReads: ForwardedRead[] | undefined;

  incoming: IncomingSnapshot | undefined;
  /** The fully received snapshot that the driver is installing, if any. */
  installing: SnapshotMetadata | undefined;
  /** The newest snapshot of this node's state that can be sent to peers. */
  snapshot: SnapshotMetadata | undefined;

  /** The index up to which this node's log is known to match the current leader's. */
  matchedIndex: LogIndex = 0;
  fetchTicks = 0;
  fetchFrom: NodeId = NOBODY;
  /** The latest fetch request that is waiting for entries to be loaded from the log store. */
  fetchWaiting: FetchRequest | undefined;

  /** No map: nearly every core has counted one late vote. */
  #drops: Partial<Record<DropReason, number>> | undefined;

  constructor(options: RaftOptions) {
    super();
    this.settings = checkOptions(options);
    this.detector = new FailureDetector(this.settings);
    const { image: loaded } = options;
    this.self = options.self;
    this.group = options.group;
    this.isWitness = options.isWitness ?? false;
    this.random = options.random;
    this.checksum = options.checksum;
    this.shouldPromote = options.shouldPromote ?? promoteNobody;
    this.observer = options.observer;
    this.log = new RaftLog(loaded, options.reader);
    this.membership = new Membership(loaded.base, loaded.configurations);
    this.term = loaded.hardState.term;
    this.durableTerm = this.term;
    this.votedFor = loaded.hardState.votedFor;
    this.voteBarrierTick = this.settings.lease === undefined ? 0 : Infinity;
    const applied = options.appliedPoint ?? loaded.base;
    if (!this.log.matches(applied.index, applied.term) && applied.index > this.log.baseIndex) {
      // A crash came after a snapshot was installed and before the log was replaced.
      this.log.reset(applied.index, applied.term);
      this.membership.reset(applied.index, applied.configuration);
      this.nextReady.newBase = { point: applied, keepsSuffix: false };
    }
    this.appliedIndex = Math.max(applied.index, this.log.baseIndex);
    this.handedIndex = this.appliedIndex;
    const known = Math.min(loaded.hardState.commitIndex, this.log.lastIndex);
    this.commitIndex = Math.max(this.appliedIndex, known);
    this.stableIndex = this.log.baseIndex;
    this.drawElectionTimeout();
    assert(this.handedIndex <= this.commitIndex, "only committed entries were ever applied");
  }

  /** Picks a new random election timeout, so that split votes do not repeat (Raft paper §5.2). */
  drawElectionTimeout(): void {
    const { electionTicksMin, electionTicksMax } = this.settings;
    const spread = electionTicksMax - electionTicksMin + 1;
    this.drawnTicks = electionTicksMin + this.random.below(spread);
    // Without a leader there is nobody to be patient with, and a pre-vote disturbs nothing.
    const raisedTicks = this.leader === NOBODY ? 0 : this.detector.raisedTicks;
    this.electionTimeout = this.isSoleVoter ? 1 : this.drawnTicks + raisedTicks;
  }

  /** The number of ticks that the current disk sync has taken so far, or 0 if none is running. */
  get syncingTicks(): number {
    const oldest = this.#pendingWrites?.[0];
    if (oldest === undefined) return 0;
    return Math.max(0, this.ticks - Math.max(oldest.tick, this.syncedTick));
  }

  /**
   * The extra ticks to wait for a response that a peer must sync to disk first. The peer's disk is
   * assumed to be as fast as this node's.
   */
  get voteTicks(): number {
    return this.detector.voteTicks(this.syncingTicks);
  }

  /**
   * The number of ticks to allow for a round trip to peers that may have to write to disk:
   * `electionTicksMax`, plus allowances for observed delays and disk syncs.
   */
  get exchangeTicks(): number {
    return this.settings.electionTicksMax + this.detector.raisedTicks + this.voteTicks;
  }

  /** Whether this node is the group's only voter. */
  get isSoleVoter(): boolean {
    const { incoming, outgoing } = this.membership.current;
    return incoming.length === 1 && incoming[0] === this.self && outgoing.length === 0;
  }

  /**
   * Whether this node believes that a leader is alive. If so, candidates must not be allowed to
   * disrupt that leader (Ongaro's dissertation §4.2.3).
   */
  get hearsLeader(): boolean {
    if (this.ticks < this.voteBarrierTick) return true;
    if (this.leader === NOBODY) return false;
    if (this.isHibernating || this.role === "leader") return true;
    return this.electionElapsed < this.settings.electionTicksMin;
  }

  /**
   * Records a message from the leader, and restarts the election timer. With leases, this node also
   * promises not to vote for another node.
   */
  hearLeader(): void {
    this.detector.heardLeader(this.leader, this.term);
    this.electionElapsed = 0;
    this.electionTimeout = this.drawnTicks + this.detector.raisedTicks;
    this.electionCause = undefined;
    this.hasWaitBegun = true;
    this.hasGivenWay = false;
    if (this.settings.lease === undefined) return;
    this.voteBarrierTick = Infinity;
  }

  /**
   * Whether a write has been pending for at least `diskStallTicks`. It is always false for a sole
   * voter, because no other node could take over.
   */
  get isDiskHung(): boolean {
    const oldest = this.pendingWrites[0];
    if (oldest === undefined || this.isSoleVoter) return false;
    return this.ticks - oldest.tick >= this.settings.diskStallTicks;
  }

  /**
   * The state that only a leader has, or `undefined` on other nodes. Most of it is released while
   * the group hibernates, and is rebuilt on access.
   */
  get leading(): Leadership | undefined {
    const kept = this.#hibernatingLeadership;
    if (kept !== undefined) {
      this.#hibernatingLeadership = undefined;
      this.#leading = new Leadership(this, kept);
    }
    return this.#leading;
  }

  set leading(leading: Leadership | undefined) {
    this.#leading = leading;
    this.#hibernatingLeadership = undefined;
  }

  /**
   * Releases memory that a hibernating group does not need: empty collections, entries that the log
   * store has, and state that can be derived from the log. Each is recreated on access. This
   * matters because a process may have thousands of idle groups.
   */
  hibernate(): void {
    const kept = this.#leading?.hibernate(this);
    if (kept !== undefined) {
      this.#leading = undefined;
      this.#hibernatingLeadership = kept;
    }
    this.#nextReady = undefined;
    if (this.#pendingWrites?.length === 0) this.#pendingWrites = undefined;
    if (this.#forwardedReads?.length === 0) this.#forwardedReads = undefined;
    this.detector.forgetDelays();
    this.log.evict(0, this.appliedIndex);
    this.log.pack();
    this.membership.pack();
  }

  /** The writes that are not durable yet, one element for each `Ready`, oldest first. */
  get pendingWrites(): PendingWrite[] {
    return (this.#pendingWrites ??= []);
  }

  /**
   * The reads that this follower has forwarded to its leader and that await a response, oldest
   * first.
   */
  get forwardedReads(): ForwardedRead[] {
    return (this.#forwardedReads ??= []);
  }

  /** The work collected so far for the next `Ready`. */
  get nextReady(): NextReady {
    return (this.#nextReady ??= new NextReady());
  }

  /**
   * Returns the work collected for the next `Ready`, and starts a new collection. The caller owns
   * the result.
   */
  takeNextReady(): NextReady {
    const { nextReady } = this;
    this.#nextReady = undefined;
    return nextReady;
  }

  /** The number of dropped messages for each reason. */
  get drops(): ReadonlyMap<DropReason, number> {
    return new Map(Object.entries(this.#drops ?? {}) as [DropReason, number][]);
  }

  /** Counts a dropped message. */
  drop(reason: DropReason): void {
    this.#drops ??= {};
    this.#drops[reason] = (this.#drops[reason] ?? 0) + 1;
  }
}
