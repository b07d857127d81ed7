import { ByteWriter, type Turns, compareRanges, copyBytes } from "@kvs/codec/internal";
import { type Reservation } from "@kvs/env/internal";
import { BatchReader, type TemporaryFile, encodePuts } from "@kvs/txn/internal";
import TinyQueue from "tinyqueue";
import { type SortSpace, chargeQuery } from "../language/sort/external-sorter.ts";
import type { EntryRun, PieceSize, SortedEntries } from "./entry-run.ts";

/** What is written, and read for each run, at once. */
const BLOCK: PieceSize = { entries: Infinity, bytes: 64 << 10 };
/** The memory for one run in a merge. A read of the file is rounded up at both ends. */
const READER_BYTES: number = 2 * BLOCK.bytes;

/**
 * Sorted runs of index entries in a temporary file, and their merge. A run is a sequence of blocks,
 * each of which is encoded like a batch of puts.
 *
 * Source: Knuth, The Art of Computer Programming, volume 3, 5.4.
 */
export class SpilledRuns {
  readonly #file: TemporaryFile;
  readonly #held: Reservation;
  /** For each run: the offsets at which its blocks start, followed by the offset of its end. */
  readonly #runs: number[][] = [];

  constructor(file: TemporaryFile, space: SortSpace) {
    this.#file = file;
    this.#held = chargeQuery(space, READER_BYTES);
  }

  /** Appends a sorted run. @throws {KvsError} errors of the disk. */
  async add(run: EntryRun, turns: Turns): Promise<void> {
    const writer = new ByteWriter({ initialBytes: READER_BYTES });
    const offsets = [this.#file.sizeBytes];
    for (const { bytes, bounds } of run.pieces(BLOCK)) {
      encodePuts(writer, bytes, bounds);
      await this.#file.append(writer.view());
      offsets.push(this.#file.sizeBytes);
      await turns.wait();
    }
    this.#runs.push(offsets);
  }

  /** Call it after the last `add`. @throws {KvsError} errors of the disk. */
  async complete(): Promise<void> {
    await this.#file.complete();
    this.#held.resize(READER_BYTES * this.#runs.length);
  }

  /**
   * The entries of all runs in key order. Each piece is valid until the next one is requested.
   *
   * @throws {KvsError} The errors of `TemporaryFile.read`.
   */
  async *pieces(size: PieceSize): AsyncIterable<SortedEntries> {
    const heap = new TinyQueue<RunCursor>([], compareCursors);
    for (const offsets of this.#runs) {
      const cursor = new RunCursor(this.#file, offsets);
      if (await cursor.nextBlock()) heap.push(cursor);
    }
    const writer = new ByteWriter();
    while (heap.length > 0) {
      const bounds: number[] = [];
      writer.reset();
      while (heap.length > 0 && bounds.length < 3 * size.entries && writer.position < size.bytes) {
        const cursor = heap.pop()!;
        copyEntry(cursor.row, writer, bounds);
        if (cursor.row.next() || (await cursor.nextBlock())) heap.push(cursor);
      }
      yield { bytes: writer.buffer, bounds };
    }
  }

  async close(): Promise<void> {
    this.#held.release();
    await this.#file.close();
  }
}

/** The position of a merge in one run. */
class RunCursor {
  readonly row: BatchReader = new BatchReader();
  readonly #file: TemporaryFile;
  readonly #offsets: readonly number[];
  #block = 0;

  constructor(file: TemporaryFile, offsets: readonly number[]) {
    this.#file = file;
    this.#offsets = offsets;
  }

  /** Moves `row` to the first entry of the next block. Returns false at the end of the run. */
  async nextBlock(): Promise<boolean> {
    const from = this.#offsets[this.#block++]!;
    const to = this.#offsets[this.#block];
    return to !== undefined && this.row.reset(await this.#file.read(from, to)).next();
  }
}

function compareCursors({ row: left }: RunCursor, { row: right }: RunCursor): number {
  const { bytes, keyFrom, keyTo } = left;
  return compareRanges(bytes, keyFrom, keyTo, right.bytes, right.keyFrom, right.keyTo);
}

function copyEntry(row: BatchReader, writer: ByteWriter, bounds: number[]): void {
  const keyBytes = row.keyTo - row.keyFrom;
  const valueBytes = row.valueTo - row.valueFrom;
  const at = writer.claim(keyBytes + valueBytes);
  copyBytes(writer.buffer, at, row.bytes, row.keyFrom, keyBytes);
  copyBytes(writer.buffer, at + keyBytes, row.bytes, row.valueFrom, valueBytes);
  bounds.push(at, at + keyBytes, writer.position);
}
