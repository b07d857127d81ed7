import { type DocumentValue, type Key, type KeyPart, decodeDocument, decodeKey } from "@kvs/codec";
import { throwIfCanceled } from "@kvs/env";
import { batchTooLarge, checkInteger, refuseCallback } from "../base/arguments.ts";
import { withCallerStack } from "./caller-stack.ts";
import { type Executor, OpenBatches, PLAIN } from "../executors/executor.ts";
import { listOf } from "./collections/document-input.ts";
import type { RawEntry } from "../data/encoded.ts";
import { keyBounds } from "./key-bounds.ts";
import { DELETE_OPTIONS, PUT_OPTIONS, SCAN_OPTIONS, checkOperation } from "./call-options.ts";
import {
  BATCH_OPERATIONS_MAX,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  TTL_MS_MAX,
} from "../base/limits.ts";
import { adviseOnMisnamedCalls } from "./misnamed-calls.ts";
import { type ReadOptions, checkReadOptions, stalenessOf } from "../data/read-options.ts";

/** Ordered keys, each with a value: anything a document may hold. */
export interface KeyValue {
  get<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<V | undefined>;
  /** The value and its version: the commit timestamp of the write that put it there. */
  getEntry<V = DocumentValue>(key: Key, options?: ReadOptions): Promise<ValueEntry<V> | undefined>;
  /**
   * Puts a value under a key.
   *
   * @throws {KvsError} `VERSION_MISMATCH` if `ifVersion` does not hold; nothing happened.
   *   `CODEC_KEY_TOO_LARGE`, `CODEC_TOO_LARGE`, `CODEC_TOO_DEEP`, `CODEC_UNSUPPORTED`.
   */
  put(key: Key, value: unknown, options?: PutOptions): Promise<{ readonly version: number }>;
  /**
   * Removes a key.
   *
   * @returns Whether it was there.
   * @throws {KvsError} `VERSION_MISMATCH`.
   */
  delete(key: Key, options?: VersionCondition): Promise<boolean>;
  /**
   * Walks over keys in order, as of the moment of the first step. Leave the loop to end early. On a
   * server it may end with `CURSOR_EXPIRED` or `CONNECTION_LOST`, as a `Cursor` may.
   *
   * @typeParam K The type of the keys: texts after a prefix that is a text, arrays after one that is an array.
   */
  scan<V = DocumentValue, K extends string = string>(
    range: KeyRangeOptions & { readonly prefix: string },
  ): KeyScan<V, NoInfer<K>>;
  scan<V = DocumentValue, K extends readonly KeyPart[] = readonly KeyPart[]>(
    range: KeyRangeOptions & { readonly prefix: readonly KeyPart[] },
  ): KeyScan<V, NoInfer<K>>;
  scan<V = DocumentValue>(range?: KeyRangeOptions): KeyScan<V>;
  /** Applies operations, all or nothing. Of several on one key the last one counts. */
  batch(operations: readonly KeyOperation[]): Promise<{ readonly version: number }>;
}

export interface ValueEntry<V> {
  readonly value: V;
  readonly version: number;
}

export interface KeyEntry<V, K = Key> extends ValueEntry<V> {
  readonly key: K;
}

/** The entries of a range of keys. Use it once: as an async iterable, or through one of the methods. */
export interface KeyScan<V, K = Key> extends AsyncIterable<KeyEntry<V, K>> {
  /** All entries, in memory at once. */
  toArray(): Promise<KeyEntry<V, K>[]>;
  /** The first entry, or `undefined`. */
  first(): Promise<KeyEntry<V, K> | undefined>;
}

export interface VersionCondition {
  /** Only if the key has this version; 0: only if it is absent. */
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
}

/** Which keys to walk over. `prefix` is a text that keys begin with, or the first parts of a key. */
export interface KeyRangeOptions extends ReadOptions {
  readonly gt?: Key;
  readonly gte?: Key;
  readonly lt?: Key;
  readonly lte?: Key;
  readonly prefix?: Key;
  readonly reverse?: boolean;
  readonly limit?: number;
  /** Leaves values out (`undefined`). */
  readonly keysOnly?: boolean;
}

export type KeyOperation =
  | { readonly type: "put"; readonly key: Key; readonly value: unknown; readonly ttlMs?: number }
  | { readonly type: "delete"; readonly key: Key };

/** Implements `KeyValue` over an executor. Each call catches its own failure for the stack, which costs nothing if there is none. */
export class ExecutorKeyValue implements KeyValue {
  readonly #executor: Executor;

  static {
    adviseOnMisnamedCalls(this.prototype, "kv");
  }

  constructor(executor: Executor) {
    this.#executor = executor;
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
      if (entry === undefined) return undefined;
      return { value: decodeDocument(entry.value) as V, version: entry.version };
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  async put(key: Key, value: unknown, options?: PutOptions): Promise<{ readonly version: number }> {
    const { ifVersion, ttlMs } = PUT_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    checkInteger("ttlMs", ttlMs, 1, TTL_MS_MAX);
    const request = { type: "put", key, value, ifVersion, ttlMs } as const;
    try {
      return { version: await this.#executor.execute(request, PLAIN) };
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
    const operations = listOf("batch", list);
    if (operations.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(operations.length);
    for (const operation of operations) {
      checkOperation(operation);
      if (operation.type !== "delete") checkInteger("ttlMs", operation.ttlMs, 1, TTL_MS_MAX);
    }
    try {
      return { version: await this.#executor.execute({ type: "batch", operations }, PLAIN) };
    } catch (error) {
      throw withCallerStack(error);
    }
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

/** Adds the methods of a `KeyScan` to a generator, which stays one: programs call its `next` and `return`. */
export function keyScanOf<V, K>(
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
