import { ByteSlabs, type ByteWriter } from "@kvs/codec";
import {
  type Environment,
  FreshMap,
  type KvsError,
  ManyFields,
  Semaphore,
  type Span,
  type Timer,
  TurnBudget,
  scheduleUpkeep,
  shortcutsOf,
  assert,
  requireBytes,
} from "@kvs/env/internal";
import { MAIN_TREE } from "../base/batch-format.ts";
import { type ChangeStage, type CommitLog, type WriteNumber } from "../store/commit-log.ts";
import { CommitChain } from "../commit/commit-chain.ts";
import { CommitPipeline } from "../commit/commit-pipeline.ts";
import { type GuardedKeys } from "../isolation/lock-guards.ts";
import { LockTable } from "../isolation/lock-table.ts";
import { type CallSite, type LockWait, type Requester } from "../isolation/lock-wait.ts";
import { type Entry } from "../trees/entry-batch.ts";
import { type ReadOptions, type VersionedValue } from "../trees/store-reads.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type InFlightWrites, UNORDERED, type WriteCall } from "../commit/autocommit-write.ts";
import { ConflictWindow, type FoundConflict } from "../isolation/conflict-window.ts";
import { DirectWrites } from "../commit/direct-writes.ts";
import { DraftedWrite } from "./drafted-write.ts";
import { FollowingSource } from "./following-source.ts";
import { type Evaluator, type TreeKey } from "../commit/evaluation.ts";
import {
  isInRange,
  keyOfLockKey,
  lockKeyOf,
  lockKeyRangeOf,
  lockKeySetOf,
  spaceOfLockKey,
  treeOfLockKey,
} from "../isolation/lock-key.ts";
import { type KeySpaces } from "../isolation/forgotten-writes.ts";
import { HotKeys } from "../commit/hot-keys.ts";
import { PreparedTransactions } from "./prepared-transactions.ts";
import { ProposedRows } from "../commit/proposed-rows.ts";
import { type Attempts, Retries, type RetryTimes, pollUntil } from "./retries.ts";
import { RewriteMemory } from "../commit/rewrite-memory.ts";
import { Transaction } from "./transaction.ts";
import { type TransactionContext, type TransactionSource } from "./transaction-context.ts";
import {
  type Isolation,
  type TransactionOptions,
  resolveTransactionOptions,
} from "../isolation/transaction-options.ts";
import {
  conflictError,
  describeLockKey,
  endedError,
  tooOldToValidate,
  transactionError,
} from "../isolation/transaction-error.ts";
import { WriteOrder } from "../commit/write-order.ts";
import { WriteWatch } from "../isolation/write-watch.ts";
import { FREE_BYTES, WriteMemory } from "../isolation/write-set.ts";

/** Memory that the writes of one transaction take at most: less than a batch has. */
const WRITE_BYTES_MAX: number = 60 << 20;
/** How often forgotten transactions are looked for. */
const SWEEP_MS = 1000;
/** A transaction that reads the past for longer keeps too many versions. */
const SNAPSHOT_AGE_MS_MAX = 600_000;
/** Ends of transactions after which the window is trimmed. */
const ENDS_PER_TRIM = 32;
/** How long a transaction with priority waits for the holders of locks: they may be waiting for it. */
const PRIORITY_WAIT_MS = 200;

/** The keys of the main tree from `gte`, inclusive, to `lt`, exclusive. */
interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export interface TransactionsConfig {
  readonly source: TransactionSource;
  /** The log to which commits are appended. For an embedded store, pass its `commitLog`. */
  readonly log: CommitLog;
  /** The step that adds change log records to each commit. */
  readonly changes?: ChangeStage;
  /**
   * Returns the location of the current call in the user's code, for error messages. It is called
   * only when that call has to wait.
   */
  readonly callSite?: () => CallSite;
  /**
   * Returns a human-readable description of a key, for error messages. If it returns `undefined`,
   * the key is shown as text or bytes.
   */
  readonly describeKey?: (key: Uint8Array, tree: number) => string | undefined;
  /** The tree that stores prepared transactions. Without it, transactions cannot be prepared. */
  readonly preparedTree?: number;
  /**
   * Whether every evaluator passed to `write` reads its keys with `readNewest`. If so, a write does
   * not wait for the previous write of the same key to reach the disk. Default: false, because any
   * other read would miss writes that are not durable yet.
   */
  readonly readsNewest?: boolean;
  readonly openMax?: number;
  /**
   * The maximum number of prepared transactions that may be waiting for their commit or rollback.
   */
  readonly preparedMax?: number;
  readonly writeBytesMax?: number;
  readonly snapshotAgeMsMax?: number;
  /**
   * The maximum number of recently written keys that are remembered in order to detect conflicts.
   * Beyond this limit, only key prefixes are remembered for the oldest writes, so an old
   * transaction may conflict with a write of any key that shares a prefix with its own keys.
   */
  readonly windowKeysMax?: number;
  /**
   * Maps each key to its database, so that heavy writes in one database do not cause transactions
   * in other databases to fail.
   */
  readonly keySpaces?: KeySpaces;
  /** The maximum number of concurrent lock waits. */
  readonly lockWaitsMax?: number;
}

/**
 * A store's transaction manager. It begins transactions, and isolates them from each other and from
 * autocommit writes. Every write to the store goes through it.
 *
 * It owns the locks, the list of open transactions, and the record of recent writes that is used to
 * detect conflicts.
 */
export class Transactions extends ManyFields {
  /** Internal to KVS: `openStore` sends the batches and loads of its store through this. */
  readonly directWrites: DirectWrites;
  readonly #environment: Environment;
  readonly #options: Omit<TransactionsConfig, "log">;
  readonly #locks: LockTable;
  readonly #order: WriteOrder | undefined;
  readonly #window: ConflictWindow;
  readonly #proposed: ProposedRows;
  readonly #chain: CommitChain;
  readonly #retries: Retries;
  readonly #hotKeys: HotKeys;
  /** By number. */
  readonly #open = new FreshMap<number, Transaction>();
  readonly #slots: Semaphore;
  /** An open transaction keeps two slabs in memory at most, which no budget counts. */
  readonly #copies = new ByteSlabs(FREE_BYTES / 2);
  readonly #writeMemory: WriteMemory | undefined;
  readonly #rewriteMemory: RewriteMemory | undefined;
  readonly #newest: ReadOptions = {
    isNewest: true,
    memoryFor: (key, valueBytes) => this.#rewriteMemory?.memoryFor(key, valueBytes),
  };
  readonly #context: TransactionContext;
  readonly #pipeline: CommitPipeline;
  readonly #prepared: PreparedTransactions | undefined;
  /** The watches that are open. */
  readonly #watches = new Set<{ readonly timestamp: Timestamp }>();
  readonly #epoch: string;
  #lastAge = 0;
  #endsSinceTrim = 0;
  #sweep: Timer | undefined;
  #conflicts = 0;
  #committed = 0;
  #rolledBack = 0;
  #isClosed = false;

  constructor(environment: Environment, options: TransactionsConfig) {
    super();
    const { clock, random, memory, hasHotKeys: isOn = true } = environment;
    const { source, log, preparedTree: tree } = options;
    this.#environment = environment;
    this.#options = options;
    this.#window = new ConflictWindow(options.windowKeysMax, options.keySpaces);
    this.#proposed = new ProposedRows(!log.appliesBeforeSync);
    this.#chain = this.#makeChain();
    this.#epoch = random.nextUint32().toString(36);
    this.#locks = new LockTable({
      clock,
      trace: environment.trace,
      describeKey: (lockKey) => this.#describe(lockKey),
      beforeAsking: () => this.#pipeline.lockBlindWrites(),
      waitsMax: options.lockWaitsMax,
    });
    this.#retries = this.#makeRetries();
    this.#hotKeys = new HotKeys({ clock, locks: this.#locks, window: this.#window, isOn });
    this.#order = log.appliesBeforeSync ? new WriteOrder() : undefined;
    this.#slots = new Semaphore("transactions", options.openMax);
    this.#writeMemory = memory && new WriteMemory(memory, clock);
    // Writes in order wait for earlier ones, which must not wait for their memory.
    this.#rewriteMemory =
      memory === undefined || this.#order !== undefined
        ? undefined
        : new RewriteMemory(memory, clock, this.#locks);
    this.#pipeline = this.#makePipeline(log);
    this.directWrites = this.#makeDirectWrites();
    this.#context = this.#makeContext(log);
    this.#prepared =
      tree === undefined
        ? undefined
        : new PreparedTransactions({
            source,
            clock,
            locks: this.#locks,
            window: this.#window,
            tree,
            countMax: options.preparedMax,
            writeMemory: this.#writeMemory?.held,
            nextAge: () => ++this.#lastAge,
            pipeline: this.#pipeline,
          });
  }

  /**
   * Opens a store's transaction manager, and recovers the transactions that were prepared before a
   * restart. Do not begin a transaction until the call has resolved.
   */
  static async open(environment: Environment, options: TransactionsConfig): Promise<Transactions> {
    const transactions = new Transactions(environment, options);
    await transactions.#prepared?.load();
    return transactions;
  }

  /**
   * Tracks the autocommit writes in progress, including the work that their callers do before and
   * after them.
   */
  get inFlight(): InFlightWrites {
    return this.#pipeline.inFlight;
  }

  /**
   * The manager of the store's prepared transactions.
   *
   * @throws {KvsError} `TXN_PREPARE_UNSUPPORTED` if `preparedTree` was not configured.
   */
  get prepared(): PreparedTransactions {
    if (this.#prepared !== undefined) return this.#prepared;
    const message = "this store does not support prepared transactions; commit directly instead";
    throw transactionError("TXN_PREPARE_UNSUPPORTED", message);
  }

  /**
   * Begins a transaction, whose snapshot is taken at its first read. End it with `commit` or
   * `rollback`.
   *
   * @param options An isolation level, or options. If `joins` is the id of an open transaction, the
   *   call returns that transaction. See `Transaction.join`.
   * @throws {KvsError} `TXN_TOO_MANY` if too many transactions are open, which is retryable.
   *   `TXN_ENDED` if there is no transaction to join.
   *
   * @example
   * ```ts
   * await using transaction = store.transactions.begin("serializable");
   * await transaction.put(key, value);
   * await transaction.commit(); // after TXN_CONFLICT or TXN_DEADLOCK, begin again
   * ```
   */
  begin(options?: (TransactionOptions & { readonly joins?: string }) | Isolation): Transaction {
    if (typeof options === "object" && options.joins !== undefined)
      return this.#join(options.joins);
    const resolved = resolveTransactionOptions(options);
    const { shareOwner: owner } = resolved;
    const slot = this.#slots.tryTake(owner);
    if (slot === undefined) {
      const { isShare, limit } = this.#slots.reachedLimit(owner);
      const problem = isShare
        ? `${owner} has reached its limit of ${limit} open transactions`
        : `too many transactions are open (the limit is ${limit})`;
      const message = `${problem}; retry later`;
      throw transactionError("TXN_TOO_MANY", message, { open: this.#open.size });
    }
    this.#pipeline.lockBlindWrites();
    const attempts = this.#attemptsBefore(options);
    const transaction = new Transaction(this.#context, resolved, slot, attempts);
    this.#open.set(transaction.number, transaction);
    this.#scheduleSweep();
    return transaction;
  }

  #attemptsBefore(options: TransactionOptions | Isolation | undefined): Attempts | undefined {
    if (typeof options !== "object" || options.retryOf === undefined) return undefined;
    return this.#retries.take(options.retryOf, options.database);
  }

  /**
   * Internal to KVS.
   * Reserves the keys and ranges on which earlier attempts conflicted, for an attempt that has just
   * begun. Other writers then wait for those keys, until the transaction ends or the reservation
   * expires. Do not use the transaction until the call has finished.
   *
   * @returns `undefined` if there is nothing to reserve.
   * @throws {KvsError} `DEADLINE_EXCEEDED` if too many retries wait for those keys. The transaction
   *   has ended then.
   */
  reserve(transaction: Transaction, times: RetryTimes = {}): Promise<void> | undefined {
    return this.#retries.reserve(transaction, times);
  }

  #join(id: string): Transaction {
    const transaction = this.#open.get(Number(id.slice(id.lastIndexOf("-") + 1)));
    if (transaction?.id !== id) throw endedError(id, "has ended");
    transaction.join();
    return transaction;
  }

  /**
   * Evaluates and commits a single write outside any transaction (an autocommit write).
   *
   * @param keys The keys that the write reads and writes. They are locked against other writers.
   * @param evaluate Reads what the write needs, and returns its mutations. If there are none,
   *   nothing is committed.
   * @param number A client-assigned sequence number, which ensures that a cluster commits the write
   *   at most once.
   * @param call The result of `beginCall`, if the write was requested before its keys were known.
   * @param requester The request that can cancel the write's lock waits, and that identifies the
   *   write in `lockWaits`.
   * @returns The commit timestamp, or `undefined` if there was nothing to commit.
   * @throws {KvsError} `TXN_LOCK_TIMEOUT`, `TXN_TOO_MANY_WAITS` and `TXN_DEADLOCK` mean that
   *   nothing was written, and that the write can be retried. Errors of the commit log and of
   *   `evaluate` are passed on.
   */
  // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each write
  write(
    keys: readonly TreeKey[],
    evaluate: Evaluator,
    number?: WriteNumber,
    call?: WriteCall,
    requester?: Requester,
  ): Promise<Timestamp | undefined> {
    return this.#pipeline.write({ keys, number, call, requester }, evaluate);
  }

  /**
   * Internal to KVS.
   * Creates a `DraftedWrite`, which computes the mutations for a call of `write` by running `body`
   * in a temporary transaction that never commits.
   *
   * @param shareOwner See `TransactionOptions.shareOwner`.
   */
  draft(body: (draft: Transaction) => Promise<void>, shareOwner?: string): DraftedWrite {
    const deps = {
      context: this.#context,
      begin: () => this.begin({ isolation: "snapshot", timeoutMs: Infinity, shareOwner }),
      settleDoubts: () => this.write([], () => [], undefined, UNORDERED),
    };
    return new DraftedWrite(deps, body);
  }

  /**
   * Internal to KVS.
   * Reads a row of the main tree as the previous write left it, even if that write is not durable
   * yet. The caller must be a write that holds the row's lock.
   */
  readNewest(key: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    const { source } = this.#options;
    const row = this.#proposed.find(key);
    // A batch is applied a moment before its writer hears of it, and by then a later one may be applied, too.
    if (row === undefined || row.version <= source.publishedTs)
      return source.read(key, this.#newest);
    const { value, version } = row;
    if (value === undefined) return undefined;
    const memory = this.#rewriteMemory?.memoryFor(key, value.length);
    if (memory === undefined || memory.tryTake(value.length) !== undefined)
      return { value, version };
    return this.#readWithMemory(key, memory.take(value.length));
  }

  /**
   * Internal to KVS.
   * Reads the first row of a range, in the same way as `readNewest`, and returns an array of at
   * most one entry. A write uses it to learn which of its locked keys are absent.
   *
   * @returns `undefined` if the result is not immediately available. Read the keys one by one in
   *   that case.
   */
  firstNewest(range: KeyRange): Entry[] | undefined {
    if (!this.#proposed.isEmpty) return undefined;
    return this.#options.source.readFirst?.(range, 1, this.#newest);
  }

  /** A function of its own, so that the row is not kept meanwhile. */
  async #readWithMemory(
    key: Uint8Array,
    taken: Promise<unknown>,
  ): Promise<VersionedValue | undefined> {
    await taken;
    return this.readNewest(key);
  }

  /**
   * Internal to KVS. Tries to commit a blind write (a put that depends on no read) through a fast
   * path that does not lock the key. To other callers, the effect is the same as that of `write`.
   *
   * @param key A key in the main tree. It must stay unchanged until the promise settles.
   * @param batch Must write only that key.
   * @param number A client-assigned sequence number, which ensures that a cluster commits the write
   *   at most once.
   * @returns A promise of the commit timestamp, which may resolve once the write is durable but
   *   before it is applied. `undefined` means that nothing was done, so call `write` instead.
   * @throws {KvsError} Commit log errors, which reject the promise.
   */
  writeBlind(
    key: Uint8Array,
    batch: Uint8Array,
    number: WriteNumber,
    span?: Span,
  ): Promise<Timestamp> | undefined {
    return this.#pipeline.writeBlind(key, batch, number, span);
  }

  /**
   * Internal to KVS.
   * Registers the start of a caller's write, before its first `await`. The write then keeps its
   * queue position, and closing the store waits for it. Pass the result to `write`, and then to
   * `endCall`, whether the write succeeds or fails.
   *
   * @param isOrdered Whether the write gets a queue position. Pass false if it is only a part of a
   *   transaction.
   */
  beginCall(isOrdered = true): WriteCall {
    const place = isOrdered ? this.#order?.come() : undefined;
    return { isCounted: this.inFlight.begin(), place };
  }

  /**
   * Internal to KVS.
   * Computes the lock keys (the strings that identify rows in the lock table) for a very large
   * number of keys in the main tree, over several turns of the event loop. `write` would otherwise
   * compute them in a single turn. Nothing is locked yet.
   *
   * @returns The call to pass to `write`, together with the same keys.
   */
  async withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    const turns = TurnBudget.of(this.#environment.clock);
    return { ...call, nameSet: await lockKeySetOf(lockKeysIn(keys), turns) };
  }

  /** Internal to KVS. */
  endCall({ isCounted, place }: WriteCall): void {
    if (place !== undefined) this.#order!.leave(place);
    this.inFlight.end(isCounted);
  }

  /**
   * Internal to KVS.
   * Gives a transaction priority by locking ranges: other writers cannot lock keys in them until
   * the transaction ends. The call waits briefly for the current holders of such keys. Use it for a
   * transaction that would otherwise conflict repeatedly. Its reads are still checked for conflicts
   * as usual. Call it before the transaction's first read, and for only one transaction per range
   * at a time.
   */
  prioritize(transaction: Transaction, ...ranges: readonly KeyRange[]): Promise<void> {
    const all = ranges.map((range) => lockKeyRangeOf(range));
    const covers = (lockKey: string): boolean =>
      all.some((lockKeys) => isInRange(lockKey, lockKeys));
    return this.#guard(transaction, { points: [], covers });
  }

  async #guard(transaction: Transaction, keys: GuardedKeys): Promise<void> {
    const { clock } = this.#environment;
    this.#locks.guard(transaction, keys);
    this.#order?.lookAgain(); // its commit must not wait for a write that now waits for it
    const isFree = (): boolean => this.#locks.heldByOthers(transaction, keys) === undefined;
    await pollUntil(clock, isFree, PRIORITY_WAIT_MS);
  }

  /**
   * Internal to KVS.
   * Starts to record the keys that are written, for work that reads without locks. Close the watch
   * when that work ends.
   */
  watch(): WriteWatch {
    const watch: WriteWatch = new WriteWatch({
      window: this.#window,
      source: this.#options.source,
      isInDoubt: () => this.#pipeline.isInDoubt,
      onClose: () => this.#watches.delete(watch),
    });
    this.#pipeline.lockBlindWrites();
    this.#watches.add(watch);
    return watch;
  }

  /**
   * Internal to KVS.
   * Synchronously encodes a batch and submits it to the commit log, for work that has a
   * `watch`. The keys are neither locked nor recorded for conflict detection, so no transaction
   * may read them.
   *
   * @throws {KvsError} Commit log errors.
   */
  writeUnlocked(encode: (writer: ByteWriter) => void): Promise<Timestamp> {
    return this.#pipeline.commitBatch(encode);
  }

  /**
   * Internal to KVS.
   * Whether no transaction is open or prepared, no key is locked, and no write is in doubt. Call it
   * while you have a `watch`. Batches of `writeWhileIdle` may still be in flight.
   */
  get isIdle(): boolean {
    assert(this.#watches.size > 0, "a watch keeps other writes from skipping their locks");
    const hasTransactions = this.#open.size + (this.#prepared?.count ?? 0) > 0;
    return !hasTransactions && this.#locks.isEmpty && !this.isInDoubt;
  }

  /**
   * Internal to KVS.
   * Commits a batch in a turn in which `isIdle` is true. Other writes and transactions find its
   * keys locked and written, but that costs nothing unless one of them begins. A watch may miss the
   * keys.
   *
   * @param batch Must stay unchanged until the promise settles.
   * @throws {KvsError} Commit log errors.
   */
  writeWhileIdle(batch: Uint8Array): Promise<Timestamp> {
    assert(this.isIdle, "a batch skips its locks only while nobody could notice");
    return this.#pipeline.commitBlind(batch);
  }

  /**
   * Internal to KVS.
   * Calls `listener` with each locked key that a commit has written, or may have written, until the
   * returned function is called. The listener must not use the store.
   *
   * @param keyBytes Only keys of this length in the main tree are reported, so that other keys cost
   *   almost nothing.
   */
  observeWrites(keyBytes: number, listener: (key: Uint8Array) => void): () => void {
    const { length } = lockKeyOf(MAIN_TREE, new Uint8Array(keyBytes));
    return this.#observe((lockKeys) => {
      for (const lockKey of lockKeys) {
        if (lockKey.length === length && treeOfLockKey(lockKey) === MAIN_TREE)
          listener(keyOfLockKey(lockKey));
      }
    });
  }

  /**
   * Internal to KVS.
   * Observes writes like `observeWrites`, but for keys of any length. The listener receives only
   * the first four bytes of each key, as a big-endian number (`space`).
   */
  observeSpaces(listener: (space: number) => void): () => void {
    return this.#observe((lockKeys) => {
      for (const lockKey of lockKeys)
        if (treeOfLockKey(lockKey) === MAIN_TREE) listener(spaceOfLockKey(lockKey));
    });
  }

  /**
   * Whether a commit that was reported to the listeners of `observeWrites` or `observeSpaces` has
   * an unknown outcome, and may still become visible.
   */
  get isInDoubt(): boolean {
    return this.#pipeline.isInDoubt;
  }

  #observe(observer: (lockKeys: readonly string[]) => void): () => void {
    const pipeline = this.#pipeline;
    pipeline.observers = [...pipeline.observers, observer];
    return () => void (pipeline.observers = pipeline.observers.filter((each) => each !== observer));
  }

  /** Returns whether a write of this key in the main tree would have to wait for a lock now. */
  isLocked(key: Uint8Array): boolean {
    requireBytes("key", key);
    return !this.#locks.isEmpty && !this.#locks.isFree(lockKeyOf(MAIN_TREE, key));
  }

  /**
   * Internal to KVS.
   * Returns a human-readable description of a key in the range that a prepared transaction has read
   * or may still write. Returns `undefined` if there is no such key, and in a read-only store, where
   * a write must fail at once instead of waiting for a decision that cannot come.
   */
  preparedIn(range: KeyRange): string | undefined {
    if (this.#options.source.isReadOnly === true) return undefined;
    const lockKeys = lockKeyRangeOf(range);
    const lockKey =
      this.#window.writtenInRange(lockKeys, Infinity) ?? this.#prepared?.readIn(lockKeys);
    return lockKey && this.#describe(lockKey);
  }

  /**
   * Internal to KVS.
   * Returns the highest key in the range that a prepared transaction writes, if there is one.
   */
  lastPreparedIn(range: KeyRange): Uint8Array | undefined {
    const lockKey = this.#prepared?.lastWrittenIn(lockKeyRangeOf(range));
    return lockKey === undefined ? undefined : keyOfLockKey(lockKey);
  }

  /**
   * Internal to KVS.
   * Fails the autocommit requests that are waiting to lock a key whose first four bytes are the
   * big-endian number `space`. If a transaction was begun for such a request, it gets a conflict
   * instead of `error`, so that it is retried as a whole.
   */
  failWaitsIn(space: number, error: KvsError): void {
    this.#locks.failWaits((owner, lockKey) => {
      const isInSpace = treeOfLockKey(lockKey) === MAIN_TREE && spaceOfLockKey(lockKey) === space;
      if (!isInSpace || owner.isAutocommit !== true || owner.requester === undefined)
        return undefined;
      return owner instanceof Transaction ? this.#conflict(owner, { lockKey }) : error;
    });
  }

  /** Returns the current lock waits, each with its waiter and the lock's holder. */
  lockWaits(): LockWait[] {
    return [...this.#locks.waits()];
  }

  stats(): TransactionStats {
    const nowMs = this.#environment.clock.monotonicMs();
    let oldestMs = 0;
    for (const { beganMs } of this.#open.values()) oldestMs = Math.max(oldestMs, nowMs - beganMs);
    return {
      open: this.#open.size,
      oldestMs,
      locks: this.#locks.heldCount,
      waits: this.#locks.waitCount,
      deadlocks: this.#locks.deadlockCount,
      conflicts: this.#conflicts,
      committed: this.#committed,
      rolledBack: this.#rolledBack,
      inDoubt: this.#prepared?.count ?? 0,
      inDoubtOldestMs: this.#prepared?.oldestMs ?? 0,
      writeBytes: this.#writeMemory?.held.usedBytes ?? 0,
    };
  }

  /**
   * Rolls back every open transaction.
   *
   * @param reason The error that their callers receive. Default: `TXN_ENDED`, with a message that
   *   the store is closed.
   */
  close(reason?: KvsError): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
    const message = "the store is closed; uncommitted changes were rolled back";
    for (const transaction of this.#open.values()) {
      const error = reason ?? transactionError("TXN_ENDED", message);
      if (!transaction.isCommitting && !transaction.isCommitDue) transaction.abort(error);
    }
  }

  #makePipeline(log: CommitLog): CommitPipeline {
    const { source, changes, callSite, readsNewest = false } = this.#options;
    return new CommitPipeline({
      clock: this.#environment.clock,
      shortcuts: shortcutsOf(this.#environment),
      source,
      log,
      changes,
      queue: this.#order,
      locks: this.#locks,
      window: this.#window,
      hotKeys: this.#hotKeys,
      proposed: this.#proposed,
      chain: this.#chain,
      copies: this.#copies,
      writeMemory: this.#writeMemory,
      rewriteMemory: this.#rewriteMemory,
      callSite,
      readsNewest,
      nextAge: () => ++this.#lastAge,
      isUnobserved: () => this.#isUnobserved(),
      conflict: (transaction, found) => this.#conflict(transaction as Transaction, found),
      onEnded: () => this.#trimSometimes(),
    });
  }

  #makeChain(): CommitChain {
    return new CommitChain({
      hooks: this.#environment.hooks,
      source: this.#options.source,
      window: this.#window,
      proposed: this.#proposed,
      isInDoubt: () => this.#pipeline.isInDoubt,
    });
  }

  #makeDirectWrites(): DirectWrites {
    const { source, changes } = this.#options;
    return new DirectWrites({
      clock: this.#environment.clock,
      source,
      pipeline: this.#pipeline,
      locks: this.#locks,
      window: this.#window,
      order: this.#order,
      nextAge: () => ++this.#lastAge,
      isUnobserved: () => changes === undefined && this.#isUnobserved(),
    });
  }

  #isUnobserved(): boolean {
    return this.#open.size + this.#watches.size + (this.#prepared?.count ?? 0) === 0;
  }

  #makeRetries(): Retries {
    return new Retries({
      clock: this.#environment.clock,
      trace: this.#environment.trace,
      locks: this.#locks,
      window: this.#window,
      describeKey: (lockKey) => this.#describe(lockKey),
      guard: (transaction, keys) => this.#guard(transaction, keys),
    });
  }

  #makeContext(log: CommitLog): TransactionContext {
    const { source } = this.#options;
    const { clock } = this.#environment;
    return {
      source: log.appliesBeforeSync ? source : new FollowingSource(source, this.#proposed),
      window: this.#window,
      chain: this.#chain,
      proposed: this.#proposed,
      hotKeys: this.#hotKeys,
      turns: TurnBudget.of(clock),
      pipeline: this.#pipeline,
      isAwaited: (owner) => this.#locks.isAwaited(owner),
      copies: this.#copies,
      writeBytesMax: this.#options.writeBytesMax ?? WRITE_BYTES_MAX,
      writeMemory: this.#writeMemory,
      nextAge: () => ++this.#lastAge,
      nameOf: (number) => `t-${this.#epoch}-${number}`,
      nowMs: () => clock.monotonicMs(),
      publishedTs: () => source.publishedTs,
      isInDoubt: () => this.#pipeline.isInDoubt,
      releaseLocks: (owner, error) => this.#locks.releaseAll(owner, error),
      conflict: (transaction, found) => this.#conflict(transaction, found),
      ordered: (transaction) => this.#noteOrdered(transaction),
      ended: (owner, isCommitted) => this.#noteEnd(owner as Transaction, isCommitted),
    };
  }

  #describe(lockKey: string): string {
    const described = this.#options.describeKey?.(keyOfLockKey(lockKey), treeOfLockKey(lockKey));
    return described ?? describeLockKey(lockKey);
  }

  #conflict(transaction: Transaction, { lockKey, isOfRead }: FoundConflict): KvsError {
    this.#conflicts++;
    this.#retries.noteConflict(transaction, lockKey);
    const readTs = transaction.readTimestamp ?? Infinity;
    if (lockKey === undefined || this.#window.forgotten.covers(lockKey, readTs))
      return tooOldToValidate(transaction.id);
    if (isOfRead === true) this.#hotKeys.noteConflict(lockKey);
    return conflictError(transaction.id, this.#describe(lockKey), isOfRead);
  }

  /** Ends a transaction's priority before its commit is durable, if the next in line can read the commit. */
  #noteOrdered(transaction: Transaction): void {
    if (this.#locks.isGuarding(transaction)) {
      if (!this.#chain.includes(transaction.link) || !this.#retries.tryPassOn(transaction)) return;
      this.#locks.unguard(transaction);
    }
    transaction.onOrdered?.();
  }

  #noteEnd(transaction: Transaction, isCommitted: boolean): void {
    if (isCommitted) this.#committed++;
    else this.#rolledBack++;
    this.#open.delete(transaction.number);
    transaction.slot.release();
    this.#hotKeys.release(transaction);
    this.#retries.noteEnd(transaction, !isCommitted && !transaction.isAbandoned);
    this.#trimSometimes();
  }

  #trimSometimes(): void {
    // A trim visits every open transaction, so it is less frequent while thousands are open.
    const endsPerTrim = Math.max(ENDS_PER_TRIM, this.#open.size / ENDS_PER_TRIM);
    if (++this.#endsSinceTrim < endsPerTrim && this.#open.size > 0) return;
    this.#endsSinceTrim = 0;
    let oldest = this.#options.source.publishedTs;
    for (const { readTimestamp } of this.#open.values()) {
      if (readTimestamp !== undefined && readTimestamp < oldest) oldest = readTimestamp;
    }
    for (const { timestamp } of this.#watches) oldest = Math.min(oldest, timestamp);
    if (oldest > this.#window.floor) this.#window.trim(oldest);
  }

  #scheduleSweep(): void {
    if (this.#sweep !== undefined || this.#isClosed) return;
    this.#sweep = scheduleUpkeep(this.#environment.clock, SWEEP_MS, () => {
      this.#sweep = undefined;
      this.#abortForgotten();
      if (this.#open.size > 0) this.#scheduleSweep();
    });
  }

  #abortForgotten(): void {
    const nowMs = this.#environment.clock.monotonicMs();
    const ageMsMax = this.#options.snapshotAgeMsMax ?? SNAPSHOT_AGE_MS_MAX;
    for (const transaction of this.#open.values()) {
      if (transaction.isCommitting) continue;
      const { id, options, lastUseMs, beganMs, readTimestamp } = transaction;
      if (nowMs - lastUseMs > options.timeoutMs) {
        const message = `transaction ${id} was idle for ${options.timeoutMs} ms and was rolled back`;
        this.#expire(transaction, transactionError("TXN_TIMEOUT", message, { transaction: id }));
      } else if (readTimestamp !== undefined && nowMs - beganMs > ageMsMax) {
        const message =
          `transaction ${id} was aborted after being open for more than ${ageMsMax} ms, ` +
          "because its snapshot retains too many old versions";
        this.#expire(
          transaction,
          transactionError("TXN_SNAPSHOT_TOO_OLD", message, { transaction: id }),
        );
      }
    }
  }

  /** Its caller may be gone, so only the log tells of it. */
  #expire(transaction: Transaction, error: KvsError): void {
    const { trace, clock } = this.#environment;
    trace.event("info", "txn.transactions", "a transaction has expired", {
      transaction_id: transaction.id,
      trace_id: transaction.span?.traceId,
      duration_ms: Math.round(clock.monotonicMs() - transaction.beganMs),
      code: error.code,
    });
    transaction.abort(error);
  }
}

function* lockKeysIn(keys: readonly Uint8Array[]): Iterable<string> {
  for (const key of keys) yield lockKeyOf(MAIN_TREE, key);
}

/**
 * Statistics about a store's transactions. The counters start at 0 when `Transactions` is opened.
 */
export interface TransactionStats {
  readonly open: number;
  /** The age of the oldest open transaction, in milliseconds. */
  readonly oldestMs: number;
  readonly locks: number;
  readonly waits: number;
  readonly deadlocks: number;
  readonly conflicts: number;
  /**
   * The number of committed transactions. `rolledBack` counts those that ended in any other way.
   */
  readonly committed: number;
  readonly rolledBack: number;
  /** The number of prepared transactions that have not yet been committed or rolled back. */
  readonly inDoubt: number;
  /**
   * How long the oldest prepared transaction has been waiting for its commit or rollback, in
   * milliseconds.
   */
  readonly inDoubtOldestMs: number;
  /** The memory used by the writes of open transactions, in bytes, if that memory is tracked. */
  readonly writeBytes: number;
}
