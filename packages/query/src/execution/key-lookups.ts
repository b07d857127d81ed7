import { type Batch, type Batches, type RawEntry } from "@kvs/protocol";
import { type RowAccess, type RowView, keysFrom } from "../rows/row-access.ts";
import { rowKey } from "../rows/rows.ts";
import { type KeyRows } from "./key-rows.ts";

/** The snapshot of the first step, with the rows to read from it and the time at which expiry is judged. */
interface Moment {
  readonly view: RowView;
  /** Empty if the database has never had a key. */
  readonly rows: readonly Uint8Array[];
  readonly readMs: number;
}

/** Reads a list of keys from one snapshot, a bounded number of bytes at a time. */
export class KeyLookups implements Batches<RawEntry | undefined> {
  readonly #rows: RowAccess;
  readonly #keyRows: KeyRows;
  readonly #keys: readonly Uint8Array[];
  #moment: Moment | undefined;
  #doneCount = 0;
  #isClosed = false;

  constructor(rows: RowAccess, keyRows: KeyRows, keys: readonly Uint8Array[]) {
    this.#rows = rows;
    this.#keyRows = keyRows;
    this.#keys = keys;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<RawEntry | undefined>> {
    const items: (RawEntry | undefined)[] = [];
    let isEnd = true;
    try {
      const moment = (this.#moment ??= await this.#begin());
      for (let bytes = 0; this.#hasMore && items.length < itemsMax && bytes < bytesMax;) {
        const entry = await this.#read(moment, this.#doneCount++);
        items.push(entry);
        bytes += entry?.value.length ?? 0;
        await this.#rows.budget.wait();
      }
      isEnd = !this.#hasMore;
      return { items, isEnd };
    } finally {
      if (isEnd) await this.close();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#moment?.view.close();
    this.#moment = undefined;
  }

  get #hasMore(): boolean {
    return !this.#isClosed && this.#doneCount < this.#keys.length;
  }

  async #begin(): Promise<Moment> {
    const space = await this.#keyRows.space();
    const rows = space === undefined ? [] : this.#keys.map((key) => rowKey(space, key));
    return { rows, readMs: this.#rows.readMs(), view: await this.#rows.view() };
  }

  async #read({ view, rows, readMs }: Moment, index: number): Promise<RawEntry | undefined> {
    const row = rows[index];
    if (row === undefined) return undefined;
    const reading = view.read(row);
    if (reading instanceof Promise) view.readAhead(keysFrom(rows, index + 1));
    const entry = this.#keyRows.entryOf(
      reading instanceof Promise ? await reading : reading,
      readMs,
    );
    // A synchronous read returns a view of its page, which may change before the step ends.
    return entry && { ...entry, value: entry.value.slice() };
  }
}
