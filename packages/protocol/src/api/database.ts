import { type DocumentValue, toPlain } from "@kvs/codec";
import { type CancelSignal, type Clock, type Random, quote, throwIfCanceled } from "@kvs/env";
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
import { openCollection } from "./collections/collection-setup.ts";
import type { Collection } from "./collections/collection.ts";
import {
  COMPACT_OPTIONS,
  type CompactOptions,
  type CompactionResult,
  compactStore,
} from "../requests/store-requests.ts";
import type { HolderContext } from "./leases/holding.ts";
import { type Lease, type LeaseOptions, Leases } from "./leases/lease.ts";
import { GroupLoop, type LiveCursors, type LiveLoop } from "./live/live-loop.ts";
import type { LiveOptions, LiveReaders } from "./live/live-query.ts";
import type { HasCollections } from "./typed/typed-collection.ts";
import { type DatabaseExecutor, type Executor, PLAIN } from "../executors/executor.ts";
import type { HostedDatabase } from "./hosted-database.ts";
import { ExecutorKeyValue, type KeyValue } from "./key-value.ts";
import { CURSOR_BATCH_BYTES } from "../base/limits.ts";
import { adviseOnMisnamedCalls } from "./misnamed-calls.ts";
import { checkCollectionName } from "../base/names.ts";
import { type PastDatabase, executorAt, versionOfMoment } from "./past-database.ts";
import { type PreparedTransaction, checkGlobalId } from "../data/prepared-transaction.ts";
import { protocolError } from "../base/protocol-error.ts";
import { ExecutorQueue, type Queue, queueNames } from "./queues/queue.ts";
import { RawView } from "./deprecated.ts";
import { type TransactionRunner, runTransaction } from "./transactions/run-transaction.ts";
import { SlotWaiters } from "./transactions/slot-waiters.ts";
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
 * A database: ordered keys with values, and collections of documents. The interface is the same when embedded (`open`
 * of `@kvs/query`), on a server and on a cluster (`connect` of `@kvs/client`).
 *
 * 1. An acknowledged write is durable, and every later read sees it.
 * 2. A single write, and a batch, is all or nothing.
 * 3. Absent is `undefined`, not an error. Operating errors are `KvsError`; its `outcome` tells whether
 *    the write happened. It may be `unknown` where a server or a connection failed meanwhile: read
 *    before you repeat it.
 */
export interface Database extends AsyncDisposable, HasCollections {
  /** 1 to 64 characters: letters, digits, `_`, `-`. Made by the first write. */
  readonly name: string;
  readonly kv: KeyValue;
  /**
   * The same database with the names and types of a definition, whose schemas parse what is inserted: docs/typescript.md. It
   * sends nothing; `migrate` stores the definition. Closing either handle closes both.
   *
   * ```ts
   * const db = handle.with(defineDatabase({ collections: { orders: { schema: Order } } }));
   * ```
   *
   * @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_NAME`.
   */
  with<App extends DatabaseDefinition, Handle = Database>(
    this: Handle,
    definition: App,
  ): TypedDatabase<App, Handle>;
  /**
   * Creates an empty collection. Only one with options needs this: any other is made by its first write.
   *
   * @returns `false` if it was there with the same options.
   * @throws {KvsError} `COLLECTION_EXISTS` if it has other options; `QUERY_…`, `BAD_OPTION`, `CLUSTER_VERSION`.
   */
  createCollection(name: string, options?: CreateCollectionOptions): Promise<boolean>;
  /** The collections that the caller may see, sorted by name. With a name: that one, or none. */
  collections(name?: string): Promise<CollectionDescription[]>;
  /**
   * Changes the validator of a collection, or when an index expires documents. Stored documents are not checked.
   *
   * @returns Whether something differed.
   * @throws {KvsError} `COLLECTION_NOT_FOUND`, `INDEX_BAD_DEFINITION`; as `createCollection`.
   */
  changeCollection(name: string, changes: CollectionChanges): Promise<boolean>;
  /**
   * Gives a collection another name, in one commit whatever its size. It keeps documents, indexes and options.
   *
   * @throws {KvsError} `COLLECTION_NOT_FOUND`, `COLLECTION_EXISTS`, `CLUSTER_VERSION`; `TXN_LOCK_TIMEOUT` while a
   *   prepared transaction uses either collection.
   */
  renameCollection(name: string, newName: string, options?: RenameOptions): Promise<void>;
  /**
   * Removes all keys, in batches, and then all collections, as `Collection.drop` does. After a crash, call it again.
   *
   * @returns Whether there was anything.
   */
  dropDatabase(): Promise<boolean>;
  /** Names of the databases of the store that have a collection or a key and that the caller may see, sorted. */
  databases(): Promise<string[]>;
  /**
   * The database as it was at a date, or after the commit with a version. It needs the option `history`: docs/history.md.
   *
   * ```ts
   * await db.at(new Date(Date.now() - 60_000)).collection("orders").get(id);
   * ```
   *
   * @throws {KvsError} `BAD_OPTION`. Whether the moment is kept shows at each read.
   */
  at(moment: Date | number): PastDatabase;
  /**
   * The database under the rules for a user with these claims: docs/rules.md. It never has more rights than this handle.
   *
   * ```ts
   * await db.as({ sub: "ada" }).collection("tasks").find().toArray();
   * ```
   *
   * @throws {KvsError} `BAD_OPTION`. Its calls throw `FORBIDDEN` for what the rules refuse.
   */
  as(claims: object): RuledDatabase;
  /**
   * Follows up to 64 queries of this handle, and gives all their results at one version: docs/live-queries.md.
   *
   * ```ts
   * for await (const page of db.live({ tasks: tasks.find(), teams: teams.find() })) draw(page.tasks.documents, page.teams.documents);
   * ```
   *
   * @throws {KvsError} `BAD_OPTION`. The loop throws as that of `Cursor.live` does, if any query fails.
   */
  live<Documents>(cursors: LiveCursors<Documents>, options?: LiveOptions): LiveLoop<Documents>;
  /** The commits that change its keys and collections: docs/changes.md. @throws {KvsError} `BAD_OPTION`. */
  watch(options?: Omit<WatchOptions, "snapshot">): ChangeFeed<DatabaseChange>;
  /** Of the store, and so of all its databases. */
  changeRetention(): Promise<ChangeLogStatus>;
  /** Sets it for the store. What is left out gets its default. @throws {KvsError} `BAD_OPTION`, `CLUSTER_VERSION`. */
  setChangeRetention(retention: ChangeRetention): Promise<void>;
  /**
   * Begins a transaction; end it with `commit` or `rollback`, or leave its `await using` block.
   *
   * @throws {KvsError} `TXN_TOO_MANY`, and on a server `TOO_MANY_TRANSACTIONS` (retryable); `BAD_OPTION`.
   */
  begin(options?: Isolation | TransactionOptions): Promise<Transaction>;
  /**
   * Runs a body in a transaction and commits it. After a conflict it rolls back, pauses and retries until the deadline,
   * so the body must be safe to repeat. If the body throws, the transaction is rolled back and the error is rethrown. A
   * commit with an unknown outcome is not retried. If the body ends with `prepare`, nothing is committed here.
   *
   * @returns What the body returned.
   */
  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R>;
  /**
   * Waits until nobody else holds the lease of this name, and acquires it: docs/leases.md.
   *
   * ```ts
   * await using lease = await db.lease("billing", { ttlMs: 10_000 });
   * await lease.transaction(bill);
   * ```
   *
   * @throws {KvsError} `BAD_OPTION`, `FORBIDDEN`; the signal's reason.
   */
  lease(name: string, options?: LeaseOptions): Promise<Lease>;
  /** As `lease`, but gives `undefined` if a living holder has it. If the holder seems dead, this waits until that is certain. */
  tryLease(name: string, options?: LeaseOptions): Promise<Lease | undefined>;
  /** The queue of jobs with this name, which its first job creates: docs/queues.md. @throws {KvsError} `BAD_OPTION`. */
  queue<Data = DocumentValue>(name: string): Queue<Data>;
  /** The names of the queues that the caller may see, sorted. */
  queues(): Promise<string[]>;
  /**
   * Commits a prepared transaction of any session and any database of the store. Repeating the call gives the same
   * answer.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED`: nothing was prepared under this id. `TXN_PREPARED_DECIDED`: it
   *   was rolled back before. With the outcome `unknown`: repeat it.
   */
  commitPrepared(globalId: string): Promise<{ readonly version: number }>;
  /** Rolls back a transaction that was prepared. @throws {KvsError} as `commitPrepared`. */
  rollbackPrepared(globalId: string): Promise<void>;
  /** The transactions of the store that are prepared and not decided, the oldest first. */
  inDoubt(): Promise<readonly PreparedTransaction[]>;
  /** Takes a checkpoint now, which shortens recovery after a crash. Checkpoints also run automatically. */
  checkpoint(): Promise<void>;
  /**
   * Gives unused disk space back now, for all databases of the store. Readers and writers go on. A store also does this by
   * itself, a while after much was deleted. In a cluster it waits for the leader, and the other nodes follow.
   *
   * @throws {KvsError} `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call or than `convert`;
   *   `CLUSTER_VERSION` with `convert`, if a node is old or down; `CONNECTION_LOST`; errors of the disk. What was done until
   *   then stays, and the call can be repeated.
   */
  compact(options?: CompactOptions): Promise<CompactionResult>;
  /**
   * Reads every page and row of the store, and checks all indexes against their documents, while readers and writers go on. In
   * a cluster it also compares the copies. Damage is reported, not thrown.
   *
   * ```ts
   * const { verdict, advice } = await db.verify();
   * ```
   *
   * @throws {KvsError} `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call; `TXN_CLOSED`; the signal's reason.
   */
  verify(options?: VerifyOptions): Promise<VerifyReport>;
  stats(): Promise<DatabaseStats>;
  /** Copies of the store that holds this database, including its other databases. */
  backup(): Backups;
  /** Gives up its leases and jobs, waits for pending requests, then closes files and connections. A second call does nothing. */
  close(): Promise<void>;
}

/** A `Database` or a `TypedDatabase`. */
export interface AnyDatabase extends Pick<Database, "name" | "kv" | "with"> {
  transaction(body: (tx: unknown) => Promise<unknown>): Promise<unknown>;
}

/** Copies of a store while it is used. */
export interface Backups {
  /**
   * Streams a copy, which can be read once. It holds all writes acknowledged before its first chunk was requested, and
   * a prefix of the later ones. Save it to a file, and `kvsctl restore` turns that into a data directory. Leaving the
   * loop cancels the copy. A copy is complete only if the loop ran to its end; discard any other.
   *
   * @throws {KvsError} `TXN_COPY_OUTDATED` (retryable): begin again; `CONNECTION_LOST`, `CURSOR_EXPIRED` after an idle
   *   minute; `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call; `PAGER_CORRUPT_PAGE`: the store is
   *   damaged; errors of the disk.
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
  close(): Promise<void>;
}

/** Implements `Database` over an executor. */
export class ExecutorDatabase extends RawView<DatabaseExecutor> implements HostedDatabase {
  readonly name: string;
  readonly kv: KeyValue;
  /** What `close` waits for before it closes the executor. */
  readonly runningCommits: RunningCommits;
  readonly #slotWaiters = new SlotWaiters();
  readonly #deps: ExecutorDatabaseDependencies;
  readonly #readers: LiveReaders;
  readonly #calls: Executor;
  #holders: HolderContext | undefined;
  #leases: Leases | undefined;

  static {
    adviseOnMisnamedCalls(this.prototype, "db");
  }

  constructor(name: string, deps: ExecutorDatabaseDependencies) {
    super(deps.executor);
    this.name = name;
    this.kv = new ExecutorKeyValue(deps.executor);
    this.#deps = deps;
    this.runningCommits = deps.commits ?? new Set();
    this.#readers = {
      clock: deps.clock,
      polls: new Map(),
      executor: deps.executor,
      groups: new Set(),
      loginEnd: deps.loginEnd,
    };
    this.#calls = new CallerStackExecutor(deps.executor);
  }

  /** For calls that span several databases, and so are no methods. */
  get environment(): Pick<ExecutorDatabaseDependencies, "clock" | "random" | "loginEnd"> {
    return this.#deps;
  }

  /** The overloads of `HasCollections` differ only in their types. */
  collection<T extends object, Id = string>(name: string, options?: object): Collection<T, Id> {
    return openCollection(this.executor, name, options, this.#readers);
  }

  with<App extends DatabaseDefinition, Handle>(
    this: Handle,
    definition: App,
  ): TypedDatabase<App, Handle> {
    return withDefinition(this as Database, definition) as unknown as TypedDatabase<App, Handle>;
  }

  async createCollection(collection: string, given?: CreateCollectionOptions): Promise<boolean> {
    checkCollectionName(collection);
    const options = encodeCreateOptions(given);
    const answer = await this.#calls.execute(
      { type: "createCollection", collection, options },
      PLAIN,
    );
    if (answer !== "different") return answer === "created";
    const message = `collection ${quote(collection)} exists with other options; use changeCollection, or drop it first`;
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
    return handleOver(this, executorAt(this.executor, versionOfMoment(moment)));
  }

  as(claims: object): RuledDatabase {
    return handleOver(this, executorAs(this.executor, checkedClaims(claims)));
  }

  live<Documents>(cursors: LiveCursors<Documents>, options?: LiveOptions): LiveLoop<Documents> {
    return new GroupLoop(
      this.#readers,
      cursors,
      options,
    ) as LiveLoop<unknown> as LiveLoop<Documents>;
  }

  watch(options?: WatchOptions): ChangeFeed<DatabaseChange> {
    return new ExecutorFeed(this.executor, options, undefined, this.#deps.loginEnd?.());
  }

  async changeRetention(): Promise<ChangeLogStatus> {
    return this.#calls.execute({ type: "changeRetention" }, PLAIN);
  }

  async setChangeRetention(given: ChangeRetention): Promise<void> {
    const retention = checkedRetention(given);
    await this.#calls.execute({ type: "setChangeRetention", retention }, PLAIN);
  }

  async begin(options?: Isolation | TransactionOptions): Promise<ExecutorTransaction> {
    try {
      return new ExecutorTransaction(
        await this.executor.begin(checkTransactionOptions(options)),
        this.runningCommits,
      );
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  transaction<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R> {
    const { clock, random } = this.#deps;
    const loginEnd = this.#deps.loginEnd?.();
    const begin: TransactionRunner["begin"] = (given, retryOf) => {
      throwIfCanceled(loginEnd);
      // A program may replace `begin`, and then sees every attempt.
      return this.begin !== ExecutorDatabase.prototype.begin
        ? this.begin(given)
        : this.#beginAttempt(given, retryOf);
    };
    return runTransaction({ clock, random, begin, slotWaiters: this.#slotWaiters }, body, options);
  }

  /** A retry awaits its begin, which may wait for reservations and would use up the time of the first request. */
  async #beginAttempt(
    given: Isolation | TransactionOptions,
    retryOf: string | undefined,
  ): Promise<Transaction> {
    try {
      const options: BeginOptions = {
        ...checkTransactionOptions(given),
        retryOf,
        isAhead: retryOf === undefined,
      };
      return new ExecutorTransaction(await this.executor.begin(options), this.runningCommits);
    } catch (error) {
      throw withCallerStack(error);
    }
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
    if (convert) await this.#calls.execute({ type: "raiseFormat" }, PLAIN);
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
    const message =
      "a database that was opened in this process has no users: whoever can open its files can do " +
      "everything. Start a server on them, and write connect in place of open";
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

/** A further handle on a database, whose requests go to this executor, and whose `close` leaves the database open. */
export function handleOver(
  { name, runningCommits: commits, environment: { clock, random, loginEnd } }: ExecutorDatabase,
  executor: DatabaseExecutor,
): ExecutorDatabase {
  return new ExecutorDatabase(name, {
    clock,
    random,
    loginEnd,
    executor,
    commits,
    close: async () => {},
  });
}
