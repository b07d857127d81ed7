import { type DocumentValue, type Key, type KeyPart, decodeDocument, decodeKey } from "@kvs/codec";
import { throwIfCanceled } from "@kvs/env/internal";
import {
  badArgument,
  batchTooLarge,
  checkInteger,
  refuseCallback,
  wholeTtlMs,
} from "../base/arguments.ts";
import { withCallerStack } from "./caller-stack.ts";
import { type Executor, OpenBatches, PLAIN } from "../executors/executor.ts";
import { listOf } from "./collections/document-input.ts";
import { Encoded, type RawEntry, keyBytes } from "../data/encoded.ts";
import { keyBounds } from "./key-bounds.ts";
import {
  DELETE_OPTIONS,
  EXPIRE_OPTIONS,
  INCREMENT_OPTIONS,
  PUT_OPTIONS,
  SCAN_OPTIONS,
  checkOperation,
  checkPutOptions,
} from "./call-options.ts";
import type { ChangeFeed, FeedReaders } from "./change-feed.ts";
import { type KeyChange, type KeyWatchOptions, watchKeys } from "./key-feed.ts";
import { type BatchOperation, checkAmount, checkKeyCount } from "../requests/key-requests.ts";
import {
  BATCH_OPERATIONS_MAX,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  CURSOR_BATCH_MAX,
  TTL_MS_MAX,
} from "../base/limits.ts";
import { adviseOnMisnamedCalls } from "./misnamed-calls.ts";
import { type ReadOptions, checkReadOptions, stalenessOf } from "../data/read-options.ts";

/**
 * Stores values under ordered keys. A value is anything that a document may hold.
 *
 * A key is null, a boolean, a number, a string, a `Uint8Array` or an array of these. Keys are
 * ordered by type, in that order, and then by value. An encoded key has at most 1,024 bytes.
 */
export interface KeyValue {
  /**
   * Returns a key's value, or `undefined` if the key is missing or expired.
   *
   * @example
   * ```ts
   * const name = await db.kv.get<string>(["user", 1]);
   * ```
   */
  get<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<V | undefined>;
  /**
   * Returns a key's value with its version and expiry, or `undefined` if the key is missing or
   * expired. Pass the version as `ifVersion` to write only if the key has not changed since.
   */
  getEntry<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<ValueEntry<V> | undefined>;
  /**
   * Returns the values of up to 10,000 keys from one snapshot, in the order of the keys. A missing
   * or expired key gives `undefined`.
   *
   * @example
   * ```ts
   * const [ada, grace] = await db.kv.getMany<string>([["user", 1], ["user", 2]]);
   * ```
   */
  getMany<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(V | undefined)[]>;
  /** Works like `getMany`, but returns each value with its version and expiry. */
  getEntries<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(ValueEntry<V> | undefined)[]>;
  /**
   * Stores a value under a key, replacing any earlier value and its expiry.
   *
   * @returns The key's new version.
   * @throws {KvsError} `VERSION_MISMATCH` if the key's version is not `ifVersion`, in which case
   *   nothing is written; `CODEC_KEY_TOO_LARGE`, `CODEC_TOO_LARGE`, `CODEC_TOO_DEEP`,
   *   `CODEC_UNSUPPORTED`.
   *
   * @example
   * ```ts
   * const { version } = await db.kv.put("stock", 5);
   * await db.kv.put("stock", 4, { ifVersion: version });
   * ```
   */
  put(key: Key, value: unknown, options?: PutOptions): Promise<{ readonly version: number }>;
  /**
   * Adds an integer to a key's value atomically. A missing or expired key counts as 0, and an
   * existing key keeps its expiry.
   *
   * @param amount A safe integer, which may be negative. Default: 1.
   * @returns The new value.
   * @throws {KvsError} `UPDATE_WRONG_TYPE` if the stored value is not a safe integer;
   *   `UPDATE_OVERFLOW` if the result would not be one. Nothing is written then.
   *
   * @example
   * ```ts
   * const requests = await db.kv.increment(["requests", "ada"], 1, { ttlMs: 60_000 });
   * ```
   */
  increment(key: Key, amount?: number, options?: IncrementOptions): Promise<number>;
  /**
   * Makes a key expire `ttlMs` from now, or never if `ttlMs` is `null`. The key keeps its value,
   * and gets a new version.
   *
   * @returns Whether the key existed. An expired key does not come back.
   * @throws {KvsError} `VERSION_MISMATCH` if the key's version is not `ifVersion`.
   */
  expire(key: Key, ttlMs: number | null, options?: VersionCondition): Promise<boolean>;
  /**
   * Removes a key.
   *
   * @returns Whether the key existed.
   * @throws {KvsError} `VERSION_MISMATCH` if the key's version is not `ifVersion`.
   */
  delete(key: Key, options?: VersionCondition): Promise<boolean>;
  /**
   * Iterates over the keys that begin with a string, in order, from a snapshot taken when iteration
   * starts. Leave the loop to end early. On a server, the loop can fail with `CURSOR_EXPIRED` or
   * `CONNECTION_LOST`, like a `Cursor`.
   *
   * @typeParam K The type of the keys, which are strings.
   *
   * @example
   * ```ts
   * for await (const { key, value } of db.kv.scan({ prefix: "user:" })) console.log(key, value);
   * ```
   */
  scan<V = DocumentValue, K extends string = string>(
    range: KeyRangeOptions & { readonly prefix: string },
  ): KeyScan<V, NoInfer<K>>;
  /**
   * Iterates over the array keys that begin with the given elements, in order, from a snapshot
   * taken when iteration starts. On a server, the loop can fail with `CURSOR_EXPIRED` or
   * `CONNECTION_LOST`.
   *
   * @typeParam K The type of the keys, which are arrays.
   *
   * @example
   * ```ts
   * const last = await db.kv.scan({ prefix: ["user"], reverse: true }).first();
   * ```
   */
  scan<V = DocumentValue, K extends readonly KeyPart[] = readonly KeyPart[]>(
    range: KeyRangeOptions & { readonly prefix: readonly KeyPart[] },
  ): KeyScan<V, NoInfer<K>>;
  /**
   * Iterates over a range of keys in order, from a snapshot taken when iteration starts. The
   * default range is all keys. On a server, the loop can fail with `CURSOR_EXPIRED` or
   * `CONNECTION_LOST`.
   *
   * @example
   * ```ts
   * const entries = await db.kv.scan({ gte: "a", lt: "n", limit: 100 }).toArray();
   * ```
   */
  scan<V = DocumentValue>(range?: KeyRangeOptions): KeyScan<V>;
  /**
   * Applies puts and deletes atomically. If several operations have the same key, the last one
   * wins. Each `ifVersion` and `keepTtl` refers to its key as it was before the batch.
   *
   * @returns The version of the writes, which is 0 for a batch that has only checks.
   * @throws {KvsError} `VERSION_MISMATCH` if a key's version is not its `ifVersion`, in which case
   *   nothing is written and `details.index` names the operation; `BATCH_TOO_LARGE` or
   *   `TXN_BATCH_TOO_LARGE` beyond 100,000 operations or 64 MiB.
   *
   * @example
   * ```ts
   * await db.kv.batch([
   *   { type: "put", key: "new", value: 1 },
   *   { type: "delete", key: "old" },
   * ]);
   * ```
   */
  batch(operations: readonly KeyOperation[]): Promise<{ readonly version: number }>;
  /**
   * Returns a feed of the commits that change one key, the keys with a prefix, or all keys. It does
   * not work in a transaction. See docs/key-value.md.
   *
   * @throws {KvsError} `BAD_OPTION`.
   *
   * @example
   * ```ts
   * for await (const { changes } of db.kv.watch({ prefix: ["flag"], snapshot: true }))
   *   console.log(changes);
   * ```
   */
  watch<V = DocumentValue>(options?: KeyWatchOptions): ChangeFeed<KeyChange<V>>;
}

/** A value with its version and expiry. */
export interface ValueEntry<V> {
  readonly value: V;
  /** The commit timestamp of the write that stored the value. */
  readonly version: number;
  /** When the value expires, in milliseconds since 1970 by the database's clock. Absent if it never does. */
  readonly expiresAtMs?: number;
}

/** A key with its value and version. */
export interface KeyEntry<V, K = Key> extends Omit<ValueEntry<V>, "expiresAtMs"> {
  readonly key: K;
}

/** The entries in a range of keys. Use it once, with `for await` or one of its methods. */
export interface KeyScan<V, K = Key> extends AsyncIterable<KeyEntry<V, K>> {
  /** Returns all entries in an array. */
  toArray(): Promise<KeyEntry<V, K>[]>;
  /** Returns the first entry, or `undefined` if the range is empty. */
  first(): Promise<KeyEntry<V, K> | undefined>;
}

export interface VersionCondition {
  /** Throws `VERSION_MISMATCH` unless the key has this version. With 0, the key must not exist. */
  readonly ifVersion?: number;
}

export interface PutOptions extends VersionCondition {
  /**
   * Milliseconds until the value expires, 1 to 2^40. Default: never.
   *
   * The time counts from this call. A read never returns a value that had expired when it began. A scan, and a
   * transaction at `serializable` or `snapshot`, use the time of their first read.
   */
  readonly ttlMs?: number;
  /**
   * Keeps the expiry of the existing value, so that `ttlMs` applies only if the put creates the
   * key. Default: false.
   */
  readonly keepTtl?: boolean;
}

export interface IncrementOptions {
  /**
   * Milliseconds until the key expires, 1 to 2^40. It applies only if this call creates the key.
   * Default: never.
   */
  readonly ttlMs?: number;
}

/** Selects the keys of a scan. A key must satisfy all the bounds that you give. */
export interface KeyRangeOptions extends ReadOptions {
  /** Selects keys greater than this key. */
  readonly gt?: Key;
  /** Selects keys greater than or equal to this key. */
  readonly gte?: Key;
  /** Selects keys less than this key. */
  readonly lt?: Key;
  /** Selects keys less than or equal to this key. */
  readonly lte?: Key;
  /** Selects keys that begin with this string or these array elements. */
  readonly prefix?: Key;
  /** Scans in descending order, starting at the last key. Default: false. */
  readonly reverse?: boolean;
  /** Stops after this many keys. A limit of 0 returns none. Default: no limit. */
  readonly limit?: number;
  /** Omits the values, so that each `value` is `undefined`. Default: false. */
  readonly keysOnly?: boolean;
}

/** One operation in a `batch`. A `check` writes nothing, and only requires that its key has a version. */
export type KeyOperation =
  | ({ readonly type: "put"; readonly key: Key; readonly value: unknown } & PutOptions)
  | ({ readonly type: "delete"; readonly key: Key } & VersionCondition)
  | { readonly type: "check"; readonly key: Key; readonly ifVersion: number };

/** Implements `KeyValue` over an executor. Each call catches its own failure for the stack, which costs nothing if there is none. */
export class ExecutorKeyValue implements KeyValue {
  readonly #executor: Executor;
  readonly #readers: FeedReaders | undefined;

  static {
    adviseOnMisnamedCalls(this.prototype, "kv");
  }

  constructor(executor: Executor, readers?: FeedReaders) {
    this.#executor = executor;
    this.#readers = readers;
  }

  async get<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<V | undefined> {
    try {
      const found = this.#read(key, options);
      const entry = found instanceof Promise ? await found : found;
      return entry === undefined ? undefined : (decodeDocument(entry.value) as V);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async getEntry<V = DocumentValue>(
    key: Key,
    options?: ReadOptions,
  ): Promise<ValueEntry<V> | undefined> {
    try {
      const found = this.#read(key, options);
      const entry = found instanceof Promise ? await found : found;
      return entry && valueEntryOf<V>(entry);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async getMany<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(V | undefined)[]> {
    const entries = await this.#readMany<V>("getMany", keys, options);
    return entries.map((entry) => entry?.value);
  }

  getEntries<V = DocumentValue>(
    keys: readonly Key[],
    options?: ReadOptions,
  ): Promise<(ValueEntry<V> | undefined)[]> {
    return this.#readMany<V>("getEntries", keys, options);
  }

  async #readMany<V>(
    call: string,
    list: readonly Key[],
    options: ReadOptions | undefined,
  ): Promise<(ValueEntry<V> | undefined)[]> {
    const given = listOf(call, list);
    checkKeyCount(given.length);
    checkReadOptions(options);
    const keys = Array.from(given, (key) => new Encoded(keyBytes(key)));
    const context = options ? { consistency: options } : PLAIN;
    const batches = new OpenBatches(this.#executor.execute({ type: "getMany", keys }, context));
    const entries: (ValueEntry<V> | undefined)[] = [];
    try {
      for (;;) {
        const { items, isEnd, loginEnd } = await batches.next(CURSOR_BATCH_MAX, CURSOR_BATCH_BYTES);
        throwIfCanceled(loginEnd);
        for (const item of items) entries.push(item && valueEntryOf<V>(item));
        if (isEnd) return entries;
      }
    } catch (error) {
      throw withCallerStack(error);
    } finally {
      await batches.close();
    }
  }

  async put(key: Key, value: unknown, options?: PutOptions): Promise<{ readonly version: number }> {
    const given = PUT_OPTIONS.read(options);
    const ttlMs = checkPutOptions(given);
    const { ifVersion, keepTtl } = given;
    const put = { type: "put", key, value, ifVersion, ttlMs } as const;
    const request = keepTtl
      ? ({ type: "batchIf", operations: [{ ...put, keepTtl }] } as const)
      : put;
    try {
      return { version: await this.#executor.execute(request, PLAIN) };
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async increment(key: Key, amount: number = 1, options?: IncrementOptions): Promise<number> {
    checkAmount(amount);
    const ttlMs = wholeTtlMs(INCREMENT_OPTIONS.read(options).ttlMs, 1, TTL_MS_MAX);
    try {
      return await this.#executor.execute({ type: "increment", key, amount, ttlMs }, PLAIN);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async expire(key: Key, ttlMs: number | null, options?: VersionCondition): Promise<boolean> {
    if (ttlMs === undefined)
      throw badArgument("ttlMs", 'expire must be given "ttlMs", or null to remove the expiry');
    const { ifVersion } = EXPIRE_OPTIONS.read(options);
    const wholeMs = wholeTtlMs(ttlMs ?? undefined, 1, TTL_MS_MAX);
    const request = { type: "expire", key, ttlMs: wholeMs, ifVersion } as const;
    checkInteger("ifVersion", ifVersion, 0);
    try {
      return await this.#executor.execute(request, PLAIN);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async delete(key: Key, options?: VersionCondition): Promise<boolean> {
    const { ifVersion } = DELETE_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    try {
      return await this.#executor.execute({ type: "delete", key, ifVersion }, PLAIN);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  scan<V = DocumentValue, K = Key>(
    options?: KeyRangeOptions,
  ): KeyScan<V, K> & AsyncGenerator<KeyEntry<V, K>> {
    return keyScanOf(this.#entries<V, K>(options));
  }

  async *#entries<V, K>(options: KeyRangeOptions | undefined): AsyncGenerator<KeyEntry<V, K>> {
    const range = SCAN_OPTIONS.read(options);
    const { from, to } = keyBounds(range);
    const { reverse: isReverse = false, keysOnly: isKeysOnly = false, limit } = range;
    checkInteger("limit", limit, 0);
    stalenessOf(range);
    if (limit === 0) return;
    const request = { type: "scan", range: { from, to, isReverse, isKeysOnly, limit } } as const;
    const batches = new OpenBatches(this.#executor.execute(request, { consistency: range }));
    try {
      for (let isEnd = false; !isEnd;) {
        const batch = await batches.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
        for (const { key, value, version } of batch.items) {
          throwIfCanceled(batch.loginEnd);
          const decoded = (value === undefined ? undefined : decodeDocument(value)) as V;
          yield { key: decodeKey(key) as K, value: decoded, version };
        }
        isEnd = batch.isEnd;
      }
    } catch (error) {
      throw withCallerStack(error);
    } finally {
      await batches.close();
    }
  }

  async batch(
    list: readonly KeyOperation[],
    callback?: unknown,
  ): Promise<{ readonly version: number }> {
    refuseCallback("batch", callback);
    const given = listOf("batch", list);
    if (given.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(given.length);
    const operations = Array.from(given, checkOperation);
    const request = operations.some(readsKey)
      ? ({ type: "batchIf", operations } as const)
      : ({ type: "batch", operations: operations as readonly BatchOperation[] } as const);
    try {
      return { version: await this.#executor.execute(request, PLAIN) };
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  watch<V = DocumentValue>(options?: KeyWatchOptions): ChangeFeed<KeyChange<V>> {
    return watchKeys<V>(this.#executor, this, options, this.#readers ?? {});
  }

  #read(
    key: Key,
    options: ReadOptions | undefined,
  ): RawEntry | undefined | Promise<RawEntry | undefined> {
    if (options === undefined || options === null)
      return this.#executor.execute({ type: "get", key }, PLAIN);
    checkReadOptions(options);
    return this.#executor.execute({ type: "get", key }, { consistency: options });
  }
}

function readsKey({ ifVersion, keepTtl }: PutOptions): boolean {
  return ifVersion !== undefined || keepTtl === true;
}

function valueEntryOf<V>({ value, version, expiresAtMs = 0 }: RawEntry): ValueEntry<V> {
  const entry = { value: decodeDocument(value) as V, version };
  return expiresAtMs === 0 ? entry : { ...entry, expiresAtMs };
}

/** Adds the methods of a `KeyScan` to a generator, which stays one: programs call its `next` and `return`. */
function keyScanOf<V, K>(
  entries: AsyncGenerator<KeyEntry<V, K>>,
): KeyScan<V, K> & AsyncGenerator<KeyEntry<V, K>> {
  return Object.assign(entries, { toArray, first });
}

async function toArray<E>(this: AsyncIterable<E>, callback?: unknown): Promise<E[]> {
  refuseCallback("toArray", callback);
  const all: E[] = [];
  for await (const entry of this) all.push(entry);
  return all;
}

async function first<E>(this: AsyncIterable<E>, callback?: unknown): Promise<E | undefined> {
  refuseCallback("first", callback);
  for await (const entry of this) return entry;
  return undefined;
}
