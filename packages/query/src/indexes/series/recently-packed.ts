import { type CacheEntry, FairCache } from "@kvs/env";
import type { Shared } from "../packed/packing.ts";
import { nameOfKey } from "../packed/pending-rows.ts";

/** About what an entry takes beside its value. */
const ENTRY_BYTES = 400;

/**
 * The appended rows that were packed while transactions were open. A serializable transaction tests the rows that were
 * appended since its snapshot, and the store keeps no version of one that came and went. A row that is not here either
 * counts as a conflict. Caches of the default size have room for a few seconds of the fastest inserts.
 */
export class RecentlyPacked {
  /** By their keys. */
  readonly #rows = new Map<string, CacheEntry & { readonly value: Uint8Array }>();
  #room: FairCache | undefined;

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#rows.get(nameOfKey(key))?.value;
  }

  /** Call it before the row is deleted. It keeps a copy. */
  add(key: Uint8Array, value: Uint8Array, { caches, owner }: Shared): void {
    const name = nameOfKey(key);
    if (this.#rows.has(name)) return; // a rewritten row still has all of its records
    const evict = (): void => void this.#rows.delete(name);
    const row = { value: Uint8Array.from(value), bytes: ENTRY_BYTES + value.length, owner, evict };
    this.#rows.set(name, row);
    this.#room ??= caches.of("packedPoints", (bytes) => new FairCache(bytes));
    this.#room.add(row);
  }

  clear(): void {
    for (const row of this.#rows.values()) this.#room!.remove(row);
    this.#rows.clear();
  }
}
