import { ByteWriter, DATE_MAX_MS, readValueKey, toDate } from "@kvs/codec/internal";
import {
  type KvsError,
  ManyFields,
  type TestHooks,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import {
  type Entry,
  type Evaluation,
  type KeyInterval,
  type ScanRange,
  UNORDERED,
} from "@kvs/txn/internal";
import { mutationsFor } from "../../execution/mutations-for.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { SPACE_BYTES, rowKey, rowRange } from "../../rows/rows.ts";
import { behindKey } from "../../plans/range-reader.ts";
import {
  type BuildFailure,
  type Catalog,
  type Catalogs,
  withState,
} from "../../indexes/catalog.ts";
import { IndexChanges } from "../../indexes/index-changes.ts";
import { namesOf } from "../../indexes/indexed-members.ts";
import type { Index } from "../../indexes/index-kind.ts";
import { progressAt, progressKey, rowKeyOfEntry, writeFieldKey } from "../../indexes/index-rows.ts";
import { forgetDropped, hasDropped } from "../../indexes/space-drops.ts";
import { type DocumentChange } from "../../rows/write-parts.ts";
import { EXPIRY_MS, type ExpirySchedule } from "./expiry-schedule.ts";
import { type BuildOutcome, type PassSteps, SortedPass } from "./sorted-pass.ts";

/** The rows of one step. Their documents are locked for one commit: some 10 ms. */
const SLICE_ROWS = 1000;
const SLICE_BYTES: number = 1 << 20;
/** The runs of one pass, at most: some 16 million entries. A crash wastes the current pass. */
const RUNS_MAX = 64;
/** Each pass has so many times the runs of the one before, so it rewrites few entries of others. */
const GROWTH = 8;
/** The same after a failure, which then wastes about half of the work if it repeats. */
const GROWTH_AFTER_FAILURE = 2;
/** Slices that are locked after a pass has failed. Each try may be wasted work. */
const LOCKED_SLICES = 32;
/** In simulations, so that a small collection takes many steps. */
const SHORT_SLICE_ROWS = 5;
const SHORT_RUN_ROWS = 10;
/** The pause after a catalog was found that is not durable. */
const DOUBT_MS = 10;
/** How often the format is checked while it is too old for dropping a space. */
const FORMAT_CHECK_MS = 1000;
/** Failed builds that a catalog remembers. */
const FAILURES_MAX = 8;
/** The errors of a commit with too many entries, or too many bytes. */
const TOO_LARGE = ["TXN_TOO_LARGE", "TXN_BATCH_TOO_LARGE", "TXN_VALUE_TOO_LARGE"] as const;

/** What the background work of one collection needs. */
export interface UpkeepDependencies {
  readonly rows: RowStore;
  readonly catalogs: Catalogs;
  readonly hooks: TestHooks;
  readonly expiry: ExpirySchedule;
  /** That of the collection. */
  readonly space: number;
  /** Asks the quota of storage before a commit of a build; `undefined` if there is none. @throws {KvsError} `QUOTA_EXCEEDED`. */
  readonly requireRoom: () => Promise<void> | undefined;
}

/**
 * The work that the indexes of one collection need in the background, a slice at a time: building, forgetting
 * dropped ones and a dropped collection, removing expired documents. `IndexPacker` builds the packed indexes.
 * All that it knows is in the store, so any leader goes on where the last stopped.
 *
 *   building ──all documents done──▶ ready ──dropIndex──▶ dropping ──space-drops.ts──▶ gone
 *       └───────────dropIndex, or a document does not fit─────▲
 *
 * 1. From `building` on, every write keeps the entries of the documents that it changes.
 * 2. The build began after that, so it finds every document that no such write has made. Each batch of the build has
 *    entries of documents only as these are when the batch is applied.
 * 3. The plain way is to lock a slice of documents and read them again. A build does that for a
 *    while after a pass has failed, so it advances under any load.
 * 4. A `SortedPass` reads many documents without locks, and commits their entries in sorted order,
 *    which is several times as fast. Passes start small and grow, so a build also advances between
 *    frequent crashes.
 * 5. Progress is noted at the end of a slice or pass.
 */
export class IndexBuilder extends ManyFields {
  readonly #rows: RowStore;
  readonly #catalogs: Catalogs;
  readonly #space: number;
  readonly #sliceRows: number;
  readonly #requireRoom: UpkeepDependencies["requireRoom"];
  readonly #expiry: ExpirySchedule;
  readonly #wake: () => void;
  readonly #expiryPauseMs: TestHooks["expiryPauseMs"];
  /** When the last search for expired documents came to its end. */
  #expiredMs: number;
  /** Slices of builds that are to be locked before the next try without locks. */
  #lockedSlices = 0;
  /** The space of the index that is being built, its unfinished pass, and the size of the next. */
  #builtSpace: number | undefined;
  #pass: PassSteps<BuildOutcome> | undefined;
  #runsMax = 1;
  #growth = GROWTH;
  /** Whether the collection was dropped, and nothing is left of it. */
  isGone = false;

  /** @param wake Has `step` called soon. */
  constructor(
    { rows, catalogs, space, hooks, expiry, requireRoom }: UpkeepDependencies,
    wake: () => void,
  ) {
    super();
    this.#expiry = expiry;
    this.#wake = wake;
    this.#requireRoom = requireRoom;
    this.#sliceRows = hooks.buggify("query.short-slices") ? SHORT_SLICE_ROWS : SLICE_ROWS;
    this.#expiryPauseMs = hooks.expiryPauseMs;
    this.#expiredMs = rows.clock.monotonicMs();
    this.#rows = rows;
    this.#catalogs = catalogs;
    this.#space = space;
  }

  /** As `BackgroundTask` takes it. */
  async step(): Promise<number | undefined> {
    if (this.isGone) return undefined;
    await this.#rows.budget.wait();
    const catalog = await this.#catalogs.current(this.#space);
    const { indexes, version, entry } = catalog;
    if (version > this.#rows.publishedTs) {
      // A full disk has left the catalog in doubt, and walks do not see the rows that were written just before it.
      await this.#rows.write([], () => [], undefined, UNORDERED); // ends when they are durable, or says why not
      return DOUBT_MS;
    }
    const building = indexes.find(({ state, packed }) => state === "building" && !packed);
    if (building?.space !== this.#builtSpace) await this.abandonPass();
    // A build may be waiting for a lock, or for the room that a dropped index takes.
    if (hasDropped(entry) && !this.#rows.hasOldFormat) {
      const isForgotten = await forgetDropped(this.#rows, this.#catalogs, catalog);
      this.isGone = isForgotten && entry.isDropped === true;
      return this.isGone ? undefined : 0;
    }
    if (building !== undefined) {
      await this.#buildOrFail(building);
      return 0;
    }
    const delayMs = await this.#expireAll(indexes.filter(({ state }) => state !== "dropping"));
    return delayMs ?? (hasDropped(entry) ? FORMAT_CHECK_MS : undefined);
  }

  async #expireAll(indexes: readonly Index[]): Promise<number | undefined> {
    const expiring = indexes.filter(
      ({ definition }) => definition.expireAfterSeconds !== undefined,
    );
    if (expiring.length === 0) return undefined;
    const { clock } = this.#rows;
    if (clock.monotonicMs() - this.#expiredMs < (this.#expiryPauseMs?.() ?? 0)) return EXPIRY_MS;
    let isBehind = false;
    for (const index of expiring) {
      if (await fitting(this.#sliceRows, (count) => this.#expire(index, count))) isBehind = true;
    }
    if (isBehind) return 0;
    this.#expiredMs = clock.monotonicMs();
    await this.#expiry.sleep(this.#space, this.#wake, () => this.#earliestExpiryMs(expiring));
    return undefined;
  }

  async #earliestExpiryMs(expiring: readonly Index[]): Promise<number> {
    let earliestMs = Infinity;
    for (const index of expiring) {
      const reverse = index.fields[0]!.order === -1;
      const [first] = await this.#slice({ ...datesUpTo(index, DATE_MAX_MS), reverse }, 1);
      if (first === undefined) continue;
      const date = readValueKey(first.key, SPACE_BYTES, reverse).value as Date;
      earliestMs = Math.min(
        earliestMs,
        date.getTime() + 1000 * index.definition.expireAfterSeconds!,
      );
    }
    return earliestMs;
  }

  async #buildOrFail(index: Index): Promise<void> {
    if (this.#builtSpace !== index.space) {
      this.#builtSpace = index.space;
      this.#lockedSlices = 0;
      this.#runsMax = 1;
      this.#growth = GROWTH;
    }
    try {
      const outcome = await fitting(this.#sliceRows, (count) => this.#build(index, count));
      // By rule 1, later documents have their entries. To wait for an empty slice would follow a stream of inserts for ever.
      if (outcome !== "at-end") return;
      await this.#catalogs.change(this.#space, (entry) =>
        withState(entry, index.space, "building", "ready"),
      );
    } catch (error) {
      await failBuild(this.#catalogs, this.#space, index, error);
    }
  }

  async #build(index: Index, count: number): Promise<BuildOutcome | undefined> {
    const done = await this.#rows.readForWrite(progressKey(index));
    const { gte, lt } = rowRange(this.#space, undefined, undefined);
    const rest = { gte: done === undefined ? gte : behindKey(rowKey(this.#space, done.value)), lt };
    const isLocked = !this.#rows.shortcuts["entry-run"].isOn || this.#lockedSlices > 0;
    if (this.#pass !== undefined || !isLocked) return this.#stepPass(index, rest);
    this.#lockedSlices--;
    return this.#buildSlice(index, rest, count);
  }

  /** Rule 4. Returns `undefined` while the pass goes on. */
  async #stepPass(index: Index, rest: KeyInterval): Promise<BuildOutcome | undefined> {
    const steps = (this.#pass ??= this.#beginPass(index, rest));
    let outcome: BuildOutcome | undefined = "failed"; // also if the step throws
    try {
      const step = await steps.next();
      outcome = step.done === true ? step.value : undefined;
      return outcome;
    } finally {
      if (outcome !== undefined) this.#endPass(outcome);
    }
  }

  #beginPass(index: Index, rest: KeyInterval): PassSteps<BuildOutcome> {
    this.#rows.shortcuts["entry-run"].noteTaken();
    return SortedPass.steps({
      rows: this.#rows,
      index,
      space: this.#space,
      rest,
      runsMax: this.#runsMax,
      runDocumentsMax: this.#sliceRows === SLICE_ROWS ? Infinity : SHORT_RUN_ROWS,
      sliceRows: this.#sliceRows,
      catalog: async () => {
        const catalog = await this.#catalogs.current(this.#space);
        return maintains(catalog, index) ? catalog : undefined;
      },
      requireRoom: this.#requireRoom,
      redo: (keys) =>
        fitting(keys.length, (count) => this.#writeLocked(index, keys.slice(0, count), false)),
    });
  }

  #endPass(outcome: BuildOutcome): void {
    this.#pass = undefined;
    if (outcome === "failed") {
      this.#lockedSlices = LOCKED_SLICES;
      this.#growth = GROWTH_AFTER_FAILURE;
    }
    this.#runsMax = outcome === "advanced" ? Math.min(RUNS_MAX, this.#runsMax * this.#growth) : 1;
  }

  /** Frees what an unfinished pass holds. Call it after the last step. */
  async abandonPass(): Promise<void> {
    const steps = this.#pass;
    this.#pass = undefined;
    await steps?.return("failed");
  }

  async #buildSlice(index: Index, rest: KeyInterval, limit: number): Promise<BuildOutcome> {
    const slice = await this.#slice(rest, limit);
    if (slice.length === 0) return "at-end";
    const asking = this.#requireRoom();
    if (asking !== undefined) await asking;
    const keys = slice.map(({ key }) => key);
    const count = await this.#writeLocked(index, keys, true);
    const bytes = slice.reduce((sum, { value }) => sum + value.length, 0);
    return count < keys.length || count === limit || bytes > SLICE_BYTES ? "advanced" : "at-end";
  }

  /**
   * Locks documents, reads them again, and writes their entries. It stops early if they are long.
   *
   * @param notesProgress Whether the build has done all documents before these.
   * @returns How many of the keys are done.
   */
  async #writeLocked(index: Index, keys: Uint8Array[], notesProgress: boolean): Promise<number> {
    const rows = this.#rows;
    let count = 0;
    await rows.write(keys, async (): Promise<Evaluation> => {
      const current = await this.#catalogs.current(this.#space);
      count = keys.length;
      if (!maintains(current, index)) return [];
      const documents: DocumentChange[] = [];
      let bytes = 0;
      for (count = 0; count < keys.length && bytes <= SLICE_BYTES; count++) {
        const key = keys[count]!;
        const reading = rows.readForWrite(key);
        const row = reading instanceof Promise ? await reading : reading;
        if (row === undefined) continue;
        documents.push({ type: "put", key, value: row.value, before: undefined });
        bytes += row.value.length;
      }
      const secondary = new IndexChanges(rows, [index], namesOf([index]));
      await secondary.find(documents);
      const mutations = notesProgress ? [progressAt(index, keys[count - 1]!)] : [];
      return { catalog: current, mutations, secondary };
    });
    return count;
  }

  /** Removes a slice of the documents that have expired. Returns whether there were any. */
  async #expire(index: Index, count: number): Promise<boolean> {
    const rows = this.#rows;
    const nowMs = this.#expiry.nowMs();
    const latestMs = Math.floor(nowMs - 1000 * index.definition.expireAfterSeconds!);
    const entries = await this.#slice(datesUpTo(index, latestMs), count);
    if (entries.length === 0) return false;
    const keys = entries.map((entry) => rowKeyOfEntry(this.#space, entry));
    await rows.write(keys, async (): Promise<Evaluation> => {
      const catalog = await this.#catalogs.current(this.#space);
      const now = catalog.maintained.find(({ space }) => space === index.space);
      if (now?.definition.expireAfterSeconds !== index.definition.expireAfterSeconds) return [];
      const changes = new Map<string, DocumentChange>();
      let bytes = 0;
      for (const [at, key] of keys.entries()) {
        // The document is locked now. It has expired if its entry is still there.
        const entry = await rows.readForWrite(entries[at]!.key);
        const row =
          entry?.version === entries[at]!.version ? await rows.readForWrite(key) : undefined;
        if (row !== undefined) changes.set(key.join(), { type: "delete", key, before: row.value });
        if ((bytes += row?.value.length ?? 0) > SLICE_BYTES) break;
      }
      // This write uses no name, so nothing else would notice a drop during its reads.
      if (!catalog.isCurrent) return [];
      return mutationsFor({ space: this.#space, rows, catalogs: this.#catalogs }, [
        ...changes.values(),
      ]);
    });
    return true;
  }

  async #slice(range: ScanRange, limit = SLICE_ROWS): Promise<Entry[]> {
    const slice: Entry[] = [];
    let bytes = 0;
    for await (const batch of this.#rows.scan({ ...range, limit })) {
      for (let at = 0; at < batch.count; at++) {
        const value = batch.value(at);
        slice.push({ key: batch.key(at), value, version: batch.version(at) });
        if ((bytes += value.length) > SLICE_BYTES) return slice;
      }
      await this.#rows.budget.wait();
    }
    return slice;
  }
}

/** Few bytes of documents can have more entries than a commit holds: then it takes fewer than `countMax` of them. */
export async function fitting<T>(
  countMax: number,
  writeSlice: (count: number) => Promise<T>,
): Promise<T> {
  for (let count = countMax; ; count = Math.ceil(count / 4)) {
    try {
      return await writeSlice(count);
    } catch (error) {
      if (count === 1 || !isKvsError(error, ...TOO_LARGE)) throw error;
    }
  }
}

/** Drops an index that is being built, if the error says that a document or the index does not fit. Throws any other error. */
export async function failBuild(
  catalogs: Catalogs,
  space: number,
  index: Index,
  error: unknown,
): Promise<void> {
  if (!doesNotFit(error)) throw error;
  const { code, details } = error;
  const failure: BuildFailure = {
    space: index.space,
    name: index.name,
    code,
    message: withoutCode(error),
    details,
  };
  await catalogs.change(space, (entry) => {
    const failed = withState(entry, index.space, "building", "dropping");
    if (failed === undefined) return undefined;
    const { rebuilds } = entry.indexes.find((each) => each.space === index.space)!;
    const earlier = entry.failures ?? [];
    // A rebuild is retried, and only its latest failure is kept.
    const failures =
      rebuilds === undefined
        ? [...earlier, failure]
        : [...earlier.filter((each) => each.rebuilds !== rebuilds), { ...failure, rebuilds }];
    return { ...failed, failures: failures.slice(-FAILURES_MAX) };
  });
}

function maintains({ maintained }: Catalog, index: Index): boolean {
  return maintained.some(({ space }) => space === index.space);
}

/** Whether an error says that documents cannot have their entries: at all, in one commit, or within a quota. */
function doesNotFit(error: unknown): error is KvsError {
  return isKvsError(
    error,
    "DUPLICATE_KEY",
    "INDEX_BAD_DOCUMENT",
    "MEMORY_LIMIT",
    "QUOTA_EXCEEDED",
    ...TOO_LARGE,
  );
}

/** The entries of an index of one field that hold a date up to this time. */
function datesUpTo(index: Index, latestMs: number): ScanRange {
  const keyOf = (ms: number): Uint8Array => {
    const writer = new ByteWriter({ initialBytes: 32 });
    writer.u32be(index.space);
    writeFieldKey(writer, index, 0, toDate(ms));
    return writer.view();
  };
  const ends = [keyOf(-DATE_MAX_MS), keyOf(latestMs)];
  const [first, last] = index.fields[0]!.order === -1 ? ends.toReversed() : ends;
  // No id key begins with ff.
  return { gte: first!, lt: Uint8Array.of(...last!, 0xff) };
}
