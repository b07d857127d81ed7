import { FORMAT_24, ByteWriter } from "@kvs/codec/internal";
import { ManyFields, type Shortcuts, assert } from "@kvs/env/internal";
import {
  BULK_ROWS_MIN,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  OverflowWriter,
  type RowValue,
  type SortedRows,
  type ValuePacking,
  copyWords,
  isLongValue,
  wordsOf,
  writeOverflow,
} from "@kvs/btree/internal";
import { type Wal } from "@kvs/wal";
import { BatchReader, CATALOG_TREE, MAIN_TREE, MUTATION_DELETE } from "../base/batch-format.ts";
import { spaceDroppedBy, spacesDroppedBy } from "../base/space-drop.ts";
import type { CommitStream } from "./commit-stream.ts";
import { type ActiveBatch, NO_START } from "../log/engine-record.ts";
import { type DroppedSpaces } from "../trees/dropped-spaces.ts";
import { type Forest, type TreeHandle } from "../trees/forest.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { prefixOf } from "../log/row-counts.ts";
import { SLICE_LOG_BYTES } from "../log/space-reservation.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** A batch is applied in slices, and yields between them. This many rows take about 2 ms. */
const SLICE_ROWS = 256;
/** A slice also ends after compressing this many bytes, which take about 2 ms. */
const SLICE_PACKED_BYTES: number = 512 << 10;
/** After this many consecutive rows have gone into one leaf, a bulk insert is tried. */
const SAME_LEAF_ROWS = 3;
/** The rows to insert singly after a failed bulk insert. Each further failure doubles this. */
const BULK_PAUSE_ROWS = 4;
/** Towards `SLICE_ROWS`, this many rows or bytes of a bulk insert count as one row. */
const BULK_ROWS_PER_ROW = 8;
const BULK_BYTES_PER_ROW = 1024;

export type ApplicationState = "done" | "slice-over";

export interface ApplicationDependencies {
  readonly forest: Forest;
  readonly mini: MiniTransaction;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  /** Returns the oldest timestamp at which anyone may still read. */
  readonly horizon: () => Timestamp;
  /** Compresses long values. `undefined` if they are stored uncompressed. */
  readonly packing?: ValuePacking | undefined;
  /** Has the durable data format, which decides whether the tails of long values share pages. */
  readonly checkpointer: { readonly format: number };
  /** Logs a copy of each batch. `undefined` if the store has no commit stream. */
  readonly stream?: CommitStream | undefined;
  readonly shortcuts: Shortcuts;
}

/**
 * Inserts the rows of one batch at a time into the trees. Consecutive rows that allocate no pages
 * share a mini-transaction. The batch's last log record commits it. If many ascending rows fall
 * into one leaf, a `BulkInsert` writes whole leaves of them.
 *
 * A page miss may interrupt `run` between two mini-transactions. The next call resumes there.
 */
export class BatchApplication extends ManyFields {
  readonly #deps: ApplicationDependencies;
  readonly #overflow: OverflowWriter;
  readonly #descriptor = new ByteWriter();
  readonly #value: { -readonly [Field in keyof RowValue]: RowValue[Field] } = {
    flags: 0,
    bytes: new Uint8Array(0),
    from: 0,
    to: 0,
    piece: undefined,
  };
  readonly #batch = new BatchReader();
  readonly #puts: ShortPuts;
  /** The frame of the latest row's leaf, and the number of consecutive rows that went there. */
  #lastFrame = -1;
  #sameLeafRows = 0;
  /** No bulk insert is tried while more than this many rows remain. */
  #bulkResumesAt = 0;
  #bulkPauseRows = 0;
  #isUnderWay = false;
  #timestamp: Timestamp = 0;
  #tree: TreeHandle | undefined = undefined;
  /** The next step: read a row, write the pages of its long value, or insert the row. */
  #phase: "next" | "value" | "row" = "next";
  #hasCommitted = false;
  /** Whether the commit stream has yet to log the current batch. */
  #isUnrecorded = false;
  /** Whether the current batch has a row of the catalog tree, and so drops a space. */
  #dropsSpaces = false;

  constructor(deps: ApplicationDependencies) {
    super();
    this.#deps = deps;
    this.#overflow = new OverflowWriter(deps.mini, deps.packing);
    this.#puts = new ShortPuts(deps.forest.dropped);
  }

  /** Begins a batch. Its timestamp must be newer than that of every committed batch. */
  begin(batch: Uint8Array, timestamp: Timestamp): void {
    const { mini } = this.#deps;
    this.#batch.reset(batch);
    this.#sameLeafRows = 0;
    this.#bulkResumesAt = this.#batch.remaining;
    this.#bulkPauseRows = BULK_PAUSE_ROWS;
    this.#isUnderWay = true;
    this.#timestamp = timestamp;
    this.#phase = "next";
    this.#hasCommitted = false;
    this.#dropsSpaces = false;
    this.#isUnrecorded = this.#deps.stream !== undefined;
    mini.beginBatch(timestamp);
    mini.owner.joinsRows = this.#batch.remaining > 1;
  }

  /** Whether the record that commits the current batch has been appended to the log. */
  get hasCommitted(): boolean {
    return this.#hasCommitted;
  }

  /** The position in the current batch. The caller must not move it. */
  get position(): BatchReader {
    return this.#batch;
  }

  /** Aborts the current batch. If it has log records, returns it for an undo in the same turn. */
  abandon(error: unknown): ActiveBatch | undefined {
    const { guard, mini } = this.#deps;
    if (this.#hasCommitted) guard.poison(error); // a commit cannot be undone
    const left = mini.active();
    if (!guard.isPoisoned) mini.startAttempt();
    this.#end();
    return left;
  }

  /**
   * Applies what is left of the batch, or a slice of it.
   *
   * @throws {PageMiss} between two mini-transactions; call again.
   */
  run(): ApplicationState {
    assert(this.#isUnderWay, "a batch was begun");
    const { mini, guard } = this.#deps;
    return guard.run(() => {
      guard.requireSound();
      if (this.#isUnrecorded) this.#recordBatch();
      try {
        return this.#runSlice();
      } finally {
        mini.closeRows(); // logs the finished rows, also after a page miss
      }
    });
  }

  #recordBatch(): void {
    this.#deps.stream!.record(this.#batch.bytes, this.#timestamp);
    this.#isUnrecorded = false;
  }

  #runSlice(): ApplicationState {
    const batch = this.#batch;
    const { mini, wal } = this.#deps;
    const logEnd = wal.endLsn + SLICE_LOG_BYTES;
    const packedEnd = this.#overflow.packedBytes + SLICE_PACKED_BYTES;
    let rows = 0;
    while (this.#phase !== "next" || batch.remaining > 0) {
      const from = batch.position;
      const count = this.#phase === "next" ? this.#beginNext(batch) : 0;
      if (count > 0) rows += bulkWeight(count, batch.position - from);
      else {
        mini.startAttempt();
        if (this.#step(batch)) rows++;
      }
      const isSliceOver = rows >= SLICE_ROWS || wal.endLsn > logEnd;
      if (isSliceOver || this.#overflow.packedBytes > packedEnd) return "slice-over";
    }
    if (!this.#hasCommitted) this.#commit();
    else mini.closeRows();
    if (this.#dropsSpaces) this.#noteDrops();
    this.#end();
    return "done";
  }

  #noteDrops(): void {
    const { dropped } = this.#deps.forest;
    for (const space of spacesDroppedBy(this.#batch.bytes)) dropped.add(space, this.#timestamp);
  }

  /** Begins the next row and returns 0, or inserts or discards some rows and returns how many. */
  #beginNext(batch: BatchReader): number {
    const count = this.#sameLeafRows >= SAME_LEAF_ROWS ? this.#insertBulk() : 0;
    if (count > 0) return count;
    batch.next();
    if (this.#deps.forest.dropped.discards(batch)) {
      this.#sameLeafRows = 0;
      return 1;
    }
    this.#beginRow(batch);
    return 0;
  }

  /** Inserts the next rows together if enough of them belong to one leaf. Returns their number. */
  #insertBulk(): number {
    const batch = this.#batch;
    if (batch.tree === CATALOG_TREE) return 0; // `#beginRow` must see each marker of a drop
    if (batch.remaining < BULK_ROWS_MIN || batch.remaining > this.#bulkResumesAt) return 0;
    const { mini, horizon, shortcuts } = this.#deps;
    if (!shortcuts["bulk-insert"].isOn) return 0;
    const { bulk } = this.#tree!.writer;
    // The pause also follows a page miss. A bulk insert needs more pages at once than the pager
    // keeps for the next attempt, so in a small cache it could miss forever.
    this.#bulkResumesAt = batch.remaining - this.#bulkPauseRows;
    this.#bulkPauseRows = Math.min(2 * this.#bulkPauseRows, SLICE_ROWS);
    mini.startAttempt();
    const count = bulk.plan(this.#puts.startAfter(batch), this.#timestamp, horizon());
    if (count === 0) {
      this.#sameLeafRows = 0;
      return 0;
    }
    const row = this.#puts.reader.resetTo(batch);
    writeUndoKeys(mini.bulkKeys, row, count);
    bulk.write();
    shortcuts["bulk-insert"].noteTaken();
    if (mini.counts.isOn && batch.tree === MAIN_TREE) this.#countNewRows(count);
    batch.resetTo(row);
    this.#bulkResumesAt = batch.remaining;
    this.#bulkPauseRows = BULK_PAUSE_ROWS;
    return count;
  }

  /** Notes the batch's next rows, which a bulk insert has written. Their keys were new. */
  #countNewRows(count: number): void {
    const { counts } = this.#deps.mini;
    const row = this.#batch;
    for (let left = count; left > 0; left--) {
      row.next();
      const { bytes, keyFrom, keyTo, valueFrom, valueTo } = row;
      const prefix = prefixOf(bytes, keyFrom, keyTo);
      counts.note(this.#timestamp, prefix, keyTo - keyFrom, -1, valueTo - valueFrom);
    }
  }

  #beginRow(batch: BatchReader): void {
    const { forest, mini } = this.#deps;
    const { owner } = mini;
    this.#tree = forest.tree(batch.tree);
    const droppedSpace = spaceDroppedBy(batch);
    if (droppedSpace !== undefined) {
      this.#dropsSpaces = true;
      mini.counts.noteDrop(this.#timestamp, droppedSpace);
    }
    owner.tree = batch.tree;
    owner.key = batch.bytes;
    owner.keyFrom = batch.keyFrom;
    owner.keyTo = batch.keyTo;
    const value = this.#value;
    value.flags = batch.type === MUTATION_DELETE ? INFO_TOMBSTONE : 0;
    value.bytes = batch.bytes;
    value.from = batch.valueFrom;
    value.to = batch.valueTo;
    value.piece = undefined;
    const keyBytes = batch.keyTo - batch.keyFrom;
    if (!isLongValue(keyBytes, value.to - value.from)) return this.#beginInsert();
    const bytes = batch.bytes.subarray(value.from, value.to);
    const sharesPages = this.#deps.checkpointer.format >= FORMAT_24;
    this.#overflow.begin(bytes, sharesPages ? keyBytes : undefined);
    this.#phase = "value";
  }

  #beginInsert(): void {
    const { bytes, keyFrom, keyTo } = this.#batch;
    const { writer } = this.#tree!;
    writer.beginAt(bytes, keyFrom, keyTo, this.#timestamp);
    this.#phase = "row";
  }

  /** Runs one mini-transaction, and returns whether the row is complete. */
  #step(batch: BatchReader): boolean {
    const { mini, horizon } = this.#deps;
    if (this.#phase === "value") {
      if (this.#overflow.step()) this.#endValue();
      return false;
    }
    const { owner } = mini;
    const isOnly = batch.remaining === 0 && mini.lastBatchStart === NO_START;
    owner.isWhole = isOnly && !owner.joinsRows && !this.#hasCommitted;
    const { writer } = this.#tree!;
    if (!writer.insert(this.#value, horizon())) return false;
    this.#sameLeafRows = writer.lastFrame === this.#lastFrame ? this.#sameLeafRows + 1 : 1;
    this.#lastFrame = writer.lastFrame;
    if (owner.isWhole) this.#hasCommitted = true;
    this.#phase = "next";
    return true;
  }

  /** Call it once a long value's pages are written. The row then stores their descriptor. */
  #endValue(): void {
    const value = this.#value;
    value.piece = this.#overflow.piece;
    this.#descriptor.reset();
    writeOverflow(this.#descriptor, this.#overflow.finish());
    value.flags = INFO_OVERFLOW;
    value.bytes = this.#descriptor.buffer;
    value.from = 0;
    value.to = this.#descriptor.position;
    this.#beginInsert();
  }

  /** Commits the batch with the open record of its last rows, or else with a COMMIT record. */
  #commit(): void {
    const { mini } = this.#deps;
    if (!mini.closeRows(true)) mini.appendCommit();
    this.#hasCommitted = true;
  }

  #end(): void {
    this.#isUnderWay = false;
    this.#tree = undefined;
    this.#value.piece = undefined;
    this.#batch.release();
    if (this.#puts.bytes.length > 0) this.#puts.reader.release();
    this.#deps.mini.endBatch();
  }
}

function bulkWeight(rows: number, bytes: number): number {
  return Math.ceil(rows / BULK_ROWS_PER_ROW + bytes / BULK_BYTES_PER_ROW);
}

/** Copies the trees and keys of the next `count` rows. Undo uses the batch's encoding of them. */
function writeUndoKeys(writer: ByteWriter, row: BatchReader, count: number): void {
  const source = wordsOf(row.bytes);
  writer.reset();
  writer.varint(count);
  let { buffer } = writer;
  let target = wordsOf(buffer);
  for (let left = count; left > 0; left--) {
    const from = row.position + 1;
    row.next();
    const at = writer.claim(row.keyTo - from);
    if (writer.buffer !== buffer) target = wordsOf((buffer = writer.buffer));
    copyWords(target, at, source, from, row.keyTo - from);
  }
}

/** Reads a batch's next rows, as long as they put short values into the previous row's tree. */
class ShortPuts implements SortedRows {
  /** Not a base class, because a second object shape would slow down `next` for every batch. */
  readonly reader: BatchReader = new BatchReader();
  readonly #dropped: DroppedSpaces;
  #tree = 0;

  constructor(dropped: DroppedSpaces) {
    this.#dropped = dropped;
  }

  get bytes(): Uint8Array {
    return this.reader.bytes;
  }

  get keyFrom(): number {
    return this.reader.keyFrom;
  }

  get keyTo(): number {
    return this.reader.keyTo;
  }

  get valueFrom(): number {
    return this.reader.valueFrom;
  }

  get valueTo(): number {
    return this.reader.valueTo;
  }

  startAfter(batch: BatchReader): this {
    this.#tree = batch.tree;
    this.reader.resetTo(batch);
    return this;
  }

  next(): boolean {
    const row = this.reader;
    if (!row.next() || row.type === MUTATION_DELETE || row.tree !== this.#tree) return false;
    if (this.#dropped.discards(row)) return false;
    return !isLongValue(row.keyTo - row.keyFrom, row.valueTo - row.valueFrom);
  }
}
