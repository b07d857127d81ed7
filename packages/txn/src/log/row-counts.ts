/**
 * The number and size of the live rows under each *prefix* of the main tree. A prefix is the first
 * four bytes of a key, which `@kvs/query` calls a space.
 *
 *   row ─▶ pending change ─▶ commit ─┬─▶ a new version of the prefix's count ─▶ readers, checkpoints
 *                                    └─▶ the log record that commits ─▶ recovery
 *
 * 1. Only a batch changes the live rows, and it reports each of its rows to `note`, and each
 *    drop to `noteDrop`. Vacuum, compaction and the freeing of dropped rows change no count.
 * 2. The changes of a batch are pending until the record that commits it is written, and are stored
 *    in that record. A batch that is undone has therefore changed no count, in memory or on disk.
 * 3. Counts have versions, like rows. A version is kept while a snapshot sees it, or while it may
 *    still be published. `at` returns the exact count or `undefined`, and never a guess.
 * 4. A checkpoint's BEGIN record stores the counts of all commits before it. Recovery adds the
 *    changes of the later commits. Copies and snapshots of a store are recovered from their log, so
 *    they need nothing else.
 * 5. A commit without changes in its record makes the recovered counts unknown. Below format 25,
 *    all commits are written so. The same rule covers an older release that has used the store.
 * 6. Unknown counts start at zero and follow the batches, but are neither read nor stored.
 *    `RowCounter` then walks the tree at a snapshot, and `complete` adds what was missing.
 *
 * A prefix with rows takes about 300 bytes of memory, and about 12 in each checkpoint.
 *
 * Format: docs/formats/engine-log.md.
 */
import { type ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import { type Timestamp } from "../base/timestamp.ts";
import { type RowCount, writeRowCount } from "./engine-record.ts";

export const NO_ROWS: RowCount = { rows: 0, keyBytes: 0, valueBytes: 0 };
/** The most bytes of a prefix in a checkpoint: a varint of 32 bits, and three of 53. */
const STORED_BYTES_MAX = 29;
/** A counter drops its unseen versions once they have doubled, and grown by this many more. */
const SPARE_VERSIONS = 6;

export class RowCounts {
  /** Whether the data format lets the records that commit batches store changes. */
  mayLog = false;
  #state: "off" | "unknown" | "known" = "off";
  readonly #counters = new Map<number, Counter>();
  /** The counter that was used last. Most rows have the prefix of the row before. */
  #recent: Counter | undefined = undefined;
  /** The counters with pending changes. */
  readonly #pending: Counter[] = [];
  /** The timestamp of the first pending row. In a run, later rows have later timestamps. */
  #pendingFromTs: Timestamp = 0;
  /** From this timestamp on, a prefix without a counter has no rows. */
  #floorTs: Timestamp = 0;
  #isSeen: (from: Timestamp, below: Timestamp) => boolean = () => true;

  /** Whether rows must be reported to `note`. */
  get isOn(): boolean {
    return this.#state !== "off";
  }

  get isKnown(): boolean {
    return this.#state === "known";
  }

  /** Whether a record that commits a batch stores its changes. */
  get isLogged(): boolean {
    return this.mayLog && this.#state !== "off";
  }

  /**
   * Begins to follow the batches after `timestamp`.
   *
   * @param counts The counts at that timestamp, or `undefined` if they are unknown.
   */
  start(timestamp: Timestamp, counts: ReadonlyMap<number, RowCount> | undefined): void {
    assert(this.#state === "off", "counting starts once");
    this.#state = "unknown";
    this.#floorTs = timestamp;
    if (counts !== undefined) this.complete(timestamp, counts);
  }

  /** @param isSeen Whether a reader, now or later, may ask for a timestamp in [from, below). */
  watchReaders(isSeen: (from: Timestamp, below: Timestamp) => boolean): void {
    this.#isSeen = isSeen;
  }

  /** Makes the counts known (rule 6). A snapshot must have been open at `timestamp` until now. */
  complete(timestamp: Timestamp, counts: ReadonlyMap<number, RowCount>): void {
    assert(this.#state === "unknown", "counts are completed once");
    for (const prefix of counts.keys()) this.#counterOf(prefix);
    for (const counter of this.#counters.values()) {
      const followed = counter.at(timestamp);
      assert(followed !== undefined, "a count is kept while a snapshot sees it");
      counter.shift(counts.get(counter.prefix) ?? NO_ROWS, followed);
    }
    this.#state = "known";
  }

  /** Returns the count that a reader at `timestamp` sees, or `undefined` if it is not known. */
  at(prefix: number, timestamp: Timestamp): RowCount | undefined {
    if (this.#state !== "known") return undefined;
    const counter = this.#counters.get(prefix);
    if (counter !== undefined) return counter.at(timestamp);
    return timestamp >= this.#floorTs ? NO_ROWS : undefined;
  }

  /** The prefixes that may have rows. */
  prefixes(): Iterable<number> {
    return this.#counters.keys();
  }

  /**
   * Notes a row of the batch that is being applied.
   *
   * @param oldBytes The length of the key's previous value, or -1 if it had none.
   * @param newBytes The length of the row's value, or -1 for a tombstone.
   */
  // oxlint-disable-next-line eslint/max-params -- an object for them would be made for each row
  note(ts: Timestamp, prefix: number, keyBytes: number, oldBytes: number, newBytes: number): void {
    if (oldBytes === newBytes) return;
    const counter = this.#pendingCounterOf(prefix, ts);
    const rows = Number(newBytes >= 0) - Number(oldBytes >= 0);
    counter.rows += rows;
    counter.keyBytes += rows * keyBytes;
    counter.valueBytes += Math.max(0, newBytes) - Math.max(0, oldBytes);
  }

  /** Notes that the batch that is being applied drops all rows of a prefix, for good. */
  noteDrop(ts: Timestamp, prefix: number): void {
    if (this.isOn) this.#pendingCounterOf(prefix, ts).isDropping = true;
  }

  #pendingCounterOf(prefix: number, ts: Timestamp): Counter {
    const counter = this.#counterOf(prefix);
    if (counter.isPending) return counter;
    if (this.#pending.length === 0) this.#pendingFromTs = ts;
    this.#pending.push(counter);
    counter.isPending = true;
    return counter;
  }

  /** Commits the pending changes, and appends them to the committing record if `isLogged`. */
  commit(timestamp: Timestamp, record: ByteWriter): void {
    const { isLogged } = this;
    const pending = this.#pending;
    if (isLogged) record.varint(pending.length);
    while (pending.length > 0) {
      const counter = pending.pop()!;
      if (counter.isDropping) counter.drop(timestamp);
      if (isLogged) writeRowCount(record, counter.prefix, counter);
      counter.commit(this.#pendingFromTs, timestamp, this.#isSeen);
    }
  }

  /** Forgets the pending changes of a batch that did not commit. */
  discard(): void {
    while (this.#pending.length > 0) this.#pending.pop()!.clearPending();
  }

  /** An upper bound on the bytes that `writeAll` appends. */
  get storedBytesMax(): number {
    return this.isKnown ? this.#counters.size * STORED_BYTES_MAX : 0;
  }

  /** Appends the counts of all commits so far to a checkpoint's record, if they are known. */
  writeAll(record: ByteWriter): void {
    if (!this.isKnown) return;
    record.varint(this.#counters.size);
    for (const { prefix, newest } of this.#counters.values()) writeRowCount(record, prefix, newest);
  }

  /** Frees the versions that no reader sees, and the counters of prefixes that have no rows. */
  prune(): void {
    for (const counter of this.#counters.values()) {
      counter.prune(this.#isSeen);
      if (!counter.isEmpty) continue;
      this.#floorTs = Math.max(this.#floorTs, counter.newest.fromTs);
      this.#counters.delete(counter.prefix);
    }
    this.#recent = undefined;
  }

  #counterOf(prefix: number): Counter {
    if (this.#recent?.prefix === prefix) return this.#recent;
    let counter = this.#counters.get(prefix);
    if (counter === undefined) {
      counter = new Counter(prefix, this.#floorTs);
      this.#counters.set(prefix, counter);
    }
    return (this.#recent = counter);
  }
}

/** Returns the prefix of the key in [from, to). A shorter key is padded with zeros. */
export function prefixOf(bytes: Uint8Array, from: number, to: number): number {
  let prefix = 0;
  for (let at = from; at < from + 4; at++) prefix = (prefix << 8) | (at < to ? bytes[at]! : 0);
  return prefix >>> 0;
}

/** The count that readers see at the timestamps [fromTs, untilTs). */
interface Version {
  readonly fromTs: Timestamp;
  untilTs: Timestamp;
  rows: number;
  keyBytes: number;
  valueBytes: number;
}

/** The versions of one prefix's count. Its own `rows` and sizes are the pending change. */
class Counter implements RowCount {
  readonly prefix: number;
  isPending = false;
  isDropping = false;
  rows = 0;
  keyBytes = 0;
  valueBytes = 0;
  /** Oldest first. The last one has no end. */
  #versions: Version[];
  #pruneAtLength: number = SPARE_VERSIONS;
  #droppedTs: Timestamp = Infinity;

  constructor(prefix: number, fromTs: Timestamp) {
    this.prefix = prefix;
    this.#versions = [{ fromTs, untilTs: Infinity, rows: 0, keyBytes: 0, valueBytes: 0 }];
  }

  get newest(): Version {
    return this.#versions[this.#versions.length - 1]!;
  }

  get isEmpty(): boolean {
    const { rows, keyBytes, valueBytes } = this.newest;
    const isZero = rows === 0 && keyBytes === 0 && valueBytes === 0;
    return isZero && this.#versions.length === 1 && !this.isPending;
  }

  at(timestamp: Timestamp): RowCount | undefined {
    const version = this.#versions.findLast(({ fromTs }) => fromTs <= timestamp);
    if (version === undefined || timestamp >= version.untilTs) return undefined;
    const { rows, keyBytes, valueBytes } = version;
    return { rows, keyBytes, valueBytes };
  }

  /** Makes the pending change a version. No version covers the inside of a run, [firstTs, lastTs). */
  commit(
    firstTs: Timestamp,
    lastTs: Timestamp,
    isSeen: (from: Timestamp, below: Timestamp) => boolean,
  ): void {
    const before = this.newest;
    before.untilTs = firstTs;
    this.#versions.push({
      fromTs: lastTs,
      untilTs: Infinity,
      rows: before.rows + this.rows,
      keyBytes: before.keyBytes + this.keyBytes,
      valueBytes: before.valueBytes + this.valueBytes,
    });
    this.clearPending();
    if (this.#versions.length >= this.#pruneAtLength) this.prune(isSeen);
  }

  /** Makes the pending change one that leaves no rows. Call it in the turn of the commit. */
  drop(timestamp: Timestamp): void {
    const { rows, keyBytes, valueBytes } = this.newest;
    this.rows = -rows;
    this.keyBytes = -keyBytes;
    this.valueBytes = -valueBytes;
    this.#droppedTs = Math.min(this.#droppedTs, timestamp);
  }

  clearPending(): void {
    this.isDropping = false;
    this.isPending = false;
    this.rows = 0;
    this.keyBytes = 0;
    this.valueBytes = 0;
  }

  /** Adds the difference between `actual` and `followed` to every version before a drop. */
  shift(actual: RowCount, followed: RowCount): void {
    for (const version of this.#versions) {
      if (version.fromTs >= this.#droppedTs) return;
      version.rows += actual.rows - followed.rows;
      version.keyBytes += actual.keyBytes - followed.keyBytes;
      version.valueBytes += actual.valueBytes - followed.valueBytes;
    }
  }

  prune(isSeen: (from: Timestamp, below: Timestamp) => boolean): void {
    this.#versions = this.#versions.filter(({ fromTs, untilTs }) => isSeen(fromTs, untilTs));
    this.#pruneAtLength = 2 * this.#versions.length + SPARE_VERSIONS;
  }
}
