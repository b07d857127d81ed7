/**
 * All that a node knows. Mutated in place by the functions of this folder, owned by `RaftCore`.
 *
 * 1. `term` and `commitIndex` never go back; `votedFor` changes once in a term.
 * 2. base <= handedIndex <= commitIndex <= last entry, and applied <= handed, but for a state that
 *    is younger than the commit index known after a restart.
 * 3. `leading` is there if and only if `role` is "leader".
 * 4. `role` is not "follower" only if this node is a voter with data, and nothing of it is lost.
 */
import { ManyFields, assert, type Random } from "@kvs/env";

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

export type ResignationCause = "slow-disk" | "no-quorum" | "withdrawn" | "removed";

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
  /** Whether term or vote differ from what a Ready carried last. */
  isHardStateDirty = false;
  /** The last term that is durable. */
  durableTerm: Term;
  leader: NodeId = NOBODY;
  commitIndex: LogIndex;
  /** The last entry that the driver reported as applied. */
  appliedIndex: LogIndex;
  /** The last entry that was handed out to be applied. */
  handedIndex: LogIndex;
  /** What all voters with data hold, as far as this node was told. */
  stableIndex: LogIndex = 0;

  /** Ticks since construction. */
  ticks = 0;
  /** The driver's monotonic clock at the last tick, for leases. */
  nowMs = 0;
  /** Follower: ticks since the leader was heard. Leader: since the quorum was checked. */
  electionElapsed = 0;
  electionTimeout = 0;
  /** What was drawn for `electionTimeout` from the configured range. */
  drawnTicks = 0;
  /** Absent once this node has heard a leader, or has been elected. */
  electionCause: ElectionCause | undefined;
  /** The Ready that makes this term's vote durable; Infinity until there is one, and 0 if no vote is on its way to the disk. */
  voteNumber = 0;
  /** When the last vote became durable. */
  votedTick = 0;
  /** When the last sync ended. */
  syncedTick = 0;
  /** Whether `electionElapsed` was restarted since the last call of `tick`. */
  hasWaitBegun = false;
  /** Whether it let another node campaign first, since it heard a leader or entered its term. */
  hasGivenWay = false;
  /**
   * With leases: no vote is given before this tick, whatever becomes of term and leader meanwhile. A
   * restarted node may have made the promise in an earlier life. Infinity: promised since the last call of
   * `tick`, and the next one knows from when on it counts.
   */
  voteBarrierTick: number;
  /** Whether the state here cannot be trusted; see `setWithdrawn` in election.ts. */
  isWithdrawn = false;
  /** What this node tells of its program and its data. */
  formats: NodeFormats = FIRST_FORMATS;
  /** Of the leader's data, as it told this follower. */
  leaderFormat = 1;
  /** An idle group: no clocks run, nothing is sent. */
  isHibernating = false;

  /** There while this node is a candidate, or would like to be one. */
  election: Election | undefined;
  #leading: Leadership | undefined;
  #hibernatingLeadership: HibernatingLeadership | undefined;

  lastNumber = 0;
  #pendingWrites: PendingWrite[] | undefined;

  /** Context of the reads that were asked for in this turn; 0: none. */
  openReadContext = 0;
  lastReadContext = 0;
  #forwardedReads: ForwardedRead[] | undefined;

  incoming: IncomingSnapshot | undefined;
  /** A snapshot is complete, and the driver is installing it. */
  installing: SnapshotMetadata | undefined;
  /** The newest snapshot of the own state that can be sent. */
  snapshot: SnapshotMetadata | undefined;

  /** Up to here the log was compared with the present leader's. */
  matchedIndex: LogIndex = 0;
  fetchTicks = 0;
  fetchFrom: NodeId = NOBODY;
  /** Who asked last for entries that are being loaded. */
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

  /** Raft paper §5.2: a new timeout each time, so that split votes do not repeat. */
  drawElectionTimeout(): void {
    const { electionTicksMin, electionTicksMax } = this.settings;
    const spread = electionTicksMax - electionTicksMin + 1;
    this.drawnTicks = electionTicksMin + this.random.below(spread);
    // Without a leader there is nobody to be patient with, and a pre-vote disturbs nothing.
    const raisedTicks = this.leader === NOBODY ? 0 : this.detector.raisedTicks;
    this.electionTimeout = this.isSoleVoter ? 1 : this.drawnTicks + raisedTicks;
  }

  /** For how long the sync under way has run; 0 if there is none. */
  get syncingTicks(): number {
    const oldest = this.#pendingWrites?.[0];
    if (oldest === undefined) return 0;
    return Math.max(0, this.ticks - Math.max(oldest.tick, this.syncedTick));
  }

  /** The extra time for a peer's response that has to be synced first. Its disk is assumed to be like this node's. */
  get voteTicks(): number {
    return this.detector.voteTicks(this.syncingTicks);
  }

  /** The effective `electionTicksMax`, for an exchange with peers that may involve their disks. */
  get exchangeTicks(): number {
    return this.settings.electionTicksMax + this.detector.raisedTicks + this.voteTicks;
  }

  /** Whether this node decides alone: there is nobody to wait for, or who could lead instead. */
  get isSoleVoter(): boolean {
    const { incoming, outgoing } = this.membership.current;
    return incoming.length === 1 && incoming[0] === this.self && outgoing.length === 0;
  }

  /** Whether a leader is known to live, which others must not disturb (Ongaro's dissertation §4.2.3). */
  get hearsLeader(): boolean {
    if (this.ticks < this.voteBarrierTick) return true;
    if (this.leader === NOBODY) return false;
    if (this.isHibernating || this.role === "leader") return true;
    return this.electionElapsed < this.settings.electionTicksMin;
  }

  /** The leader spoke: this node waits anew, and with leases promises to vote for nobody else. */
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

  /** Whether the disk has not answered for too long, and another node might do better. */
  get isDiskHung(): boolean {
    const oldest = this.pendingWrites[0];
    if (oldest === undefined || this.isSoleVoter) return false;
    return this.ticks - oldest.tick >= this.settings.diskStallTicks;
  }

  /** What a leader knows. While the group hibernates, most of it is not there, until somebody asks. */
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
   * Gives back what a hibernating group does not need: what is empty, what its store has, what follows from the log.
   * Whoever asks for it makes it anew. A process has thousands of groups, most of them idle.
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

  /** Readys that are not durable yet, oldest first. */
  get pendingWrites(): PendingWrite[] {
    return (this.#pendingWrites ??= []);
  }

  /** Reads of this follower that its leader has not answered, oldest first. */
  get forwardedReads(): ForwardedRead[] {
    return (this.#forwardedReads ??= []);
  }

  /** What the next Ready will carry. */
  get nextReady(): NextReady {
    return (this.#nextReady ??= new NextReady());
  }

  /** Begins a new one; what the last one has belongs to the caller. */
  takeNextReady(): NextReady {
    const { nextReady } = this;
    this.#nextReady = undefined;
    return nextReady;
  }

  /** Messages that were not taken in, by reason. */
  get drops(): ReadonlyMap<DropReason, number> {
    return new Map(Object.entries(this.#drops ?? {}) as [DropReason, number][]);
  }

  /** Counts a message that is not taken in. */
  drop(reason: DropReason): void {
    this.#drops ??= {};
    this.#drops[reason] = (this.#drops[reason] ?? 0) + 1;
  }

  /** @deprecated Use `isHibernating`. */
  get isQuiet(): boolean {
    return this.isHibernating;
  }

  /** @deprecated Use `hibernate`. */
  rest(): void {
    this.hibernate();
  }

  /** @deprecated Use `nextReady`. */
  get outbox(): NextReady {
    return this.nextReady;
  }

  /** @deprecated Use `takeNextReady`. */
  takeOutbox(): NextReady {
    return this.takeNextReady();
  }

  /** @deprecated Always empty. */
  get sabotage(): Readonly<Record<string, boolean>> {
    return {};
  }
}
