import { ByteWriter, type Turns } from "@kvs/codec/internal";
import { type Reservation, type Soon } from "@kvs/env/internal";
import { type TemporaryFile } from "@kvs/txn/internal";
import { wordAt } from "../stored/encoded-values.ts";
import { ENTRY_HEAD_BYTES, type PieceSize, type RunCursor, mergedPieces } from "./sorted-runs.ts";

/** What is written at once. */
const WRITTEN: PieceSize = { entries: Infinity, bytes: 64 << 10 };
/** `TemporaryFile` reads whole blocks of this size. Reads end with a block, so none is read twice. */
export const BLOCK_BYTES: number = 32 << 10;
/** The most blocks that are read at once for a run. */
const READ_BLOCKS_MAX = 8;
/** The memory in which a merge reads its runs. */
export const MERGE_BYTES: number = 4 << 20;

/** A run in the file. */
export interface SpilledRun {
  readonly from: number;
  readonly to: number;
  /** The length of its longest key. A merge holds one whole key of each run. */
  readonly keyBytes: number;
}

/**
 * Sorted runs in a temporary file, one behind the other, for sorts and index builds. A run is a
 * sequence of entries as `mergedPieces` writes them.
 */
export class SpilledRuns {
  readonly runs: SpilledRun[] = [];
  readonly #file: TemporaryFile;
  readonly #held: Reservation;

  /** @param held Counts the memory of a merge, and is released with the file. */
  constructor(file: TemporaryFile, held: Reservation) {
    this.#file = file;
    this.#held = held;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  /** Merges some runs, and appends them as one. @throws {KvsError} errors of the disk. */
  async add(cursors: readonly RunCursor[], turns: Turns): Promise<void> {
    const writer = new ByteWriter({ initialBytes: 2 * WRITTEN.bytes });
    const from = this.#file.sizeBytes;
    let keyBytes = 0;
    for await (const { bounds } of mergedPieces(cursors, WRITTEN, writer)) {
      for (let at = 0; at < bounds.length; at += 3)
        keyBytes = Math.max(keyBytes, bounds[at + 1]! - bounds[at]!);
      await this.#file.append(writer.view());
      await turns.wait();
    }
    this.runs.push({ from, to: this.#file.sizeBytes, keyBytes });
  }

  /** Call it after the last `add`. @throws {KvsError} errors of the disk. */
  complete(): Promise<void> {
    return this.#file.complete();
  }

  /**
   * Returns a cursor for each of these runs, for one merge. Their reads share `memoryBytes`, but
   * take at least a block each. They throw the errors of `TemporaryFile.read`.
   */
  cursors(runs: readonly SpilledRun[] = this.runs, memoryBytes: number = MERGE_BYTES): RunCursor[] {
    const blocks = Math.floor(memoryBytes / runs.length / BLOCK_BYTES);
    const readBytes = BLOCK_BYTES * Math.max(1, Math.min(blocks, READ_BLOCKS_MAX));
    this.#held.resize(runs.reduce((bytes, { keyBytes }) => bytes + keyBytes + readBytes, 0));
    return runs.map((run) => new FileCursor(this.#file, run, readBytes));
  }

  async close(): Promise<void> {
    this.#held.release();
    await this.#file.close();
  }
}

/** Reads a run in chunks. A value that reaches beyond the chunk is read only when it is copied. */
class FileCursor implements RunCursor {
  bytes: Uint8Array = new Uint8Array(0);
  keyFrom = 0;
  keyTo = 0;
  readonly #file: TemporaryFile;
  readonly #readBytes: number;
  /** The bytes that were read last, and their offset in the file. */
  #chunk = this.bytes;
  #chunkFrom = 0;
  /** Offsets in the file: of the current value, of the next entry, and of the run's end. */
  #valueFrom = 0;
  #nextFrom: number;
  readonly #runTo: number;

  constructor(file: TemporaryFile, run: SpilledRun, readBytes: number) {
    this.#file = file;
    this.#readBytes = readBytes;
    this.#nextFrom = run.from;
    this.#runTo = run.to;
  }

  next(): Soon<boolean> {
    if (this.#nextFrom === this.#runTo) return false;
    const chunk = this.#chunk;
    const at = this.#nextFrom - this.#chunkFrom;
    const keyFrom = at + ENTRY_HEAD_BYTES;
    if (keyFrom > chunk.length || keyFrom + wordAt(chunk, at) > chunk.length) return this.#gather();
    return this.#enter(chunk, at);
  }

  copyEntry(writer: ByteWriter): Promise<void> | undefined {
    const { bytes, keyFrom, keyTo } = this;
    const valueBytes = this.#nextFrom - this.#valueFrom;
    if (keyTo + valueBytes <= bytes.length) {
      writer.bytesOf(bytes, keyFrom - ENTRY_HEAD_BYTES, keyTo + valueBytes);
      return undefined;
    }
    writer.reserve(ENTRY_HEAD_BYTES + keyTo - keyFrom + valueBytes);
    writer.bytesOf(bytes, keyFrom - ENTRY_HEAD_BYTES, keyTo);
    return this.#copy(writer, this.#valueFrom, this.#nextFrom);
  }

  /** Moves to the entry whose head is at `at`, and whose key follows it in `bytes`. */
  #enter(bytes: Uint8Array, at: number): true {
    this.bytes = bytes;
    this.keyFrom = at + ENTRY_HEAD_BYTES;
    this.keyTo = this.keyFrom + wordAt(bytes, at);
    this.#valueFrom = this.#nextFrom + this.keyTo - at;
    this.#nextFrom = this.#valueFrom + wordAt(bytes, at + 4);
    return true;
  }

  /** Moves to an entry whose head or key reaches beyond the chunk. */
  async #gather(): Promise<boolean> {
    const writer = new ByteWriter({ initialBytes: 64 });
    const keyFrom = this.#nextFrom + ENTRY_HEAD_BYTES;
    await this.#copy(writer, this.#nextFrom, keyFrom);
    const keyBytes = wordAt(writer.buffer, 0);
    writer.reserve(keyBytes);
    await this.#copy(writer, keyFrom, keyFrom + keyBytes);
    return this.#enter(writer.view(), 0);
  }

  /** Appends the bytes [from, to) of the file, which do not start before the chunk. */
  async #copy(writer: ByteWriter, from: number, to: number): Promise<void> {
    for (let at = from; at < to;) {
      if (at >= this.#chunkFrom + this.#chunk.length) {
        const chunkTo = Math.min(this.#runTo, at - (at % BLOCK_BYTES) + this.#readBytes);
        this.#chunk = await this.#file.read(at, chunkTo);
        this.#chunkFrom = at;
      }
      const end = Math.min(to, this.#chunkFrom + this.#chunk.length);
      writer.bytesOf(this.#chunk, at - this.#chunkFrom, end - this.#chunkFrom);
      at = end;
    }
  }
}
