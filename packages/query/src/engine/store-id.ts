import { compareBytes, encodeUtf8, toHex } from "@kvs/codec/internal";
import { type Environment } from "@kvs/env";
import { BatchReader, MAIN_TREE, type Store } from "@kvs/txn/internal";
import { COUNTER_ROW, decodeCounter } from "../rows/space-counter.ts";

const ID_BYTES = 16;

/**
 * Tells a store and all that descend from it, such as standbys and restored copies, from every
 * other store. The id is a hash of the secret that the store's first write draws (space-counter.ts),
 * so data of earlier releases have one too.
 */
export class StoreId {
  readonly #hashes: Environment["hashes"];
  /** 32 hexadecimal digits, or "" while the store is empty. `undefined` without hash functions. */
  value: string | undefined;

  private constructor({ hashes }: Environment) {
    this.#hashes = hashes;
    this.value = hashes && "";
  }

  /** Reads the id. Nothing may be applied to the store meanwhile. */
  static async read(environment: Environment, store: Store): Promise<StoreId> {
    const id = new StoreId(environment);
    const counter = await store.get(COUNTER_ROW);
    if (counter !== undefined) id.#derive(counter);
    return id;
  }

  /** Takes the store's next batch. It costs nothing once the store has an id. */
  follow(batch: Uint8Array): void {
    if (this.value !== "") return;
    for (const row = new BatchReader().reset(batch); row.next();) {
      const key = batch.subarray(row.keyFrom, row.keyTo);
      if (row.tree === MAIN_TREE && compareBytes(key, COUNTER_ROW) === 0)
        this.#derive(batch.subarray(row.valueFrom, row.valueTo));
    }
  }

  #derive(counter: Uint8Array): void {
    const { secret } = decodeCounter({ value: counter, version: 0 });
    const hash = secret && this.#hashes?.hmacSha256(secret, encodeUtf8("KVS store id"));
    if (hash !== undefined) this.value = toHex(hash.subarray(0, ID_BYTES));
  }
}
