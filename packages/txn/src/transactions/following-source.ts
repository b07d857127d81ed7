import { MAIN_TREE } from "../base/batch-format.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { ProposedRow, ProposedRows } from "../commit/proposed-rows.ts";
import { keyOfLockKey, lockKeyOf } from "../isolation/lock-key.ts";
import { type Entry, type EntryBatch, batchOf } from "../trees/entry-batch.ts";
import type { KeyInterval } from "../trees/short-scan.ts";
import type { Snapshot } from "../trees/snapshots.ts";
import type { ReadOptions, ScanOptions, VersionedValue } from "../trees/store-reads.ts";
import { LONG_BYTES } from "../trees/value-memory.ts";
import type { TransactionSource } from "./transaction-context.ts";
import { boundsOf, scanTransactionBatches } from "./transaction-scan.ts";

type Found = VersionedValue | undefined;
type Batches = AsyncGenerator<EntryBatch, void, undefined>;
/** By lock key, in ascending order. */
type Rows = ReadonlyMap<string, ProposedRow>;

/**
 * A replicated store as transactions read it. The snapshot of a following transaction includes
 * batches that the store has not applied yet (commit-chain.ts), so their rows come from
 * `ProposedRows`. Reads of any other snapshot go straight to the store.
 */
export class FollowingSource implements TransactionSource {
  readonly #store: TransactionSource;
  readonly #proposed: ProposedRows;

  constructor(store: TransactionSource, proposed: ProposedRows) {
    this.#store = store;
    this.#proposed = proposed;
  }

  get publishedTs(): Timestamp {
    return this.#store.publishedTs;
  }

  snapshot(): Snapshot {
    return this.#store.snapshot();
  }

  read(key: Uint8Array, options: ReadOptions = {}): Found | Promise<Found> {
    const timestamp = this.#timestampAhead(options);
    if (timestamp === undefined) return this.#store.read(key, options);
    const row = this.#proposed.findAt(lockKeyOf(options.tree ?? MAIN_TREE, key), timestamp);
    if (row === undefined || row.version <= this.publishedTs) return this.#store.read(key, options);
    return row.value && { value: new Uint8Array(row.value), version: row.version };
  }

  readFirst(range: KeyInterval, limit: number, options: ReadOptions = {}): Entry[] | undefined {
    if (this.#proposedIn(range, options) !== undefined) return undefined;
    return this.#store.readFirst?.(range, limit, options);
  }

  scanBatches(options: ScanOptions = {}): Batches {
    const rows = this.#proposedIn(options, options);
    return rows === undefined ? this.#store.scanBatches(options) : this.#scanWith(rows, options);
  }

  async *#scanWith(rows: Rows, given: ScanOptions): Batches {
    // The transaction may move to a newer snapshot before the store's scan begins.
    const options = { ...given, snapshot: given.snapshot!.share() };
    const { keeps, keepsParts, consumer, counts } = options;
    const evaluatesInPage = (keeps ?? keepsParts ?? consumer ?? counts) !== undefined;
    try {
      yield* evaluatesInPage ? this.#scanAround(rows, options) : this.#merge(rows, options);
    } finally {
      options.snapshot.close();
    }
  }

  #merge(rows: Rows, options: ScanOptions): Batches {
    const writes = { size: rows.size, namesIn: () => [...rows.keys()], get: rows.get.bind(rows) };
    const committed = (range: ScanOptions): Batches => this.#store.scanBatches(range);
    return scanTransactionBatches({ writes, reads: undefined, committed, use: () => {} }, options);
  }

  /**
   * Scans the store only between the proposed rows. A caller that counts or consumes rows in their
   * pages must not meet a row that a proposed one replaces. Its test gets the proposed rows too, or
   * it would consume later rows while an earlier one is still on its way to the caller.
   */
  async *#scanAround(rows: Rows, options: ScanOptions): Batches {
    const isReverse = options.reverse === true;
    const [before, after] = isReverse ? [above, below] : [below, above];
    let { limit = Infinity } = options;
    let rest = options;
    for (const [lockKey, { value, version }] of isReverse ? [...rows].toReversed() : rows) {
      const key = keyOfLockKey(lockKey);
      for await (const batch of this.#store.scanBatches({ ...before(rest, key), limit })) {
        limit -= batch.count;
        yield batch;
      }
      if (value !== undefined && limit > 0 && isKept(options, key, value)) {
        limit--;
        yield batchOf([{ key, value, version }]);
      }
      if (limit <= 0) return;
      rest = after(rest, key);
    }
    yield* this.#store.scanBatches({ ...rest, limit });
  }

  /** Returns the snapshot's timestamp if the store has not reached it yet. */
  #timestampAhead({ snapshot }: ReadOptions): Timestamp | undefined {
    if (snapshot === undefined || snapshot.timestamp <= this.publishedTs) return undefined;
    snapshot.requireOpen();
    return snapshot.timestamp;
  }

  /** Returns the rows of a range that the snapshot has and the store lacks, if there are any. */
  #proposedIn(range: ScanOptions, options: ReadOptions): Rows | undefined {
    const timestamp = this.#timestampAhead(options);
    if (timestamp === undefined) return undefined;
    const bounds = boundsOf(range, options.tree ?? MAIN_TREE);
    const rows = this.#proposed.findAllAt(bounds, timestamp);
    const lacking = rows.filter(([, { version }]) => version > this.publishedTs);
    return lacking.length === 0 ? undefined : new Map(lacking);
  }
}

/** Applies a scan's test to a proposed row. As in the store, the test gets an empty range for a long value. */
function isKept({ keeps, consumer }: ScanOptions, key: Uint8Array, value: Uint8Array): boolean {
  const to = value.length > LONG_BYTES ? 0 : value.length;
  return consumer?.keeps(value, 0, to, () => key) ?? keeps?.(value, 0, to) ?? true;
}

/** The part of a range before one of its keys. */
function below({ lte: _lte, ...range }: ScanOptions, key: Uint8Array): ScanOptions {
  return { ...range, lt: key };
}

/** The part of a range after one of its keys. */
function above({ gte: _gte, ...range }: ScanOptions, key: Uint8Array): ScanOptions {
  return { ...range, gt: key };
}
