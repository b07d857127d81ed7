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
 * A storage adapter of Keyv over a database of its own. Keyv keeps the time to live within what it
 * stores and checks it when it reads; the database deletes a value soon after it has expired.
 *
 * Keyv 6 puts its namespace before each key, and finds the keys of a namespace itself. Keyv 5 does the
 * former, but its `clear` and `iterator` rely on `namespace`, which every object that uses the store
 * overwrites with its own. Where these differ, both are refused: the wrong keys would be deleted.
 */
export class KeyvStore<K, V> {
  /**
   * Read by Keyv, which offers `iterator` only for dialects that it knows, and uses the name for
   * nothing else.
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

  /** Set by Keyv 5; keys come with it in front. */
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

  /** @param ttl Milliseconds until it expires. Default: never. */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    const options = { ...AS_JSON, expiresAfterMs: ttl };
    await this.#database.put(key, value, options);
    return true;
  }

  /** All or none. */
  async setMany(puts: readonly KeyvPut[]): Promise<void> {
    const operations = puts.map(({ key, value, ttl }) => ({
      type: "put" as const,
      key,
      value,
      expiresAfterMs: ttl,
    }));
    await this.#database.batch(operations, AS_JSON);
  }

  /** @returns Whether it was there. */
  delete(key: string): Promise<boolean> {
    return this.deleteMany([key]);
  }

  /** All or none. @returns Whether one was there. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    const found = await this.#database.hasMany([...keys], AS_JSON);
    const operations = keys
      .filter((_, at) => found[at])
      .map((key) => ({ type: "del" as const, key }));
    await this.#database.batch(operations, AS_JSON);
    return operations.length > 0;
  }

  /**
   * Deletes what is in the namespace, or all if there is none.
   *
   * @throws {KvsError} `LEVEL_SHARED_STORE`.
   */
  async clear(): Promise<void> {
    this.#requireOneNamespace();
    await this.#database.clear({ ...AS_JSON, ...rangeOf(this.namespace) });
  }

  /**
   * Entries of a namespace, or all, as of one moment.
   *
   * Keyv 5 takes this function when it is made, and calls it with whatever `namespace` is by then.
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

  /** Keyv listens for errors. */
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
