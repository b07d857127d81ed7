/**
 * Predicate validation. A query reads many rows to find the few that its filter matches, so a plain read set makes it
 * conflict with writes that could not have changed its answer. Here each query notes its reads in a set of its own, beside
 * its filter. It is in conflict only if both of these hold:
 *
 * 1. Something in that set was written since the snapshot. Otherwise the query would read the same bytes again.
 * 2. A row of the filter's range was written since, matches before or after, and differs in the part that the query uses.
 *    Otherwise the same rows match, and they give the same answer.
 *
 * The second test covers the filter's whole range, not only the rows that were read. One write may move a document into
 * the part of an index that was read, and a second write may make it match without touching that index.
 *
 * A read of one row by its key needs neither a set nor a range. Both tests look that key up in the conflict window.
 *
 * What cannot be tested counts as matching: a write of a prepared transaction, a batch whose outcome is unknown, a row that
 * cannot be read, a write that the conflict window has forgotten, and everything beyond the limits below.
 *
 * Source: Neumann, Mühlbauer & Kemper, "Fast Serializable Multi-Version Concurrency Control for Main-Memory Database
 * Systems" (2015), which validates against the writes' before and after images.
 */
import { hasBytesAt } from "@kvs/codec/internal";
import { type TurnBudget, isKvsError } from "@kvs/env";
import { BatchReader, MAIN_TREE, MUTATION_DELETE } from "../base/batch-format.ts";
import { type Entry, type EntryBatch } from "../trees/entry-batch.ts";
import { type ScanRange } from "../trees/scan.ts";
import { type KeyInterval } from "../trees/short-scan.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type VersionedValue } from "../trees/store-reads.ts";
import { type Store } from "../store/store.ts";
import { type ConflictWindow, type WindowEntry } from "./conflict-window.ts";
import {
  type LockKeyRange,
  SLICE_KEYS,
  isInRange,
  lockKeyOf,
  keyOfLockKey,
  lockKeyRangeOf,
} from "./lock-key.ts";
import { type Footprint, type ReadQuota, ReadSet } from "./read-set.ts";

/** Memory for the filters of one transaction. Its further queries are validated by their plain ranges. */
const FILTERS_BYTES_MAX: number = 1 << 20;
/** What a filter takes beside its own bytes, so a transaction keeps 1024 filters at most. */
const FILTER_OVERHEAD_BYTES = 1024;
/** The same for its reads by key, which must not use up the memory of the filters. Further ones count as reads of whole rows. */
const POINTS_BYTES_MAX: number = 1 << 20;
const POINT_OVERHEAD_BYTES = 512;
/** Steps for one transaction: about a second of work, during which the later writes of an embedded store wait. */
const STEPS_MAX = 500_000;
/** Steps in the turn that proposes a commit. They are for the batches of the few moments since `testInTurns` ended. */
const STEPS_AT_ONCE_MAX = 128;

/**
 * Decides which writes of a row conflict with a read. Its functions must not keep references to the
 * bytes that they receive.
 */
export interface RowTest {
  /** The approximate memory that this test retains, in bytes. */
  readonly sizeBytes: number;
  /**
   * Returns whether a row matches. It must be deterministic, and must return true if it cannot
   * tell.
   */
  matches(key: Uint8Array, value: Uint8Array): boolean;
  /**
   * Returns whether two values of a row differ in the part that the read uses, or true if it cannot
   * tell. Present only if the read uses just a part of the row. That part must include everything
   * that `matches` examines.
   */
  readonly differs?: ((before: Uint8Array, after: Uint8Array) => boolean) | undefined;
}

/** The filter with which a query selects rows from a range of the main tree. */
export interface RowFilter extends RowTest {
  /** The key range that contains every row that may match. */
  readonly range: KeyInterval;
  /**
   * Returns the value of a row that was added since the snapshot and then deleted. If it returns
   * `undefined`, the row is assumed to match. Provide it only if the range works like a log, in
   * which every relevant write adds a row that describes that write. In that case, only the rows
   * added since the snapshot are tested.
   */
  readonly deletedValue?: (key: Uint8Array) => Uint8Array | undefined;
}

/**
 * Reads the main tree like `Transaction.read`, `scanBatches` and `readFirst`, but does not add to
 * the transaction's read set. Close it when you are done.
 */
export interface PredicateReader {
  read(key: Uint8Array): Found | Promise<Found>;
  scan(range: ScanRange): AsyncGenerator<EntryBatch, void, undefined>;
  readFirst(range: KeyInterval, limit: number): Entry[] | undefined;
  close(): void;
}

/**
 * Tracks the reads of one query in a transaction. The caller treats it as an opaque handle, and
 * passes it to the transaction with each read of that query.
 */
export class FilteredRead {
  filter: RowFilter;
  readonly range: LockKeyRange;
  readonly reads: ReadSet;
  /**
   * Whether something in `reads` is known to have been written since the snapshot. It stays true
   * when the transaction moves to a newer snapshot, because `reads` then lacks rows that the query
   * would read at that snapshot.
   */
  isOutdated = false;
  /**
   * The sequence number of the last batch of other writers that was tested against the filter. No
   * batch up to that one has changed a matching row.
   */
  testedSequence = 0;

  constructor(filter: RowFilter, quota: ReadQuota) {
    this.filter = filter;
    this.range = lockKeyRangeOf(filter.range);
    this.reads = new ReadSet(undefined, quota);
  }
}

/** A read of one row by its key, to which only some writes matter. */
export interface PointRead {
  readonly owner: FilteredReads;
  readonly lockKey: string;
  readonly test: RowTest;
  /** As `FilteredRead.testedSequence`. */
  testedSequence: number;
}

export interface FilteredReadsDependencies {
  readonly source: Pick<Store, "read" | "publishedTs">;
  readonly window: ConflictWindow;
  readonly turns: TurnBudget;
  /** As `TransactionContext.isInDoubt`. */
  isInDoubt(): boolean;
}

type Found = VersionedValue | undefined;
/** Work that yields a read for which it waits, or `undefined` where it may pause. */
type Steps<T> = Generator<Promise<Found> | undefined, T, Found>;

/** The queries of one serializable transaction. */
export class FilteredReads {
  readonly #deps: FilteredReadsDependencies;
  readonly #snapshot: () => Snapshot | undefined;
  readonly #queries: FilteredRead[] = [];
  readonly #quota: ReadQuota = { used: 0 };
  readonly #points: PointRead[] = [];
  #sizeBytes = 0;
  #pointBytes = 0;
  #stepCount = 0;

  /** @param snapshot Gives the transaction's, which may be replaced by a newer one. */
  constructor(deps: FilteredReadsDependencies, snapshot: () => Snapshot | undefined) {
    this.#deps = deps;
    this.#snapshot = snapshot;
  }

  /** @returns `undefined` if there is no memory for the filter. */
  add(filter: RowFilter): FilteredRead | undefined {
    const sizeBytes = this.#sizeBytes + filter.sizeBytes + FILTER_OVERHEAD_BYTES;
    if (sizeBytes > FILTERS_BYTES_MAX) return undefined;
    this.#sizeBytes = sizeBytes;
    this.#queries.push(new FilteredRead(filter, this.#quota));
    return this.#queries.at(-1);
  }

  /** @returns `undefined` if there is no memory for the test. */
  addPoint(lockKey: string, test: RowTest): PointRead | undefined {
    const bytes = this.#pointBytes + lockKey.length + test.sizeBytes + POINT_OVERHEAD_BYTES;
    if (bytes > POINTS_BYTES_MAX) return undefined;
    this.#pointBytes = bytes;
    this.#points.push({ owner: this, lockKey, test, testedSequence: 0 });
    return this.#points.at(-1);
  }

  /** Whether the read is known within this turn to be in conflict. */
  hasChanged(point: PointRead): boolean {
    return atOnce(this.#findChangeOf(point))?.value !== undefined;
  }

  /** Whether writing this value, or deleting the row, may put the read in conflict. */
  isChangedBy({ lockKey, test }: PointRead, value: Uint8Array | undefined): boolean {
    const key = keyOfLockKey(lockKey);
    try {
      // A value that differs from itself is too long to test, and reading the row would take long, too.
      if (value === undefined || test.differs?.(value, value) === true) return true;
      const before = atOnce(this.#readAt(this.#snapshot(), key));
      return before === undefined || matters(test, key, before.value?.value, value);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return true;
    }
  }

  /**
   * Tests what others have written, with pauses and with reads from the disk. It leaves little for `firstChange`, which
   * gives the verdict. It stops at a row that matches or cannot be read, and `firstChange` meets that row again.
   *
   * @param countsUnread As for `ReadSet.firstChange`.
   */
  async testInTurns(countsUnread = false): Promise<void> {
    // A query that has passed may be outdated by a write during a later pause.
    for (let hasWaited = true; hasWaited;) {
      hasWaited = false;
      const steps = this.#findFirstMatch(countsUnread);
      let step = steps.next();
      while (step.done !== true) {
        if (++this.#stepCount > STEPS_MAX) break;
        const waiting = step.value ?? this.#deps.turns.begin(); // others wait for its locks
        hasWaited ||= waiting !== undefined;
        if (waiting === undefined) step = steps.next();
        else
          step = await waiting.then(
            (row) => steps.next(row as Found),
            (error: unknown) => steps.throw(error),
          );
      }
      if (step.done !== true) step.value?.catch(() => undefined); // nobody waits for this read
      if (step.done !== true || step.value !== undefined) return;
    }
  }

  *#findFirstMatch(countsUnread: boolean): Steps<string | undefined> {
    for (const point of this.#points) {
      const lockKey = this.#isWritten(point) ? yield* this.#findChangeOf(point) : undefined;
      if (lockKey !== undefined) return lockKey;
    }
    for (const query of this.#queries) {
      const lockKey = this.#isOutdated(query, countsUnread)
        ? yield* this.#findMatch(query)
        : undefined;
      if (lockKey !== undefined) return lockKey;
    }
    return undefined;
  }

  /**
   * A key whose change may have changed the answer of a query, if there is one. The answer holds for this turn.
   *
   * @param countsUnread As for `ReadSet.firstChange`.
   */
  firstChange(countsUnread = false): string | undefined {
    return this.#changes(countsUnread).next().value?.lockKey;
  }

  *#changes(
    countsUnread: boolean,
  ): Generator<{ lockKey: string; query?: FilteredRead }, undefined> {
    const budget = { steps: STEPS_AT_ONCE_MAX };
    for (const point of this.#points) {
      if (!this.#isWritten(point)) continue;
      const found = budget.steps < 0 ? undefined : atOnce(this.#findChangeOf(point), budget);
      if (found === undefined || found.value !== undefined) yield { lockKey: point.lockKey };
    }
    for (const query of this.#queries) {
      if (!this.#isOutdated(query, countsUnread)) continue;
      const found = atOnce(this.#findMatch(query), budget);
      const lockKey = found === undefined ? this.#anyChange(query) : found.value;
      if (lockKey !== undefined) yield { lockKey, query };
    }
    return undefined;
  }

  /** What the queries that are in conflict have read, and the rows that put them there. */
  conflicting(): Footprint[] {
    return Array.from(this.#changes(false), ({ lockKey, query }) => {
      const { points, ranges } = query?.reads.exactFootprint() ?? { points: [], ranges: [] };
      return { points: [lockKey, ...points], ranges };
    });
  }

  /**
   * Makes its queries depend on whole rows, before a prepare. Otherwise a query of a much-written row would usually pass as
   * outdated, and `addTo` would have to guard its whole range.
   */
  dependOnWholeRows(): void {
    for (const query of this.#queries) {
      const { filter } = query;
      if (filter.differs === undefined) continue;
      query.filter = {
        ...filter,
        matches: (key, value) => filter.matches(key, value),
        differs: undefined,
      };
      query.testedSequence = 0;
    }
  }

  /** Adds to a plain set all that must stay unchanged for the queries to keep their answers. */
  addTo(reads: ReadSet): void {
    for (const { lockKey } of this.#points) reads.addPoint(lockKey);
    for (const query of this.#queries) {
      reads.addAll(query.reads);
      if (query.isOutdated) reads.closeRange(reads.openRange({ ...query.range }));
    }
  }

  /** Rule 1 for a read by key. */
  #isWritten({ lockKey }: PointRead): boolean {
    return this.#deps.window.isWrittenAfter(lockKey, this.#snapshot()?.timestamp ?? Infinity);
  }

  /** Rule 2 for a read by key. It tests the same values as `#findMatchIn`. @returns Its lock key, if it is in conflict. */
  *#findChangeOf(point: PointRead): Steps<string | undefined> {
    const { source, window } = this.#deps;
    const { lockKey, test } = point;
    try {
      for (;;) {
        if (this.#hasUnknownWrite(lockKey)) return lockKey;
        const sequence = window.latestSequenceOf(lockKey);
        if (sequence <= point.testedSequence) return undefined;
        const key = keyOfLockKey(lockKey);
        const before = (yield* this.#readAt(this.#snapshot(), key))?.value;
        const seenTs = Math.max(source.publishedTs, this.#snapshot()!.timestamp);
        for (const entry of window.entriesWith(lockKey, point.testedSequence, seenTs)) {
          const inBatch = yield* testKeyInBatch(entry, key, (after) =>
            matters(test, key, before, after),
          );
          if (inBatch ?? entry.timestamp > source.publishedTs) return lockKey;
        }
        const published = (yield* this.#readAt(undefined, key))?.value;
        if (matters(test, key, before, published)) return lockKey;
        point.testedSequence = Math.max(point.testedSequence, sequence);
        yield undefined;
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return lockKey;
    }
  }

  /** Whether a row may have a write whose value cannot be read: one that is in doubt, prepared or forgotten. */
  #hasUnknownWrite(lockKey: string): boolean {
    const { window } = this.#deps;
    if (this.#deps.isInDoubt() || window.isWrittenAfter(lockKey, Infinity)) return true;
    return window.forgotten.covers(lockKey, this.#snapshot()!.timestamp);
  }

  /** Rule 1. */
  #isOutdated(query: FilteredRead, countsUnread: boolean): boolean {
    const timestamp = this.#snapshot()?.timestamp;
    if (timestamp === undefined) return false;
    const { window } = this.#deps;
    query.isOutdated ||= query.reads.firstChange(window, timestamp, countsUnread) !== undefined;
    return query.isOutdated;
  }

  /** Rule 2, where everything counts as matching. */
  #anyChange({ range }: FilteredRead): string | undefined {
    return this.#deps.window.writtenInRange(range, this.#snapshot()!.timestamp);
  }

  /** Rule 2. @returns The lock key of a row that matches. */
  *#findMatch(query: FilteredRead): Steps<string | undefined> {
    const { window } = this.#deps;
    try {
      for (;;) {
        if (this.#deps.isInDoubt()) return this.#anyChange(query);
        const { timestamp } = this.#snapshot()!;
        const entry = window.nextEntry(query.testedSequence, timestamp);
        if (entry === undefined) {
          const pinned = window.writtenInRange(query.range, Infinity);
          return pinned ?? window.forgotten.keyInRange(query.range, timestamp);
        }
        const lockKey = yield* query.filter.deletedValue !== undefined
          ? this.#findNewMatchIn(entry, query)
          : this.#findMatchIn(entry, query);
        if (lockKey !== undefined) return lockKey;
        query.testedSequence = Math.max(query.testedSequence, entry.sequence);
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return this.#anyChange(query);
    }
  }

  /**
   * A batch that is under way may still fail, so its values and the published ones are all tested. Of the published values
   * of a row only the newest counts.
   */
  *#findMatchIn(entry: WindowEntry, query: FilteredRead): Steps<string | undefined> {
    const { source, window } = this.#deps;
    const { range, filter } = query;
    const inBatch = yield* this.#findMatchInBatch(entry, query);
    if (inBatch !== false) return inBatch === true ? undefined : inBatch;
    for (const [at, lockKey] of entry.lockKeys.entries()) {
      if (at % SLICE_KEYS === SLICE_KEYS - 1) yield undefined;
      if (!isInRange(lockKey, range) || window.isSuperseded(lockKey, entry)) continue;
      if (entry.timestamp > source.publishedTs) return lockKey;
      const key = keyOfLockKey(lockKey);
      const before = yield* this.#readAt(this.#snapshot(), key);
      const after = yield* this.#readAt(undefined, key);
      if (matters(filter, key, before?.value, after?.value)) return lockKey;
      yield undefined;
    }
    return undefined;
  }

  /** See `RowFilter.deletedValue`. A row that is not published yet counts as gone. */
  *#findNewMatchIn(entry: WindowEntry, query: FilteredRead): Steps<string | undefined> {
    const inBatch = yield* this.#findMatchInBatch(entry, query);
    if (inBatch !== false) return inBatch === true ? undefined : inBatch;
    for (const [at, lockKey] of entry.lockKeys.entries()) {
      if (at % SLICE_KEYS === SLICE_KEYS - 1) yield undefined;
      if (!isInRange(lockKey, query.range)) continue;
      const key = keyOfLockKey(lockKey);
      if ((yield* this.#readAt(this.#snapshot(), key)) !== undefined) continue;
      const value = (yield* this.#readAt(undefined, key))?.value ?? query.filter.deletedValue!(key);
      if (value === undefined || query.filter.matches(key, value)) return lockKey;
      yield undefined;
    }
    return undefined;
  }

  /**
   * Tests the values of a batch that is under way.
   *
   * @returns The lock key of a row that matches, or else whether all were tested: the window lets a decided batch go.
   */
  *#findMatchInBatch(entry: WindowEntry, { range, filter }: FilteredRead): Steps<string | boolean> {
    const { batch } = entry;
    if (batch === undefined) return false;
    let count = 0;
    for (const reader = new BatchReader().reset(batch); reader.next();) {
      const lockKey = lockKeyOf(reader.tree, batch.subarray(reader.keyFrom, reader.keyTo));
      const isTested = isInRange(lockKey, range);
      if (isTested) {
        const key = keyOfLockKey(lockKey);
        const before =
          filter.deletedValue === undefined
            ? yield* this.#readAt(this.#snapshot(), key)
            : undefined;
        if (entry.batch === undefined) return false;
        if (matters(filter, key, before?.value, valueAt(reader, batch))) return lockKey;
      }
      if (isTested || ++count % SLICE_KEYS === 0) yield undefined;
      if (entry.batch === undefined) return false;
    }
    return true;
  }

  /** @param given `undefined` for the newest published value, unless the transaction sees a newer one. */
  *#readAt(given: Snapshot | undefined, key: Uint8Array): Steps<Found> {
    const own = this.#snapshot();
    const isAhead = own !== undefined && own.timestamp > this.#deps.source.publishedTs;
    const snapshot = isAhead ? own : given;
    const reading = this.#deps.source.read(key, {
      ...(snapshot && { snapshot }),
      holdsLocks: true,
    });
    return reading instanceof Promise ? yield reading : reading;
  }
}

/** Rule 2 for one write. A value is `undefined` where the row is absent. */
function matters(
  test: RowTest,
  key: Uint8Array,
  before: Uint8Array | undefined,
  after: Uint8Array | undefined,
): boolean {
  if (before !== undefined && after !== undefined && test.differs?.(before, after) === false)
    return false;
  if (before !== undefined && test.matches(key, before)) return true;
  return after !== undefined && test.matches(key, after);
}

/** Whether a batch that is under way gives a key a value that passes a test; `undefined` if the window has let the batch go. */
function* testKeyInBatch(
  entry: WindowEntry,
  key: Uint8Array,
  passes: (value: Uint8Array | undefined) => boolean,
): Steps<boolean | undefined> {
  const { batch } = entry;
  if (batch === undefined) return undefined;
  let count = 0;
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    const { tree, keyFrom, keyTo } = reader;
    const isTested =
      tree === MAIN_TREE && keyTo - keyFrom === key.length && hasBytesAt(batch, keyFrom, key);
    if (isTested && passes(valueAt(reader, batch))) return true;
    if (isTested || ++count % SLICE_KEYS === 0) yield undefined;
    if (entry.batch === undefined) return undefined;
  }
  return false;
}

function valueAt(reader: BatchReader, batch: Uint8Array): Uint8Array | undefined {
  return reader.type === MUTATION_DELETE
    ? undefined
    : batch.subarray(reader.valueFrom, reader.valueTo);
}

/** Runs steps within this turn. @returns `undefined` if they wait for a read, or are more than the budget has left. */
function atOnce<T>(
  steps: Steps<T>,
  budget = { steps: STEPS_AT_ONCE_MAX },
): { readonly value: T } | undefined {
  let step = steps.next();
  while (step.done !== true && step.value === undefined) {
    if (--budget.steps < 0) break;
    step = steps.next();
  }
  if (step.done === true) return step;
  step.value?.catch(() => undefined); // nobody waits for this read
  return undefined;
}
