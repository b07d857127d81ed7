import { createNodeEnvironment } from "@kvs/node";
import {
  type OpenStoreOptions,
  type OpenedStore,
  openWithTransactions,
} from "../src/transactions/opened-store.ts";

/**
 * Opens the store in a folder, or creates an empty one. The folder stays locked until the store is
 * closed.
 *
 * @param path A folder for the store alone, which is created if necessary.
 * @throws {KvsError} `DISK_LOCKED` if the store is already open, in this process or another;
 *   `BAD_ARGUMENT`; the errors of `Store.open`.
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
export function openStore(path: string, options: OpenStoreOptions = {}): Promise<OpenedStore> {
  return openWithTransactions(createNodeEnvironment(), path, options);
}
