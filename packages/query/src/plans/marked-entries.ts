import { type Entry, type EntryBatch, RowBytes } from "@kvs/txn";
import { numberOfKey, orderKey } from "../indexes/natural/order-index.ts";
import { type RowView } from "../rows/row-access.ts";
import { type IndexPlan } from "./index-plan.ts";
import { type RowReader, type Rows, behindKey, parted } from "./range-reader.ts";

/** At most one rejected document in 32 shares the mark of a match, until `BITS_MAX` is reached. */
const BITS_PER_DOCUMENT = 32;
const BITS_MAX: number = 1 << 23;
/** A seek costs about as much as reading this many entries. */
const SEEK_ENTRIES = 64;
/** The size of the first batch after a seek. Batches double from there. */
const FIRST_BATCH = 8;
/** One search for the next mark tests at most this many positions, so that a step stays short. */
const SEARCHED_POSITIONS_MAX: number = 1 << 16;

/** Reads the entries of the insertion order whose positions are marked, and seeks past long gaps between them. */
export class MarkedEntries implements RowReader {
  readonly #rows: RowView;
  readonly #plan: IndexPlan;
  readonly #marks: Marks;
  readonly #after: Uint8Array;
  #batches: AsyncGenerator<EntryBatch, void, undefined> | undefined;

  /** @param after The key of the last entry that was read already. */
  constructor(rows: RowView, plan: IndexPlan, marks: Marks, after: Uint8Array) {
    this.#rows = rows;
    this.#plan = plan;
    this.#marks = marks;
    this.#after = after;
    this.#batches = this.#scan(marks.min, marks.max);
  }

  async next(): Promise<Rows> {
    const step = await this.#batches?.next();
    if (step === undefined || step.done === true) return undefined;
    const batch = step.value;
    const row = new RowBytes();
    const entries: Entry[] = [];
    let position: number | undefined;
    for (let at = 0; at < batch.count; at++) {
      batch.point(at, row);
      position = numberOfKey(row.key, row.keyFrom);
      if (this.#marks.has(position))
        entries.push({ key: batch.key(at), value: batch.value(at), version: 0 });
    }
    if (position !== undefined) await this.#seekFrom(position);
    return entries;
  }

  close(): Promise<unknown> | undefined {
    return this.#batches?.return();
  }

  /** Skips the unmarked positions from this one on, if they are many. Further entries may share this position. */
  async #seekFrom(position: number): Promise<void> {
    const marks = this.#marks;
    const { isReverse } = this.#plan;
    const gap = marks.gapFrom(position, isReverse ? -1 : 1);
    if (gap < SEEK_ENTRIES) return;
    await this.close();
    this.#batches = isReverse
      ? this.#scan(marks.min, position - gap)
      : this.#scan(position + gap, marks.max);
  }

  /** Scans the entries from `min` to `max`, both included, that were not read before this reader began. */
  #scan(min: number, max: number): AsyncGenerator<EntryBatch, void, undefined> | undefined {
    if (min > max) return undefined;
    const { index, isReverse } = this.#plan;
    const range = { gte: orderKey(index, min), lt: orderKey(index, max + 1) };
    const rest = isReverse
      ? parted(range, this.#after)[0]
      : parted(range, behindKey(this.#after))[1];
    return rest && this.#rows.scan({ ...rest, reverse: isReverse, firstBatch: FIRST_BATCH });
  }
}

/** A set of positions that may also contain some that were not added. */
export class Marks {
  min: number = Infinity;
  max: number = -Infinity;
  readonly #words: Int32Array;
  readonly #mask: number;

  constructor(documentCount: number) {
    const wanted = 2 ** Math.ceil(Math.log2(BITS_PER_DOCUMENT * (documentCount + 1)));
    const bits = Math.min(wanted, BITS_MAX);
    this.#words = new Int32Array(bits >>> 5);
    this.#mask = bits - 1;
  }

  get sizeBytes(): number {
    return this.#words.byteLength;
  }

  add(position: number): void {
    const bit = position & this.#mask;
    this.#words[bit >>> 5]! |= 1 << bit;
    if (position < this.min) this.min = position;
    if (position > this.max) this.max = position;
  }

  has(position: number): boolean {
    const bit = position & this.#mask;
    return (this.#words[bit >>> 5]! & (1 << bit)) !== 0;
  }

  /**
   * Counts unmarked positions in a row, from this one on. Returns 0 if the marks span more positions
   * than there are bits, because few of those positions have a document then.
   */
  gapFrom(position: number, direction: 1 | -1): number {
    if (this.max - this.min > this.#mask) return 0;
    let gap = 0;
    while (gap < SEARCHED_POSITIONS_MAX && !this.has(position + direction * gap)) gap++;
    return gap;
  }
}
