import { type Entry, type EntryBatch, batchOf, isBatchFull } from "../trees/entry-batch.ts";
import { type ScanRange } from "../trees/scan.ts";
import { MAIN_TREE } from "../base/batch-format.ts";
import { type KeyInterval } from "../trees/short-scan.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type FilteredRead } from "../isolation/filtered-reads.ts";
import { type LockKeyRange, lockKeyOf, keyOfLockKey } from "../isolation/lock-key.ts";
import { type OpenRange, type ReadSet } from "../isolation/read-set.ts";
import { type OwnWrite, type WriteSet } from "../isolation/write-set.ts";

/** The range and options of a scan in a transaction. */
export interface TransactionScan extends ScanRange {
  readonly tree?: number;
  /**
   * The snapshot to read at `read-committed`, so that several reads of one statement see the same
   * data. The other isolation levels use the transaction's own snapshot.
   */
  readonly snapshot?: Snapshot;
  /**
   * The `mark` of a savepoint. The scan does not see what the transaction wrote after that
   * savepoint.
   */
  readonly mark?: number;
  /** The handle that `Transaction.noteFilter` returned for the query that this scan belongs to. */
  readonly query?: FilteredRead | undefined;
}

export interface ScanSource {
  /** The rows that replace those of the store. A transaction's own writes have no version. */
  readonly writes: Pick<WriteSet, "size" | "namesIn"> & {
    get(lockKey: string, mark?: number): (OwnWrite & { readonly version?: Timestamp }) | undefined;
  };
  /** Where to note what was read; `undefined` if nobody asks. */
  readonly reads: ReadSet | undefined;
  readonly committed: (range: TransactionScan) => AsyncGenerator<EntryBatch, void, undefined>;
  /** Throws if the transaction has ended. */
  readonly use: () => void;
}

/** A key of the range and what is there; the bytes are views, valid until the next write. */
interface Row {
  readonly lockKey: string;
  readonly key: Uint8Array;
  /** `undefined` if the transaction deleted it. */
  readonly value: Uint8Array | undefined;
  readonly version: Timestamp;
}

/**
 * Merges what is committed in a range with a transaction's own writes. What the reader was told of the
 * range, and no more, is noted as read: a scan that stops early can be in conflict only with what was seen.
 */
export async function* scanTransaction(
  source: ScanSource,
  range: TransactionScan,
): AsyncGenerator<Entry, void, undefined> {
  const { limit = Number.POSITIVE_INFINITY } = range;
  const merge = new ScanMerge(source, range);
  try {
    for (let count = 0; count < limit;) {
      while (merge.isWaiting) await merge.load();
      source.use();
      const row = merge.next();
      merge.noteSeen(row?.lockKey);
      if (row === undefined) return;
      if (row.value === undefined) continue;
      count++;
      yield { key: row.key.slice(), value: row.value.slice(), version: row.version };
    }
  } finally {
    await merge.close();
  }
}

/** As `scanTransaction`, in batches: all of a batch counts as read when it is handed out. */
export async function* scanTransactionBatches(
  source: ScanSource,
  range: TransactionScan,
): AsyncGenerator<EntryBatch, void, undefined> {
  const { limit = Number.POSITIVE_INFINITY } = range;
  const merge = new ScanMerge(source, range);
  try {
    for (let count = 0; count < limit;) {
      while (merge.isWaiting) await merge.load();
      source.use();
      const batch = merge.nextBatch(limit - count);
      if (batch === undefined) return;
      count += batch.count;
      if (batch.count > 0) yield batch;
    }
  } finally {
    await merge.close();
  }
}

/**
 * As `Store.readFirst`; `undefined` also where the transaction has written.
 *
 * @param committed Reads the store.
 */
export function readFirstInTransaction(
  { writes, reads }: ScanSource,
  range: KeyInterval,
  limit: number,
  committed: () => Entry[] | undefined,
): Entry[] | undefined {
  if (reads === undefined && writes.size === 0) return committed();
  const bounds = boundsOf(range, MAIN_TREE);
  const entries = writes.size > 0 && writes.namesIn(bounds).length > 0 ? undefined : committed();
  if (entries === undefined || reads === undefined) return entries;
  const to = entries.length < limit ? bounds.to : behind(lockKeyOf(MAIN_TREE, entries.at(-1)!.key));
  reads.closeRange(reads.openRange({ ...bounds, to }));
  return entries;
}

class ScanMerge {
  readonly #source: ScanSource;
  readonly #tree: number;
  readonly #isReverse: boolean;
  readonly #bounds: LockKeyRange;
  readonly #seen: OpenRange | undefined;
  /** Names that the transaction wrote when the scan began, the next one last. */
  readonly #own: string[];
  readonly #range: TransactionScan;
  #committed: AsyncGenerator<EntryBatch, void, undefined> | undefined;
  /** Committed rows in memory, the next one's number, and its lock key once somebody asked for it. */
  #batch: EntryBatch | undefined;
  #index = 0;
  #lockKey: string | undefined;
  #isAtEnd = false;

  constructor(source: ScanSource, range: TransactionScan) {
    const { tree = MAIN_TREE, reverse = false, limit } = range;
    this.#source = source;
    this.#tree = tree;
    this.#isReverse = reverse;
    this.#bounds = boundsOf(range, tree);
    this.#seen = source.reads?.openRange(startOf(this.#bounds, reverse));
    const own = source.writes.namesIn(this.#bounds);
    this.#own = reverse ? own : own.toReversed();
    // Each of the transaction's own writes hides at most one committed row.
    const most = limit === undefined ? {} : { limit: limit + own.length };
    this.#range = { ...range, ...most, tree };
  }

  /** Whether nothing can be said before `load`. */
  get isWaiting(): boolean {
    return !this.#isAtEnd && this.#index === (this.#batch?.count ?? 0);
  }

  async load(): Promise<void> {
    this.#committed ??= this.#source.committed(this.#range);
    const result = await this.#committed.next();
    this.#isAtEnd = result.done === true;
    this.#batch = result.done === true ? undefined : result.value;
    this.#index = 0;
    this.#lockKey = undefined;
  }

  /** The next row, `undefined` at the end of the range. */
  next(): Row | undefined {
    const committed = this.#committedLockKey();
    for (let own = this.#own.at(-1); own !== undefined; own = this.#own.at(-1)) {
      if (committed !== undefined && this.#isBefore(committed, own)) break;
      this.#own.pop();
      const write = this.#source.writes.get(own, this.#range.mark);
      if (write === undefined) continue; // taken back since the scan began
      if (committed === own) this.#skipCommitted(); // the transaction's write stands for it
      return {
        lockKey: own,
        key: keyOfLockKey(own),
        value: write.value,
        version: write.version ?? 0,
      };
    }
    return committed === undefined ? undefined : this.#takeCommitted(committed);
  }

  /**
   * The next rows: those in memory as they are, if the transaction wrote none of them. May be empty, where
   * rows were deleted; `undefined` at the end of the range.
   */
  nextBatch(limit: number): EntryBatch | undefined {
    const whole = this.#untouchedBatch(limit);
    if (whole !== undefined) return whole;
    const rows: Entry[] = [];
    let bytes = 0;
    let last: string | undefined;
    while (rows.length < limit && !isBatchFull(rows.length, bytes)) {
      if (last !== undefined && this.isWaiting) break;
      const row = this.next();
      if (row === undefined) break;
      last = row.lockKey;
      const { key, value, version } = row;
      if (value === undefined) continue;
      rows.push({ key, value, version });
      bytes += key.length + value.length;
    }
    this.noteSeen(last);
    return last === undefined ? undefined : batchOf(rows);
  }

  #untouchedBatch(limit: number): EntryBatch | undefined {
    const batch = this.#batch;
    if (batch === undefined || this.#index > 0 || batch.count > limit) return undefined;
    const own = this.#own.at(-1);
    if (own !== undefined || this.#seen !== undefined) {
      const last = lockKeyOf(this.#tree, batch.key(batch.count - 1));
      if (own !== undefined && !this.#isBefore(last, own)) return undefined;
      this.noteSeen(last);
    }
    this.#index = batch.count;
    return batch;
  }

  /** Everything up to this lock key was seen; everything, if there is none. */
  noteSeen(lockKey: string | undefined): void {
    const seen = this.#seen;
    if (seen === undefined) return;
    const { from, to } = this.#bounds;
    if (this.#isReverse) seen.from = lockKey ?? from;
    else seen.to = lockKey === undefined ? to : behind(lockKey);
  }

  async close(): Promise<void> {
    await this.#committed?.return();
    if (this.#seen !== undefined) this.#source.reads!.closeRange(this.#seen);
  }

  #committedLockKey(): string | undefined {
    if (this.#batch === undefined || this.#index === this.#batch.count) return undefined;
    return (this.#lockKey ??= lockKeyOf(this.#tree, this.#batch.key(this.#index)));
  }

  #takeCommitted(lockKey: string): Row {
    const batch = this.#batch!;
    const index = this.#index;
    this.#skipCommitted();
    return {
      lockKey,
      key: batch.key(index),
      value: batch.value(index),
      version: batch.version(index),
    };
  }

  #skipCommitted(): void {
    this.#index++;
    this.#lockKey = undefined;
  }

  #isBefore(a: string, b: string): boolean {
    return this.#isReverse ? a > b : a < b;
  }
}

/** The range as lock keys, from its first key to before its end. */
export function boundsOf({ gt, gte, lt, lte }: TransactionScan, tree: number): LockKeyRange {
  const lows = [
    gte === undefined ? "" : lockKeyOf(tree, gte),
    gt === undefined ? "" : behind(lockKeyOf(tree, gt)),
  ];
  const highs = [
    ...(lt === undefined ? [] : [lockKeyOf(tree, lt)]),
    ...(lte === undefined ? [] : [behind(lockKeyOf(tree, lte))]),
  ];
  const first = lockKeyOf(tree, NO_KEY);
  const from = [first, ...lows].reduce((a, b) => (b > a ? b : a));
  const to = highs.length === 0 ? undefined : highs.reduce((a, b) => (b < a ? b : a));
  return { tree, from, to };
}

/** Nothing of the range: its first end. */
function startOf(bounds: LockKeyRange, reverse: boolean): OpenRange {
  const { tree, from, to } = bounds;
  if (!reverse) return { tree, from, to: from, bounds };
  return { tree, from: to ?? lastNameOf(tree), to, bounds };
}

/** The first lock key behind this one. */
function behind(lockKey: string): string {
  return `${lockKey}\0`;
}

function lastNameOf(tree: number): string {
  return `${lockKeyOf(tree, NO_KEY)}\u{ffff}`;
}

const NO_KEY = new Uint8Array(0);
