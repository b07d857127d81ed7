/**
 * The model of a database that the first release offered for tests. Programs read its tables and count on its versions,
 * so it stays as it is, and refuses newer calls. New tests use `EngineDatabases`.
 */
import {
  type DocumentObject,
  type DocumentValue,
  type Key,
  compareBytes,
  compareValues,
  decodeDocument,
  decodeKey,
  encodeDocument,
  encodeKey,
} from "@kvs/codec";
import { type Environment, KvsError } from "@kvs/env";
import {
  type Backups,
  type Collection,
  type Cursor,
  type Database,
  type DatabaseProvider,
  type DatabaseStats,
  type DocumentCondition,
  type DocumentEnvelope,
  ExecutorDatabase,
  ExecutorKeyValue,
  type FindQuery,
  type HostedDatabase,
  type HostedTransaction,
  type KeyEntry,
  type KeyOperation,
  type KeyRangeOptions,
  type KeyScan,
  type KeyValue,
  type PreparedTransaction,
  type PutOptions,
  type RawBatch,
  type RawCondition,
  type RawCursor,
  type RawEntry,
  type RawOperation,
  type RawPutOptions,
  type RawRange,
  type RawScanEntry,
  type Stored,
  type TransactionFigures,
  type UpdateOptions,
  type ValueEntry,
  type VersionCondition,
  checkCollectionName,
  keyBounds,
  keyScanOf,
  protocolError,
} from "@kvs/protocol";

/** What outlives the process that wrote it: give it to the next one's databases. */
export class MemoryStorage {
  readonly tables: Map<string, MemoryTable> = new Map();
  readonly collections: Map<string, Map<string, MemoryDocuments>> = new Map();
  version = 0;
  /** Changes that took effect, of all databases. */
  commitCount = 0;
}

export interface MemoryOptions {
  readonly storage?: MemoryStorage;
  /** How long a write takes to become durable. Default: 0, the end of the turn. */
  readonly commitMs?: number;
  /** Answer reads later, as if a page had to be read. Default: false. */
  readonly readsLater?: boolean;
}

/**
 * Databases in memory, for tests of servers and clients: the semantics of a stored one, with writes
 * that take effect, in their order, when they are committed. They have no transactions: tests of
 * these take the real engine.
 *
 * @deprecated Use `EngineDatabases`.
 */
export class MemoryDatabases implements DatabaseProvider {
  readonly #environment: Environment;
  readonly #options: MemoryOptions;
  readonly storage: MemoryStorage;
  /** Names of the databases that are open. */
  readonly openNames: Set<string> = new Set();

  constructor(environment: Environment, options: MemoryOptions = {}) {
    this.#environment = environment;
    this.#options = options;
    this.storage = options.storage ?? new MemoryStorage();
  }

  async open(name: string): Promise<MemoryDatabase> {
    this.openNames.add(name);
    return new MemoryDatabase(this.#environment, {
      name,
      storage: this.storage,
      commitMs: this.#options.commitMs ?? 0,
      readsLater: this.#options.readsLater ?? false,
      closed: () => this.openNames.delete(name),
    });
  }
}

interface MemoryDatabaseDependencies {
  readonly name: string;
  readonly storage: MemoryStorage;
  readonly commitMs: number;
  readonly readsLater: boolean;
  readonly closed: () => void;
}

/** The members of `Database` that the model has. */
type Modeled =
  | "name"
  | "kv"
  | "collection"
  | "begin"
  | "transaction"
  | "commitPrepared"
  | "rollbackPrepared"
  | "inDoubt"
  | "checkpoint"
  | "compact"
  | "stats"
  | "backup"
  | "close"
  | typeof Symbol.asyncDispose;

const RefusingDatabase: new () => Omit<Database, Modeled> = refusing(ExecutorDatabase);

/** One database of `MemoryDatabases`. */
export class MemoryDatabase extends RefusingDatabase implements HostedDatabase {
  readonly name: string;
  readonly kv: KeyValue;
  readonly #environment: Environment;
  readonly #deps: MemoryDatabaseDependencies;
  readonly #table: MemoryTable;
  readonly #collections: Map<string, MemoryDocuments>;
  #queue: (() => void)[] = [];
  #openCursors = 0;
  #idCount = 0;

  constructor(environment: Environment, deps: MemoryDatabaseDependencies) {
    super();
    const { name, storage } = deps;
    this.name = name;
    this.#environment = environment;
    this.#deps = deps;
    this.#table = storage.tables.get(name) ?? new MemoryTable();
    this.#collections = storage.collections.get(name) ?? new Map();
    storage.tables.set(name, this.#table);
    storage.collections.set(name, this.#collections);
    this.kv = new MemoryKeyValue(this);
  }

  backup(): Backups {
    throw notModeled("backup");
  }

  getRaw(key: Uint8Array): RawEntry | undefined | Promise<RawEntry | undefined> {
    if (!this.#deps.readsLater) return this.#live(this.#table.get(key));
    const asked = key.slice();
    return new Promise((resolve) => {
      this.#environment.clock.defer(() => resolve(this.#live(this.#table.get(asked))));
    });
  }

  putRaw(key: Uint8Array, value: Uint8Array, options: RawPutOptions): Promise<number> {
    const row = { key: key.slice(), value: value.slice() };
    return this.#commit(() => {
      this.#check(row.key, options.ifVersion);
      return this.#put(row.key, row.value, options.ttlMs);
    });
  }

  deleteRaw(key: Uint8Array, options: RawCondition): Promise<boolean> {
    const asked = key.slice();
    return this.#commit(() => {
      this.#check(asked, options.ifVersion);
      const isThere = this.#live(this.#table.get(asked)) !== undefined;
      this.#table.delete(asked);
      return isThere;
    });
  }

  batchRaw(operations: readonly RawOperation[]): Promise<number> {
    const copied = operations.map((operation): RawOperation => {
      const key = operation.key.slice();
      return operation.type === "put"
        ? { ...operation, key, value: operation.value.slice() }
        : { type: "delete", key };
    });
    return this.#commit(() => {
      for (const operation of copied) {
        if (operation.type === "delete") this.#table.delete(operation.key);
        else this.#put(operation.key, operation.value, operation.ttlMs);
      }
      return this.#deps.storage.version;
    });
  }

  scanRaw(range: RawRange): RawCursor {
    this.#openCursors++;
    let isOpen = true;
    let rows: MemoryRow[] | undefined;
    return {
      next: async (entriesMax, bytesMax) => {
        rows ??= this.#rows(range);
        return takeBatch(rows, { entriesMax, bytesMax, isKeysOnly: range.isKeysOnly });
      },
      close: () => {
        if (isOpen) this.#openCursors--;
        isOpen = false;
      },
    };
  }

  async insertRaw(
    collection: string,
    documents: readonly Uint8Array[],
    ordered: () => void,
  ): Promise<string[]> {
    const decoded = documents.map((bytes) => decodeDocument(bytes) as DocumentObject);
    const inserted = this.collection<DocumentObject>(collection).insertMany(decoded);
    ordered();
    return inserted;
  }

  documents(collection: string): Collection<DocumentObject> {
    return this.collection<DocumentObject>(collection);
  }

  begin(): Promise<HostedTransaction> {
    return Promise.reject(withoutTransactions());
  }

  transaction<R>(): Promise<R> {
    return Promise.reject(withoutTransactions());
  }

  /** It has the methods of the first release, `drop` and `distinct`; a server refuses requests that need others. */
  collection<T extends object, Id = string>(name: string): Collection<T, Id> {
    checkCollectionName(name);
    const documents = this.#collections.get(name) ?? new Map();
    this.#collections.set(name, documents);
    return new MemoryCollection<T>(name, {
      documents,
      commit: (apply) => this.#commit(() => apply(toIso(this.#environment.clock.wallMs()))),
      newId: () => `id-${++this.#idCount}`,
    }) as unknown as Collection<T, Id>;
  }

  commitPrepared(globalId: string): Promise<{ version: number }> {
    return Promise.reject(unknownPrepared(globalId));
  }

  rollbackPrepared(globalId: string): Promise<void> {
    return Promise.reject(unknownPrepared(globalId));
  }

  async inDoubt(): Promise<readonly PreparedTransaction[]> {
    return [];
  }

  checkpoint(): Promise<void> {
    return this.#commit(() => undefined);
  }

  async compact(): ReturnType<HostedDatabase["compact"]> {
    return { bytesFreed: 0, node: undefined, askedNodes: [] };
  }

  async stats(): Promise<DatabaseStats> {
    const collections = [...this.#collections].filter(([, documents]) => documents.size > 0);
    return {
      name: this.name,
      collections: collections.map(([name]) => name).toSorted(),
      version: this.#deps.storage.version,
      diskBytes: 0,
      memoryBytes: this.#table.count,
      logBytes: 0,
      openCursors: this.#openCursors,
      transactions: NO_TRANSACTIONS,
    };
  }

  async close(): Promise<void> {
    await this.#commit(() => undefined);
    this.#deps.closed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #live(row: MemoryRow | undefined): MemoryRow | undefined {
    const isExpired =
      row?.expiresMs !== undefined && row.expiresMs <= this.#environment.clock.wallMs();
    return isExpired ? undefined : row;
  }

  #rows({ from, to, isReverse, limit }: RawRange): MemoryRow[] {
    const rows = this.#table.slice(from, to).filter((row) => this.#live(row) !== undefined);
    if (isReverse) rows.reverse();
    return rows.slice(0, limit);
  }

  #check(key: Uint8Array, ifVersion: number | undefined): void {
    const found = this.#live(this.#table.get(key))?.version ?? 0;
    if (ifVersion !== undefined && ifVersion !== found) throw versionMismatch(ifVersion, found);
  }

  #put(key: Uint8Array, value: Uint8Array, ttlMs: number | undefined): number {
    const { version } = this.#deps.storage;
    const expiresMs = ttlMs === undefined ? undefined : this.#environment.clock.wallMs() + ttlMs;
    this.#table.put({ key, value, version, expiresMs });
    return version;
  }

  /** Applies in the order of the calls, all that came in meanwhile at once. */
  #commit<T>(apply: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#queue.push(() => {
        this.#deps.storage.version++;
        try {
          const result = apply();
          this.#deps.storage.commitCount++;
          resolve(result);
        } catch (error) {
          reject(error);
        }
      });
      if (this.#queue.length > 1) return;
      const { clock } = this.#environment;
      const { commitMs } = this.#deps;
      if (commitMs === 0) clock.defer(() => this.#applyQueue());
      else clock.schedule(commitMs, () => this.#applyQueue());
    });
  }

  #applyQueue(): void {
    const queue = this.#queue;
    this.#queue = [];
    for (const apply of queue) apply();
  }
}

function toIso(wallMs: number): string {
  // oxlint-disable-next-line eslint/no-restricted-globals -- reads no clock, only writes a time
  return new Date(wallMs).toISOString();
}

/** Removes the first rows of a walk. */
function takeBatch(
  rows: MemoryRow[],
  options: { entriesMax: number; bytesMax: number; isKeysOnly: boolean },
): RawBatch {
  let count = 0;
  for (let bytes = 0; count < Math.min(rows.length, options.entriesMax);) {
    const { key, value } = rows[count]!;
    count++;
    bytes += key.length + value.length;
    if (bytes >= options.bytesMax) break;
  }
  const entries = rows.splice(0, count).map(({ key, value, version }): RawScanEntry => {
    return { key, value: options.isKeysOnly ? undefined : value, version };
  });
  return { entries, isEnd: rows.length === 0 };
}

const RefusingKeyValue: new () => KeyValue = refusing(ExecutorKeyValue);

/** The interface for users, over the one on bytes. */
class MemoryKeyValue extends RefusingKeyValue {
  readonly #database: MemoryDatabase;

  constructor(database: MemoryDatabase) {
    super();
    this.#database = database;
  }

  override async get<V = DocumentValue>(key: Key): Promise<V | undefined> {
    return (await this.getEntry<V>(key))?.value;
  }

  override async getEntry<V = DocumentValue>(key: Key): Promise<ValueEntry<V> | undefined> {
    const found = await this.#database.getRaw(encodeKey(key));
    if (found === undefined) return undefined;
    return { value: decodeDocument(found.value) as V, version: found.version };
  }

  override async put(
    key: Key,
    value: unknown,
    options: PutOptions = {},
  ): Promise<{ version: number }> {
    const { ifVersion, ttlMs } = options;
    const encoded = encodeDocument(value as DocumentValue);
    return { version: await this.#database.putRaw(encodeKey(key), encoded, { ifVersion, ttlMs }) };
  }

  override delete(key: Key, options: VersionCondition = {}): Promise<boolean> {
    return this.#database.deleteRaw(encodeKey(key), { ifVersion: options.ifVersion });
  }

  override scan<V = DocumentValue, K = Key>(range: KeyRangeOptions = {}): KeyScan<V, K> {
    return keyScanOf(this.#entries<V, K>(range));
  }

  async *#entries<V, K>(range: KeyRangeOptions): AsyncGenerator<KeyEntry<V, K>> {
    const { reverse = false, keysOnly = false, limit } = range;
    const cursor = this.#database.scanRaw({
      ...keyBounds(range),
      isReverse: reverse,
      isKeysOnly: keysOnly,
      limit,
    });
    try {
      const { entries } = await cursor.next(Infinity, Infinity);
      for (const { key, value, version } of entries) {
        const decoded = value === undefined ? undefined : decodeDocument(value);
        yield { key: decodeKey(key) as K, value: decoded as V, version };
      }
    } finally {
      cursor.close();
    }
  }

  override async batch(operations: readonly KeyOperation[]): Promise<{ version: number }> {
    const raw = operations.map((operation): RawOperation => {
      const key = encodeKey(operation.key);
      if (operation.type === "delete") return { type: "delete", key };
      const value = encodeDocument(operation.value as DocumentValue);
      return { type: "put", key, value, ttlMs: operation.ttlMs };
    });
    return { version: await this.#database.batchRaw(raw) };
  }
}

const NO_TRANSACTIONS: TransactionFigures = {
  open: 0,
  oldestMs: 0,
  locks: 0,
  waits: 0,
  committed: 0,
  rolledBack: 0,
  conflicts: 0,
  deadlocks: 0,
  inDoubt: 0,
  inDoubtOldestMs: 0,
};

function withoutTransactions(): Error {
  const message =
    "this test database does not support transactions; use a database from @kvs/query";
  return new KvsError("BAD_OPTION", message, { outcome: "none" });
}

/** One document, encoded, as a collection keeps it. */
interface MemoryDocument {
  readonly bytes: Uint8Array;
  readonly version: number;
  readonly timestamp: string;
}

type MemoryDocuments = Map<string, MemoryDocument>;

/** How a collection makes its changes take effect. */
interface MemoryCommit {
  /** Runs `apply` when the commit takes effect, and then answers with what it returned or threw. */
  <T>(apply: (nowText: string) => T): Promise<T>;
}

/**
 * A collection in memory. Filters compare members: equal, or `$eq $gt $gte $lt $lte $in`; a regular
 * expression finds the texts that hold it.
 */
class MemoryCollection<T extends object> {
  readonly name: string;
  readonly #documents: MemoryDocuments;
  readonly #commit: MemoryCommit;
  readonly #newId: () => string;

  constructor(
    name: string,
    deps: { documents: MemoryDocuments; commit: MemoryCommit; newId: () => string },
  ) {
    this.name = name;
    this.#documents = deps.documents;
    this.#commit = deps.commit;
    this.#newId = deps.newId;
  }

  drop(): Promise<boolean> {
    return Promise.reject(notModeled("drop"));
  }

  distinct<V>(): Promise<V[]> {
    return Promise.reject(notModeled("distinct"));
  }

  async insert(document: T): Promise<string> {
    return (await this.insertMany([document]))[0]!;
  }

  insertMany(documents: readonly T[]): Promise<string[]> {
    const added = documents.map((document) => {
      const id = (document as DocumentObject)["_id"] ?? this.#newId();
      if (typeof id !== "string" || id.length === 0 || id.length > 512) throw badId();
      return { id, bytes: encodeDocument({ ...document, _id: id }) };
    });
    return this.#commit((timestamp) => {
      for (const { id } of added) if (this.#documents.has(id)) throw duplicateId();
      if (new Set(added.map(({ id }) => id)).size < added.length) throw duplicateId();
      for (const { id, bytes } of added) {
        this.#documents.set(id, { bytes, version: 1, timestamp });
      }
      return added.map(({ id }) => id);
    });
  }

  async get(id: string): Promise<Stored<T> | undefined> {
    const found = this.#documents.get(id);
    return found === undefined ? undefined : (decodeDocument(found.bytes) as Stored<T>);
  }

  async getDocument(id: string): Promise<DocumentEnvelope<T> | undefined> {
    const found = this.#documents.get(id);
    if (found === undefined) return undefined;
    const { _id, ...data } = decodeDocument(found.bytes) as { readonly _id: string };
    const { version: _version, timestamp: _timestamp } = found;
    return { _id, _version, _timestamp, data: data as T };
  }

  update(id: string, replacement: T, options: UpdateOptions = {}): Promise<boolean> {
    const bytes = encodeDocument({ ...replacement, _id: id });
    return this.#commit((timestamp) => {
      const before = this.#check(id, options);
      if (before === undefined && options.upsert !== true) return false;
      this.#documents.set(id, { bytes, version: (before?.version ?? 0) + 1, timestamp });
      return true;
    });
  }

  delete(id: string, options: DocumentCondition = {}): Promise<boolean> {
    return this.#commit(() => {
      const isThere = this.#check(id, options) !== undefined;
      this.#documents.delete(id);
      return isThere;
    });
  }

  find(query: FindQuery = {}): Cursor<Stored<T>> {
    return new MemoryCursor(() => this.#find(query) as Stored<T>[]) as unknown as Cursor<Stored<T>>;
  }

  async count(filter: object = {}): Promise<number> {
    return this.#find({ filter }).length;
  }

  #check(id: string, { ifVersion }: DocumentCondition): MemoryDocument | undefined {
    const found = this.#documents.get(id);
    if (ifVersion === undefined || ifVersion === (found?.version ?? 0)) return found;
    throw versionMismatch(ifVersion, found?.version ?? 0);
  }

  #find(query: FindQuery): object[] {
    checkQuery(query);
    const { filter = {}, sort = {}, skip = 0, limit = Infinity, projection } = query;
    const all = [...this.#documents.values()].map(({ bytes }) => decodeDocument(bytes));
    const found = (all as DocumentObject[]).filter((document) => matches(document, filter));
    const order = Object.entries(sort);
    found.sort((left, right) => compareBy(order, left, right));
    const chosen = found.slice(skip, skip + limit);
    return projection === undefined
      ? chosen
      : chosen.map((each) => project(each, projection as Record<string, boolean>));
  }
}

/** `VERSION_MISMATCH`, for keys and documents. */
function versionMismatch(expected: number, found: number): Error {
  const message = `expected version ${expected}, but found ${found}; read the current value before you retry`;
  return protocolError("VERSION_MISMATCH", message, { details: { expected, found } });
}

class MemoryCursor<T> {
  readonly #find: () => T[];

  constructor(find: () => T[]) {
    this.#find = find;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<T> {
    yield* this.#find();
  }

  async toArray(): Promise<T[]> {
    return this.#find();
  }

  async first(): Promise<T | undefined> {
    return this.#find()[0];
  }

  async count(): Promise<number> {
    return this.#find().length;
  }

  explain(): Promise<never> {
    return Promise.reject(notModeled("explain"));
  }

  hint(): this {
    return this;
  }

  maxTimeMS(): this {
    return this;
  }

  comment(): this {
    return this;
  }
}

function checkQuery({ filter, skip, limit }: FindQuery): void {
  for (const count of [skip, limit]) {
    if (count === undefined || (Number.isSafeInteger(count) && count >= 0)) continue;
    throw protocolError("BAD_OPTION", '"skip" and "limit" must be non-negative integers');
  }
  if (filter === undefined || Object.getPrototypeOf(filter) === Object.prototype) return;
  throw protocolError("BAD_OPTION", "a filter must be a plain object");
}

function matches(document: DocumentObject, filter: object): boolean {
  return Object.entries(filter as DocumentObject).every(([name, wanted]) => {
    const value = Object.hasOwn(document, name) ? document[name] : null;
    if (wanted instanceof RegExp) return typeof value === "string" && wanted.test(value);
    const isPlain = typeof wanted === "object" && wanted?.constructor === Object;
    if (!isPlain) return compareValues(value ?? null, wanted ?? null) === 0;
    return Object.entries(wanted as DocumentObject).every(([operator, operand]) =>
      test(operator, value ?? null, operand ?? null),
    );
  });
}

function test(operator: string, value: DocumentValue, operand: DocumentValue): boolean {
  const order = compareValues(value, operand);
  switch (operator) {
    case "$eq":
      return order === 0;
    case "$gt":
      return order > 0;
    case "$gte":
      return order >= 0;
    case "$lt":
      return order < 0;
    case "$lte":
      return order <= 0;
    case "$in":
      return Array.isArray(operand) && operand.some((each) => compareValues(value, each) === 0);
    default:
      throw protocolError(
        "BAD_OPTION",
        `this in-memory database does not support the operator ${operator}`,
      );
  }
}

function compareBy(
  order: readonly (readonly [string, 1 | -1])[],
  left: DocumentObject,
  right: DocumentObject,
): number {
  for (const [name, direction] of order) {
    const difference = compareValues(left[name] ?? null, right[name] ?? null) * direction;
    if (difference !== 0) return difference;
  }
  return compareValues(left["_id"] ?? null, right["_id"] ?? null);
}

function project(
  document: DocumentObject,
  projection: Readonly<Record<string, 0 | 1 | boolean>>,
): DocumentObject {
  const isKeeping = Object.entries(projection).some(([name, keep]) => name !== "_id" && keep);
  const members = Object.entries(document).filter(([name]) => {
    if (name === "_id") return projection["_id"] ?? true;
    return isKeeping ? projection[name] : (projection[name] ?? true);
  });
  return Object.fromEntries(members);
}

function duplicateId(): Error {
  return protocolError(
    "DUPLICATE_ID",
    "a document with this _id already exists; nothing was inserted",
  );
}

function badId(): Error {
  return protocolError("QUERY_BAD_ID", "an _id must be a string of 1 to 512 bytes");
}

interface MemoryRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly version: number;
  /** On the wall clock; `undefined`: never. */
  readonly expiresMs: number | undefined;
}

/** Rows sorted by their keys. Slow for many new keys in random order: for tests only. */
class MemoryTable {
  #rows: MemoryRow[] = [];

  get count(): number {
    return this.#rows.length;
  }

  get(key: Uint8Array): MemoryRow | undefined {
    const at = this.#find(key);
    const row = this.#rows[at];
    return row !== undefined && compareBytes(row.key, key) === 0 ? row : undefined;
  }

  put(row: MemoryRow): void {
    const at = this.#find(row.key);
    const before = this.#rows[at];
    const isThere = before !== undefined && compareBytes(before.key, row.key) === 0;
    this.#rows.splice(at, isThere ? 1 : 0, row);
  }

  delete(key: Uint8Array): void {
    if (this.get(key) !== undefined) this.#rows.splice(this.#find(key), 1);
  }

  /** The rows with keys in [from, to), in order. */
  slice(from: Uint8Array | undefined, to: Uint8Array | undefined): MemoryRow[] {
    const first = from === undefined ? 0 : this.#find(from);
    const last = to === undefined ? this.#rows.length : this.#find(to);
    return this.#rows.slice(first, Math.max(first, last));
  }

  /** Position of the first row whose key is not before `key`. */
  #find(key: Uint8Array): number {
    let low = 0;
    let high = this.#rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#rows[middle]!.key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** `TXN_UNKNOWN_PREPARED`, as an engine has it: where nothing is ever prepared each id is unknown. */
function unknownPrepared(globalId: string): KvsError {
  const message = `no prepared transaction has the id ${JSON.stringify(globalId)}`;
  return new KvsError("TXN_UNKNOWN_PREPARED", message, { outcome: "none", details: { globalId } });
}

function notModeled(call: string): KvsError {
  return protocolError(
    "BAD_OPTION",
    `MemoryDatabases does not support ${call}; use EngineDatabases`,
  );
}

/** A base class that refuses every method of a real class, so that a method which is added there needs no line here. */
function refusing({ prototype }: { readonly prototype: object }): new () => never {
  class Refusing {
    static {
      for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
        if (name === "constructor" || typeof member.value !== "function") continue;
        const value = (): never => {
          throw notModeled(name);
        };
        Object.defineProperty(this.prototype, name, { ...member, value });
      }
    }
  }
  return Refusing as new () => never;
}
