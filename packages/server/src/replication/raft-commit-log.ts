import {
  type Commit,
  type CommitDependency,
  type CommitListener,
  HybridClock,
  type ReplicatedCommitLog,
  type Timestamp,
} from "@kvs/txn/internal";
import { type Clock, type Span, type TestHooks, assert, isKvsError } from "@kvs/env/internal";
import { type LeaderHint, type NumberedWrite, notLeader } from "@kvs/protocol/internal";
import { type RaftNode, type Submitter, type Term } from "@kvs/raft";
import { AdmissionQueue, BACKLOG_MS_MAX } from "./admission-queue.ts";
import { CommandEncoder, type CommandNumber, NO_BATCH } from "./command.ts";
import { type DiskSpace } from "./disk-space.ts";
import { type Fence, fencedError } from "./fence.ts";
import { NoEffectWrites } from "./sessions/no-effect-writes.ts";
import { toClientError } from "./replication-error.ts";
import { type CommandResult, type StoreMachine } from "./store-machine.ts";
import { WriteClaims } from "./sessions/write-claims.ts";

/** Clusters whose timeline counts differ, but by less than this, never share a session id. */
const SESSION_ID_STRIDE = 8;

export interface RaftCommitLogDependencies {
  readonly clock: Clock;
  readonly threshold?: TestHooks["threshold"];
  readonly node: RaftNode;
  readonly machine: StoreMachine;
  readonly diskSpace: DiskSpace;
  readonly fence: Pick<Fence, "isRaised" | "admits">;
  /** The number of the cluster's timelines. */
  readonly timelineCount: () => number;
  /** The term that this node leads. The first entry of that term is already applied. */
  readonly term: Term;
  readonly leader: () => LeaderHint | undefined;
}

/**
 * The commit log of a leader, for one term. `@kvs/txn` knows it only as a `ReplicatedCommitLog`,
 * and `@kvs/raft` calls back only through `Submitter` and `StateMachine`, so neither layer imports
 * the server. A batch from the commit pipeline takes these steps:
 *
 * 1. `append` waits until the store has caught up, and reserves disk space (admission-queue.ts).
 *    `#submit` assigns the timestamp, claims the write's number (sessions/write-claims.ts), and
 *    passes a command (command.ts) to `RaftNode.submitFor`.
 * 2. In `RaftNode.turn` (driver/raft-node.ts of `@kvs/raft`), the leader sends the entry to the
 *    followers. On each node, Raft's `LogFlusher` syncs it to the Raft log. The entry is committed
 *    once a majority of the voters has synced it, which need not include the leader.
 * 3. On the leader and on each follower, Raft's `Applier` passes committed entries to
 *    `StoreMachine.apply` (store-machine.ts), which writes them to the store and the session table.
 *
 * The outcome returns on the leader alone. Raft calls the commit's `Submission`, which calls the
 * pipeline's `CommitListener`, which settles the promise that `ReplicaAccess.write` waits for:
 *
 *   when              Submission   CommitListener   the pipeline then
 *   proposed (1)                   onProposed       lets the next writer of the keys begin
 *   committed (2)     committed    onCommitted      may acknowledge a put from `appendBlind` early
 *   applied (3)       resolve      onPublished      unlocks, and returns the version
 *   refused or lost   reject       onFailed         unlocks, and throws
 *
 * While the fence is raised, batches fail with `NOT_LEADER`. Commands without a batch still pass,
 * so that a client can learn the outcome of its earlier writes. Proposals also fail with
 * `NOT_LEADER`, `OVERLOADED` or `SHUTTING_DOWN` (retryable, no effect), or with `RAFT_UNDECIDED`
 * (outcome unknown).
 */
export class RaftCommitLog implements ReplicatedCommitLog {
  readonly appliesBeforeSync = false;
  readonly admission: AdmissionQueue;
  readonly claims: WriteClaims;
  readonly noEffectWrites: NoEffectWrites;
  readonly #deps: RaftCommitLogDependencies;
  readonly #encoder = new CommandEncoder();
  /**
   * Assigns the timestamps of this term. They only grow, because all commands of earlier terms are applied, and no
   * other node assigns any in this term. The clock continues from the previous leader's even if that one was ahead,
   * because values expire by this time.
   */
  readonly #hybridClock: HybridClock;
  /** The latest barrier of `untilDecided`. A later write or cancellation clears it. */
  #barrier: Promise<unknown> | undefined;

  constructor(deps: RaftCommitLogDependencies) {
    const { clock, machine, diskSpace } = deps;
    this.#deps = deps;
    this.admission = new AdmissionQueue({
      clock,
      diskSpace,
      pace: machine.pace,
      backlogMsMax: deps.threshold?.("server.backlogMs", BACKLOG_MS_MAX) ?? BACKLOG_MS_MAX,
      isLeading: () => this.#isLeading,
      submit: (commit) => this.#submit(commit),
    });
    this.#hybridClock = new HybridClock(clock, machine.nowTs, machine.keepsHistory);
    this.claims = new WriteClaims(machine.sessions);
    this.noEffectWrites = new NoEffectWrites(clock, {
      canPropose: (write) => this.claims.canPropose(write),
      hasLater: (write) => this.claims.hasLater(write),
      cancel: (write) => this.#cancelInBackground(write),
    });
  }

  get waitsForSpace(): boolean {
    return !this.admission.isEmpty && this.#deps.diskSpace.mayRefuse();
  }

  nowMs(): number {
    return this.#hybridClock.nowMs();
  }

  versionMs(): number {
    return this.#hybridClock.versionMs();
  }

  /** The commit may also fail as `AdmissionQueue.enqueue` and `WriteClaims.claim` describe. */
  append(commit: Commit): void {
    const isKilled = commit.requester?.kill?.aborted === true;
    if (!isKilled && this.admission.admitsNow(commit.batch)) this.admission.admit(commit);
    else this.admission.enqueue(commit);
  }

  acceptsBlind(batch: Uint8Array, write?: NumberedWrite): boolean {
    if (write !== undefined && this.noEffectWrites.has(write)) return false;
    return this.admission.admitsNow(batch);
  }

  appendBlind(commit: Commit): void {
    this.admission.admit(commit);
  }

  requireNew(write: NumberedWrite): void {
    this.claims.requireNew(write);
  }

  admit(write: NumberedWrite, lockKeys: readonly string[]): void {
    this.noEffectWrites.admit(write, lockKeys);
  }

  passOver(write: NumberedWrite, lockKeys: readonly string[], isRefused: boolean): void {
    this.noEffectWrites.passOver(write, lockKeys, isRefused);
  }

  /** There is nothing to sync, because the store gets a batch only after a majority has synced it. */
  sync(): undefined {
    return undefined;
  }

  /** Proposes a commit as a command of the Raft log. The caller has reserved disk space for it. */
  #submit(commit: Commit): void {
    const { node, term, fence } = this.#deps;
    const { batch, number, dependency, listener } = commit;
    let timestamp: Timestamp;
    try {
      if (number !== undefined && !fence.isRaised)
        this.noEffectWrites.overtake(number, commit.keys.lockKeys);
      timestamp = this.#nextTimestamp();
      if (fence.isRaised && !fence.admits(batch)) throw fencedError();
      if (number !== undefined) this.claims.claim(number, timestamp);
    } catch (error) {
      this.admission.release(batch.length);
      listener.onFailed(error);
      return;
    }
    this.#barrier = undefined;
    const submission = new Submission(this.#deps, this, commit, timestamp);
    assert(
      !fence.isRaised || fence.admits(batch),
      "a fenced node proposes only its fence or a new timeline",
    );
    node.submitFor(this.#encoder.encode({ term, timestamp }, batch, number), submission);
    if (dependency?.refusal === undefined) listener.onProposed(timestamp);
  }

  /**
   * Begins a session, and returns its id, which is a timestamp.
   *
   * An old primary and the standby that replaces it may each open a session in the same millisecond, and clients later
   * move from one to the other. If the two ids were equal, one client's write would be taken for a retry of
   * another's. So a cluster uses only timestamps that equal its number of timelines, modulo `SESSION_ID_STRIDE`.
   *
   * @param owner The result of `storedOwner`.
   */
  async openSession(owner?: number): Promise<number> {
    const count = this.#deps.timelineCount();
    let timestamp = this.#nextTimestamp();
    if (count > 0)
      while ((timestamp - count) % SESSION_ID_STRIDE !== 0) timestamp = this.#nextTimestamp();
    const number = { session: owner ?? timestamp, sequence: 0, floor: 0 };
    await this.#proposeEmpty(timestamp, number);
    return timestamp;
  }

  /** Cancels a write: no further copy of it can take effect. A copy that was proposed still may. */
  async cancel(write: NumberedWrite): Promise<void> {
    const timestamp = this.#nextTimestamp();
    this.claims.cancel(write, timestamp);
    this.#barrier = undefined;
    try {
      await this.#proposeEmpty(timestamp, write);
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") this.claims.release(write);
      throw error;
    }
  }

  /** If Raft refuses the cancellation, it is tried again before the session's next write. */
  #cancelInBackground(write: NumberedWrite): void {
    this.cancel(write).catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
      if (this.claims.canPropose(write)) this.noEffectWrites.cancelBeforeNext(write);
    });
  }

  /** Waits until all earlier proposals are applied or dropped, by committing an empty command. */
  async untilDecided(): Promise<void> {
    this.#barrier ??= this.#proposeEmpty(this.#nextTimestamp());
    await this.#barrier;
  }

  get #isLeading(): boolean {
    const { node, term } = this.#deps;
    return node.role === "leader" && node.core.term === term;
  }

  #nextTimestamp(): Timestamp {
    if (!this.#isLeading) throw notLeader(this.#deps.leader());
    return this.#hybridClock.next();
  }

  /** Proposes a command without a batch, and waits until it is applied. */
  async #proposeEmpty(timestamp: Timestamp, number?: CommandNumber): Promise<void> {
    const { node, term, leader } = this.#deps;
    const command = this.#encoder.encode({ term, timestamp }, NO_BATCH, number);
    try {
      if ((await node.submit(command)) === "refused") throw notLeader(leader());
    } catch (error) {
      throw toClientError(error, leader());
    }
  }
}

/**
 * Passes Raft's callbacks for one command on to the commit's listener, as `RaftCommitLog` shows.
 */
class Submission implements Submitter<CommandResult> {
  readonly link: CommitDependency | undefined;
  /** The span ends when this leader knows that a majority has the batch. */
  readonly span: Span | undefined;
  readonly #deps: RaftCommitLogDependencies;
  readonly #log: RaftCommitLog;
  readonly #timestamp: Timestamp;
  readonly #write: NumberedWrite | undefined;
  readonly #listener: CommitListener;
  readonly #bytes: number;

  constructor(
    deps: RaftCommitLogDependencies,
    log: RaftCommitLog,
    commit: Commit,
    timestamp: Timestamp,
  ) {
    this.#deps = deps;
    this.link = commit.dependency;
    this.span = commit.span?.child("kvs.replicate", { "kvs.raft.term": deps.term });
    this.#log = log;
    this.#timestamp = timestamp;
    this.#write = commit.number;
    this.#listener = commit.listener;
    this.#bytes = commit.batch.length;
  }

  committed(term: Term): boolean {
    if (term !== this.#deps.term) return false; // `StoreMachine` will refuse it
    this.span?.end();
    if (!this.#listener.onCommitted(this.#timestamp)) return false;
    const { machine } = this.#deps;
    assert(this.#timestamp > machine.acknowledgedTs, "puts are acknowledged in the log's order");
    machine.acknowledgedTs = this.#timestamp;
    return true;
  }

  resolve(result: CommandResult): void {
    // The command was evaluated in one term and appended in another, because leadership moved and came back in between.
    // It had no effect on any node.
    if (result === "refused") return this.reject(notLeader(this.#deps.leader()));
    this.span?.end();
    this.#log.admission.release(this.#bytes);
    this.#listener.onPublished(this.#timestamp);
  }

  /** If the write certainly had no effect, its claim is released, so the client can retry it. */
  reject(error: unknown): void {
    const { leader } = this.#deps;
    this.span?.end(error);
    this.#log.admission.release(this.#bytes);
    const hadNoEffect = isKvsError(error) && error.outcome === "none";
    if (this.#write !== undefined && hadNoEffect) this.#log.claims.release(this.#write);
    this.#listener.onFailed(toClientError(error, leader()));
  }
}
