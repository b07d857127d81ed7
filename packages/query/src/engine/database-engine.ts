import {
  type Environment,
  type KvsError,
  IndexCaches,
  ManyFields,
  MemoryBudget,
  TurnBudget,
  shortcutsOf,
} from "@kvs/env/internal";
import {
  type AcrossParty,
  type CompactionResult,
  type DatabaseProvider,
  type HostedDatabase,
  type LiveFigures,
  type LocalReplica,
  type HostedLockWait,
  type TransactionFigures,
  checkDatabaseName,
} from "@kvs/protocol/internal";
import { type CommitLog, type StoreStats, type TemporaryFile, Transactions } from "@kvs/txn";
import { AcrossDecisions } from "./across-decisions.ts";
import { userCallSite } from "./call-site.ts";
import { ChangeLog } from "./changes/change-log.ts";
import { LogRetention } from "./changes/log-retention.ts";
import { Watchers } from "./changes/watchers.ts";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import { DecodingMemory } from "../language/decoding-memory.ts";
import { FilterMemory } from "../language/filter-memory.ts";
import { SlowQueryTable } from "../rows/slow-query-table.ts";
import type { FolderVerifier } from "./inspect/folder-verifier.ts";
import type { RebuildStatus } from "./background/geo-rebuilder.ts";
import { CollectionService } from "./catalog/collection-service.ts";
import { IndexService } from "./catalog/index-service.ts";
import { BackgroundTask } from "../rows/background-task.ts";
import { Calendar } from "../rows/calendar.ts";
import { Expiry } from "../rows/expiry.ts";
import { LeadTable } from "../rows/lead-table.ts";
import { LeaseFence } from "./lease-fence.ts";
import { LiveQueries } from "./live/live-queries.ts";
import { LocalDatabase } from "./local-database.ts";
import { Past } from "./past.ts";
import { Queues } from "./queues/queues.ts";
import { type RowSource, RowStore } from "../rows/row-store.ts";
import { groupBytesOf } from "../rows/rows.ts";
import { SpaceList } from "../indexes/space-list.ts";
import { storageBytesOf } from "./inspect/storage-bytes.ts";
import { type StoreTimeline } from "./store-timeline.ts";
import { StoredAnswers } from "../rows/stored-answers.ts";
import { thresholdsOf } from "../rows/thresholds.ts";
import { TokenSeals } from "../rows/token-seals.ts";

/** How often an engine frees dropped collections. A sweep reads at most one row for each collection in use. */
const NAME_SWEEP_MS = 30_000;

/** What databases live in: a store of rows, and the commit log that changes it. */
export interface EngineDependencies {
  readonly rows: RowSource;
  readonly log: CommitLog;
  /** The tree for prepared transactions; without it nothing is prepared. */
  readonly preparedTree?: number;
  /** Without it the store takes no part in transactions across stores. */
  readonly timeline?: StoreTimeline;
  /** The other stores that it asks about such transactions. Default: none. */
  readonly acrossPeers?: readonly AcrossParty[] | undefined;
  /** How far the wall clock is ahead of those of the cluster's other members. Default: 0. */
  readonly clockErrorMs?: () => number;
  /** Nothing is written, not even to remove what has expired. Default: false. */
  readonly isReadOnly?: boolean;
  /** A database whose changes stay out of the change log. */
  readonly unloggedDatabase?: string;
  /** For sorts that have no room in memory; without it they are refused. */
  readonly temporaryFile?: () => Promise<TemporaryFile>;
  checkpoint(): Promise<void>;
  /** Gives disk space back. Absent: there is none to give. */
  readonly compact?: () => Promise<CompactionResult>;
  /** Absent on a node of a cluster, whose own store says nothing of the other copies. */
  readonly verifier?: Pick<FolderVerifier, "verify">;
  /** The store as `Store.hotCopy` gives it. */
  copy(): AsyncIterable<Uint8Array>;
  stats(): StoreStats;
  /** Bytes on disk, log included. */
  diskBytes(): Promise<number>;
}

/**
 * The databases of one store. It evaluates writes and sends them through the commit pipeline; it does
 * not own the store: close this first, then the store.
 */
export class DatabaseEngine extends ManyFields implements DatabaseProvider {
  readonly replica: LocalReplica;
  readonly past: Past;
  readonly #environment: Environment;
  readonly #deps: Omit<EngineDependencies, "log">;
  readonly #transactions: Transactions;
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #expiry: Expiry;
  readonly #answers: StoredAnswers;
  readonly #across: AcrossDecisions;
  readonly #indexes: IndexService;
  readonly #changes: ChangeLog;
  readonly #keeper: LogRetention;
  readonly #watchers: Watchers;
  readonly #live: LiveQueries;
  readonly #queues: Queues;
  #fence: LeaseFence | undefined;
  #nameSweep: BackgroundTask | undefined;

  private constructor(
    environment: Environment,
    deps: Omit<EngineDependencies, "log">,
    transactions: Transactions,
    { log, changes }: { readonly log: CommitLog; readonly changes: ChangeLog },
  ) {
    super();
    const { clock, random, trace } = environment;
    const { rows, timeline, acrossPeers: peers = [] } = deps;
    this.#environment = environment;
    this.#deps = deps;
    this.#transactions = transactions;
    const sortSpace = sortSpaceOf(environment, deps.temporaryFile);
    const slowQueries = new SlowQueryTable(trace, environment.slowQueryMs, environment.onSlowQuery);
    const rowParts = {
      clock,
      random,
      timeZones: environment.timeZones,
      valueSource: environment.valueSource,
      lastId: environment.lastId,
      rows,
      transactions,
      sortSpace,
      indexCaches: environment.indexCaches ?? new IndexCaches(),
      slowQueries,
      leads: new LeadTable(clock, rows),
      clockErrorMs: deps.clockErrorMs,
      tokenSeals: new TokenSeals(environment, rows),
      shortcuts: shortcutsOf(environment),
      thresholds: thresholdsOf(environment.hooks),
      log,
      changes,
    };
    const calendar = new Calendar(clock, log, trace);
    this.#rows = new RowStore({ ...rowParts, trace, calendar });
    this.#spaces = new SpaceList(this.#rows, deps.isReadOnly);
    this.#expiry = new Expiry(this.#rows);
    this.#answers = new StoredAnswers(this.#rows);
    this.#across = new AcrossDecisions({ rows: this.#rows, timeline, peers });
    const isStoreReadOnly = rows.isReadOnly === true;
    this.#indexes = new IndexService(this.#rows, this.#spaces, environment.hooks, isStoreReadOnly);
    this.#changes = changes;
    this.#keeper = new LogRetention(this.#rows, changes, isStoreReadOnly);
    this.#watchers = new Watchers(this.#rows, this.#spaces, rows);
    this.#live = new LiveQueries(environment, this.#rows, this.#spaces, rows);
    const queueParts = { rows: this.#rows, spaces: this.#spaces, indexes: this.#indexes };
    this.#queues = new Queues(queueParts, random, rows);
    const past = new Past({ ...rowParts, trace, isFollowing: deps.isReadOnly === true });
    this.past = past;
    this.replica = {
      get history() {
        return past.status;
      },
      get version() {
        return rows.publishedTs;
      },
      get currentAtMs() {
        return clock.wallMs();
      },
      get slowQueryMs() {
        return slowQueries.thresholdMs;
      },
      knowsCollection: (database, collection) => this.#spaces.knows(database, collection),
      expectWatch: () => this.#keeper.expectReader(),
      noteWatch: () => this.#keeper.turnOn(),
    };
  }

  /** Begins to serve the databases of a store, to remove what expires, and to build indexes. */
  static async open(environment: Environment, deps: EngineDependencies): Promise<DatabaseEngine> {
    const { rows: source, log, preparedTree, unloggedDatabase } = deps;
    const readNewest: Transactions["readNewest"] = (key) => transactions.readNewest(key);
    const changes = new ChangeLog({
      clock: environment.clock,
      source,
      readNewest,
      commitLog: log,
      unloggedDatabase,
      memory: environment.memory,
    });
    const prepared = preparedTree === undefined ? {} : { preparedTree };
    let engine: DatabaseEngine | undefined = undefined;
    const transactions = await Transactions.open(environment, {
      source,
      log,
      changes,
      ...(log.appliesBeforeSync && { callSite: userCallSite }), // a server runs no code of users
      readsNewest: true,
      describeKey: (row, tree) => (engine === undefined ? undefined : engine.#describe(row, tree)),
      keySpaces: {
        ownerOf: (space) =>
          engine === undefined ? undefined : engine.#spaces.databaseOfSpace(space),
        groupBytesOf,
      },
      ...prepared,
    });
    engine = new DatabaseEngine(environment, deps, transactions, { log, changes });
    if (source.isReadOnly !== true) engine.#startNameSweep();
    try {
      if (source.isReadOnly === true) await engine.leads.start(log);
      if (deps.isReadOnly === true) return engine;
      engine.clockLeadMs(); // it logs a lead
      await engine.leads.start(log, engine.#rows);
      for (const part of [engine.#keeper, engine.#expiry, engine.#answers, engine.#indexes])
        await part.start();
      await engine.#across.start();
      engine.#rows.tokenSeals!.start(engine.#rows);
    } catch (error) {
      await engine.close();
      throw error;
    }
    return engine;
  }

  /** @throws {KvsError} `BAD_DATABASE_NAME`. */
  open(name: string): Promise<HostedDatabase> {
    return Promise.resolve(this.database(name));
  }

  /**
   * The database of this name, which its first write makes.
   *
   * @param closed What closing it does besides.
   * @throws {KvsError} `BAD_DATABASE_NAME`.
   */
  database(name: string, closed: () => Promise<void> = nothing): LocalDatabase {
    checkDatabaseName(name);
    const { clock, random } = this.#environment;
    return new LocalDatabase(name, {
      clock,
      random,
      transactions: this.#transactions,
      engine: this.#deps,
      rows: this.#rows,
      spaces: this.#spaces,
      expiry: this.#expiry,
      answers: this.#answers,
      across: this.#across,
      indexes: this.#indexes,
      keeper: this.#keeper,
      watchers: this.#watchers,
      live: this.#live,
      queues: this.#queues,
      past: this.past,
      fence: (this.#fence ??= new LeaseFence(this.#rows, this.#spaces)),
      closed,
    });
  }

  transactionFigures(): TransactionFigures {
    return this.#transactions.stats();
  }

  /** As `DatabaseProvider.pendingDocuments`. */
  pendingDocuments(): number {
    return this.#spaces.catalogs.backlogs.documentCount;
  }

  /** As `DatabaseProvider.clockLeadMs`. */
  clockLeadMs(): number {
    return this.#rows.calendar!.leadMs();
  }

  /** Internal to KVS. Gives versions their dates. */
  get leads(): LeadTable {
    return this.#rows.leads;
  }

  /** Internal to KVS. The outdated geospatial indexes of all databases. Only an engine that writes knows them. */
  rebuildStatus(): RebuildStatus {
    return this.#indexes.rebuildStatus();
  }

  liveFigures(): LiveFigures {
    return this.#live.figures();
  }

  /** As `DatabaseProvider.lockWaits`. */
  lockWaits(): readonly HostedLockWait[] {
    return this.#transactions.lockWaits();
  }

  /** The transactions of all databases. */
  get transactions(): Transactions {
    return this.#transactions;
  }

  /** What the store keeps of numbered writes. */
  get answers(): Pick<StoredAnswers, "closure" | "receipt" | "receipts"> {
    return this.#answers;
  }

  /** Names of the databases that something was written into, sorted. */
  databases(): Promise<string[]> {
    return this.#spaces.databases();
  }

  /** The collections of all databases whose names begin so. It reads the list of spaces once, and no catalog. */
  collectionsWithPrefix(prefix: string): Promise<[database: string, collection: string][]> {
    return this.#spaces.collectionsWithPrefix(prefix);
  }

  /** Bytes of the keys, documents and indexes of a database. @param answerOwner Whose stored answers count too. */
  storageBytes(database: string, answerOwner?: string): Promise<number> {
    const { random } = this.#environment;
    return storageBytesOf(
      { rows: this.#rows, spaces: this.#spaces, random },
      database,
      answerOwner,
    );
  }

  /** Internal to KVS. Reads and raises the document versions of a database that moves between stores. */
  versionsOf(database: string): Pick<CollectionService, "highestVersion" | "raiseVersions"> {
    return new CollectionService(database, this.#rows, this.#spaces, this.#indexes);
  }

  /** A counter of the bytes that commits have written, in all databases. */
  get writtenBytes(): number {
    return this.#deps.rows.writtenBytes ?? 0;
  }

  /** The database that a row of the main tree belongs to, if it is a key or document and this engine has used its space. */
  databaseOf(row: Uint8Array): string | undefined {
    return this.#spaces.databaseOf(row);
  }

  #startNameSweep(): void {
    const sweep = (): Promise<number> => this.#spaces.forgetDropped().then(() => NAME_SWEEP_MS);
    this.#nameSweep = new BackgroundTask(this.#environment.clock, sweep);
    this.#nameSweep.wake(NAME_SWEEP_MS);
  }

  #describe(row: Uint8Array, tree: number): string | undefined {
    return tree === this.#deps.preparedTree ? undefined : this.#spaces.describe(row);
  }

  /**
   * Rolls transactions back, waits for the writes that have begun, and stops the work in the background.
   *
   * @param reason What the callers of these transactions are told. Default: `TXN_ENDED`.
   */
  async close(reason?: KvsError): Promise<void> {
    this.#transactions.close(reason);
    this.#spaces.close(reason);
    this.#watchers.close();
    this.#live.close(reason);
    this.#queues.close(reason);
    this.#indexes.stopPacking();
    await this.#transactions.inFlight.idle();
    await this.#changes.idle(); // a transaction is in flight only until it is in that queue
    const tasks = [this.#expiry, this.#answers, this.#keeper, this.#across];
    await Promise.all([...tasks.map((each) => each.stop()), this.#indexes.stop(reason)]);
    await this.#nameSweep?.stop();
    await this.leads.stop();
    await this.#rows.tokenSeals!.stop();
    this.#spaces.catalogs.caches.evictAll();
    this.past.close();
  }
}

function nothing(): Promise<void> {
  return Promise.resolve();
}

function sortSpaceOf(
  environment: Environment,
  temporaryFile: SortSpace["temporaryFile"],
): SortSpace {
  const { sortMemory = new MemoryBudget("embeddedSorts"), whenLost } = environment;
  const { memory = sortMemory } = environment;
  const budget = TurnBudget.of(environment.clock);
  const decoding = environment.memory && new DecodingMemory(environment.memory, budget);
  const filters = environment.memory && new FilterMemory(environment.memory);
  return { memory, decoding, filters, budget, temporaryFile, whenLost };
}
