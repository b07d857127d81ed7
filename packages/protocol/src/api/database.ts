import { type DocumentValue, toPlain } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Clock,
  type ContentionQueue,
  type Random,
  quote,
  throwIfCanceled,
} from "@kvs/env/internal";
import type { RunningCommits } from "./transactions/at-commit.ts";
import { CallerStackExecutor, withCallerStack } from "./caller-stack.ts";
import {
  type CollectionChanges,
  type CollectionDescription,
  type CreateCollectionOptions,
  RENAME_OPTIONS,
  type RenameOptions,
  encodeChanges,
  encodeCreateOptions,
} from "../requests/catalog-requests.ts";
import {
  type ChangeFeed,
  type DatabaseChange,
  ExecutorFeed,
  type WatchOptions,
} from "./change-feed.ts";
import {
  type ChangeLogStatus,
  type ChangeRetention,
  checkedRetention,
} from "../requests/change-requests.ts";
import { Declarations } from "./collections/declarations.ts";
import type { Collection } from "./collections/collection.ts";
import {
  COMPACT_OPTIONS,
  type CompactOptions,
  type CompactionResult,
  compactStore,
} from "../requests/store-requests.ts";
import type { HolderContext } from "./leases/holding.ts";
import { type Lease, type LeaseHolder, type LeaseOptions, Leases } from "./leases/lease.ts";
import { GroupLoop, type LiveCursors, type LiveLoop } from "./live/live-loop.ts";
import type { LiveOptions, LiveReaders } from "./live/live-query.ts";
import type { HasCollections } from "./typed/typed-collection.ts";
import {
  type DatabaseExecutor,
  type Executor,
  PLAIN,
  type TransactionExecutor,
} from "../executors/executor.ts";
import type { HostedDatabase } from "./hosted-database.ts";
import { ExecutorKeyValue, type KeyValue } from "./key-value.ts";
import { CURSOR_BATCH_BYTES } from "../base/limits.ts";
import { adviseOnMisnamedCalls } from "./misnamed-calls.ts";
import { checkCollectionName } from "../base/names.ts";
import { type PastDatabase, executorAt, versionOfMoment } from "./past-database.ts";
import { type PreparedTransaction, checkGlobalId } from "../data/prepared-transaction.ts";
import { protocolError } from "../base/protocol-error.ts";
import { ExecutorQueue, type Queue, queueNames } from "./queues/queue.ts";
import { RawView } from "./raw-view.ts";
import {
  type TransactionRunner,
  newSlotQueue,
  runTransaction,
} from "./transactions/run-transaction.ts";
import {
  checkTransactionOptions,
  type Isolation,
  type RetryOptions,
  type TransactionOptions,
  type BeginOptions,
} from "../data/transaction-options.ts";
import { ExecutorTransaction, type Transaction } from "./transactions/transaction.ts";
import { type VerifyOptions, runVerification } from "./admin/run-verification.ts";
import type { VerifyReport } from "../data/verification.ts";
import type { DatabaseDefinition } from "./typed/definition.ts";
import type { TypedDatabase } from "./typed/typed-database.ts";
import { withDefinition } from "./typed/with-definition.ts";
import type { Users } from "./admin/users.ts";
import { checkFlag } from "./collections/write-options.ts";
import type { DatabaseStats } from "../data/database-stats.ts";
import { checkedClaims } from "../data/document-rules.ts";
import { type RuledDatabase, executorAs } from "./ruled-database.ts";

/**
 * A database, which holds ordered keys with values, and collections of documents. `open` returns an
 * embedded one, and `connect` one on a server or a cluster. The interface is the same for all.
 *
 * 1. An acknowledged write is durable, and every later read sees it.
 * 2. A single write or a batch is atomic.
 * 3. A missing value is `undefined`, not an error.
 * 4. Every failure is a `KvsError`, whose `outcome` says whether the write took effect. The outcome
 *    may be `unknown` if a server or a connection failed, so read before you retry.
 */
export interface Database extends AsyncDisposable, HasCollections {
  /**
   * The name of the database. The database is created by its first write. A name has 1 to 64 bytes,
   * without spaces, control characters or any of `/\."$`.
   */
  readonly name: string;
  /**
   * Stores values under ordered keys.
   *
   * @example
   * ```ts
   * await db.kv.put(["user", 1], "Ada");
   * console.log(await db.kv.get(["user", 1])); // → Ada
   * ```
   */
  readonly kv: KeyValue;
  /**
   * Returns a typed handle for the same database. The handle has the definition's names and types,
   * and parses new documents and jobs with its schemas. See docs/typescript.md.
   *
   * This call does not contact the database: use `migrate` to store the definition. No write of
   * either handle runs without the definition's schemas and unique indexes. Closing either handle
   * closes both.
   *
   * @throws {KvsError} `BAD_OPTION` or `QUERY_BAD_NAME` for a malformed definition.
   *
   * @example
   * ```ts
   * const db = handle.with(defineDatabase({ collections: { orders: { schema: Order } } }));
   * ```
   */
  with<App extends DatabaseDefinition, Handle = Database>(
    this: Handle,
    definition: App,
  ): TypedDatabase<App, Handle>;
  /**
   * Creates an empty collection. You need this call only to set options, because the first write
   * also creates a collection.
   *
   * @returns `false` if the collection already exists with the same options.
   * @throws {KvsError} `COLLECTION_EXISTS` if it already exists with different options; `QUERY_…`,
   *   `BAD_OPTION`.
   *
   * @example
   * ```ts
   * await db.createCollection("drafts", { collation: { locale: "en", strength: 2 } });
   * ```
   */
  createCollection(name: string, options?: CreateCollectionOptions): Promise<boolean>;
  /**
   * Lists the collections that the caller may see, sorted by name. If you pass a name, the list has
   * only that collection, or is empty.
   */
  collections(name?: string): Promise<CollectionDescription[]>;
  /**
   * Changes a collection's options, such as its validator or the expiry time of an index. Stored
   * documents are not checked.
   *
   * @returns Whether any option changed.
   * @throws {KvsError} `COLLECTION_NOT_FOUND`, `INDEX_BAD_DEFINITION`, and the errors of
   *   `createCollection`.
   */
  changeCollection(name: string, changes: CollectionChanges): Promise<boolean>;
  /**
   * Renames a collection in one commit, whatever its size. The collection keeps its documents,
   * indexes and options.
   *
   * @throws {KvsError} `COLLECTION_NOT_FOUND`, `COLLECTION_EXISTS`;
   *   `TXN_LOCK_TIMEOUT` while a prepared transaction uses either collection.
   */
  renameCollection(name: string, newName: string, options?: RenameOptions): Promise<void>;
  /**
   * Removes all keys in batches, and then drops all collections as `Collection.drop` does. After a
   * crash, call it again.
   *
   * @returns Whether the database had any key or collection.
   */
  dropDatabase(): Promise<boolean>;
  /** Returns the sorted names of the store's non-empty databases that the caller may see. */
  databases(): Promise<string[]>;
  /**
   * Returns a read-only view of the database as it was at the given date or commit version. It
   * needs the option `history`. See docs/history.md.
   *
   * @throws {KvsError} `BAD_OPTION`. Each read checks that the moment is available, and throws
   *   `HISTORY_OFF`, `MOMENT_TOO_OLD`, `MOMENT_IN_FUTURE` or `MOMENT_AMBIGUOUS` if it is not.
   *
   * @example
   * ```ts
   * await db.at(new Date(Date.now() - 60_000)).collection("orders").get(id);
   * ```
   */
  at(moment: Date | number): PastDatabase;
  /**
   * Returns a handle that acts as a user with these claims, so that rules apply to its calls. It
   * never has more permissions than this handle, and needs no closing. See docs/rules.md.
   *
   * @param claims Facts about the user, as in a JWT, up to 16 KiB.
   * @throws {KvsError} `BAD_OPTION`. The handle's calls throw `FORBIDDEN` if the rules refuse them.
   *
   * @example
   * ```ts
   * await db.as({ sub: "ada" }).collection("tasks").find().toArray();
   * ```
   */
  as(claims: object): RuledDatabase;
  /**
   * Runs up to 64 live queries, and yields their results under the same names, all at one version.
   * See docs/live-queries.md.
   *
   * @throws {KvsError} `BAD_OPTION` for cursors of another handle or with different consistencies.
   *   If any query fails, the loop throws the errors of `Cursor.live`.
   *
   * @example
   * ```ts
   * for await (const page of db.live({ tasks: tasks.find(), teams: teams.find() })) {
   *   draw(page.tasks.documents, page.teams.documents);
   * }
   * ```
   */
  live<Documents>(cursors: LiveCursors<Documents>, options?: LiveOptions): LiveLoop<Documents>;
  /**
   * Returns a feed of the commits that change this database's keys and collections. See
   * docs/changes.md.
   *
   * @throws {KvsError} `BAD_OPTION`.
   *
   * @example
   * ```ts
   * for await (const { token, changes } of db.watch()) console.log(token, changes);
   * ```
   */
  watch(options?: Omit<WatchOptions, "snapshot" | "startOver">): ChangeFeed<DatabaseChange>;
  /** Returns the settings and the size of the change log, which all databases of a store share. */
  changeRetention(): Promise<ChangeLogStatus>;
  /**
   * Configures the change log of the whole store. Omitted options keep their values.
   *
   * @throws {KvsError} `BAD_OPTION`.
   */
  setChangeRetention(retention: ChangeRetention): Promise<void>;
  /**
   * Begins a transaction that you end yourself, with `commit` or `rollback`. Leaving its
   * `await using` block rolls it back. To retry conflicts automatically, use `transaction`.
   *
   * @throws {KvsError} `TXN_TOO_MANY`, or on a server `TOO_MANY_TRANSACTIONS` (retryable), if too
   *   many transactions are open; `BAD_OPTION`.
   *
   * @example
   * ```ts
   * await using tx = await db.begin("snapshot");
   * await tx.put("visits", 1);
   * await tx.commit();
   * ```
   */
  begin(options?: Isolation | TransactionOptions): Promise<Transaction>;
  /**
   * Runs `body` in a transaction and commits it. After a conflict, it rolls back, pauses and runs
   * `body` again until the deadline, so `body` should have no effects outside `tx`.
   *
   * If `body` throws, the transaction is rolled back and the error is rethrown. A commit with an
   * unknown outcome is not retried. If `body` ends with `prepare`, this call commits nothing.
   *
   * @returns The result of `body`.
   *
   * @example
   * ```ts
   * const visits = await db.transaction(async (tx) => {
   *   const next = ((await tx.getForUpdate<number>("visits")) ?? 0) + 1;
   *   await tx.put("visits", next);
   *   return next;
   * });
   * ```
   */
  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R>;
  /**
   * Waits until nobody else holds the named lease, and acquires it. See docs/leases.md.
   *
   * @throws {KvsError} `BAD_OPTION`, `FORBIDDEN`; the signal's reason if it is aborted.
   *
   * @example
   * ```ts
   * await using lease = await db.lease("billing", { ttlMs: 10_000 });
   * await lease.transaction(bill);
   * ```
   */
  lease(name: string, options?: LeaseOptions): Promise<Lease>;
  /**
   * Acquires the named lease, or returns `undefined` if another holder has it and is still renewing
   * it. If that holder appears to have died, the call waits until this is certain.
   */
  tryLease(name: string, options?: LeaseOptions): Promise<Lease | undefined>;
  /**
   * Returns who holds the named lease, or `undefined` if nobody does. If the holder appears to have
   * died, the call waits until this is certain, or until `signal` is aborted.
   */
  leaseHolder(
    name: string,
    options?: Pick<LeaseOptions, "signal">,
  ): Promise<LeaseHolder | undefined>;
  /**
   * Returns a handle for a job queue. The queue is created when its first job is added. See
   * docs/queues.md.
   *
   * @throws {KvsError} `BAD_OPTION`.
   *
   * @example
   * ```ts
   * await db.queue<{ to: string }>("mail").add({ to: "ada@example.com" });
   * ```
   */
  queue<Data = DocumentValue>(name: string): Queue<Data>;
  /** Returns the sorted names of the queues that the caller may see. */
  queues(): Promise<string[]>;
  /**
   * Commits a prepared transaction, even if it was prepared in another session or in another
   * database of the same store. The call is safe to retry, and returns the same result each time.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED` if nothing was prepared under this id;
   *   `TXN_PREPARED_DECIDED` if the transaction was rolled back. If an error's outcome is
   *   `unknown`, retry the call.
   */
  commitPrepared(globalId: string): Promise<{ readonly version: number }>;
  /**
   * Rolls back a prepared transaction, even if it was prepared in another session or in another
   * database of the same store. The call is safe to retry.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED` if nothing was prepared under this id;
   *   `TXN_PREPARED_DECIDED` if the transaction was committed. If an error's outcome is `unknown`,
   *   retry the call.
   */
  rollbackPrepared(globalId: string): Promise<void>;
  /**
   * Lists the store's prepared transactions that have not yet been committed or rolled back, oldest
   * first.
   */
  inDoubt(): Promise<readonly PreparedTransaction[]>;
  /** Takes a checkpoint now, which shortens recovery after a crash. Checkpoints also run automatically. */
  checkpoint(): Promise<void>;
  /**
   * Releases unused disk space now, for all databases of the store, while reads and writes
   * continue. A store also does this automatically, some time after large deletions. In a cluster,
   * the call waits for the leader to compact, and the other nodes compact in the background.
   *
   * If the call fails, its progress is kept and you can retry it.
   *
   * @throws {KvsError} `PROTOCOL_UNKNOWN_CODE` if the server is too old for this call;
   *   `CONNECTION_LOST`; disk errors.
   */
  compact(options?: CompactOptions): Promise<CompactionResult>;
  /**
   * Checks the store for damage, while reads and writes continue. It reads every page and row, and
   * checks all indexes against their documents. In a cluster, it also compares the nodes' copies.
   * Damage is reported in the result, not thrown.
   *
   * @throws {KvsError} `TXN_CLOSED`; the signal's reason if it is aborted.
   *
   * @example
   * ```ts
   * const { verdict, advice } = await db.verify();
   * ```
   */
  verify(options?: VerifyOptions): Promise<VerifyReport>;
  /** Returns statistics about the database and its store. See docs/admin-api.md. */
  stats(): Promise<DatabaseStats>;
  /** Returns the backup methods. They copy the whole store, including its other databases. */
  backup(): Backups;
  /**
   * Closes the database. It gives up its leases and jobs, waits for pending requests, and then
   * closes the files or connections. `await using` calls it for you. A second call does nothing.
   */
  close(): Promise<void>;
}

/** A `Database` or a `TypedDatabase`. */
export interface AnyDatabase extends Pick<Database, "name" | "kv" | "with"> {
  transaction(body: (tx: unknown) => Promise<unknown>): Promise<unknown>;
}

/** Makes copies of a store while it is in use. */
export interface Backups {
  /**
   * Streams a copy of the store, which you can iterate over once. The copy holds all writes
   * acknowledged before its first chunk was requested, and a prefix of the later ones. Save it to a
   * file, which `kvsctl backup restore` turns into a data directory.
   *
   * Leaving the loop cancels the copy. Discard the copy unless the loop ran to its end.
   *
   * @throws {KvsError} `TXN_COPY_OUTDATED` (retryable) if you must start again; `CONNECTION_LOST`;
   *   `CURSOR_EXPIRED` after an idle minute; `PAGER_CORRUPT_PAGE` if the store is damaged; disk
   *   errors.
   */
  copy(): AsyncIterable<Uint8Array>;
}

export interface ExecutorDatabaseDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly executor: DatabaseExecutor;
  /** Those of the handle that closes the executor, if that is another. */
  readonly commits?: RunningCommits;
  /**
   * Gives a signal that fires when a client's present login is replaced. Work that takes several
   * requests must end or start again then, because the executor goes on as another user.
   */
  readonly loginEnd?: (() => CancelSignal) | undefined;
  /** The handle whose `users` this one offers. */
  readonly usersOf?: Pick<ExecutorDatabase, "users"> | undefined;
  close(): Promise<void>;
}

/** Implements `Database` over an executor. */
export class ExecutorDatabase extends RawView<DatabaseExecutor> implements HostedDatabase {
  readonly name: string;
  readonly kv: KeyValue;
  /** What `close` waits for before it closes the executor. */
  readonly runningCommits: RunningCommits;
  readonly #slots: ContentionQueue;
  readonly #deps: ExecutorDatabaseDependencies;
  readonly #readers: LiveReaders;
  readonly #declarations: Declarations;
  readonly #calls: Executor;
  #holders: HolderContext | undefined;
  #leases: Leases | undefined;

  static {
    adviseOnMisnamedCalls(this.prototype, "db");
  }

  constructor(name: string, deps: ExecutorDatabaseDependencies) {
    super(deps.executor);
    this.name = name;
    this.#deps = deps;
    this.#slots = newSlotQueue(deps.clock);
    this.runningCommits = deps.commits ?? new Set();
    const declarations = (this.#declarations = new Declarations(deps.executor));
    this.#readers = {
      clock: deps.clock,
      polls: new Map(),
      feedPolls: new Map(),
      executor: deps.executor,
      groups: new Set(),
      loginEnd: deps.loginEnd,
      longsOf: (collection) => declarations.longsOf(collection),
    };
    this.kv = new ExecutorKeyValue(deps.executor, this.#readers);
    this.#calls = new CallerStackExecutor(declarations);
  }

  /** For calls that span several databases, and so are no methods. */
  get environment(): Pick<ExecutorDatabaseDependencies, "clock" | "random" | "loginEnd"> {
    return this.#deps;
  }

  /** The overloads of `HasCollections` differ only in their types. */
  collection<T extends object, Id = string>(name: string, options?: object): Collection<T, Id> {
    return this.#declarations.open(name, options, this.#readers);
  }

  with<App extends DatabaseDefinition, Handle>(
    this: Handle,
    definition: App,
  ): TypedDatabase<App, Handle> {
    const database = this as ExecutorDatabase;
    const typed = withDefinition(database, definition, database.#declarations.root);
    return typed as unknown as TypedDatabase<App, Handle>;
  }

  async createCollection(collection: string, given?: CreateCollectionOptions): Promise<boolean> {
    checkCollectionName(collection);
    const options = encodeCreateOptions(given);
    const answer = await this.#calls.execute(
      { type: "createCollection", collection, options },
      PLAIN,
    );
    if (answer !== "different") return answer === "created";
    const message =
      `collection ${quote(collection)} already exists with different options; ` +
      "use changeCollection, or drop it first";
    throw protocolError("COLLECTION_EXISTS", message, { details: { mongoCode: 48 } });
  }

  async collections(name?: string): Promise<CollectionDescription[]> {
    if (name !== undefined) checkCollectionName(name);
    const found = await this.#calls.execute({ type: "collections", name }, PLAIN);
    return toPlain(found as unknown as DocumentValue) as unknown as CollectionDescription[];
  }

  async changeCollection(collection: string, given: CollectionChanges): Promise<boolean> {
    checkCollectionName(collection);
    const changes = encodeChanges(given);
    return this.#calls.execute({ type: "changeCollection", collection, changes }, PLAIN);
  }

  async renameCollection(collection: string, to: string, options?: RenameOptions): Promise<void> {
    const { dropTarget = false } = RENAME_OPTIONS.read(options);
    checkFlag("dropTarget", dropTarget);
    checkCollectionName(collection);
    checkCollectionName(to);
    await this.#calls.execute({ type: "renameCollection", collection, to, dropTarget }, PLAIN);
  }

  async dropDatabase(): Promise<boolean> {
    return this.#calls.execute({ type: "dropDatabase" }, PLAIN);
  }

  async databases(): Promise<string[]> {
    return [...(await this.#calls.execute({ type: "databases" }, PLAIN))];
  }

  at(moment: Date | number): PastDatabase {
    return this.#derive(executorAt(this.#declarations, versionOfMoment(moment)));
  }

  as(claims: object): RuledDatabase {
    return this.#derive(executorAs(this.#declarations, checkedClaims(claims)));
  }

  /** A handle that shares what this one has declared. */
  #derive(executor: DatabaseExecutor): ExecutorDatabase {
    const handle = handleOver(this, executor);
    handle.#declarations.root = this.#declarations.root;
    return handle;
  }

  live<Documents>(cursors: LiveCursors<Documents>, options?: LiveOptions): LiveLoop<Documents> {
    return new GroupLoop(
      this.#readers,
      cursors,
      options,
    ) as LiveLoop<unknown> as LiveLoop<Documents>;
  }

  watch(options?: WatchOptions): ChangeFeed<DatabaseChange> {
    return new ExecutorFeed(this.executor, options, undefined, this.#readers);
  }

  async changeRetention(): Promise<ChangeLogStatus> {
    return this.#calls.execute({ type: "changeRetention" }, PLAIN);
  }

  async setChangeRetention(given: ChangeRetention): Promise<void> {
    checkedRetention(given);
    await this.#calls.execute({ type: "setChangeRetention", retention: { ...given } }, PLAIN);
  }

  async begin(options?: Isolation | TransactionOptions): Promise<ExecutorTransaction> {
    try {
      const checked = checkTransactionOptions(options);
      const preparing = checked.readOnly === true ? undefined : this.#declarations.prepare();
      if (preparing !== undefined) await preparing;
      return this.#transactionOver(await this.executor.begin(checked), checked);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R> {
    const { clock, random } = this.#deps;
    const loginEnd = this.#deps.loginEnd?.();
    const begin: TransactionRunner["begin"] = (given, attempt) => {
      throwIfCanceled(loginEnd);
      // A program may replace `begin`, and then sees every attempt.
      return this.begin !== ExecutorDatabase.prototype.begin
        ? this.begin(given)
        : this.#beginAttempt(given, attempt);
    };
    return runTransaction({ clock, random, begin, slots: this.#slots }, body, options);
  }

  /** A retry awaits its begin, which may wait for reservations and would use up the time of the first request. */
  async #beginAttempt(
    given: Isolation | TransactionOptions,
    { retryOf, timeLeftMs }: Pick<BeginOptions, "retryOf" | "timeLeftMs">,
  ): Promise<Transaction> {
    try {
      const checked = checkTransactionOptions(given);
      const { isolation = "serializable", readOnly = false } = checked;
      const options: BeginOptions = {
        ...checked,
        retryOf,
        timeLeftMs,
        isAhead: retryOf === undefined,
        followsCommits: isolation === "serializable" && !readOnly,
      };
      return this.#transactionOver(await this.executor.begin(options), options);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  #transactionOver(begun: TransactionExecutor, options: BeginOptions): ExecutorTransaction {
    const declarations = this.#declarations;
    return new ExecutorTransaction(
      declarations.within(begun, options),
      this.runningCommits,
      declarations,
    );
  }

  leaseHolder(
    name: string,
    options?: Pick<LeaseOptions, "signal">,
  ): Promise<LeaseHolder | undefined> {
    this.#leases ??= new Leases(this.#holderContext());
    return this.#leases.holderOf(name, options);
  }

  lease(name: string, options?: LeaseOptions): Promise<Lease> {
    this.#leases ??= new Leases(this.#holderContext());
    return this.#leases.acquire(name, options, true) as Promise<Lease>;
  }

  tryLease(name: string, options?: LeaseOptions): Promise<Lease | undefined> {
    this.#leases ??= new Leases(this.#holderContext());
    return this.#leases.acquire(name, options, false);
  }

  queue<Data>(name: string): Queue<Data> {
    return new ExecutorQueue(this.#holderContext(), this.#calls, name);
  }

  async queues(): Promise<string[]> {
    return queueNames(await this.collections());
  }

  #holderContext(): HolderContext {
    const { clock, random } = this.#deps;
    return (this.#holders ??= {
      clock,
      random,
      database: this,
      executor: this.executor,
      closers: new Set(),
      isClosed: false,
    });
  }

  async commitPrepared(globalId: string): Promise<{ readonly version: number }> {
    checkGlobalId(globalId);
    const request = { type: "decidePrepared", globalId, isCommit: true } as const;
    return { version: await this.#calls.execute(request, PLAIN) };
  }

  async rollbackPrepared(globalId: string): Promise<void> {
    checkGlobalId(globalId);
    await this.#calls.execute({ type: "decidePrepared", globalId, isCommit: false }, PLAIN);
  }

  async inDoubt(): Promise<readonly PreparedTransaction[]> {
    return this.#calls.execute({ type: "inDoubt" }, PLAIN);
  }

  async checkpoint(): Promise<void> {
    await this.#calls.execute({ type: "checkpoint" }, PLAIN);
  }

  async compact(options?: CompactOptions): Promise<CompactionResult> {
    const { convert = false } = COMPACT_OPTIONS.read(options);
    checkFlag("convert", convert);
    return compactStore(this.executor, PLAIN);
  }

  verify(options?: VerifyOptions): Promise<VerifyReport> {
    return runVerification(this.#calls, options);
  }

  async stats(): Promise<DatabaseStats> {
    return this.#calls.execute({ type: "stats" }, PLAIN);
  }

  backup(): Backups {
    const executor = this.#calls;
    return {
      async *copy() {
        const chunks = await executor.execute({ type: "copy" }, PLAIN);
        try {
          for (let isEnd = false; !isEnd;) {
            const batch = await chunks.next(1, CURSOR_BATCH_BYTES);
            yield* batch.items;
            isEnd = batch.isEnd;
          }
        } catch (error) {
          throw withCallerStack(error);
        } finally {
          await chunks.close();
        }
      },
    };
  }

  /** @throws {KvsError} `BAD_OPTION`: only a database that was connected to has users. */
  users(): Users {
    if (this.#deps.usersOf !== undefined) return this.#deps.usersOf.users();
    const message =
      "an embedded database has no users: anyone who can open its files has full access. " +
      "To manage users, start a server on these files, and use connect instead of open";
    throw protocolError("BAD_OPTION", message);
  }

  close(): Promise<void> {
    const holders = this.#holderContext();
    holders.isClosed = true;
    const running: Promise<unknown>[] = [...holders.closers].map((close) => close());
    if (this.#deps.commits === undefined && this.runningCommits.size > 0)
      running.push(Promise.allSettled(this.runningCommits));
    if (running.length === 0) return this.#deps.close();
    return Promise.all(running).then(() => this.#deps.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * A further handle on a database, whose requests go to this executor, and whose `close` leaves the database open.
 *
 * @param usersOf Its `users` bypass the executor, so omit it if the executor restricts the caller's rights.
 */
export function handleOver(
  { name, runningCommits: commits, environment: { clock, random, loginEnd } }: ExecutorDatabase,
  executor: DatabaseExecutor,
  usersOf?: Pick<ExecutorDatabase, "users">,
): ExecutorDatabase {
  return new ExecutorDatabase(name, {
    clock,
    random,
    loginEnd,
    executor,
    commits,
    usersOf,
    close: async () => {},
  });
}
