import { type Timestamp } from "../base/timestamp.ts";
import type { ConflictWindow } from "./conflict-window.ts";
import type { GuardedKeys } from "./lock-guards.ts";
import { type LockKeyRange, isInRange, treeOfLockKey } from "./lock-key.ts";

/** Keys remembered one by one; beyond it they become one range for each tree. */
const POINTS_MAX = 50_000;
/** Ranges remembered; beyond it those of a tree become one. */
const RANGES_MAX = 1000;

/** A range that is being read: it grows with what was seen of it. */
export interface OpenRange extends LockKeyRange {
  from: string;
  to: string | undefined;
  /** All that its scan may come to read. */
  readonly bounds?: LockKeyRange;
}

/** Counts the keys and ranges of several read sets that share one limit. */
export interface ReadQuota {
  used: number;
}

/**
 * The keys and ranges that a transaction has read, including those where it found nothing. They
 * must be unchanged when the transaction commits. The set may grow to cover more than was read, but
 * never covers less.
 */
export class ReadSet {
  readonly #pointsMax: number;
  readonly #quota: ReadQuota | undefined;
  /** Its own part of the quota. */
  #countedSize = 0;
  readonly #points = new Set<string>();
  #ranges: LockKeyRange[] = [];
  /** Whether its ranges may hold keys that were never read, even of other databases. */
  #isWidened = false;
  /** Made with the first range: most transactions have none. */
  #open: Set<OpenRange> | undefined;

  constructor(pointsMax: number = POINTS_MAX, quota?: ReadQuota) {
    this.#pointsMax = pointsMax;
    this.#quota = quota;
  }

  addPoint(lockKey: string): void {
    this.#points.add(lockKey);
    if (this.#points.size > this.#pointsMax) this.#widenPoints();
    if (this.#quota !== undefined) this.#keepWithin(this.#quota);
  }

  /** Adds everything that another read set contains so far. */
  addAll(other: ReadSet): void {
    const { points, ranges } = other.footprint(Infinity);
    for (const lockKey of points) this.addPoint(lockKey);
    for (const range of ranges) this.closeRange(this.openRange({ ...range }));
  }

  /**
   * Adds a range that can still grow. Extend its bounds before you return the rows that they cover
   * to a caller.
   */
  openRange(range: OpenRange): OpenRange {
    (this.#open ??= new Set()).add(range);
    return range;
  }

  /** Marks a range from `openRange` as final, so that it no longer grows. */
  closeRange(range: OpenRange): void {
    if (this.#open?.delete(range) !== true) return;
    this.#ranges.push(range);
    if (this.#ranges.length > RANGES_MAX) {
      this.#ranges = spansOf(this.#ranges);
      this.#isWidened = true;
    }
    if (this.#quota !== undefined) this.#keepWithin(this.#quota);
  }

  /**
   * Returns a key in this read set that was written after the timestamp, if there is one.
   *
   * @param countsUnread Whether the part of each open scan's range that has not been read yet
   *   counts as read. A scan keeps the snapshot at which it began, so the transaction may move to a
   *   newer snapshot only if that part is the same in both snapshots.
   */
  firstChange(
    window: ConflictWindow,
    timestamp: Timestamp,
    countsUnread = false,
  ): string | undefined {
    for (const lockKey of this.#points)
      if (window.isWrittenAfter(lockKey, timestamp)) return lockKey;
    const open = countsUnread
      ? Array.from(this.#open ?? [], (each) => each.bounds ?? each)
      : this.#open;
    return changeIn(this.#ranges, window, timestamp) ?? changeIn(open, window, timestamp);
  }

  /**
   * Returns everything that was read, as keys and ranges. If the keys would take more than
   * `bytesMax`, it returns a few wider ranges instead.
   */
  footprint(bytesMax: number): Footprint {
    const ranges = [...this.#ranges, ...(this.#open ?? [])].map(({ tree, from, to }) => ({
      tree,
      from,
      to,
    }));
    let bytes = 0;
    for (const lockKey of this.#points) bytes += lockKey.length;
    for (const { from, to } of ranges) bytes += from.length + (to?.length ?? 0);
    if (bytes <= bytesMax) return { points: [...this.#points], ranges };
    const points = [...this.#points].map((lockKey) => pointRange(lockKey));
    return { points: [], ranges: spansOf([...ranges, ...points]) };
  }

  /**
   * Returns only the keys and ranges that were certainly read. It omits the ranges if they have
   * been widened to cover more than was read.
   */
  exactFootprint(): Footprint {
    return this.#isWidened ? { points: [...this.#points], ranges: [] } : this.footprint(Infinity);
  }

  #keepWithin(quota: ReadQuota): void {
    const others = quota.used - this.#countedSize;
    if (others + this.#points.size + this.#ranges.length > this.#pointsMax) this.#widenPoints();
    this.#countedSize = this.#points.size + this.#ranges.length;
    quota.used = others + this.#countedSize;
  }

  #widenPoints(): void {
    this.#isWidened = true;
    const points = [...this.#points].map((lockKey) => pointRange(lockKey));
    this.#ranges = spansOf([...this.#ranges, ...points]);
    this.#points.clear();
  }
}

/** Keys and ranges that a transaction depends on. */
export interface Footprint {
  readonly points: readonly string[];
  readonly ranges: readonly LockKeyRange[];
}

/** The keys that the lock table guards, so that nobody writes what a prepared transaction has read. */
export function guardedBy({ points, ranges }: Footprint): GuardedKeys {
  if (ranges.length === 0) return { points, covers: undefined };
  return { points, covers: (lockKey) => ranges.some((range) => isInRange(lockKey, range)) };
}

function changeIn(
  ranges: Iterable<LockKeyRange> | undefined,
  window: ConflictWindow,
  timestamp: Timestamp,
): string | undefined {
  if (ranges === undefined) return undefined;
  for (const range of ranges) {
    const found = window.writtenInRange(range, timestamp);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The range of one key alone. */
function pointRange(lockKey: string): LockKeyRange {
  return { tree: treeOfLockKey(lockKey), from: lockKey, to: `${lockKey}\0` };
}

/** The most ranges that are kept apart by the numbers with which their keys begin. */
const SPANS_MAX = 256;

/**
 * A few ranges that span all of these. Databases begin each key with a small number of four bytes, one for each collection and
 * for each kind of the store's own rows. One range for a whole tree would include all those that lie in between.
 */
function spansOf(ranges: readonly LockKeyRange[]): LockKeyRange[] {
  // A lock key has four characters for its tree.
  const spans = spansBy(ranges, (from) => from.slice(0, from[4] === "\0" ? 8 : 4));
  return spans.length <= SPANS_MAX ? spans : spansBy(spans, (from) => from.slice(0, 4));
}

/** For each group one range that spans all of its. */
function spansBy(
  ranges: readonly LockKeyRange[],
  groupOf: (from: string) => string,
): LockKeyRange[] {
  const spans = new Map<string, LockKeyRange>();
  for (const { tree, from, to } of ranges) {
    const group = groupOf(from);
    const span = spans.get(group);
    if (span === undefined) spans.set(group, { tree, from, to });
    else {
      const start = from < span.from ? from : span.from;
      spans.set(group, { tree, from: start, to: laterEnd(span.to, to) });
    }
  }
  return [...spans.values()];
}

/** The later of two ends, of which `undefined` is the last. */
function laterEnd(a: string | undefined, b: string | undefined): string | undefined {
  if (a === undefined || b === undefined) return undefined;
  return a > b ? a : b;
}
