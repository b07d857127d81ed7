import { NEWEST_VERSION, Probe, UpcomingPages } from "@kvs/btree/internal";
import { isKvsError } from "@kvs/env/internal";
import { type PageId, type Pager } from "@kvs/pager";
import { BatchReader } from "../base/batch-format.ts";
import { type Forest } from "../trees/forest.ts";

/**
 * Lists the leaves of the rows that will be applied next, for `Pager.readAhead`. Batches are
 * applied one row at a time, so each row would otherwise wait for its own read.
 */
export class BatchForecast {
  readonly #pager: Pager;
  readonly #forest: Forest;
  readonly #reader = new BatchReader();
  readonly #probe = new Probe();

  constructor(pager: Pager, forest: Forest) {
    this.#pager = pager;
    this.#forest = forest;
  }

  /**
   * @param current The position in the batch that is being applied.
   * @param later The batches that follow it.
   */
  list(pagesMax: number, current: BatchReader, later: Iterable<Uint8Array>): readonly PageId[] {
    const upcoming = new UpcomingPages(this.#pager, pagesMax);
    this.#addRows(upcoming, this.#reader.resetTo(current));
    try {
      for (const batch of later) {
        if (upcoming.isFull) break;
        this.#addRows(upcoming, this.#reader.reset(batch));
      }
    } catch (error) {
      if (!isKvsError(error)) throw error; // a batch that cannot be decoded fails in its own turn
    }
    this.#reader.release();
    return upcoming.pages;
  }

  #addRows(upcoming: UpcomingPages, row: BatchReader): void {
    const forest = this.#forest;
    while (!upcoming.isFull && row.next()) {
      if (!forest.has(row.tree)) continue;
      this.#probe.setRange(row.bytes, row.keyFrom, row.keyTo, NEWEST_VERSION);
      upcoming.addKey(forest.tree(row.tree).state, this.#probe, "none");
    }
  }
}
