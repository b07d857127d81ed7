import {
  Cursor,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  LongValueCopier,
  MovableValue,
  NEWEST_VERSION,
  OVERFLOW_PAGE_BYTES,
  type PageReader,
  Probe,
  TREE_KEY_BYTES_MAX,
  type TreeState,
  UpcomingPages,
  type UpcomingRange,
  ValueFilter,
  type ValuePacking,
  cellValueAt,
  cellValueLength,
  copyKey,
  countValues,
  entryCount,
  entryInfo,
  hasSameKey,
  leafVersion,
  readOverflow,
  valueMovesOf,
} from "@kvs/btree/internal";
import { compareBytes, copyBytes } from "@kvs/codec/internal";
import { ManyFields, type TurnBudget } from "@kvs/env";
import { type PageId, PageMiss, type PageView, type Pager, pageIdOf } from "@kvs/pager/internal";
import { BATCH_ENTRIES_MAX, type EntryBatch, type EntryGatherer } from "./entry-batch.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type ReaderMemory } from "./value-memory.ts";

/** Selects the keys of a scan, and how they are read. A missing bound leaves that end open. */
export interface ScanRange {
  /** Selects keys greater than this key. */
  readonly gt?: Uint8Array;
  /** Selects keys greater than or equal to this key. */
  readonly gte?: Uint8Array;
  /** Selects keys less than this key. */
  readonly lt?: Uint8Array;
  /** Selects keys less than or equal to this key. */
  readonly lte?: Uint8Array;
  /** Selects keys that begin with these bytes, within the other bounds. */
  readonly prefix?: Uint8Array | undefined;
  /** Scans in descending order, starting at the last key. Default: false. */
  readonly reverse?: boolean;
  /** Stops after this many entries. Default: no limit. */
  readonly limit?: number;
  /**
   * The maximum number of entries in the first batch. The limit doubles with each later batch, up
   * to 512. Default: 512.
   */
  readonly firstBatch?: number;
  /**
   * Filters entries by testing each value in place in the page cache, so that rejected values are
   * never copied. Rejected entries do not count towards `limit`. A transaction does not apply the
   * filter to its own writes.
   */
  readonly keeps?: ValueTest | undefined;
  /**
   * Internal to KVS. As `keeps`, for a test that consumes the values that it rejects. `keyOf`
   * returns the entry's key, which is valid during the call.
   */
  readonly consumer?:
    | {
        keeps(bytes: Uint8Array, from: number, to: number, keyOf: () => Uint8Array): boolean;
        /** Ends the batch as soon as it has an entry. */
        isFull(): boolean;
      }
    | undefined;
  /**
   * An optional faster form of `keeps` that reads only the parts of a value that it needs. The scan
   * may call it first for a value that is longer than a page. It must return the same result as
   * `keeps`, or `undefined` if it needs the whole value. Only then is `keeps` called for that
   * value.
   */
  readonly keepsParts?: ((value: ValueParts) => boolean | undefined) | undefined;
  /**
   * Lets the caller count entries without reading them. It receives the number of entries in a leaf
   * page. If it returns true, the scan skips those entries without testing them. It is not called
   * in a reverse scan, or for a transaction's own writes.
   */
  readonly counts?: ((entries: number) => boolean) | undefined;
  /**
   * Supplies the buffer for a value that is stored in pages of its own. It returns exactly `length`
   * bytes with any content, or `undefined` to let the scan allocate them. The scan's entries may be
   * typed-array views of this buffer. Reusing the buffer reduces garbage collection.
   */
  readonly roomFor?: ((length: number) => Uint8Array | undefined) | undefined;
}

/**
 * Tests the value in the range [from, to) of `bytes`, and must not keep a reference to the bytes.
 * The range is empty if a long value is not immediately available, because it is compressed, is
 * longer than 128 KiB, or has a page that cannot be read without waiting.
 */
export type ValueTest = (bytes: Uint8Array, from: number, to: number) => boolean;

/**
 * Gives access to parts of a long value without copying all of it. It is valid only during the
 * callback that receives it.
 */
export interface ValueParts {
  readonly length: number;
  /**
   * Copies the bytes [from, to) of the value into `target`, at offset `at`. Returns false if one of
   * the pages that hold them is not immediately available.
   */
  read(from: number, to: number, target: Uint8Array, at: number): boolean;
}

/** What to scan. */
export interface ScanSource {
  readonly pager: Pager;
  readonly tree: TreeState;
  /** What restores compressed values. */
  readonly packing: ValuePacking;
  /** The scan's alone until it ends. */
  readonly gatherer: EntryGatherer;
  /** Where long values wait for memory. */
  readonly memory: ReaderMemory | undefined;
  readonly budget: TurnBudget;
  /** Whether others may wait for its reader. It then waits for no turn before a page is read. */
  readonly isAwaited: boolean;
  readonly requireOpen: () => void;
}

/** The keys from `first` to `last`, both included. */
export interface KeySpan {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

/** The long value that is being read, and the index of its entry. */
interface LongRead {
  readonly index: number;
  readonly value: MovableValue;
}

/** Rows that one step looks at at most: old versions and tombstones give no entry. */
const STEP_ROWS = 4096;
/** A step with a test ends after so many bytes of values, too. */
const STEP_TESTED_BYTES: number = 128 << 10;
/** Long values up to this length are put together for a test. A longer one would overrun a step. */
const TESTED_VALUE_BYTES_MAX: number = STEP_TESTED_BYTES;
/** Long values up to this length lie among the other entries of a batch. Memory of their own would cost more than they do. */
const GATHERED_VALUE_BYTES_MAX: number = 16 << 10;
/** A step that is resumed so often without time left has threads read its pages, which they do however busy the turns are. */
const TURN_WAITS_MAX = 3;
/** A scan is wasteful from so many rows on, a few leaves, if it needs more than so many for each entry. */
const WASTEFUL_ROWS_MIN = 256;
const ROWS_PER_ENTRY_MAX = 4;
/** After so many versions of one key, a scan descends to the next row that it needs. History may keep millions. */
const VERSIONS_PASSED_MAX = 64;
/** The pages of a scan's first forecast. */
const FIRST_FORECAST_PAGES = 4;

/**
 * Walks over the keys of a range as of one timestamp, in steps. Of each key's versions it takes the
 * newest that is not newer than the timestamp, and leaves out keys that are deleted there.
 *
 * The caller keeps a snapshot at the timestamp.
 *
 * Cost, forward: rows of one leaf are read in one go; two copies an entry, no object.
 */
export class Scan extends ManyFields {
  readonly #source: ScanSource;
  readonly #pages: PageReader;
  readonly #packing: ValuePacking;
  readonly #memory: ReaderMemory | undefined;
  readonly #budget: TurnBudget;
  readonly #cursor: Cursor;
  readonly #tree: TreeState;
  /** Of the scan's begin: a reverse scan keeps a descriptor from one batch to the next. */
  readonly #moveCount: number;
  readonly #range: ScanRange;
  readonly #timestamp: Timestamp;
  readonly #found: EntryGatherer;
  readonly #filter: ValueFilter | undefined;
  #left: number;
  #batchEntries: number;
  #isDone = false;
  /** Rows looked at, and entries returned or counted. */
  #rowCount = 0;
  #entryCount = 0;
  /** Forward: the last key that was decided. Reverse: the key whose versions are being seen. */
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  #keyBytes = -1;
  /**
   * A row of `#key` that is held outside of its leaf. Reverse: the newest visible version so far, if it is a value.
   * Forward: a row with a long value, whose pages may push the leaf out of the cache.
   */
  #hasCandidate = false;
  #candidateValue: Uint8Array = NO_BYTES;
  #candidateBytes = 0;
  #candidateVersion: Timestamp = 0;
  #candidateIsLong = false;
  /** `valueMovesOf` the tree when the candidate was held. */
  #candidateMoveCount = 0;
  #copier: LongValueCopier | undefined = undefined;
  /** Rows of `#key` that were passed one by one; forward, those of leaves that have no other key. */
  #versionCount = 0;
  /** Reverse: whether the cursor is on its way to the version of `#key` that the scan sees. */
  #isSeeking = false;
  /** Reverse: the tree's `changeVersion` when the candidate was held; `undefined` if it is final. */
  #candidateSeen: number | undefined = undefined;
  readonly #edge: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  /** The pages of the latest forecast, and `#rowCount` when it was made. */
  #forecastPages = 0;
  #forecastRowCount = 0;

  constructor(source: ScanSource, range: ScanRange, timestamp: Timestamp) {
    super();
    const { pager, tree, packing } = source;
    this.#found = source.gatherer;
    this.#source = source;
    this.#pages = loadingPages(pager);
    this.#packing = packing;
    this.#memory = source.memory;
    this.#budget = source.budget;
    this.#range = range;
    this.#timestamp = timestamp;
    this.#left = range.limit ?? Number.POSITIVE_INFINITY;
    this.#batchEntries = range.firstBatch ?? BATCH_ENTRIES_MAX;
    const keeps = range.consumer === undefined ? range.keeps : this.#testOf(range.consumer);
    this.#filter = keeps && new ValueFilter(timestamp, keeps);
    this.#tree = tree;
    this.#moveCount = valueMovesOf(tree);
    this.#cursor = new Cursor(tree, this.#pages);
    this.#cursor.place(startOf(range));
  }

  #testOf(consumer: NonNullable<ScanRange["consumer"]>): ValueTest {
    const keyOf = (): Uint8Array => {
      const { slot } = this.#filter!;
      if (slot < 0) return this.#key.subarray(0, this.#keyBytes);
      return this.#edge.subarray(0, copyKey(this.#cursor.view, slot, this.#edge));
    };
    return (bytes, from, to) => consumer.keeps(bytes, from, to, keyOf);
  }

  /**
   * The next entries, in order; none at the end.
   *
   * @param isLent Whether they may lie in the gatherer's memory, valid until the next call.
   */
  async next(isLent: boolean): Promise<EntryBatch> {
    const found = this.#found;
    const { owner } = this.#budget;
    while (found.count === 0 && !this.#isDone && this.#left > 0) {
      // The count spans page misses, or a step on a cold cache would never end, and its query could not be stopped.
      if (this.#filter !== undefined) this.#filter.testedBytes = 0;
      await this.#attempt(() => this.#gather());
      if (found.count === 0 && !this.#isDone) await this.#budget.wait();
    }
    this.#entryCount += found.count;
    this.#batchEntries = Math.min(2 * this.#batchEntries, BATCH_ENTRIES_MAX);
    return found.take(
      found.long.length === 0 ? NO_LONG_VALUES : await this.#readLong(owner),
      isLent,
    );
  }

  /**
   * As `Pager.attempt`, but a miss in a turn without time left first waits for another turn. Otherwise the scans of a busy
   * process would hand each page to a thread, which costs several times as much as reading it from the system's memory.
   */
  async #attempt<T>(body: () => T, reading?: LongRead): Promise<T> {
    for (let waits = 0; waits < TURN_WAITS_MAX; waits++) {
      this.#source.requireOpen();
      try {
        return body();
      } catch (error) {
        if (!(error instanceof PageMiss)) throw error;
      }
      const turn = this.#source.isAwaited ? undefined : this.#budget.wait();
      if (turn === undefined) break;
      await turn;
    }
    const forecast = (pagesMax: number): readonly PageId[] => this.#forecast(pagesMax, reading);
    return this.#source.pager.attemptReadingAhead(body, forecast);
  }

  /**
   * Lists the pages that the scan needs next. A forecast is twice as long as the previous one if
   * the scan has advanced since, so a caller that stops early has little read in vain.
   */
  #forecast(pagesMax: number, reading: LongRead | undefined): readonly PageId[] {
    if (this.#rowCount > this.#forecastRowCount || reading !== undefined) {
      const doubled = Math.max(2 * this.#forecastPages, FIRST_FORECAST_PAGES);
      this.#forecastPages = Math.min(doubled, pagesMax);
      this.#forecastRowCount = this.#rowCount;
    }
    const upcoming = new UpcomingPages(this.#source.pager, this.#forecastPages, this.#timestamp);
    if (reading !== undefined) {
      reading.value.forecast(upcoming);
      for (const { index, overflow } of this.#found.long)
        if (index > reading.index) upcoming.addValue(overflow);
    }
    if (!this.#isDone && this.#left > 0) upcoming.addRange(this.#tree, this.#restOfRange());
    return upcoming.pages;
  }

  #restOfRange(): UpcomingRange {
    const { key, keyBytes, version } = this.#cursor;
    const { gt, gte, lt, lte, reverse: isReverse = false, counts } = this.#range;
    const here = new Probe().set(key, keyBytes, version);
    const bound = isReverse ? (gt ?? gte) : (lt ?? lte);
    const end = bound && new Probe().set(bound, bound.length, NEWEST_VERSION);
    return {
      low: isReverse ? end : here,
      high: isReverse ? here : end,
      isReverse,
      values: counts === undefined ? "visible" : "none",
    };
  }

  /** The long values of the entries found, by their index. */
  async #readLong(owner: object | undefined): Promise<ReadonlyMap<number, Uint8Array>> {
    const found = this.#found;
    const values = new Map<number, Uint8Array>();
    let longBytes = 0;
    for (const { overflow } of found.long) {
      longBytes += Math.max(overflow.length, overflow.plainLength);
    }
    const release = await this.#memory?.take(longBytes, owner);
    try {
      for (const { index, overflow } of found.long) {
        const [key, version] = [found.keyAt(index), found.versionAt(index)];
        const row = { tree: this.#tree, key, version, overflow, moveCount: this.#moveCount };
        const room = this.#range.roomFor?.(overflow.length);
        const reader = new MovableValue(this.#pages, row, this.#packing, room);
        values.set(index, await this.#attempt(() => reader.read(), { index, value: reader }));
      }
    } finally {
      release?.();
    }
    return values;
  }

  /** The keys passed so far, if most of their rows gave no entry: those may be garbage. */
  wastefulSpan(): KeySpan | undefined {
    const rows = this.#rowCount;
    const entries = this.#entryCount + (this.#filter?.droppedCount ?? 0);
    if (rows < WASTEFUL_ROWS_MIN || rows <= ROWS_PER_ENTRY_MAX * entries) return undefined;
    const { bytes, length } = startOf(this.#range);
    const start = bytes.slice(0, length);
    const end = this.#cursor.key.slice(0, this.#cursor.keyBytes);
    return this.#range.reverse === true ? { first: end, last: start } : { first: start, last: end };
  }

  /** Adds to `#found` until it is enough; may be left by a page miss, and goes on. */
  #gather(): void {
    if (this.#range.reverse === true) this.#gatherReverse();
    else this.#gatherForward();
  }

  #isEnough(): boolean {
    const found = this.#found;
    if (this.#left <= 0 || (this.#filter?.testedBytes ?? 0) > STEP_TESTED_BYTES) return true;
    if (found.count > 0 && this.#range.consumer?.isFull() === true) return true;
    return found.count >= this.#batchEntries || found.isFull;
  }

  #gatherForward(): void {
    const cursor = this.#cursor;
    for (const end = this.#rowCount + STEP_ROWS; this.#rowCount < end && !this.#isEnough();) {
      if (!cursor.next() || this.#isBeyond(cursor.key, cursor.keyBytes)) {
        this.#isDone = true;
        return;
      }
      this.#rowCount += this.#takeLeaf();
      this.#takeCandidate();
    }
  }

  /** Takes rows of the leaf from the cursor's on, and moves it to the last one. Returns how many. It stops at a long value. */
  #takeLeaf(): number {
    const { view, slot: first } = this.#cursor;
    const end = this.#endWithin(view);
    let isDecided = this.#isKey(this.#cursor.key, this.#cursor.keyBytes);
    if (this.#range.counts !== undefined && !isDecided && this.#isCounted(end)) return end - first;
    let slot = first;
    for (;;) {
      if (!isDecided) {
        slot = this.#takeNext(view, slot, end);
        isDecided = leafVersion(view, slot) <= this.#timestamp;
      }
      if (slot + 1 >= end || this.#hasCandidate || this.#isEnough()) break;
      slot++;
      if (isDecided) isDecided = hasSameKey(view, slot - 1, slot);
    }
    this.#cursor.skipTo(slot);
    if (isDecided) this.#remember();
    if (this.#hasCandidate) this.#holdCandidate();
    this.#skipVersions(first, isDecided);
    return slot - first + 1;
  }

  /**
   * Takes the row at `slot` if the scan sees it, or with a test the first of [slot, end) that is kept. No newer row of the
   * first key is visible. Returns the last row that it has passed.
   */
  #takeNext(view: PageView, slot: number, end: number): number {
    if (this.#filter === undefined) {
      const isValue = (entryInfo(view, slot) & INFO_TOMBSTONE) === 0;
      if (isValue && leafVersion(view, slot) <= this.#timestamp) this.#add(view, slot);
      return slot;
    }
    const kept = this.#filter.firstKept(view, slot, end);
    if (kept === end) return end - 1;
    this.#add(view, kept);
    return kept;
  }

  /** Forward: leaves a key that fills leaf after leaf. The rows from `first` to the cursor's have just been passed. */
  #skipVersions(first: number, isDecided: boolean): void {
    const cursor = this.#cursor;
    const { view, slot, key, keyBytes } = cursor;
    this.#versionCount = hasSameKey(view, first, slot) ? this.#versionCount + slot - first : 0;
    if (this.#versionCount < VERSIONS_PASSED_MAX) return;
    this.#versionCount = 0;
    cursor.place(new Probe().set(key, keyBytes, isDecided ? 0 : this.#timestamp));
  }

  /** Offers the leaf's rows from the cursor's on, and passes them if they were counted. */
  #isCounted(end: number): boolean {
    const cursor = this.#cursor;
    const first = cursor.slot;
    const count = countValues(cursor.view, first, end, this.#timestamp);
    if (!this.#range.counts!(count)) return false;
    this.#entryCount += count;
    cursor.skipTo(end - 1);
    const isDecided = cursor.version <= this.#timestamp;
    if (isDecided) this.#remember();
    this.#skipVersions(first, isDecided);
    return true;
  }

  /** The end of the leaf's rows that are surely within the range, the cursor's included. */
  #endWithin(view: PageView): number {
    const count = entryCount(view);
    const { lt, lte } = this.#range;
    if ((lt ?? lte) === undefined) return count;
    let within = this.#cursor.slot + 1;
    // Most leaves of a long scan lie wholly within it, so the last row is tried first.
    for (let end = count, slot = count - 1; within < end; slot = (within + end) >>> 1) {
      if (this.#isBeyond(this.#edge, copyKey(view, slot, this.#edge))) end = slot;
      else within = slot + 1;
    }
    return within;
  }

  #add(view: PageView, slot: number): void {
    this.#hasCandidate = (entryInfo(view, slot) & INFO_OVERFLOW) !== 0;
    if (this.#hasCandidate) return;
    const found = this.#found;
    const from = cellValueAt(view, slot);
    const length = cellValueLength(view, slot);
    const at = found.reserve(length);
    const keyBytes = copyKey(view, slot, found.bytes, at);
    copyBytes(found.bytes, at + keyBytes, view.u8, from, length);
    found.push(keyBytes, length, leafVersion(view, slot));
    this.#left--;
  }

  #gatherReverse(): void {
    const cursor = this.#cursor;
    if (this.#isCandidateStale()) this.#beginSeek();
    for (let rows = 0; rows < STEP_ROWS && !this.#isEnough(); rows++) {
      if (this.#isSeeking) this.#endSeek();
      if (!cursor.previous() || this.#isBeyond(cursor.key, cursor.keyBytes)) {
        this.#isDone = true;
        this.#takeCandidate();
        return;
      }
      this.#rowCount++;
      if (this.#isKey(cursor.key, cursor.keyBytes) || this.#beginKey()) this.#passVersion();
      else this.#beginSeek();
    }
  }

  /**
   * Reverse: takes the candidate, and goes on with the cursor's key. Returns false if the cursor's
   * row can no longer be read, because the pages of a long candidate have evicted its leaf.
   */
  #beginKey(): boolean {
    const { view } = this.#cursor;
    const leaf = this.#hasCandidate && this.#candidateIsLong ? pageIdOf(view) : undefined;
    this.#takeCandidate();
    this.#remember();
    this.#versionCount = 0;
    return leaf === undefined || this.#source.pager.peek(leaf, view);
  }

  /** Reverse: the versions of a key come from the oldest on, so each visible one replaces the candidate. */
  #passVersion(): void {
    const cursor = this.#cursor;
    if (++this.#versionCount > VERSIONS_PASSED_MAX) return this.#beginSeek();
    if (cursor.version > this.#timestamp) return;
    this.#hasCandidate = !cursor.isTombstone;
    if (this.#hasCandidate) this.#holdCandidate();
  }

  /** Between two steps the vacuum may remove the candidate, together with the tombstone that would have replaced it. */
  #isCandidateStale(): boolean {
    const seen = this.#candidateSeen;
    return this.#hasCandidate && seen !== undefined && seen !== this.#tree.changeVersion;
  }

  /** Reverse: goes for the version of `#key` that the scan sees, without passing the older ones. */
  #beginSeek(): void {
    if (this.#isSeeking) return;
    this.#isSeeking = true;
    this.#cursor.place(new Probe().set(this.#key, this.#keyBytes, this.#timestamp));
  }

  /** Reverse: makes that version the final candidate, and goes before all rows of its key. */
  #endSeek(): void {
    const cursor = this.#cursor;
    const isFound = cursor.next() && this.#isKey(cursor.key, cursor.keyBytes);
    this.#hasCandidate = isFound && !cursor.isTombstone;
    if (this.#hasCandidate) this.#holdCandidate();
    this.#candidateSeen = undefined;
    this.#isSeeking = false;
    cursor.place(new Probe().set(this.#key, this.#keyBytes, NEWEST_VERSION));
  }

  /** Makes the cursor's row the candidate. */
  #holdCandidate(): void {
    const { view, slot, version, isLong } = this.#cursor;
    const from = cellValueAt(view, slot);
    const length = cellValueLength(view, slot);
    if (this.#candidateValue.length < length) this.#candidateValue = new Uint8Array(2 * length);
    copyBytes(this.#candidateValue, 0, view.u8, from, length);
    this.#candidateBytes = length;
    this.#candidateVersion = version;
    this.#candidateIsLong = isLong;
    this.#candidateMoveCount = valueMovesOf(this.#tree);
    this.#candidateSeen = this.#tree.changeVersion;
  }

  /** Tests the candidate and adds it. Call it once no other version of its key can replace it. */
  #takeCandidate(): void {
    if (!this.#hasCandidate || this.#left <= 0) return;
    this.#hasCandidate = false;
    if (this.#candidateIsLong) return this.#takeLongCandidate();
    const found = this.#found;
    const length = this.#candidateBytes;
    if (this.#filter?.keeps(this.#candidateValue, 0, length) === false) return;
    const at = found.reserve(length);
    copyBytes(found.bytes, at + this.#keyBytes, this.#candidateValue, 0, length);
    this.#pushCandidate(length);
  }

  /** Puts the value together in the gatherer's memory, where it stays if it is kept. `#readLong` reads what is left out here. */
  #takeLongCandidate(): void {
    const found = this.#found;
    const copier = (this.#copier ??= new LongValueCopier(this.#pages));
    const isInPlace = this.#candidateMoveCount === valueMovesOf(this.#tree);
    const length = isInPlace ? copier.begin(this.#candidateValue, this.#candidateBytes) : 0;
    const isKept = this.#filter === undefined || this.#testParts(copier, length);
    if (isKept === false) return;
    const gatheredMax = this.#range.roomFor === undefined ? GATHERED_VALUE_BYTES_MAX : 0;
    const copied = this.#copyLong(copier, length, isKept ? gatheredMax : TESTED_VALUE_BYTES_MAX);
    const at = found.reserve(0) + this.#keyBytes;
    if (!isKept && !this.#filter.keeps(found.bytes, at, copied)) return;
    // The value's checksum would double the cost of a test. So a dropped value is protected like a short one, by the
    // checksums of its pages.
    const isGathered = copied > 0 && copied <= gatheredMax && copier.isIntact(found.bytes, at);
    if (isGathered) return this.#pushCandidate(copied);
    this.#pushCandidate(0);
    found.noteLong(readOverflow(this.#candidateValue, 0, this.#candidateBytes));
  }

  /** Copies the copier's value behind the room for the next entry's key. Returns its length, or 0 if it is not at hand. */
  #copyLong(copier: LongValueCopier, length: number, lengthMax: number): number {
    if (length === 0 || length > lengthMax) return 0;
    const at = this.#found.reserve(length) + this.#keyBytes;
    if (copier.read(0, length, this.#found.bytes, at)) return length;
    // After a page miss the step ends, so that the next values are tested in a turn with time for their pages.
    if (this.#filter !== undefined) this.#filter.testedBytes += STEP_TESTED_BYTES + 1;
    return 0;
  }

  /** What `keepsParts` says of the copier's value; `undefined` if it is not asked, or needs the whole value. */
  #testParts(copier: LongValueCopier, length: number): boolean | undefined {
    const { keepsParts } = this.#range;
    if (keepsParts === undefined || length <= OVERFLOW_PAGE_BYTES) return undefined;
    const filter = this.#filter!;
    const isKept = keepsParts(copier);
    filter.testedBytes += OVERFLOW_PAGE_BYTES + copier.readBytes;
    if (isKept === false) filter.droppedCount++;
    return isKept;
  }

  /** Adds the candidate, with so many bytes of its value in the room that was reserved. */
  #pushCandidate(valueBytes: number): void {
    const found = this.#found;
    copyBytes(found.bytes, found.reserve(0), this.#key, 0, this.#keyBytes);
    found.push(this.#keyBytes, valueBytes, this.#candidateVersion);
    this.#left--;
  }

  /** Makes the cursor's key the one that is decided, or being seen. */
  #remember(): void {
    this.#keyBytes = this.#cursor.keyBytes;
    copyBytes(this.#key, 0, this.#cursor.key, 0, this.#keyBytes);
  }

  #isKey(key: Uint8Array, keyBytes: number): boolean {
    if (this.#keyBytes !== keyBytes) return false;
    const own = this.#key;
    for (let at = 0; at < keyBytes; at++) if (own[at] !== key[at]) return false;
    return true;
  }

  /** Whether a key is outside the range, on the side that the scan goes to. */
  #isBeyond(bytes: Uint8Array, keyBytes: number): boolean {
    const { gt, gte, lt, lte, reverse } = this.#range;
    if (reverse === true) {
      if (gt !== undefined && compareKey(bytes, keyBytes, gt) <= 0) return true;
      return gte !== undefined && compareKey(bytes, keyBytes, gte) < 0;
    }
    if (lt !== undefined && compareKey(bytes, keyBytes, lt) >= 0) return true;
    return lte !== undefined && compareKey(bytes, keyBytes, lte) > 0;
  }
}

/** Reads pages by `Pager.fetchOrLoad`. A miss that is thrown and waited for takes several times as long as reading the page. */
export function loadingPages(pager: Pager): PageReader {
  return { fetch: (id, view, runPages) => pager.fetchOrLoad(id, view, runPages) };
}

/** As `compareBytes`, of the first `length` of `bytes`: a view of them would cost more than the comparison. */
export function compareKey(bytes: Uint8Array, length: number, other: Uint8Array): number {
  const common = Math.min(length, other.length);
  for (let at = 0; at < common; at++) {
    const difference = bytes[at]! - other[at]!;
    if (difference !== 0) return difference;
  }
  return length - other.length;
}

/** Where the scan begins: before the first row that may count, or behind the last. */
function startOf(range: ScanRange): Probe {
  const { gt, gte, lt, lte } = range;
  if (range.reverse === true) {
    const before = pickBound(lt, lte, (a, b) => compareBytes(a, b) <= 0);
    if (before === undefined) return new Probe().set(LAST_KEY, LAST_KEY.length, 0);
    const version = before === lt ? NEWEST_VERSION : 0;
    return new Probe().set(before, before.length, version);
  }
  const after = pickBound(gt, gte, (a, b) => compareBytes(a, b) >= 0);
  if (after === undefined) return new Probe().set(LAST_KEY, 0, NEWEST_VERSION);
  return new Probe().set(after, after.length, after === gt ? 0 : NEWEST_VERSION);
}

/** The tighter of an exclusive and an inclusive bound. */
function pickBound(
  exclusive: Uint8Array | undefined,
  inclusive: Uint8Array | undefined,
  isTighter: (exclusive: Uint8Array, inclusive: Uint8Array) => boolean,
): Uint8Array | undefined {
  if (exclusive === undefined || inclusive === undefined) return exclusive ?? inclusive;
  return isTighter(exclusive, inclusive) ? exclusive : inclusive;
}

/** No key of a store is at or behind it. */
const LAST_KEY: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX).fill(0xff);

const NO_BYTES = new Uint8Array(0);
const NO_LONG_VALUES: ReadonlyMap<number, Uint8Array> = new Map();
