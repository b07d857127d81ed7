import { type DocumentValue, type Key, compareBytes, decodeDocument, decodeKey } from "@kvs/codec";
import { type TurnBudget } from "@kvs/env";
import { BatchReader, MAIN_TREE, MUTATION_DELETE, type Store } from "@kvs/txn/internal";
import { SPACE_LIST, decodeValueRow, keyOfRow, rowRange, spaceAt } from "../rows/rows.ts";
import { listKey, readSpace } from "../indexes/space-list.ts";

/** A key and its value; `undefined` if it is deleted. */
export type FollowedKey = readonly [key: Key, value: DocumentValue | undefined];

/**
 * Reads the keys of one database from a store, and then their changes from the batches that are applied to it. So a copy
 * in memory can change in the same turn as the store, which a reader that waits for pages cannot.
 *
 * It looks beyond the first row of a batch only if that is of the database or of the list of spaces, so that other
 * batches cost next to nothing. It therefore misses values that expire, whose notes come first.
 */
export class KeyFollower {
  readonly #listKey: Uint8Array;
  readonly #reader = new BatchReader();
  /** Unknown until the first write into the database. */
  #space: number | undefined;

  constructor(database: string) {
    this.#listKey = listKey(database, "kv", "");
  }

  /** All keys that the store has. Nothing may be applied to it meanwhile. */
  async *read(store: Store, turns: TurnBudget): AsyncGenerator<FollowedKey, void, undefined> {
    const listed = await store.get(this.#listKey);
    if (listed === undefined) return;
    this.#space = readSpace(listed);
    for await (const { key, value } of store.scan(rowRange(this.#space, undefined, undefined))) {
      yield followed(key, value);
      await turns.wait();
    }
  }

  /** What the next batch changes; `undefined` if nothing. */
  changesIn(batch: Uint8Array): FollowedKey[] | undefined {
    const reader = this.#reader.reset(batch);
    let changes: FollowedKey[] | undefined;
    while (reader.next() && reader.tree === MAIN_TREE) {
      const space = spaceAt(batch, reader.keyFrom);
      if (space !== SPACE_LIST && space !== this.#space) break;
      const key = batch.subarray(reader.keyFrom, reader.keyTo);
      const isDeleted = reader.type === MUTATION_DELETE;
      const value = isDeleted ? undefined : batch.slice(reader.valueFrom, reader.valueTo);
      if (space !== SPACE_LIST) (changes ??= []).push(followed(key, value));
      else if (value !== undefined && compareBytes(key, this.#listKey) === 0) {
        this.#space = readSpace(value);
      }
    }
    reader.release();
    return changes;
  }
}

function followed(row: Uint8Array, value: Uint8Array | undefined): FollowedKey {
  return [decodeKey(keyOfRow(row)), value && decodeDocument(decodeValueRow(value).value)];
}
