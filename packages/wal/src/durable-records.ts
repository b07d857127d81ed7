/**
 * The readers behind `Wal.records`, `Wal.first` and `Wal.last`. They wrap a `WalReader`, and make it
 * safe to use while the log changes.
 *
 * 1. A reader returns only durable records, each with a payload of its own.
 * 2. A reader never skips a record. If the next record is gone, the reader fails.
 * 3. A reader reads from the disk only when its caller asks, and holds one batch. The log keeps no
 *    reference to a reader unless the reader is waiting, so an abandoned reader costs nothing.
 * 4. `truncateAfter` overwrites bytes before it lowers `durableLsn`. A reader therefore waits while a
 *    cut is running, and discards whatever it read ahead of the cut, including errors.
 */
import {
  type CancelSignal,
  eitherSignal,
  endable,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";

import { type GroupCommit } from "./group-commit.ts";
import { type LogContents, findStartBefore, requireBoundary } from "./record-boundary.ts";
import { type RecordOpener } from "./record-opener.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { closed, discarded, truncated } from "./wal-error.ts";
import { WalReader, type WalRecord } from "./wal-reader.ts";

/** A record as `Wal.records`, `Wal.first` and `Wal.last` return it. */
export interface DurableRecord {
  /** Where the record begins. This is the number that `write` returned. */
  readonly position: number;
  /** Where the record ends. Save it, and pass it as `from` to continue after this record. */
  readonly next: number;
  /** The `kind` that the record was written with. */
  readonly kind: number;
  /** A copy of the record's bytes, which you may keep or change. */
  readonly payload: Uint8Array;
}

/** The options of `Wal.records`. */
export interface RecordsOptions {
  /**
   * Where to begin: a record's `position` to include that record, its `next` to continue after it,
   * or `endLsn` to get only future records. Default: the oldest record.
   */
  readonly from?: number | undefined;
  /** Whether to wait for new records at the end of the log, until the log is closed. Default: false. */
  readonly follow?: boolean | undefined;
  /** An `AbortSignal` that stops the reader, which then throws the signal's reason. */
  readonly signal?: CancelSignal | undefined;
}

/** A follower reads this much after each write, however short the write was. */
const READ_BYTES: number = 64 << 10;

export class DurableRecords {
  readonly #deps: ReaderDependencies;
  readonly #waiters: Set<() => void> = new Set();
  /** The cut that is running, or else the next one. */
  #cut: Cut = { result: undefined };
  #isClosed = false;

  constructor(deps: ReaderDependencies) {
    this.#deps = deps;
    deps.commit.onDurable(() => this.#wakeAll());
    deps.commit.onFailure(() => this.#wakeAll());
  }

  /** Resolves when the running `truncateAfter` has ended. Undefined if none is running. Never rejects. */
  get cutting(): Promise<unknown> | undefined {
    return this.#cut.result;
  }

  /** See `Wal.records`. */
  records({ from, follow = false, signal }: RecordsOptions): AsyncGenerator<DurableRecord, void> {
    const end = follow ? Infinity : this.#deps.commit.durableLsn;
    const state = { position: from, end, cut: this.#cut, reader: undefined, isChecked: false };
    return this.#start(state, signal);
  }

  #start(
    state: ReaderState,
    signal: CancelSignal | undefined,
  ): AsyncGenerator<DurableRecord, void> {
    return endable((ended) => this.#iterate(state, signal, ended));
  }

  /** See `Wal.first`. */
  async first(): Promise<DurableRecord | undefined> {
    return (await this.records({}).next()).value ?? undefined;
  }

  /** See `Wal.last`. */
  async last(): Promise<DurableRecord | undefined> {
    const { segments } = this.#deps;
    for (;;) {
      while (this.cutting !== undefined) await this.cutting;
      const cut = this.#cut;
      const { headBase } = segments;
      try {
        const record = await this.#readLast(cut);
        if (cut.result === undefined) return record;
      } catch (error) {
        if (this.#isClosed) throw closed();
        const wasTruncated = cut.result !== undefined || segments.headBase !== headBase;
        if (!wasTruncated || !isKvsError(error)) throw error;
      }
    }
  }

  async #readLast(cut: Cut): Promise<DurableRecord | undefined> {
    const { segments, commit } = this.#deps;
    const { durableLsn: end, durableStart } = commit;
    const position = durableStart < end ? durableStart : await findStartBefore(segments, end);
    if (position === undefined || position < segments.headBase) return undefined;
    const state = { position, end, cut, reader: undefined, isChecked: true };
    return (await this.#start(state, undefined).next()).value ?? undefined;
  }

  /** Holds all readers until `cutting`, a `truncateAfter` at `position`, has ended. */
  noteCut(position: number, cutting: Promise<void>): void {
    const finish = (end: number): CutResult => {
      this.#cut = { result: undefined };
      return { end, next: this.#cut };
    };
    this.#cut.result = cutting.then(
      () => finish(position),
      () => finish(Infinity),
    );
    this.#wakeAll();
  }

  close(): void {
    this.#isClosed = true;
    this.#wakeAll();
  }

  async *#iterate(
    state: ReaderState,
    signal: CancelSignal | undefined,
    ended: CancelSignal,
  ): AsyncGenerator<DurableRecord, void> {
    const isFollower = state.end === Infinity;
    const stop = eitherSignal(ended, signal);
    const isInterrupted = (): boolean =>
      stop.aborted || this.#isClosed || state.cut.result !== undefined;
    while (!ended.aborted && this.#mayRead(isFollower, signal)) {
      if (state.cut.result !== undefined) {
        this.#applyCut(state, await state.cut.result);
        continue;
      }
      const { durableLsn } = this.#deps.commit;
      const batch = await this.#readBatch(state).catch((error: unknown) => {
        if (isKvsError(error) && isInterrupted()) return [];
        throw error;
      });
      for (const { kind, start, lsn, payload } of batch ?? []) {
        if (isInterrupted()) break;
        state.position = lsn;
        yield { position: start, next: lsn, kind, payload: new Uint8Array(payload) };
      }
      if (batch !== undefined || isInterrupted()) continue;
      if (!isFollower) return;
      state.position ??= durableLsn;
      await this.#waitBeyond(durableLsn, stop);
    }
  }

  /** Returns false once a follower's log is closed. Throws if the reader was cancelled, or cannot finish. */
  #mayRead(isFollower: boolean, signal: CancelSignal | undefined): boolean {
    throwIfCanceled(signal);
    if (this.#isClosed && !isFollower) throw closed();
    return !this.#isClosed;
  }

  /** Returns the next records, which may be none for now, or undefined at the end. */
  async #readBatch(state: ReaderState): Promise<readonly WalRecord[] | undefined> {
    const { segments } = this.#deps;
    const from = state.position ?? segments.headBase;
    try {
      state.reader ??= await this.#openReader(state, from);
      return await state.reader.nextBatch();
    } catch (error) {
      // Reading a segment while it is being dropped can fail in several ways.
      const isDropped = segments.geometry.startAfter(from) < segments.headBase;
      if (!isKvsError(error) || !(isDropped || error.code === "WAL_TRUNCATED")) throw error;
      if (state.position !== undefined) throw truncated(from, segments.headBase);
      state.reader = undefined; // the oldest record is now a later one
      return [];
    }
  }

  async #openReader(state: ReaderState, position: number): Promise<WalReader> {
    const { segments, commit, opener } = this.#deps;
    // The oldest segment may begin with the rest of a record whose start was truncated.
    const mayBeginInside = position === segments.headBase;
    const from = mayBeginInside ? position + SEGMENT_HEADER_BYTES : position;
    if (!mayBeginInside && !state.isChecked) await requireBoundary(this.#deps, "from", from);
    state.isChecked = true;
    const limit = (): number => Math.min(state.end, commit.durableLsn);
    const chunkBytes = READ_BYTES;
    return new WalReader({ source: segments, from, mayBeginInside, limit, opener, chunkBytes });
  }

  #applyCut(state: ReaderState, { end, next }: CutResult): void {
    const { failure } = this.#deps.commit;
    if (failure !== undefined) throw failure; // the cut may be half done
    if (state.position !== undefined && state.position > end) throw discarded(state.position, end);
    if (state.end !== Infinity) state.end = Math.min(state.end, end);
    state.cut = next;
    state.reader = undefined;
  }

  /** Waits until the log is durable beyond `lsn`, or until anything else needs the reader's attention. */
  async #waitBeyond(lsn: number, signal: CancelSignal | undefined): Promise<void> {
    const { durableLsn, failure } = this.#deps.commit;
    if (durableLsn > lsn) return;
    if (failure !== undefined) throw failure;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(wake);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      this.#waiters.add(wake);
      signal?.addEventListener("abort", wake);
    });
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }
}

interface ReaderDependencies extends LogContents {
  readonly commit: GroupCommit;
  readonly opener: RecordOpener;
}

interface ReaderState {
  /** Where the next record is read. Undefined means the oldest record, wherever that is by then. */
  position: number | undefined;
  /** Where the reader ends. Infinity for a follower. */
  end: number;
  /** The first cut that the reader has not yet taken into account. */
  cut: Cut;
  reader: WalReader | undefined;
  /** Whether `position` is known to be the start or the end of a record. */
  isChecked: boolean;
}

/** One `truncateAfter`. Cuts form a linked list, so that a paused reader misses none of them. */
interface Cut {
  /** Undefined until the cut begins. */
  result: Promise<CutResult> | undefined;
}

interface CutResult {
  /** Where the log ended after the cut. Infinity if the cut failed. */
  readonly end: number;
  readonly next: Cut;
}
