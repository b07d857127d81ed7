import {
  OP_BITS,
  PageOps,
  type PlacingWriter,
  type RowChange,
  type UndoKind,
  writeImage,
  writeOpHeader,
} from "@kvs/btree/internal";
import { ByteWriter } from "@kvs/codec";
import { ManyFields, assert } from "@kvs/env/internal";
import {
  BITMAP_BITS,
  type Frame,
  PAGE_BITMAP,
  type PageId,
  PageView,
  type Pager,
  type Extent,
  bitOf,
  bitmapPageOf,
  formatPage,
  pageLsn,
  reservedBits,
  setBits,
  toPageLsn,
} from "@kvs/pager/internal";
import { type Wal } from "@kvs/wal";
import {
  type ActiveBatch,
  MINI_COMMITS,
  MINI_HAS_COUNTS,
  MINI_IN_BATCH,
  NO_START,
  RECORD_COMMIT,
  RECORD_COMPENSATION,
  RECORD_MINI,
  UNDO_NONE,
  UNDO_PAGES,
  UNDO_ROW,
  UNDO_ROWS,
} from "./engine-record.ts";
import { type MutationGuard } from "./mutation-guard.ts";
import { RowCounts } from "./row-counts.ts";
import { MAIN_TREE } from "../base/batch-format.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** The largest extent of new pages in one record: 1 MiB, about a millisecond of work. */
const EXTENT_PAGES_MAX = 256;

export interface MiniTransactionDependencies {
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
}

/**
 * Changes pages, and logs the change as one record, which is redone completely or not at all. One
 * object serves all mini-transactions, one after the other. Each has three phases:
 *
 * 1. Gather: pages are fetched, and free pages are picked. Nothing changes yet. `startAttempt`
 *    releases the pages that were picked by an attempt that ended in a page miss.
 * 2. Mutate, from `begin`: each page operation is encoded into the record, and executed from there.
 * 3. End: the record is appended to the log, and the changed pages get its LSN.
 *
 * A page's first change since the latest checkpoint began is logged as an image of the page,
 * because the copy on disk may be torn. Source: Gray & Reuter (1993), §10.4; the same as
 * PostgreSQL's full-page writes.
 *
 * With `owner.joinsRows`, consecutive rows of a batch share a record, which stays open after `end`.
 * Call `closeRows` after the last row, and after any error or page miss between two rows.
 */
export class MiniTransaction extends ManyFields implements PlacingWriter {
  readonly ops: ByteWriter = new ByteWriter({ initialBytes: 8192 });
  readonly runPagesMax: number;
  /** The batch and row that the next record belongs to. Callers set it between two rows. */
  readonly owner: MiniOwner = new MiniOwner();
  /** The keys of a bulk insert for undo, as `rows` in engine-record.ts. Write it before `begin`. */
  readonly bulkKeys: ByteWriter = new ByteWriter();
  /** Gets every inserted row and every commit. Rows that are written in bulk must be noted there. */
  readonly counts: RowCounts = new RowCounts();
  /** LSN of the latest checkpoint that has begun. */
  checkpointLsn = 0;
  /** How many pages were logged whole only because a checkpoint had begun since their last change. */
  imageCount = 0;
  /** LSN of the latest record that freed pages. Their cached changes never reach the disk. */
  freedLsn = 0;
  readonly #pager: Pager;
  readonly #wal: Wal;
  readonly #guard: MutationGuard;
  readonly #pageOps = new PageOps();
  readonly #view = new PageView();
  /** The free pages that this attempt has taken. `begin` marks them as used in the bitmap. */
  readonly #picked: Extent<PageId>[] = [];
  readonly #freed: Extent<PageId>[] = [];
  /** The pages that this record changes by operations. `#images` has those that it logs whole. */
  readonly #changed: Frame[] = [];
  readonly #images: Frame[] = [];
  readonly #rows: JoinedRows;
  #newFrames = 0;
  #opStart = 0;
  #isInBatch = false;
  /** The log positions of the current batch's first and latest record, or `NO_START`. */
  #firstStart = NO_START;
  #lastStart = NO_START;

  constructor(deps: MiniTransactionDependencies) {
    super();
    this.#pager = deps.pager;
    this.#wal = deps.wal;
    this.#guard = deps.guard;
    const half = Math.floor(deps.pager.frameCount / 2);
    this.runPagesMax = Math.min(EXTENT_PAGES_MAX, Math.max(1, half - 1));
    this.#rows = new JoinedRows(deps.pager.frameCount);
  }

  /** From here to `endBatch`, changes of rows and pages belong to this batch. */
  beginBatch(timestamp: Timestamp): void {
    assert(this.owner.timestamp === 0, "batches are applied one after the other");
    this.owner.timestamp = timestamp;
    this.#firstStart = NO_START;
    this.#lastStart = NO_START;
  }

  /** From here to `endBatch`, each row is a whole batch. Set `owner.timestamp` before each. */
  beginRun(): void {
    const { owner } = this;
    this.beginBatch(0);
    owner.isRun = true;
    owner.isWhole = true;
    owner.joinsRows = true;
  }

  /**
   * From here to `endBatch`, changes undo this batch, and are logged as compensations. The batch
   * stays active, so that a checkpoint that begins meanwhile lists it and keeps its log.
   */
  beginUndo(batch: ActiveBatch): void {
    const { owner } = this;
    const isAlone = owner.timestamp === 0 || owner.timestamp === batch.timestamp;
    assert(isAlone, "a batch is taken back while no other is applied");
    owner.timestamp = batch.timestamp;
    owner.isCompensation = true;
    this.#firstStart = batch.firstStart;
    this.#lastStart = batch.lastStart;
  }

  /** From here on changes belong to no batch. */
  endBatch(): void {
    const { owner } = this;
    const isLogged = this.#rows.count === 0 || this.#guard.isPoisoned;
    assert(isLogged, "the rows of a batch are in the log when it ends");
    this.counts.discard();
    owner.timestamp = 0;
    owner.previousStart = NO_START;
    owner.isWhole = false;
    owner.isCompensation = false;
    owner.joinsRows = false;
    owner.isRun = false;
    owner.tree = 0;
    owner.key = NO_KEY;
    owner.keyFrom = 0;
    owner.keyTo = 0;
    this.#firstStart = NO_START;
    this.#lastStart = NO_START;
  }

  /** Commits the current batch with a COMMIT record, and returns that record's LSN. */
  appendCommit(): number {
    assert(!this.#guard.isMutating, "a batch commits after its last mini-transaction");
    const { ops, owner } = this;
    ops.reset();
    ops.u64(owner.timestamp);
    ops.u64(this.#lastStart);
    this.counts.commit(owner.timestamp, ops);
    return this.#wal.append(RECORD_COMMIT, ops.view());
  }

  /** The log position of the current batch's latest record, or `NO_START` if it has none. */
  get lastBatchStart(): number {
    return this.#lastStart;
  }

  /** Returns the batch that is being applied or undone, if it has records in the log. */
  active(): ActiveBatch | undefined {
    if (this.#lastStart === NO_START) return undefined;
    const { timestamp } = this.owner;
    return { timestamp, firstStart: this.#firstStart, lastStart: this.#lastStart };
  }

  /** Releases the pages of an attempt that did not reach `begin`. Call it before each attempt. */
  startAttempt(): void {
    assert(this.#isGathering, "an attempt begins before anything changes");
    if (this.#picked.length > 0) {
      for (const extent of this.#picked) this.#pager.space.release(extent);
      this.#picked.length = 0;
    }
    this.#newFrames = 0;
  }

  get #isGathering(): boolean {
    return !this.#guard.isMutating || (this.#rows.count > 0 && !this.#rows.isInside);
  }

  need(id: PageId, view: PageView): Frame {
    return this.#pager.fetch(id, view);
  }

  allocate(): PageId {
    return this.allocateRun(1).first;
  }

  allocateRun(countMax: number): Extent<PageId> {
    const extent = this.#pager.space.take(countMax);
    this.#newFrames += extent.count;
    this.#pick(extent);
    return extent;
  }

  findFree(count: number, end: number): Extent {
    return this.#pager.space.findBelow(count, end);
  }

  isFree(id: PageId): boolean {
    return this.#pager.space.isFree(id);
  }

  allocateAt(extent: Extent<PageId>): void {
    this.#newFrames += extent.count;
    this.adopt(extent);
  }

  /** Allocates free pages whose content is already durable. Only their bitmap bits are logged. */
  adopt(extent: Extent<PageId>): void {
    this.#pick(this.#pager.space.takeAt(extent));
  }

  #pick(extent: Extent<PageId>): void {
    assert(this.#isGathering, "pages are allocated before anything changes");
    this.#picked.push(extent);
    if (this.#pager.space.needsBitmapPage(extent)) this.#newFrames++;
    else this.#pager.fetch(bitmapPageOf(extent.first), this.#view);
  }

  needBits(extent: Extent<PageId>): void {
    this.#pager.fetch(bitmapPageOf(extent.first), this.#view);
  }

  begin(undo: UndoKind, change?: RowChange): void {
    const joins = undo === "row" && this.owner.joinsRows && this.#picked.length === 0;
    if (this.#rows.count > 0) {
      if (joins && !this.#rows.isFull) return this.#beginNextRow(change);
      this.closeRows();
    }
    const { failure } = this.#wal;
    if (failure !== undefined) this.#guard.poison(failure);
    this.#guard.requireSound();
    this.#pager.requireFrames(this.#newFrames); // the last possible page miss
    this.#guard.enter();
    assert(this.#changed.length + this.#images.length === 0, "the one before has ended");
    this.ops.reset();
    this.#count(change);
    if (joins) this.#rows.add(this.owner);
    else this.#writeHead(undo);
    this.#opStart = this.ops.position;
    for (const extent of this.#picked) this.#markUsed(extent);
    while (this.#picked.length > 0) this.#picked.pop();
  }

  #beginNextRow(change: RowChange | undefined): void {
    this.#pager.requireFrames(0);
    this.#count(change);
    this.#rows.add(this.owner);
    this.#opStart = this.ops.position;
  }

  /** Call it after the last possible page miss, so that a row is counted exactly once. */
  #count(change: RowChange | undefined): void {
    if (change?.treeId !== MAIN_TREE || !this.counts.isOn) return;
    const { probe, oldBytes, newBytes } = change;
    this.counts.note(this.owner.timestamp, probe.headFrom(0), probe.length, oldBytes, newBytes);
  }

  apply(frame: Frame): void {
    assert(this.#guard.isMutating, "pages are changed in a mutation");
    const view = this.#view;
    this.#pager.point(frame, view);
    this.#pageOps.apply(view, this.ops.buffer, this.#opStart);
    const hasImage = this.#images.includes(frame);
    if (hasImage || this.#needsImage(view)) {
      this.ops.truncate(this.#opStart); // the image will include this change
      if (hasImage) return;
      this.#images.push(frame);
      this.imageCount++;
    } else {
      this.#opStart = this.ops.position;
      this.#changed.push(frame); // a duplicate costs less than searching for it
    }
  }

  create(id: PageId, view: PageView, bodyBytes: number = 0): Frame {
    assert(this.#guard.isMutating, "pages are made in a mutation");
    const frame = this.#pager.create(id, view, bodyBytes);
    this.#images.push(frame);
    return frame;
  }

  image(frame: Frame): void {
    if (!this.#images.includes(frame)) this.#images.push(frame);
  }

  free(extent: Extent<PageId>): void {
    const id = bitmapPageOf(extent.first);
    const frame = this.#pager.fetch(id, this.#view);
    this.#writeBits(id, extent, 0);
    this.apply(frame);
    this.#freed.push(extent);
  }

  end(): void {
    if (this.#rows.count > 0) {
      this.#rows.isInside = false;
      return;
    }
    this.#writeImages();
    const isCompensation = this.#isInBatch && this.owner.isCompensation;
    this.#append(isCompensation ? RECORD_COMPENSATION : RECORD_MINI, this.ops);
    this.#newFrames = 0;
  }

  /**
   * Appends the open record of joined rows, and returns true. Returns false if there is no such
   * record, or if a row is half inserted.
   *
   * @param isLast Whether the batch has no more rows, so that this record commits it.
   */
  closeRows(isLast: boolean = false): boolean {
    if (this.#rows.count === 0 || this.#rows.isInside) return false;
    this.#writeImages();
    this.owner.isWhole = isLast || this.owner.isRun;
    this.#isInBatch = true;
    this.#append(
      RECORD_MINI,
      this.#rows.finish(this.owner, this.#lastStart, this.ops, this.counts),
    );
    this.owner.isWhole = this.owner.isRun;
    return true;
  }

  #writeImages(): void {
    for (const frame of this.#images) {
      this.#pager.point(frame, this.#view);
      writeImage(this.ops, this.#view);
    }
  }

  #append(kind: number, record: ByteWriter): void {
    const lsn = toPageLsn(this.#wal.append(kind, record.buffer, record.position));
    if (this.#isInBatch && !this.owner.isRun) this.#noteStart(this.#wal.lastStart);
    // Setting an array's length is a call into V8's runtime, and frees the array's memory.
    while (this.#images.length > 0) this.#pager.dirtied(this.#images.pop()!, lsn);
    while (this.#changed.length > 0) this.#pager.dirtied(this.#changed.pop()!, lsn);
    if (this.#freed.length > 0) this.#releaseFreed(lsn);
    this.#guard.leave();
  }

  #noteStart(start: number): void {
    assert(start > this.#lastStart, "the records of a batch form a chain that leads backwards");
    if (this.#firstStart === NO_START) this.#firstStart = start;
    this.#lastStart = start;
  }

  #writeHead(undo: UndoKind): void {
    const { ops, owner } = this;
    this.#isInBatch = undo !== "none" && owner.timestamp !== 0;
    const isWhole = this.#isInBatch && owner.isWhole;
    ops.u8((this.#isInBatch ? MINI_IN_BATCH : 0) | (isWhole ? commitFlags(this.counts) : 0));
    const isUndone = this.#isInBatch && !isWhole && !owner.isCompensation;
    const kind = isUndone ? UNDO_NUMBERS[undo] : UNDO_NONE;
    ops.u8(kind);
    if (!this.#isInBatch) return;
    ops.u64(owner.timestamp);
    ops.u64(owner.isCompensation ? owner.previousStart : this.#lastStart);
    if (isWhole) this.counts.commit(owner.timestamp, ops);
    else this.#writeUndo(kind);
  }

  #writeUndo(kind: number): void {
    if (kind === UNDO_ROW) writeRowKey(this.ops, this.owner);
    else if (kind === UNDO_ROWS) this.ops.bytes(this.bulkKeys.view());
    else if (kind === UNDO_PAGES) this.#writePicked();
  }

  #writePicked(): void {
    const { ops } = this;
    ops.varint(this.#picked.length);
    for (const extent of this.#picked) {
      ops.varint(extent.first);
      ops.varint(extent.count);
    }
  }

  /** Marks picked pages as used. The first extent of a region creates the region's bitmap page. */
  #markUsed(extent: Extent<PageId>): void {
    const id = bitmapPageOf(extent.first);
    const { space } = this.#pager;
    if (space.needsBitmapPage(extent)) {
      this.create(id, this.#view);
      formatPage(this.#view, id, PAGE_BITMAP);
      space.beginRegion(regionOf(id));
      setBits(this.#view, reservedBits(id), true);
    }
    const frame = this.#pager.fetch(id, this.#view);
    this.#writeBits(id, extent, 1);
    this.apply(frame);
  }

  #writeBits(bitmap: PageId, extent: Extent<PageId>, value: 0 | 1): void {
    this.#opStart = this.ops.position;
    writeOpHeader(this.ops, OP_BITS, bitmap);
    this.ops.u16(bitOf(extent.first));
    this.ops.u16(extent.count);
    this.ops.u8(value);
  }

  #needsImage(view: PageView): boolean {
    return pageLsn(view) <= this.checkpointLsn;
  }

  #releaseFreed(lsn: number): void {
    this.freedLsn = lsn;
    for (const extent of this.#freed) {
      for (let page = 0; page < extent.count; page++)
        this.#pager.drop((extent.first + page) as PageId);
      this.#pager.space.release(extent);
    }
    this.#freed.length = 0;
  }
}

/** The flags of a record that commits its batch. */
function commitFlags(counts: RowCounts): number {
  return MINI_COMMITS | (counts.isLogged ? MINI_HAS_COUNTS : 0);
}

function regionOf(id: PageId): number {
  return Math.floor(id / BITMAP_BITS);
}

const UNDO_NUMBERS: Readonly<Record<UndoKind, number>> = {
  row: UNDO_ROW,
  rows: UNDO_ROWS,
  pages: UNDO_PAGES,
  none: UNDO_NONE,
};

/** The batch and row on whose behalf pages change. A record's header is written from this. */
class MiniOwner {
  /** The batch's timestamp, or 0 for maintenance that belongs to no batch. */
  timestamp: Timestamp = 0;
  /** In a compensation, the log position of the next record to undo. */
  previousStart: number = NO_START;
  /** Whether this record commits the batch, and so needs no undo data and no COMMIT record. */
  isWhole = false;
  isCompensation = false;
  /** Whether consecutive rows share one record, which `closeRows` ends. */
  joinsRows = false;
  /** Whether each row is a batch of its own, so that every record commits. */
  isRun = false;
  /** The current row, which undo would remove. Its key is the range [keyFrom, keyTo) of `key`. */
  tree = 0;
  key: Uint8Array = NO_KEY;
  keyFrom = 0;
  keyTo = 0;
}

const NO_KEY: Uint8Array = new Uint8Array(0);

/**
 * The most rows in one record. More would save little, and undo reads whole records. One record for
 * a whole batch would also need all of its leaves in memory, each with room for its rows.
 */
const ROWS_MAX = 32;
/** Each row may change a page. The pages of an open record take at most 1/4 of the cache. */
const FRAMES_DIVISOR = 4;

/**
 * Consecutive rows that share one log record, and so one header and checksum. Their keys are
 * collected here for undo, because a record needs them only if it turns out not to commit.
 */
class JoinedRows {
  /** The number of rows in the open record, or 0 if no record is open. */
  count = 0;
  /** Whether a row is half inserted. */
  isInside = false;
  /** The latest row's timestamp. In a run, the owner may already have the next row's. */
  #timestamp: Timestamp = 0;
  readonly #countMax: number;
  readonly #keys = new ByteWriter();
  readonly #record = new ByteWriter({ initialBytes: 8192 });

  constructor(frameCount: number) {
    this.#countMax = Math.min(ROWS_MAX, Math.floor(frameCount / FRAMES_DIVISOR));
  }

  get isFull(): boolean {
    return this.count >= this.#countMax;
  }

  add(owner: MiniOwner): void {
    if (this.count === 0) this.#keys.reset();
    if (!owner.isRun) writeRowKey(this.#keys, owner);
    this.#timestamp = owner.timestamp;
    this.count++;
    this.isInside = true;
  }

  /** Ends the record, and returns its bytes, which are valid until the next call. */
  finish(owner: MiniOwner, previousStart: number, ops: ByteWriter, counts: RowCounts): ByteWriter {
    const record = this.#record;
    record.reset();
    record.u8(MINI_IN_BATCH | (owner.isWhole ? commitFlags(counts) : 0));
    record.u8(owner.isWhole ? UNDO_NONE : UNDO_ROWS);
    record.u64(this.#timestamp);
    record.u64(previousStart);
    if (owner.isWhole) counts.commit(this.#timestamp, record);
    else {
      record.varint(this.count);
      record.bytes(this.#keys.view());
    }
    record.bytes(ops.view());
    this.count = 0;
    return record;
  }
}

function writeRowKey(writer: ByteWriter, owner: MiniOwner): void {
  const { tree, key, keyFrom, keyTo } = owner;
  const length = keyTo - keyFrom;
  writer.varint(tree);
  writer.varint(length);
  const at = writer.claim(length);
  const { buffer } = writer;
  for (let byte = 0; byte < length; byte++) buffer[at + byte] = key[keyFrom + byte]!;
}

export interface MiniRunner {
  readonly pager: Pager;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
}

/**
 * Runs a step of at most one mini-transaction, and retries it after each page miss. The caller must
 * hold the `BatchQueue`.
 *
 * @throws The errors of the step and of `Pager.attempt`. The picked pages are then free again.
 */
export async function attemptMini<Result>(
  { pager, mini, guard }: MiniRunner,
  step: () => Result,
): Promise<Result> {
  try {
    return await pager.attempt(() =>
      guard.run(() => {
        mini.startAttempt();
        return step();
      }),
    );
  } catch (error) {
    if (!guard.isPoisoned) mini.startAttempt();
    throw error;
  }
}

/** Repeats a step, one mini-transaction at a time, until it returns true. */
export async function repeatUntilDone(runner: MiniRunner, step: () => boolean): Promise<void> {
  while (!(await attemptMini(runner, step)));
}
