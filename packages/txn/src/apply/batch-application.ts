import { BASELINE_FORMAT, ByteWriter } from "@kvs/codec/internal";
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
import { BatchReader, MUTATION_DELETE } from "../base/batch-format.ts";
import type { CommitStream } from "./commit-stream.ts";
import { type ActiveBatch, NO_START, RECORD_COMMIT } from "../log/engine-record.ts";
import { type Forest, type TreeHandle } from "../trees/forest.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { SLICE_LOG_BYTES } from "../log/space-reservation.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** Rows, and bytes of log, after which a batch lets the event loop run: about 2 ms. */
const SLICE_ROWS = 256;
/** Bytes of values compressed in one turn: about two milliseconds. */
const SLICE_PACKED_BYTES: number = 512 << 10;
/** After so many rows in a row have gone into one leaf, the next ones are offered to a bulk insert. */
const SAME_LEAF_ROWS = 3;
/** Rows that go one by one after a bulk insert has taken none. The pause doubles with each further refusal. */
const BULK_PAUSE_ROWS = 4;
/** For the length of a slice, so many rows of a bulk insert count as one row, and so do so many of their bytes. */
const BULK_ROWS_PER_ROW = 8;
const BULK_BYTES_PER_ROW = 1024;

/** What `run` came to. */
export type ApplicationState = "done" | "slice-over";

export interface ApplicationDependencies {
  readonly forest: Forest;
  readonly mini: MiniTransaction;
  readonly wal: Wal;
  readonly guard: MutationGuard;
  /** No reader, now or later, reads below it. */
  readonly horizon: () => Timestamp;
  /** What compresses long values; `undefined` if they are kept as they are. */
  readonly packing?: ValuePacking | undefined;
  /** Tells the store's durable format, which decides whether long values get tails that share pages. */
  readonly checkpointer: { readonly format: number };
  /** Logs each batch as it is; `undefined` if the store has none. */
  readonly stream?: CommitStream | undefined;
  readonly shortcuts: Shortcuts;
}

/**
 * Applies one batch after another to the trees. Rows that need nothing else share a mini-transaction, as
 * many as follow each other. The last record commits. Where ascending rows crowd into a leaf, a `BulkInsert`
 * writes whole leaves of them.
 *
 * `run` may be left by a page miss at any point between two mini-transactions, and goes on there
 * when called again.
 */
export class BatchApplication extends ManyFields {
  readonly #deps: ApplicationDependencies;
  readonly #overflow: OverflowWriter;
  readonly #descriptor = new ByteWriter();
  readonly #record = new ByteWriter();
  readonly #value: { -readonly [Field in keyof RowValue]: RowValue[Field] } = {
    flags: 0,
    bytes: new Uint8Array(0),
    from: 0,
    to: 0,
    piece: undefined,
  };
  readonly #batch = new BatchReader();
  readonly #puts = new ShortPuts();
  /** The leaf of the latest row, and how many rows in a row went there. */
  #lastFrame = -1;
  #sameLeafRows = 0;
  /** No bulk insert is tried while more rows remain; and the length of the next such pause. */
  #bulkResumesAt = 0;
  #bulkPauseRows = 0;
  #isUnderWay = false;
  #timestamp: Timestamp = 0;
  #tree: TreeHandle | undefined = undefined;
  #phase: "next" | "value" | "row" = "next";
  #hasCommitted = false;
  /** Whether the commit stream has yet to log the batch under way. */
  #isUnrecorded = false;

  constructor(deps: ApplicationDependencies) {
    super();
    this.#deps = deps;
    this.#overflow = new OverflowWriter(deps.mini, deps.packing);
  }

  /** Begins a batch. Its timestamp is newer than every one before. */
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
    this.#isUnrecorded = this.#deps.stream !== undefined;
    mini.beginBatch(timestamp);
    mini.owner.joinsRows = this.#batch.remaining > 1;
  }

  /** Whether the log holds the decision on the batch under way. */
  get hasCommitted(): boolean {
    return this.#hasCommitted;
  }

  /**
   * Aborts the batch under way.
   *
   * @returns What has to be taken back, in this turn: what it left in the log, if anything.
   */
  abandon(error: unknown): ActiveBatch | undefined {
    const { guard, mini } = this.#deps;
    if (this.#hasCommitted) guard.poison(error); // nobody can take back a decision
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
        mini.closeRows(); // what stopped between two rows leaves those before whole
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
    this.#end();
    return "done";
  }

  /** Begins the next row and returns 0, or inserts several in bulk and returns how many. */
  #beginNext(batch: BatchReader): number {
    const count = this.#sameLeafRows >= SAME_LEAF_ROWS ? this.#insertBulk() : 0;
    if (count > 0) return count;
    batch.next();
    this.#beginRow(batch);
    return 0;
  }

  /** Inserts the next rows in one mini-transaction, if enough of them belong to one leaf. Returns how many. */
  #insertBulk(): number {
    const batch = this.#batch;
    if (batch.remaining < BULK_ROWS_MIN || batch.remaining > this.#bulkResumesAt) return 0;
    const { mini, horizon, shortcuts } = this.#deps;
    if (!shortcuts["bulk-insert"].isOn) return 0;
    const { bulk } = this.#tree!.writer;
    // The pause also follows a page miss. A bulk insert needs more pages at once than the pager keeps for the next attempt,
    // so in a small cache it could miss for ever.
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
    batch.resetTo(row);
    this.#bulkResumesAt = batch.remaining;
    this.#bulkPauseRows = BULK_PAUSE_ROWS;
    return count;
  }

  #beginRow(batch: BatchReader): void {
    const { forest, mini } = this.#deps;
    const { owner } = mini;
    this.#tree = forest.tree(batch.tree);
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
    const sharesPages = this.#deps.checkpointer.format >= BASELINE_FORMAT;
    this.#overflow.begin(bytes, sharesPages ? keyBytes : undefined);
    this.#phase = "value";
  }

  #beginInsert(): void {
    const { bytes, keyFrom, keyTo } = this.#batch;
    const { writer } = this.#tree!;
    writer.beginAt(bytes, keyFrom, keyTo, this.#timestamp);
    this.#phase = "row";
  }

  /** One mini-transaction. Returns whether the row is complete. */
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

  /** The pages of a long value are written: the row holds their descriptor. */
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

  /** With the record of the last rows, if they share one; else with one of its own. */
  #commit(): void {
    if (this.#deps.mini.closeRows(true)) this.#hasCommitted = true;
    else this.#appendCommit();
  }

  #appendCommit(): void {
    const { wal, mini } = this.#deps;
    this.#record.reset();
    this.#record.u64(this.#timestamp);
    this.#record.u64(mini.lastBatchStart);
    wal.append(RECORD_COMMIT, this.#record.view());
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

/** Reads so many rows, and writes their trees and keys. A batch has them in the same form, behind the type of a mutation. */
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

/** The next rows of a batch, as far as they put short values into the tree of the row before them. */
class ShortPuts implements SortedRows {
  /** A subclass of the reader would give `next` a second shape to look for, in every batch. */
  readonly reader: BatchReader = new BatchReader();
  #tree = 0;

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
    return !isLongValue(row.keyTo - row.keyFrom, row.valueTo - row.valueFrom);
  }
}
