import {
  Descent,
  type DrawnKey,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  MovableValue,
  NEWEST_VERSION,
  OverflowReader,
  type OverflowValue,
  type PageReader,
  Probe,
  RowFinder,
  type TreeState,
  UpcomingPages,
  type ValuePacking,
  cellValueAt,
  cellValueLength,
  entryInfo,
  leafVersion,
  readOverflow,
  valueMovesOf,
} from "@kvs/btree/internal";
import { ByteSlabs } from "@kvs/codec";
import {
  type Random,
  type Shortcut,
  type TurnBudget,
  isKvsError,
  requireBytes,
} from "@kvs/env/internal";
import { type PageId, PageMiss, type Pager } from "@kvs/pager/internal";
import { KEY_BYTES_MAX, MAIN_TREE, checkKeySize } from "../base/batch-format.ts";
import { type Forest } from "./forest.ts";
import { type History } from "./history.ts";
import { type Publisher } from "../log/publisher.ts";
import { type Entry, type EntryBatch, GathererPool } from "./entry-batch.ts";
import { type KeySpan, Scan, type ScanRange, type ValueTest, loadingPages } from "./scan.ts";
import { type KeyInterval, ShortScan } from "./short-scan.ts";
import { type Snapshot, SnapshotRegistry } from "./snapshots.ts";
import { TIMESTAMP_MAX, type Timestamp } from "../base/timestamp.ts";
import { closedError } from "../base/txn-error.ts";
import { LONG_BYTES, type ReadMemory, type ReaderMemory } from "./value-memory.ts";

/** Selects the tree to read, and the point in time at which to read it. */
export interface ReadOptions {
  /** The number of the tree, from `openTree`. Default: `MAIN_TREE`. */
  readonly tree?: number;
  /** Reads the store as this snapshot sees it. Default: the latest committed state. */
  readonly snapshot?: Snapshot;
  /**
   * Reads the newest applied batch, even if it is not durable yet. This applies only to single-row
   * reads. It is meant for a write that holds the row's lock, and that does not respond to its
   * caller until the data it has read is durable.
   */
  readonly isNewest?: boolean;
  /**
   * Whether the reader holds locks that others may be waiting for. If so, reading a long value does
   * not wait for memory. `isNewest` has the same effect.
   */
  readonly holdsLocks?: boolean;
  /**
   * Returns the memory budget to wait on when a single-row read finds a long value. If it returns
   * `undefined`, the store's own limits apply.
   */
  readonly memoryFor?: (key: Uint8Array, valueBytes: number) => ReaderMemory | undefined;
  /**
   * Internal to KVS. `read` may call it with the value before copying that, and then returns
   * `undefined` if the value is rejected.
   */
  readonly keepsValue?: ValueTest | undefined;
}

export interface ScanOptions extends ScanRange, ReadOptions {
  /**
   * Lets `scanBatches` reuse a batch's memory, which saves a copy. The caller must be done with
   * each batch before it requests the next. Default: false.
   */
  readonly isLent?: boolean;
}

export interface StoreReadsDependencies {
  readonly pager: Pager;
  readonly forest: Forest;
  readonly publisher: Publisher;
  readonly history: History;
  readonly shortRange: Shortcut;
  /** What restores compressed values. */
  readonly packing: ValuePacking;
  /** Where long values wait for memory; `undefined`: they do not. */
  readonly memory: ReadMemory | undefined;
  readonly budget: TurnBudget;
  /** @throws {KvsError} `TXN_CLOSED`. */
  readonly requireOpen: () => void;
}

/** The reading half of a store: single rows and ranges, as of the newest batch or a snapshot. */
export class StoreReads {
  readonly #pager: Pager;
  readonly #forest: Forest;
  readonly #publisher: Publisher;
  readonly #history: History;
  readonly #packing: ValuePacking;
  readonly #requireOpen: () => void;
  readonly #reader: RowReader;
  readonly #short: ShortScan;
  readonly #shortRange: Shortcut;
  readonly #memory: ReadMemory | undefined;
  readonly #budget: TurnBudget;
  readonly #gatherers = new GathererPool();
  #onWaste: ((tree: number, span: KeySpan) => void) | undefined;
  readonly snapshots: SnapshotRegistry = new SnapshotRegistry();

  constructor(deps: StoreReadsDependencies) {
    this.#pager = deps.pager;
    this.#forest = deps.forest;
    this.#publisher = deps.publisher;
    this.#history = deps.history;
    this.#shortRange = deps.shortRange;
    this.#requireOpen = deps.requireOpen;
    this.#packing = deps.packing;
    this.#memory = deps.memory;
    this.#budget = deps.budget;
    this.#reader = new RowReader(deps.pager, deps.packing, deps.memory);
    this.#short = new ShortScan(deps.pager);
  }

  /** Has the listener told of each scan that passed mostly rows that gave no entry. */
  watchWaste(listener: (tree: number, span: KeySpan) => void): void {
    this.#onWaste = listener;
  }

  /** No reader, now or later, reads below it. */
  get horizon(): Timestamp {
    return Math.min(this.snapshots.oldest ?? Infinity, this.#history.floor);
  }

  /** Whether a reader, now or later, may read at a timestamp in [from, below). */
  isSeen(from: Timestamp, below: Timestamp): boolean {
    return below > this.#history.floor || this.snapshots.hasBetween(from, below);
  }

  /** See `Store.read`. */
  read(
    key: Uint8Array,
    options: ReadOptions,
  ): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    const tree = this.#treeToRead(key, options);
    if (this.#isDropped(tree, key, options)) return undefined;
    try {
      return this.#reader.readResident(tree, key, this.#timestampOf(options), options);
    } catch (error) {
      if (!(error instanceof PageMiss) && !(error instanceof MemoryMiss)) throw error;
    }
    return this.#readLater(tree, key, options);
  }

  /** See `Store.readAhead`. */
  readAhead(keys: Iterable<Uint8Array>): void {
    this.#pager.readAhead((pagesMax) => {
      const upcoming = new UpcomingPages(this.#pager, pagesMax);
      const { state } = this.#forest.tree(MAIN_TREE);
      const probe = new Probe();
      for (const key of keys) {
        if (upcoming.isFull) break;
        if (key.length > KEY_BYTES_MAX) continue;
        upcoming.addKey(state, probe.set(key, key.length, NEWEST_VERSION), "visible");
      }
      return upcoming.pages;
    });
  }

  /** See `Store.getSync`. */
  getSync(key: Uint8Array, options: ReadOptions): Uint8Array | undefined {
    const tree = this.#treeToRead(key, options);
    if (this.#isDropped(tree, key, options)) return undefined;
    const timestamp = this.#timestampOf(options);
    try {
      return this.#reader.valueResident(tree, key, timestamp, false);
    } catch (error) {
      if (!(error instanceof PageMiss)) throw error;
    }
    return this.#reader.readSync(tree, key, timestamp)?.value;
  }

  /** See `Store.getView`. */
  getView(key: Uint8Array, options: ReadOptions): Uint8Array | undefined {
    const tree = this.#treeToRead(key, options);
    if (this.#isDropped(tree, key, options)) return undefined;
    const timestamp = this.#timestampOf(options);
    try {
      return this.#reader.valueResident(tree, key, timestamp, true);
    } catch (error) {
      if (!(error instanceof PageMiss)) throw error;
    }
    return this.#reader.readSync(tree, key, timestamp)?.value;
  }

  /** See `Store.readFirst`. */
  readFirst(range: KeyInterval, limit: number, options: ReadOptions): Entry[] | undefined {
    const tree = this.#treeToRead(range.gte, options);
    const timestamp = this.#timestampOf(options);
    if (!this.#shortRange.isOn || this.#visibleParts(tree, range, timestamp)) return undefined;
    this.#shortRange.noteTaken();
    return this.#short.read(tree, range, limit, timestamp);
  }

  /** See `Store.estimateRows`. */
  estimateRows(range: KeyInterval, options: ReadOptions): number | Promise<number> {
    checkKeySize(range.lt.length);
    const rows = this.#short.estimate(this.#treeToRead(range.gte, options), range);
    return typeof rows === "number" ? rows : rows.catch(tellClosed);
  }

  /** See `Store.drawKey`. */
  drawKey(range: KeyInterval, random: Random): Promise<DrawnKey> {
    checkKeySize(range.lt.length);
    return this.#short.draw(this.#treeToRead(range.gte, {}), range, random).catch(tellClosed);
  }

  /**
   * See `Store.scanBatches`.
   *
   * @param isLent Whether the caller is done with a batch when it asks for the next, or ends the scan.
   */
  async *scanBatches(
    options: ScanOptions,
    isLent = false,
  ): AsyncGenerator<EntryBatch, void, undefined> {
    checkBounds(options);
    const tree = this.#treeToRead(NO_KEY, options);
    const snapshot = this.#hold(options);
    const gatherer = this.#gatherers.take();
    let scan: Scan | undefined;
    try {
      const source = {
        pager: this.#pager,
        tree,
        packing: this.#packing,
        gatherer,
        memory: memoryUnder(options, this.#memory),
        budget: this.#budget,
        isAwaited: options.holdsLocks === true || options.isNewest === true,
        requireOpen: this.#requireOpen,
      };
      let limit = options.limit ?? Infinity;
      for (const part of this.#visibleParts(tree, options, snapshot.timestamp) ?? [options]) {
        scan = new Scan(source, part === options ? part : { ...part, limit }, snapshot.timestamp);
        for (;;) {
          const batch = await scan.next(isLent).catch(tellClosed);
          if (batch.count === 0) break;
          limit -= batch.count;
          yield batch;
          this.#requireOpen();
        }
      }
    } finally {
      this.#gatherers.giveBack(gatherer);
      snapshot.close();
      const span = scan?.wastefulSpan();
      if (span !== undefined) this.#onWaste?.(tree.treeId, span);
    }
  }

  async #readLater(
    tree: TreeState,
    key: Uint8Array,
    options: ReadOptions,
  ): Promise<VersionedValue | undefined> {
    const snapshot = this.#hold(options);
    const { owner } = this.#budget;
    try {
      const timestamp = options.isNewest === true ? TIMESTAMP_MAX : snapshot.timestamp;
      return await this.#reader.read(tree, key, timestamp, options, owner).catch(tellClosed);
    } finally {
      snapshot.close();
    }
  }

  #treeToRead(key: Uint8Array, options: ReadOptions): TreeState {
    this.#requireOpen();
    options.snapshot?.requireOpen();
    requireBytes("key", key);
    checkKeySize(key.length);
    return this.#forest.treeOfUsers(options.tree ?? MAIN_TREE).state;
  }

  /** Rule 2 of dropped-spaces.ts, for one key. */
  #isDropped(tree: TreeState, key: Uint8Array, options: ReadOptions): boolean {
    const { dropped } = this.#forest;
    if (dropped.count === 0 || tree.treeId !== MAIN_TREE) return false;
    return dropped.timestampOf(key) <= this.#timestampOf(options);
  }

  /** The same rule for a range. Returns `undefined` if nothing in the range is hidden. */
  #visibleParts(tree: TreeState, range: ScanRange, timestamp: Timestamp): ScanRange[] | undefined {
    const { dropped } = this.#forest;
    if (dropped.count === 0 || tree.treeId !== MAIN_TREE) return undefined;
    return dropped.visibleParts(range, timestamp);
  }

  #timestampOf(options: ReadOptions): Timestamp {
    if (options.isNewest === true) return TIMESTAMP_MAX;
    return options.snapshot?.timestamp ?? this.#publisher.publishedTs;
  }

  /** A snapshot of this read's own, at the timestamp of the one given, if any. */
  #hold(options: ReadOptions): Snapshot {
    if (options.snapshot !== undefined) return options.snapshot.share();
    return this.snapshots.open(this.#publisher.publishedTs);
  }
}

/** A reader under locks does not wait for memory. */
function memoryUnder(
  options: ReadOptions,
  memory: ReadMemory | undefined,
): ReaderMemory | undefined {
  return options.isNewest === true || options.holdsLocks === true ? memory?.withoutWaiting : memory;
}

const NO_KEY = new Uint8Array(0);

/** A read that the end of the store cut short. */
function tellClosed(error: unknown): never {
  throw isKvsError(error, "PAGER_CLOSED") ? closedError() : error;
}

/** A value and the timestamp of the batch that wrote it. */
export interface VersionedValue {
  /** A copy of the value, which you may keep or change. */
  readonly value: Uint8Array;
  readonly version: Timestamp;
}

/** A descent has 4.5 KB outside of V8's heap, where garbage is collected late. */
const SPARE_DESCENTS_MAX = 64;

/**
 * Reads single rows as of a timestamp. The first try is synchronous over resident pages; what misses
 * goes on from where it stopped, page by page.
 *
 * The caller keeps a snapshot at the timestamp while it waits, so that the version does not go away.
 */
class RowReader {
  readonly #pager: Pager;
  readonly #finder: RowFinder;
  /** For the first try. Blocking reads do without it: they have the neighbours of a slow page read as well. */
  readonly #loadingPages: PageReader;
  readonly #loadingFinder: RowFinder;
  readonly #probe = new Probe();
  readonly #packing: ValuePacking;
  readonly #memory: ReadMemory | undefined;
  readonly #copies = new ByteSlabs();
  #scratch: Uint8Array | undefined = undefined;
  /** Of the blocking read before: it is kilobytes large, and there is one at a time. */
  #descent: Descent | undefined = undefined;
  /** Of reads that waited. */
  readonly #spareDescents: Descent[] = [];

  constructor(pager: Pager, packing: ValuePacking, memory?: ReadMemory) {
    this.#pager = pager;
    this.#packing = packing;
    this.#memory = memory;
    this.#finder = new RowFinder(pager);
    this.#loadingPages = loadingPages(pager);
    this.#loadingFinder = new RowFinder(this.#loadingPages);
  }

  /**
   * The row of `key` at `timestamp`, `undefined` if there is none, without waiting.
   *
   * @throws {PageMiss} if a page is not resident. {MemoryMiss} if a long value has to wait for memory.
   */
  // oxlint-disable-next-line eslint/max-params -- an object for them would be most of the garbage
  readResident(
    tree: TreeState,
    key: Uint8Array,
    timestamp: Timestamp,
    options: ReadOptions,
  ): VersionedValue | undefined {
    this.#probe.set(key, key.length, timestamp);
    if (!this.#loadingFinder.find(tree, this.#probe)) return undefined;
    const { keepsValue } = options;
    const found = this.#found(this.#loadingFinder, this.#loadingPages, keepsValue);
    if (!(found instanceof LongValue)) return found;
    if (keepsValue !== undefined && found.length <= LONG_BYTES)
      return this.#test(found, keepsValue);
    const memory = this.#memoryFor(key, found, options);
    if (memory === undefined) return found.read();
    const release = memory.tryTake(found.length);
    if (release === undefined) throw new MemoryMiss();
    try {
      return found.read();
    } finally {
      release();
    }
  }

  /** Puts a long value together in memory that is reused, and copies it if it is kept. */
  #test({ overflow, version }: LongValue, keeps: ValueTest): VersionedValue | undefined {
    const room = (this.#scratch ??= new Uint8Array(LONG_BYTES)).subarray(0, overflow.length);
    const value = new OverflowReader(this.#loadingPages, overflow, this.#packing, room).read();
    return keeps(value, 0, value.length) ? { value: value.slice(), version } : undefined;
  }

  #memoryFor(key: Uint8Array, found: LongValue, options: ReadOptions): ReaderMemory | undefined {
    if (found.length <= LONG_BYTES) return undefined;
    return options.memoryFor?.(key, found.length) ?? memoryUnder(options, this.#memory);
  }

  /**
   * The value alone, without waiting: the reader's own, or with `isView` the bytes where they lie in
   * their page, gone with the next call that reads or writes. A long value is put together, and so is a
   * copy.
   *
   * @throws {PageMiss} if a page is not resident.
   */
  // oxlint-disable-next-line eslint/max-params -- an object for them would be most of the garbage
  valueResident(
    tree: TreeState,
    key: Uint8Array,
    timestamp: Timestamp,
    isView: boolean,
  ): Uint8Array | undefined {
    this.#probe.set(key, key.length, timestamp);
    if (!this.#finder.find(tree, this.#probe)) return undefined;
    const { view, slot } = this.#finder;
    const flags = entryInfo(view, slot);
    if ((flags & INFO_TOMBSTONE) !== 0) return undefined;
    const from = cellValueAt(view, slot);
    const to = from + cellValueLength(view, slot);
    if ((flags & INFO_OVERFLOW) === 0) {
      return isView ? view.u8.subarray(from, to) : this.#copies.copy(view.u8, from, to);
    }
    const overflow = readOverflow(view.u8, from, to);
    return new OverflowReader(this.#pager, overflow, this.#packing).read();
  }

  /** The same, loading what is missing while others run. */
  // oxlint-disable-next-line eslint/max-params -- as of `readResident`
  async read(
    tree: TreeState,
    key: Uint8Array,
    timestamp: Timestamp,
    options: ReadOptions,
    owner: object | undefined,
  ): Promise<VersionedValue | undefined> {
    const spare = this.#spareDescents.pop();
    const descent = spare?.tree === tree ? spare : new Descent(tree, this.#pager);
    const moveCount = valueMovesOf(tree);
    const found = await this.#pager.attempt(this.#steps(descent, key, timestamp));
    const { bytes, length } = descent.probe;
    const ownKey = found instanceof LongValue ? bytes.slice(0, length) : key;
    if (this.#spareDescents.length < SPARE_DESCENTS_MAX) this.#spareDescents.push(descent);
    if (!(found instanceof LongValue)) return found;
    const memory = this.#memoryFor(key, found, options);
    const { version, overflow } = found;
    const release = await memory?.take(found.length, owner);
    try {
      const row = { tree, key: ownKey, version, overflow, moveCount };
      const reader = new MovableValue(this.#pager, row, this.#packing);
      const forecast = (pagesMax: number): readonly PageId[] => {
        const upcoming = new UpcomingPages(this.#pager, pagesMax);
        reader.forecast(upcoming);
        return upcoming.pages;
      };
      const value = await this.#pager.attemptReadingAhead(() => reader.read(), forecast);
      return { value, version };
    } finally {
      release?.();
    }
  }

  /** The same, blocking the event loop. */
  readSync(tree: TreeState, key: Uint8Array, timestamp: Timestamp): VersionedValue | undefined {
    if (this.#descent?.tree !== tree) this.#descent = new Descent(tree, this.#pager);
    const found = this.#pager.attemptSync(this.#steps(this.#descent, key, timestamp));
    if (found === undefined) return undefined;
    return found instanceof LongValue ? this.#pager.attemptSync(() => found.read()) : found;
  }

  #steps(descent: Descent, key: Uint8Array, timestamp: Timestamp): () => Found {
    descent.restart();
    descent.probe.set(key, key.length, timestamp);
    return () =>
      this.#finder.findBy(descent) ? this.#found(this.#finder, this.#pager) : undefined;
  }

  /** What the finder stands on: a value at hand, or one to be read from its pages. */
  #found({ view, slot }: RowFinder, pages: PageReader, keeps?: ValueTest): Found {
    const flags = entryInfo(view, slot);
    if ((flags & INFO_TOMBSTONE) !== 0) return undefined;
    const version = leafVersion(view, slot);
    const from = cellValueAt(view, slot);
    const to = from + cellValueLength(view, slot);
    if ((flags & INFO_OVERFLOW) === 0) {
      if (keeps?.(view.u8, from, to) === false) return undefined;
      return { value: this.#copies.copy(view.u8, from, to), version };
    }
    const overflow = readOverflow(view.u8, from, to);
    const source = new OverflowReader(
      overflow.length <= FIRST_TRY_BYTES_MAX ? pages : this.#pager,
      overflow,
      this.#packing,
    );
    return new LongValue(version, source, overflow);
  }
}

/** A first try loads no page of a longer value. It could use up its turn, and the second try would read those pages again. */
const FIRST_TRY_BYTES_MAX: number = 512 << 10;

/** A row that was looked for: its value, or where that is, or `undefined`: there is none. */
type Found = VersionedValue | LongValue | undefined;

/** There is no memory for a long value now: it has to be waited for. */
class MemoryMiss extends Error {}

/** A value whose bytes are still in pages of their own. */
class LongValue {
  readonly version: Timestamp;
  readonly overflow: OverflowValue;
  readonly #source: OverflowReader;
  /** In bytes, unpacked. */
  readonly length: number;

  constructor(version: Timestamp, source: OverflowReader, overflow: OverflowValue) {
    this.version = version;
    this.overflow = overflow;
    this.#source = source;
    this.length = Math.max(overflow.length, overflow.plainLength);
  }

  /** @throws {PageMiss}: call again. */
  read(): VersionedValue {
    return { value: this.#source.read(), version: this.version };
  }
}

function checkBounds({ gt, gte, lt, lte }: ScanRange): void {
  for (const bound of [gt, gte, lt, lte]) {
    if (bound === undefined) continue;
    requireBytes("a range's key", bound);
    checkKeySize(bound.length);
  }
}
