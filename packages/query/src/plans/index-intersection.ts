import { type RowView } from "../rows/row-access.ts";
import { idKeyOfEntry } from "../indexes/index-rows.ts";
import { type IndexPlan } from "./index-plan.ts";
import { type RowReader, readerOf } from "./range-reader.ts";

/** One id in 32 passes by chance, while there are no more entries than estimated. */
const BITS_PER_ID = 32;
/** Half a megabyte. */
const BITS_MAX: number = 1 << 22;
const STEP_ROWS = 512;

/**
 * The ids within the bounds of a second index, as one bit for the hash of each. An entry of the first index whose id is not
 * among them needs no document. An id may pass by chance, so the filter is tested on those that do.
 *
 * A set of the ids themselves takes half as long to fill as the documents take to read, and has no bound.
 */
export class IndexIntersection {
  /** Whether it has all ids. */
  isFilled = false;
  readonly #reader: RowReader;
  readonly #bits: Int32Array;

  /** @param rows The estimate of the plan's entries. */
  constructor(view: RowView, plan: IndexPlan, rows: number) {
    const bits = Math.min(2 ** Math.ceil(Math.log2(BITS_PER_ID * (rows + 1))), BITS_MAX);
    this.#bits = new Int32Array(bits >>> 5);
    this.#reader = readerOf(
      view,
      { ...plan, mergedFields: 0, isReverse: false },
      { firstRows: STEP_ROWS },
    );
  }

  /** One short step. @returns How many entries it has read. */
  async fill(): Promise<number> {
    const entries = await this.#reader.next();
    this.isFilled = entries === undefined;
    for (const entry of entries ?? []) {
      const bit = this.#bitOf(idKeyOfEntry(entry));
      this.#bits[bit >>> 5]! |= 1 << bit;
    }
    return entries?.length ?? 0;
  }

  passes(idKey: Uint8Array): boolean {
    const bit = this.#bitOf(idKey);
    return (this.#bits[bit >>> 5]! & (1 << bit)) !== 0;
  }

  close(): Promise<unknown> | undefined {
    return this.#reader.close();
  }

  /** FNV-1a, with its high bits folded into the low ones. */
  #bitOf(idKey: Uint8Array): number {
    let hash = 0x81_1c_9d_c5;
    for (let at = 0; at < idKey.length; at++) hash = Math.imul(hash ^ idKey[at]!, 0x01_00_01_93);
    return (hash ^ (hash >>> 15)) & (32 * this.#bits.length - 1);
  }
}
