/**
 * One replica of one group: the algorithm alone. No clock, no disk, no network, no promise.
 *
 *   messages, ticks, requests ──▶ RaftCore ──▶ Ready: what to write, to send and to apply
 *                                    ▲                   │
 *                                    └── persisted, applied, … ◀── the driver
 */
import { assert, isKvsError } from "@kvs/env";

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

/** Where a proposal went: its entries follow `firstIndex`, if this leader stays in office. */
export interface Proposed {
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The proposal is committed if the entry at its index, once applied, has this term. */
  readonly term: Term;
}

/**
 * The Raft algorithm for one replica of one group, without a clock, disk or network.
 *
 * Pass it any number of messages, ticks and requests. Then take one `Ready` for all of them, and do
 * what it asks. ready.ts numbers the driver's duties. Calls must not nest. After an
 * `AssertionFailure`, the core's state cannot be trusted, so stop using it.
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

  /** Heartbeats tell this to the others from now on. */
  tellFormats(formats: NodeFormats): void {
    this.#state.formats = formats;
  }

  /**
   * Returns what to persist, send and apply since the last call, or `undefined` if there is
   * nothing.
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
   * Requests an index at which a read is linearizable. It returns a context, which appears in
   * `reads` or `failedReads` of a later `Ready`. All calls between two Readys share one context. A
   * follower asks its leader.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER` if no leader is known, `RAFT_OVERLOADED` (both retryable).
   */
  readIndex(): number {
    const context = this.#call(openRead);
    this.#call(wake);
    return context;
  }

  /** Permission to read the state as of the returned index at once, or `undefined`: use `readIndex`. */
  leaseRead(nowMs: number): LeaseRead | undefined {
    return openLeaseRead(this.#state, nowMs);
  }

  /** Whether a read under this permission, just made, is linearizable. If not, repeat it. */
  confirmsLeaseRead(read: LeaseRead, nowMs: number): boolean {
    return confirmsLeaseRead(this.#state, read, nowMs);
  }

  /**
   * Proposes other members. Returns the index of the entry that begins the change.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER`, `RAFT_TRANSFERRING`, `RAFT_CHANGE_PENDING`,
   *   `RAFT_LEARNER_BEHIND`, `RAFT_VOTERS_SILENT` (all retryable) or `RAFT_INVALID_CHANGE`. Nothing was appended.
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
   * Begins to pass leadership on. It succeeded once `leader` is the target; after an election timeout
   * it has failed, and proposals are taken again.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER` (retryable) or `RAFT_INVALID_TRANSFER`.
   */
  transferLeadership(to: NodeId): void {
    this.#call(beginLeadershipTransfer, to);
    this.#call(wake);
  }

  /** Says whether the state here cannot be trusted, so that other nodes should lead. */
  setWithdrawn(isWithdrawn: boolean): void {
    this.#call(wake);
    this.#call(setWithdrawn, isWithdrawn);
  }

  /** Reports that the content of all Readys up to this number is durable (duty 3). */
  persisted(number: number): void {
    this.#call(onPersisted, number);
  }

  /** Reports that the state machine has applied all entries up to `index` (duty 5). */
  applied(index: LogIndex): void {
    this.#call(onApplied, index);
  }

  /** Duty 4: the snapshot is installed and durable, or was found to be damaged. */
  snapshotInstalled(isGood: boolean): void {
    this.#call(onSnapshotInstalled, isGood);
  }

  /** Duty 7: a snapshot of the state as of `index`, which was applied, can be sent to peers. */
  snapshotTaken(snapshot: TakenSnapshot): void {
    this.#call(onSnapshotTaken, snapshot);
  }

  /** Duty 7: the snapshot of this index is gone, or never was. Peers that need one are sent another. */
  snapshotLost(index: LogIndex): void {
    this.#call(onSnapshotLost, index);
  }

  /** Duty 7: whether a peer is being sent a snapshot, so that no other one may take its place. */
  get isSendingSnapshot(): boolean {
    return isSendingSnapshot(this.#state);
  }

  /** Duty 7: a chunk of a snapshot that a Ready asked for. */
  sendSnapshotChunk(to: NodeId, chunk: SnapshotChunk): void {
    this.#call(sendChunk, to, chunk);
  }

  /** Entries that `EntryReader.read` did not have can be read now. */
  entriesLoaded(): void {
    this.#call(onEntriesLoaded);
  }

  /**
   * Drops entries up to `index`, or up to where they may still be needed: not applied, being sent as
   * a snapshot, or, with witnesses, not yet held by all voters with data. Returns the new base.
   */
  compact(index: LogIndex): LogIndex {
    return this.#call(compactLog, index);
  }

  /** Drops payloads from memory that are applied and can be read back, whatever `cacheMaxBytes` is. */
  trim(): void {
    const { log, appliedIndex } = this.#state;
    log.evict(0, appliedIndex);
  }

  /** Gives back memory that only work needs. Nothing is lost by it. For hibernating groups. */
  hibernate(): void {
    assert(this.#state.isHibernating, "the group hibernates");
    this.#state.hibernate();
  }

  /** @deprecated Use `hibernate`. */
  rest(): void {
    this.hibernate();
  }

  /**
   * Duty 8: the event loop stood still for longer than a tick or two. Messages that wait are read
   * first; until then the silence says nothing about the leader, and no lease counts.
   *
   * @param count For how many ticks. They are not told of by `tick`.
   */
  stalled(count = 0): void {
    this.#call(onStall, count);
  }

  /** Duty 9: the connection to a peer broke, or its process fell silent. */
  peerLost(node: NodeId): void {
    this.#call(onPeerLost, node);
  }

  get self(): NodeId {
    return this.#state.self;
  }

  /** This node's current role. */
  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  /** The id of this term's leader, if this node knows it. */
  get leader(): NodeId | undefined {
    return this.#state.leader === NOBODY ? undefined : this.#state.leader;
  }

  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#state.appliedIndex;
  }

  /** The last entry that was applied, and the members then. */
  get appliedPoint(): LogPoint {
    const { appliedIndex: index, log, membership } = this.#state;
    return { index, term: log.termAt(index), configuration: membership.at(index) };
  }

  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  /** The members as of the last configuration in the log, committed or not. */
  get configuration(): Configuration {
    return this.#state.membership.current;
  }

  /** Whether this node may vote and campaign: none of its entries is damaged. */
  get isEligible(): boolean {
    return isEligible(this.#state);
  }

  get isWitness(): boolean {
    return this.#state.isWitness;
  }

  /** Whether the group is idle and its clocks stand: ticks have no effect. */
  get isHibernating(): boolean {
    return this.#state.isHibernating;
  }

  /** @deprecated Use `isHibernating`. */
  get isQuiet(): boolean {
    return this.#state.isHibernating;
  }

  /** All that the core knows, for `describe`, `findViolation` and tests. Not to be changed. */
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
  const { term, votedFor, commitIndex } = state;
  return { term, votedFor, commitIndex };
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
