import { createNodeEnvironment } from "@kvs/node";
import {
  type OpenStoreOptions,
  type OpenedStore,
  openWithTransactions,
} from "../src/opened-store.ts";

/**
 * Opens the store in a folder, or makes an empty one. The folder stays locked until the store is closed.
 *
 * @param path A folder of its own, made if absent.
 * @throws {KvsError} `DISK_LOCKED` if the store is open, in this process or another; `BAD_ARGUMENT`; as `Store.open`.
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
