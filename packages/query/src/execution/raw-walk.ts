import { type Batch, type Batches, type RawRange, type RawScanEntry } from "@kvs/protocol";
import { type Entry, type Snapshot } from "@kvs/txn";
import { type KeyRows } from "./key-rows.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { keyOfRow, rowRange } from "../rows/rows.ts";

export interface RawWalkDependencies {
  readonly rows: RowAccess;
  readonly keys: KeyRows;
  /** Takes the snapshot that the walk reads. Absent if `rows` shows one moment by itself, as a transaction does. */
  readonly snapshot?: () => Snapshot;
}

/** A walk over the keys of a database, a bounded number at a time. */
export class RawWalk implements Batches<RawScanEntry> {
  readonly #rows: RowAccess;
  readonly #takeSnapshot: (() => Snapshot) | undefined;
  readonly #keys: KeyRows;
  readonly #range: RawRange;
  #steps: AsyncGenerator<readonly Entry[], void, undefined> | undefined;
  /** Rows of the latest step, and how many of them were given out. */
  #rowsOfStep: readonly Entry[] = [];
  #used = 0;
  #snapshot: Snapshot | undefined;
  /** The time at which the walk began. A key that expires later stays visible to the walk. */
  #readMs: number | undefined;
  #left: number;
  #isClosed = false;

  constructor(deps: RawWalkDependencies, range: RawRange) {
    this.#rows = deps.rows;
    this.#keys = deps.keys;
    this.#takeSnapshot = deps.snapshot;
    this.#range = range;
    this.#left = range.limit ?? Number.POSITIVE_INFINITY;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<RawScanEntry>> {
    const space = await this.#keys.space();
    if (space === undefined || this.#left <= 0 || this.#isClosed) return END;
    this.#steps ??= this.#walk(space);
    const batch = { items: [], isEnd: true };
    try {
      batch.isEnd = await this.#fill(batch.items, this.#steps, { itemsMax, bytesMax });
    } finally {
      if (batch.isEnd) await this.#letGo();
    }
    return batch;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#left = 0;
    await this.#letGo();
  }

  /** Takes entries up to a limit. Returns whether the walk has ended. */
  async #fill(
    target: RawScanEntry[],
    steps: AsyncGenerator<readonly Entry[], void, undefined>,
    limits: { readonly itemsMax: number; readonly bytesMax: number },
  ): Promise<boolean> {
    const { itemsMax, bytesMax } = limits;
    for (let bytes = 0; target.length < itemsMax && bytes < bytesMax;) {
      if (this.#used === this.#rowsOfStep.length) {
        const step = await steps.next();
        if (step.done === true) return true;
        this.#rowsOfStep = step.value;
        this.#used = 0;
      }
      const entry = this.#toRaw(this.#rowsOfStep[this.#used++]!);
      if (entry === undefined) continue;
      target.push(entry);
      bytes += entry.key.length + (entry.value?.length ?? 0);
      if (--this.#left <= 0) return true;
    }
    return false;
  }

  async #letGo(): Promise<void> {
    this.#snapshot?.close();
    await this.#steps?.return().catch(() => undefined); // a step under way reports its own failure
  }

  #walk(space: number): AsyncGenerator<readonly Entry[], void, undefined> {
    const { from, to, isReverse } = this.#range;
    const range = { ...rowRange(space, from, to), reverse: isReverse };
    this.#readMs = this.#rows.readMs();
    if (this.#takeSnapshot === undefined) return this.#rows.walk(range);
    const snapshot = (this.#snapshot = this.#takeSnapshot());
    return this.#rows.walk({ ...range, snapshot });
  }

  #toRaw(found: Entry): RawScanEntry | undefined {
    const visible = this.#keys.visible(found, this.#readMs);
    if (visible === undefined) return undefined;
    const value = this.#range.isKeysOnly ? undefined : visible.value;
    return { key: keyOfRow(found.key), value, version: visible.version };
  }
}

const END: Batch<RawScanEntry> = { items: [], isEnd: true };
