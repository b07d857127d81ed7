import { type DocumentValue } from "@kvs/codec";
import { type FollowedKey } from "@kvs/query/engine";

/**
 * An in-memory copy of the rows of the cluster's database that have string keys. A row changes here
 * just before it changes in the store.
 *
 * `KeyFollower` feeds the copy, and misses a batch that also writes a value with a time to live. A
 * join writes the member list in such a batch, so read the member list from the store.
 */
export class ClusterRows {
  #rows = new Map<string, DocumentValue | undefined>();
  readonly #listeners = new Set<() => void>();

  get(key: string): DocumentValue | undefined {
    return this.#rows.get(key);
  }

  /**
   * Calls `listener` synchronously on each change, until the returned function is called. The listener must not use the
   * store.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Replaces all rows by those of another store, such as an installed snapshot. */
  replace(rows: readonly FollowedKey[]): void {
    this.#rows = new Map();
    this.apply(rows);
  }

  apply(changes: readonly FollowedKey[]): void {
    for (const [key, value] of changes) if (typeof key === "string") this.#rows.set(key, value);
    for (const listener of this.#listeners) listener();
  }
}
