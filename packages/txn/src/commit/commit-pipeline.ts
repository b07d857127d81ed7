/**
 * The commit pipeline: the path of every write, from its call to its answer.
 *
 * The idea is plain. A write locks its keys, works out its mutations, and appends them to the commit log as one batch.
 * It keeps the locks until readers see the batch, so nothing that it has read can change under it. The stages are the
 * same everywhere up to the log, and there they part:
 *
 *   both:      order → lock → evaluate → encode → validate → propose → add changes
 *   embedded:  → apply → sync → publish → unlock
 *   cluster:   → replicate → apply → publish → unlock
 *
 *   order        An embedded store proposes writes in the order of their calls (write-order.ts). A cluster skips this,
 *                but there a transaction that writes a hot key first lets its readers commit (hot-keys.ts).
 *   lock         The write takes exclusive locks on its keys.
 *   evaluate     An autocommit write reads its rows and returns mutations. A transaction has done so before its commit.
 *   encode       The mutations become a batch. A long batch takes several turns of the event loop.
 *   validate     What the write has read without locks must be unchanged: catalogs, and the reads of a transaction.
 *   propose      The keys enter the conflict window, and the batch becomes a `Commit`.
 *   add changes  While the change log is on, it adds its rows to the batch. Then the commit log gets the batch.
 *   apply, sync  The store's own log changes the pages, and then syncs once for all batches of a turn (batch-queue.ts).
 *   replicate    Raft stores the batch on a majority, and then every node applies it (`RaftCommitLog` of the server).
 *   publish      Readers see the batch, and the conflict window learns its timestamp.
 *   unlock       The locks go to those who wait, and the caller gets the answer.
 *
 * Invariants:
 *
 * 1. A key is locked from before its writer reads it until its batch is published or has failed. Only an autocommit write
 *    that reads undecided rows may take the lock earlier (fast path B).
 * 2. Validation and proposal share one turn. Otherwise two transactions could each validate before the other's keys are
 *    in the conflict window, and both commit. Encoding may take many turns, which is why it comes first.
 * 3. Batches enter the conflict window, the change log and the commit log in the same order, that of their timestamps.
 * 4. No answer rests on what a crash can take back. A write without effect, such as a version mismatch, is answered
 *    only when the rows that it has read are durable.
 * 5. A batch whose outcome is unknown stays in the conflict window, because it may still take effect.
 *
 * Writes enter in four ways: `write` (autocommit), `commit` (a transaction), `prepare` with `commitBatch` (a prepared
 * transaction and its decision), and `writeBlind`. The plain case waits at every stage. Three fast paths wait less:
 *
 * A. At once. If nothing makes an autocommit write wait, it gets as far as the log within its call, and takes no queue
 *    position. Most writes do.
 * B. Following. Holding a lock until the sync would give a hot key one write for each round of the disks. So the next
 *    autocommit write takes the lock as soon as the batch has its position in the log, and reads the undecided rows.
 * C. Blind. A put that reads nothing goes straight to a replicated log while nobody could notice that it has no lock, and
 *    is answered before it is applied (blind-writes.ts). With 64 callers a server takes 1.4 times as many puts.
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
import { BlindWrite, BlindWrites } from "./blind-writes.ts";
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
import { conflictError, describeLockKey, endedError } from "../isolation/transaction-error.ts";
import type { QueuePosition, WriteOrder } from "./write-order.ts";
import type { WriteMemory } from "../isolation/write-set.ts";
import { withoutEffect } from "../base/txn-error.ts";
import type {
  CommittingTransaction,
  Preparation,
  TransactionOwner,
} from "./committing-transaction.ts";

/** A longer batch is handed over as it was encoded, and not copied. */
const LONG_BATCH_BYTES: number = 1 << 20;
/** Beyond this size, the reads of a prepared transaction are kept as a few ranges that hold them all. */
const FOOTPRINT_BYTES_MAX: number = 1 << 20;

export class CommitPipeline {
  /** Writes that have begun and not ended. Whoever closes the store waits for them. */
  readonly inFlight: InFlightWrites = new InFlightWrites();
  /** See `Transactions.observeWrites`. */
  observers: readonly ((lockKeys: readonly string[]) => void)[] = [];
  readonly blindWrites: BlindWrites;
  readonly #deps: CommitPipelineDependencies;
  readonly #turns: TurnBudget;
  readonly #encoder = new ByteWriter({ initialBytes: 4096 });
  /** Up to this timestamp a crash may take back what is applied, though no writer waits for it any more. */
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
   * Takes an autocommit write that has asked for its locks through the other stages.
   *
   * @param evaluating The result of its first evaluation, if that has begun.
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
    let version: Timestamp | undefined;
    try {
      version =
        committing.writes.size === 0
          ? (transaction.readTimestamp ?? this.#deps.source.publishedTs)
          : await this.#withMemory(committing, () => this.#commitWrites(committing, number));
      return { version };
    } finally {
      transaction.endCommit(version !== undefined); // unlocks
    }
  }

  async #commitWrites(committing: CommittingTransaction, number?: WriteNumber): Promise<Timestamp> {
    const { owner, writes, queries } = committing;
    const { hotKeys } = this.#deps;
    const position = this.#positionFor(committing);
    const isCounted = this.inFlight.begin(); // closing the store waits until it is proposed
    try {
      // The readers would overtake it, which an embedded store does not allow.
      const yielding = this.#deps.queue ? undefined : hotKeys.untilReadersCommit(committing);
      if (yielding !== undefined) await yielding;
      if (position !== undefined) await this.#lockInOrder(committing, position);
      else if (committing.locksAtCommit) await this.#lockWrites(committing);
      owner.endsByItself = true;
      const long = committing.isLong ? await this.#encodeLong(committing) : undefined;
      if (queries !== undefined) await queries.testInTurns();
      this.#validate(committing);
      // A short batch is encoded within this turn, and so only if it has no conflict.
      const batch = long ?? this.#encodeNow((writer) => writes.encode(writer));
      const history: Commit["history"] = () => writes.pastWrites();
      assert(this.#validatedAge === owner.age, "nothing comes between validation and proposal");
      owner.decided = this.#propose({ batch, keys: writes.writtenKeys(), number, owner, history });
      hotKeys.release(owner);
    } finally {
      this.#leaveQueue(position);
      this.inFlight.end(isCounted);
    }
    return await owner.decided; // takes two steps fewer than returning the promise
  }

  // Stage: order

  /** Waits until the writes that were called earlier have asked for their locks. `undefined` if they have. */
  #order(position: QueuePosition): Promise<void> | undefined {
    return this.#deps.queue!.untilLocking(position);
  }

  /** A transaction needs no position if the queue is empty, and nothing can make it wait before its proposal. */
  #positionFor(committing: CommittingTransaction): QueuePosition | undefined {
    const { queue } = this.#deps;
    if (queue === undefined || committing.isUnordered) return undefined;
    const mayWait =
      committing.locksAtCommit || committing.isLong || committing.queries !== undefined;
    return mayWait || !queue.isEmpty ? queue.come() : undefined;
  }

  /** Waits until the writes that were called earlier are proposed. The caller clears `waitsForTurn` afterwards. */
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

  /** Asks for all locks of an autocommit write in one turn. `undefined` if it holds them now. */
  #lock(write: AutocommitWrite): Promise<void> | undefined {
    const locking = write.lock();
    if (write.position !== undefined) this.#deps.queue!.hasAsked(write.position);
    return locking;
  }

  /** While the write waits for an open transaction, which may take any time, it lets later writes go first. */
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

  /** A transaction locks in order too, or it would overtake a write whose keys are still being looked for. */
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

  /** Asks for all locks that a transaction lacks in one turn, so that two commits never wait for each other in a circle. */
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

  /** Locks one key for a transaction. A pessimistic one calls this as it writes. `undefined` if it holds the lock now. */
  lockFor(owner: TransactionOwner, key: string): Promise<void> | undefined {
    const { locks, callSite } = this.#deps;
    // Only a deadlock names the site, and a transaction without locks causes none.
    const site = owner.heldKeys && callSite;
    const timeoutMs = owner.options.lockTimeoutMs;
    return locks.acquire({ owner, key, timeoutMs, retriesOnTimeout: owner.isAutocommit, site });
  }

  // Stage: evaluate

  /**
   * Completes the evaluation of an autocommit write, encodes it, and waits until it is the first of the queue.
   *
   * @returns `undefined` if it has to be evaluated again.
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

  /** All mutations of an evaluation. `undefined` if secondary writes are missing, or its catalog has changed. */
  #mutationsOf(write: AutocommitWrite, result: Evaluation): readonly Mutation[] | undefined {
    write.history = undefined;
    if (!("catalog" in result)) return result;
    const { catalog, mutations, secondary } = result;
    // A batch is sorted by key and has no notes, so the change log gets the documents as they were evaluated.
    if (this.#deps.changes?.isOn === true) write.history = result.history ?? (() => mutations);
    return secondary === undefined && catalog.isCurrent ? mutations : undefined;
  }

  /**
   * Locks the secondary keys of a write once the writes before it are proposed. Of two writes that want one key of a
   * unique index, the earlier one therefore gets it.
   *
   * @returns All its mutations; `undefined` if it has to be evaluated again.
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
   * Encodes a long transaction, and validates its writes on the way. They are locked, so a write that has no conflict
   * now gets none later. That does not hold for its reads, which `#validate` checks.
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
    return writes.encodeInTurns(this.#turns);
  }

  /** Long writes are copied on their way to the log. Waits for memory for that, unless others wait for the locks. */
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

  /** @throws {KvsError} `TXN_CONFLICT` if others have written what the transaction depends on since its snapshot. */
  #validate(committing: CommittingTransaction): void {
    const { window, conflict } = this.#deps;
    const { owner, reads, queries, catalogs } = committing;
    // A call that overlapped with the commit may have failed, and then the locks are gone.
    if (owner.isDecided) throw owner.abortReason ?? endedError(owner.id, "has ended");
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
    write.batch = batch;
    const decided = this.#propose({ batch, keys, number, owner: write, history });
    write.decided = decided;
    return decided;
  }

  /** Makes the commit, whose listener leads to the remaining stages. Resolves when the last of them is over. */
  #propose({ batch, keys, number, owner, history }: Proposal): Promise<Timestamp> {
    assert(owner?.isDecided !== true, "a write is proposed before it releases its locks");
    this.#validatedAge = 0;
    this.lockBlindWrites(); // invariant 3: they are in the log already
    const entry = this.#deps.window.note(keys.lockKeys, keys.lockKeySet, batch);
    const write = owner instanceof AutocommitWrite ? owner : undefined;
    const outcome = new Promise<Timestamp>((onPublished, onFailed) => {
      const listener: CommitListener = {
        onApplied: () => owner && this.#allowFollowing(owner),
        onProposed: (version) => write && this.#allowFollowingProposed(write, version),
        onCommitted: neverRespondsEarly,
        onPublished,
        onFailed,
      };
      const plain = { batch, keys, number, dependency: write, history, listener };
      const commit = withSpans(plain, owner?.span);
      this.#addChanges(commit);
    });
    return outcome.then(
      (version) => {
        this.#publish(entry, version);
        if (write !== undefined) this.#unlock(write);
        return version;
      },
      async (error: unknown) => {
        this.#fail(entry, error);
        const isLast = write?.untilLast();
        if (isLast !== undefined) await isLast;
        write?.passOver(error);
        if (write !== undefined) this.#unlock(write);
        throw error;
      },
    );
  }

  // Stage: add changes

  #addChanges(commit: Commit): void {
    const { changes, log } = this.#deps;
    if (changes?.takesCommits === true) changes.append(commit);
    else log.append(commit);
  }

  // Stages: apply and sync, or replicate and apply. The log does the work, and its early news starts fast path B.

  // Stage: publish

  #publish(entry: WindowEntry, version: Timestamp): void {
    this.#deps.window.settle(entry, version);
    for (const observer of this.observers) observer(entry.lockKeys);
  }

  /** Invariant 5. */
  #fail(entry: WindowEntry, error: unknown): void {
    const { window, source } = this.#deps;
    if (!isKvsError(error) || error.outcome === "none") return window.remove(entry);
    const { version } = error.details; // if the batch still takes effect, then under this timestamp
    const isKnown = typeof version === "number";
    window.settle(entry, isKnown ? version : source.publishedTs);
    this.#inDoubtTs = Math.max(this.#inDoubtTs, isKnown ? version : Infinity);
    for (const observer of this.observers) observer(entry.lockKeys);
  }

  /** Whether a batch may be applied whose writer was told that nobody knows whether it is durable. */
  get isInDoubt(): boolean {
    return this.#deps.source.publishedTs < this.#inDoubtTs;
  }

  // Stage: unlock

  #unlock(write: AutocommitWrite): void {
    assert(!write.isDecided, "a write releases its locks once");
    if (write.hasFollowed) this.#deps.shortcuts["commit-following"].noteTaken();
    write.end();
    this.#deps.rewriteMemory?.release(write);
    this.inFlight.end(write.isCounted);
    this.#deps.onEnded();
  }

  /** Ends an autocommit write that has nothing to commit, or has thrown. Its answer waits as invariant 4 says. */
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
    return write.hasFollowed ? Promise.all([write.untilFollowed(), synced]) : synced;
  }

  // Prepared transactions

  /**
   * Prepares a transaction: proposes a row that holds its batch, in place of that batch. The locks stay, and so does
   * `preparation.pinned`, also after a failure. `PreparedTransactions` takes both over.
   */
  prepare(committing: CommittingTransaction, preparation: Preparation): Promise<Timestamp> {
    const { window, clock } = this.#deps;
    const { tree, key, coordinator } = preparation;
    return this.#whenValidated(committing, async (long) => {
      const keys = committing.writes.writtenKeys();
      const reads = this.#guardReads(committing, keys);
      const batch = long?.slice() ?? committing.writes.toBatch(); // kept for long, so without spare bytes
      const preparedAtMs = Math.max(clock.wallMs(), 0);
      const row = { state: "prepared", preparedAtMs, coordinator, reads, batch } as const;
      // Guards and pins keep the validation true, so the rest may take several turns in spite of invariant 2.
      window.pin(keys.lockKeys, keys.lockKeySet);
      preparation.pinned = { keys, row };
      if (long !== undefined) await this.#turns.wait();
      const put = { type: "put", tree, key, value: encodePreparedRow(row) } as const;
      if (long === undefined) return this.commitBatch((writer) => writeOne(writer, put));
      const encoded = await encodeBatchInTurns([put], this.#turns);
      return this.#propose({ batch: encoded, keys: NO_KEYS });
    });
  }

  /** Locks and validates a transaction for its prepare, without a queue position, and calls `next` in the turn of the validation. */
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

  /** Keeps others from writing what a transaction that is being prepared has read or locked. Returns these keys. */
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

  /** Commits a batch that needs no validation, such as the decision of a prepared transaction. Its caller has the locks. */
  commitBatch(
    encode: (writer: ByteWriter) => void,
    keys: WrittenKeys = NO_KEYS,
  ): Promise<Timestamp> {
    return this.#propose({ batch: this.#encodeNow(encode), keys });
  }

  // Fast path A: at once

  /** Fast path A. The write has nobody before it, and joins the plain path at the first stage that makes it wait. */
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

  /** A local log has applied the batch, and will sync it. Autocommit writes can read it from the store. */
  #allowFollowing(owner: AutocommitWrite | TransactionOwner): void {
    if (!this.#deps.shortcuts["commit-following"].isOn) return;
    owner.canBeFollowed = true;
    this.#deps.locks.passToNextWriters(owner);
  }

  /**
   * A replicated log has begun to replicate the batch. The store does not have it yet, so the next writers read it from
   * `ProposedRows`, which would take too long for a large write. Nobody follows a write that has itself followed a refused
   * one: the refusal would pass from write to write for as long as anybody waits for the key.
   */
  #allowFollowingProposed(write: AutocommitWrite, version: Timestamp): void {
    if (!write.mayLead || write.written.lockKeys.length > TURN_KEYS_MAX) return;
    if (write.after?.some(({ refusal }) => refusal !== undefined) === true) return;
    write.version = version;
    this.#allowFollowing(write);
  }

  // Fast path C: blind writes

  /** Fast path C: see `Transactions.writeBlind`. The write skips all stages before the log, and ends in `endBlind`. */
  writeBlind(
    key: Uint8Array,
    batch: Uint8Array,
    number: WriteNumber | undefined,
    span?: Span,
  ): Promise<Timestamp> | undefined {
    const { log, changes, locks, isUnobserved, shortcuts } = this.#deps;
    const shortcut = shortcuts["blind-put"];
    // The change log reads the value before each write, so the writes of a key must wait for each other.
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

  /** Whether a blind write may be answered before it is applied. An open transaction could read past it. */
  get mayAnswerEarly(): boolean {
    return this.#deps.isUnobserved();
  }

  /** Gives the blind writes in flight the locks and the entries in the conflict window that they have skipped. */
  lockBlindWrites(): void {
    this.blindWrites.lockAll();
  }

  /** Publishes and unlocks a blind write, or fails it if it has no version. Mostly it has neither entry nor lock. */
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
  /** Keeps the order of the calls. `undefined` above a replicated log. */
  readonly queue: WriteOrder | undefined;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  readonly hotKeys: HotKeys;
  readonly proposed: ProposedRows;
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

/** An autocommit write that is ready for validation. It has no batch if it has nothing to commit. */
interface EncodedWrite {
  readonly batch?: Uint8Array;
  readonly catalog?: CatalogDependency | undefined;
}

interface Proposal extends Pick<Commit, "batch" | "keys"> {
  readonly number?: WriteNumber | undefined;
  /** The holder of the locks, if others may follow it. */
  readonly owner?: AutocommitWrite | TransactionOwner;
  readonly history?: Commit["history"];
}

/** A write that has read anything is answered only when it is published. */
function neverRespondsEarly(): boolean {
  return false;
}
