import { ByteSlabs, ByteWriter } from "@kvs/codec";
import { definedOptions, requirePath, withChecks } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { BatchMemory, MAIN_TREE, checkBatch } from "../src/commit/batch-format.ts";
import { type StoreOptions } from "../src/store-options.ts";
import { Store } from "../src/store.ts";
import { type Timestamp } from "../src/timestamp.ts";
import { type DirectWrites } from "../src/transactions/direct-writes.ts";
import { type TransactionSource } from "../src/transactions/transaction-context.ts";
import { Transactions } from "../src/transactions/transactions.ts";
import { closedError } from "../src/txn-error.ts";
import { checkOpenOptions, checkTransactions, storeChecks } from "./store-checks.ts";

export type OpenStoreOptions = Omit<StoreOptions, "path" | "isReplicated">;

/**
 * A store with its transactions. Its batches and loads respect their locks, and count as conflicts.
 * `close` first rolls back the transactions that are open.
 */
export interface OpenedStore extends Store {
  readonly transactions: Transactions;
}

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
export async function openStore(
  path: string,
  options: OpenStoreOptions = {},
): Promise<OpenedStore> {
  requirePath(path);
  checkOpenOptions("options", options);
  const environment = createNodeEnvironment();
  const store = await Store.open(environment, { ...definedOptions(options), path });
  const closeFiles = store.close.bind(store);
  try {
    const config = { source: uncheckedSourceOf(store), log: store.commitLog };
    const transactions = await Transactions.open(environment, config);
    const { directWrites } = transactions;
    let closing: Promise<void> | undefined;
    const requireOpen = (): void => {
      if (closing !== undefined) throw closedError();
    };
    const close = (): Promise<void> => {
      transactions.close();
      return (closing ??= directWrites.idle()?.then(closeFiles) ?? closeFiles());
    };
    const { commitLog, ...writes } = writesThrough(directWrites, store, requireOpen);
    const base = Object.assign(Object.create(Store.prototype) as Store, writes);
    const checks = storeChecks(store, environment.hooks, requireOpen);
    checkTransactions(transactions, store, requireOpen);
    Object.setPrototypeOf(store, withChecks(base, checks));
    return Object.assign(store, { transactions, commitLog, close });
  } catch (error) {
    await closeFiles();
    throw error;
  }
}

/** Transactions have checked their arguments already, and may still read while the store closes. */
function uncheckedSourceOf(store: Store): TransactionSource {
  return {
    isReadOnly: store.isReadOnly,
    read: store.read.bind(store),
    readFirst: store.readFirst.bind(store),
    scanBatches: store.scanBatches.bind(store),
    snapshot: store.snapshot.bind(store),
    get publishedTs() {
      return store.publishedTs;
    },
  };
}

/** Replacements for all members of a store that would write past its transactions. */
function writesThrough(
  directWrites: DirectWrites,
  store: Store,
  requireOpen: () => void,
): Pick<Store, "batch" | "propose" | "load" | "sync" | "commitLog"> {
  const plain = {
    batch: store.batch.bind(store),
    load: store.load.bind(store),
    sync: store.sync.bind(store),
  };
  const encoder = new ByteWriter({ initialBytes: 4096 });
  const memory = new BatchMemory(new ByteSlabs());
  const commitEncoded = async (batch: Uint8Array): Promise<Timestamp> => {
    requireOpen();
    checkBatch(batch, () => true); // the store's log refuses unknown trees
    return directWrites.batch(batch);
  };
  return {
    async batch(mutations) {
      if (mutations.length === 0) return plain.batch(mutations);
      const batch = memory.encode(encoder, mutations);
      const version = await directWrites.batch(batch);
      memory.giveBack(batch);
      return { version };
    },
    async propose(batch, _origin, writer) {
      const version = await commitEncoded(batch);
      writer?.onPlaced();
      return { version };
    },
    load: (entries, tree?: number) =>
      directWrites.load(tree ?? MAIN_TREE, () => plain.load(entries, tree)),
    sync: () => directWrites.idle()?.then(plain.sync) ?? plain.sync(),
    commitLog: {
      ...store.commitLog,
      append({ batch, listener }) {
        const onCommitted = (version: Timestamp): void => {
          listener.onApplied();
          listener.onPublished(version);
        };
        commitEncoded(batch).then(onCommitted, (error: unknown) => listener.onFailed(error));
      },
    },
  };
}
