import { concatBytes } from "@kvs/codec/internal";
import { ManyFields, requireInteger, requireObject } from "@kvs/env/internal";

import {
  type CursorOptions,
  type Fragment,
  LogCursor,
  type PayloadRange,
  type Rejection,
  type SegmentSource,
  payloadOf,
} from "./log-cursor.ts";
import { type Lsn } from "./geometry.ts";
import { FIRST_FRAGMENT, IN_BLOCK, LAST_FRAGMENT, WHOLE_RECORD } from "./record-format.ts";
import { type RecordOpener } from "./record-opener.ts";
import {
  BlockCollector,
  type WholeBlock,
  contentsOf,
  isInBlock,
  blockDistance,
} from "./block-seal.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { damagedAt } from "./tail-repair.ts";
import { busy } from "./wal-error.ts";

/** A batch ends at this size, because one chunk of compressed records can expand to gigabytes. */
const RESTORED_BYTES_MAX: number = 4 << 20;

/** A record as `Wal.read` and `Wal.scan` return it. */
export interface WalRecord {
  /** The `kind` that the record was written with. */
  readonly kind: number;
  /** The position where the record begins, which `read` accepts. */
  readonly start: Lsn;
  /** The position where the record ends. */
  readonly lsn: Lsn;
  /** The record's bytes. From `scan`, they are valid only until the next batch is read. */
  readonly payload: Uint8Array;
}

/**
 * Internal to KVS. A record whose payload is given as a range of a shared buffer, instead of as a
 * separate view.
 */
export interface RecordSpan extends PayloadRange {
  readonly kind: number;
  readonly start: number;
  readonly lsn: number;
}

export interface ReaderOptions extends CursorOptions {
  readonly opener: RecordOpener;
  /**
   * Returns the current end of the durable log. The reader stops there, and can continue once the
   * end has advanced.
   */
  readonly limit: () => number;
  /** Called with all records of each block that the reader decrypts. */
  readonly onBlock?: (records: readonly WalRecord[]) => void;
  /**
   * Called before the first record is reported as damaged. It should throw if the real cause is an
   * invalid `from`.
   */
  readonly checkFrom?: (() => Promise<void>) | undefined;
}

/**
 * The low-level reader that `Wal.scan` returns; its constructor is internal. Prefer `Wal.records`, whose payloads stay valid.
 *
 * It reads records in order, in large chunks. It holds one chunk of 1 MiB or the largest record in
 * memory, and the same amount again for encrypted blocks.
 *
 * If it starts inside an encrypted block, it reads from the block's first fragment, because a block
 * can only be decrypted whole.
 *
 * Calls on one reader must not overlap.
 */
export class WalReader extends ManyFields implements AsyncIterable<readonly WalRecord[]> {
  readonly #source: SegmentSource;
  readonly #options: ReaderOptions;
  readonly #opener: RecordOpener;
  readonly #limit: () => number;
  readonly #block: BlockCollector = new BlockCollector();
  #cursor: LogCursor;
  #hasBegunAnew = false;
  #parts: Uint8Array[] = [];
  #partStart: number | undefined;
  #position: Lsn;
  /** What the next call throws: the record at `#position` cannot be opened. */
  #failure: { readonly error: unknown } | undefined;
  #batch: readonly WalRecord[] = [];
  #next = 0;
  #isReading = false;
  /** Bytes of the current batch that were decrypted, decompressed or joined from fragments. */
  #restoredBytes = 0;

  constructor(options: ReaderOptions) {
    super();
    requireObject("options", options);
    requireObject("options.source", options.source);
    requireInteger("options.from", options.from, 0);
    this.#source = options.source;
    this.#options = options;
    this.#cursor = new LogCursor(options);
    this.#opener = options.opener;
    this.#limit = options.limit;
    this.#position = this.#cursor.recordLsn;
  }

  /**
   * The end of the last record that was read, which is where the next record begins or will begin.
   */
  get position(): Lsn {
    return this.#position;
  }

  /**
   * Returns the next records: as many as one disk read provides, and at least one. The payloads are
   * views that are valid only until the next call.
   *
   * @returns `undefined` at the end of the durable log. Later calls return records added since.
   * @throws {KvsError} `WAL_DAMAGED`, `WAL_KEY_UNKNOWN`, `WAL_NOT_AUTHENTIC`; `WAL_TRUNCATED` if
   *   `truncateBefore` has removed the next record; disk errors.
   */
  async nextBatch(): Promise<readonly WalRecord[] | undefined> {
    return (await this.nextSpans())?.map(toRecord);
  }

  /**
   * Internal to KVS. Reads the next records like `nextBatch`, without creating a view for each
   * payload.
   */
  async nextSpans(): Promise<readonly RecordSpan[] | undefined> {
    if (this.#isReading) throw busy("this reader");
    this.#isReading = true;
    try {
      return await this.#read();
    } finally {
      this.#isReading = false;
    }
  }

  /**
   * Returns the next record, or `undefined` at the end of the durable log. It reads through
   * {@link WalReader.nextBatch}, so the same errors and payload lifetime apply.
   */
  async next(): Promise<WalRecord | undefined> {
    if (this.#next >= this.#batch.length) {
      this.#batch = (await this.nextBatch()) ?? [];
      this.#next = 0;
    }
    return this.#batch[this.#next++];
  }

  /** Iterates over batches of records, up to the end of the durable log. */
  async *[Symbol.asyncIterator](): AsyncIterator<readonly WalRecord[]> {
    for (;;) {
      const batch = await this.nextBatch();
      if (batch === undefined) return;
      yield batch;
    }
  }

  async #read(): Promise<readonly RecordSpan[] | undefined> {
    const batch: RecordSpan[] = [];
    this.#restoredBytes = 0;
    for (;;) {
      const limit = this.#limit();
      const rejection = this.#collectChunk(limit, batch);
      if (batch.length > 0) return batch; // the next call meets the same fault, and reports it
      if (this.#failure !== undefined) throw this.#failure.error;
      if (rejection !== undefined) {
        if (this.#cursor.position === this.#options.from) await this.#options.checkFrom?.();
        throw damagedAt(this.#source, rejection, undefined);
      }
      if (this.#cursor.position >= limit) return undefined;
      await this.#cursor.fill();
    }
  }

  /** Adds the records before `limit` that need no further read to `batch`. Returns the fault that ended them, if any. */
  #collectChunk(limit: number, batch: RecordSpan[]): Rejection | undefined {
    while (this.#cursor.position < limit) {
      if (this.#failure !== undefined || this.#restoredBytes >= RESTORED_BYTES_MAX) break;
      const step = this.#cursor.step();
      if (step?.type !== "fragment") return step;
      this.#collect(step, batch);
    }
    return undefined;
  }

  /** Adds a fragment to its record or block, and what is whole with it to `batch`. */
  #collect(fragment: Fragment, batch: RecordSpan[]): void {
    const { flags, start } = fragment;
    if (flags === WHOLE_RECORD && start < this.#opener.sealedFrom) {
      this.#position = fragment.lsn as Lsn;
      batch.push(fragment);
      return;
    }
    try {
      if (isInBlock(flags)) {
        this.#collectBlock(fragment, batch);
        return;
      }
      const record = this.#collectPart(fragment);
      if (record !== undefined) batch.push(toSpan(record));
    } catch (error) {
      this.#failure = { error };
    }
  }

  #collectBlock(fragment: Fragment, batch: RecordSpan[]): void {
    if ((fragment.flags & IN_BLOCK) !== 0 && !this.#block.isOpen) {
      this.#beginWithBlock(fragment);
      return;
    }
    const block = this.#block.add(fragment);
    if (block === undefined) return;
    const records = openBlock(block, this.#opener);
    this.#options.onBlock?.(records);
    for (const record of records) {
      if (record.start < this.#options.from) continue;
      batch.push(toSpan(record));
      this.#restoredBytes += record.payload.length;
      this.#position = record.lsn;
    }
  }

  /** The walk began inside a block: it begins anew where the block does. */
  #beginWithBlock(fragment: Fragment): void {
    const { start } = fragment;
    const from = start - blockDistance(payloadOf(fragment));
    const base = this.#source.geometry.baseOf(start);
    if (this.#hasBegunAnew || from < base + SEGMENT_HEADER_BYTES) {
      const rejection = { type: "rejection", position: start, base, reason: "sequence" } as const;
      throw damagedAt(this.#source, rejection, undefined);
    }
    this.#hasBegunAnew = true;
    this.#cursor = new LogCursor({ ...this.#options, from, mayBeginInside: false });
  }

  /** A part of a record, or one that has to be opened. */
  #collectPart(fragment: Fragment): WalRecord | undefined {
    const { kind, flags } = fragment;
    const isFirst = (flags & FIRST_FRAGMENT) !== 0;
    const isLast = (flags & LAST_FRAGMENT) !== 0;
    if (isFirst) this.#partStart = fragment.start;
    const start = this.#partStart;
    // Opened in any case: else a record could be hidden by making it look like the rest of another.
    const content = this.#opener.open(fragment, fragment.start, payloadOf(fragment));
    if (start === undefined) {
      if (isLast) this.#position = fragment.lsn as Lsn;
      return undefined; // the rest of a record that was dropped
    }
    // The chunk will be filled anew before the rest is there.
    this.#parts.push(isFirst && isLast ? content : content.slice());
    if (!isLast) return undefined;
    const whole = this.#opener.restore(flags, start, concatBytes(this.#parts));
    this.#restoredBytes += whole.length;
    this.#parts = [];
    this.#partStart = undefined;
    this.#position = fragment.lsn as Lsn;
    return { kind, start: start as Lsn, lsn: this.#position, payload: whole };
  }
}

function toSpan({ kind, start, lsn, payload }: WalRecord): RecordSpan {
  return { kind, start, lsn, bytes: payload, from: 0, to: payload.length };
}

function toRecord(span: RecordSpan): WalRecord {
  const { kind, bytes } = span;
  const payload = span.to - span.from === bytes.length ? bytes : payloadOf(span);
  return { kind, start: span.start as Lsn, lsn: span.lsn as Lsn, payload };
}

/**
 * The records of a block, which is opened in place: views of its text, but for what was compressed.
 *
 * @throws {KvsError} as `RecordOpener`.
 */
export function openBlock(block: WholeBlock, opener: RecordOpener): readonly WalRecord[] {
  opener.openBlock(block);
  const records: WalRecord[] = [];
  for (const { header, content } of contentsOf(block)) {
    const { kind, flags, start, lsn } = header;
    const payload = opener.restore(flags, start, content);
    records.push({ kind, start: start as Lsn, lsn: lsn as Lsn, payload });
  }
  return records;
}
