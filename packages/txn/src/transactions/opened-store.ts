/** The store that `openStore` returns: it has transactions, respects them, and checks its arguments. */
import { ByteSlabs, ByteWriter } from "@kvs/codec";
import { type Environment, definedOptions, requirePath, withChecks } from "@kvs/env/internal";
import { BatchMemory, MAIN_TREE, checkBatch } from "../base/batch-format.ts";
import { type StoreOptions } from "../store/store-options.ts";
import { refuseServerFolder } from "../base/foreign-data.ts";
import { Store } from "../store/store.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type DirectWrites } from "../commit/direct-writes.ts";
import { type TransactionSource } from "./transaction-context.ts";
import { Transactions } from "./transactions.ts";
import { closedError } from "../base/txn-error.ts";
import { type RetryOptions, runTransaction } from "./run-transaction.ts";
import { type Transaction } from "./transaction.ts";
import { OPENED_CHECKS, checkOpenOptions, checkTransactions, storeChecks } from "./store-checks.ts";

export type OpenStoreOptions = Omit<StoreOptions, "path" | "isReplicated" | "countsRows">;

/**
 * A store together with its transaction manager. Its `batch` and `load` respect the locks of
 * transactions, and can cause conflicts for them. `close` first rolls back any open transactions.
 */
export interface OpenedStore extends Store {
  /** Begins and coordinates the transactions of this store. */
  readonly transactions: Transactions;
  /** Stores a value under a key, like a `batch` of one mutation. */
  put(key: Uint8Array, value: Uint8Array, options?: WriteOptions): ReturnType<Store["batch"]>;
  /** Removes a key, like a `batch` of one mutation. */
  delete(key: Uint8Array, options?: WriteOptions): ReturnType<Store["batch"]>;
  /**
   * Runs `body` in a transaction, commits it, and returns the result of `body`. If `body` throws,
   * the transaction is rolled back. After a conflict, a deadlock or another retryable error, `body`
   * runs again, so it must have no effects outside the transaction.
   *
   * @example
   * ```ts
   * await store.transaction(async (transaction) => {
   *   if ((await transaction.get(key)) === undefined) await transaction.put(key, value);
   * });
   * ```
   */
  transaction<R>(
    body: (transaction: Transaction) => R,
    options?: RetryOptions,
  ): Promise<Awaited<R>>;
}

/** The options of `store.put` and `store.delete`. */
export interface WriteOptions {
  /** The tree to write to. Default: `MAIN_TREE`. */
  readonly tree?: number | undefined;
}

/** `openStore` in any environment. */
export async function openWithTransactions(
  environment: Environment,
  path: string,
  options: OpenStoreOptions,
): Promise<OpenedStore> {
  requirePath(path);
  checkOpenOptions("options", options);
  await refuseServerFolder(environment, path);
  const store = await Store.open(environment, { ...definedOptions(options), path });
  const closeFiles = store.close.bind(store);
  try {
    await store.upgrade();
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
    const added: Pick<OpenedStore, "put" | "delete" | "transaction"> = {
      put: (key, value, { tree = MAIN_TREE } = {}) =>
        store.batch([{ type: "put", key, value, tree }]),
      delete: (key, { tree = MAIN_TREE } = {}) => store.batch([{ type: "delete", key, tree }]),
      transaction: (body, retry = {}) => runTransaction(environment, transactions, body, retry),
    };
    const { put, delete: remove, transaction } = withChecks(added, OPENED_CHECKS);
    return Object.assign(store, {
      transactions,
      commitLog,
      close,
      put,
      delete: remove,
      transaction,
    });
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
    propose: async (batch) => ({ version: await commitEncoded(batch) }),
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
