import { ByteSlabs, ByteWriter } from "@kvs/codec";
import { type DrawnKey, type MapEntry } from "@kvs/btree";
import { CopyOnWriteDisk, type Environment, type Random, TurnBudget, isKvsError } from "@kvs/env";
import { requireArray } from "@kvs/env/internal";
import { PAGE_BYTES, type Pager, type WalkedPages, toPageId } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { storePaths } from "./store-files.ts";
import {
  BatchMemory,
  MAIN_TREE,
  type Mutation,
  checkBatch,
  requireMutation,
} from "./commit/batch-format.ts";
import { type StoreFinding, checkStore } from "./maintenance/check.ts";
import { type Commit, type LocalCommitLog } from "./commit/commit-log.ts";
import { type CommitStream } from "./commit/commit-stream.ts";
import { type CompactionReport } from "./maintenance/compactor.ts";
import type { BatchWriter, CommitPipe } from "./deprecated.ts";
import { type Entry, type EntryBatch } from "./entry-batch.ts";
import { CATALOG_TREE } from "./forest.ts";
import { type KeptHistory } from "./history.ts";
import { type HistorySize } from "./maintenance/history-limit.ts";
import { HotCopy, type HotCopyOptions, writeCopy } from "./copies/hot-copy.ts";
import { type RotatedKeys } from "./keys/key-ring-rotation.ts";
import { type KeyInfo } from "./keys/key-ring.ts";
import { openEngine, requireStore } from "./open-store.ts";
import { type BatchListener } from "./commit/publisher.ts";
import { type RecoveryReport } from "./recovery/recovery.ts";
import { type ReplicatedWrites } from "./commit/replicated-writes.ts";
import { type ReadOptions, type ScanOptions, type VersionedValue } from "./store-reads.ts";
import { type KeyInterval } from "./short-scan.ts";
import { type Snapshot } from "./snapshots.ts";
import { type StoreOptions, resolveStoreOptions } from "./store-options.ts";
import { type StoreDependencies, assembleStore, beginStore, endStore } from "./store-lifecycle.ts";
import { TemporaryFile } from "./temporary-file.ts";
import { type Timestamp } from "./timestamp.ts";
import { type LoadResult } from "./tree-loader.ts";
import { closedError, notEncrypted, readOnlyStore } from "./txn-error.ts";

/**
 * A crash-safe, versioned store of byte keys: ordered trees over one page file, one log.
 *
 * 1. A batch is all or nothing, and durable when its promise resolves. Batches take effect in the
 *    order of the calls.
 * 2. A reader sees the batches that were published when it began, whole, and no others. It never
 *    waits for writers, nor they for it. Once a batch is answered, all later reads see it.
 * 3. A crash at any moment, recovery included, loses no answered batch and leaves none half done.
 * 4. A batch that meets an error half way, a damaged page or a full disk, is taken back at once, and
 *    the store goes on. What leaves memory in doubt, or a sync that failed, ends all writing
 *    (`TXN_POISONED`): close the store and open it again.
 * 5. With `readOnly`, it lies on a disk that keeps in memory what recovery and copies write. Every
 *    call that would change data fails with `TXN_READ_ONLY`.
 *
 * Keys have at most 1,056 bytes, values 16 MiB, batches 64 MiB. How it works: ARCHITECTURE.md;
 * formats: docs/formats.
 */
export class Store implements CommitPipe, AsyncDisposable {
  /** The store's own log, as `Transactions` take it. */
  readonly commitLog: LocalCommitLog = {
    appliesBeforeSync: true,
    append: (commit) => void this.#append(commit),
    sync: () => this.sync(),
    requireNew: () => undefined, // only the clients of a server number their writes
    nowMs: () => this.nowMs(),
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
   * Opens a store, or makes an empty one; recovers it if it was not closed.
   *
   * @throws {KvsError} `DISK_LOCKED` if another process has it; `PAGER_UNKNOWN_VERSION`,
   *   `WAL_UNSUPPORTED` if a newer program wrote it; `PAGER_NO_HEADER`, `PAGER_CORRUPT_PAGE`,
   *   `WAL_DAMAGED`, `TXN_DAMAGED_LOG`, `TXN_DAMAGED_STORE`: restore it from a copy; errors of the
   *   disk; with `readOnly`, `TXN_NO_STORE`.
   *
   * Cost: reads the log since the latest checkpoint.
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
    await beginStore(store.#deps);
    return store;
  }

  /**
   * Recovers a store and closes it: afterwards it opens at once. For after a crash, before a copy is
   * taken or a server started.
   *
   * @throws {KvsError} `TXN_NO_STORE`; `DISK_LOCKED`; as `open`.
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

  /** @deprecated Use `commitLog.appliesBeforeSync`. */
  get tellsPlaces(): boolean {
    return true;
  }

  /** Whether a failure ended all writing; reopening the store recovers it. */
  get isPoisoned(): boolean {
    return this.#deps.engine.guard.isPoisoned;
  }

  get isReadOnly(): boolean {
    return this.#deps.isReadOnly;
  }

  /** The newest format that the store's data may have; see `Feature` of `@kvs/codec`. */
  get format(): number {
    return this.#deps.checkpointer.format;
  }

  /**
   * Internal to KVS. Whether format 24 would help now: since the store was opened, a batch has put a value that it
   * would store in less space, and no hot copy is under way, which raising the format would end.
   */
  get wantsSharedPages(): boolean {
    const { application, engine } = this.#deps;
    return application.hasPaddedValue && !engine.holds.isHeld;
  }

  /**
   * Allows data of a newer format: programs that do not know it will not open the store any more.
   *
   * @returns When that is durable: only then may such data be written.
   * @throws {KvsError} as `checkpoint`.
   */
  async raiseFormat(format: number): Promise<void> {
    this.#requireOpen();
    if (format > this.format) this.#requireWritable();
    await this.#deps.checkpointer.raiseFormat(format);
  }

  /** The newest batch that readers see. */
  get publishedTs(): Timestamp {
    return this.#deps.publisher.publishedTs;
  }

  /** Calls `listener` whenever `publishedTs` grows, until the returned function is called. It must not use the store. */
  onPublished(listener: () => void): () => void {
    const { listeners } = this.#deps.publisher;
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  /** Calls `listener` with each batch that is published, in order, until the returned function is called. */
  onBatch(listener: BatchListener): () => void {
    const { batchListeners } = this.#deps.publisher;
    batchListeners.add(listener);
    return () => void batchListeners.delete(listener);
  }

  /**
   * Milliseconds since 1970 by which values expire: the wall clock's, but it goes on where that goes back.
   * Of a replicated store: the time of its log.
   */
  nowMs(): number {
    return this.#deps.time.nowMs();
  }

  /** The commits of a store that was opened with the option `commitStream`. */
  get commitStream(): CommitStream | undefined {
    return this.#deps.stream;
  }

  /** Internal to KVS. The way in for batches of the log that a store with `isReplicated` follows. */
  get replicated(): ReplicatedWrites {
    return this.#deps.replicated;
  }

  /**
   * Reads the value of a key.
   *
   * @returns Bytes of the caller's own, `undefined` if the key is absent.
   * @throws {KvsError} `TXN_CLOSED`, `TXN_SNAPSHOT_CLOSED`, `TXN_UNKNOWN_TREE`;
   *   `PAGER_CORRUPT_PAGE`, `BTREE_DAMAGED_VALUE`: this key's place is damaged, others may not be.
   */
  async get(key: Uint8Array, options: ReadOptions = {}): Promise<Uint8Array | undefined> {
    return (await this.getEntry(key, options))?.value;
  }

  /** As `get`, with the timestamp of the batch that wrote the value. */
  async getEntry(key: Uint8Array, options: ReadOptions = {}): Promise<VersionedValue | undefined> {
    return this.read(key, options);
  }

  /** As `getEntry`, but answers without a promise if no page has to be loaded. */
  read(
    key: Uint8Array,
    options: ReadOptions = {},
  ): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.#reads.read(key, options);
  }

  /** As `get`, but reads what is not in memory while the event loop stands still. */
  getSync(key: Uint8Array, options: ReadOptions = {}): Uint8Array | undefined {
    return this.#reads.getSync(key, options);
  }

  /**
   * As `getSync`, but the bytes are those in the page cache: read them at once, do not change them, and
   * take a copy of what you keep. They mean nothing after the next call of any method of this store, or
   * the end of this turn. For values within their page (up to some 1,300 bytes) nothing is copied.
   */
  getView(key: Uint8Array, options: ReadOptions = {}): Uint8Array | undefined {
    return this.#reads.getView(key, options);
  }

  /**
   * Applies mutations, all or nothing. Of several mutations of one key the last one counts.
   *
   * On a store from `openStore`, the batch waits for the locks of transactions, and can fail with `TXN_LOCK_TIMEOUT`.
   * A store from `Store.open` knows no transactions: once you add `Transactions`, write only through them.
   *
   * @returns When they are durable: the timestamp under which they are visible from now on.
   * @throws {KvsError} `TXN_KEY_TOO_LARGE`, `TXN_VALUE_TOO_LARGE`, `TXN_BATCH_TOO_LARGE`,
   *   `TXN_UNKNOWN_TREE`, `TXN_CLOSED`; `TXN_OVERLOADED`, `DISK_FULL`, `WAL_DISK_FULL` (retryable);
   *   `TXN_POISONED`, with outcome "unknown" if the batch was under way.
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
   * As `batch`, with mutations that are encoded already. The other parameters are those of the deprecated `CommitPipe`.
   *
   * @throws {KvsError} as `batch`; `TXN_DAMAGED_BATCH` if the bytes are none.
   */
  async propose(
    batch: Uint8Array,
    _origin?: object,
    writer?: BatchWriter,
  ): Promise<{ readonly version: Timestamp }> {
    this.#checkEncoded(batch);
    const listener = writer && { onApplied: () => writer.onPlaced() };
    const version = await this.#deps.queue.submit(batch, undefined, listener);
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
    checkBatch(batch, (tree) => forest.has(tree) && tree !== CATALOG_TREE);
  }

  /**
   * Walks over the keys of a range, in order, as of one moment: when the first entry is asked for,
   * or the snapshot's. Leave the loop, or come to its end, to let the view go. The bounds must stay
   * unchanged until then.
   *
   * @throws {KvsError} as `get`.
   */
  async *scan(options: ScanOptions = {}): AsyncGenerator<Entry, void, undefined> {
    const copies = this.#copies;
    for await (const batch of this.#reads.scanBatches(options, true)) {
      for (let index = 0; index < batch.count; index++) {
        const key = batch.key(index).slice();
        const found = batch.value(index);
        const value = copies.copy(found, 0, found.length);
        yield { key, value, version: batch.version(index) };
      }
    }
  }

  /** As `scan`, up to 512 entries at once, none of them an object. A batch's memory is the caller's, unless `isLent`. */
  scanBatches(options: ScanOptions = {}): AsyncGenerator<EntryBatch, void, undefined> {
    return this.#reads.scanBatches(options, options.isLent);
  }

  /**
   * The first `limit` entries of a range, or all that it has, at once: for a caller that expects few.
   *
   * @returns `undefined` where that would take waiting; scan the range then.
   */
  readFirst(range: KeyInterval, limit: number, options: ReadOptions = {}): Entry[] | undefined {
    return this.#reads.readFirst(range, limit, options);
  }

  /**
   * About how many rows a range has now, each version and tombstone included: exact up to 64, else mostly within a fifth.
   *
   * Cost: at most nine descents.
   */
  estimateRows(
    range: KeyInterval,
    options: Pick<ReadOptions, "tree"> = {},
  ): number | Promise<number> {
    return this.#reads.estimateRows(range, options);
  }

  /**
   * The key of a random row of a range of the main tree as it is now. No snapshot need see that row.
   *
   * Cost: one descent.
   */
  drawKey(range: KeyInterval, random: Random): Promise<DrawnKey> {
    return this.#reads.drawKey(range, random);
  }

  /** Opens a view of the store as it is now. Versions that it sees are kept until it is closed. */
  snapshot(): Snapshot {
    this.#requireOpen();
    return this.#reads.snapshots.open(this.#deps.publisher.publishedTs);
  }

  /** The length of all batches that were applied since the store was opened. */
  get writtenBytes(): number {
    return this.#deps.vacuum.notedBytes;
  }

  /** The past that `snapshotAt` can read; `undefined` without `historyMs`. */
  get history(): KeptHistory | undefined {
    return this.#deps.history.kept;
  }

  /**
   * Opens a view of the batches up to a timestamp, as `snapshot` does for all. The newest batch can be read however old it is.
   *
   * @returns `undefined` if the timestamp is older than `history` says, or there is none.
   */
  snapshotAt(timestamp: Timestamp): Snapshot | undefined {
    this.#requireOpen();
    const { publishedTs, history } = this;
    if (history === undefined) return undefined;
    if (timestamp < history.oldestTs && timestamp !== publishedTs) return undefined;
    return this.#reads.snapshots.openPast(Math.min(timestamp, publishedTs));
  }

  /** The number of the tree with this name, 1 to 256 bytes; makes it if there is none. */
  openTree(name: string): Promise<number> {
    this.#requireOpen();
    if (!this.trees().has(name)) this.#requireWritable();
    return this.#deps.treeMaker.open(name);
  }

  /** Names and numbers of the trees. */
  trees(): ReadonlyMap<string, number> {
    return this.#deps.engine.forest.names();
  }

  /**
   * Waits until every batch that was called for before is durable and visible, or has failed: for callers that
   * did not keep the promises.
   *
   * @throws {KvsError} `TXN_POISONED`, `WAL_DISK_FULL`, `WAL_SYNC_FAILED`: some are not durable, and
   *   nobody knows whether they will be.
   */
  async sync(): Promise<void> {
    this.#requireOpen();
    const { queue, publisher, engine } = this.#deps;
    await queue.drain();
    if (publisher.pendingCount > 0) await engine.wal.sync();
    engine.guard.requireSound();
  }

  /**
   * Makes recovery short: writes what changed to its place, and cuts the log. Readers and writers go
   * on meanwhile.
   *
   * @param options `dropsSpares`: also removes the log's segments that are kept for reuse, which an open searches.
   */
  async checkpoint(options: { readonly dropsSpares?: boolean } = {}): Promise<void> {
    this.#requireOpen();
    const { compactor, checkpointer, isReadOnly } = this.#deps;
    if (isReadOnly) return;
    await (options.dropsSpares === true ? compactor.shortenFiles() : checkpointer.run());
  }

  /**
   * Fills an empty tree from entries in ascending order of their keys: several times faster than
   * batches, and pages are nearly full. One batch: all or nothing. Writers of the whole store wait until
   * it is done, so a source that is slow holds them up; readers do not wait, and see nothing of it
   * before. It treats transactions as `batch` does, as if it wrote every key of the tree.
   *
   * @throws {KvsError} `TXN_TREE_NOT_EMPTY`, `BTREE_NOT_SORTED`; as `batch`. Nothing changed.
   */
  async load(
    entries: Iterable<MapEntry> | AsyncIterable<MapEntry>,
    tree: number = MAIN_TREE,
  ): Promise<LoadResult> {
    this.#requireWritable();
    return this.#deps.treeLoader.load(this.#deps.engine.forest.treeOfUsers(tree), entries);
  }

  /**
   * Makes the store as small as it can be while it goes on: what no reader needs is removed, leaves are
   * filled, pages move to the start of the file, and its end goes back to the file system, with the log.
   * A store also does this by itself, slowly, when much of its files is unused. After `raiseFormat(24)` it
   * also converts the long values that were written before.
   *
   * @throws {KvsError} as `checkpoint`; errors of reading pages. What was done until then stays.
   *
   * Cost: reads every leaf, and writes those that were half empty; in turns of a few milliseconds.
   */
  async compact(): Promise<CompactionReport> {
    this.#requireWritable();
    return this.#deps.compactor.run();
  }

  /**
   * Looks at every page: checksums, order, bounds, links, and that each page is in use exactly once
   * or free. Holds up writers, not readers.
   *
   * @returns What is wrong; empty if nothing is.
   */
  async check(): Promise<readonly StoreFinding[]> {
    this.#requireOpen();
    const { pager, forest } = this.#deps.engine;
    return this.#deps.queue.exclusive(() => checkStore(pager, forest));
  }

  /**
   * Reads up to `countMax` pages of the page file, past the cache, and names the damaged ones. Begin at page 0, and go on at
   * `next`. Writers wait only while a page that has failed is read again.
   *
   * @throws {KvsError} `TXN_CLOSED`, `TXN_POISONED`; errors of the disk, except `DISK_IO`, which counts as damage.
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
   * A copy of the store as it is now, or a little later, while it goes on: see {@link HotCopy}. The
   * log is kept until the copy was read to its end, or given up, or the store is closed.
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
   * Writes a copy of the store into a file, durably. The file has its name when it is whole.
   *
   * @returns Its length in bytes.
   * @throws {KvsError} `DISK_EXISTS`; as `hotCopy`.
   */
  async copyTo(path: string, options: HotCopyOptions = {}): Promise<number> {
    return writeCopy(this.#outside, this.hotCopy(options), path);
  }

  /**
   * A file for what has no room in memory for a while, sealed if the store is. Close it; it goes with the
   * process in any case.
   *
   * @throws {KvsError} `TXN_CLOSED`; errors of the disk.
   */
  async temporaryFile(): Promise<TemporaryFile> {
    this.#requireOpen();
    const { path, engine, isReadOnly } = this.#deps;
    const isSealed = engine.keys !== undefined;
    if (!isReadOnly) return TemporaryFile.create(this.#outside, path, isSealed);
    if (this.#temporaryPath === undefined) throw readOnlyStore(path);
    return TemporaryFile.createAmongOthers(this.#outside, this.#temporaryPath, isSealed);
  }

  /** The store's data keys, oldest first; empty if it is plain. */
  keys(): readonly KeyInfo[] {
    return this.#deps.engine.keys?.keys() ?? [];
  }

  /**
   * Seals everything with a fresh key, while the store goes on, and destroys the keys before once
   * neither page nor log needs them. Copies made before still need theirs, and hold them. A crash in
   * between loses nothing; the next open goes on.
   *
   * @throws {KvsError} `TXN_NOT_ENCRYPTED`, `TXN_TOO_MANY_KEYS`, `KEY_UNAVAILABLE`; as `checkpoint`.
   *
   * Cost: writes every page twice, once into the log.
   */
  async rotateKeys(): Promise<RotatedKeys> {
    this.#requireWritable();
    const { rotation } = this.#deps;
    if (rotation === undefined) throw notEncrypted();
    return rotation.rotate();
  }

  /**
   * Wraps the store's keys with the provider's newest master key. The data stay as they are: this is
   * what to do when the master key changes. Old copies still need the old master key.
   *
   * @returns How many keys were wrapped.
   * @throws {KvsError} `TXN_NOT_ENCRYPTED`; `KEY_UNAVAILABLE`, `KEY_UNKNOWN_MASTER`, `KEY_REFUSED`.
   */
  async rewrapKeys(): Promise<number> {
    this.#requireWritable();
    const { keys } = this.#deps.engine;
    if (keys === undefined) throw notEncrypted();
    return keys.rewrap();
  }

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
   * Waits for the batches that were called for, makes a last checkpoint and closes the files. A
   * second call waits for the first.
   *
   * @throws {KvsError} if the last checkpoint failed; the store is closed all the same, and the next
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

/** What a store is doing. Counters begin when it is opened. */
export interface StoreStats {
  readonly publishedTs: Timestamp;
  /** Batches applied and not yet durable. */
  readonly pendingBatches: number;
  readonly openSnapshots: number;
  /** The oldest timestamp that a snapshot keeps, if any. */
  readonly oldestSnapshot: Timestamp | undefined;
  /** Bytes of the page cache in use. */
  readonly memoryBytes: number;
  /** Pages of the page file, and those of them that nobody uses. */
  readonly pageCount: number;
  readonly freePages: number;
  /** Bytes of the pages in use; and the length of the page file and the log together. */
  readonly dataBytes: number;
  readonly fileBytes: number;
  readonly treeCount: number;
  readonly checkpointCount: number;
  /** Bytes of log since the latest checkpoint began: what recovery would read. */
  readonly logBytes: number;
  /** Absent without `historyMs`. */
  readonly history?: (KeptHistory & HistorySize) | undefined;
  readonly wal: ReturnType<Wal["stats"]>;
  readonly pager: ReturnType<Pager["stats"]>;
}
