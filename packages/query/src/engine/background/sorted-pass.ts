/**
 * One pass of an index build: it reads many consecutive documents without locks, and commits their
 * entries in key order, so that they fill leaf after leaf.
 *
 *   read a run → sort it → spill it ─▶ merge → commit batches → redo → record the progress
 *        ▲                    │
 *        └────────────────────┘        A pass of one run spills and merges nothing.
 *
 * 1. A pass commits only entries that are certainly right, and never fails a build. In any doubt it
 *    leaves the document out, and later *redoes* it: it has the document locked, read again and
 *    indexed like one that is inserted. Only that finds a duplicate key or an unfit document.
 * 2. A document that was written since the pass began is left out. Its writer has maintained only
 *    the entries that it changed, so the document is redone too.
 * 3. An entry of a plain index belongs to one document, and needs no lock. Its batch is proposed in
 *    the turn that checks rule 2.
 * 4. Any writer may want a key of a unique index. So a batch locks its keys, then checks rule 2,
 *    and then looks for these keys in the index. It leaves out the document of a key that is locked
 *    by somebody else, that the index has with another value, or that precedes it in the batch.
 *    While nobody else writes, the batch needs no locks, which would double the time of a build.
 * 5. A batch without locks is proposed while the one before is still in flight, so the pass does not
 *    wait for each sync. A search of the index may miss that batch, whose keys are all lower.
 * 6. Progress is recorded once all batches have committed. After a crash the pass is repeated.
 *    Writers have kept the entries that it has left right.
 */
import { ByteWriter, compareBytes, compareRanges } from "@kvs/codec/internal";
import { assert, isKvsError } from "@kvs/env/internal";
import {
  type Evaluation,
  type KeyInterval,
  type Mutation,
  RowBytes,
  UNORDERED,
  encodePuts,
} from "@kvs/txn/internal";
import { type Catalog } from "../../indexes/catalog.ts";
import { EntryRun } from "../../indexes/entry-run.ts";
import type { Index } from "../../indexes/index-kind.ts";
import { type IndexEntry, progressAt, rowKeyOfEntry } from "../../indexes/index-rows.ts";
import { chargeQuery } from "../../language/sort/external-sorter.ts";
import { type SortedEntries, mergedPieces } from "../../language/sort/sorted-runs.ts";
import { SpilledRuns } from "../../language/sort/spilled-runs.ts";
import { behindKey } from "../../plans/range-reader.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { DoubtfulDocuments } from "./doubtful-documents.ts";

/** The documents that one step reads. Drops and closing the database wait for a step. */
const STEP_BYTES: number = 16 << 20;
/** A batch has so many times the rows of a slice. Other writes wait while it is applied. */
const BATCH_TIMES = 4;
/** The keys and values of one batch, at most. */
const BATCH_BYTES: number = 1 << 20;
/** After so many entries of the index, a search for keys seeks its next key. */
const SEARCH_ENTRIES = 128;
const NOTHING = new Uint8Array(0);

/** What a slice or a pass has come to. */
export type BuildOutcome = "advanced" | "at-end" | "failed";

export interface SortedPassOptions {
  readonly rows: RowStore;
  readonly index: Index;
  /** The space of the collection, and the rows in it that the build has not done. */
  readonly space: number;
  readonly rest: KeyInterval;
  readonly runsMax: number;
  readonly runDocumentsMax: number;
  readonly sliceRows: number;
  /** The collection's catalog, or `undefined` if the index was dropped. */
  readonly catalog: () => Promise<Catalog | undefined>;
  /** See `UpkeepDependencies`. */
  readonly requireRoom: () => Promise<void> | undefined;
  /** Indexes the first of these documents under their locks, and returns how many. */
  readonly redo: (keys: Uint8Array[]) => Promise<number>;
}

/** Yields where other background work may run. `return` ends the pass, and frees what it holds. */
export type PassSteps<T> = AsyncGenerator<void, T, undefined>;

export class SortedPass {
  readonly #options: SortedPassOptions;
  readonly #doubtful: DoubtfulDocuments;
  #run: EntryRun | undefined;
  #spilled: SpilledRuns | undefined;
  /** The row key of the last document that was read. */
  #lastRead: Uint8Array | undefined;
  #isAtEnd = false;
  /** Whether a document that is left out will probably fail the build, so it is redone at once. */
  #expectsFailure = false;
  /** The commit of the latest batch without locks, until it is awaited. */
  #inFlight: Promise<unknown> | undefined;
  /** The last key of the previous batch of a unique index. */
  #lastKey: Uint8Array = NOTHING;

  private constructor(options: SortedPassOptions) {
    this.#options = options;
    this.#doubtful = new DoubtfulDocuments(options.rows, options.rest);
  }

  /**
   * Runs a pass. It has "failed" if the index is dropped, if the pass loses track of other writes,
   * or if it cannot spill.
   *
   * @throws {KvsError} The errors of reading, of commits, of `requireRoom` and of `redo`.
   */
  static async *steps(options: SortedPassOptions): PassSteps<BuildOutcome> {
    const pass = new SortedPass(options);
    try {
      if (!(yield* pass.#read()) || !(yield* pass.#write())) return "failed";
      return yield* pass.#finish();
    } finally {
      await pass.#awaitPrevious().catch(() => undefined); // only a failed pass has a batch in flight
      pass.#doubtful.close();
      pass.#run?.release();
      await pass.#spilled?.close();
    }
  }

  async *#read(): PassSteps<boolean> {
    const { rows, index, runsMax, runDocumentsMax } = this.#options;
    for (let count = 1; ; count++) {
      const run = (this.#run = new EntryRun(rows, index, runDocumentsMax));
      while (await this.#readStep(run)) yield;
      if (this.#doubtful.isLost) return false;
      await this.#writeFlags(run.flagKeys());
      if (run.unfit !== undefined) {
        this.#doubtful.leaveOut(run.unfit);
        yield* this.#redo();
      }
      await run.entries.sortKeys(rows.budget);
      const isLast = this.#isAtEnd || this.#doubtful.areMany || count === runsMax;
      if (isLast && count === 1) return true;
      if (!(await this.#trySpill(run, isLast))) return false;
      if (isLast) return true;
      yield;
    }
  }

  /** Adds the next documents to a run. Returns whether the run is to get more. */
  async #readStep(run: EntryRun): Promise<boolean> {
    const { rows, rest } = this.#options;
    const gte = this.#lastRead === undefined ? rest.gte : behindKey(this.#lastRead);
    const row = new RowBytes();
    let bytes = 0;
    for await (const batch of rows.scan({ gte, lt: rest.lt, isLent: true })) {
      let at = 0;
      for (; at < batch.count && run.hasRoom(); at++) {
        const adding = run.add(batch.point(at, row));
        bytes += row.length;
        if (adding === undefined) continue;
        await adding;
        if (at % 32 === 31) await rows.budget.wait();
      }
      if (at > 0) this.#lastRead = batch.key(at - 1).slice();
      await rows.budget.wait();
      await this.#doubtful.catchUp();
      if (at < batch.count || this.#doubtful.areMany || this.#doubtful.isLost) return false;
      if (bytes > STEP_BYTES) return true;
    }
    this.#isAtEnd = true;
    return false;
  }

  /** A disk without room for the temporary file may still have room for the index. */
  async #trySpill(run: EntryRun, isLast: boolean): Promise<boolean> {
    const { sortSpace, budget } = this.#options.rows;
    if (sortSpace.temporaryFile === undefined) return false;
    try {
      this.#spilled ??= new SpilledRuns(await sortSpace.temporaryFile(), chargeQuery(sortSpace, 0));
      await this.#spilled.add([run.entries.cursor()], budget);
      if (isLast) await this.#spilled.complete();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return false;
    }
    run.release();
    this.#run = undefined;
    return true;
  }

  async *#write(): PassSteps<boolean> {
    const { index, sliceRows, requireRoom } = this.#options;
    if (this.#lastRead === undefined) return true;
    this.#doubtful.ignoreFrom(behindKey(this.#lastRead));
    const size = { entries: BATCH_TIMES * sliceRows, bytes: BATCH_BYTES };
    const cursors = this.#spilled?.cursors();
    const pieces = cursors ? mergedPieces(cursors, size) : this.#run!.entries.pieces(size);
    for await (const piece of pieces) {
      await requireRoom();
      if (!(await (index.isUnique ? this.#writeUnique(piece) : this.#writePlain(piece))))
        return false;
      if (this.#expectsFailure) yield* this.#redo();
      yield;
    }
    await this.#awaitPrevious();
    return true;
  }

  /** Rule 5. Waits for the batch in flight. `next` is the commit that takes its place. */
  async #awaitPrevious(next?: Promise<unknown>): Promise<void> {
    const previous = this.#inFlight;
    next?.catch(() => undefined); // the next call reports its error
    this.#inFlight = next;
    await previous;
  }

  /** Rule 3. */
  async #writePlain(piece: SortedEntries): Promise<boolean> {
    for (;;) {
      await this.#options.rows.budget.wait();
      await this.#doubtful.catchUp();
      const catalog = await this.#options.catalog();
      if (catalog === undefined || this.#doubtful.isLost) return false;
      if (!catalog.isCurrent || !this.#doubtful.tryCatchUp()) continue;
      const bounds = this.#select(piece);
      if (bounds.length === 0) return true;
      const commit = this.#options.rows.transactions.writeUnlocked((writer) => {
        assert(catalog.isCurrent, "an unlocked batch follows the current catalog");
        assert(!this.#doubtful.isLost, "an unlocked batch knows which documents have changed");
        encodePuts(writer, piece.bytes, bounds);
      });
      await this.#awaitPrevious(commit);
      return true;
    }
  }

  /** Rule 4. Waiting for a lock would stall the writers of all other keys of the batch. */
  async #writeUnique(piece: SortedEntries): Promise<boolean> {
    const { rows } = this.#options;
    await rows.budget.wait();
    const { bytes } = piece;
    const repeatsKey = compareBytes(putAt(bytes, piece.bounds, 0).key, this.#lastKey) === 0;
    this.#lastKey = bytes.slice(piece.bounds.at(-3), piece.bounds.at(-2));
    if (!repeatsKey && (await this.#tryWriteWhileIdle(piece))) return true;
    // The batch in flight may have that key, or its publication may have spoiled the first try.
    await this.#awaitPrevious();
    if (await this.#tryWriteWhileIdle(piece)) return true;
    const bounds = this.#select(piece);
    const free: number[] = [];
    const keys: Uint8Array[] = [];
    for (let at = 0; at < bounds.length; at += 3) {
      const key = bytes.subarray(bounds[at], bounds[at + 1]);
      if (rows.transactions.isLocked(key)) this.#leaveOut(putAt(bytes, bounds, at));
      else {
        keys.push(key);
        free.push(bounds[at]!, bounds[at + 1]!, bounds[at + 2]!);
      }
    }
    let isWritten = false;
    const evaluate = async (): Promise<Evaluation> => {
      await this.#doubtful.catchUp();
      const catalog = await this.#options.catalog();
      // The watch is also lost while a write is in doubt, whose rows a scan would not see.
      isWritten = catalog !== undefined && !this.#doubtful.isLost;
      if (catalog === undefined || !isWritten) return [];
      const absent = await this.#withoutStored(bytes, this.#select({ bytes, bounds: free }));
      const mutations: Mutation[] = [];
      for (let at = 0; at < absent.length; at += 3) mutations.push(putAt(bytes, absent, at));
      return { catalog, mutations, history: () => [] };
    };
    await rows.write(keys, evaluate, undefined, UNORDERED);
    return isWritten;
  }

  /** The checks of rule 4 hold without locks if nothing was written since they began. */
  async #tryWriteWhileIdle(piece: SortedEntries): Promise<boolean> {
    const { rows } = this.#options;
    const { transactions, publishedTs } = rows;
    if (!transactions.isIdle || !this.#doubtful.tryCatchUp()) return false;
    const absent = await this.#withoutStored(piece.bytes, this.#select(piece));
    const catalog = await this.#options.catalog();
    if (!transactions.isIdle || rows.publishedTs !== publishedTs) return false;
    if (catalog?.isCurrent !== true) return false;
    if (absent.length === 0) return true;
    const writer = new ByteWriter();
    encodePuts(writer, piece.bytes, absent);
    await this.#awaitPrevious(transactions.writeWhileIdle(writer.view()));
    return true;
  }

  /** The bounds of the entries that rule 2 admits, each key once. */
  #select({ bytes, bounds }: SortedEntries): readonly number[] {
    if (this.#doubtful.isEmpty && !hasEqualKeys(bytes, bounds)) return bounds;
    const kept: number[] = [];
    for (let at = 0; at < bounds.length; at += 3) {
      if (!this.#doubtful.isEmpty && this.#skips(putAt(bytes, bounds, at))) continue;
      const from = bounds[at]!;
      const to = bounds[at + 1]!;
      const last = kept.length - 3;
      if (last >= 0 && compareRanges(bytes, kept[last]!, kept[last + 1]!, bytes, from, to) === 0) {
        const entry = putAt(bytes, bounds, at);
        if (compareBytes(this.#rowOf(putAt(bytes, kept, last)), this.#rowOf(entry)) !== 0) {
          this.#leaveOutClash(entry);
          continue;
        }
        kept.length = last; // a document may give the same entry twice, and the later one counts
      }
      kept.push(from, to, bounds[at + 2]!);
    }
    return kept;
  }

  /** The bounds of the entries whose keys the index lacks. The given keys ascend. */
  async #withoutStored(bytes: Uint8Array, bounds: readonly number[]): Promise<readonly number[]> {
    const { rows } = this.#options;
    const absent: number[] = [];
    const row = new RowBytes();
    const lte = bytes.subarray(bounds.at(-3), bounds.at(-2));
    let next = 0;
    const compareNext = (): number =>
      compareRanges(bytes, bounds[next]!, bounds[next + 1]!, row.key, row.keyFrom, row.keyTo);
    while (next < bounds.length) {
      const range = { gte: putAt(bytes, bounds, next).key, lte, limit: SEARCH_ENTRIES };
      let count = 0;
      for await (const batch of rows.scan({ ...range, isLent: true, holdsLocks: true })) {
        count += batch.count;
        for (let at = 0; at < batch.count; at++) {
          batch.point(at, row);
          for (; compareNext() < 0; next += 3)
            absent.push(bounds[next]!, bounds[next + 1]!, bounds[next + 2]!);
          if (compareNext() > 0) continue;
          const entry = putAt(bytes, bounds, next);
          next += 3;
          if (compareBytes(entry.value, batch.value(at)) !== 0) this.#leaveOutClash(entry);
        }
      }
      if (count < SEARCH_ENTRIES) break;
      await rows.budget.wait();
    }
    return next === 0 ? bounds : absent.concat(bounds.slice(next));
  }

  #skips(entry: IndexEntry): boolean {
    return this.#doubtful.leaveOutIfDoubtful(this.#rowOf(entry));
  }

  #leaveOut(entry: IndexEntry): void {
    this.#doubtful.leaveOut(this.#rowOf(entry));
  }

  #leaveOutClash(entry: IndexEntry): void {
    this.#leaveOut(entry);
    this.#expectsFailure = true;
  }

  #rowOf(entry: IndexEntry): Uint8Array {
    return rowKeyOfEntry(this.#options.space, entry);
  }

  async *#finish(): PassSteps<BuildOutcome> {
    this.#doubtful.stopWatching();
    yield* this.#redo();
    if (this.#lastRead !== undefined)
      await this.#writeRows([progressAt(this.#options.index, this.#lastRead)]);
    return this.#isAtEnd ? "at-end" : "advanced";
  }

  /** Rule 1. A transaction that keeps a document locked delays the pass, but does not waste it. */
  async *#redo(): PassSteps<void> {
    const { sliceRows, redo } = this.#options;
    this.#expectsFailure = false;
    for (;;) {
      const keys = this.#doubtful.nextToRedo(sliceRows);
      if (keys.length === 0) return;
      try {
        this.#doubtful.noteRedone(await redo(keys));
      } catch (error) {
        if (!isKvsError(error, "TXN_LOCK_TIMEOUT")) throw error;
      }
      yield;
    }
  }

  async #writeFlags(keys: readonly Uint8Array[]): Promise<void> {
    const { sliceRows } = this.#options;
    for (let at = 0; at < keys.length; at += sliceRows) {
      const some = keys.slice(at, at + sliceRows);
      await this.#writeRows(some.map((key) => ({ type: "put", key, value: NOTHING })));
    }
  }

  /** Writes rows of the index that are no entries, unless it is dropped. */
  async #writeRows(mutations: readonly Mutation[]): Promise<void> {
    const evaluate = async (): Promise<Evaluation> => {
      const catalog = await this.#options.catalog();
      return catalog === undefined ? [] : { catalog, mutations };
    };
    await this.#options.rows.write([], evaluate, undefined, UNORDERED);
  }
}

/** Whether two neighbors have the same key. Sorted keys begin alike, so it compares from the end. */
function hasEqualKeys(bytes: Uint8Array, bounds: readonly number[]): boolean {
  for (let at = 3; at < bounds.length; at += 3) {
    const from = bounds[at]!;
    const before = bounds[at - 3]!;
    let length = bounds[at + 1]! - from;
    if (length !== bounds[at - 2]! - before) continue;
    while (length > 0 && bytes[from + length - 1] === bytes[before + length - 1]) length--;
    if (length === 0) return true;
  }
  return false;
}

interface Put extends IndexEntry {
  readonly type: "put";
}

function putAt(bytes: Uint8Array, bounds: readonly number[], at: number): Put {
  const key = bytes.subarray(bounds[at], bounds[at + 1]);
  return { type: "put", key, value: bytes.subarray(bounds[at + 1], bounds[at + 2]) };
}
