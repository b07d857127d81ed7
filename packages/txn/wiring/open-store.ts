import { createNodeEnvironment } from "@kvs/node";
import { type StoreOptions } from "../src/store-options.ts";
import { Store } from "../src/store.ts";
import { Transactions } from "../src/transactions/transactions.ts";

export type OpenStoreOptions = Omit<StoreOptions, "path" | "isReplicated">;

/** A store with its transactions. `close` first rolls back those that are open. */
export interface OpenedStore extends Store {
  readonly transactions: Transactions;
}

/**
 * Opens the store in a folder, or makes an empty one. The folder stays locked until the store is closed.
 *
 * @param path A folder of its own, made if absent.
 * @throws {KvsError} `DISK_LOCKED` if the store is open, in this process or another; as `Store.open`.
 *
 * @example
 * ```ts
 * const store = await openStore("./data");
 * const transaction = store.transactions.begin("serializable");
 * await transaction.put(Uint8Array.of(1), Uint8Array.of(2));
 * await transaction.commit();
 * await store.close();
 * ```
 */
export async function openStore(
  path: string,
  options: OpenStoreOptions = {},
): Promise<OpenedStore> {
  const environment = createNodeEnvironment();
  const store = await Store.open(environment, { ...options, path });
  const closeFiles = store.close.bind(store);
  try {
    const config = { source: store, log: store.commitLog };
    const transactions = await Transactions.open(environment, config);
    const close = (): Promise<void> => {
      transactions.close();
      return closeFiles();
    };
    return Object.assign(store, { transactions, close });
  } catch (error) {
    await closeFiles();
    throw error;
  }
}
