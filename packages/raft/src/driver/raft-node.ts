/**
 * One replica of one group at work: the core, its log, its state machine. The driver's duties are numbered in
 * core/ready.ts; each is done where its number is named below.
 *
 *   propose, readIndex … ─┐                         ┌──▶ messages of this turn leave       duty 1
 *   messages, ticks ──────┼──▶ wake ──▶ turn: core ─┼──▶ LogFlusher: write, sync ──▶ durable     2 to 4
 *   durable, applied ─────┘              .ready()   ├──▶ Applier: state machine ──▶ applied      5
 *                                                   └──▶ Waiters, Snapshots                      6, 7
 *
 * Whatever happens only wakes the node; its host calls `turn` once for all that happened in a turn of the event
 * loop, so that entries, messages and syncs go in batches.
 *
 * On a follower, an entry passes `NetworkTransport`, `MultiRaft`, `received`, and then
 * `stepAppendRequest` (core/append.ts), which appends it in memory. Once `LogFlusher` has synced
 * it, `durable` sends the acknowledgement.
 *
 * A submitter may answer its caller as soon as a command is committed. The command is then applied a turn later, while
 * the answer travels and the caller computes.
 *
 * A failure of the disk or of the state machine, or a broken invariant, stops the node for good (`failure`): it
 * promises nothing any more. The others elect another leader.
 */
import {
  AssertionFailure,
  type Span,
  aBoolean,
  assert,
  isKvsError,
  requireArray,
  requireInteger,
  sleep,
  yieldTurn,
} from "@kvs/env/internal";

import { type Configuration, type MembershipOperation, membersOf } from "../core/configuration.ts";
import { type EntryBatch, lastIndexOf } from "../core/entry.ts";
import { type GroupId, type LogIndex, type NodeId, type Term } from "../core/ids.ts";
import { describeConfiguration, describeProgress, describeState } from "../core/inspect.ts";
import { type MembershipChangeOptions } from "../core/membership.ts";
import { type Message, type NodeFormats } from "../core/message.ts";
import { type RaftCore } from "../core/raft-core.ts";
import { notLeader } from "../core/raft-error.ts";
import { type ElectionCause, type Role } from "../core/raft-state.ts";
import { type Ready, type WantedChunk } from "../core/ready.ts";
import { type DropReason } from "../core/validate.ts";
import { type Applied, Applier } from "./applier.ts";
import {
  checkChangeOptions,
  checkFormats,
  checkLogBound,
  checkSubmitter,
} from "./check-options.ts";
import { SnapshotLogs } from "./copy-log.ts";
import { broken, stopped } from "./driver-error.ts";
import { type GroupOptions, makeCore, type StartPoint } from "./group-options.ts";
import { LogFlusher } from "./log-flusher.ts";
import { LogCompaction } from "./log-compaction.ts";
import type { NodeHost } from "./node-host.ts";
import { RETRY_MS, Snapshots } from "./snapshots.ts";
import { type Submitter, Waiters } from "./waiters.ts";

/**
 * Reads wait for what is answered and not applied. If applying that takes longer, as with pages on a slow disk, commands
 * are answered only once they are applied, for the length of the pause.
 */
const SLOW_APPLY_MS = 20;
const ANSWER_PAUSE_TICKS = 100;

export interface RaftNodeStats {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly waitingProposals: number;
  /** The effective `electionTicksMin`, which grows with observed delays. */
  readonly timeoutTicks: number;
  /** The longest pause of this replica or its leader within the last 6,000 ticks. */
  readonly longestPauseTicks: number;
  /**
   * Why this replica started an election or stepped down. It is `undefined` once the replica knows
   * a working leader.
   */
  readonly electionCause: ElectionCause | undefined;
  /** The number of dropped messages for each reason. */
  readonly drops: ReadonlyMap<DropReason, number>;
}

/**
 * One replica of one Raft group, from `openReplica` or `MultiRaft.open`. `Result` is the type of
 * the state machine's results.
 */
export class RaftNode<Result = unknown> implements AsyncDisposable {
  /** The underlying `RaftCore`, exposed for `findViolation` and tests. Do not call its methods. */
  readonly core: RaftCore;
  /** @internal */
  readonly host: NodeHost;
  /** @internal */
  readonly options: GroupOptions;
  /** Absent while the group hibernates. */
  #workers: Workers | undefined;
  /** Absent while nobody waits. */
  #waiters: Waiters | undefined;
  /** @internal For workers to come: up to here a state in memory survives a crash. */
  savedIndex: LogIndex;
  /** @internal For the host: what its entries took of memory when it was looked at last. */
  heldBytes = 0;
  /** The spans of the traced commands that the next turn appends. */
  #spans: Span[] | undefined;
  #ticks = 0;
  /** Whether answers wait to leave whose commands are not applied. */
  #hasAnswered = false;
  #answersFromTick = 0;
  /** The tick in which entries were last handed to the state machine. */
  #appliedTick = -1;
  #failure: { readonly error: unknown } | undefined;
  #isClosed = false;

  /** @internal Use `MultiRaft.open`. */
  constructor(host: NodeHost, options: GroupOptions, start: StartPoint) {
    this.host = host;
    this.options = options;
    this.core = makeCore(host, options, start);
    this.savedIndex = start.point.index;
    options.log.onLoaded((error) => this.#onLoaded(error));
    host.wake(this);
  }

  get group(): GroupId {
    return this.options.group;
  }

  /**
   * Proposes a command, and resolves with this node's result of `apply` once the command is
   * committed and applied, even if another node leads by then. The result is `undefined` if `apply`
   * returned nothing.
   *
   * @param payload The group takes ownership of this buffer, so do not change it.
   * @throws {KvsError} The errors of `propose`.
   */
  submit(payload: Uint8Array): Promise<Result | undefined> {
    return this.#propose([payload], true) as Promise<Result | undefined>;
  }

  /**
   * Proposes a command like `submit`, but reports the outcome to `submitter` instead of returning a
   * promise. `submitter.reject` may be called before this call returns. The submitter must not call
   * into the replica, because it may be notified while the replica is processing.
   */
  submitFor(payload: Uint8Array, submitter: Submitter<Result>): void {
    checkSubmitter(submitter);
    this.#proposeFor([payload], true, submitter);
  }

  /**
   * Proposes a command, and resolves with its log index once it is committed and applied on this
   * node. Only the leader accepts proposals.
   *
   * @param payload The group takes ownership of this buffer, so do not change it.
   * @throws {KvsError} `RAFT_NOT_LEADER` (with `details.leader`, if known), `RAFT_OVERLOADED`,
   *   `RAFT_TRANSFERRING`, `RAFT_BATCH_TOO_LARGE` or `RAFT_STOPPED` if nothing was appended;
   *   `RAFT_DROPPED` if the command will never be committed; `RAFT_UNDECIDED` if the outcome is
   *   unknown.
   *
   * @example
   * ```ts
   * const index = await node.propose(Uint8Array.of(5));
   * ```
   */
  propose(payload: Uint8Array): Promise<LogIndex> {
    return this.#propose([payload], false) as Promise<LogIndex>;
  }

  /**
   * Proposes several commands as consecutive entries, and resolves with the index of the last one
   * once all are committed and applied on this node.
   *
   * @throws {KvsError} The errors of `propose`. The first commands of a batch may be committed even
   *   though the rest are dropped.
   */
  proposeBatch(payloads: readonly Uint8Array[]): Promise<LogIndex> {
    return this.#propose(payloads, false) as Promise<LogIndex>;
  }

  /**
   * Waits until this node has applied everything that was committed before the call. Reads of the
   * state that start afterwards are linearizable. It also works on a follower, which asks its
   * leader.
   *
   * @returns The index that the state machine has applied.
   * @throws {KvsError} `RAFT_NOT_LEADER`, `RAFT_OVERLOADED`, `RAFT_READ_ABORTED` (all retryable);
   *   `RAFT_STOPPED`.
   *
   * @example
   * ```ts
   * await node.readIndex();
   * console.log(total); // includes every acknowledged command
   * ```
   */
  readIndex(): Promise<LogIndex> {
    return this.#ask((waiters, resolve, reject) => waiters.read(resolve, reject));
  }

  /**
   * Changes the group's members, and resolves once the change is committed and complete.
   *
   * @throws {KvsError} The errors of `RaftCore.changeMembership`; `RAFT_CHANGE_FAILED` if another
   *   leader undid the change; `RAFT_UNDECIDED`, `RAFT_STOPPED`.
   */
  changeMembership(
    operations: readonly MembershipOperation[],
    options: MembershipChangeOptions = {},
  ): Promise<LogIndex> {
    return this.#ask((waiters, resolve, reject) => {
      checkChangeOptions("options", options);
      waiters.change({ operations, options }, resolve, reject);
    });
  }

  /**
   * Transfers leadership to the node `to`, and resolves once this node knows that `to` leads.
   *
   * @throws {KvsError} `RAFT_NOT_LEADER`, `RAFT_INVALID_TRANSFER`, `RAFT_TRANSFER_FAILED`,
   *   `RAFT_STOPPED`.
   */
  transferLeadership(to: NodeId): Promise<void> {
    return this.#ask((waiters, resolve, reject) => {
      requireInteger("to", to, 0);
      waiters.transfer({ to, tick: this.#ticks }, resolve, reject);
    });
  }

  /**
   * Sets whether this replica is withdrawn, which means that its state cannot be trusted. A
   * withdrawn replica still votes and acknowledges entries, with bounded memory even if its state
   * machine is blocked. It sends no snapshots, and leadership is not transferred to it. If it is
   * the leader, it remains so only until another voter has its entries. Do not propose commands on
   * it. The setting does not survive a restart.
   */
  setWithdrawn(isWithdrawn: boolean): void {
    aBoolean("isWithdrawn", isWithdrawn);
    if (this.isStopped || isWithdrawn === this.isWithdrawn) return;
    this.core.setWithdrawn(isWithdrawn);
    this.wake();
    if (!isWithdrawn) return;
    // The state machine may never apply what the callers wait for.
    this.#waiters?.abort(notLeader(this.core.state.leader));
    this.#waiters = undefined;
    this.#workers?.snapshots?.disown().catch((error: unknown) => this.fail(error));
  }

  get isWithdrawn(): boolean {
    return this.core.state.isWithdrawn;
  }

  /**
   * Sets the data format versions that this node announces to its peers: the newest that its
   * software supports, and the version that its data currently uses.
   */
  tellFormats(formats: NodeFormats): void {
    checkFormats("formats", formats);
    this.core.tellFormats(formats);
  }

  /**
   * Truncates the log to free space on a full disk. It keeps only the entries that this node needs
   * to recover from a crash and, on a leader, those that peers still lack. A peer that is offline
   * may need a snapshot afterwards. The disk space is freed later, by the log's `prune`.
   *
   * @param upTo Truncates at most up to this index, even if peers lack the entries.
   */
  shortenLog(upTo?: LogIndex): void {
    if (upTo !== undefined) checkLogBound("upTo", upTo);
    if (this.isStopped) return;
    if (upTo === undefined) this.#working.compaction.free();
    else this.#working.compaction.freeUpTo(upTo);
  }

  /**
   * Saves a snapshot of the state, and removes the earlier entries that no responsive peer still
   * needs. A state machine with `durablePoint` needs no snapshot, so only its log is truncated. The
   * call waits while the disk is full, or while a peer is receiving an earlier snapshot.
   *
   * @throws {KvsError} `RAFT_STOPPED`.
   */
  async snapshot(): Promise<void> {
    const index = this.appliedIndex;
    for (;;) {
      if (this.isStopped) throw stopped(this.failure);
      if (await this.#working.compaction.cutOnRequest(index)) return;
      await sleep(this.host.clock, RETRY_MS);
    }
  }

  /**
   * The error that stopped the replica, if any: a disk error, a state machine error or
   * `RAFT_BROKEN`.
   */
  get failure(): unknown {
    return this.#failure?.error;
  }

  /** Whether the replica was closed or has failed. */
  get isStopped(): boolean {
    return this.#isClosed || this.#failure !== undefined;
  }

  /** This node's current role. A stopped replica is a follower without a leader. */
  get role(): Role {
    return this.isStopped ? "follower" : this.core.role;
  }

  /** The id of the leader, if this node knows one. */
  get leader(): NodeId | undefined {
    return this.isStopped ? undefined : this.core.leader;
  }

  /** The index of the last entry that this node has applied. */
  get appliedIndex(): LogIndex {
    return this.core.appliedIndex;
  }

  /** The group's current membership. */
  get configuration(): Configuration {
    return this.core.configuration;
  }

  /** Whether the group is idle and its timers are paused. */
  get isHibernating(): boolean {
    return this.core.isHibernating;
  }

  /** Returns this node's Raft state, including its effective `timeoutTicks` and `electionCause`. */
  stats(): RaftNodeStats {
    const { role, leader } = this;
    const { term, commitIndex, appliedIndex, lastIndex, state } = this.core;
    const { drops, electionCause } = state;
    const { timeoutTicks, longestDelayTicks: longestPauseTicks } = state.detector;
    const waitingProposals = this.#waiters?.proposalCount ?? 0;
    const log = { commitIndex, appliedIndex, lastIndex, waitingProposals };
    return { role, term, leader, ...log, drops, timeoutTicks, longestPauseTicks, electionCause };
  }

  /**
   * Describes the replica in a few readable lines, which name each unreachable peer and the reason.
   */
  describe(): string {
    const { group, failure } = this;
    const { state, configuration, appliedIndex } = this.core;
    const lines = [
      `group ${group}: ${describeState(state)} applied=${appliedIndex}`,
      `  members ${describeConfiguration(configuration)}`,
    ];
    for (const peer of state.leading?.others ?? []) lines.push(`  ${describeProgress(peer)}`);
    lines.push(...this.#describeUnreachable());
    const waiting = this.#waiters?.proposalCount ?? 0;
    if (waiting > 0) lines.push(`  ${waiting} proposals are waiting`);
    const drops = [...state.drops].map(([reason, count]) => `${reason}=${count}`);
    if (drops.length > 0) lines.push(`  dropped ${drops.join(" ")}`);
    if (this.isStopped) {
      lines.push(`  stopped: ${failure instanceof Error ? failure.message : "closed"}`);
    }
    return lines.join("\n");
  }

  #describeUnreachable(): string[] {
    const { role, leader, configuration } = this.core;
    // A follower connects only to its leader, so what it knows about other peers may be stale.
    const peers = role === "follower" && leader !== undefined ? [leader] : membersOf(configuration);
    return peers.flatMap((peer) => {
      const problem = this.host.problemWith(peer);
      return problem === undefined ? [] : `  n${peer} is unreachable: ${problem}`;
    });
  }

  /**
   * Stops the replica because its state is no longer usable, as if the state machine had failed to
   * apply an entry. The other members continue without it.
   */
  fail(error: unknown): void {
    if (this.isStopped) return;
    this.#failure = { error: error instanceof AssertionFailure ? broken(error) : error };
    this.#stop();
    this.options.onFailure?.(this.failure);
  }

  /** Stops the replica, and rejects all pending calls. It does not close the log. */
  async close(): Promise<void> {
    if (!this.#isClosed) this.#stop();
    await this.#workers?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Adds the commit index to the next write, so that a restart applies the log without a leader. */
  saveCommitIndex(): void {
    if (this.isStopped) return;
    this.core.saveCommitIndex();
    this.wake();
  }

  /** @internal For the host: a message for this group arrived. */
  received(message: Message): void {
    if (this.isStopped) return;
    this.core.step(message);
    this.#tellCommitted();
    this.wake();
  }

  /** @internal For the host: duty 8. */
  tick(nowMs: number, count: number): void {
    if (this.isStopped) return;
    this.#ticks += count;
    this.core.tick(nowMs, count);
    this.#waiters?.tick(this.#ticks);
    this.wake();
  }

  /** @internal For the host: duty 8, after a stall. */
  stalled(count = 0): void {
    if (this.isStopped) return;
    this.core.stalled(count);
    if (this.role === "leader" && !this.isHibernating) this.wake();
  }

  /** @internal For the host: duty 9. */
  peerLost(node: NodeId): void {
    if (this.isStopped) return;
    this.core.peerLost(node);
    this.wake();
  }

  /** @internal For the host: the group hibernates. What only work needs is given back. */
  hibernate(): void {
    this.core.hibernate();
    this.options.log.rest?.();
    if (this.#workers?.isIdle === true) {
      this.savedIndex = this.#workers.snapshots?.savedIndex ?? 0;
      this.#workers = undefined;
    } else void this.#forgetSnapshots(this.core.lastIndex + 1);
  }

  /** @internal For the host: a call above threw, or the core did. After a bug nothing of this replica can be trusted. */
  broke(error: unknown): void {
    this.fail(isKvsError(error, "RAFT_LOG_DIFFERS") ? error : broken(error));
  }

  /** @internal For the host: does all there is to do. */
  turn(): void {
    if (this.isStopped) return;
    let spans = this.#spans;
    this.#spans = undefined;
    this.#waiters?.beginTurn(this.#ticks);
    for (;;) {
      const ready = this.core.ready(this.#mayLag);
      if (ready === undefined) break;
      this.#do(ready, spans);
      spans = undefined; // the first Ready has all new entries
      if (this.isStopped) return;
    }
    this.#waiters?.endTurn(this.#ticks);
    if (this.#waiters?.isEmpty === true) this.#waiters = undefined;
    this.#workers?.endTurn();
  }

  /** @internal For workers: whether nobody else could lead while its disk hangs. */
  get isSoleVoter(): boolean {
    return this.core.state.isSoleVoter;
  }

  /** @internal For workers: something changed that the next turn acts on. */
  wake(): void {
    this.host.wake(this);
  }

  /** @internal For workers: Readys are durable, in order. Duty 3, and what waited for it. */
  durable(readys: readonly Ready[]): void {
    if (this.isStopped) return;
    for (const ready of readys) {
      for (const message of ready.afterPersist) this.host.send(message);
      if (ready.number !== 0) this.core.persisted(ready.number);
      if (ready.install !== undefined) void this.#install(ready.install);
      if (ready.newBase !== undefined) void this.#onCut(ready.newBase.point.index);
    }
    this.#tellCommitted();
    this.wake();
  }

  /** @internal For workers: makes a snapshot of the state, unless that is under way, and tells the core. Duty 7. */
  async makeSnapshot(): Promise<void> {
    // Behind a snapshot that is being sent the log could not be cut anyway, and the peer would have to begin anew.
    if (this.core.isSendingSnapshot) return;
    try {
      const snapshot = await this.#working.snapshots?.make();
      if (snapshot === undefined || this.isStopped) return;
      const { point, sizeBytes, checksum } = snapshot;
      this.core.snapshotTaken({ index: point.index, sizeBytes, checksum });
      this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  #propose(payloads: readonly Uint8Array[], wantsResult: boolean): Promise<unknown> {
    return new Promise((resolve, reject) => {
      requireArray("payloads", payloads);
      this.#proposeFor(payloads, wantsResult, { resolve, reject });
    });
  }

  #proposeFor(payloads: readonly Uint8Array[], wantsResult: boolean, submitter: Submitter): void {
    if (this.isStopped) return submitter.reject(stopped(this.failure));
    this.wake();
    if (submitter.span !== undefined) (this.#spans ??= []).push(submitter.span);
    this.#waiting().propose(payloads, wantsResult, submitter);
  }

  /** Calls into the core for somebody who waits; a refusal rejects. */
  #ask<T>(
    body: (waiters: Waiters, resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.isStopped) {
        reject(stopped(this.failure));
        return;
      }
      try {
        body(this.#waiting(), resolve, reject);
      } catch (error) {
        if (!isKvsError(error)) this.broke(error);
        reject(isKvsError(error) ? error : stopped(this.failure));
      }
      this.wake();
    });
  }

  /**
   * Whether committed entries may wait to be applied with later ones: on a follower that has applied in this tick, while
   * they are fewer than `followerLagEntries`, and no read or proposal waits here.
   */
  get #mayLag(): boolean {
    const { core } = this;
    if (this.#appliedTick !== this.#ticks || core.role !== "follower") return false;
    if (this.#waiters?.isEmpty === false || core.isHibernating) return false;
    return core.commitIndex - core.appliedIndex < (core.state.settings.followerLagEntries ?? 0);
  }

  #do(ready: Ready, spans: readonly Span[] | undefined): void {
    for (const message of ready.messages) this.host.send(message); // duty 1
    if (ready.number !== 0 || ready.install !== undefined) this.#working.flusher.add(ready, spans); // 2 to 4
    else assert(ready.afterPersist.length === 0, "what waits for a write has a number");
    if (ready.apply.length > 0) void this.#apply(ready.apply); // 5
    this.#waiters?.answerReads(ready); // 6
    for (const chunk of ready.wantedChunks) void this.#sendChunk(chunk); // 7
    if (ready.isSnapshotWanted && !this.isWithdrawn) void this.makeSnapshot();
  }

  async #apply(batches: readonly EntryBatch[]): Promise<void> {
    const { applier } = this.#working;
    assert(applier !== undefined, "a witness has nothing to apply");
    const { clock } = this.host;
    const startMs = this.#hasAnswered ? clock.monotonicMs() : undefined;
    this.#hasAnswered = false;
    this.#appliedTick = this.#ticks;
    try {
      const applied: Applied = (slice, results) => this.#waiters?.sliceApplied(slice, results);
      await applier.apply(batches, applied, startMs === undefined ? undefined : yieldTurn(clock));
      if (startMs !== undefined && clock.monotonicMs() - startMs > SLOW_APPLY_MS) {
        this.#answersFromTick = this.#ticks + ANSWER_PAUSE_TICKS;
      }
      if (!this.isStopped) this.#onApplied(batches);
    } catch (error) {
      this.fail(error);
    }
  }

  #onApplied(batches: readonly EntryBatch[]): void {
    const index = lastIndexOf(batches.at(-1)!);
    this.core.applied(index); // 5
    this.#waiters?.applied(batches, index);
    this.#tellCommitted();
    this.wake();
    this.#working.compaction.appliedBatches(batches); // 10
  }

  #tellCommitted(): void {
    if (this.#ticks < this.#answersFromTick) return;
    if (this.#waiters?.tellCommitted() === true) this.#hasAnswered = true;
  }

  /** The log begins behind `index` now, durably. */
  async #onCut(index: LogIndex): Promise<void> {
    await this.#forgetSnapshots(index);
    if (!this.isStopped) await this.#working.compaction.prune();
  }

  /** Nobody needs snapshots of entries before `index`. */
  async #forgetSnapshots(index: LogIndex): Promise<void> {
    try {
      const isNews = await this.#workers?.snapshots?.forget(index);
      if (isNews === true) this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Duty 4. A witness is sent no data, and holds no state. */
  async #install(snapshot: NonNullable<Ready["install"]>): Promise<void> {
    try {
      const isGood = (await this.#working.snapshots?.install(snapshot)) ?? true;
      if (this.isStopped) return;
      this.core.snapshotInstalled(isGood);
      if (isGood) this.#waiters?.replaced(snapshot.index);
      this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Duty 7. */
  async #sendChunk({ to, snapshot, offset, length }: WantedChunk): Promise<void> {
    try {
      const { index } = snapshot;
      const data = await this.#working.snapshots?.read(index, offset, length);
      if (this.isStopped) return;
      if (data === undefined || this.isWithdrawn) this.core.snapshotLost(index);
      else this.core.sendSnapshotChunk(to, { index, offset, data });
      this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The store has what it was asked for. */
  #onLoaded(error: unknown): void {
    if (this.isStopped) return;
    if (error !== undefined) {
      this.fail(error);
      return;
    }
    this.core.entriesLoaded();
    this.wake();
  }

  get #working(): Workers {
    return (this.#workers ??= new Workers(this));
  }

  #waiting(): Waiters {
    const { core, options, host } = this;
    this.#waiters ??= new Waiters(host, core, options.proposalTimeoutTicks);
    return this.#waiters;
  }

  #stop(): void {
    this.#isClosed = true;
    void this.#workers?.close();
    this.#waiters?.abort(stopped(this.failure), this.failure);
    this.#waiters = undefined;
    this.host.closed(this);
  }
}

/**
 * The parts of a replica that do what takes time: writing, applying, snapshots, cutting the log. They are made when
 * there is something to do, and dropped while the group hibernates: a process has thousands of groups.
 */
class Workers {
  readonly #core: RaftCore;
  readonly #snapshotLogs: SnapshotLogs;
  readonly flusher: LogFlusher;
  /** Absent on witnesses, as are snapshots. */
  readonly applier: Applier | undefined;
  readonly snapshots: Snapshots | undefined;
  readonly compaction: LogCompaction;

  constructor(node: RaftNode) {
    const { host, core, options, savedIndex } = node;
    const { machine, snapshots: store } = options;
    this.#core = core;
    this.#snapshotLogs = new SnapshotLogs(host);
    if (machine !== undefined) {
      assert(store !== undefined, "snapshots of a state have a place");
      this.applier = new Applier({ machine, host }, core.appliedPoint);
      this.snapshots = new Snapshots({ host, machine, store, applier: this.applier }, savedIndex);
    }
    this.flusher = new LogFlusher(node, this.snapshots);
    this.compaction = new LogCompaction(node, this.snapshots);
  }

  endTurn(): void {
    const core = this.#core;
    if (core.isWitness) this.compaction.applied(core.appliedIndex);
    else this.#snapshotLogs.observe(core.state);
  }

  /** Whether nothing is under way, and nothing would be forgotten. */
  get isIdle(): boolean {
    const { flusher, applier, snapshots } = this;
    if (!flusher.isIdle || snapshots?.isIdle === false) return false;
    return applier === undefined || applier.isIdleAt(this.#core.appliedIndex);
  }

  /** Ends what is under way, and waits for it. */
  async close(): Promise<void> {
    this.flusher.stop();
    await this.snapshots?.close();
    await this.applier?.exclusively(() => Promise.resolve());
  }
}
