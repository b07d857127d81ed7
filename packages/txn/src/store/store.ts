import { ByteSlabs, ByteWriter, FORMAT_25, newestFormat } from "@kvs/codec/internal";
import { type DrawnKey, type MapEntry } from "@kvs/btree";
import {
  CopyOnWriteDisk,
  type Environment,
  type Random,
  TurnBudget,
  isKvsError,
  requireArray,
} from "@kvs/env/internal";
import { PAGE_BYTES, type Pager, type WalkedPages, toPageId } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { storePaths } from "../base/store-files.ts";
import { isOnlyReading } from "../base/store-format.ts";
import {
  BatchMemory,
  CATALOG_TREE,
  MAIN_TREE,
  type Mutation,
  checkBatch,
  requireMutation,
} from "../base/batch-format.ts";
import { type StoreFinding, checkStore } from "../maintenance/check.ts";
import { type Commit, type LocalCommitLog } from "./commit-log.ts";
import { type CommitStream } from "../apply/commit-stream.ts";
import { type CompactionReport } from "../maintenance/compactor.ts";
import { type Entry, type EntryBatch } from "../trees/entry-batch.ts";
import { spaceDroppedBy } from "../base/space-drop.ts";
import { type KeptHistory } from "../trees/history.ts";
import { type HistorySize } from "../maintenance/history-limit.ts";
import { HotCopy, type HotCopyOptions, writeCopy } from "../copies/hot-copy.ts";
import { encryptExisting } from "./encrypt-existing.ts";
import { type RotatedKeys } from "../keys/key-ring-rotation.ts";
import { type KeyInfo } from "../keys/key-ring.ts";
import { openEngine, requireStore } from "./open-store.ts";
import { type BatchListener } from "../log/publisher.ts";
import { type RowCount } from "../log/engine-record.ts";
import { type RecoveryReport } from "../recovery/recovery.ts";
import { type ReplicatedWrites } from "./replicated-writes.ts";
import { type ReadOptions, type ScanOptions, type VersionedValue } from "../trees/store-reads.ts";
import { type KeyInterval } from "../trees/short-scan.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type StoreOptions, resolveStoreOptions } from "./store-options.ts";
import { type StoreDependencies, assembleStore, beginStore, endStore } from "./store-lifecycle.ts";
import { TemporaryFile } from "../base/temporary-file.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type LoadResult } from "../apply/tree-loader.ts";
import { closedError, notEncrypted, readOnlyStore } from "../base/txn-error.ts";
import { withoutPrefix } from "../trees/prefix-range.ts";

/**
 * A crash-safe, versioned store of byte keys and values. It keeps ordered trees in one page file,
 * with one log.
 *
 * 1. A batch is atomic, and durable when its promise resolves. Batches take effect in the order of
 *    the calls.
 * 2. A reader sees exactly the batches that were committed when it began, and never part of a
 *    batch. Readers and writers never wait for each other. Once a batch is acknowledged, all later
 *    reads see it.
 * 3. A crash at any moment, even during recovery, loses no acknowledged batch and leaves none half
 *    applied.
 * 4. A batch that fails halfway, because of a damaged page or a full disk, is undone at once, and
 *    the store keeps working. A failed sync, or an error that may have left the in-memory state
 *    inconsistent, stops all writes with `TXN_POISONED`. Close the store and reopen it.
 * 5. With `readOnly`, whatever recovery and copies write stays in memory. Every call that would
 *    change data fails with `TXN_READ_ONLY`.
 *
 * A key has at most 1,056 bytes, a value 16 MiB, and a batch 64 MiB.
 */
export class Store implements AsyncDisposable {
  /** The store's write-ahead log, as the `CommitLog` that `Transactions` needs. */
  readonly commitLog: LocalCommitLog = {
    appliesBeforeSync: true,
    append: (commit) => void this.#append(commit),
    sync: () => this.sync(),
    requireNew: () => undefined, // only the clients of a server number their writes
    nowMs: () => this.nowMs(),
    versionMs: () => this.#deps.time.versionMs?.() ?? this.nowMs(),
  };
  readonly #deps: StoreDependencies;
  readonly #reads: StoreDependencies["reads"];
  readonly #encoder = new ByteWriter({ initialBytes: 4096 });
  readonly #copies = new ByteSlabs();
  readonly #memory: BatchMemory;
  /** The caller's own, for files outside the store: see rule 5. */
  readonly #outside: Environment;
  readonly #temporaryPath: string | undefined;
  #closing: Promise<void> | undefined;

  private constructor(
    outside: Environment,
    temporaryPath: string | undefined,
    assemble: (requireOpen: () => void) => StoreDependencies,
  ) {
    this.#outside = outside;
    this.#temporaryPath = temporaryPath;
    this.#deps = assemble(() => this.#requireOpen());
    this.#reads = this.#deps.reads;
    this.#memory = new BatchMemory(this.#copies);
  }

  /**
   * Opens a store in the given environment, or creates an empty one. If the store was not closed
   * cleanly, it is recovered. The call reads the log since the latest checkpoint. With
   * `encryption`, it also encrypts any existing data that is not encrypted yet.
   *
   * @throws {KvsError} `DISK_LOCKED` if another process has the store open; `PAGER_UNKNOWN_VERSION`
   *   or `WAL_UNSUPPORTED` if a newer version wrote it; `PAGER_NO_HEADER`, `PAGER_CORRUPT_PAGE`,
   *   `WAL_DAMAGED`, `TXN_DAMAGED_LOG` or `TXN_DAMAGED_STORE` if it must be restored from a copy;
   *   `TXN_NO_STORE` if `readOnly` finds no store; disk errors.
   */
  static async open(given: Environment, options: StoreOptions): Promise<Store> {
    const resolved = resolveStoreOptions(options);
    let environment = given;
    if (resolved.readOnly) {
      await requireStore(given, options.path);
      environment = {
        ...given,
        disk: new CopyOnWriteDisk(given.disk.forReading?.() ?? given.disk),
      };
    }
    const engine = await openEngine(environment, resolved);
    const store = new Store(given, options.temporaryPath, (requireOpen) =>
      assembleStore({ environment, engine, options: resolved, requireOpen }),
    );
    try {
      await encryptExisting(store.#deps);
    } catch (error) {
      await store.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
    await beginStore(store.#deps);
    return store;
  }

  /**
   * Recovers a store and closes it, so that the next open is fast. Use it after a crash, before you
   * take a copy or start a server.
   *
   * @throws {KvsError} `TXN_NO_STORE`; `DISK_LOCKED`; the errors of `open`.
   */
  static async recover(environment: Environment, options: StoreOptions): Promise<RecoveryReport> {
    await requireStore(environment, options.path);
    const startMs = environment.clock.monotonicMs();
    const store = await Store.open(environment, options);
    const { analysis, header } = store.#deps.engine;
    await store.close();
    const { applied, skipped, pages } = analysis.redone;
    return {
      wasClean: header.isClean,
      records: analysis.recordCount,
      bytes: analysis.logBytes,
      opsRedone: applied,
      opsSkipped: skipped,
      pages,
      undoneBatches: analysis.losers.length,
      publishedTimestamp: store.publishedTs,
      durationMs: environment.clock.monotonicMs() - startMs,
    };
  }

  /** Whether a failure has stopped all writes. Reopen the store to recover. */
  get isPoisoned(): boolean {
    return this.#deps.engine.guard.isPoisoned;
  }

  get isReadOnly(): boolean {
    return this.#deps.isReadOnly;
  }

  /** The newest data format that the store may contain. */
  get format(): number {
    return this.#deps.checkpointer.format;
  }

  /**
   * Internal to KVS.
   * Whether a full disk has kept `upgrade` from raising the format so far.
   */
  get isUpgradePending(): boolean {
    return this.#deps.checkpointer.isUpgradePending;
  }

  /**
   * Internal to KVS.
   * Whether a hot copy is in progress. Raising the format would abort it.
   */
  get isBeingCopied(): boolean {
    return this.#deps.engine.holds.isHeld;
  }

  /**
   * Internal to KVS.
   * Raises the format of a store that an application or a server has just opened, by default to the
   * newest. It does nothing if the store is only read.
   *
   * On a full disk it succeeds without raising the format, and the next checkpoint does that. Until
   * then, each batch with a put first tries a checkpoint, and fails if that does. For a replicated
   * store, the caller must keep such batches out of the external log.
   *
   * @throws {KvsError} The errors of `checkpoint` that are not retryable.
   */
  async upgrade(format: number = newestFormat(this.#outside.hooks)): Promise<void> {
    this.#requireOpen();
    const { environment, checkpointer } = this.#deps;
    if (!isOnlyReading(environment)) await checkpointer.upgrade(format);
  }

  /**
   * Allows the store to contain data in a newer format. Versions of KVS that do not know that
   * format can no longer open the store.
   *
   * @returns A promise that resolves when the change is durable. Do not write data in the new
   *   format before then.
   * @throws {KvsError} The errors of `checkpoint`.
   */
  async raiseFormat(format: number): Promise<void> {
    this.#requireOpen();
    if (format > this.format) this.#requireWritable();
    await this.#deps.checkpointer.raiseFormat(format);
  }

  /** The timestamp of the newest batch that readers see. */
  get publishedTs(): Timestamp {
    return this.#deps.publisher.publishedTs;
  }

  /**
   * Calls `listener` whenever new batches become visible to readers (`publishedTs` advances), until
   * the returned function is called. The listener must not use the store.
   */
  onPublished(listener: () => void): () => void {
    const { listeners } = this.#deps.publisher;
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  /**
   * Calls `listener` with each batch as it becomes visible to readers, in order, until the returned
   * function is called.
   */
  onBatch(listener: BatchListener): () => void {
    const { batchListeners } = this.#deps.publisher;
    batchListeners.add(listener);
    return () => void batchListeners.delete(listener);
  }

  /**
   * Returns the time that is used to expire values, in milliseconds since 1970. It follows the wall
   * clock, but keeps advancing if that clock is set back. A replicated store uses the time of its
   * log.
   */
  nowMs(): number {
    return this.#deps.time.nowMs();
  }

  /**
   * The stream of this store's commits. `undefined` unless the store was opened with the option
   * `commitStream`.
   */
  get commitStream(): CommitStream | undefined {
    return this.#deps.stream;
  }

  /**
   * Internal to KVS.
   * Applies batches from the external log to a store that was opened with `isReplicated`.
   */
  get replicated(): ReplicatedWrites {
    return this.#deps.replicated;
  }

  /**
   * Returns a copy of a key's value, or `undefined` if the key is missing.
   *
   * @throws {KvsError} `TXN_CLOSED`, `TXN_SNAPSHOT_CLOSED`, `TXN_UNKNOWN_TREE`;
   *   `PAGER_CORRUPT_PAGE` or `BTREE_DAMAGED_VALUE` if this key's data is damaged. Other keys may
   *   still be readable.
   *
   * @example
   * ```ts
   * const value = await store.get(Buffer.from("count"));
   * ```
   */
  async get(key: Uint8Array, options: ReadOptions = {}): Promise<Uint8Array | undefined> {
    return (await this.getEntry(key, options))?.value;
  }

  /** Returns a key's value like `get`, with the timestamp of the batch that wrote it. */
  async getEntry(key: Uint8Array, options: ReadOptions = {}): Promise<VersionedValue | undefined> {
    return this.read(key, options);
  }

  /**
   * Reads a key like `getEntry`, but returns the result without a promise if its pages are cached.
   */
  read(
    key: Uint8Array,
    options: ReadOptions = {},
  ): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.#reads.read(key, options);
  }

  /** Reads a key like `get`, but blocks the event loop to load pages that are not cached. */
  getSync(key: Uint8Array, options: ReadOptions = {}): Uint8Array | undefined {
    return this.#reads.getSync(key, options);
  }

  /**
   * Reads a key like `getSync`, but returns a typed-array view of the bytes in the page cache. Do
   * not modify the bytes, and copy any that you keep. The view is invalid after the next call of
   * any method of this store, or after this turn of the event loop. A value that fits in its page
   * (up to about 1,300 bytes) is not copied.
   */
  getView(key: Uint8Array, options: ReadOptions = {}): Uint8Array | undefined {
    return this.#reads.getView(key, options);
  }

  /**
   * Applies puts and deletes atomically. If several mutations have the same key, the last one wins.
   *
   * On a store from `openStore`, the batch waits for the locks of transactions, and can fail with
   * `TXN_LOCK_TIMEOUT`. A store from `Store.open` does not know its transactions, so once you add
   * `Transactions`, write only through them.
   *
   * @returns The batch's timestamp as `version`, once the batch is durable and visible.
   * @throws {KvsError} `TXN_OVERLOADED`, `DISK_FULL` and `WAL_DISK_FULL` are retryable.
   *   `TXN_KEY_TOO_LARGE`, `TXN_VALUE_TOO_LARGE`, `TXN_BATCH_TOO_LARGE`, `TXN_UNKNOWN_TREE` and
   *   `TXN_CLOSED` are not. `TXN_POISONED` means that a failure has stopped all writes, and its
   *   `outcome` is `"unknown"` if this batch was in progress.
   *
   * @example
   * ```ts
   * await store.batch([
   *   { type: "put", key: Buffer.from("new"), value: Buffer.from("1") },
   *   { type: "delete", key: Buffer.from("old") },
   * ]);
   * ```
   */
  async batch(mutations: readonly Mutation[]): Promise<{ readonly version: Timestamp }> {
    this.#requireWritable();
    const { forest } = this.#deps.engine;
    requireArray("mutations", mutations);
    for (const mutation of mutations) {
      requireMutation(mutation);
      forest.treeOfUsers(mutation.tree ?? MAIN_TREE);
    }
    if (mutations.length === 0) return { version: this.#deps.publisher.publishedTs };
    const batch = this.#memory.encode(this.#encoder, mutations);
    const version = await this.#deps.queue.submit(batch);
    this.#afterBatch(batch, version);
    this.#memory.giveBack(batch);
    return { version };
  }

  /**
   * Applies mutations like `batch`, but takes them already encoded.
   *
   * @throws {KvsError} The errors of `batch`; `TXN_DAMAGED_BATCH` if the bytes are not a valid
   *   batch.
   */
  async propose(batch: Uint8Array): Promise<{ readonly version: Timestamp }> {
    this.#checkEncoded(batch);
    const version = await this.#deps.queue.submit(batch);
    this.#afterBatch(batch, version);
    return { version };
  }

  async #append({ batch, listener }: Commit): Promise<void> {
    let version: Timestamp;
    try {
      this.#checkEncoded(batch);
      version = await this.#deps.queue.submit(batch, undefined, listener);
      this.#afterBatch(batch, version);
    } catch (error) {
      return listener.onFailed(error);
    }
    listener.onPublished(version);
  }

  #checkEncoded(batch: Uint8Array): void {
    this.#requireWritable();
    const { forest } = this.#deps.engine;
    checkBatch(batch, (tree, row) =>
      tree === CATALOG_TREE
        ? this.format >= FORMAT_25 && spaceDroppedBy(row) !== undefined
        : forest.has(tree),
    );
  }

  /**
   * Iterates over the entries of a range in key order. It reads the given snapshot, or else takes a
   * snapshot when iteration starts, and releases it when you finish or leave the loop. Do not
   * modify the byte arrays of the range's bounds until then.
   *
   * @throws {KvsError} The errors of `get`.
   *
   * @example
   * ```ts
   * for await (const { key, value } of store.scan({ gte: Buffer.from("a"), limit: 10 })) {
   *   console.log(key, value);
   * }
   * ```
   */
  async *scan(options: ScanOptions = {}): AsyncGenerator<Entry, void, undefined> {
    const copies = this.#copies;
    for await (const batch of this.#reads.scanBatches(withoutPrefix(options), true)) {
      for (let index = 0; index < batch.count; index++) {
        const key = batch.key(index).slice();
        const found = batch.value(index);
        const value = copies.copy(found, 0, found.length);
        yield { key, value, version: batch.version(index) };
      }
    }
  }

  /**
   * Iterates over a range like `scan`, but in batches of up to 512 entries, with no object per
   * entry. Each batch's memory belongs to the caller, unless `isLent` is set.
   */
  scanBatches(options: ScanOptions = {}): AsyncGenerator<EntryBatch, void, undefined> {
    return this.#reads.scanBatches(withoutPrefix(options), options.isLent);
  }

  /**
   * Synchronously returns up to `limit` entries from the start of a range. Use it when you expect
   * only a few.
   *
   * @returns `undefined` if the read would have to wait. Use `scan` in that case.
   */
  readFirst(range: KeyInterval, limit: number, options: ReadOptions = {}): Entry[] | undefined {
    return this.#reads.readFirst(range, limit, options);
  }

  /**
   * Internal to KVS. Starts reading the pages of the main tree's rows that the caller will read
   * next. Call it when a read has just returned a promise. It changes no result, and takes from
   * `keys` only what it needs, which is nothing unless that read waits for the disk.
   */
  readAhead(keys: Iterable<Uint8Array>): void {
    this.#reads.readAhead(keys);
  }

  /**
   * Estimates the current number of rows in a range, including every version and tombstone. The
   * count is exact up to 64 rows, and usually within 20% above that.
   *
   * It descends the tree at most nine times.
   */
  estimateRows(
    range: KeyInterval,
    options: Pick<ReadOptions, "tree"> = {},
  ): number | Promise<number> {
    return this.#reads.estimateRows(range, options);
  }

  /**
   * Internal to KVS.
   * Returns the exact number and size of the main tree's live rows whose keys begin with a 32-bit
   * big-endian prefix. It reads no page. See the option `countsRows`.
   *
   * @returns `undefined` if the caller has to scan instead: the store has not been counted yet, or
   *   the snapshot was opened in the past.
   */
  rowCount(prefix: number, snapshot?: Snapshot): RowCount | undefined {
    this.#requireOpen();
    snapshot?.requireOpen();
    return this.#deps.engine.mini.counts.at(prefix, snapshot?.timestamp ?? this.publishedTs);
  }

  /**
   * Returns the key of a random row in a range of the main tree, as the tree is now. The row may
   * not be visible to any snapshot.
   *
   * It descends the tree once.
   */
  drawKey(range: KeyInterval, random: Random): Promise<DrawnKey> {
    return this.#reads.drawKey(range, random);
  }

  /**
   * Opens a consistent snapshot of the store as it is now. The store retains the versions that the
   * snapshot sees, so close it when you are done.
   *
   * @example
   * ```ts
   * using snapshot = store.snapshot();
   * const value = await store.get(key, { snapshot });
   * ```
   */
  snapshot(): Snapshot {
    this.#requireOpen();
    return this.#reads.snapshots.open(this.#deps.publisher.publishedTs);
  }

  /** The total size of the batches applied since the store was opened, in bytes. */
  get writtenBytes(): number {
    return this.#deps.vacuum.notedBytes;
  }

  /**
   * Describes how far into the past `snapshotAt` can read. `undefined` if history is off: see
   * `historyMs`.
   */
  get history(): KeptHistory | undefined {
    return this.#deps.history.kept;
  }

  /** Internal to KVS. The options that give another store this history's window and limit. */
  get historyOptions(): Pick<StoreOptions, "historyMs" | "historyBytes"> {
    const { isOn, windowMs, maxBytes } = this.#deps.history;
    return isOn ? { historyMs: windowMs, historyBytes: maxBytes } : {};
  }

  /**
   * Opens a snapshot of the store as it was at a timestamp. The latest state can always be read,
   * however long ago it was written.
   *
   * @returns `undefined` if the timestamp is older than `history.oldestTs`, or if history is off.
   */
  snapshotAt(timestamp: Timestamp): Snapshot | undefined {
    this.#requireOpen();
    const { publishedTs, history } = this;
    if (history === undefined) return undefined;
    if (timestamp < history.oldestTs && timestamp !== publishedTs) return undefined;
    return this.#reads.snapshots.openAt(Math.min(timestamp, publishedTs));
  }

  /**
   * Returns the number of a named tree, which is a separate set of keys and values, and creates the
   * tree if necessary. Pass the number as `tree` to reads and writes.
   *
   * @param name 1 to 256 bytes.
   */
  openTree(name: string): Promise<number> {
    this.#requireOpen();
    if (!this.trees().has(name)) this.#requireWritable();
    return this.#deps.treeMaker.open(name);
  }

  /** Returns the number of each tree, by name. */
  trees(): ReadonlyMap<string, number> {
    return this.#deps.engine.forest.names();
  }

  /**
   * Waits until every batch submitted so far is durable and visible, or has failed. Use it if you
   * did not keep the batches' promises.
   *
   * @throws {KvsError} `TXN_POISONED`, `WAL_DISK_FULL` or `WAL_SYNC_FAILED` if some batches are not
   *   durable, and it is unknown whether they will be.
   */
  async sync(): Promise<void> {
    this.#requireOpen();
    const { queue, publisher, engine } = this.#deps;
    await queue.drain();
    if (publisher.pendingCount > 0) await engine.wal.sync();
    engine.guard.requireSound();
  }

  /**
   * Takes a checkpoint, which shortens recovery. It writes the changed pages and truncates the log,
   * while reads and writes continue.
   *
   * @param options `dropsSpares` also removes the log segments that are kept for reuse, so that the
   *   next open does not have to search them.
   */
  async checkpoint(options: { readonly dropsSpares?: boolean } = {}): Promise<void> {
    this.#requireOpen();
    const { compactor, checkpointer, isReadOnly } = this.#deps;
    if (isReadOnly) return;
    await (options.dropsSpares === true ? compactor.shortenFiles() : checkpointer.run());
  }

  /**
   * Fills an empty tree from entries in ascending key order. This is several times faster than
   * batches, and leaves the pages nearly full.
   *
   * A load is one atomic batch. All of the store's writers wait until it is done, so a slow source
   * delays them. Readers do not wait, and see none of the entries before the end. Transactions
   * treat a load as a batch that writes every key of the tree.
   *
   * @throws {KvsError} `TXN_TREE_NOT_EMPTY`, `BTREE_NOT_SORTED`; the errors of `batch`. A failed
   *   load changes nothing.
   */
  async load(
    entries: Iterable<MapEntry> | AsyncIterable<MapEntry>,
    tree: number = MAIN_TREE,
  ): Promise<LoadResult> {
    this.#requireWritable();
    return this.#deps.treeLoader.load(this.#deps.engine.forest.treeOfUsers(tree), entries);
  }

  /**
   * Shrinks the store as far as possible while it keeps running. It removes versions that no reader
   * needs, packs the leaf pages, moves pages to the start of the page file, and then truncates that
   * file and the log. A store also does this slowly in the background when much of its space is
   * unused. From format 24 on, it also converts the long values that earlier formats have padded to
   * whole pages.
   *
   * It reads every leaf and rewrites those that are half empty, in steps of a few milliseconds.
   *
   * @throws {KvsError} The errors of `checkpoint`; page read errors. The work done before the error
   *   is kept.
   */
  async compact(): Promise<CompactionReport> {
    this.#requireWritable();
    return this.#deps.compactor.run();
  }

  /**
   * Verifies every page: its checksum, key order, bounds and links, and that it is either free or
   * used exactly once. It also verifies the row counts. It blocks writers, but not readers.
   *
   * @returns The problems found, or an empty array.
   */
  async check(): Promise<readonly StoreFinding[]> {
    this.#requireOpen();
    const { engine, queue, rowCounter, publisher } = this.#deps;
    return queue.exclusive(async () => {
      const findings = await checkStore(engine.pager, engine.forest);
      return findings.length > 0 ? findings : rowCounter.check(publisher.appliedTs);
    });
  }

  /**
   * Reads up to `countMax` pages from the page file, bypassing the cache, and reports the damaged
   * ones. Start at page 0, and continue at the result's `next`. Writers are blocked only while a
   * page that failed is read again.
   *
   * @throws {KvsError} `TXN_CLOSED`, `TXN_POISONED`; disk errors other than `DISK_IO`, which is
   *   reported as damage.
   */
  async scrub(fromPage: number, countMax: number): Promise<WalkedPages> {
    this.#requireOpen();
    const { environment, engine, queue } = this.#deps;
    const whileUnchanged = (body: () => Promise<void>): Promise<void> =>
      queue.exclusive(() => {
        engine.guard.requireSound();
        engine.mini.startAttempt(); // pages that a failed attempt has picked were never written
        return body();
      });
    const pause = (): Promise<void> | undefined => {
      this.#requireOpen();
      return TurnBudget.of(environment.clock).wait();
    };
    try {
      return await engine.pager.scrub(toPageId(fromPage), countMax, { whileUnchanged, pause });
    } catch (error) {
      if (isKvsError(error)) this.#requireOpen();
      throw error;
    }
  }

  /**
   * Starts copying the store while it keeps running. The copy holds the data as of this call or
   * slightly later. See {@link HotCopy}. The store retains its log until the copy is read to its
   * end or abandoned, or until the store is closed.
   */
  hotCopy(options: HotCopyOptions = {}): HotCopy {
    this.#requireOpen();
    const { environment, path, engine, checkpointer, rewriter } = this.#deps;
    const { pager, wal, guard, holds, keys } = engine;
    const { pages: pagesPath } = storePaths(path);
    const requireOpen = (): void => this.#requireOpen();
    const copied = { environment, pagesPath, pager, wal, guard, holds, keys };
    return new HotCopy({ ...copied, checkpointer, rewriter, requireOpen }, options);
  }

  /**
   * Writes a copy of the running store to a file, durably. The file appears at its path only once
   * it is complete. `restoreCopy` turns the copy into a store.
   *
   * @returns The size of the file in bytes.
   * @throws {KvsError} `DISK_EXISTS`; the errors of `hotCopy`.
   *
   * @example
   * ```ts
   * await store.copyTo("./backup.kvs");
   * ```
   */
  async copyTo(path: string, options: HotCopyOptions = {}): Promise<number> {
    return writeCopy(this.#outside, this.hotCopy(options), path);
  }

  /**
   * Creates a temporary file for data that does not fit in memory. The file is encrypted if the
   * store is. Close it when you are done; otherwise it is removed when the process ends.
   *
   * @throws {KvsError} `TXN_CLOSED`; disk errors.
   */
  async temporaryFile(): Promise<TemporaryFile> {
    this.#requireOpen();
    const { path, engine, isReadOnly } = this.#deps;
    const isSealed = engine.keys !== undefined;
    if (!isReadOnly) return TemporaryFile.create(this.#outside, path, isSealed);
    if (this.#temporaryPath === undefined) throw readOnlyStore(path);
    return TemporaryFile.createAmongOthers(this.#outside, this.#temporaryPath, isSealed);
  }

  /**
   * Returns the metadata of the store's data keys, oldest first. The array is empty if the store is
   * not encrypted.
   */
  keys(): readonly KeyInfo[] {
    return this.#deps.engine.keys?.keys() ?? [];
  }

  /**
   * Re-encrypts all data with a new key while the store keeps running, and destroys the old keys
   * once no page or log record needs them. Earlier copies still contain the keys that they need. A
   * crash loses nothing, and the next open resumes the rotation.
   *
   * It writes every page twice: to the log, and to the page file.
   *
   * @throws {KvsError} `TXN_NOT_ENCRYPTED`, `TXN_TOO_MANY_KEYS`, `KEY_UNAVAILABLE`; the errors of
   *   `checkpoint`.
   */
  async rotateKeys(): Promise<RotatedKeys> {
    this.#requireWritable();
    const { rotation } = this.#deps;
    if (rotation === undefined) throw notEncrypted();
    return rotation.rotate();
  }

  /**
   * Wraps the store's data keys with the provider's newest master key. Call it when the master key
   * changes. The data is not re-encrypted, and earlier copies still need the old master key.
   *
   * @returns The number of keys that were wrapped.
   * @throws {KvsError} `TXN_NOT_ENCRYPTED`; `KEY_UNAVAILABLE`, `KEY_UNKNOWN_MASTER`, `KEY_REFUSED`.
   */
  async rewrapKeys(): Promise<number> {
    this.#requireWritable();
    const { keys } = this.#deps.engine;
    if (keys === undefined) throw notEncrypted();
    return keys.rewrap();
  }

  /** Returns the store's sizes and counters. */
  stats(): StoreStats {
    const { publisher, checkpointer, reads, engine, historyLimit } = this.#deps;
    const { pager, wal, forest } = engine;
    const { history } = this;
    return {
      ...(history && { history: { ...history, ...historyLimit.size } }),
      publishedTs: publisher.publishedTs,
      pendingBatches: publisher.pendingCount,
      openSnapshots: reads.snapshots.openCount,
      oldestSnapshot: reads.snapshots.oldest,
      memoryBytes: (pager.frameCount - pager.stats().freeFrames) * PAGE_BYTES,
      pageCount: pager.pageCount,
      freePages: pager.space.freePages,
      dataBytes: (pager.pageCount - pager.space.freePages) * PAGE_BYTES,
      fileBytes: pager.pageCount * PAGE_BYTES + wal.stats().fileBytes,
      treeCount: forest.names().size,
      checkpointCount: checkpointer.count,
      logBytes: checkpointer.logBytes,
      wal: wal.stats(),
      pager: pager.stats(),
    };
  }

  /**
   * Waits for the pending batches, takes a last checkpoint and closes the files. A second call
   * waits for the first.
   *
   * @throws {KvsError} If the last checkpoint fails. The store is closed even then, and the next
   *   open recovers it.
   */
  close(): Promise<void> {
    this.#closing ??= endStore(this.#deps);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #afterBatch(batch: Uint8Array, version: Timestamp): void {
    this.#deps.vacuum.note(batch, version);
    this.#deps.schedule.noteLog();
  }

  #requireOpen(): void {
    if (this.#closing !== undefined) throw closedError();
  }

  #requireWritable(): void {
    this.#requireOpen();
    if (this.#deps.isReadOnly) throw readOnlyStore(this.#deps.path);
  }
}

/** A store's sizes and counters. The counters start at 0 when the store is opened. */
export interface StoreStats {
  readonly publishedTs: Timestamp;
  /** The number of batches that are applied but not yet durable. */
  readonly pendingBatches: number;
  readonly openSnapshots: number;
  /** The timestamp of the oldest open snapshot, if there is one. */
  readonly oldestSnapshot: Timestamp | undefined;
  /** The memory that the page cache currently uses, in bytes. */
  readonly memoryBytes: number;
  /** The number of pages in the page file. `freePages` counts the unused ones. */
  readonly pageCount: number;
  readonly freePages: number;
  /**
   * The size of the pages in use, in bytes. `fileBytes` is the total size of the page file and the
   * log.
   */
  readonly dataBytes: number;
  readonly fileBytes: number;
  readonly treeCount: number;
  readonly checkpointCount: number;
  /** The bytes logged since the latest checkpoint began, which recovery would have to read. */
  readonly logBytes: number;
  /**
   * How far back the store's history reaches, and its size. Absent if history is off: see
   * `historyMs`.
   */
  readonly history?: (KeptHistory & HistorySize) | undefined;
  readonly wal: ReturnType<Wal["stats"]>;
  readonly pager: ReturnType<Pager["stats"]>;
}
