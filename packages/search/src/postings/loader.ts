/**
 * Lets synchronous code read rows that may have to be loaded, and give way to other work.
 *
 * An `await` for each block of postings would cost more than the block. So loops over an index are plain functions, which run
 * as an *attempt*. If a row is not at hand, or the turn is used up, the attempt is interrupted by an exception, and `run` calls it
 * again after the wait.
 *
 * 1. An attempt keeps its progress outside itself, and changes it only after the reads that the change needs.
 * 2. `spend` is called only where such progress was kept. An attempt that starts from the beginning each time must not call it.
 */
import { type Turns, toHex } from "@kvs/codec/internal";
import type { SearchWork } from "../scoring/searcher.ts";
import type { IndexRows } from "./index-rows.ts";
import type { PageCache } from "./page-cache.ts";

/** A unit of work is about one posting. So many take a fraction of a millisecond. */
const UNITS_PER_LOOK = 8192;
const UNITS_PER_ROW = 256;
const AWAITED_ROWS_STEP = 64;

export class Loader {
  readonly cache: PageCache;
  readonly turns: Turns;
  readonly work: SearchWork = { rowsRead: 0, blocksDecoded: 0, documentsScored: 0 };
  readonly #rows: IndexRows;
  /** The rows that attempts have waited for. The cache alone might drop one before the attempt has all that it needs. */
  readonly #awaited = new Map<string, Uint8Array | undefined>();
  /** A long attempt lets go of them when they are more. This grows, so that a step which needs more rows ends at last. */
  #awaitedMax = AWAITED_ROWS_STEP;
  /** One object serves for all interruptions, because an error is costly to make. */
  #interruption: Interruption | undefined;
  #units = 0;

  constructor(rows: IndexRows, turns: Turns, cache: PageCache) {
    this.#rows = rows;
    this.turns = turns;
    this.cache = cache;
  }

  async run<T>(attempt: () => T): Promise<T> {
    for (;;) {
      try {
        const result = attempt();
        if (this.#awaited.size > 0) this.#awaited.clear();
        return result;
      } catch (error) {
        if (!(error instanceof Interruption)) throw error;
        await error.until;
      }
    }
  }

  /** Reads a row outside an attempt. */
  async load(key: Uint8Array): Promise<Uint8Array | undefined> {
    this.work.rowsRead++;
    return (await this.#rows.read(key))?.value;
  }

  /** Reads a row within an attempt. */
  row(key: Uint8Array): Uint8Array | undefined {
    if (this.#awaited.size > 0) {
      const name = toHex(key);
      if (this.#awaited.has(name)) return this.#awaited.get(name);
    }
    this.work.rowsRead++;
    this.#units += UNITS_PER_ROW;
    const row = this.#rows.read(key);
    if (!(row instanceof Promise)) return row?.value;
    throw this.interrupt(row.then((found) => this.#awaited.set(toHex(key), found?.value)));
  }

  /** Counts work within an attempt, and interrupts the attempt if the turn is used up. */
  spend(units: number): void {
    if ((this.#units += units) >= UNITS_PER_LOOK) this.#look();
  }

  /** Counts work at a place where the attempt cannot be interrupted. */
  charge(units: number): void {
    this.#units += units;
  }

  #look(): void {
    this.#units = 0;
    if (this.#awaited.size > this.#awaitedMax) {
      this.#awaited.clear();
      this.#awaitedMax += AWAITED_ROWS_STEP;
    }
    const waiting = this.turns.wait();
    if (waiting !== undefined) throw this.interrupt(waiting);
  }

  /** The exception that interrupts the current attempt until a promise has settled. */
  interrupt(until: Promise<unknown>): Error {
    this.#interruption ??= new Interruption();
    this.#interruption.until = until;
    return this.#interruption;
  }
}

class Interruption extends Error {
  until: Promise<unknown> | undefined;
}
