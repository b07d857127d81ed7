import {
  Cursor,
  type DrawnKey,
  NEWEST_VERSION,
  Probe,
  RandomDescent,
  RangeEstimator,
  type TreeState,
  cellValueAt,
  cellValueLength,
} from "@kvs/btree/internal";
import { ByteSlabs, copyBytes } from "@kvs/codec/internal";
import { type Random } from "@kvs/env";
import { PageMiss, type Pager } from "@kvs/pager/internal";
import { type Entry } from "./entry-batch.ts";
import { compareKey, loadingPages } from "./scan.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** The keys from `gte`, inclusive, to `lt`, exclusive. */
export interface KeyInterval {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** Up to this many rows, an estimate counts them. */
const COUNTED_ROWS_MAX = 64;
/** Old versions and tombstones that a read passes before it leaves the range to a `Scan`, which pauses. */
const PASSED_ROWS_MAX = 256;

/**
 * Looks at the first rows of a range within one turn. A `Scan` allocates nine buffers and takes several promises, which
 * costs ten times as much as finding one row.
 */
export class ShortScan {
  readonly #pager: Pager;
  readonly #probe = new Probe();
  readonly #copies = new ByteSlabs();
  #tree: TreeState | undefined;
  #cursor: Cursor | undefined;

  constructor(pager: Pager) {
    this.#pager = pager;
  }

  /**
   * The first entries of a range as of a timestamp: `limit` of them, or all.
   *
   * @returns `undefined` if a page has to be waited for, a value is long, or the range has many dead rows.
   */
  // oxlint-disable-next-line eslint/max-params -- an object for them would be most of the garbage
  read(
    tree: TreeState,
    range: KeyInterval,
    limit: number,
    timestamp: Timestamp,
  ): Entry[] | undefined {
    try {
      return this.#entries(this.#cursorAt(tree, range.gte), range.lt, limit, timestamp);
    } catch (error) {
      if (error instanceof PageMiss) return undefined;
      throw error;
    }
  }

  /** About how many rows a range has, each version and tombstone included. */
  estimate(tree: TreeState, { gte, lt }: KeyInterval): number | Promise<number> {
    let seen = 0;
    try {
      for (const cursor = this.#cursorAt(tree, gte); seen <= COUNTED_ROWS_MAX; seen++) {
        if (!cursor.next() || compareKey(cursor.key, cursor.keyBytes, lt) >= 0) return seen;
      }
    } catch (error) {
      if (!(error instanceof PageMiss)) throw error;
    }
    const pager = this.#pager;
    const estimator = new RangeEstimator(tree, pager, (body) => pager.attempt(body));
    const from = new Probe().set(gte, gte.length, NEWEST_VERSION);
    const to = new Probe().set(lt, lt.length, NEWEST_VERSION);
    return estimator.estimate(from, to).then((rows) => Math.max(rows, seen));
  }

  /** See `Store.drawKey`. */
  draw(tree: TreeState, { gte, lt }: KeyInterval, random: Random): Promise<DrawnKey> {
    const pager = this.#pager;
    const from = new Probe().set(gte, gte.length, NEWEST_VERSION);
    const to = new Probe().set(lt, lt.length, NEWEST_VERSION);
    return new RandomDescent(tree, pager, random, [from, to]).draw((body) => pager.attempt(body));
  }

  #entries(
    cursor: Cursor,
    lt: Uint8Array,
    limit: number,
    timestamp: Timestamp,
  ): Entry[] | undefined {
    const entries: Entry[] = [];
    let decided: Uint8Array | undefined;
    for (let rows = 0; entries.length < limit; rows++) {
      if (!cursor.next() || compareKey(cursor.key, cursor.keyBytes, lt) >= 0) break;
      if (rows - entries.length > PASSED_ROWS_MAX) return undefined;
      const { key, keyBytes, version, view, slot } = cursor;
      const isOld = decided !== undefined && compareKey(key, keyBytes, decided) === 0;
      if (isOld || version > timestamp) continue;
      decided = this.#copy(key, 0, keyBytes);
      if (cursor.isTombstone) continue;
      if (cursor.isLong) return undefined;
      const value = this.#copy(view.u8, cellValueAt(view, slot), cellValueLength(view, slot));
      entries.push({ key: decided, value, version });
    }
    return entries;
  }

  #copy(bytes: Uint8Array, from: number, length: number): Uint8Array {
    const copy = this.#copies.take(length);
    copyBytes(copy, 0, bytes, from, length);
    return copy;
  }

  #cursorAt(tree: TreeState, key: Uint8Array): Cursor {
    if (this.#tree !== tree) this.#cursor = new Cursor(tree, loadingPages(this.#pager));
    this.#tree = tree;
    this.#cursor!.place(this.#probe.set(key, key.length, NEWEST_VERSION));
    return this.#cursor!;
  }
}
