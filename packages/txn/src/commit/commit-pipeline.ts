/**
 * The commit pipeline: the path of every write, from its call to its response.
 *
 * A write locks its keys, computes its mutations, and appends them to the commit log as one batch.
 * It keeps the locks until readers see the batch, so nothing that it has read can change meanwhile.
 * The stages are the same everywhere up to the commit log:
 *
 *   both:      order → lock → evaluate → encode → validate → propose → add changes
 *   embedded:  → apply → sync → publish → unlock
 *   cluster:   → replicate → apply → publish → unlock
 *
 *   order        An embedded store proposes all writes in call order (write-order.ts). A cluster
 *                orders only the writes of one key, by their locks. There, the writer of a hot key
 *                first lets its readers commit (hot-keys.ts).
 *   lock         The write takes exclusive locks on its keys.
 *   evaluate     An autocommit write (a write outside any transaction) reads its rows and returns
 *                mutations. A transaction has done that before its commit.
 *   encode       The mutations become a batch. A long batch takes several turns of the event loop.
 *   validate     What the write has read without locks must be unchanged: catalogs, such as a
 *                collection's list of indexes, and the reads of a transaction.
 *   propose      The keys enter the conflict window, the list of recent writes against which
 *                transactions are validated. The batch becomes a `Commit`.
 *   add changes  If the change log is on, it adds its rows. Then the commit log gets the batch.
 *   apply, sync  The store changes its pages, and syncs its log once per turn (batch-queue.ts).
 *   replicate    Raft stores the batch on a majority (`RaftCommitLog` of the server). Then every
 *                node applies it (replicated-writes.ts).
 *   publish      Readers see the batch, and its entry in the conflict window gets its timestamp.
 *   unlock       The locks pass to the waiting writers, and the caller gets the response.
 *
 * Invariants:
 *
 * 1. A key is locked from before its writer reads it until its batch is published or has failed.
 *    Only a follower on fast path B may take over the lock earlier. Its own batch then takes effect
 *    only if the batches that it may have read do.
 * 2. Validation and proposal share one turn. Otherwise two transactions could each validate before
 *    the other's keys are in the conflict window, and both commit. Encoding a long batch takes many
 *    turns, so it comes first.
 * 3. Batches enter the conflict window, the change log and the commit log in timestamp order.
 * 4. No outcome depends on data that a crash can undo. A write without effect, such as a version
 *    mismatch, responds only when the rows that it has read are durable. So does the commit of a
 *    transaction without writes. Only the calls of a following transaction return such data, and
 *    whoever lets it follow must keep them from leaking (`Transaction.startFollowing`).
 * 5. A batch with an unknown outcome stays in the conflict window, since it may still take effect.
 *
 * This file has the plain case first (`write` and `commit`), then the stages in order, and then
 * prepared transactions. It ends with three fast paths, which wait less than the plain case:
 *
 * A. At once. If nothing makes an autocommit write wait, it reaches the commit log within its call,
 *    and takes no queue position. Most writes do.
 * B. Following. Holding a lock until the sync would limit a key to one write per sync. So the next
 *    autocommit write takes the lock as soon as the batch has its position in the log, and reads
 *    the batch's rows before they are durable. It *follows* that batch, and depends on it
 *    (chain-link.ts). A transaction that may follow does the same. It needs a consistent snapshot,
 *    so it depends on all earlier undecided batches too (commit-chain.ts).
 * C. Blind. A put that reads nothing goes straight to a replicated log, as long as no other request
 *    could notice that it has no lock. It responds before it is applied (blind-writes.ts). With 64
 *    callers, a server then handles 1.4 times as many puts.
 */
import { type ByteSlabs, ByteWriter } from "@kvs/codec";
import {
  type Clock,
  type KvsError,
  type Shortcuts,
  type Span,
  TurnBudget,
  assert,
  isKvsError,
  yieldTurn,
} from "@kvs/env/internal";
import { MAIN_TREE, type Mutation, encodeBatch, encodeBatchInTurns } from "../base/batch-format.ts";
import {
  type ChangeStage,
  type Commit,
  type CommitListener,
  type CommitLog,
  NO_KEYS,
  type WriteNumber,
  type WrittenKeys,
} from "../store/commit-log.ts";
import { withSpans } from "./commit-spans.ts";
import type { Timestamp } from "../base/timestamp.ts";
import {
  type AutocommitRequest,
  AutocommitWrite,
  InFlightWrites,
  UNORDERED,
} from "./autocommit-write.ts";
import { BlindWrite, BlindWrites, lockKeysOf } from "./blind-writes.ts";
import type { LinkedOwner } from "./chain-link.ts";
import type { CommitChain } from "./commit-chain.ts";
import {
  type ConflictWindow,
  type FoundConflict,
  type WindowEntry,
  findConflict,
} from "../isolation/conflict-window.ts";
import {
  type CatalogDependency,
  type DependentWrite,
  type Evaluator,
  type Evaluation,
  TURN_KEYS_MAX,
  isLong,
  outdatedCatalog,
  secondaryLockKey,
} from "./evaluation.ts";
import type { HotKeys } from "./hot-keys.ts";
import { SEPARATE_LOCKS_MAX, SLICE_KEYS, lockKeyOf, lockKeySetOf } from "../isolation/lock-key.ts";
import type { LockTable } from "../isolation/lock-table.ts";
import type { CallSite } from "../isolation/lock-wait.ts";
import { encodePreparedRow, writeOne } from "./prepared-format.ts";
import type { ProposedRows } from "./proposed-rows.ts";
import { type Footprint, guardedBy } from "../isolation/read-set.ts";
import type { RewriteMemory } from "./rewrite-memory.ts";
import {
  conflictError,
  describeLockKey,
  endedError,
  lostPredecessorError,
} from "../isolation/transaction-error.ts";
import type { QueuePosition, WriteOrder } from "./write-order.ts";
import type { WriteMemory } from "../isolation/write-set.ts";
import { withoutEffect } from "../base/txn-error.ts";
import type {
  CommittingTransaction,
  Preparation,
  TransactionOwner,
} from "./committing-transaction.ts";

/** A longer batch keeps the encoder's buffer, which saves a copy. */
const LONG_BATCH_BYTES: number = 1 << 20;
/** Above this size, a prepared transaction's reads are stored as a few covering ranges. */
const FOOTPRINT_BYTES_MAX: number = 1 << 20;

export class CommitPipeline {
  /** The writes that have begun and not ended. Closing the store waits for them. */
  readonly inFlight: InFlightWrites = new InFlightWrites();
  /** See `Transactions.observeWrites`. */
  observers: readonly ((lockKeys: readonly string[]) => void)[] = [];
  readonly blindWrites: BlindWrites;
  readonly #deps: CommitPipelineDependencies;
  readonly #turns: TurnBudget;
  readonly #encoder = new ByteWriter({ initialBytes: 4096 });
  /** The newest timestamp of a batch with an unknown outcome; `Infinity` if it had none. */
  #inDoubtTs: Timestamp = 0;
  /** The age of the transaction that was validated last, or 0 if a batch was proposed since. */
  #validatedAge = 0;

  constructor(deps: CommitPipelineDependencies) {
    this.#deps = deps;
    this.blindWrites = new BlindWrites(deps);
    this.#turns = TurnBudget.of(deps.clock);
  }

  // The plain case: an autocommit write, and a transaction

  /** Commits an autocommit write: see `Transactions.write`. */
  write(request: AutocommitRequest, evaluate: Evaluator): Promise<Timestamp | undefined> {
    const { call } = request;
    const queue = call === UNORDERED ? undefined : this.#deps.queue;
    const write = new AutocommitWrite(this.#deps, request);
    write.isCounted = this.inFlight.begin(); // after the constructor, which throws for a bad key
    const isFirst = queue === undefined || (call === undefined && queue.isEmpty);
    if (isFirst && this.#deps.shortcuts["commit-at-once"].isOn)
      return this.#writeAtOnce(write, evaluate, queue); // fast path A
    if (queue === undefined) return this.#finishWrite(write, evaluate, this.#lock(write));
    write.position = call?.place ?? queue.come();
    return this.#writeInOrder(write, evaluate);
  }

  async #writeInOrder(write: AutocommitWrite, evaluate: Evaluator): Promise<Timestamp | undefined> {
    const mayLock = this.#order(write.position!);
    if (mayLock !== undefined) await mayLock;
    return this.#finishWrite(write, evaluate, this.#lock(write));
  }

  /**
   * Takes an autocommit write that has requested its locks through the remaining stages.
   *
   * @param evaluating The result of the first evaluation, if fast path A has begun it.
   */
  async #finishWrite(
    write: AutocommitWrite,
    evaluate: Evaluator,
    locking: Promise<void> | undefined,
    evaluating?: Evaluation | Promise<Evaluation>,
  ): Promise<Timestamp | undefined> {
    let encoded: EncodedWrite | undefined;
    try {
      if (locking !== undefined) await this.#untilLocked(write, locking);
      if (write.lockKeys.length > TURN_KEYS_MAX) await this.#nextTurn();
      if (evaluating === undefined) write.admit();
      encoded = await this.#evaluate(write, evaluating ?? evaluate());
      while (!this.#validateWrite(encoded)) encoded = await this.#evaluate(write, evaluate());
    } catch (error) {
      this.#leaveQueue(write.position);
      return this.#endWithoutEffect(write, error);
    }
    try {
      if (encoded.batch !== undefined) return this.#proposeWrite(write, encoded.batch);
    } finally {
      this.#leaveQueue(write.position);
    }
    return this.#endWithoutEffect(write);
  }

  /** Commits a transaction: see `Transaction.commit`. */
  async commit(
    transaction: TransactionOwner,
    number?: WriteNumber,
  ): Promise<{ readonly version: Timestamp }> {
    const committing = transaction.beginCommit();
    if (committing.writes.size === 0) {
      const version = transaction.readTimestamp ?? this.#deps.source.publishedTs;
      transaction.endCommit(true); // unlocks
      const durable = transaction.link.readPrefix?.untilDurable(); // invariant 4
      if (durable !== undefined) await durable;
      return { version };
    }
    let version: Timestamp | undefined;
    try {
      version = await this.#withMemory(committing, () => this.#commitWrites(committing, number));
      return { version };
    } finally {
      transaction.endCommit(version !== undefined); // unlocks
      transaction.link.end();
    }
  }

  async #commitWrites(committing: CommittingTransaction, number?: WriteNumber): Promise<Timestamp> {
    const { owner, writes, queries } = committing;
    const { hotKeys } = this.#deps;
    const position = this.#positionFor(committing);
    const isCounted = this.inFlight.begin(); // closing the store waits for the proposal
    let decided: Promise<Timestamp>;
    try {
      // Only a cluster waits for readers: in an embedded store, they must not overtake the commit.
      const yielding = this.#deps.queue ? undefined : hotKeys.untilReadersCommit(committing);
      if (yielding !== undefined) await yielding;
      if (position !== undefined) await this.#lockInOrder(committing, position);
      else if (committing.locksAtCommit) await this.#lockWrites(committing);
      owner.endsByItself = true;
      const long = committing.isLong ? await this.#encodeLong(committing) : undefined;
      if (queries !== undefined) await queries.testInTurns();
      this.#validate(committing);
      // A short batch is encoded in this turn, so a conflict wastes no encoding.
      const batch = long ?? this.#encodeNow((writer) => writes.encode(writer, committing.unlocked));
      const history: Commit["history"] = () => writes.pastWrites();
      assert(this.#validatedAge === owner.age, "nothing comes between validation and proposal");
      decided = this.#propose({ batch, keys: writes.writtenKeys(), number, owner, history });
      hotKeys.release(owner);
    } finally {
      this.#leaveQueue(position);
      this.inFlight.end(isCounted);
    }
    return await decided; // two microtasks fewer than returning the promise
  }

  // Stage: order

  /** Waits until earlier writes have requested their locks. Returns `undefined` if they have. */
  #order(position: QueuePosition): Promise<void> | undefined {
    return this.#deps.queue!.untilLocking(position);
  }

  /** Queues a transaction, unless the queue is empty and nothing can delay its proposal. */
  #positionFor(committing: CommittingTransaction): QueuePosition | undefined {
    const { queue } = this.#deps;
    if (queue === undefined || committing.isUnordered) return undefined;
    const mayWait =
      committing.locksAtCommit || committing.isLong || committing.queries !== undefined;
    return mayWait || !queue.isEmpty ? queue.come() : undefined;
  }

  /** Waits until earlier writes are proposed. The caller must then clear `waitsForTurn`. */
  #untilFirst(
    owner: AutocommitWrite | TransactionOwner,
    position: QueuePosition | undefined,
    batchBytes: number,
  ): Promise<void> | undefined {
    const isFirst = position && this.#deps.queue!.untilFirst(position, batchBytes);
    owner.waitsForTurn = isFirst !== undefined;
    return isFirst;
  }

  #leaveQueue(position: QueuePosition | undefined): void {
    if (position !== undefined) this.#deps.queue!.leave(position);
  }

  // Stage: lock

  /** Requests all locks of an autocommit write at once. Returns `undefined` if it holds them. */
  #lock(write: AutocommitWrite): Promise<void> | undefined {
    const locking = write.lock();
    if (write.position !== undefined) this.#deps.queue!.hasAsked(write.position);
    return locking;
  }

  /** Waits for locks. Later writes go first while an open transaction blocks this write. */
  async #untilLocked(write: AutocommitWrite, locking: Promise<void>): Promise<void> {
    const { locks, queue } = this.#deps;
    const { position } = write;
    if (position === undefined) return locking;
    const onAsked = (): void => queue!.yieldIf(position, () => locks.isStuck(write));
    write.onAsked = onAsked;
    onAsked();
    await locking;
    queue!.comeBack(position);
  }

  /**
   * Locks a transaction's writes in call order, and waits until the transaction is first in the
   * queue. Otherwise it would overtake an earlier write that is still looking up its keys.
   */
  async #lockInOrder(committing: CommittingTransaction, position: QueuePosition): Promise<void> {
    const { owner, locksAtCommit } = committing;
    const queue = this.#deps.queue!;
    const mayLock = locksAtCommit ? this.#order(position) : undefined;
    if (mayLock !== undefined) await mayLock;
    const yieldIfStuck = (): void => queue.yieldIf(position, () => this.#deps.locks.isStuck(owner));
    const locking = locksAtCommit ? this.#lockWrites(committing, yieldIfStuck) : undefined;
    queue.hasAsked(position);
    yieldIfStuck();
    if (locking !== undefined) await locking;
    queue.comeBack(position);
    const isFirst = this.#untilFirst(owner, position, committing.writes.sizeBytes);
    if (isFirst !== undefined) await isFirst;
    owner.waitsForTurn = false;
  }

  /** Requests a transaction's missing locks in one turn, so that two commits cannot deadlock. */
  async #lockWrites(committing: CommittingTransaction, onWait?: () => void): Promise<void> {
    const { locks, callSite: site } = this.#deps;
    const { owner, writes, unchecked } = committing;
    const isOptimistic = owner.options.mode === "optimistic";
    const set = isOptimistic ? writes.lockKeySet : undefined;
    if (set !== undefined && locks.takesSet(set.size))
      await locks.acquireSet({ owner, timeoutMs: owner.options.lockTimeoutMs, site }, set, onWait);
    else await this.#lockEach(owner, isOptimistic ? writes.lockKeys() : unchecked!);
    if (owner.abortReason !== undefined) throw owner.abortReason;
  }

  async #lockEach(owner: TransactionOwner, lockKeys: Iterable<string>): Promise<void> {
    const waits: Promise<void>[] = [];
    for (const lockKey of lockKeys) {
      const waiting = this.lockFor(owner, lockKey);
      if (waiting !== undefined) waits.push(waiting);
      if (owner.abortReason !== undefined) break; // the wait made it the victim of a deadlock
    }
    await Promise.all(waits);
  }

  /**
   * Locks one key for a transaction. A pessimistic transaction calls this for each write. Returns
   * `undefined` if the transaction holds the lock now.
   */
  lockFor(owner: TransactionOwner, key: string): Promise<void> | undefined {
    const { locks, callSite } = this.#deps;
    // Only deadlock errors show the call site, and a transaction without locks causes none.
    const site = owner.heldKeys && callSite;
    const timeoutMs = owner.options.lockTimeoutMs;
    return locks.acquire({ owner, key, timeoutMs, retriesOnTimeout: owner.isAutocommit, site });
  }

  // Stage: evaluate

  /**
   * Finishes evaluating an autocommit write, encodes it, and waits until it is first in the queue.
   * Returns `undefined` if the write must be evaluated again.
   */
  async #evaluate(
    write: AutocommitWrite,
    evaluating: Evaluation | Promise<Evaluation>,
  ): Promise<EncodedWrite | undefined> {
    const result = evaluating instanceof Promise ? await evaluating : evaluating;
    const mutations =
      this.#mutationsOf(write, result) ??
      (await this.#addSecondary(write, result as DependentWrite));
    const catalog = "catalog" in result ? result.catalog : undefined;
    if (mutations === undefined || catalog?.isCurrent === false) return undefined;
    if (mutations.length === 0) return {};
    const encoding = this.#encode(write, mutations);
    const batch = encoding instanceof Promise ? await encoding : encoding;
    const isFirst = this.#untilFirst(write, write.position, batch.length);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    return { batch, catalog };
  }

  /** Returns the mutations, unless secondary writes are missing or the catalog has changed. */
  #mutationsOf(write: AutocommitWrite, result: Evaluation): readonly Mutation[] | undefined {
    write.history = undefined;
    if (!("catalog" in result)) return result;
    const { catalog, mutations, secondary } = result;
    // The change log needs the original mutations, because a batch loses their order and notes.
    if (this.#deps.changes?.isOn === true) write.history = result.history ?? (() => mutations);
    return secondary === undefined && catalog.isCurrent ? mutations : undefined;
  }

  /**
   * Locks a write's secondary keys, such as index entries, once all earlier writes are proposed. So
   * if two writes want the same key of a unique index, the earlier write gets it.
   *
   * @returns All mutations of the write, or `undefined` if it must be evaluated again.
   */
  async #addSecondary(
    write: AutocommitWrite,
    { catalog, mutations, secondary }: DependentWrite,
  ): Promise<readonly Mutation[] | undefined> {
    if (secondary === undefined || !catalog.isCurrent) return undefined;
    const isFirst = this.#untilFirst(write, write.position, 0);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    const lockKeys = [...write.lockKeys];
    try {
      for (const key of secondary.keys) {
        const lockKey = secondaryLockKey(secondary, key);
        if (lockKeys.push(lockKey) % SLICE_KEYS === 0) await this.#turns.wait();
        const locking = write.lockSecondary(lockKey);
        if (locking !== undefined) await this.#untilLocked(write, locking);
      }
    } catch (error) {
      if (!write.mayTryAgain(error)) throw error;
      await this.#untilLocked(write, write.lock() ?? Promise.resolve());
      return undefined;
    }
    const isLarge = lockKeys.length > SEPARATE_LOCKS_MAX;
    const lockKeySet = isLarge ? await lockKeySetOf(lockKeys, this.#turns) : undefined;
    write.written = { lockKeys, lockKeySet };
    const more = secondary.mutations(write);
    return mutations.concat(more instanceof Promise ? await more : more);
  }

  // Stage: encode

  #encode(
    write: AutocommitWrite,
    mutations: readonly Mutation[],
  ): Uint8Array | Promise<Uint8Array> {
    if (write.written.lockKeys.length <= TURN_KEYS_MAX && !isLong(mutations))
      return this.#encodeShort(mutations);
    return encodeBatchInTurns(mutations, this.#turns).then(async (batch) => {
      await this.#nextTurn();
      return batch;
    });
  }

  #encodeShort(mutations: readonly Mutation[]): Uint8Array {
    return this.#encodeNow((writer) => encodeBatch(writer, mutations));
  }

  #encodeNow(encode: (writer: ByteWriter) => void): Uint8Array {
    encode(this.#encoder);
    if (this.#encoder.position > LONG_BATCH_BYTES) return this.#encoder.take();
    return this.#deps.copies.copy(this.#encoder.buffer, 0, this.#encoder.position);
  }

  /**
   * Encodes a long transaction, after checking its written keys for conflicts. These keys are
   * locked, so they cannot get a conflict later. Its reads can, and `#validate` checks them.
   */
  async #encodeLong(committing: CommittingTransaction): Promise<Uint8Array> {
    const { window, conflict } = this.#deps;
    const { owner, writes } = committing;
    const timestamp = owner.readTimestamp;
    if (timestamp !== undefined) {
      let count = 0;
      for (const lockKey of committing.checkedWrites.lockKeys()) {
        if (++count % SLICE_KEYS === 0) await this.#turns.wait();
        if (window.isWrittenAfter(lockKey, timestamp)) throw conflict(owner, { lockKey });
      }
    }
    return writes.encodeInTurns(this.#turns, committing.unlocked);
  }

  /**
   * Runs `body` with memory reserved for the copies that a large batch needs on its way to the log.
   * The commit does not wait for that memory while other writers wait for its locks.
   */
  #withMemory<T>(committing: CommittingTransaction, body: () => Promise<T>): Promise<T> {
    if (!committing.holdsMemory) return body();
    return this.#deps.writeMemory!.commit(committing.owner, committing.writes.sizeBytes, body);
  }

  async #nextTurn(): Promise<void> {
    await yieldTurn(this.#deps.clock);
    await this.#turns.wait();
  }

  // Stage: validate

  /** An autocommit write has read its rows under locks, so only its catalog can have changed. */
  #validateWrite(encoded: EncodedWrite | undefined): encoded is EncodedWrite {
    return encoded !== undefined && encoded.catalog?.isCurrent !== false;
  }

  /** @throws {KvsError} `TXN_CONFLICT` if data that the transaction depends on has changed. */
  #validate(committing: CommittingTransaction): void {
    const { window, conflict } = this.#deps;
    const { owner, reads, queries, catalogs } = committing;
    // A call that overlapped with the commit may have failed, and then the locks are gone.
    if (owner.isDecided) throw owner.abortReason ?? endedError(owner.id, "has ended");
    if (owner.link.readPrefix?.isLost === true) throw lostPredecessorError();
    this.#validatedAge = owner.age;
    const timestamp = owner.readTimestamp;
    const outdated = outdatedCatalog(catalogs, timestamp);
    if (outdated !== undefined) throw conflict(owner, { lockKey: outdated });
    if (timestamp === undefined) return;
    const writes = committing.isLong ? undefined : committing.checkedWrites; // see `#encodeLong`
    const found = findConflict(window, timestamp, writes, reads);
    if (found !== undefined) throw conflict(owner, found);
    const lockKey = queries?.firstChange();
    if (lockKey !== undefined) throw conflict(owner, { lockKey, isOfRead: true });
  }

  // Stage: propose

  #proposeWrite(write: AutocommitWrite, batch: Uint8Array): Promise<Timestamp> {
    const { written: keys, number, history } = write;
    write.endsByItself = true;
    return this.#propose({ batch, keys, number, owner: write, history });
  }

  /**
   * Enters the batch in the conflict window, and passes it on as a `Commit`. The commit log then
   * works on its own, and reports to the commit's listener. The promise settles after the stage
   * `publish`, and for an autocommit write after `unlock`. A transaction unlocks in `commit`.
   */
  #propose({ batch, keys, number, owner, history }: Proposal): Promise<Timestamp> {
    assert(owner?.isDecided !== true, "a write is proposed before it releases its locks");
    this.#validatedAge = 0;
    this.lockBlindWrites(); // invariant 3: they are in the log already
    const entry = this.#deps.window.note(keys.lockKeys, keys.lockKeySet, batch);
    const write = owner instanceof AutocommitWrite ? owner : undefined;
    const link = owner?.link;
    if (link !== undefined) link.batch = batch;
    const outcome = new Promise<Timestamp>((onPublished, onFailed) => {
      const listener: CommitListener = {
        onApplied: (version) => owner && this.#allowFollowing(owner, entry, version),
        onProposed: (version) => owner && this.#allowFollowingProposed(owner, entry, version),
        onCommitted: neverRespondsEarly,
        onPublished,
        onFailed,
      };
      const requester = owner?.requester;
      const plain = { batch, keys, number, dependency: link, history, listener, requester };
      const commit = withSpans(plain, owner?.span);
      this.#addChanges(commit);
    });
    const decided = outcome.then(
      (version) => {
        this.#publish(entry, version);
        if (write !== undefined) this.#unlock(write);
        return version;
      },
      async (error: unknown) => {
        this.#fail(entry, error);
        const isLast = link?.untilLast();
        if (isLast !== undefined) await isLast;
        write?.passOver(error);
        if (write !== undefined) this.#unlock(write);
        throw error;
      },
    );
    if (link !== undefined) link.decided = decided;
    return decided;
  }

  // Stage: add changes

  #addChanges(commit: Commit): void {
    const { changes, log } = this.#deps;
    if (changes?.takesCommits === true) changes.append(commit);
    else log.append(commit);
  }

  // Stages: apply and sync, or replicate and apply. The commit log runs them: see commit-log.ts.

  // Stage: publish

  #publish(entry: WindowEntry, version: Timestamp): void {
    this.#deps.chain.notePublished(entry, version);
    this.#deps.window.settle(entry, version);
    for (const observer of this.observers) observer(entry.lockKeys);
  }

  /** Removes a failed batch from the conflict window, unless it may take effect (invariant 5). */
  #fail(entry: WindowEntry, error: unknown): void {
    const { window, source, chain } = this.#deps;
    chain.noteFailed(entry);
    if (!isKvsError(error) || error.outcome === "none") return window.remove(entry);
    const { version } = error.details; // the batch's timestamp, if it still takes effect
    const isKnown = typeof version === "number";
    window.settle(entry, isKnown ? version : source.publishedTs);
    this.#inDoubtTs = Math.max(this.#inDoubtTs, isKnown ? version : Infinity);
    for (const observer of this.observers) observer(entry.lockKeys);
  }

  /** Whether a batch with an unknown outcome may be applied, but not yet durable. */
  get isInDoubt(): boolean {
    return this.#deps.source.publishedTs < this.#inDoubtTs;
  }

  // Stage: unlock

  #unlock(write: AutocommitWrite): void {
    assert(!write.isDecided, "a write releases its locks once");
    if (write.link.hasFollowed) this.#deps.shortcuts["commit-following"].noteTaken();
    write.end();
    this.#deps.rewriteMemory?.release(write);
    this.inFlight.end(write.isCounted);
    this.#deps.onEnded();
  }

  /** Ends an autocommit write that has no mutations or has thrown. See invariant 4. */
  #endWithoutEffect(write: AutocommitWrite, error?: unknown): Promise<undefined> {
    const durable = this.#untilDurable(write);
    write.passOver(error);
    this.#unlock(write);
    if (durable === undefined)
      return error === undefined ? Promise.resolve(undefined) : Promise.reject(error);
    return durable.then(
      () => {
        if (error !== undefined) throw error;
        return undefined;
      },
      (cause: unknown) => {
        throw withoutEffect(cause);
      },
    );
  }

  #untilDurable(write: AutocommitWrite): Promise<unknown> | undefined {
    const { readsNewest, changes, log } = this.#deps;
    const synced =
      readsNewest && this.isInDoubt
        ? (changes?.idle()?.then(() => log.sync()) ?? log.sync())
        : undefined;
    const followed = write.link.untilFollowed();
    return followed === undefined ? synced : Promise.all([followed, synced]);
  }

  // Prepared transactions

  /**
   * Prepares a transaction: proposes a row that contains its batch, instead of the batch itself.
   * Its locks and `preparation.pinned` remain, even after a failure. `PreparedTransactions` takes
   * over both.
   */
  prepare(committing: CommittingTransaction, preparation: Preparation): Promise<Timestamp> {
    const { window, clock } = this.#deps;
    const { tree, key, coordinator } = preparation;
    return this.#whenValidated(committing, async (long) => {
      const keys = committing.writes.writtenKeys();
      const reads = this.#guardReads(committing, keys);
      const batch = long?.slice() ?? committing.writes.toBatch(); // long-lived, so no spare bytes
      const preparedAtMs = Math.max(clock.wallMs(), 0);
      const row = { state: "prepared", preparedAtMs, coordinator, reads, batch } as const;
      // Guards and pins keep the validation true, so invariant 2 does not bind the rest.
      window.pin(keys.lockKeys, keys.lockKeySet);
      preparation.pinned = { keys, row };
      if (long !== undefined) await this.#turns.wait();
      const put = { type: "put", tree, key, value: encodePreparedRow(row) } as const;
      if (long === undefined) return this.commitBatch((writer) => writeOne(writer, put));
      const encoded = await encodeBatchInTurns([put], this.#turns);
      return this.#propose({ batch: encoded, keys: NO_KEYS });
    });
  }

  /** Locks and validates a transaction outside the queue, and calls `next` in the same turn. */
  async #whenValidated<T>(
    committing: CommittingTransaction,
    next: (long: Uint8Array | undefined) => Promise<T>,
  ): Promise<T> {
    committing.queries?.dependOnWholeRows();
    if (committing.locksAtCommit) await this.#lockWrites(committing);
    return this.#withMemory(committing, async () => {
      const long = committing.isLong ? await this.#encodeLong(committing) : undefined;
      if (committing.queries !== undefined) await committing.queries.testInTurns();
      this.#validate(committing);
      return next(long);
    });
  }

  /** Blocks writes to the keys that the transaction has only read or locked, and returns them. */
  #guardReads({ owner, reads, queries }: CommittingTransaction, keys: WrittenKeys): Footprint {
    const { locks } = this.#deps;
    queries?.addTo(reads!); // filters are not stored, so plain ranges are guarded
    const read = reads?.footprint(FOOTPRINT_BYTES_MAX) ?? { points: [], ranges: [] };
    const written = keys.lockKeySet ?? new Set(keys.lockKeys); // these stay locked
    const points = [...read.points, ...locks.keysOf(owner)].filter((each) => !written.has(each));
    const footprint = { points: [...new Set(points)], ranges: read.ranges };
    const guarded = guardedBy(footprint);
    const other = locks.heldByOthers(owner, guarded);
    if (other !== undefined) throw conflictError(owner.id, describeLockKey(other));
    locks.guard(owner, guarded);
    return footprint;
  }

  /** Commits a batch without validation, such as a decision. The caller holds any locks. */
  commitBatch(
    encode: (writer: ByteWriter) => void,
    keys: WrittenKeys = NO_KEYS,
  ): Promise<Timestamp> {
    return this.#propose({ batch: this.#encodeNow(encode), keys });
  }

  // Fast path A: at once

  /** Runs the stages synchronously, and joins the plain path at the first one that must wait. */
  #writeAtOnce(
    write: AutocommitWrite,
    evaluate: Evaluator,
    queue: WriteOrder | undefined,
  ): Promise<Timestamp | undefined> {
    this.#deps.shortcuts["commit-at-once"].noteTaken();
    const locking = this.#lock(write);
    let evaluating: Evaluation | Promise<Evaluation> | undefined;
    if (locking === undefined && write.lockKeys.length <= TURN_KEYS_MAX) {
      try {
        write.admit();
        evaluating = evaluate();
        const mutations =
          evaluating instanceof Promise ? undefined : this.#mutationsOf(write, evaluating);
        if (mutations?.length === 0) return this.#endWithoutEffect(write);
        if (mutations !== undefined && !isLong(mutations))
          return this.#proposeWrite(write, this.#encodeShort(mutations));
      } catch (error) {
        return this.#endWithoutEffect(write, error);
      }
    }
    if (queue !== undefined) queue.hasAsked((write.position = queue.come()));
    return this.#finishWrite(write, evaluate, locking, evaluating);
  }

  // Fast path B: following

  /**
   * Passes the owner's locks to the waiting writers that may follow, and can now read its rows.
   *
   * @param version The batch's version, without which no transaction can follow it.
   */
  #allowFollowing(owner: LinkedOwner, entry: WindowEntry, version: Timestamp | undefined): void {
    if (!this.#deps.shortcuts["commit-following"].isOn) return;
    owner.canBeFollowed = true;
    if (version !== undefined && mayLead(owner, entry)) {
      owner.link.version = version;
      entry.link = owner.link;
      owner.noteOrdered?.();
    }
    this.#deps.locks.passToNextWriters(owner);
  }

  /**
   * Lets the next writers follow a commit that is still being replicated. The store does not have
   * its batch yet, so they read it from `ProposedRows`, which would be too slow for a large batch.
   * A commit that followed a refused one cannot be followed: the refusal would pass from commit to
   * commit for as long as any of them waits for the key.
   */
  #allowFollowingProposed(owner: LinkedOwner, entry: WindowEntry, version: Timestamp): void {
    if (!mayLead(owner, entry)) return;
    if (owner.link.after?.some(({ refusal }) => refusal !== undefined) === true) return;
    this.#allowFollowing(owner, entry, version);
  }

  // Fast path C: blind writes

  /** Appends a put directly to the log: see `Transactions.writeBlind`. It ends in `endBlind`. */
  writeBlind(
    key: Uint8Array,
    batch: Uint8Array,
    number: WriteNumber | undefined,
    span?: Span,
  ): Promise<Timestamp> | undefined {
    const { log, changes, locks, isUnobserved, shortcuts } = this.#deps;
    const shortcut = shortcuts["blind-put"];
    // The change log reads each write's old value, so writes of one key must wait for each other.
    if (log.appliesBeforeSync || changes?.takesCommits === true) return undefined;
    if (!shortcut.isOn || !log.acceptsBlind(batch, number) || !isUnobserved()) return undefined;
    if (!locks.isEmpty && !locks.isFree(lockKeyOf(MAIN_TREE, key))) return undefined;
    shortcut.noteTaken();
    const listener = new BlindWrite(this, key, this.inFlight.begin());
    this.blindWrites.add(listener);
    const keys = NO_KEYS;
    const commit = { batch, keys, number, dependency: undefined, history: undefined, listener };
    log.appendBlind(withSpans(commit, span));
    return listener.answer;
  }

  /** Appends a batch as a blind write. No transaction may be open, and no key locked. */
  commitBlind(batch: Uint8Array): Promise<Timestamp> {
    const listener = new BlindWrite(this, () => lockKeysOf(batch), this.inFlight.begin());
    this.blindWrites.add(listener);
    const keys = NO_KEYS;
    this.#addChanges({
      batch,
      keys,
      number: undefined,
      dependency: undefined,
      history: undefined,
      listener,
    });
    return listener.answer;
  }

  /** Whether a blind write may respond before it is applied. An open transaction could miss it. */
  get mayAnswerEarly(): boolean {
    return this.#deps.isUnobserved();
  }

  /** Gives the blind writes in flight the locks and conflict window entries that they skipped. */
  lockBlindWrites(): void {
    this.blindWrites.lockAll();
  }

  /** Publishes a blind write, or fails it if it has no version. Most have no lock or entry. */
  endBlind(write: BlindWrite, version: Timestamp | undefined, error?: unknown): void {
    assert(!write.isEnded, "a commit is published or fails exactly once");
    if (version === undefined) {
      this.lockBlindWrites();
      assert(write.locked !== undefined, "a failed write has an entry in the conflict window");
      this.#fail(write.locked.entry, error);
    } else if (write.locked !== undefined) this.#publish(write.locked.entry, version);
    this.inFlight.end(write.isCounted);
    this.blindWrites.remove(write);
    if (write.locked !== undefined) this.#deps.onEnded();
  }
}

export interface CommitPipelineDependencies {
  readonly clock: Clock;
  readonly shortcuts: Shortcuts;
  readonly source: { readonly publishedTs: Timestamp };
  readonly log: CommitLog;
  readonly changes: ChangeStage | undefined;
  /** Keeps writes in call order. `undefined` above a replicated log. */
  readonly queue: WriteOrder | undefined;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  readonly hotKeys: HotKeys;
  readonly proposed: ProposedRows;
  readonly chain: CommitChain;
  /** Memory for short batches. */
  readonly copies: ByteSlabs;
  readonly writeMemory: WriteMemory | undefined;
  readonly rewriteMemory: RewriteMemory | undefined;
  /** See `TransactionsConfig`. */
  readonly callSite: (() => CallSite) | undefined;
  readonly readsNewest: boolean;
  readonly nextAge: () => number;
  /** Whether no transaction is open or prepared, and no range is watched. */
  readonly isUnobserved: () => boolean;
  /** Counts a conflict, and returns the error to throw. */
  readonly conflict: (transaction: TransactionOwner, found: FoundConflict) => KvsError;
  /** Called when an autocommit write has ended, so that the conflict window can be trimmed. */
  readonly onEnded: () => void;
}

/** An autocommit write that is ready for validation. Without mutations, it has no batch. */
interface EncodedWrite {
  readonly batch?: Uint8Array;
  readonly catalog?: CatalogDependency | undefined;
}

interface Proposal extends Pick<Commit, "batch" | "keys"> {
  readonly number?: WriteNumber | undefined;
  /** The holder of the batch's locks, if other writes may follow it (fast path B). */
  readonly owner?: AutocommitWrite | TransactionOwner;
  readonly history?: Commit["history"];
}

function mayLead(owner: LinkedOwner, { lockKeys }: WindowEntry): boolean {
  return owner.mayLead && lockKeys.length <= TURN_KEYS_MAX;
}

/** Only a blind write responds before it is published. */
function neverRespondsEarly(): boolean {
  return false;
}
