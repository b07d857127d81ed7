import { type DocumentValue } from "@kvs/codec";
import { type FollowedKey } from "@kvs/query/engine";

/**
 * The rows of the cluster's database whose keys are texts, in memory. A row changes here just before it does in the store.
 *
 * `KeyFollower` misses a batch that also writes a value with a time to live. Joins do that to the member list, so read that
 * list from the store.
 */
export class ClusterRows {
  #rows = new Map<string, DocumentValue | undefined>();
  readonly #listeners = new Set<() => void>();

  get(key: string): DocumentValue | undefined {
    return this.#rows.get(key);
  }

  /** Calls `listener` within the change, until the returned function is called. It must not use the store. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Takes the rows of another store. */
  replace(rows: readonly FollowedKey[]): void {
    this.#rows = new Map();
    this.take(rows);
  }

  take(changes: readonly FollowedKey[]): void {
    for (const [key, value] of changes) if (typeof key === "string") this.#rows.set(key, value);
    for (const listener of this.#listeners) listener();
  }
}
