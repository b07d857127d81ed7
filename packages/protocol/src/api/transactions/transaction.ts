import { type DocumentValue, type Key, decodeDocument } from "@kvs/codec";
import { KvsError } from "@kvs/env";
import { describeGiven, badArgument } from "../../base/arguments.ts";
import { type AtCommit, NotedWrites, NotingWrites, type RunningCommits } from "./at-commit.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import { type Collection, ExecutorCollection } from "../collections/collection.ts";
import type { HasCollections } from "../typed/typed-collection.ts";
import { type Executor, PLAIN, type TransactionExecutor } from "../../executors/executor.ts";
import { Encoded, type RawEntry } from "../../data/encoded.ts";
import type { HostedTransaction } from "../hosted-database.ts";
import {
  ExecutorKeyValue,
  type KeyOperation,
  type KeyRangeOptions,
  type KeyScan,
  type KeyValue,
  type ValueEntry,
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
import { RawView } from "../deprecated.ts";
import type { ReadOptions } from "../../data/read-options.ts";

/** A moment of a transaction to go back to with `rollbackTo`. */
export interface Savepoint {
  readonly transaction: string;
  readonly mark: number;
  /** The calls of `atCommit` before it, if there were any. */
  readonly atCommit?: number;
}

/**
 * Reads and writes that take effect at one moment, or not at all: the same calls as `kv` and collections have, within
 * the transaction. A write is visible to the transaction's own reads at once, and to others after `commit`.
 *
 * A call that conflicts with another transaction throws a retryable error, `TXN_CONFLICT`, `TXN_DEADLOCK` or
 * `TXN_LOCK_TIMEOUT`, and the transaction is rolled back: begin it again, or let `transaction` do it. Versions of what
 * the transaction wrote itself are 0 until it is committed.
 */
export interface Transaction extends AsyncDisposable, HasCollections, Pick<KeyValue, "scan"> {
  readonly id: string;
  /** The keys within the transaction, with the interface of `db.kv`: for code that takes either. */
  readonly kv: KeyValue;
  /** Writes that return nothing, and take no round trip of their own: they run when the transaction commits. */
  readonly atCommit: AtCommit;
  get<V = DocumentValue>(key: Key): Promise<V | undefined>;
  getEntry<V = DocumentValue>(key: Key): Promise<ValueEntry<V> | undefined>;
  /** As `get`, and no other transaction writes the key before this transaction ends. */
  getForUpdate<V = DocumentValue>(key: Key): Promise<V | undefined>;
  put(
    key: Key,
    value: unknown,
    options?: { readonly ttlMs?: number; readonly ifVersion?: number },
  ): Promise<void>;
  delete(key: Key, options?: { readonly ifVersion?: number }): Promise<boolean>;
  batch(operations: readonly KeyOperation[]): Promise<void>;
  /** Adds jobs that exist only if the transaction commits: docs/queues.md. */
  queue<Data = DocumentValue>(name: string): QueueWriter<Data>;
  savepoint(): Promise<Savepoint>;
  /** Undoes the writes since the savepoint; locks stay. */
  rollbackTo(savepoint: Savepoint): Promise<void>;
  /**
   * @returns The version of everything it wrote.
   * @throws {KvsError} `TXN_CONFLICT` (retryable): nothing happened. With the outcome `unknown`: read
   *   before you repeat it.
   */
  commit(): Promise<{ readonly version: number }>;
  /**
   * The first phase of a two-phase commit. Afterwards nothing can prevent the commit: the writes are durable, and the
   * keys stay locked until any client calls `commitPrepared` or `rollbackPrepared`, even if this session or the server
   * ends. The call always ends this transaction; if it fails, the transaction is rolled back.
   *
   * @param globalId 1 to 200 bytes, unique in the store: reusing an id is an error.
   * @throws {KvsError} `BAD_OPTION`: it is still open. `TXN_PREPARED_EXISTS`, `TXN_VALUE_TOO_LARGE`,
   *   `TXN_PREPARE_UNSUPPORTED`; `TXN_TOO_MANY_PREPARED`, and as `commit` (retryable). With the outcome
   *   `unknown`: look for the id in `inDoubt`.
   */
  prepare(globalId: string, options?: PrepareOptions): Promise<void>;
  /** Ends it without any effect. Leaving an `await using` block does the same. */
  rollback(): Promise<void>;
}

/** Implements `Transaction` over an executor. */
export class ExecutorTransaction extends RawView<TransactionExecutor> implements HostedTransaction {
  /** `executor` with the writes of `atCommit`. A commit that goes past it loses them. */
  readonly notedWrites: NotedWrites;
  readonly #kv: ExecutorKeyValue;
  readonly #calls: Executor;

  static {
    adviseOnMisnamedCalls(this.prototype, "tx");
  }

  /**
   * @param commits Without it, `atCommit` refuses writes. The `transactionAcross` of older releases makes such a handle, and
   *   commits through another without calling `finishWrites`.
   */
  constructor(executor: TransactionExecutor, commits?: RunningCommits) {
    super(executor);
    this.notedWrites = new NotedWrites(executor, commits);
    this.#kv = new ExecutorKeyValue(this.notedWrites);
    this.#calls = new CallerStackExecutor(this.notedWrites);
  }

  get atCommit(): AtCommit {
    return new NotingWrites(this.notedWrites);
  }

  /** Runs the writes of `atCommit` now, for a handle whose transaction is committed through another. */
  async finishWrites(): Promise<void> {
    await this.notedWrites.finish();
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

  async put(
    key: Key,
    value: unknown,
    options?: { readonly ttlMs?: number; readonly ifVersion?: number },
  ): Promise<void> {
    await this.#kv.put(key, value, options);
  }

  delete(key: Key, options?: { readonly ifVersion?: number }): Promise<boolean> {
    return this.#kv.delete(key, options);
  }

  async batch(operations: readonly KeyOperation[], callback?: unknown): Promise<void> {
    await this.#kv.batch(operations, callback);
  }

  /** The options only give types: a transaction changes no schema and no index. */
  collection<T extends object, Id = string>(name: string): Collection<T, Id> {
    checkCollectionName(name);
    return new ExecutorCollection<T, Id>(this.notedWrites, name, true);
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
      const message = `transaction ${this.id} has no such savepoint, or left it before; begin another`;
      const details = { transaction: this.id };
      throw new KvsError("TXN_ENDED", message, { outcome: "none", details });
    }
    const undone = this.#calls.execute({ type: "rollbackTo", mark }, PLAIN);
    this.notedWrites.dropSince(atCommit, undone);
    await undone;
  }

  async commit(write?: NumberedWrite): Promise<{ readonly version: number }> {
    return { version: await this.#calls.execute({ type: "commit" }, { write }) };
  }

  async prepare(globalId: string, options?: PrepareOptions): Promise<void> {
    checkGlobalId(globalId);
    const coordinator = checkPrepareOptions(options);
    await this.#calls.execute({ type: "prepare", globalId, coordinator }, PLAIN);
  }

  async rollback(): Promise<void> {
    await this.#calls.execute({ type: "rollback" }, PLAIN);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.rollback();
  }
}

/** @throws {KvsError} `BAD_OPTION` unless the value has the shape of a savepoint. */
export function checkSavepoint(savepoint: unknown): void {
  const { transaction, mark } = (savepoint ?? {}) as Partial<Savepoint>;
  if (typeof transaction === "string" && Number.isSafeInteger(mark)) return;
  const message = `rollbackTo takes what savepoint returned, not ${describeGiven(savepoint)}`;
  throw badArgument("savepoint", message);
}
