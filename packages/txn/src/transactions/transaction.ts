import {
  type KvsError,
  ManyFields,
  type Reservation,
  type Slot,
  type Span,
  isKvsError,
  requireBytes,
} from "@kvs/env/internal";
import { MAIN_TREE, type Mutation, checkSizes } from "../base/batch-format.ts";
import { type WriteNumber } from "../store/commit-log.ts";
import { type LockOwner } from "../isolation/lock-table.ts";
import { type Requester } from "../isolation/lock-wait.ts";
import { type Entry, type EntryBatch } from "../trees/entry-batch.ts";
import { type KeyInterval } from "../trees/short-scan.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type VersionedValue } from "../trees/store-reads.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { ChainLink, type LinkedOwner } from "../commit/chain-link.ts";
import type { ChainPrefix } from "../commit/commit-chain.ts";
import { type CatalogDependency, outdatedCatalog } from "../commit/evaluation.ts";
import {
  type FilteredRead,
  FilteredReads,
  type PredicateReader,
  type RowFilter,
  type RowTest,
} from "../isolation/filtered-reads.ts";
import { type LockKeyRange, lockKeyOf, lockKeyRangeOf } from "../isolation/lock-key.ts";
import type { TransactionContext } from "./transaction-context.ts";
import { type ResolvedTransactionOptions } from "../isolation/transaction-options.ts";
import { type Footprint, ReadSet } from "../isolation/read-set.ts";
import type { Attempts } from "./retries.ts";
import {
  endedError,
  lostPredecessorError,
  noMemoryError,
  preparedError,
  readOnlyError,
  tooLargeError,
  unknownSavepointError,
} from "../isolation/transaction-error.ts";
import {
  type ScanSource,
  type TransactionScan,
  readFirstInTransaction,
  scanTransaction,
  scanTransactionBatches,
} from "./transaction-scan.ts";
import { FREE_BYTES, WriteSet } from "../isolation/write-set.ts";
import type { CommittingTransaction } from "../commit/committing-transaction.ts";
import { withoutPrefix } from "../trees/prefix-range.ts";

type Found = VersionedValue | undefined;

/**
 * When a following transaction begins to read undecided commits: once it has taken a lock from one,
 * or with its first read. The second suits a retry, which would otherwise meet the same conflict.
 */
type Following = "from-lock" | "from-start";

/** Longer writes are encoded over several turns. */
const LONG_WRITES_BYTES: number = 1 << 20;
const NO_ROWS: readonly Mutation[] = [];

/**
 * A group of reads and writes that take effect atomically. Begin it with `Transactions.begin`, and
 * end it with `commit` or `rollback`.
 *
 * 1. It sees what was committed before its first read, and its own writes. These commits are
 *    durable, unless KVS itself has called `startFollowing`.
 * 2. Other transactions do not see its writes until it has committed.
 * 3. Conflicts are detected at the commit, or earlier if the commit is already certain to fail. In
 *    that case, the call throws `TXN_CONFLICT` or `TXN_DEADLOCK`, and the transaction is rolled
 *    back.
 *
 * Calls may overlap, and each sees the writes whose calls have completed. Keys and values are
 * copied.
 */
export class Transaction extends ManyFields implements LinkedOwner, AsyncDisposable {
  /** The transaction's number, which is unique in its store and is part of its id. */
  readonly number: number;
  /**
   * The transaction's `number` or, for a retry, the number of the first attempt. A deadlock rolls
   * back the youngest transaction.
   */
  readonly age: number;
  readonly options: ResolvedTransactionOptions;
  /** When the transaction began, in milliseconds on the monotonic clock. */
  readonly beganMs: number;
  /** When the transaction's latest lock wait ended, or when it began if it has never waited. */
  runningSinceMs: number;
  readonly #context: TransactionContext;
  readonly #writes: WriteSet;
  readonly #reads: ReadSet | undefined;
  /** Its queries, which note their reads apart from `#reads`. */
  #queries: FilteredReads | undefined;
  /** The key that was locked last, and is compared with the snapshot. */
  #lockedLast: string | undefined;
  #catalogs: Set<CatalogDependency> | undefined;
  /** Keys that it may write although another has written them since its snapshot: see `claim` and `ensure`. */
  #unchecked: Set<string> | undefined;
  /** See `putUnlocked`. By lock key. */
  #unlocked: Map<string, { readonly row: Mutation; readonly range: LockKeyRange }> | undefined;
  /** Whether its commit goes before the writes that were called for earlier: see `claim`. */
  #isUnordered = false;
  #snapshot: Snapshot | undefined;
  /** Those of its open `PredicateReader`s. */
  #shared: Set<Snapshot> | undefined;
  /** Whether anybody was told anything as of the snapshot. */
  #hasRead = false;
  #state: "open" | "committing" | "ended" = "open";
  /** The rows that the transaction has locked, as lock keys (each a tree and key as a string). */
  heldKeys: string[] | undefined = undefined;
  waitsForTurn = false;
  canBeFollowed = false;
  endsByItself = false;
  /** Internal to KVS. */
  readonly link: ChainLink;
  /** Internal to KVS. Called if the next transaction can begin before this one's commit is durable. */
  onOrdered: (() => void) | undefined = undefined;
  /** See `startFollowing`. */
  #following: Following | undefined;
  /**
   * Whether a caller has queued this transaction's commit behind other calls. If so,
   * `Transactions.close` leaves the transaction open.
   */
  isCommitDue = false;
  /**
   * Whether a database began this transaction for a single request. Lock waits treat such a
   * transaction like an autocommit write.
   */
  isAutocommit = false;
  /** The request for which the transaction was begun if `isAutocommit` is set, or else its commit. */
  requester: Requester | undefined = undefined;
  /**
   * The keys that the transaction would have locked. Set only in the temporary transaction that a
   * `DraftedWrite` uses to compute its mutations, which takes no locks.
   */
  draftedKeys: Set<string> | undefined = undefined;
  /**
   * The tracing span of the current request, which the database sets for each request. See
   * `LockParty`.
   */
  span: Span | undefined = undefined;
  /**
   * The state that is passed from one attempt to the next, such as the keys on which earlier
   * attempts conflicted. Only `Retries` changes it.
   */
  attempts: Attempts | undefined;
  /** Internal to KVS. See `LockOwner.deadlineMs`. Only `Retries` changes it. */
  deadlineMs: number | undefined = undefined;
  /** Internal to KVS. Its slot among the open transactions. */
  readonly slot: Slot;
  /** Whether the caller has rolled the transaction back. */
  isAbandoned = false;
  /**
   * Whether the code that uses this transaction is holding back writes, which it will add just
   * before the commit. That code sets this flag.
   */
  hasWritesDue = false;
  /**
   * The number of calls of `rollbackTo`. As long as this count is unchanged, two savepoints with
   * the same `mark` cover the same writes.
   */
  rollbackCount = 0;
  /** Why it was ended by somebody else. */
  #endedBy: KvsError | undefined;
  #lastUseMs: number;
  /** Memory that was taken for its writes. */
  #held: Reservation | undefined;
  /** Once it was joined: the calls of `commit` that are missing, and the answer to all of them. */
  #joint: (PromiseWithResolvers<{ readonly version: Timestamp }> & { missing: number }) | undefined;

  constructor(
    context: TransactionContext,
    options: ResolvedTransactionOptions,
    slot: Slot,
    attempts?: Attempts,
  ) {
    super();
    this.slot = slot;
    this.#context = context;
    this.number = context.nextAge();
    this.age = attempts?.age ?? this.number;
    this.attempts = attempts;
    this.options = options;
    this.link = new ChainLink(context.proposed);
    this.#writes = new WriteSet(context.copies);
    const isChecked = options.isolation === "serializable" && !options.readOnly;
    this.#reads = isChecked ? new ReadSet() : undefined;
    this.beganMs = context.nowMs();
    this.runningSinceMs = this.beganMs;
    this.#lastUseMs = this.beganMs;
  }

  get id(): string {
    return this.options.id ?? this.#context.nameOf(this.number);
  }

  get shareOwner(): string | undefined {
    return this.options.shareOwner;
  }

  /** Internal to KVS. */
  get connectionPool(): string | undefined {
    return this.options.connectionPool;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  get isDecided(): boolean {
    return this.#state === "ended";
  }

  get isCommitting(): boolean {
    return this.#state === "committing";
  }

  /**
   * Internal to KVS.
   * The size of the transaction's writes, as counted against `writeBytesMax`.
   */
  get writtenBytes(): number {
    return this.#writes.sizeBytes;
  }

  get hasWrites(): boolean {
    return this.#writes.size > 0;
  }

  /**
   * Whether other transactions or writes are waiting for this transaction's locks. If so, this
   * transaction must not wait for a resource that they may hold, such as memory.
   */
  get isAwaited(): boolean {
    return this.#context.isAwaited(this);
  }

  /**
   * The error that calls throw because the transaction was aborted (by a timeout, for example) or
   * was prepared. `undefined` in all other cases.
   */
  get abortReason(): KvsError | undefined {
    return this.#endedBy;
  }

  /** When the transaction was last used, in milliseconds on the monotonic clock. */
  get lastUseMs(): number {
    return this.#lastUseMs;
  }

  /** The timestamp of the transaction's snapshot, or `undefined` before its first read. */
  get readTimestamp(): Timestamp | undefined {
    return this.#snapshot?.timestamp;
  }

  /** Internal to KVS. See `startFollowing`. */
  get isFollowing(): boolean {
    return this.#following !== undefined;
  }

  /** Internal to KVS. */
  get mayLead(): boolean {
    return !this.#isUnordered;
  }

  /**
   * Internal to KVS.
   * Lets the transaction take over the locks of commits that have their position in the log, and
   * read their rows before they are durable. If such a commit fails, the transaction conflicts.
   * The call is ignored unless the transaction is serializable and may write, or is a draft.
   *
   * The caller must let nothing that the transaction has read reach a user until `commit`,
   * `stopFollowing` or `throwWhenDurable` has shown that it is durable.
   */
  startFollowing(following: Following): void {
    if ((this.#reads ?? this.draftedKeys) !== undefined) this.#following = following;
  }

  /**
   * Internal to KVS.
   * Follows no further commits, and waits until those that were followed are durable. It may also
   * be called after a rollback.
   *
   * @returns `undefined` if there is nothing to wait for.
   * @throws {KvsError} `TXN_CONFLICT` (retryable) if one of those commits has failed.
   */
  stopFollowing(): Promise<unknown> | undefined {
    this.#following = undefined;
    const durable = this.isOpen ? this.link.untilFollowed() : this.link.readPrefix?.untilDurable();
    return durable?.catch(() => {
      const error = lostPredecessorError();
      if (this.isOpen) this.abort(error);
      throw error;
    });
  }

  /**
   * Internal to KVS.
   * Throws an error that may depend on the transaction's reads, once those are durable. A retryable
   * error is thrown at once, because it says nothing about the data.
   *
   * @throws {KvsError} `TXN_CONFLICT` (retryable) in place of the error, if the reads were lost.
   */
  async throwWhenDurable(error: unknown): Promise<never> {
    if (!isKvsError(error) || !error.retryable) await this.link.readPrefix?.untilDurable();
    throw error;
  }

  /** Internal to KVS. */
  mayFollow(holder: LockOwner): boolean {
    return this.isFollowing && this.#context.chain.includes((holder as LinkedOwner).link);
  }

  /** Internal to KVS. */
  follow(lockKey: string, holder: LockOwner): void {
    this.link.follow(lockKey, holder);
  }

  /** Internal to KVS. */
  followedOn(lockKey: string): LockOwner | undefined {
    return this.link.followedOn(lockKey);
  }

  /** Internal to KVS. */
  noteOrdered(): void {
    this.#context.ordered(this);
  }

  /**
   * Returns a copy of a key's value, or `undefined` if the key is missing.
   *
   * @throws {KvsError} `TXN_ENDED` if the transaction has already ended. `TXN_TIMEOUT`,
   *   `TXN_SNAPSHOT_TOO_OLD` and `TXN_CONFLICT` mean that it was rolled back, and can be retried.
   *   Read errors of the store are passed on.
   */
  async get(key: Uint8Array, tree: number = MAIN_TREE): Promise<Uint8Array | undefined> {
    return (await this.getEntry(key, tree))?.value;
  }

  /**
   * Returns a key's value like `get`, with its version. The transaction's own writes have version
   * 0.
   */
  async getEntry(key: Uint8Array, tree: number = MAIN_TREE): Promise<VersionedValue | undefined> {
    return this.read(key, tree);
  }

  /**
   * Reads a key like `getEntry`, but returns the result without a promise if its pages are cached.
   *
   * @param snapshot See `TransactionScan.snapshot`.
   * @param mark See `TransactionScan.mark`.
   * @param query See `TransactionScan.query`. In the main tree, it may instead be a test that
   *   decides which writes of this row are conflicts.
   */
  // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each row that is read
  read(
    key: Uint8Array,
    tree: number = MAIN_TREE,
    snapshot?: Snapshot,
    mark?: number,
    query?: FilteredRead | RowTest,
  ): Found | Promise<Found> {
    this.#useToGoOn();
    if (this.#reads !== undefined || this.#writes.size > 0) {
      const lockKey = lockKeyOf(tree, key);
      const own = this.#writes.get(lockKey, mark);
      if (own !== undefined) return own.value && { value: own.value.slice(), version: 0 };
      if (query !== undefined && "reads" in query) query.reads.addPoint(lockKey);
      else if (this.#reads !== undefined) {
        const part = query && this.#filteredReads().addPoint(lockKey, query);
        if (part === undefined) this.#reads.addPoint(lockKey);
        this.#context.hotKeys.noteRead(this, lockKey, part);
      }
    }
    return this.#readCommitted(key, tree, this.#takeSnapshot() ?? snapshot);
  }

  /**
   * Internal to KVS.
   * Registers a query whose result depends only on the rows that match a filter. The query's reads
   * then conflict only with writes of rows that match, before or after the write.
   *
   * @returns The handle to pass to each read of the query, or `undefined` if those reads are
   *   tracked like any others.
   */
  noteFilter(filter: RowFilter): FilteredRead | undefined {
    return this.#reads && this.#filteredReads().add(filter);
  }

  #filteredReads(): FilteredReads {
    return (this.#queries ??= new FilteredReads(this.#context, () => this.#snapshot));
  }

  /**
   * Internal to KVS.
   * Registers a query like `noteFilter`, and returns a reader for it. Use it for derived rows that
   * other writers rewrite without changing their meaning, such as the segments of a search index.
   * Only a write of a matching row is a conflict, whatever the query reads.
   *
   * The reader keeps its snapshot when the transaction moves to a newer one, in which these rows
   * may be organized differently. It waits until that snapshot is durable, because what is derived
   * from these rows is cached for other queries.
   *
   * @param mark See `TransactionScan.mark`.
   */
  readByPredicate(predicate: RowFilter, mark?: number): PredicateReader {
    this.#use();
    const { source } = this.#context;
    const snapshot = this.#takeSnapshot()?.share() ?? source.snapshot();
    (this.#shared ??= new Set()).add(snapshot);
    const query = this.noteFilter(predicate);
    if (query !== undefined) query.isOutdated = true;
    else this.#reads?.closeRange(this.#reads.openRange({ ...lockKeyRangeOf(predicate.range) }));
    const toScan = (): ScanSource => ({
      ...this.#toScan(undefined),
      reads: undefined,
      committed: (range) => this.#scanCommitted(range, snapshot),
    });
    const reader: PredicateReader = {
      read: (key) => {
        this.#use();
        const own = this.#writes.get(lockKeyOf(MAIN_TREE, key), mark);
        if (own === undefined) return this.#readCommitted(key, MAIN_TREE, snapshot);
        return own.value && { value: own.value.slice(), version: 0 };
      },
      scan: (range) =>
        scanTransactionBatches(toScan(), mark === undefined ? range : { ...range, mark }),
      readFirst: (range, limit) =>
        readFirstInTransaction(toScan(), range, limit, () =>
          source.readFirst?.(range, limit, { snapshot }),
        ),
      close: () => {
        this.#shared!.delete(snapshot);
        snapshot.close();
      },
    };
    const { readPrefix } = this.link;
    return readPrefix === undefined ? reader : readingWhenDurable(reader, readPrefix);
  }

  /**
   * Reads a key like `getEntry`, and locks it so that no other transaction can write to it until
   * this one ends.
   *
   * @throws {KvsError} The errors of `put`.
   */
  async getForUpdate(
    key: Uint8Array,
    tree: number = MAIN_TREE,
  ): Promise<VersionedValue | undefined> {
    const waiting = this.lock(key, tree);
    if (waiting === undefined) return this.read(key, tree);
    const copy = new Uint8Array(key);
    await waiting;
    return this.read(copy, tree);
  }

  /**
   * Locks a key like `getForUpdate`, without reading it.
   *
   * @returns `undefined` if the lock was acquired at once.
   */
  lock(key: Uint8Array, tree: number = MAIN_TREE): Promise<void> | undefined {
    this.#useToWrite();
    return this.#lock(lockKeyOf(tree, key));
  }

  /**
   * Iterates over the entries of a range in key order, including the transaction's own writes.
   *
   * @throws {KvsError} The errors of `get`.
   */
  scan(range: TransactionScan = {}): AsyncGenerator<Entry, void, undefined> {
    return scanTransaction(this.#toScan(range.query), withoutPrefix(range));
  }

  /**
   * Iterates over a range like `scan`, but in batches of up to 512 entries, with no object per
   * entry. Every entry of a batch counts as read when conflicts are detected, so use it when you
   * need most of a range, or know your `limit`.
   */
  scanBatches(range: TransactionScan = {}): AsyncGenerator<EntryBatch, void, undefined> {
    return scanTransactionBatches(this.#toScan(range.query), withoutPrefix(range));
  }

  /**
   * Reads the first entries of a range in the main tree, like `Store.readFirst`. For conflict
   * detection, the range counts as read up to the last entry returned, or entirely if it has fewer
   * than `limit` entries.
   *
   * @param snapshot See `TransactionScan.snapshot`.
   * @param query See `TransactionScan.query`.
   */
  readFirst(
    range: KeyInterval,
    limit: number,
    snapshot?: Snapshot,
    query?: FilteredRead,
  ): Entry[] | undefined {
    return readFirstInTransaction(this.#toScan(query), range, limit, () => {
      const moment = this.#takeSnapshot() ?? snapshot;
      return this.#context.source.readFirst?.(range, limit, moment && { snapshot: moment });
    });
  }

  /**
   * Stores a value under a key, replacing any earlier value.
   *
   * @throws {KvsError} The state of the transaction depends on the code:
   *   - Rolled back, and can be retried: `TXN_CONFLICT`, `TXN_DEADLOCK`, `TXN_LOCK_TIMEOUT`,
   *     `TXN_TIMEOUT`.
   *   - Still open, and this call can be retried: `TXN_OVERLOADED`.
   *   - Still open, but a retry would fail again: `TXN_READ_ONLY`, `TXN_TOO_LARGE`,
   *     `TXN_KEY_TOO_LARGE`, `TXN_VALUE_TOO_LARGE`.
   *   - Already ended: `TXN_ENDED`.
   */
  async put(key: Uint8Array, value: Uint8Array, tree: number = MAIN_TREE): Promise<void> {
    requireBytes("value", value); // `write` would delete the key for `undefined`
    const waiting = this.write(key, value, tree);
    if (waiting !== undefined) await waiting;
  }

  /**
   * Removes a key.
   *
   * @throws {KvsError} The errors of `put`.
   */
  async delete(key: Uint8Array, tree: number = MAIN_TREE): Promise<void> {
    const waiting = this.write(key, undefined, tree);
    if (waiting !== undefined) await waiting;
  }

  /**
   * Stores a value like `put`, or removes the key like `delete` if `value` is `undefined`.
   *
   * @returns `undefined` if the write completed without waiting.
   */
  write(
    key: Uint8Array,
    value: Uint8Array | undefined,
    tree: number = MAIN_TREE,
  ): Promise<void> | undefined {
    this.#useToWrite();
    requireBytes("key", key);
    if (value !== undefined) requireBytes("value", value);
    checkSizes(key.length, value?.length ?? 0);
    const lockKey = lockKeyOf(tree, key);
    const waiting = this.options.mode === "pessimistic" ? this.#lock(lockKey) : undefined;
    if (waiting !== undefined)
      return this.#writeLater(waiting, lockKey, value && new Uint8Array(value));
    this.#note(lockKey, value);
    return undefined;
  }

  /**
   * Internal to KVS.
   * Locks a row of the main tree without checking it for conflicts. The caller must then check the
   * row's newest value, instead of its value in the snapshot, before changing it. If the row was
   * passed to `dependOn`, that dependency is removed. The commit does not wait behind queued
   * writes, because they may be waiting for this change.
   *
   * @throws {KvsError} The errors of `put`.
   */
  async claim(key: Uint8Array): Promise<void> {
    const lockKey = lockKeyOf(MAIN_TREE, key);
    (this.#unchecked ??= new Set()).add(lockKey);
    this.#isUnordered = true;
    this.#following = undefined; // the caller reads the row outside the snapshot
    await this.lock(key);
    this.checkCatalog();
    for (const catalog of this.#catalogs ?? []) {
      if (lockKeyOf(MAIN_TREE, catalog.key) === lockKey) this.#catalogs!.delete(catalog);
    }
  }

  /**
   * Internal to KVS.
   * Returns whether the transaction has put or deleted this key of the main tree.
   */
  hasWritten(key: Uint8Array): boolean {
    return this.#writes.has(lockKeyOf(MAIN_TREE, key));
  }

  /**
   * Writes a row of the main tree unless it already exists. Use it only for a row to which every
   * writer gives the same value. Two such writers do not conflict, and the row is locked only at
   * the commit.
   *
   * @throws {KvsError} The errors of `put`.
   */
  async ensure(key: Uint8Array, value: Uint8Array): Promise<void> {
    requireBytes("value", value);
    this.#useToWrite();
    const lockKey = lockKeyOf(MAIN_TREE, key);
    if (this.#writes.has(lockKey)) return;
    if ((await this.#readCommitted(key, MAIN_TREE, this.#takeSnapshot())) !== undefined) return;
    this.#requireOpen();
    (this.#unchecked ??= new Set()).add(lockKey);
    this.#note(lockKey, value);
  }

  /**
   * Internal to KVS.
   * Adds a row of the main tree to the commit, if the transaction then has a write in `range`. The
   * row is neither locked nor checked for conflicts, and the transaction does not see it. Use it
   * only for a row whose value cannot change unless a catalog of `dependOn` does. A prepared
   * transaction omits the row.
   */
  putUnlocked(key: Uint8Array, value: Uint8Array, range: KeyInterval): void {
    const entry = { row: { type: "put", key, value }, range: lockKeyRangeOf(range) } as const;
    (this.#unlocked ??= new Map()).set(lockKeyOf(MAIN_TREE, key), entry);
  }

  /**
   * Internal to KVS.
   * Returns the rows of `putUnlocked` that a commit would write now.
   */
  unlockedRows(): readonly Mutation[] {
    if (this.#unlocked === undefined) return NO_ROWS;
    return [...this.#unlocked.values()]
      .filter(({ range }) => this.#writes.hasAnyIn(range))
      .map(({ row }) => row);
  }

  /**
   * Internal to KVS.
   * Records that the transaction's writes depend on a metadata row, such as the list of a
   * collection's indexes. At every isolation level, the transaction can commit only while that row
   * is unchanged.
   *
   * @throws {KvsError} `TXN_CONFLICT` if the row has changed, or is newer than the transaction's
   *   snapshot. The transaction is then rolled back, and can be retried.
   */
  dependOn(catalog: CatalogDependency): void {
    (this.#catalogs ??= new Set()).add(catalog);
    this.checkCatalog();
  }

  /**
   * Internal to KVS.
   * Attaches a note to the transaction's latest write of a key in the main tree. The change log
   * receives the note in `Commit.history`.
   */
  annotate(key: Uint8Array, note: string): void {
    this.#writes.annotate(lockKeyOf(MAIN_TREE, key), note);
  }

  /**
   * Internal to KVS.
   * Checks that the metadata rows that were passed to `dependOn` are still unchanged.
   *
   * @throws {KvsError} The errors of `dependOn`.
   */
  checkCatalog(): void {
    const lockKey = outdatedCatalog(this.#catalogs, this.readTimestamp);
    if (lockKey !== undefined) this.abort(this.#context.conflict(this, { lockKey }));
    this.#use();
  }

  /**
   * Internal to KVS.
   * Returns the keys and ranges that the transaction has read or written. The reads of a query that
   * was registered with `noteFilter` are included only if that query has a conflict.
   */
  dependencies(): Footprint {
    const queries = this.#queries?.conflicting() ?? [];
    const all = this.#reads === undefined ? [] : [...queries, this.#reads.exactFootprint()];
    const points = [...all.flatMap((each) => each.points), ...this.#writes.lockKeys()];
    return { points, ranges: all.flatMap((each) => each.ranges) };
  }

  /** Marks the current point in the transaction, so that `rollbackTo` can undo later writes. */
  savepoint(): Savepoint {
    this.#use();
    return { transaction: this.id, mark: this.#writes.mark() };
  }

  /**
   * Undoes the writes since the savepoint. Locks are kept, and reads since the savepoint can still
   * cause conflicts.
   *
   * @throws {KvsError} `TXN_ENDED` if the savepoint belongs to another transaction, or was
   *   discarded by a rollback to an earlier one.
   */
  rollbackTo(savepoint: Savepoint): void {
    this.#use();
    if (savepoint.transaction !== this.id || savepoint.mark > this.#writes.mark()) {
      throw unknownSavepointError(this.id);
    }
    this.#writes.rollbackTo(savepoint.mark);
    this.rollbackCount++;
  }

  /**
   * Makes all writes take effect at once. The transaction ends even if the commit fails.
   *
   * @param number A client-assigned sequence number, which ensures that a cluster applies this
   *   commit at most once.
   * @returns The commit's timestamp as `version`, once the writes are durable. A transaction
   *   without writes returns the timestamp at which it read.
   * @throws {KvsError} `TXN_CONFLICT`, `TXN_DEADLOCK` and `TXN_LOCK_TIMEOUT` mean that nothing was
   *   written, and that the transaction can be retried. Errors of the commit log are passed on.
   *   Their `outcome` is `"unknown"` if the commit may have taken effect.
   */
  commit(number?: WriteNumber): Promise<{ readonly version: Timestamp }> {
    return this.#joint === undefined ? this.#commitNow(number) : this.#commitJointly(number);
  }

  /**
   * Adds another caller to the transaction, which then stays open until every caller has called
   * `commit`.
   */
  join(): void {
    this.#use();
    this.#joint ??= { ...Promise.withResolvers(), missing: 1 };
    this.#joint.promise.catch(() => undefined); // it may end before anybody waits
    this.#joint.missing++;
  }

  async #commitJointly(number?: WriteNumber): Promise<{ readonly version: Timestamp }> {
    this.#use();
    const joint = this.#joint!;
    if (--joint.missing === 0) joint.resolve(this.#commitNow(number));
    return joint.promise;
  }

  #commitNow(number?: WriteNumber): Promise<{ readonly version: Timestamp }> {
    return this.#context.pipeline.commit(this, number);
  }

  /**
   * Internal to KVS.
   * Starts the commit, and returns the state that the commit pipeline needs. From now on, the
   * transaction refuses calls, and waits for `endCommit` or `handOver`.
   */
  beginCommit(): CommittingTransaction<Transaction> {
    this.#use();
    this.#state = "committing";
    const writes = this.#writes;
    const unchecked = this.#unchecked;
    const isLong = writes.sizeBytes > LONG_WRITES_BYTES || writes.lockKeySet !== undefined;
    if (isLong) this.#following = undefined; // following takes an entry for each key
    return {
      owner: this,
      writes,
      checkedWrites: unchecked === undefined ? writes : without(writes, unchecked),
      unchecked,
      unlocked: this.unlockedRows(),
      reads: this.#reads,
      queries: this.#queries,
      catalogs: this.#catalogs,
      locksAtCommit: this.options.mode === "optimistic" || unchecked !== undefined,
      isLong,
      isUnordered: this.#isUnordered,
      holdsMemory: (this.#held?.bytes ?? 0) > 0,
    };
  }

  /**
   * Internal to KVS.
   * Ends the transaction, and releases its locks. The commit pipeline calls this.
   */
  endCommit(isCommitted: boolean): void {
    this.#end(undefined, isCommitted);
  }

  /** Ends the transaction and discards its writes. It does nothing if the transaction has ended. */
  async rollback(): Promise<void> {
    if (this.#state !== "open") return;
    this.isAbandoned = true;
    this.#end(undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.rollback();
  }

  /**
   * Internal to KVS.
   * Aborts the transaction because it is the youngest in a deadlock.
   */
  onVictim(error: KvsError): void {
    this.abort(error);
  }

  /** Ends the transaction with an error, which every later call then throws. */
  abort(error: KvsError): void {
    if (this.#state === "ended") return;
    this.#endedBy = error;
    this.#end(error);
  }

  /**
   * Internal to KVS.
   * Ends this object once the transaction is prepared. The prepared transaction keeps the locks,
   * under `globalId`.
   */
  handOver(globalId: string): void {
    this.#endedBy = preparedError(this.id, globalId);
    this.#state = "ended";
    this.#letGo();
    this.#context.ended(this, true);
  }

  #readCommitted(
    key: Uint8Array,
    tree: number,
    snapshot: Snapshot | undefined,
  ): Found | Promise<Found> {
    const holdsLocks = (this.heldKeys ?? this.draftedKeys) !== undefined;
    const found = this.#context.source.read(
      key,
      snapshot === undefined ? { tree, holdsLocks } : { tree, snapshot, holdsLocks },
    );
    if (!(found instanceof Promise)) return found;
    return found.then((entry) => {
      this.#requireOpen();
      return entry;
    });
  }

  #toScan(query: FilteredRead | undefined): ScanSource {
    this.#use();
    return {
      writes: this.#writes,
      reads: query?.reads ?? this.#reads,
      committed: (range) => this.#scanCommitted(range),
      use: () => this.#use(),
    };
  }

  #scanCommitted(
    range: TransactionScan,
    given?: Snapshot,
  ): ReturnType<TransactionContext["source"]["scanBatches"]> {
    this.#requireOpen(); // a scan gets here at its first step, and the transaction may have ended since the call
    const snapshot = given ?? this.#takeSnapshot();
    const holdsLocks = (this.heldKeys ?? this.draftedKeys) !== undefined;
    const options = { ...range, holdsLocks, ...(snapshot !== undefined && { snapshot }) };
    return this.#context.source.scanBatches(options);
  }

  /** What its reads are as of; `undefined` where each statement sees the newest. */
  #takeSnapshot(): Snapshot | undefined {
    if (this.options.isolation === "read-committed") return undefined;
    this.#hasRead = true;
    this.#snapshot ??= this.#openSnapshot();
    return this.#snapshot;
  }

  /** Opens a snapshot of the published state, or of the end of the chain if the transaction needs it. */
  #openSnapshot(): Snapshot {
    const { source, chain } = this.#context;
    const published = source.snapshot();
    const needsChain =
      this.#following === "from-start" || (this.isFollowing && this.link.hasFollowed);
    const prefix = needsChain ? chain.longest() : undefined;
    if (prefix === undefined || prefix.timestamp <= published.timestamp) return published;
    chain.noteRead(prefix);
    this.link.readPrefix = prefix; // it contains whatever is undecided of an earlier one
    const ahead = published.ahead(prefix.timestamp);
    published.close();
    return ahead;
  }

  async #writeLater(
    waiting: Promise<void>,
    lockKey: string,
    value: Uint8Array | undefined,
  ): Promise<void> {
    await waiting;
    this.#requireOpen(); // its commit may have begun since it got the lock
    this.#note(lockKey, value);
  }

  #note(lockKey: string, value: Uint8Array | undefined): void {
    const writeBytesMax = Math.min(
      this.#context.writeBytesMax,
      this.options.writeBytesMax ?? Infinity,
    );
    const { sizeBytes } = this.#writes;
    const bytes = sizeBytes + lockKey.length + (value?.length ?? 0);
    if (bytes > writeBytesMax) throw tooLargeError(this.id, bytes, writeBytesMax);
    if (bytes > FREE_BYTES) this.#holdMemory(bytes);
    if (value === undefined) this.#writes.delete(lockKey);
    else this.#writes.put(lockKey, value);
  }

  /** Some more than it needs, so that small writes mostly find it. @throws {KvsError} `TXN_TOO_LARGE`, `TXN_OVERLOADED`. */
  #holdMemory(bytes: number): void {
    const memory = this.#context.writeMemory?.held;
    if (memory === undefined || bytes <= (this.#held?.bytes ?? 0)) return;
    const { shareOwner: owner } = this.options;
    const bytesMax = memory.limitOf(owner);
    if (bytes > bytesMax) throw tooLargeError(this.id, bytes, bytesMax);
    const wanted = Math.min(bytes + FREE_BYTES, bytesMax);
    const held = (this.#held ??= memory.charge(0, owner));
    if (!held.tryAdd(wanted - held.bytes)) throw noMemoryError(this.id, memory, owner);
  }

  #letGo(): void {
    this.#snapshot?.close();
    if (this.#shared !== undefined) for (const snapshot of this.#shared) snapshot.close();
    this.#held?.release();
  }

  #lock(lockKey: string): Promise<void> | undefined {
    if (lockKey === this.#lockedLast) return undefined;
    if (this.draftedKeys !== undefined) return void this.draftedKeys.add(lockKey);
    const waiting = this.#context.pipeline.lockFor(this, lockKey);
    if (waiting !== undefined) return this.#lockLater(lockKey, waiting);
    return this.#catchUpSoon(lockKey);
  }

  async #lockLater(lockKey: string, waiting: Promise<void>): Promise<void> {
    try {
      await waiting;
    } catch (error) {
      if (isKvsError(error)) this.abort(error);
      else this.#end(undefined);
      throw error;
    }
    this.#use();
    this.runningSinceMs = this.#lastUseMs;
    const catchingUp = this.#catchUpSoon(lockKey);
    if (catchingUp !== undefined) await catchingUp;
  }

  /** As `#catchUpWith`, after the tests that its queries need for that. @returns `undefined` if it is done now. */
  #catchUpSoon(lockKey: string): Promise<void> | undefined {
    if (this.#unchecked?.has(lockKey) === true) return undefined;
    const queries = this.#queries;
    const timestamp = this.#snapshot?.timestamp ?? Infinity;
    if (queries !== undefined && this.#context.window.isWrittenAfter(lockKey, timestamp)) {
      return queries.testInTurns(true).then(() => {
        this.#use();
        return this.#catchUpWith(lockKey);
      });
    }
    this.#catchUpWith(lockKey);
    return undefined;
  }

  /**
   * A key that is locked now may have been written since the snapshot was taken. Where there is none, only by
   * somebody who was told that nobody knows: until that is durable it cannot be read.
   */
  #catchUpWith(lockKey: string): void {
    this.#lockedLast = lockKey;
    const { window } = this.#context;
    const snapshot = this.#snapshot;
    if (snapshot === undefined && !this.#context.isInDoubt()) return;
    const timestamp = snapshot?.timestamp ?? this.#context.publishedTs();
    if (!window.isWrittenAfter(lockKey, timestamp)) return;
    const isUntouched = this.#isUntouchedSince(timestamp);
    if (snapshot === undefined || !isUntouched) {
      this.abort(this.#context.conflict(this, { lockKey }));
      this.#requireOpen();
    }
    const next = this.#openSnapshot(); // all that it saw is the same there
    // A failure may have cut the chain, and an older snapshot would lack what the transaction saw.
    const isNewer = next.timestamp > timestamp;
    if (isNewer) this.#snapshot = next;
    (isNewer ? snapshot : next)?.close();
  }

  /** Whether all that it has read, and all that its open scans will read, is the same in the newest snapshot. */
  #isUntouchedSince(timestamp: Timestamp): boolean {
    const { window } = this.#context;
    if (this.#reads === undefined) return !this.#hasRead;
    if (timestamp < window.floor) return false;
    const lockKey =
      this.#reads.firstChange(window, timestamp, true) ?? this.#queries?.firstChange(true);
    return lockKey === undefined;
  }

  #useToWrite(): void {
    this.#useToGoOn();
    if (this.options.readOnly) throw readOnlyError(this.id);
  }

  /** Before more work: fails at once if a hot key has already decided against its commit. */
  #useToGoOn(): void {
    const mayFail = this.isOpen && this.hasWrites;
    const lockKey = mayFail ? this.#context.hotKeys.changedRead(this) : undefined;
    if (lockKey !== undefined)
      this.abort(this.#context.conflict(this, { lockKey, isOfRead: true }));
    this.#use();
  }

  #use(): void {
    this.#requireOpen();
    this.#lastUseMs = this.#context.nowMs();
  }

  #requireOpen(): void {
    if (this.link.readPrefix?.isLost === true && this.isOpen) this.abort(lostPredecessorError());
    if (this.#endedBy !== undefined) throw this.#endedBy;
    if (this.#state === "open") return;
    throw endedError(this.id, this.#state === "ended" ? "has ended" : "is being committed");
  }

  #end(error: KvsError | undefined, isCommitted = false): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#letGo();
    const told = (): KvsError => error ?? endedError(this.id, "ended while this call was waiting");
    if (this.#joint !== undefined && this.#joint.missing > 0) this.#joint.reject(told());
    this.#context.releaseLocks(this, told);
    this.#context.ended(this, isCommitted);
  }
}

/** Makes each read wait until the prefix is durable, and fail if it is lost. */
function readingWhenDurable(reader: PredicateReader, prefix: ChainPrefix): PredicateReader {
  return {
    read: (key) => prefix.untilDurable()?.then(() => reader.read(key)) ?? reader.read(key),
    async *scan(range) {
      await prefix.untilDurable();
      yield* reader.scan(range);
    },
    readFirst: (range, limit) => (prefix.isDurable ? reader.readFirst(range, limit) : undefined),
    close: () => reader.close(),
  };
}

function without(writes: WriteSet, unchecked: ReadonlySet<string>): Pick<WriteSet, "lockKeys"> {
  return {
    lockKeys: () => [...writes.lockKeys()].filter((lockKey) => !unchecked.has(lockKey)).values(),
  };
}

/** A point in a transaction to which `rollbackTo` can return. */
export interface Savepoint {
  readonly transaction: string;
  readonly mark: number;
}
