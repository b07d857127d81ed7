import { type DocumentValue, type Key, decodeDocument } from "@kvs/codec";
import { KvsError, isKvsError } from "@kvs/env";
import { describeGiven, badArgument } from "../../base/arguments.ts";
import {
  type AtCommit,
  CONFIRMING,
  NotedWrites,
  NotingWrites,
  type RunningCommits,
} from "./at-commit.ts";
import { type PendingCalls, TrackedCalls } from "./pending-calls.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import type { Declarations } from "../collections/declarations.ts";
import { type Collection, ExecutorCollection } from "../collections/collection.ts";
import type { HasCollections } from "../typed/typed-collection.ts";
import { type Executor, PLAIN, type TransactionExecutor } from "../../executors/executor.ts";
import { Encoded, type RawEntry } from "../../data/encoded.ts";
import type { HostedTransaction } from "../hosted-database.ts";
import {
  ExecutorKeyValue,
  type IncrementOptions,
  type KeyOperation,
  type KeyRangeOptions,
  type KeyScan,
  type KeyValue,
  type PutOptions,
  type ValueEntry,
  type VersionCondition,
} from "../key-value.ts";
import { adviseOnMisnamedCalls } from "../misnamed-calls.ts";
import { checkCollectionName } from "../../base/names.ts";
import type { NumberedWrite } from "../../data/numbered-write.ts";
import {
  type PrepareOptions,
  checkGlobalId,
  checkPrepareOptions,
} from "../../data/prepared-transaction.ts";
import { ExecutorQueueWriter, type QueueWriter } from "../queues/queue.ts";
import { RawView } from "../raw-view.ts";
import type { ReadOptions } from "../../data/read-options.ts";

/** A point in a transaction that `rollbackTo` can return to. */
export interface Savepoint {
  readonly transaction: string;
  readonly mark: number;
  /** The number of `atCommit` calls before the savepoint, if there were any. */
  readonly atCommit?: number;
}

/**
 * A group of reads and writes that take effect atomically. It offers the calls of `db.kv` and of
 * collections. A write is visible to the transaction's own reads at once, and to others after
 * `commit`. Until then, the transaction's own writes have version 0.
 *
 * A call that conflicts with another transaction throws a retryable error: `TXN_CONFLICT`,
 * `TXN_DEADLOCK` or `TXN_LOCK_TIMEOUT`. The transaction is then rolled back. Begin a new one, or
 * use `db.transaction`, which retries for you.
 */
export interface Transaction
  extends
    AsyncDisposable,
    HasCollections,
    Pick<KeyValue, "scan" | "getMany" | "getEntries" | "increment" | "expire"> {
  /**
   * Identifies the transaction in error messages. In `db.transaction`, the id can change until the
   * first call has completed.
   */
  readonly id: string;
  /**
   * The transaction's key-value methods, with the same interface as `db.kv`, so that the same code
   * can work inside or outside a transaction. Its writes return version 0.
   */
  readonly kv: KeyValue;
  /**
   * Queues writes that run when the transaction commits. They return nothing, and need no round
   * trip of their own.
   *
   * @example
   * ```ts
   * await db.transaction(async (tx) => {
   *   const name = await tx.getForUpdate<string>("name");
   *   tx.atCommit.put("name", name?.trim() ?? "");
   *   tx.atCommit.increment("edits");
   * });
   * ```
   */
  readonly atCommit: AtCommit;
  /** Returns a key's value, or `undefined` if the key is missing or expired. */
  get<V = DocumentValue>(key: Key): Promise<V | undefined>;
  /**
   * Returns a key's value with its version, or `undefined` if the key is missing or expired. The
   * transaction's own writes have version 0.
   */
  getEntry<V = DocumentValue>(key: Key): Promise<ValueEntry<V> | undefined>;
  /**
   * Returns a key's value like `get`, and locks the key so that no other transaction writes it
   * before this one ends. Use it for a value that you will change, to avoid retries.
   */
  getForUpdate<V = DocumentValue>(key: Key): Promise<V | undefined>;
  /** Stores a value under a key. It takes the options of `db.kv.put`, but returns nothing. */
  put(key: Key, value: unknown, options?: PutOptions): Promise<void>;
  /** Removes a key and returns whether it existed. It takes `ifVersion`, like `db.kv.delete`. */
  delete(key: Key, options?: { readonly ifVersion?: number }): Promise<boolean>;
  /** Applies puts and deletes like `db.kv.batch`, but returns nothing. */
  batch(operations: readonly KeyOperation[]): Promise<void>;
  /** Returns a queue whose new jobs exist only if the transaction commits. See docs/queues.md. */
  queue<Data = DocumentValue>(name: string): QueueWriter<Data>;
  /**
   * Marks the current point in the transaction, so that `rollbackTo` can undo later writes.
   *
   * @example
   * ```ts
   * const savepoint = await tx.savepoint();
   * await tx.put("draft", 1);
   * await tx.rollbackTo(savepoint);
   * ```
   */
  savepoint(): Promise<Savepoint>;
  /** Undoes the writes since the savepoint, but keeps their locks. */
  rollbackTo(savepoint: Savepoint): Promise<void>;
  /**
   * Makes all of the transaction's writes durable and visible at once.
   *
   * @returns The version of those writes. A transaction that wrote nothing gets no new version,
   *   and returns the one at which it read.
   * @throws {KvsError} `TXN_CONFLICT` (retryable), in which case nothing is written. If an error's
   *   outcome is `unknown`, read before you retry.
   */
  commit(): Promise<{ readonly version: number }>;
  /**
   * Performs the first phase of a two-phase commit. Afterwards, nothing can prevent the commit: the
   * writes are durable, and the keys stay locked until any client calls `commitPrepared` or
   * `rollbackPrepared`, even if this session or the server ends.
   *
   * The call ends this transaction. If it fails with any error but `BAD_OPTION`, the transaction is
   * rolled back. If the error's outcome is `unknown`, look for the id in `db.inDoubt()`.
   *
   * @param globalId An id of 1 to 200 bytes that the store has not seen before.
   * @throws {KvsError} `BAD_OPTION`, which leaves the transaction open; `TXN_PREPARED_EXISTS`,
   *   `TXN_VALUE_TOO_LARGE`, `TXN_PREPARE_UNSUPPORTED`; `TXN_TOO_MANY_PREPARED` and the errors of
   *   `commit` (retryable).
   */
  prepare(globalId: string, options?: PrepareOptions): Promise<void>;
  /**
   * Ends the transaction and discards its writes. It is safe to call twice. Leaving an
   * `await using` block does the same.
   */
  rollback(): Promise<void>;
}

/** Implements `Transaction` over an executor. */
export class ExecutorTransaction extends RawView<TransactionExecutor> implements HostedTransaction {
  /** `executor` with the writes of `atCommit`. A commit that goes past it loses them. */
  readonly notedWrites: NotedWrites;
  readonly #kv: ExecutorKeyValue;
  /** Those of the database handle. Absent in a migration. */
  readonly declarations: Declarations | undefined;
  readonly #tracked: TrackedCalls;
  readonly #calls: Executor;
  /** The result of the first commit or prepare. */
  #ending: number | Promise<unknown> | undefined = undefined;

  static {
    adviseOnMisnamedCalls(this.prototype, "tx");
  }

  constructor(executor: TransactionExecutor, commits: RunningCommits, declarations?: Declarations) {
    super(executor);
    this.declarations = declarations;
    this.notedWrites = new NotedWrites(executor, commits);
    this.#tracked = new TrackedCalls(this.notedWrites);
    this.#kv = new ExecutorKeyValue(this.#tracked);
    this.#calls = new CallerStackExecutor(this.#tracked);
  }

  get atCommit(): AtCommit {
    return new NotingWrites(this.notedWrites);
  }

  /** Runs the writes of `atCommit` now, for a handle whose transaction is committed through another. */
  async finishWrites(): Promise<void> {
    await this.notedWrites.finish();
  }

  /** Notes all further calls in `pending`. */
  trackCalls(pending: PendingCalls): void {
    this.#tracked.pending = pending;
  }

  /** As `NotedWrites.delayClose`. */
  delayClose(commit: Promise<unknown>): Promise<unknown> {
    return this.notedWrites.delayClose(commit);
  }

  /** Makes each write of `atCommit` await the one before it. */
  sendSingly(): void {
    this.notedWrites.sendsSingly = true;
  }

  get kv(): KeyValue {
    return this.#kv;
  }

  get id(): string {
    return this.executor.id;
  }

  get isOpen(): boolean {
    return this.executor.isOpen;
  }

  get isAwaited(): boolean {
    return this.executor.isAwaited;
  }

  get<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<V | undefined> {
    return this.#kv.get<V>(key, options);
  }

  getEntry<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<ValueEntry<V> | undefined> {
    return this.#kv.getEntry<V>(key, options);
  }

  getMany<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(V | undefined)[]> {
    return this.#kv.getMany<V>(keys, options);
  }

  getEntries<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(ValueEntry<V> | undefined)[]> {
    return this.#kv.getEntries<V>(keys, options);
  }

  async getForUpdateRaw(key: Uint8Array): Promise<RawEntry | undefined> {
    return this.executor.execute({ type: "getForUpdate", key: new Encoded(key) }, PLAIN);
  }

  async getForUpdate<V = DocumentValue>(key: Key): Promise<V | undefined> {
    const entry = await this.#calls.execute({ type: "getForUpdate", key }, PLAIN);
    return entry === undefined ? undefined : (decodeDocument(entry.value) as V);
  }

  scan<V = DocumentValue, K = Key>(range?: KeyRangeOptions): KeyScan<V, K> {
    return this.#kv.scan<V, K>(range);
  }

  async put(key: Key, value: unknown, options?: PutOptions): Promise<void> {
    await this.#kv.put(key, value, options);
  }

  increment(key: Key, amount?: number, options?: IncrementOptions): Promise<number> {
    return this.#kv.increment(key, amount, options);
  }

  expire(key: Key, ttlMs: number | null, options?: VersionCondition): Promise<boolean> {
    return this.#kv.expire(key, ttlMs, options);
  }

  delete(key: Key, options?: { readonly ifVersion?: number }): Promise<boolean> {
    return this.#kv.delete(key, options);
  }

  async batch(operations: readonly KeyOperation[], callback?: unknown): Promise<void> {
    await this.#kv.batch(operations, callback);
  }

  collection<T extends object, Id = string>(name: string, options?: object): Collection<T, Id> {
    checkCollectionName(name);
    if (options !== undefined) this.declarations?.declareInTransaction(name, options);
    return new ExecutorCollection<T, Id>(this.#tracked, name, true);
  }

  queue<Data>(name: string): QueueWriter<Data> {
    return new ExecutorQueueWriter(this.#calls, name);
  }

  async savepoint(): Promise<Savepoint> {
    const atCommit = this.notedWrites.count;
    const mark = await this.#calls.execute({ type: "savepoint" }, PLAIN);
    return { transaction: this.id, mark, ...(atCommit > 0 && { atCommit }) };
  }

  async rollbackTo(savepoint: Savepoint): Promise<void> {
    checkSavepoint(savepoint);
    const { transaction, mark, atCommit = 0 } = savepoint;
    if (transaction !== this.id) {
      const message =
        `transaction ${this.id} has no such savepoint, ` +
        "or has already rolled back past it; start a new transaction";
      const details = { transaction: this.id };
      throw new KvsError("TXN_ENDED", message, { outcome: "none", details });
    }
    const undone = this.#calls.execute({ type: "rollbackTo", mark }, PLAIN);
    this.notedWrites.dropSince(atCommit, undone);
    await undone;
  }

  async commit(write?: NumberedWrite): Promise<{ readonly version: number }> {
    const committed = this.#calls.execute({ type: "commit" }, { write });
    this.#ending ??= committed;
    return { version: await committed };
  }

  async prepare(globalId: string, options?: PrepareOptions): Promise<void> {
    checkGlobalId(globalId);
    const coordinator = checkPrepareOptions(options);
    const prepared = this.#calls.execute({ type: "prepare", globalId, coordinator }, PLAIN);
    this.#ending ??= Promise.resolve(prepared);
    await prepared;
  }

  async rollback(): Promise<void> {
    await this.#calls.execute({ type: "rollback" }, PLAIN);
  }

  /**
   * Rolls back, and waits until all that the transaction has read is durable. If the caller has
   * committed or prepared the transaction itself, then that outcome counts.
   *
   * @throws {KvsError} If the reads are not known to be durable. The error is retryable only if the
   *   transaction has had no effect.
   */
  async rollBackAndConfirm(): Promise<void> {
    try {
      if (this.#ending !== undefined) return void (await this.#ending);
    } catch (error) {
      if (!isKvsError(error) || error.retryable || error.outcome !== "none") throw error;
    }
    await this.#calls.execute({ type: "rollback" }, CONFIRMING);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.rollback();
  }
}

/** @throws {KvsError} `BAD_OPTION` unless the value has the shape of a savepoint. */
function checkSavepoint(savepoint: unknown): void {
  const { transaction, mark } = (savepoint ?? {}) as Partial<Savepoint>;
  if (typeof transaction === "string" && Number.isSafeInteger(mark)) return;
  const message =
    "the argument of rollbackTo must be a value returned by savepoint(), " +
    `but got ${describeGiven(savepoint)}`;
  throw badArgument("savepoint", message);
}
