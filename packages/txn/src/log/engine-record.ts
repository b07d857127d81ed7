import { ByteReader, type ByteWriter } from "@kvs/codec";
import { type PageId, type Extent, toPageId } from "@kvs/pager";
import { type Timestamp } from "../base/timestamp.ts";
import { txnError } from "../base/txn-error.ts";

/**
 * What the engine writes into its log. The log adds length, kind, previous LSN, epoch and checksum
 * to each record.
 *
 *   MINI               flags (1) undo (1) [ timestamp (8) previousStart (8) ] [ row | pages | rows ] [ counts ] op*
 *   COMMIT             timestamp (8) previousStart (8) [ counts ]
 *   BEGIN_CHECKPOINT   count (varint) { timestamp (8) firstStart (8) lastStart (8) }* [ counts ]
 *   END_CHECKPOINT     beginLsn (8)
 *   COMPENSATION       as MINI; previousStart is where undo goes on
 *   END_OF_UNDO        timestamp (8)
 *   PADDING            bytes that mean nothing, to go on in the next segment
 *   BATCH              timestamp (8) previous (8) batch: see commit-stream.ts
 *
 *   flags: bit 0 belongs to a batch (timestamp and previousStart follow), bit 1 ends and commits it,
 *          bit 2 has counts
 *   undo:  0 none, 1 row, 2 pages, 3 rows
 *   row:   tree (varint) keyLength (varint) key, if undo is 1
 *   pages: count (varint) { first (varint) pages (varint) }*, if undo is 2
 *   rows:  count (varint) row*, if undo is 3
 *   counts: count (varint) { prefix (varint) rows keyBytes valueBytes (zigzag varints) }*: see row-counts.ts
 *
 * A batch's timestamp is its transaction id and the version of its rows. `previousStart` is where the
 * batch's record before this one begins, so that undo finds its way back; 0 for the first.
 * A MINI is one mini-transaction: it is redone whole or not at all. Ops: page-op.ts of `@kvs/btree`.
 *
 * Format: docs/formats/engine-log.md. Source: Mohan et al., "ARIES" (1992), §5 and §6.
 */
export const RECORD_MINI = 1;
export const RECORD_COMMIT = 2;
export const RECORD_BEGIN_CHECKPOINT = 3;
export const RECORD_END_CHECKPOINT = 4;
export const RECORD_COMPENSATION = 5;
export const RECORD_END_OF_UNDO = 6;
export const RECORD_PADDING = 7;
export const RECORD_BATCH = 8;

const KIND_NAMES = [
  "MINI",
  "COMMIT",
  "BEGIN_CHECKPOINT",
  "END_CHECKPOINT",
  "COMPENSATION",
  "END_OF_UNDO",
  "PADDING",
  "BATCH",
];

/**
 * Internal to KVS.
 * Returns the name of a log record kind, for tools that display a log.
 */
export function recordKindName(kind: number): string {
  return KIND_NAMES[kind - RECORD_MINI] ?? `unknown kind ${kind}`;
}

export const MINI_IN_BATCH = 1;
export const MINI_COMMITS = 2;
export const MINI_HAS_COUNTS = 4;
const MINI_FLAGS_MAX = 7;

export const UNDO_NONE = 0;
export const UNDO_ROW = 1;
export const UNDO_PAGES = 2;
export const UNDO_ROWS = 3;

/** No record: batches begin behind the log's first header. */
export const NO_START = 0;

/** A row to remove: the tree's number, and where in the record its key is. */
export interface UndoRow {
  readonly tree: number;
  readonly keyFrom: number;
  readonly keyTo: number;
}

/** The head of a MINI or COMPENSATION record. */
export interface MiniHead {
  readonly flags: number;
  readonly undo: number;
  /** 0 unless it belongs to a batch. */
  readonly timestamp: Timestamp;
  readonly previousStart: number;
  /** The rows to remove, if `undo` is `UNDO_ROW` or `UNDO_ROWS`. */
  readonly rows: readonly UndoRow[];
  /** The pages to give back, if `undo` is `UNDO_PAGES`. */
  readonly extents: readonly Extent<PageId>[];
  /** Where the ops begin. */
  readonly opsFrom: number;
}

/**
 * Reads the head of a MINI or COMPENSATION record.
 *
 * @throws {KvsError} `TXN_DAMAGED_LOG`.
 */
export function readMiniHead(payload: Uint8Array): MiniHead {
  return guarded(() => {
    const reader = new ByteReader(payload);
    const flags = reader.u8();
    const undo = reader.u8();
    const isInBatch = (flags & MINI_IN_BATCH) !== 0;
    const timestamp = isInBatch ? reader.u64() : 0;
    const previousStart = isInBatch ? reader.u64() : NO_START;
    if (undo > UNDO_ROWS || flags > MINI_FLAGS_MAX)
      throw txnError("TXN_DAMAGED_LOG", "the write-ahead log has a record of an unknown type");
    const count = undo === UNDO_ROWS ? reader.varint() : Number(undo === UNDO_ROW);
    const rows = count > 0 ? readRows(reader, count) : NO_ROWS;
    const extents = undo === UNDO_PAGES ? readExtents(reader) : NO_EXTENTS;
    if ((flags & MINI_HAS_COUNTS) !== 0) addRowCounts(reader, undefined);
    const opsFrom = reader.position;
    return { flags, undo, timestamp, previousStart, rows, extents, opsFrom };
  });
}

const NO_ROWS: readonly UndoRow[] = [];

function readRows(reader: ByteReader, count: number): UndoRow[] {
  const rows: UndoRow[] = [];
  for (let at = 0; at < count; at++) {
    const tree = reader.varint();
    const keyBytes = reader.varint();
    const keyFrom = reader.position;
    reader.skip(keyBytes);
    rows.push({ tree, keyFrom, keyTo: reader.position });
  }
  return rows;
}

const NO_EXTENTS: readonly Extent<PageId>[] = [];

function readExtents(reader: ByteReader): Extent<PageId>[] {
  const count = reader.varint();
  const extents: Extent<PageId>[] = [];
  for (let at = 0; at < count; at++) {
    extents.push({ first: toPageId(reader.varint()), count: reader.varint() });
  }
  return extents;
}

/** A batch that is not decided: what the log says of it. */
export interface ActiveBatch {
  readonly timestamp: Timestamp;
  /** Where its first and its latest record begin. */
  readonly firstStart: number;
  readonly lastStart: number;
}

export function writeBeginCheckpoint(writer: ByteWriter, active: readonly ActiveBatch[]): void {
  writer.varint(active.length);
  for (const batch of active) {
    writer.u64(batch.timestamp);
    writer.u64(batch.firstStart);
    writer.u64(batch.lastStart);
  }
}

/** The contents of a BEGIN_CHECKPOINT record. */
interface BeginCheckpoint {
  readonly active: ActiveBatch[];
  readonly counts: RowCountTable | undefined;
}

/** @throws {KvsError} `TXN_DAMAGED_LOG`. */
export function readBeginCheckpoint(payload: Uint8Array): BeginCheckpoint {
  return guarded(() => {
    const reader = new ByteReader(payload);
    const count = reader.varint();
    const active: ActiveBatch[] = [];
    for (let at = 0; at < count; at++) {
      active.push({
        timestamp: reader.u64(),
        firstStart: reader.u64(),
        lastStart: reader.u64(),
      });
    }
    const counts: RowCountTable | undefined = reader.remaining > 0 ? new Map() : undefined;
    if (counts !== undefined) addRowCounts(reader, counts);
    return { active, counts };
  });
}

/** The live rows under a key prefix, or a change of them. Values count as uncompressed. */
export interface RowCount {
  readonly rows: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Counts by prefix. */
export type RowCountTable = Map<number, { -readonly [Field in keyof RowCount]: number }>;

/** Writes one element of `counts`. */
export function writeRowCount(writer: ByteWriter, prefix: number, count: RowCount): void {
  writer.varint(prefix);
  writer.varint(toZigzag(count.rows));
  writer.varint(toZigzag(count.keyBytes));
  writer.varint(toZigzag(count.valueBytes));
}

/** Reads `counts`, and adds them to the table if there is one. */
function addRowCounts(reader: ByteReader, table: RowCountTable | undefined): void {
  for (let left = reader.varint(); left > 0; left--) {
    const prefix = reader.varint();
    let count = table?.get(prefix);
    if (count === undefined) {
      count = { rows: 0, keyBytes: 0, valueBytes: 0 };
      table?.set(prefix, count);
    }
    count.rows += fromZigzag(reader.varint());
    count.keyBytes += fromZigzag(reader.varint());
    count.valueBytes += fromZigzag(reader.varint());
  }
}

function toZigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * Math.abs(value);
}

function fromZigzag(value: number): number {
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}

/**
 * Adds the counts of a COMMIT record to the table, and returns whether the record has any.
 *
 * @throws {KvsError} `TXN_DAMAGED_LOG`.
 */
export function addCountsOfCommit(payload: Uint8Array, table: RowCountTable | undefined): boolean {
  return guarded(() => {
    const reader = new ByteReader(payload);
    reader.skip(16);
    if (reader.remaining === 0) return false;
    addRowCounts(reader, table);
    return true;
  });
}

/** The timestamp that COMMIT, END_OF_UNDO and BATCH begin with. @throws {KvsError} `TXN_DAMAGED_LOG`. */
export function readTimestamp(payload: Uint8Array): Timestamp {
  return guarded(() => new ByteReader(payload).u64());
}

function guarded<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw damagedRecord(error);
  }
}

function damagedRecord(cause?: unknown): Error {
  const message = "a record in the write-ahead log is damaged; restore the store from a backup";
  return txnError("TXN_DAMAGED_LOG", message, { cause });
}

/**
 * The head of a MINI or COMPENSATION record, as far as analysis and redo need it: one object reads
 * record after record and allocates nothing. Undo reads all of it, with `readMiniHead`.
 */
export class MiniHeadReader {
  flags = 0;
  /** 0 unless it belongs to a batch. */
  timestamp: Timestamp = 0;
  previousStart: number = NO_START;
  /** Where the ops begin in the bytes that were read. */
  opsFrom = 0;
  readonly #reader = new ByteReader(new Uint8Array(0));

  /**
   * @param table Gets the record's counts added, if the record has any.
   * @throws {KvsError} `TXN_DAMAGED_LOG`.
   */
  read(bytes: Uint8Array, from: number, to: number, table?: RowCountTable): void {
    const reader = this.#reader;
    try {
      reader.reset(bytes, from, to);
      this.flags = reader.u8();
      const undo = reader.u8();
      const isInBatch = (this.flags & MINI_IN_BATCH) !== 0;
      this.timestamp = isInBatch ? reader.u64() : 0;
      this.previousStart = isInBatch ? reader.u64() : NO_START;
      skipUndoData(reader, undo);
      if ((this.flags & MINI_HAS_COUNTS) !== 0) addRowCounts(reader, table);
      this.opsFrom = reader.position;
      if (undo > UNDO_ROWS || this.flags > MINI_FLAGS_MAX) throw damagedRecord();
    } catch (error) {
      throw damagedRecord(error);
    }
  }
}

function skipUndoData(reader: ByteReader, undo: number): void {
  if (undo === UNDO_ROW || undo === UNDO_ROWS) {
    for (let left = undo === UNDO_ROW ? 1 : reader.varint(); left > 0; left--) {
      reader.varint();
      reader.skip(reader.varint());
    }
  } else if (undo === UNDO_PAGES) {
    for (let left = reader.varint(); left > 0; left--) {
      reader.varint();
      reader.varint();
    }
  }
}
