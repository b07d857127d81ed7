import { type Environment } from "@kvs/env";
import { type PageFileHeader, type Pager } from "@kvs/pager";
import { type RecordSpan, type Wal } from "@kvs/wal";
import {
  type ActiveBatch,
  MINI_COMMITS,
  MINI_HAS_COUNTS,
  MINI_IN_BATCH,
  MiniHeadReader,
  RECORD_BATCH,
  RECORD_BEGIN_CHECKPOINT,
  RECORD_COMMIT,
  RECORD_COMPENSATION,
  RECORD_END_CHECKPOINT,
  RECORD_END_OF_UNDO,
  RECORD_MINI,
  RECORD_PADDING,
  type RowCountTable,
  addCountsOfCommit,
  readBeginCheckpoint,
  readTimestamp,
} from "../log/engine-record.ts";
import { Redo } from "./redo.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { txnError } from "../base/txn-error.ts";

/** What the log told. */
export interface Analysis {
  /** Batches without a decision, the newest first. */
  readonly losers: readonly ActiveBatch[];
  /** The newest timestamp of a committed batch, and of any. */
  readonly committedTs: Timestamp;
  readonly newestTs: Timestamp;
  /** Records and bytes of log that were read. */
  readonly recordCount: number;
  readonly logBytes: number;
  /** See `Redo.counts`. */
  readonly redone: { readonly applied: number; readonly skipped: number; readonly pages: number };
  /** Bitmap pages that exist. */
  readonly regionCount: number;
  /** The row counts at `committedTs`, or `undefined` if the log does not tell them. */
  readonly counts: RowCountTable | undefined;
}

export interface RecoveryDependencies {
  readonly environment: Environment;
  readonly wal: Wal;
  readonly pager: Pager;
  readonly header: PageFileHeader;
  readonly onProgress: (progress: RecoveryProgress) => void;
}

/**
 * Analysis and redo, in one pass over the log from the latest checkpoint's BEGIN: which batches were
 * not decided, and every page as it was.
 *
 * @throws {KvsError} `TXN_DAMAGED_LOG`, `WAL_DAMAGED`, `PAGER_CORRUPT_PAGE`.
 */
export async function analyzeAndRedo(deps: RecoveryDependencies): Promise<Analysis> {
  const { environment, wal, pager, header, onProgress } = deps;
  const analyzer = new Analyzer(header);
  const redo = new Redo(environment, pager, wal.durableLsn);
  const reader = wal.scan(header.redoLsn);
  const totalBytes = wal.durableLsn - header.redoLsn;
  const report = (phase: "analysis" | "redo", lsn: number): void => {
    onProgress({ phase, doneBytes: lsn - header.redoLsn, totalBytes });
  };
  const apply = async (lsn: number): Promise<void> => {
    await redo.apply();
    report("redo", lsn);
  };
  try {
    let records = await reader.nextSpans();
    for (; records !== undefined; records = await reader.nextSpans()) {
      const batch = { records, opsFrom: analyzer.noteAll(records) };
      for (let at = redo.add(batch, 0); at < records.length; at = redo.add(batch, at)) {
        await apply(records[at]!.start);
      }
      report("analysis", records.at(-1)!.lsn);
    }
    await apply(wal.durableLsn);
  } finally {
    redo.release();
  }
  if (redo.counts.skipped > 0) environment.hooks.probe("txn.redo-skipped");
  return analyzer.result(redo, totalBytes);
}

/** Follows the log and knows which batches are open. */
class Analyzer {
  readonly #header: PageFileHeader;
  readonly #head = new MiniHeadReader();
  readonly #open = new Map<Timestamp, ActiveBatch>();
  #committedTs: Timestamp;
  #newestTs: Timestamp;
  #recordCount = 0;
  /** See rules 4 and 5 of row-counts.ts. */
  #counts: RowCountTable | undefined;

  constructor(header: PageFileHeader) {
    this.#header = header;
    this.#committedTs = header.publishedTimestamp;
    this.#newestTs = header.publishedTimestamp;
  }

  /** Notes the records. Returns `RedoBatch.opsFrom` for them. */
  noteAll(records: readonly RecordSpan[]): Uint32Array {
    const opsFrom = new Uint32Array(records.length);
    for (let at = 0; at < records.length; at++) opsFrom[at] = this.#note(records[at]!);
    return opsFrom;
  }

  /** Notes one record, and returns where its ops begin: at its end if it has none. */
  #note(record: RecordSpan): number {
    this.#recordCount++;
    const { kind, start } = record;
    switch (kind) {
      case RECORD_MINI:
      case RECORD_COMPENSATION: {
        this.#head.read(record.bytes, record.from, record.to, this.#counts);
        this.#noteMini(start);
        return this.#head.opsFrom;
      }
      case RECORD_COMMIT:
        this.#decide(readTimestamp(payloadOf(record)), true);
        if (!addCountsOfCommit(payloadOf(record), this.#counts)) this.#counts = undefined;
        return record.to;
      case RECORD_END_OF_UNDO:
        this.#decide(readTimestamp(payloadOf(record)), false);
        return record.to;
      case RECORD_BEGIN_CHECKPOINT:
        this.#noteCheckpoint(payloadOf(record), start);
        return record.to;
      case RECORD_BATCH:
        // Its batch may have left nothing else. A later commit with the same timestamp would be taken for it.
        this.#newestTs = Math.max(this.#newestTs, readTimestamp(payloadOf(record)));
        return record.to;
      case RECORD_END_CHECKPOINT:
      case RECORD_PADDING:
        return record.to;
      default:
        throw txnError(
          "TXN_DAMAGED_LOG",
          `the log has a record of the unknown kind ${kind} at ${start}; ` +
            "it may have been written by a newer version of KVS",
          { details: { kind, start } },
        );
    }
  }

  result(redo: Redo, logBytes: number): Analysis {
    return {
      losers: [...this.#open.values()].toSorted((one, other) => other.timestamp - one.timestamp),
      committedTs: this.#committedTs,
      newestTs: this.#newestTs,
      recordCount: this.#recordCount,
      logBytes,
      redone: redo.counts,
      regionCount: Math.max(redo.regionCount, this.#header.regionCount),
      counts: this.#counts,
    };
  }

  #noteMini(start: number): void {
    const head = this.#head;
    if ((head.flags & MINI_IN_BATCH) === 0) return;
    this.#newestTs = Math.max(this.#newestTs, head.timestamp);
    if ((head.flags & MINI_COMMITS) === 0) return this.#noteRecord(head.timestamp, start);
    this.#decide(head.timestamp, true);
    if ((head.flags & MINI_HAS_COUNTS) === 0) this.#counts = undefined;
  }

  #noteRecord(timestamp: Timestamp, lastStart: number): void {
    const firstStart = this.#open.get(timestamp)?.firstStart ?? lastStart;
    this.#open.set(timestamp, { timestamp, firstStart, lastStart });
  }

  #decide(timestamp: Timestamp, isCommitted: boolean): void {
    if (this.#open.size > 0) this.#open.delete(timestamp);
    this.#newestTs = Math.max(this.#newestTs, timestamp);
    if (isCommitted) this.#committedTs = Math.max(this.#committedTs, timestamp);
  }

  #noteCheckpoint(payload: Uint8Array, start: number): void {
    const { active, counts } = readBeginCheckpoint(payload);
    this.#counts = counts ?? this.#counts;
    if (start !== Number(this.#header.redoLsn)) return;
    for (const batch of active) {
      this.#open.set(batch.timestamp, batch);
      this.#newestTs = Math.max(this.#newestTs, batch.timestamp);
    }
  }
}

function payloadOf({ bytes, from, to }: RecordSpan): Uint8Array {
  return bytes.subarray(from, to);
}

/**
 * The progress of crash recovery. What the byte counts measure depends on the phase:
 *
 * - `analysis`: the bytes of the log that have been read.
 * - `redo`: the bytes of the log whose changes have been applied to the pages.
 * - `undo`: the bytes of the log that belong to the batches being rolled back.
 *
 * The final checkpoint of recovery is taken after the store is already in use.
 */
export interface RecoveryProgress {
  readonly phase: "analysis" | "redo" | "undo";
  readonly doneBytes: number;
  readonly totalBytes: number;
}

/** The result of a crash recovery. */
export interface RecoveryReport {
  /** Whether the store had been closed cleanly, so that there was nothing to recover. */
  readonly wasClean: boolean;
  /** The number of log records that were read. */
  readonly records: number;
  readonly bytes: number;
  /**
   * The number of logged changes that were missing from their pages, and were applied again.
   * `opsSkipped` counts those that the pages already had.
   */
  readonly opsRedone: number;
  readonly opsSkipped: number;
  /**
   * The number of pages that recovery updated from the log. If the log was long, a page may be
   * counted more than once.
   */
  readonly pages: number;
  /** The number of uncommitted batches that were rolled back. */
  readonly undoneBatches: number;
  /** The timestamp of the newest batch that readers see after the recovery. */
  readonly publishedTimestamp: number;
  readonly durationMs: number;
}
