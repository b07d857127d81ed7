import type { Clock, Random } from "@kvs/env";
import { type CollectionOptions, type Collection, ExecutorCollection } from "./collection.ts";
import { type DatabaseExecutor, PLAIN } from "./executor.ts";
import type { HostedDatabase } from "./hosted-database.ts";
import { ExecutorKeyValue, type KeyValue } from "./key-value.ts";
import { COLLECTION_OPTIONS } from "./known-options.ts";
import { CURSOR_BATCH_BYTES } from "./limits.ts";
import { checkCollectionName } from "./names.ts";
import { type PreparedTransaction, checkGlobalId } from "./prepared-transaction.ts";
import { RawView } from "./deprecated.ts";
import { runTransaction } from "./run-transaction.ts";
import { checkTransactionOptions } from "./transaction-options.ts";
import {
  ExecutorTransaction,
  type Isolation,
  type RetryOptions,
  type Transaction,
  type TransactionOptions,
} from "./transaction.ts";

/**
 * A database: ordered keys with values, and collections of documents. The same interface in the own
 * process (`open` of `@kvs/query`), on a server and on a cluster (`connect` of `@kvs/client`).
 *
 * 1. What a promise of a write answered is durable, and every later read sees it.
 * 2. A single write, and a batch, is all or nothing.
 * 3. Absent is `undefined`, not an error. Operating errors are `KvsError`; its `outcome` tells whether
 *    the write happened. It may be `unknown` where a server or a connection failed meanwhile: read
 *    before you repeat it.
 */
export interface Database extends AsyncDisposable {
  /** 1 to 64 characters: letters, digits, `_`, `-`. Made by the first write. */
  readonly name: string;
  /**
   * The collection of this name, made by its first write.
   *
   * @param name 1 to 128 characters: letters, digits, `_`, `-`, `.`.
   * @throws {KvsError} `QUERY_BAD_NAME`.
   */
  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- it has no member so far
  collection<T extends object>(name: string, options?: CollectionOptions<T>): Collection<T>;
  readonly kv: KeyValue;
  /**
   * Begins a transaction; end it with `commit` or `rollback`, or leave its `await using` block.
   *
   * @throws {KvsError} `TXN_TOO_MANY`, and on a server `TOO_MANY_TRANSACTIONS` (retryable); `BAD_OPTION`.
   */
  begin(options?: Isolation | TransactionOptions): Promise<Transaction>;
  /**
   * Runs a body in a transaction and commits it. If it meets others it is rolled back and run again,
   * after a pause, until the deadline: a body does nothing that cannot be repeated. If the body throws,
   * it is rolled back, and its error comes out. A commit whose outcome is unknown is not repeated. A body
   * may `prepare` the transaction as the last thing it does: then nothing is committed here.
   *
   * @returns What the body returned.
   */
  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R>;
  /**
   * Commits a transaction that was prepared, in whichever session and whichever database of the store. To
   * repeat it is harmless: it answers the same.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED`: nothing was prepared under this id. `TXN_PREPARED_DECIDED`: it
   *   was rolled back before. With the outcome `unknown`: repeat it.
   */
  commitPrepared(globalId: string): Promise<{ readonly version: number }>;
  /** Rolls back a transaction that was prepared. @throws {KvsError} as `commitPrepared`. */
  rollbackPrepared(globalId: string): Promise<void>;
  /** The transactions of the store that are prepared and not decided, the oldest first. */
  inDoubt(): Promise<readonly PreparedTransaction[]>;
  /** Makes recovery after a crash short. It happens by itself; this is for impatient people. */
  checkpoint(): Promise<void>;
  stats(): Promise<DatabaseStats>;
  /** Copies of the store in which the database lies, with all other databases in it. */
  backup(): Backups;
  /** Waits for what is under way, then gives up files and connections. A second call does nothing. */
  close(): Promise<void>;
}

/** Copies of a store while it is used. */
export interface Backups {
  /**
   * A copy, to be read once: all that was answered before its first chunk was asked for, and a prefix of what is
   * written meanwhile. `kvsctl restore` makes a data directory of these bytes, once they are in a file. Leave the loop
   * to give the copy up. One whose loop ended by itself is whole; any other can only be thrown away.
   *
   * @throws {KvsError} `TXN_COPY_OUTDATED` (retryable): begin again; `CONNECTION_LOST`, `CURSOR_EXPIRED` if nobody asked
   *   for a chunk for a minute; `PROTOCOL_UNKNOWN_CODE` of a server that is older than this call; `PAGER_CORRUPT_PAGE`: the
   *   store is damaged; errors of the disk.
   */
  copy(): AsyncIterable<Uint8Array>;
}

/** What a database holds and does. Counts may lag behind by the writes under way. */
export interface DatabaseStats {
  readonly name: string;
  /** Names of the collections, sorted. */
  readonly collections: readonly string[];
  /** The newest version that readers see. */
  readonly version: number;
  /** Bytes of all files, log included; in memory, of what would be files. */
  readonly diskBytes: number;
  /** Bytes of the page cache in use. */
  readonly memoryBytes: number;
  /** Bytes of log that recovery would read. */
  readonly logBytes: number;
  readonly openCursors: number;
  /** Of all databases of the same store. */
  readonly transactions: TransactionFigures;
}

/** What the transactions of a store do. Counts begin when it is opened. */
export interface TransactionFigures {
  readonly open: number;
  /** Milliseconds since the oldest open one began; 0 if there is none. */
  readonly oldestMs: number;
  /** Keys that are locked, and calls that wait for one. */
  readonly locks: number;
  readonly waits: number;
  readonly committed: number;
  readonly rolledBack: number;
  readonly conflicts: number;
  readonly deadlocks: number;
  /** Prepared transactions that wait for a decision. */
  readonly inDoubt: number;
  /** Milliseconds since the oldest of them was prepared; 0 if there is none. */
  readonly inDoubtOldestMs: number;
  /** Memory that the writes of open transactions take, where it is counted. */
  readonly writeBytes?: number;
}

export interface ExecutorDatabaseParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly executor: DatabaseExecutor;
  close(): Promise<void>;
}

/** A database of whatever answers requests. */
export class ExecutorDatabase extends RawView<DatabaseExecutor> implements HostedDatabase {
  readonly name: string;
  readonly kv: KeyValue;
  readonly #parts: ExecutorDatabaseParts;

  constructor(name: string, parts: ExecutorDatabaseParts) {
    super(parts.executor);
    this.name = name;
    this.kv = new ExecutorKeyValue(parts.executor);
    this.#parts = parts;
  }

  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- as the interface has it
  collection<T extends object>(name: string, options?: CollectionOptions<T>): Collection<T> {
    COLLECTION_OPTIONS.read(options);
    checkCollectionName(name);
    return new ExecutorCollection<T>(this.executor, name);
  }

  async begin(options?: Isolation | TransactionOptions): Promise<ExecutorTransaction> {
    return new ExecutorTransaction(await this.executor.begin(checkTransactionOptions(options)));
  }

  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R> {
    const { clock, random } = this.#parts;
    const begin = (given: Isolation | TransactionOptions): Promise<Transaction> =>
      this.begin(given);
    return runTransaction({ clock, random, begin }, body, options);
  }

  async commitPrepared(globalId: string): Promise<{ readonly version: number }> {
    checkGlobalId(globalId);
    const request = { type: "decidePrepared", globalId, isCommit: true } as const;
    return { version: await this.executor.execute(request, PLAIN) };
  }

  async rollbackPrepared(globalId: string): Promise<void> {
    checkGlobalId(globalId);
    await this.executor.execute({ type: "decidePrepared", globalId, isCommit: false }, PLAIN);
  }

  async inDoubt(): Promise<readonly PreparedTransaction[]> {
    return this.executor.execute({ type: "inDoubt" }, PLAIN);
  }

  async checkpoint(): Promise<void> {
    await this.executor.execute({ type: "checkpoint" }, PLAIN);
  }

  async stats(): Promise<DatabaseStats> {
    return this.executor.execute({ type: "stats" }, PLAIN);
  }

  backup(): Backups {
    const { executor } = this;
    return {
      async *copy() {
        const chunks = await executor.execute({ type: "copy" }, PLAIN);
        try {
          for (let isEnd = false; !isEnd;) {
            const batch = await chunks.next(1, CURSOR_BATCH_BYTES);
            yield* batch.items;
            isEnd = batch.isEnd;
          }
        } finally {
          await chunks.close();
        }
      },
    };
  }

  close(): Promise<void> {
    return this.#parts.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
