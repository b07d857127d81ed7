import { compareBytes } from "@kvs/codec";
import { type Random } from "@kvs/env";
import { type Entry, type KeyInterval } from "@kvs/txn";
import { type RowView } from "../rows/row-access.ts";
import { stringOf } from "./intervals.ts";
import { type RowReader, type Rows } from "./range-reader.ts";

/** A caller that takes `size` of a query's documents at random. */
export interface Sample {
  readonly size: number;
  readonly random: Random;
}

/** As in MongoDB, a scan serves a small collection, and a sample of more than a twentieth. */
const ROWS_MIN = 100;
const SHARE_MAX = 0.05;
/** The keys of a sample are held, with up to a kilobyte each. */
const SIZE_MAX = 10_000;
/** Draws that only learn the odds of the fullest pages. */
const TRIAL_DRAWS = 32;
/** Draws for each document before the reader gives up: most rows may be tombstones. */
const DRAWS_PER_ROW = 30;
const STEP_DRAWS = 64;
const STEP_BYTES: number = 256 << 10;

/**
 * Gives as many different rows of a range as a sample wants, each with about the same chance. Where drawing does not pay,
 * or fails, it gives all other rows too, and the caller chooses among them.
 *
 * A row of a page with few rows is drawn more often than others. So a draw is kept in proportion to its odds.
 */
export class SamplingReader implements RowReader {
  readonly #rows: RowView;
  readonly #range: KeyInterval;
  readonly #sample: Sample;
  readonly #all: RowReader;
  readonly #given = new Set<string>();
  #draws = 0;
  #drawsMax: number | undefined;
  #oddsMax = 0;

  /** @param all Reads the whole range. */
  constructor(rows: RowView, range: KeyInterval, sample: Sample, all: RowReader) {
    this.#rows = rows;
    this.#range = range;
    this.#sample = sample;
    this.#all = all;
  }

  async next(): Promise<Rows> {
    if (this.#given.size === this.#sample.size) return undefined;
    this.#drawsMax ??= await this.#drawsAllowed();
    if (this.#draws < this.#drawsMax)
      return this.#drawSome(Math.min(this.#drawsMax, this.#draws + STEP_DRAWS));
    const entries = await this.#all.next();
    if (this.#given.size === 0) return entries;
    return entries?.filter(({ key }) => !this.#given.has(stringOf(key)));
  }

  close(): Promise<unknown> | undefined {
    return this.#all.close();
  }

  async #drawsAllowed(): Promise<number> {
    const { size } = this.#sample;
    if (this.#rows.drawKey === undefined || size > SIZE_MAX) return 0;
    const rows = await this.#rows.estimate(this.#range);
    return rows > ROWS_MIN && size <= rows * SHARE_MAX ? 4 * TRIAL_DRAWS + size * DRAWS_PER_ROW : 0;
  }

  async #drawSome(end: number): Promise<Entry[]> {
    const found: Entry[] = [];
    for (let bytes = 0; this.#draws < end && bytes < STEP_BYTES;) {
      const key = await this.#drawNew();
      const row = key && (await this.#rows.read(key));
      if (row === undefined) continue;
      found.push({ key: key!, ...row });
      bytes += row.value.length;
      if (this.#given.add(stringOf(key!)).size === this.#sample.size) break;
    }
    return found;
  }

  /** @returns `undefined` if the draw is not kept. */
  async #drawNew(): Promise<Uint8Array | undefined> {
    const [range, { random }] = [this.#range, this.#sample];
    const { key, odds } = await this.#rows.drawKey!(range, random);
    this.#oddsMax = Math.max(this.#oddsMax, odds);
    if (++this.#draws <= TRIAL_DRAWS || key === undefined) return undefined;
    const isWithin = compareBytes(key, range.gte) >= 0 && compareBytes(key, range.lt) < 0;
    const isKept = isWithin && random.nextFloat() * this.#oddsMax < odds;
    return isKept && !this.#given.has(stringOf(key)) ? key : undefined;
  }
}
