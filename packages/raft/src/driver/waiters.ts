/**
 * Who waits for an answer of one replica: for what was proposed, for reads, for a change of members, for another
 * leader. Most replicas of a process are idle; there is no such object while nobody waits.
 */
import { KvsError, type Span, assert, badArgument, isBytes, isKvsError } from "@kvs/env/internal";

import { isJoint, type MembershipOperation } from "../core/configuration.ts";
import { type EntryBatch, lastIndexOf, packPayloads, type Payloads } from "../core/entry.ts";
import { type LogIndex, NOBODY, type NodeId, type Term } from "../core/ids.ts";
import { type MembershipChangeOptions } from "../core/membership.ts";
import { type Proposed, type RaftCore } from "../core/raft-core.ts";
import { notLeader } from "../core/raft-error.ts";
import { type ConfirmedRead, type Ready } from "../core/ready.ts";
import {
  changeFailed,
  describeFailure,
  dropped,
  readAborted,
  transferFailed,
  undecided,
} from "./driver-error.ts";
import { type EntryMemory } from "./entry-memory.ts";
import { PROPOSAL_TIMEOUT_TICKS } from "./group-options.ts";
import type { NodeHost } from "./node-host.ts";
import { type Results } from "./state-machine.ts";

type Resolve<T> = (value: T) => void;
type Reject = (error: unknown) => void;

/**
 * Links a command to earlier commands that it depends on, so that it is refused if any of them was
 * refused. Without a link, a leader that is low on memory may refuse one command and accept the
 * next, before the caller learns of the refusal.
 */
export interface ProposalLink {
  /**
   * The links of the commands that this command depends on. If any of those commands was refused,
   * this command is refused too.
   */
  readonly after: readonly ProposalLink[] | undefined;
  /**
   * The error with which the command was refused. The driver sets it when it declines to append the
   * command to the log while this node remains the leader.
   */
  refusal: KvsError | undefined;
}

/**
 * Receives the outcome of a command, as an alternative to a promise. Either `resolve` or `reject`
 * is called, exactly once. The methods must not throw.
 */
export interface Submitter<Result = unknown> {
  /**
   * Called when the command is committed in `term` but not yet applied. This happens only on the
   * leader, and only if every earlier command was applied or its `committed` returned true.
   *
   * @returns Whether the submitter has responded to its caller. If true, the response gets a turn
   *   of the event loop to be sent before the command is applied. If false, this method may be
   *   called again.
   */
  committed?(term: Term): boolean;
  /** Called with the state machine's result once the command is applied. */
  resolve(result: Result | undefined): void;
  /** Called if the command fails, with one of the errors of `RaftNode.propose`. */
  reject(error: unknown): void;
  /**
   * Tracks the command's dependencies. Set it if the command depends on earlier commands, or if
   * later commands may depend on it.
   */
  readonly link?: ProposalLink | undefined;
  /**
   * A tracing span. It gets a child span `kvs.sync` for the sync of this node's log that makes the
   * command durable.
   */
  readonly span?: Span | undefined;
}

export class Waiters {
  readonly #core: RaftCore;
  readonly #timeoutTicks: number;
  readonly #proposals: Proposals;
  readonly #reads = new Reads();
  readonly #changes = new MembershipChanges();
  readonly #transfers = new Transfers();
  /** The term that this replica led at the end of its last turn; 0: none. */
  #ledTerm: Term = 0;

  constructor(
    { memory }: Pick<NodeHost, "memory">,
    core: RaftCore,
    timeoutTicks: number = PROPOSAL_TIMEOUT_TICKS,
  ) {
    this.#core = core;
    this.#timeoutTicks = timeoutTicks;
    this.#proposals = new Proposals(memory);
  }

  get proposalCount(): number {
    return this.#proposals.count;
  }

  /** Whether nobody waits any more. */
  get isEmpty(): boolean {
    const { count } = this.#proposals;
    return count === 0 && this.#reads.isEmpty && this.#changes.isEmpty && this.#transfers.isEmpty;
  }

  /**
   * Takes commands that follow each other. They go on in `beginTurn`, with all others of this turn.
   *
   * @param submitter Gets the index of the last one, or if `wantsResult`, the state machine's result for it.
   */
  propose(payloads: readonly Uint8Array[], wantsResult: boolean, submitter: Submitter): void {
    const { role, leader } = this.#core;
    if (role === "leader") this.#proposals.add(payloads, wantsResult, submitter);
    else submitter.reject(notLeader(leader ?? NOBODY));
  }

  /** @throws {KvsError} as `RaftCore.readIndex`. */
  read(resolve: Resolve<LogIndex>, reject: Reject): void {
    this.#reads.add(this.#core.readIndex(), resolve, reject);
  }

  /** @throws {KvsError} as `RaftCore.changeMembership`. */
  change(
    wish: {
      readonly operations: readonly MembershipOperation[];
      readonly options: MembershipChangeOptions;
    },
    resolve: Resolve<LogIndex>,
    reject: Reject,
  ): void {
    const index = this.#core.changeMembership(wish.operations, wish.options);
    this.#changes.add({ index, term: this.#core.term }, resolve, reject);
  }

  /** @throws {KvsError} as `RaftCore.transferLeadership`. */
  transfer(
    { to, tick: beganTick }: { readonly to: NodeId; readonly tick: number },
    resolve: Resolve<void>,
    reject: Reject,
  ): void {
    this.#core.transferLeadership(to);
    this.#transfers.begin({ to, beganTick, resolve, reject });
  }

  /** What was proposed since the last turn goes to the core. */
  beginTurn(tick: number): void {
    const core = this.#core;
    this.#proposals.flush((payloads) => core.propose(payloads), tick + this.#timeoutTicks);
    if (this.#ledTerm === 0 && core.role === "leader") this.#ledTerm = core.term;
  }

  /** Looks who leads now. */
  endTurn(tick: number): void {
    const { role, term } = this.#core;
    const ledTerm = role === "leader" ? term : 0;
    if (this.#ledTerm !== 0 && this.#ledTerm !== ledTerm) this.#onLeadershipLost(tick);
    this.#ledTerm = ledTerm;
    this.#transfers.watch(this.#core, tick);
  }

  /**
   * What this leader had taken and not seen committed is for the next one to decide. A node that stepped down by
   * itself was cut off, or is about to go, and may never learn the answer: its callers had better ask elsewhere
   * now. One that was deposed hears the new leader, and soon knows; it may also be that it only hears, and is
   * not heard, and then it never does.
   */
  #onLeadershipLost(tick: number): void {
    const { term, state } = this.#core;
    const isDeposed = term !== this.#ledTerm;
    const deadlineTick = isDeposed ? tick + state.exchangeTicks : tick;
    this.#proposals.orphan(this.#ledTerm, deadlineTick);
    this.tick(tick);
    if (!isDeposed) this.#changes.orphan(this.#core);
  }

  tick(tick: number): void {
    this.#proposals.expire(tick, this.#core.commitIndex);
  }

  /** Tells submitters of what is committed and not applied. @returns Whether one has answered. */
  tellCommitted(): boolean {
    const { role, term, commitIndex, appliedIndex } = this.#core;
    if (role !== "leader") return false; // only a leader's entries are certain to stay where they are
    return this.#proposals.committed(term, Math.min(commitIndex, appliedIndex + AHEAD_ENTRIES_MAX));
  }

  /** Duty 6. */
  answerReads({ reads, failedReads }: Pick<Ready, "reads" | "failedReads">): void {
    this.#reads.fail(failedReads);
    this.#reads.confirm(reads, this.#core.appliedIndex);
  }

  /** The state machine took in these entries, and returned these results. The core does not know yet. */
  sliceApplied(slice: EntryBatch, results: Results): void {
    this.#proposals.applied(slice, results);
  }

  /** The state machine took in the batches of one Ready, up to `index`. */
  applied(batches: readonly EntryBatch[], index: LogIndex): void {
    this.#changes.applied(batches, this.#core);
    this.#reads.applied(index);
  }

  /** A snapshot took the place of the entries up to `index`. */
  replaced(index: LogIndex): void {
    this.#proposals.skipped(index);
    this.#changes.abort("this node installed a snapshot");
    this.#reads.applied(this.#core.appliedIndex);
  }

  /** The replica stopped. */
  abort(error: unknown, failure?: unknown): void {
    const why = `the replica stopped${describeFailure(failure)}`;
    this.#proposals.abort(error, why);
    this.#reads.abort(error);
    this.#changes.abort(why);
    this.#transfers.abort(error);
    assert(this.isEmpty, "everybody is told");
  }
}

/** Entries that may be answered and not applied: reads wait for them, and writers must not outrun the state. */
const AHEAD_ENTRIES_MAX = 1024;
/** Promises of proposals that wait at a time; more are refused. */
const PROPOSALS_MAX = 100_000;
/** Bytes of proposals that go to the core as one batch: what one message carries. */
const BATCH_BYTES: number = 1 << 20;

/** One promise, for one command or several that follow each other. */
interface Proposal {
  /** Empty once they are in the log, which owns them. */
  payloads: readonly Uint8Array[];
  readonly bytes: number;
  /** Whether it resolves with the state machine's result for the last command, or with its index. */
  readonly wantsResult: boolean;
  readonly submitter: Submitter;
  /** Where its entries stand, once they are in the log. */
  firstIndex: LogIndex;
  lastIndex: LogIndex;
  term: Term;
  deadlineTick: number;
}

const NO_PAYLOADS: readonly Uint8Array[] = [];

function refuse(submitter: Submitter, error: KvsError): void {
  if (submitter.link !== undefined) submitter.link.refusal = error;
  submitter.reject(error);
}

/**
 * What was proposed, and is not decided.
 *
 *   add ──▶ parked until the end of the turn ── flush ──▶ in the leader's log ── applied ──▶ settled
 *
 * An entry is known by its index and term: what is applied at an index with another term took its place, and
 * with a later term the place of all that follow, too.
 */
export class Proposals {
  readonly #memory: EntryMemory;
  #parked: Proposal[] = [];
  /** In the order of the log. */
  #logged: (Proposal | undefined)[] = [];
  /** Those before it are settled: the array is copied now and then, not for each. */
  #head = 0;
  /** Those before it are settled, or were answered when they were committed. */
  #answered = 0;
  /** The last term that this replica led and does no more, and how long its proposals may still wait. */
  #orphaned = { term: 0, deadlineTick: Infinity };

  constructor(memory: EntryMemory) {
    this.#memory = memory;
  }

  get count(): number {
    return this.#logged.length - this.#head + this.#parked.length;
  }

  /** Holds it until `flush`, unless it would be refused anyway. */
  add(payloads: readonly Uint8Array[], wantsResult: boolean, submitter: Submitter): void {
    if (this.count >= PROPOSALS_MAX) return refuse(submitter, tooManyProposals());
    if (this.#memory.isFull) return refuse(submitter, this.#memory.refusal());
    let bytes = 0;
    for (const payload of payloads) {
      if (!isBytes(payload))
        return refuse(submitter, badArgument("payload", "a Uint8Array or a Buffer", payload));
      bytes += payload.length;
    }
    this.#memory.queued(bytes);
    this.#parked.push({
      payloads,
      bytes,
      wantsResult,
      submitter,
      firstIndex: 0,
      lastIndex: 0,
      term: 0,
      deadlineTick: 0,
    });
  }

  /** Appends what is parked to the log, in as few batches as fit into messages. */
  flush(append: (payloads: Payloads) => Proposed, deadlineTick: number): void {
    while (this.#parked.length > 0) {
      const group: Proposal[] = [];
      let bytes = 0;
      for (const proposal of this.#parked) {
        if (group.length > 0 && bytes + proposal.bytes > BATCH_BYTES) break;
        group.push(proposal);
        bytes += proposal.bytes;
      }
      this.#append(group, append, deadlineTick); // if it throws they stay parked, where `abort` finds them
      this.#parked = this.#parked.slice(group.length);
      this.#memory.unqueued(bytes);
    }
  }

  #append(
    parked: readonly Proposal[],
    append: (payloads: Payloads) => Proposed,
    deadlineTick: number,
  ): void {
    const group = parked.filter(({ submitter }) => {
      const refusal = submitter.link?.after?.find(
        (earlier) => earlier.refusal !== undefined,
      )?.refusal;
      if (refusal !== undefined) refuse(submitter, refusal);
      return refusal === undefined;
    });
    if (group.length === 0) return;
    try {
      const all: Uint8Array[] = []; // V8 does not inline `flatMap`
      for (const { payloads } of group) for (const payload of payloads) all.push(payload);
      const { firstIndex, term } = append(packPayloads(all));
      let index = firstIndex;
      for (const proposal of group) {
        proposal.firstIndex = index;
        index += proposal.payloads.length;
        proposal.lastIndex = index - 1;
        proposal.payloads = NO_PAYLOADS;
        proposal.term = term;
        proposal.deadlineTick = deadlineTick;
        this.#logged.push(proposal);
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      for (const { submitter } of group) refuse(submitter, error);
    }
  }

  /** The entries up to `index` are committed, and this replica leads `term`. @returns Whether a submitter has answered. */
  committed(term: Term, index: LogIndex): boolean {
    const first = Math.max(this.#head, this.#answered);
    for (this.#answered = first; this.#answered < this.#logged.length; this.#answered++) {
      const next = this.#logged[this.#answered]!;
      if (next.term !== term || next.lastIndex > index) break;
      if (next.submitter.committed?.(term) !== true) break;
    }
    return this.#answered > first;
  }

  /** The entries of `batch` were applied, with these results. */
  applied(batch: EntryBatch, results?: Results): void {
    const last = lastIndexOf(batch);
    for (;;) {
      const next = this.#logged[this.#head];
      if (next === undefined || next.term > batch.term || next.firstIndex > last) break;
      if (next.term < batch.term) {
        this.#shift();
        next.submitter.reject(dropped(batch.firstIndex, batch.firstIndex > next.firstIndex));
      } else if (next.lastIndex <= last) {
        this.#shift();
        next.submitter.resolve(answerTo(next, batch, results));
      } else break;
    }
    // A later term before what they wait for: none of them will ever be committed.
    while ((this.#logged[this.#head]?.term ?? Infinity) < batch.term) {
      const next = this.#shift();
      next.submitter.reject(dropped(next.firstIndex, false));
    }
    this.#compact();
  }

  /** A snapshot took the place of the entries up to `index`: nobody can tell whose they were. */
  skipped(index: LogIndex): void {
    this.#rejectWhile((next) => next.firstIndex <= index, "this node installed a snapshot");
  }

  /** This replica leads `term` no more: what it proposed then has to be decided by `deadlineTick`. */
  orphan(term: Term, deadlineTick: number): void {
    this.#orphaned = { term, deadlineTick };
  }

  /**
   * Gives up what waits for too long.
   *
   * @param commitIndex What is committed will be applied, whoever leads: it only has its own deadline.
   */
  expire(tick: number, commitIndex: LogIndex): void {
    this.#rejectWhile((next) => next.deadlineTick <= tick, "the proposal timed out");
    const { term, deadlineTick } = this.#orphaned;
    if (deadlineTick > tick) return;
    const isOrphan = (next: Proposal): boolean => next.term <= term && next.lastIndex > commitIndex;
    this.#rejectWhile(isOrphan, "this node lost its leadership");
  }

  /** Gives everything up. What was never in the log has had no effect. */
  abort(error: unknown, why = "the replica stopped"): void {
    this.#rejectWhile(() => true, why);
    for (const { bytes, submitter } of this.#parked.splice(0)) {
      this.#memory.unqueued(bytes);
      submitter.reject(error);
    }
  }

  #rejectWhile(isOver: (next: Proposal) => boolean, why: string): void {
    for (;;) {
      const next = this.#logged[this.#head];
      if (next === undefined || !isOver(next)) break;
      this.#shift();
      next.submitter.reject(undecided(next.lastIndex, why));
    }
    this.#compact();
  }

  /** The place stays for a while. Its submitter must not: it may hold its command, and a thousand of these end a process. */
  #shift(): Proposal {
    const first = this.#logged[this.#head]!;
    this.#logged[this.#head++] = undefined;
    return first;
  }

  #compact(): void {
    if (this.#head < 1024 && this.#head < this.#logged.length) return;
    this.#logged = this.#logged.slice(this.#head);
    this.#answered = Math.max(0, this.#answered - this.#head);
    this.#head = 0;
  }
}

function answerTo(
  { lastIndex, wantsResult }: Proposal,
  batch: EntryBatch,
  results: Results,
): unknown {
  return wantsResult ? results?.[lastIndex - batch.firstIndex] : lastIndex;
}

/** Refused before anything was appended. */
function tooManyProposals(): KvsError {
  const message = `too many proposals (${PROPOSALS_MAX}) are waiting to be applied; retry later`;
  return new KvsError("RAFT_OVERLOADED", message, { outcome: "none", retryable: true });
}

interface Reader {
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: unknown) => void;
}

/** Who waits for a read index to be confirmed, and then to be applied. */
class Reads {
  readonly #open: Map<number, Reader[]> = new Map();
  #confirmed: { readonly index: LogIndex; readonly readers: readonly Reader[] }[] = [];

  get isEmpty(): boolean {
    return this.#open.size === 0 && this.#confirmed.length === 0;
  }

  add(context: number, resolve: Reader["resolve"], reject: Reader["reject"]): void {
    const readers = this.#open.get(context);
    if (readers === undefined) this.#open.set(context, [{ resolve, reject }]);
    else readers.push({ resolve, reject });
  }

  confirm(reads: readonly ConfirmedRead[], appliedIndex: LogIndex): void {
    for (const { context, index } of reads) {
      const readers = this.#open.get(context);
      if (readers === undefined) continue;
      this.#open.delete(context);
      this.#confirmed.push({ index, readers });
    }
    this.applied(appliedIndex);
  }

  /** The state took in everything up to `appliedIndex`. */
  applied(appliedIndex: LogIndex): void {
    if (this.#confirmed.length === 0) return;
    const due = this.#confirmed.filter(({ index }) => index <= appliedIndex);
    this.#confirmed = this.#confirmed.filter(({ index }) => index > appliedIndex);
    for (const { index, readers } of due) for (const { resolve } of readers) resolve(index);
  }

  fail(contexts: readonly number[]): void {
    for (const context of contexts) {
      const readers = this.#open.get(context) ?? [];
      this.#open.delete(context);
      for (const { reject } of readers) reject(readAborted());
    }
  }

  abort(error: unknown): void {
    for (const readers of this.#open.values()) for (const { reject } of readers) reject(error);
    for (const { readers } of this.#confirmed) for (const { reject } of readers) reject(error);
    this.#open.clear();
    this.#confirmed = [];
  }
}

interface Change {
  readonly index: LogIndex;
  readonly term: Term;
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: unknown) => void;
  /** Whether the entry that begins it is committed. */
  isBegun: boolean;
}

/** Who waits for a change of members to be complete. */
class MembershipChanges {
  #changes: Change[] = [];

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  add(
    entry: { readonly index: LogIndex; readonly term: Term },
    resolve: Change["resolve"],
    reject: Change["reject"],
  ): void {
    this.#changes.push({ ...entry, resolve, reject, isBegun: false });
  }

  applied(batches: readonly EntryBatch[], core: RaftCore): void {
    if (this.#changes.length === 0) return;
    for (const batch of batches) this.#see(batch);
    // A joint configuration ends by an entry of its own, which must be committed, too.
    const { current, currentIndex } = core.state.membership;
    if (isJoint(current) || currentIndex > core.appliedIndex) return;
    for (const { isBegun, index, resolve } of this.#changes) if (isBegun) resolve(index);
    this.#changes = this.#changes.filter(({ isBegun }) => !isBegun);
  }

  /** This replica stepped down by itself, and may not hear what becomes of changes that are not committed. */
  orphan({ commitIndex, state }: RaftCore): void {
    const { current, currentIndex } = state.membership;
    if (currentIndex <= commitIndex && !isJoint(current)) return;
    this.abort("this node lost its leadership");
  }

  abort(why: string): void {
    for (const { index, reject } of this.#changes) reject(undecided(index, why));
    this.#changes = [];
  }

  #see(batch: EntryBatch): void {
    const failed: Change[] = [];
    for (const change of this.#changes) {
      if (change.isBegun || batch.term < change.term) continue;
      const isThere = change.index >= batch.firstIndex && change.index <= lastIndexOf(batch);
      if (batch.term > change.term) failed.push(change);
      else if (isThere) change.isBegun = true;
    }
    for (const { index, reject } of failed) reject(changeFailed(index));
    this.#changes = this.#changes.filter((change) => !failed.includes(change));
  }
}

interface Transfer {
  readonly to: NodeId;
  readonly beganTick: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Who waits for leadership to pass to another node. */
class Transfers {
  #current: Transfer | undefined;

  get isEmpty(): boolean {
    return this.#current === undefined;
  }

  /** A later transfer takes the place of an earlier one. */
  begin(transfer: Transfer): void {
    this.#current?.reject(transferFailed(this.#current.to));
    this.#current = transfer;
  }

  /** Looks who leads now. While nobody does, it waits for the time of two elections. */
  watch({ leader, state }: RaftCore, tick: number): void {
    const transfer = this.#current;
    if (transfer === undefined) return;
    if (leader === undefined) {
      const endTick = transfer.beganTick + 2 * state.exchangeTicks;
      if (tick < endTick) return;
    }
    if (leader !== transfer.to && state.leading?.transfer?.to === transfer.to) return;
    this.#current = undefined;
    if (leader === transfer.to) transfer.resolve();
    else transfer.reject(transferFailed(transfer.to));
  }

  abort(error: unknown): void {
    this.#current?.reject(error);
    this.#current = undefined;
  }
}
