import {
  type Mutation,
  type Snapshot,
  Store,
  type StoreOptions,
  type StoreStats,
  refuseServerFolder,
  storePaths,
} from "@kvs/txn/internal";
import {
  type AbstractClearOptions,
  type AbstractDatabaseOptions,
  AbstractLevel,
  AbstractSnapshot,
} from "abstract-level";
import { type Environment, KvsError, assert } from "@kvs/env/internal";
import { type ByteBounds, toByteRange } from "./byte-range.ts";
import { CheckedSublevel, checkClearBounds } from "./clear-bounds.ts";
import { type ExpiringMutation, ExpiringWrites } from "./expiring-writes.ts";
import { type IteratorOptions, StoreIterator } from "./store-iterator.ts";

/** Reads of `getMany` and `hasMany` that wait for pages at once. */
const READS_MAX = 256;

/** Options for the `abstract-level` database and for its underlying store. */
export interface StoreLevelOptions<K, V>
  extends AbstractDatabaseOptions<K, V>, Omit<StoreOptions, "path" | "onProgress"> {}

/** Options for opening the database. Pass them to the constructor or to `open()`. */
export interface StoreOpenOptions {
  /** Creates the database if it does not exist. Default: true. */
  readonly createIfMissing?: boolean;
  /** Fails to open if the database already exists. Default: false. */
  readonly errorIfExists?: boolean;
}

interface ReadOptions {
  readonly snapshot?: AbstractSnapshot;
}

/** `KeyvStore` adds it to the options of a put. */
type PutOptions = Pick<ExpiringMutation, "expiresAfterMs">;

type Operation =
  | ({ readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array } & PutOptions)
  | { readonly type: "del"; readonly key: Uint8Array };

/**
 * An `abstract-level` database that is backed by a KVS store. The base class provides the public
 * methods, argument checks, encodings, events, hooks and sublevels. This class implements the
 * storage operations.
 *
 * 1. A write is durable when its promise resolves, regardless of the option `sync`.
 * 2. A batch, a `put` and a `del` are each atomic.
 * 3. An iterator, `getMany` and `clear` read a snapshot that is taken when they are called.
 * 4. `clear` deletes in batches of at most 512 entries, so after a crash, the range may be only
 *    partly deleted.
 *
 * A key may have up to 1,056 bytes, and a value up to 16 MiB. Larger writes throw
 * `TXN_KEY_TOO_LARGE` or `TXN_VALUE_TOO_LARGE`.
 */
export class StoreLevel<K = string, V = string> extends AbstractLevel<Uint8Array, K, V> {
  readonly #environment: Environment;
  readonly #storeOptions: StoreOptions;
  #store: Store | undefined;
  #writes: ExpiringWrites | undefined;

  /**
   * @param store Where the store is, and how it is opened unless `options` say otherwise. Its directory
   *   is made when the database is opened.
   */
  constructor(
    environment: Environment,
    store: StoreOptions,
    options: StoreLevelOptions<K, V> & StoreOpenOptions = {},
  ) {
    super(MANIFEST, options);
    this.#environment = environment;
    this.#storeOptions = store;
  }

  /** The store's directory. */
  get location(): string {
    return this.#storeOptions.path;
  }

  /**
   * Returns statistics of the underlying store, such as its memory, log and open snapshots.
   *
   * @throws {KvsError} `TXN_CLOSED` unless the database is open.
   */
  stats(): StoreStats {
    return this.#opened.stats();
  }

  /** @throws {KvsError} `BAD_OPTION` if a bound is `undefined`. */
  override async clear<Key = K>(options?: AbstractClearOptions<Key>): Promise<void> {
    checkClearBounds(options);
    return super.clear(options ?? {});
  }

  _sublevel(name: unknown, options: unknown): unknown {
    return new CheckedSublevel(this, name, options);
  }

  async _open(options: Partial<StoreOptions> & StoreOpenOptions): Promise<void> {
    const { createIfMissing = true, errorIfExists = false } = options;
    const path = this.location;
    await refuseServerFolder(this.#environment, path);
    const isThere = (await this.#environment.disk.stat(storePaths(path).pages)) !== undefined;
    if (!isThere && !createIfMissing) {
      throw new KvsError("DISK_NOT_FOUND", `the store ${path} does not exist`, NOTHING_HAPPENED);
    }
    if (isThere && errorIfExists) {
      throw new KvsError("DISK_EXISTS", `the store ${path} already exists`, NOTHING_HAPPENED);
    }
    // A link on the way may be removed while the store is open.
    const lasting = this.#environment.canonicalPath?.(path) ?? path;
    const chosen = { ...this.#storeOptions, path: lasting, ...storeOptionsOf(options) };
    const store = await Store.open(this.#environment, chosen);
    try {
      await store.upgrade();
    } catch (error) {
      await store.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
    this.#store = store;
    this.#writes = new ExpiringWrites(this.#environment, store);
  }

  async _close(): Promise<void> {
    const store = this.#store;
    this.#store = undefined; // it is closed also if its last checkpoint fails: a second try is not asked
    await this.#writes?.stop();
    await store?.close();
  }

  async _get(key: Uint8Array, options: ReadOptions): Promise<Uint8Array | undefined> {
    return this.#opened.get(key, viewOf(options));
  }

  _getSync(key: Uint8Array, options: ReadOptions): Uint8Array | undefined {
    return this.#opened.getSync(key, viewOf(options));
  }

  _getMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<(Uint8Array | undefined)[]> {
    return this.#readMany(keys, options, (value) => value);
  }

  async _has(key: Uint8Array, options: ReadOptions): Promise<boolean> {
    return (await this.#opened.get(key, viewOf(options))) !== undefined;
  }

  _hasMany(keys: readonly Uint8Array[], options: ReadOptions): Promise<boolean[]> {
    return this.#readMany(keys, options, (value) => value !== undefined);
  }

  async _put(key: Uint8Array, value: Uint8Array, options?: PutOptions): Promise<void> {
    await this.#write([{ type: "put", key, value, expiresAfterMs: options?.expiresAfterMs }]);
  }

  async _del(key: Uint8Array): Promise<void> {
    await this.#write([{ type: "delete", key }]);
  }

  async _batch(operations: readonly Operation[]): Promise<void> {
    await this.#write(operations.map((operation) => toMutation(operation)));
  }

  async _clear(options: ByteBounds & ReadOptions & { readonly limit: number }): Promise<void> {
    const store = this.#opened;
    const view = this.#view(options);
    try {
      const limit = options.limit < 0 ? Number.POSITIVE_INFINITY : options.limit;
      const range = { ...toByteRange(options), limit, snapshot: view };
      for await (const batch of store.scanBatches(range)) {
        const mutations: Mutation[] = [];
        for (let index = 0; index < batch.count; index++) {
          mutations.push({ type: "delete", key: batch.key(index) });
        }
        await store.batch(mutations);
      }
    } finally {
      view.close();
    }
  }

  _iterator(options: IteratorOptions<K, V>): StoreIterator<K, V> {
    const store = this.#opened;
    const { snapshot } = viewOf(options);
    const view = snapshot ?? store.snapshot();
    return new StoreIterator<K, V>(this, options, { store, view, isOwnView: view !== snapshot });
  }

  _snapshot(options: SnapshotOptions): StoreSnapshot {
    return new StoreSnapshot(options, this.#opened.snapshot());
  }

  get #opened(): Store {
    if (this.#store === undefined) throw closedError();
    return this.#store;
  }

  #write(mutations: readonly ExpiringMutation[]): Promise<unknown> {
    if (this.#store === undefined) throw closedError();
    return this.#writes!.write(mutations);
  }

  /** A view of the caller's own: of the moment of the snapshot, or of now. */
  #view(options: { readonly snapshot?: AbstractSnapshot | undefined }): Snapshot {
    const { snapshot } = viewOf(options);
    return snapshot === undefined ? this.#opened.snapshot() : snapshot.share();
  }

  /** Reads keys as of one moment, and makes something of each value. */
  async #readMany<T>(
    keys: readonly Uint8Array[],
    options: ReadOptions,
    make: (value: Uint8Array | undefined) => T,
  ): Promise<T[]> {
    const store = this.#opened;
    const view = this.#view(options);
    try {
      const results: T[] = [];
      for (let from = 0; from < keys.length; from += READS_MAX) {
        const some = keys.slice(from, from + READS_MAX);
        const reads = some.map((key) => store.get(key, { snapshot: view }));
        for (const value of await Promise.all(reads)) results.push(make(value));
      }
      return results;
    } finally {
      view.close();
    }
  }
}

/** What this implementation can do, for users and for the suite of `abstract-level`. */
const MANIFEST = {
  encodings: { view: true },
  has: true,
  getSync: true,
  createIfMissing: true,
  errorIfExists: true,
  implicitSnapshots: true,
  explicitSnapshots: true,
  additionalMethods: { stats: true },
  signals: { iterators: true },
} as const;

/** The snapshot to read by, if there is one. */
function viewOf({ snapshot }: { readonly snapshot?: AbstractSnapshot | undefined }): {
  readonly snapshot?: Snapshot;
} {
  if (snapshot === undefined || snapshot === null) return {};
  assert(snapshot instanceof StoreSnapshot, "a snapshot comes from `snapshot()` of this database");
  return { snapshot: snapshot.view };
}

/** Of all that `open` is given, what the store takes. */
function storeOptionsOf(options: Partial<StoreOptions>): Partial<StoreOptions> {
  const known = Object.entries(options).filter(
    ([name, value]) => STORE_OPTIONS.has(name) && value !== undefined,
  );
  return Object.fromEntries(known);
}

const STORE_OPTIONS: ReadonlySet<string> = new Set<keyof StoreOptions>([
  "memoryBytes",
  "segmentBytes",
  "checkpointLogBytes",
  "checkpointIntervalMs",
  "archive",
  "encryption",
  "compression",
]);

function closedError(): KvsError {
  return new KvsError(
    "TXN_CLOSED",
    "the store is closed; open the database again",
    NOTHING_HAPPENED,
  );
}

function toMutation(operation: Operation): ExpiringMutation {
  if (operation.type === "del") return { type: "delete", key: operation.key };
  const { key, value, expiresAfterMs } = operation;
  return { type: "put", key, value, expiresAfterMs };
}

const NOTHING_HAPPENED = { outcome: "none" } as const;

/** Options of `snapshot()`: who closes it when it closes itself. */
interface SnapshotOptions {
  readonly owner: object;
}

/** A view of the store at one moment. As long as it is open, the values that it sees are kept. */
export class StoreSnapshot extends AbstractSnapshot {
  /** What the store reads by. */
  readonly view: Snapshot;

  constructor(options: SnapshotOptions, view: Snapshot) {
    super(...([options] as unknown as [])); // its types leave the parameter out
    this.view = view;
  }

  /** Called by `close`, once nothing reads from it any more. */
  _close(): Promise<void> {
    this.view.close();
    return Promise.resolve();
  }
}
