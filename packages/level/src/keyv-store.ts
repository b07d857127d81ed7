import { KvsError } from "@kvs/env";
import { type StoreLevel } from "./store-level.ts";

/**
 * - `LEVEL_SHARED_STORE`: several Keyv 5 objects share one store, so the namespace is ambiguous and nothing was
 *   deleted; give each its own store.
 */
export type KeyvStoreErrorCode = "LEVEL_SHARED_STORE";

/** A key and what is to be stored under it. */
export interface KeyvPut {
  readonly key: string;
  readonly value: unknown;
  /** Milliseconds until it expires. Default: never. */
  readonly ttl?: number | undefined;
}

/** Entries that `iterator` reads at once. */
const STEP_ENTRIES = 256;
/** Keyv puts its name and this before each key. */
const SEPARATOR = ":";
/** The character behind the separator: no key of a namespace is at or behind it. */
const BEYOND_SEPARATOR = ";";

type ErrorListener = (error: unknown) => void;

/**
 * A Keyv storage adapter that is backed by its own database. Keyv stores the expiry time with each
 * value and checks it on reads, and the database deletes a value soon after it has expired.
 *
 * Keyv 5 and 6 both prefix each key with their namespace. Keyv 6 finds a namespace's keys itself.
 * In Keyv 5, `clear` and `iterator` rely on the store's `namespace`, which each Keyv instance
 * overwrites. If instances with different namespaces share the store, both calls are refused,
 * because the wrong keys could be deleted.
 */
export class KeyvStore<K, V> {
  /**
   * The adapter's options, which Keyv reads. They include a `dialect` because Keyv enables
   * `iterator` only for dialects that it knows.
   */
  readonly opts: Record<string, unknown> = { dialect: "sqlite", url: "" };
  readonly #database: StoreLevel<K, V>;
  readonly #listeners: ErrorListener[] = [];
  #namespace: string | undefined = undefined;
  /** Those of the objects of Keyv 5 that use this store. */
  readonly #namespaces = new Set<string | undefined>();
  /** Keyv 5 listens first, then tells its namespace: whether one has done only the former. */
  #hasNewOwner = false;

  constructor(database: StoreLevel<K, V>) {
    this.#database = database;
  }

  /** The namespace that Keyv 5 has set. Keyv adds it as a prefix to each key that it passes in. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    // One that changes its namespace leaves the one before.
    if (!this.#hasNewOwner && this.#namespaces.size === 1) this.#namespaces.clear();
    this.#hasNewOwner = false;
    this.#namespaces.add(namespace);
    this.#namespace = namespace;
  }

  async get(key: string): Promise<unknown> {
    try {
      return await this.#database.get(key, AS_JSON);
    } catch (error) {
      // Keyv 5 takes a read that rejects for a miss, and tells nobody; Keyv 6 tells its listeners.
      if (this.#namespaces.size > 0) for (const listener of this.#listeners) listener(error);
      throw error;
    }
  }

  getMany(keys: readonly string[]): Promise<unknown[]> {
    return this.#database.getMany([...keys], AS_JSON);
  }

  /**
   * Stores a value under a key, and returns `true`.
   *
   * @param ttl Milliseconds until the value expires. Default: never.
   */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const options = { ...AS_JSON, expiresAfterMs: ttl };
    await this.#database.put(key, value, options);
    return true;
  }

  /** Stores several values atomically. */
  async setMany(puts: readonly KeyvPut[]): Promise<void> {
    const operations = puts.map(({ key, value, ttl }) => ({
      type: "put" as const,
      key,
      value,
      expiresAfterMs: ttl,
    }));
    await this.#database.batch(operations, AS_JSON);
  }

  /** Removes a key, and returns whether it existed. */
  delete(key: string): Promise<boolean> {
    return this.deleteMany([key]);
  }

  /** Removes several keys atomically, and returns whether any of them existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    const found = await this.#database.hasMany([...keys], AS_JSON);
    const operations = keys
      .filter((_, at) => found[at])
      .map((key) => ({ type: "del" as const, key }));
    await this.#database.batch(operations, AS_JSON);
    return operations.length > 0;
  }

  /**
   * Removes all keys in the namespace, or all keys if no namespace is set.
   *
   * @throws {KvsError} `LEVEL_SHARED_STORE`.
   */
  async clear(): Promise<void> {
    this.#requireOneNamespace();
    await this.#database.clear({ ...AS_JSON, ...rangeOf(this.namespace) });
  }

  /**
   * A function that iterates over the entries of a namespace, or over all entries, from one
   * snapshot.
   *
   * A Keyv 5 instance gets this function when it is created, and later calls it with the store's
   * current `namespace`.
   *
   * @throws {KvsError} `LEVEL_SHARED_STORE`.
   */
  get iterator(): (namespace?: string) => AsyncGenerator<[key: string, value: unknown], void> {
    const owner = this.#namespace;
    return (namespace) => {
      const isOwn = namespace !== this.#namespace || namespace === owner;
      return this.#entries(namespace, isOwn);
    };
  }

  /** Closes the database. */
  disconnect(): Promise<void> {
    return this.#database.close();
  }

  /** Adds a listener for the `error` event, as Keyv requires. Other events are ignored. */
  on(event?: string, listener?: ErrorListener): this {
    if (event !== "error" || listener === undefined) return this;
    this.#listeners.push(listener);
    this.#hasNewOwner = true;
    return this;
  }

  async *#entries(
    namespace: string | undefined,
    isOwn: boolean,
  ): AsyncGenerator<[key: string, value: unknown], void> {
    if (!isOwn) this.#requireOneNamespace();
    const options = { ...AS_JSON, ...rangeOf(namespace) };
    const entries = this.#database.iterator<string, unknown>(options);
    try {
      for (;;) {
        const some = await entries.nextv(STEP_ENTRIES);
        if (some.length === 0) return;
        yield* some;
      }
    } finally {
      await entries.close();
    }
  }

  #requireOneNamespace(): void {
    if (this.#namespaces.size < 2) return;
    const names = [...this.#namespaces].map((name) => JSON.stringify(name) ?? "none").join(", ");
    const message =
      `the namespaces ${names} share one store, and Keyv 5 does not tell the store which one to use; ` +
      "give each Keyv instance its own store on the same database, or use Keyv 6";
    throw new KvsError<KeyvStoreErrorCode>("LEVEL_SHARED_STORE", message, { outcome: "none" });
  }
}

const AS_JSON = { keyEncoding: "utf8", valueEncoding: "json" } as const;

function rangeOf(namespace: string | undefined): { readonly gte?: string; readonly lt?: string } {
  if (namespace === undefined) return {};
  return { gte: namespace + SEPARATOR, lt: namespace + BEYOND_SEPARATOR };
}
