/**
 * One replica of one group: the algorithm alone. No clock, no disk, no network, no promise.
 *
 *   messages, ticks, requests ──▶ RaftCore ──▶ Ready: what to write, to send and to apply
 *                                    ▲                   │
 *                                    └── persisted, applied, … ◀── the driver
 */
import { assert, isKvsError } from "@kvs/env/internal";

import {
  appendOwn,
  broadcastAppends,
  maybeCommit,
  releaseCommitNews,
  updateStableIndex,
} from "./append.ts";
import { type Configuration, type MembershipOperation } from "./configuration.ts";
import {
  beginLeadershipTransfer,
  continueTransfer,
  isEligible,
  onVotePersisted,
  setWithdrawn,
} from "./election.ts";
import {
  bytesOf,
  countOf,
  type EntryBatch,
  lastIndexOf,
  type Payloads,
  weightOf,
} from "./entry.ts";
import { wake } from "./hibernate.ts";
import { type LogIndex, NOBODY, type NodeId, type Term } from "./ids.ts";
import { leadershipOf } from "./leadership.ts";
import { type HardState, type LogPoint } from "./log.ts";
import { afterCommit, type MembershipChangeOptions, proposeChange } from "./membership.ts";
import { type Message, type NodeFormats } from "./message.ts";
import { batchTooLarge, notLeader, overloaded, transferring } from "./raft-error.ts";
import { type RaftOptions } from "./raft-options.ts";
import { type PendingWrite, RaftState, type Role } from "./raft-state.ts";
import { trace } from "./raft-trace.ts";
import { confirmsLeaseRead, flushReads, type LeaseRead, openLeaseRead, openRead } from "./reads.ts";
import { type NextReady, type Ready, sendAcknowledgement } from "./ready.ts";
import { onEntriesLoaded } from "./repair.ts";
import {
  compactLog,
  isSendingSnapshot,
  onSnapshotInstalled,
  onSnapshotLost,
  onSnapshotTaken,
  sendChunk,
  type SnapshotChunk,
  type TakenSnapshot,
} from "./snapshot.ts";
import { onPeerLost, onStall, onTick, step } from "./step.ts";

/**
 * The log position of a proposal. Its entries start at `firstIndex`, provided that this node
 * remains the leader.
 */
export interface Proposed {
  /** The index of the first entry of the proposal. */
  readonly firstIndex: LogIndex;
  /** The index of the last entry of the proposal. */
  readonly lastIndex: LogIndex;
  /**
   * The term in which the proposal was appended. The proposal was committed if the entry that is
   * later applied at its index has this term.
   */
  readonly term: Term;
}

/**
 * The Raft algorithm for one replica of one group, without a clock, disk or network.
 *
 * Pass it any number of messages, ticks and requests. Then take one `Ready` for all of them, and do
 * what it asks. The header of ready.ts lists all duties of the calling code, which is called the
 * driver. Calls must not nest. After an `AssertionFailure`, the core's state cannot be trusted, so
 * stop using it.
 */
export class RaftCore {
  readonly #state: RaftState;
  #isInside = false;

  /**
   * Creates a core from its options and its stored log.
   *
   * @throws {KvsError} `RAFT_INVALID_OPTIONS`.
   */
  constructor(options: RaftOptions) {
    this.#state = new RaftState(options);
    trace(this.#state, "InitState");
  }

  /**
   * Processes a message from a peer. Late, damaged and hostile messages are dropped and counted.
   */
  step(message: Message): void {
    this.#call(step, message);
  }

  /**
   * Advances logical time by `count` ticks.
   *
   * @param nowMs The monotonic clock. Only leases need it.
   * @param count The ticks since the last call. A late driver must report them in one call instead
   *   of several, because timers that started in the meantime have not waited that long.
   */
  tick(nowMs = 0, count = 1): void {
    this.#call(onTick, nowMs, count);
  }

  /** Sets the data format versions that this node announces to its peers in heartbeats. */
  tellFormats(formats: NodeFormats): void {
    this.#state.formats = formats;
  }

  /**
   * Sets how many bytes of entries this node's disk can still store, which it reports to its leader
   * in heartbeats. Pass `Infinity` unless the disk is nearly full.
   */
  tellRoom(bytes: number): void {
    this.#state.roomBytes = Math.max(0, Math.floor(bytes));
  }

  /**
   * Returns the work that has accumulated since the last call: what to persist, send and apply.
   * Returns `undefined` if there is none.
   *
   * @param holdsApply Holds committed entries back for a later `Ready`.
   */
  ready(holdsApply = false): Ready | undefined {
    return this.#call(takeReady, holdsApply);
  }

  /**
   * Appends commands to the log. They may be committed later, and then appear in the `apply` of a
   * `Ready`. The core takes ownership of the payloads.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER`, `RAFT_TRANSFERRING`, `RAFT_OVERLOADED` (all retryable) or
   *   `RAFT_BATCH_TOO_LARGE`. In each case, nothing is appended.
   */
  propose(payloads: Payloads): Proposed {
    return this.#call(proposeCommands, payloads);
  }

  /**
   * Requests an index at which a read is linearizable. It returns a request id (the context), which
   * appears in `reads` or `failedReads` of a later `Ready`. All calls between two calls of `ready`
   * share one context. A follower forwards the request to its leader.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER` if no leader is known, `RAFT_OVERLOADED` (both retryable).
   */
  readIndex(): number {
    const context = this.#call(openRead);
    this.#call(wake);
    return context;
  }

  /**
   * Returns permission to read under the leader's lease, without contacting other nodes, once the
   * returned index is applied. If the result is `undefined`, use `readIndex` instead.
   */
  leaseRead(nowMs: number): LeaseRead | undefined {
    return openLeaseRead(this.#state, nowMs);
  }

  /**
   * Returns whether a read that was just made under this lease is linearizable. If not, retry it.
   */
  confirmsLeaseRead(read: LeaseRead, nowMs: number): boolean {
    return confirmsLeaseRead(this.#state, read, nowMs);
  }

  /**
   * Proposes a membership change, and returns the index of the entry that begins it.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER`, `RAFT_TRANSFERRING`, `RAFT_CHANGE_PENDING`,
   *   `RAFT_LEARNER_BEHIND`, `RAFT_VOTERS_SILENT` (all retryable) or `RAFT_INVALID_CHANGE`. In each
   *   case, nothing is appended.
   */
  changeMembership(
    operations: readonly MembershipOperation[],
    options: MembershipChangeOptions = {},
  ): LogIndex {
    const index = this.#call(proposeChange, operations, options);
    this.#call(wake);
    return index;
  }

  /**
   * Starts a leadership transfer. The transfer has succeeded once `leader` equals `to`. If that
   * does not happen within one election timeout, the transfer fails, and the leader accepts
   * proposals again.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER` (retryable) or `RAFT_INVALID_TRANSFER`.
   */
  transferLeadership(to: NodeId): void {
    this.#call(beginLeadershipTransfer, to);
    this.#call(wake);
  }

  /**
   * Sets whether this node is withdrawn: its state cannot be trusted, so another node should be the
   * leader.
   */
  setWithdrawn(isWithdrawn: boolean): void {
    this.#call(wake);
    this.#call(setWithdrawn, isWithdrawn);
  }

  /** Reports that the writes of every `Ready` up to this `Ready.number` are durable. */
  persisted(number: number): void {
    this.#call(onPersisted, number);
  }

  /** Reports that the state machine has applied all entries up to `index`. */
  applied(index: LogIndex): void {
    this.#call(onApplied, index);
  }

  /**
   * Reports that the snapshot from `Ready.install` is installed and durable. Pass `false` if the
   * snapshot is damaged.
   */
  snapshotInstalled(isGood: boolean): void {
    this.#call(onSnapshotInstalled, isGood);
  }

  /** Reports that a snapshot was taken at an applied index, and can be sent to peers. */
  snapshotTaken(snapshot: TakenSnapshot): void {
    this.#call(onSnapshotTaken, snapshot);
  }

  /**
   * Reports that the snapshot at this index no longer exists. Peers that need a snapshot are sent
   * another one.
   */
  snapshotLost(index: LogIndex): void {
    this.#call(onSnapshotLost, index);
  }

  /** Whether a snapshot is being sent to a peer, and so must not be replaced. */
  get isSendingSnapshot(): boolean {
    return isSendingSnapshot(this.#state);
  }

  /** Sends a snapshot chunk that `Ready.wantedChunks` asked for. */
  sendSnapshotChunk(to: NodeId, chunk: SnapshotChunk): void {
    this.#call(sendChunk, to, chunk);
  }

  /** Reports that entries which `EntryReader.read` could not return earlier are now available. */
  entriesLoaded(): void {
    this.#call(onEntriesLoaded);
  }

  /**
   * Drops log entries up to `index`, and returns the new base of the log. It stops early at entries
   * that may still be needed: those that are not applied, are being sent as a snapshot, or, in a
   * group with witnesses, are not yet stored on all the other voters.
   */
  compact(index: LogIndex): LogIndex {
    return this.#call(compactLog, index);
  }

  /** Evicts applied payloads that can be read back from the log, regardless of `cacheMaxBytes`. */
  trim(): void {
    const { log, appliedIndex } = this.#state;
    log.evict(0, appliedIndex);
  }

  /** Releases memory that a hibernating group does not need. No state is lost. */
  hibernate(): void {
    assert(this.#state.isHibernating, "the group hibernates");
    this.#state.hibernate();
  }

  /**
   * Reports that the event loop was blocked for more than a tick or two. Until the waiting messages
   * have been read, the leader's silence does not cause an election, and no lease is valid.
   *
   * @param count The length of the stall in ticks. Do not also report these ticks with `tick`.
   */
  stalled(count = 0): void {
    this.#call(onStall, count);
  }

  /** Reports that the connection to a peer broke, or that the peer has gone silent. */
  peerLost(node: NodeId): void {
    this.#call(onPeerLost, node);
  }

  /** The id of this node. */
  get self(): NodeId {
    return this.#state.self;
  }

  /** This node's current role. */
  get role(): Role {
    return this.#state.role;
  }

  /** This node's current term. */
  get term(): Term {
    return this.#state.term;
  }

  /** The id of this term's leader, if this node knows it. */
  get leader(): NodeId | undefined {
    return this.#state.leader === NOBODY ? undefined : this.#state.leader;
  }

  /** The index of the newest entry that this node knows to be committed. */
  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  /** Makes the next `Ready` carry the hard state, with the current commit index. */
  saveCommitIndex(): void {
    this.#state.isHardStateDirty = true;
  }

  /** The index of the newest entry that the state machine has applied. */
  get appliedIndex(): LogIndex {
    return this.#state.appliedIndex;
  }

  /** The index and term of the last applied entry, with the membership at that entry. */
  get appliedPoint(): LogPoint {
    const { appliedIndex: index, log, membership } = this.#state;
    return { index, term: log.termAt(index), configuration: membership.at(index) };
  }

  /** The index of the last entry in this node's log. */
  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  /**
   * The group's members according to the last configuration entry in the log, whether or not that
   * entry is committed.
   */
  get configuration(): Configuration {
    return this.#state.membership.current;
  }

  /**
   * Whether this node may vote and campaign, which requires that none of its entries is damaged.
   */
  get isEligible(): boolean {
    return isEligible(this.#state);
  }

  /** Whether this node is a witness, which votes but holds no data. */
  get isWitness(): boolean {
    return this.#state.isWitness;
  }

  /** Whether the group is idle and its timers are paused, so that ticks have no effect. */
  get isHibernating(): boolean {
    return this.#state.isHibernating;
  }

  /** The core's internal state, for `describe`, `findViolation` and tests. Do not modify it. */
  get state(): Readonly<RaftState> {
    return this.#state;
  }

  /**
   * Runs one function on the state. A refusal leaves the core as it was; anything else that is thrown makes it
   * unusable. The arguments are passed on one by one, so that a message or an entry costs no closure.
   */
  #call<R, A = undefined, B = undefined>(
    body: (state: RaftState, first: A, second: B) => R,
    first?: A,
    second?: B,
  ): R {
    assert(!this.#isInside, "calls do not nest, and none follows a broken invariant");
    this.#isInside = true;
    try {
      const result = body(this.#state, first as A, second as B);
      this.#isInside = false;
      return result;
    } catch (error) {
      if (isKvsError(error) && !isKvsError(error, "RAFT_LOG_DIFFERS")) this.#isInside = false;
      throw error;
    }
  }
}

/** Appends commands, if this node leads and has room for them. */
function proposeCommands(state: RaftState, payloads: Payloads): Proposed {
  const { leading, settings } = state;
  if (leading === undefined) throw notLeader(state.leader);
  if (leading.transfer !== undefined) throw transferring(leading.transfer.to);
  const bytes = bytesOf(payloads);
  if (countOf(payloads) < 1 || bytes > settings.proposalMaxBytes) {
    throw batchTooLarge(bytes, settings.proposalMaxBytes);
  }
  const { totalBytes } = leading.uncommitted;
  if (totalBytes + bytes > settings.uncommittedMaxBytes) {
    throw overloaded(totalBytes, settings.uncommittedMaxBytes);
  }
  if (state.isHibernating || leading.asksToHibernate) wake(state);
  leading.idleTicks = 0;
  const { firstIndex, term } = appendOwn(state, "command", payloads);
  return { firstIndex, lastIndex: state.log.lastIndex, term };
}

/** What there is to do, or `undefined` if nothing. */
function takeReady(state: RaftState, holdsApply: boolean): Ready | undefined {
  gather(state);
  const apply = holdsApply ? [] : takeApply(state);
  const next = state.nextReady;
  const isWrite = hasContent(state, next);
  const isWaiting = next.afterPersist.length > 0 && state.pendingWrites.length > 0;
  if (!isWrite && !isWaiting) {
    for (const message of next.afterPersist) next.messages.push(message);
    next.afterPersist = [];
    if (apply.length === 0 && isEmpty(next)) return undefined;
  }
  const number = isWrite || isWaiting ? ++state.lastNumber : 0;
  const hardState = takeHardState(state);
  const { cutFrom, entries } = state.log.takeUnhanded();
  if (number !== 0)
    notePending(state, weightOf(entries), { number, repairs: next.repairs, hasContent: isWrite });
  state.takeNextReady();
  trace(state, "Ready");
  const { messages, afterPersist, newBase, repairs, receivedChunks, install } = next;
  const { reads, failedReads, wantedChunks, isSnapshotWanted } = next;
  return {
    number,
    messages,
    afterPersist,
    hardState,
    newBase,
    cutFrom,
    entries,
    repairs,
    receivedChunks,
    install,
    apply,
    reads,
    failedReads,
    wantedChunks,
    isSnapshotWanted,
  };
}

/** Does what was left for once a turn. */
function gather(state: RaftState): void {
  if (state.leading?.isCommitNews === true) {
    state.leading.isCommitNews = false;
    afterCommit(state);
  }
  if (state.leading?.transfer !== undefined) continueTransfer(state);
  if (state.leading !== undefined) releaseCommitNews(state);
  flushReads(state);
  if (state.leading?.isBroadcastDue === true) broadcastAppends(state);
}

/** The driver made everything up to Ready `number` durable. */
function onPersisted(state: RaftState, number: number): void {
  assert(number >= 1 && number <= state.lastNumber, "a report is about a Ready that was taken");
  const { pendingWrites, log } = state;
  let count = 0;
  let isRepaired = false;
  while (count < pendingWrites.length && pendingWrites[count]!.number <= number) {
    const write = pendingWrites[count]!;
    count++;
    log.persisted(write.lastIndex);
    noteSynced(state, write);
    if (write.term > state.durableTerm) state.durableTerm = write.term;
    for (const batch of write.repairs) {
      log.repaired(batch.firstIndex, lastIndexOf(batch));
      isRepaired = true;
    }
  }
  pendingWrites.splice(0, count);
  // A withdrawn node may apply nothing for days. It reads the entries back from its log afterwards.
  if (state.isWithdrawn && state.appliedIndex < state.handedIndex) log.evict(0, state.commitIndex);
  if (isRepaired) acknowledgeRepair(state);
  if (state.voteNumber !== 0 && state.voteNumber <= number) onVotePersisted(state);
  if (state.role === "leader") onLeaderPersisted(state);
}

/** The state machine took in everything up to `index`. */
function onApplied(state: RaftState, index: LogIndex): void {
  assert(index <= state.handedIndex, "only what was handed out is applied");
  if (index > state.appliedIndex) state.appliedIndex = index;
  state.log.evict(state.settings.cacheMaxBytes, state.appliedIndex);
}

/** Raft paper §5.3: the leader is one of its own followers, but no sooner than its disk. */
function onLeaderPersisted(state: RaftState): void {
  const leading = leadershipOf(state);
  if (!leading.own.acknowledge(state.log.persistedIndex)) return;
  maybeCommit(state);
  if (leading.hasWitnesses) updateStableIndex(state);
}

/** Measures a sync by the first of the writes that share it. */
function noteSynced(state: RaftState, write: PendingWrite): void {
  const { ticks, syncedTick } = state;
  if (!write.hasContent || ticks === syncedTick) return;
  state.detector.lastSyncTicks = Math.max(0, ticks - Math.max(write.tick, syncedTick));
  state.syncedTick = ticks;
}

/** The leader was told only of what came before the damage. */
function acknowledgeRepair(state: RaftState): void {
  if (state.role !== "follower" || state.leader === NOBODY || state.matchedIndex === 0) return;
  sendAcknowledgement(state, state.leader, state.log.soundTo(state.matchedIndex));
}

/** Committed entries that are durable here, up to a limit, once the last ones are applied. */
function takeApply(state: RaftState): readonly EntryBatch[] {
  if (state.installing !== undefined || state.appliedIndex !== state.handedIndex) return [];
  const { log, commitIndex, handedIndex } = state;
  const limit = Math.min(commitIndex, log.persistedIndex);
  if (limit <= handedIndex) return [];
  if (state.isWitness) {
    state.handedIndex = limit;
    onApplied(state, limit);
    return [];
  }
  const batches = log.read(handedIndex + 1, limit, state.settings.applyMaxBytes) ?? [];
  const last = batches.at(-1);
  if (last !== undefined) state.handedIndex = lastIndexOf(last);
  return batches;
}

function takeHardState(state: RaftState): HardState | undefined {
  if (!state.isHardStateDirty) return undefined;
  state.isHardStateDirty = false;
  const { term, votedFor, log } = state;
  // A crash may keep the hard state and lose the rest of its write, such as a cut. A higher commit
  // index would then cover entries that were to be replaced.
  return { term, votedFor, commitIndex: Math.min(state.commitIndex, log.persistedIndex) };
}

/** The slowest disk that is not hung: 26 MB/s with ticks of 10 ms. Else a long entry would depose each leader in turn. */
const DISK_BYTES_PER_TICK: number = 256 << 10;

function notePending(
  state: RaftState,
  bytes: number,
  { number, repairs, hasContent: isWrite }: Pick<PendingWrite, "number" | "repairs" | "hasContent">,
): void {
  const { pendingWrites, log, term, ticks } = state;
  const tick = Math.max(
    ticks + Math.floor(bytes / DISK_BYTES_PER_TICK),
    pendingWrites.at(-1)?.tick ?? 0,
  );
  const { lastIndex } = log;
  pendingWrites.push({ number, lastIndex, term, tick, repairs, hasContent: isWrite, peerTicks: 0 });
  if (state.voteNumber === Infinity) state.voteNumber = number;
}

function hasContent(state: RaftState, next: NextReady): boolean {
  return (
    state.isHardStateDirty ||
    state.log.hasUnhanded ||
    next.newBase !== undefined ||
    next.repairs.length > 0 ||
    next.receivedChunks.length > 0
  );
}

function isEmpty(next: NextReady): boolean {
  return (
    next.messages.length === 0 &&
    next.reads.length === 0 &&
    next.failedReads.length === 0 &&
    next.wantedChunks.length === 0 &&
    next.install === undefined &&
    !next.isSnapshotWanted
  );
}
