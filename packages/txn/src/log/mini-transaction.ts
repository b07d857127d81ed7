import {
  OP_BITS,
  PageOps,
  type PlacingWriter,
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
  MINI_IN_BATCH,
  NO_START,
  RECORD_COMPENSATION,
  RECORD_MINI,
  UNDO_NONE,
  UNDO_PAGES,
  UNDO_ROW,
  UNDO_ROWS,
} from "./engine-record.ts";
import { type MutationGuard } from "./mutation-guard.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** The largest extent of new pages in one record: 1 MiB, about a millisecond of work. */
const EXTENT_PAGES_MAX = 256;

export interface MiniTransactionDependencies {
  readonly pager: Pager;
  readonly wal: Wal;
  readonly guard: MutationGuard;
}

/**
 * Changes pages and logs the change, as one record that is redone whole or not at all.
 *
 * 1. Gather: pages are fetched and picked; nothing changes. `startAttempt` gives back what an
 *    attempt that missed a page had picked.
 * 2. Mutate: each op is encoded into the record and executed from there.
 * 3. End: the record goes to the log, the changed pages get its LSN.
 *
 * A page that was not changed since the latest checkpoint began is logged as an image instead of its
 * ops: the disk may hold it torn, and redo begins there. Source: Gray & Reuter (1993), §10.4; the
 * same as PostgreSQL's full-page writes.
 *
 * Rows of a batch may share a mini-transaction: with `owner.joinsRows`, the end of one row is not that of
 * the record. What follows them, or a miss, ends it: call `closeRows` for every error between two rows.
 *
 * One object serves all mini-transactions, one after the other.
 */
export class MiniTransaction extends ManyFields implements PlacingWriter {
  readonly ops: ByteWriter = new ByteWriter({ initialBytes: 8192 });
  readonly runPagesMax: number;
  /** Its fields may be set between two mini-transactions. */
  readonly owner: MiniOwner = new MiniOwner();
  /** What undo needs of a bulk insert: the `rows` of engine-record.ts. Write it before `begin`. */
  readonly bulkKeys: ByteWriter = new ByteWriter();
  /** LSN of the latest checkpoint that has begun. */
  checkpointLsn = 0;
  /** LSN of the latest record that freed pages: what they held is not written any more. */
  freedLsn = 0;
  readonly #pager: Pager;
  readonly #wal: Wal;
  readonly #guard: MutationGuard;
  readonly #pageOps = new PageOps();
  readonly #view = new PageView();
  readonly #picked: Extent<PageId>[] = [];
  readonly #freed: Extent<PageId>[] = [];
  readonly #changed: Frame[] = [];
  readonly #images: Frame[] = [];
  readonly #rows: JoinedRows;
  #newFrames = 0;
  #opStart = 0;
  #isInBatch = false;
  /** Where the batch's first and latest record begin. */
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
   * From here to `endBatch`, changes take this batch back: they are compensations. It stays active,
   * so that checkpoints that begin meanwhile name it and keep its log.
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

  /** Where the latest record of the batch under way begins, `NO_START` if it has none yet. */
  get lastBatchStart(): number {
    return this.#lastStart;
  }

  /** The batch under way, applied or taken back, if it has records in the log. */
  active(): ActiveBatch | undefined {
    if (this.#lastStart === NO_START) return undefined;
    const { timestamp } = this.owner;
    return { timestamp, firstStart: this.#firstStart, lastStart: this.#lastStart };
  }

  /** Gives back what an attempt picked that did not come to `begin`. Call it before each attempt. */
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

  /** As `allocateRun`, of free pages whose content is durable in the file: only their bits are logged. */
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

  begin(undo: UndoKind): void {
    const joins = undo === "row" && this.owner.joinsRows && this.#picked.length === 0;
    if (this.#rows.count > 0) {
      if (joins && !this.#rows.isFull) return this.#beginNextRow();
      this.closeRows();
    }
    const { failure } = this.#wal;
    if (failure !== undefined) this.#guard.poison(failure);
    this.#guard.requireSound();
    this.#pager.requireFrames(this.#newFrames); // the last thing that may be missing
    this.#guard.enter();
    assert(this.#changed.length + this.#images.length === 0, "the one before has ended");
    this.ops.reset();
    if (joins) this.#rows.add(this.owner);
    else this.#writeHead(undo);
    this.#opStart = this.ops.position;
    for (const extent of this.#picked) this.#markUsed(extent);
    while (this.#picked.length > 0) this.#picked.pop();
  }

  #beginNextRow(): void {
    this.#pager.requireFrames(0);
    this.#rows.add(this.owner);
    this.#opStart = this.ops.position;
  }

  apply(frame: Frame): void {
    assert(this.#guard.isMutating, "pages are changed in a mutation");
    const view = this.#view;
    this.#pager.point(frame, view);
    this.#pageOps.apply(view, this.ops.buffer, this.#opStart);
    if (this.#images.includes(frame) || this.#needsImage(view)) {
      this.ops.truncate(this.#opStart); // its image will say it
      this.image(frame);
    } else {
      this.#opStart = this.ops.position;
      this.#changed.push(frame); // perhaps twice, which costs less than looking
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
   * Ends the record of rows that were joined, if there is one. Does nothing inside a row.
   *
   * @param isLast Whether the batch has no more rows: the record commits it then.
   * @returns Whether there was one.
   */
  closeRows(isLast: boolean = false): boolean {
    if (this.#rows.count === 0 || this.#rows.isInside) return false;
    this.#writeImages();
    this.owner.isWhole = isLast || this.owner.isRun;
    this.#isInBatch = true;
    this.#append(RECORD_MINI, this.#rows.finish(this.owner, this.#lastStart, this.ops));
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
    // Setting the length of a list is a call out of the engine, and gives up its memory.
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
    ops.u8((this.#isInBatch ? MINI_IN_BATCH : 0) | (isWhole ? MINI_COMMITS : 0));
    const isUndone = this.#isInBatch && !isWhole && !owner.isCompensation;
    const kind = isUndone ? UNDO_NUMBERS[undo] : UNDO_NONE;
    ops.u8(kind);
    if (!this.#isInBatch) return;
    ops.u64(owner.timestamp);
    ops.u64(owner.isCompensation ? owner.previousStart : this.#lastStart);
    this.#writeUndo(kind);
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

  /** Marks picked pages as used; the first of a region makes its bitmap page. */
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

function regionOf(id: PageId): number {
  return Math.floor(id / BITMAP_BITS);
}

const UNDO_NUMBERS: Readonly<Record<UndoKind, number>> = {
  row: UNDO_ROW,
  rows: UNDO_ROWS,
  pages: UNDO_PAGES,
  none: UNDO_NONE,
};

/** On whose behalf pages change: what a record says besides its ops. */
class MiniOwner {
  /** The batch, or 0 for upkeep that belongs to none. */
  timestamp: Timestamp = 0;
  /** In a compensation, where undo goes on. */
  previousStart: number = NO_START;
  /** Whether this one record is the whole batch, so that it needs no undo and no COMMIT. */
  isWhole = false;
  isCompensation = false;
  /** Whether rows that follow each other go into one record: then `closeRows` ends it. */
  joinsRows = false;
  /** Whether each row is a batch of its own, so that every record commits. */
  isRun = false;
  /** The row under way: what undo removes. */
  tree = 0;
  key: Uint8Array = NO_KEY;
  keyFrom = 0;
  keyTo = 0;
}

const NO_KEY: Uint8Array = new Uint8Array(0);

/**
 * Rows of one record: more would save little, and a batch that is taken back reads whole records.
 *
 * One record for a whole batch would also need all of its leaves in memory at once, each with room for its rows.
 */
const ROWS_MAX = 32;
/** Each row may change a page: so large a part of the cache may wait for one record. */
const FRAMES_DIVISOR = 4;

/**
 * Rows of one batch that go into the log as one record, as one mini-transaction: what a record costs,
 * its head and its checksum, is then paid once. Here are the keys that undo needs, until the record is
 * complete and it is known whether it commits.
 */
class JoinedRows {
  /** Rows of the record under way; 0 if there is none. */
  count = 0;
  /** Whether one of them is being inserted. */
  isInside = false;
  /** Of the latest row. In a run the owner has that of the next by the time the record ends. */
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

  /** Adds the owner's row. */
  add(owner: MiniOwner): void {
    if (this.count === 0) this.#keys.reset();
    if (!owner.isRun) writeRowKey(this.#keys, owner);
    this.#timestamp = owner.timestamp;
    this.count++;
    this.isInside = true;
  }

  /** Ends the record: its bytes, valid until the next. */
  finish(owner: MiniOwner, previousStart: number, ops: ByteWriter): ByteWriter {
    const record = this.#record;
    record.reset();
    record.u8(MINI_IN_BATCH | (owner.isWhole ? MINI_COMMITS : 0));
    record.u8(owner.isWhole ? UNDO_NONE : UNDO_ROWS);
    record.u64(this.#timestamp);
    record.u64(previousStart);
    if (!owner.isWhole) {
      record.varint(this.count);
      record.bytes(this.#keys.view());
    }
    record.bytes(ops.view());
    this.count = 0;
    return record;
  }
}

/** What undo needs to remove the owner's row. */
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
 * Runs a step of at most one mini-transaction, again after each page that it misses. Whoever calls it
 * has the turn among the batches.
 *
 * @throws what the step and `Pager.attempt` throw; pages that it had picked are free again then.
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
