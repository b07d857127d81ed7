import { nameOfKey } from "../packed/pending-rows.ts";

/** Of all time series of an engine: a few seconds of the fastest inserts. */
const BYTES_MAX: number = 16 << 20;
/** About what an entry takes beside its value. */
const ENTRY_BYTES = 200;

/**
 * The appended rows that were packed while transactions were open. A serializable transaction tests the rows that were
 * appended since its snapshot, and the store keeps no version of one that came and went. A row that is not here either
 * counts as a conflict.
 */
export class RecentlyPacked {
  /** By their keys, the oldest first. */
  readonly #values = new Map<string, Uint8Array>();
  #bytes = 0;

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#values.get(nameOfKey(key));
  }

  /** Call it before the row is deleted. It keeps a copy. */
  add(key: Uint8Array, value: Uint8Array): void {
    const name = nameOfKey(key);
    if (this.#values.has(name)) return; // a rewritten row still has all of its records
    this.#values.set(name, Uint8Array.from(value));
    this.#bytes += ENTRY_BYTES + value.length;
    if (this.#bytes <= BYTES_MAX) return;
    // A quarter goes at once: finding the first entry of a Map passes all that were deleted before it.
    for (const [oldest, { length }] of this.#values) {
      if (this.#bytes <= 0.75 * BYTES_MAX) break;
      this.#values.delete(oldest);
      this.#bytes -= ENTRY_BYTES + length;
    }
  }

  clear(): void {
    this.#values.clear();
    this.#bytes = 0;
  }
}
