import { type Reservation } from "@kvs/env/internal";
import { type KeyInterval, type WriteWatch } from "@kvs/txn/internal";
import { nameOfKey } from "../../indexes/packed/pending-rows.ts";
import { chargeQuery } from "../../language/sort/external-sorter.ts";
import { type RowStore } from "../../rows/row-store.ts";

/** The memory for the documents, at most: some 300,000 with short ids. */
const BYTES_MAX: number = 32 << 20;
/** A pass stops reading at this size. The rest is for what is written while the pass commits. */
const MANY_BYTES: number = BYTES_MAX / 8;
/** What a document takes beside its key. */
const DOCUMENT_BYTES = 80;
/** Written keys that are noted between two looks at the clock: more than others write in a turn. */
const CATCH_UP_KEYS = 2048;

/**
 * The documents whose entries a `SortedPass` must not commit: those that were written since this
 * object was created, and those that the pass has left out. Each document that is left out is
 * queued to be redone, once. After that, its writers keep its entries complete.
 */
export class DoubtfulDocuments {
  readonly #rows: RowStore;
  readonly #watch: WriteWatch;
  readonly #held: Reservation;
  #range: KeyInterval;
  /** By the name of the row key: whether the document is left out. */
  readonly #documents = new Map<string, boolean>();
  readonly #toRedo: string[] = [];
  #bytes = 0;
  #hasLostWatch = false;

  /** Create it before any of the documents in the range is read, and `close` it. */
  constructor(rows: RowStore, range: KeyInterval) {
    this.#rows = rows;
    this.#range = range;
    this.#watch = rows.transactions.watch();
    this.#held = chargeQuery(rows.sortSpace, 0);
  }

  get isEmpty(): boolean {
    return this.#documents.size === 0;
  }

  get areMany(): boolean {
    return this.#bytes > MANY_BYTES;
  }

  /** Whether some written documents may be missing. Once true, it stays true. */
  get isLost(): boolean {
    return (this.#hasLostWatch ||= this.#watch.isLost || this.#bytes > BYTES_MAX);
  }

  /** Ignores later writes from this row key on. */
  ignoreFrom(key: Uint8Array): void {
    this.#range = { gte: this.#range.gte, lt: key };
  }

  /** Notes all writes that are proposed so far, unless it `isLost`. */
  async catchUp(): Promise<void> {
    while (!this.tryCatchUp() && !this.isLost) await this.#rows.budget.wait();
  }

  /** Like `catchUp`, within this turn. Returns whether all writes are noted. */
  tryCatchUp(): boolean {
    for (let count = 0; count < CATCH_UP_KEYS && !this.isLost;) {
      const keys = this.#watch.next(this.#range);
      if (keys === undefined) return true;
      for (const key of keys) this.#add(nameOfKey(key));
      count += Math.max(1, keys.length);
    }
    return false;
  }

  /** Returns whether the document with this row key is doubtful. */
  leaveOutIfDoubtful(key: Uint8Array): boolean {
    const isLeftOut = this.#documents.get(nameOfKey(key));
    if (isLeftOut === false) this.leaveOut(key);
    return isLeftOut !== undefined;
  }

  leaveOut(key: Uint8Array): void {
    const name = nameOfKey(key);
    this.#add(name);
    if (this.#documents.get(name) === false) this.#toRedo.push(name);
    this.#documents.set(name, true);
  }

  #add(name: string): void {
    if (this.#documents.has(name)) return;
    this.#documents.set(name, false);
    this.#bytes += DOCUMENT_BYTES + name.length;
    this.#held.resize(this.#bytes);
  }

  /** The row keys at the head of the queue. They stay there until `noteRedone`. */
  nextToRedo(countMax: number): Uint8Array[] {
    const names = this.#toRedo.slice(0, countMax);
    return names.map((name) => Uint8Array.from(name, (character) => character.charCodeAt(0)));
  }

  noteRedone(count: number): void {
    this.#toRedo.splice(0, count);
  }

  /** Call it once the pass has committed its last batch. */
  stopWatching(): void {
    this.#watch.close();
  }

  close(): void {
    this.stopWatching();
    this.#held.release();
  }
}
