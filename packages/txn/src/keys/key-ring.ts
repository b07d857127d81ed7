import { utf8Length } from "@kvs/codec/internal";
import {
  type Cipher,
  type DataKeys,
  type Environment,
  KEY_BYTES,
  type KeyContext,
  type KeyProvider,
  Mutex,
  NonceSequence,
  type WrappedKey,
  assert,
  badArgument,
  isBytes,
  readFullyAt,
  requireInteger,
  satisfying,
  secretObjectWith,
} from "@kvs/env/internal";
import { Pager } from "@kvs/pager";
import {
  type KeyState,
  RING_BYTES_MAX,
  RING_ENTRIES_MAX,
  type RingContent,
  type RingEntry,
  type RingSeal,
  damagedKeys,
  decodeRing,
  encodeRing,
  MASTER_NAME_BYTES_MAX,
  WRAPPED_BYTES_MAX,
} from "./key-ring-format.ts";
import { replaceFile, storePaths } from "../base/store-files.ts";
import { txnError } from "../base/txn-error.ts";

/** Keys that are not destroyed; more would mean that rotations never come to their end. */
const LIVE_KEYS_MAX = 64;
/** The id of the key that a ring is created with. */
export const FIRST_KEY_ID = 1;
const NOTHING = new Uint8Array(0);

/** Metadata about a data key. It contains no key material. */
export interface KeyInfo {
  readonly id: number;
  /**
   * The state of the key.
   *
   * - `current`: encrypts new writes.
   * - `retired`: some pages may still be encrypted with it.
   * - `rewritten`: only old log records may still be encrypted with it.
   * - `destroyed`: nothing is encrypted with it, and the key ring no longer holds it.
   */
  readonly state: KeyState;
  /** When the key was created, in milliseconds since 1970. */
  readonly createdMs: number;
  /** The name of the master key that wraps this key, or "" if this key was destroyed. */
  readonly masterKeyName: string;
}

export interface KeyRingOptions {
  /** The store's directory. */
  readonly directory: string;
  readonly provider: KeyProvider;
  readonly storeId: readonly [high: number, low: number];
}

/**
 * Internal to KVS.
 * Manages a store's data keys, and the file that holds them in wrapped form.
 *
 * 1. A key is not used for encryption until the key ring file that contains it is durable.
 * 2. Every change replaces the whole file, so a crash leaves either the old ring or the new one.
 * 3. Data keys are random bytes, and never leave this object unwrapped.
 *
 * Format: docs/formats/key-ring.md. Rationale: docs/decisions/0015-encryption.md.
 */
export class KeyRing implements DataKeys {
  readonly #environment: Environment;
  readonly #options: KeyRingOptions;
  readonly #nonces: NonceSequence;
  readonly #changes = new Mutex();
  readonly #ciphers = new Map<number, Cipher>();
  #content: RingContent;
  #currentId = 0;

  private constructor(environment: Environment, options: KeyRingOptions) {
    this.#environment = environment;
    this.#options = options;
    this.#nonces = new NonceSequence(environment.random);
    const { storeId } = options;
    this.#content = { storeId, nextId: FIRST_KEY_ID, isAllSealed: false, entries: [] };
  }

  /**
   * Durably creates a key ring with one new key, replacing any existing ring.
   *
   * @throws {KvsError} `KEY_UNAVAILABLE`; disk errors.
   */
  static async create(environment: Environment, options: KeyRingOptions): Promise<KeyRing> {
    const ring = new KeyRing(environment, options);
    await ring.addKey();
    return ring;
  }

  /**
   * Opens a store's key ring. A failed call changes nothing.
   *
   * @returns `undefined` if the store has no key ring.
   * @throws {KvsError} `TXN_DAMAGED_KEYS`, `TXN_UNKNOWN_VERSION`; `KEY_UNKNOWN_MASTER`,
   *   `KEY_REFUSED` or `KEY_UNAVAILABLE` from the provider; disk errors.
   */
  static async open(
    environment: Environment,
    options: KeyRingOptions,
  ): Promise<KeyRing | undefined> {
    const path = keyRingPath(options.directory);
    const bytes = await readRingFile(environment, path);
    if (bytes === undefined) return undefined;
    const { content, seal } = decodeRing(bytes, path);
    if (!isSameStore(content.storeId, options.storeId)) {
      throw damagedKeys(path, "it belongs to another store");
    }
    const ring = new KeyRing(environment, options);
    await ring.#take(content, seal);
    return ring;
  }

  /** The directory that holds the key ring file. */
  get directory(): string {
    return this.#options.directory;
  }

  get currentId(): number {
    return this.#currentId;
  }

  cipherOf(keyId: number): Cipher | undefined {
    return this.#ciphers.get(keyId);
  }

  /** Returns the metadata of every key, oldest first. */
  keys(): readonly KeyInfo[] {
    return this.#content.entries.map(toInfo);
  }

  /** Returns the ids of the keys that are in this state. */
  idsIn(state: KeyState): readonly number[] {
    return this.#content.entries.filter((entry) => entry.state === state).map(({ id }) => id);
  }

  /** Whether every page of the store is encrypted. If so, an unencrypted page must be a forgery. */
  get isAllSealed(): boolean {
    return this.#content.isAllSealed;
  }

  /** Returns the contents of the key ring file, to include in a copy of the store. */
  encode(): Uint8Array {
    return this.#encode(this.#content);
  }

  /**
   * Adds a new key, and makes it the current key once it is durable. The earlier keys are retired.
   * If the call fails, the current key does not change.
   *
   * @returns The id of the new key.
   * @throws {KvsError} `KEY_UNAVAILABLE`, `TXN_TOO_MANY_KEYS`; disk errors.
   */
  addKey(): Promise<number> {
    return this.#changes.run(async () => {
      const { entries, nextId: id } = this.#content;
      const live = entries.filter(({ state }) => state !== "destroyed");
      if (live.length >= LIVE_KEYS_MAX) throw tooManyKeys(live.length);
      const { random, ciphers, clock } = this.#environment;
      const key = random.fill(new Uint8Array(KEY_BYTES));
      const wrapped = await this.#wrap(key, this.#contextOf(id));
      const cipher = ciphers.aes256Gcm(key);
      key.fill(0);
      const retired = entries.map((entry) =>
        entry.state === "current" ? ({ ...entry, state: "retired" } as const) : entry,
      );
      const createdMs = Math.max(0, clock.wallMs());
      const added = { id, state: "current", createdMs, wrapped } as const;
      this.#ciphers.set(id, cipher);
      const content = { ...this.#content, nextId: id + 1, entries: [...retired, added] };
      await this.#replace(content, id);
      this.#currentId = id;
      return id;
    });
  }

  /**
   * Durably records that every page in use is encrypted, and that no page uses these keys any more.
   * Only log records may still need them.
   */
  markRewritten(ids: readonly number[]): Promise<void> {
    return this.#changes.run(() => {
      const content = changed(this.#content, ({ id }) =>
        ids.includes(id) ? { state: "rewritten" } : {},
      );
      return this.#replace({ ...content, isAllSealed: true }, this.#currentId);
    });
  }

  /**
   * Durably removes these keys from the ring. Data that was encrypted with them can never be read
   * again.
   */
  async destroy(ids: readonly number[]): Promise<void> {
    assert(!ids.includes(this.#currentId), "the current key is in use");
    if (ids.length === 0) return;
    const gone = { state: "destroyed", wrapped: undefined } as const;
    await this.#changes.run(() => {
      const content = changed(this.#content, ({ id }) => (ids.includes(id) ? gone : {}));
      return this.#replace(content, this.#currentId);
    });
    for (const id of ids) this.#ciphers.delete(id);
  }

  /**
   * Wraps every key again with the provider's newest master key. The data is not re-encrypted.
   *
   * @returns The number of keys that were wrapped.
   * @throws {KvsError} Provider or disk errors, which leave either the old ring or the new one.
   */
  rewrap(): Promise<number> {
    return this.#changes.run(async () => {
      const { provider } = this.#options;
      const entries: RingEntry[] = [];
      let count = 0;
      for (const entry of this.#content.entries) {
        if (entry.wrapped === undefined) {
          entries.push(entry);
          continue;
        }
        const context = this.#contextOf(entry.id);
        const key = await provider.unwrap(entry.wrapped, context);
        try {
          entries.push({ ...entry, wrapped: await this.#wrap(key, context) });
        } finally {
          key.fill(0);
        }
        count++;
      }
      await this.#replace({ ...this.#content, entries }, this.#currentId);
      return count;
    });
  }

  /** A wrong result would be stored in place of the only copy of the key, and the data would be lost at the next open. */
  async #wrap(key: Uint8Array, context: KeyContext): Promise<WrappedKey> {
    const wrapped = await this.#options.provider.wrap(key, context);
    checkWrappedKey("the result of wrap", wrapped);
    return wrapped;
  }

  #contextOf(keyId: number): KeyContext {
    const words = this.#options.storeId.map((word) => word.toString(16).padStart(8, "0"));
    return { storeId: words.join(""), keyId };
  }

  async #take(content: RingContent, seal: RingSeal): Promise<void> {
    const { provider, directory } = this.#options;
    const { ciphers } = this.#environment;
    for (const { id, state, wrapped } of content.entries) {
      if (wrapped === undefined) continue;
      const key = await provider.unwrap(wrapped, this.#contextOf(id));
      this.#ciphers.set(id, ciphers.aes256Gcm(key));
      key.fill(0);
      if (state === "current") this.#currentId = id;
    }
    const { covered: associated, nonce, tag } = seal;
    const cipher = this.#ciphers.get(this.#currentId);
    assert(cipher !== undefined, "a ring has a current key");
    if (!cipher.open({ associated, nonce, tag }, NOTHING, NOTHING)) {
      throw damagedKeys(
        keyRingPath(directory),
        "it was modified by someone who does not have the key",
      );
    }
    this.#content = content;
  }

  async #replace(content: RingContent, sealedBy: number): Promise<void> {
    const { directory } = this.#options;
    const trimmed = { ...content, entries: withoutOldest(content.entries) };
    const bytes = this.#encode(trimmed, sealedBy);
    await replaceFile(this.#environment, directory, keyRingPath(directory), bytes);
    this.#content = trimmed;
  }

  #encode(content: RingContent, sealedBy: number = this.#currentId): Uint8Array {
    const cipher = this.#ciphers.get(sealedBy);
    assert(cipher !== undefined, "a ring is sealed by a key that it holds");
    return encodeRing(content, ({ covered: associated, nonce, tag }) => {
      this.#nonces.writeNext(nonce);
      cipher.seal({ associated, nonce, tag }, NOTHING, NOTHING);
    });
  }
}

/**
 * Returns whether the store in this directory has keys, and no plain text in any of its files.
 *
 * @throws {KvsError} The errors of `listKeys`.
 */
export async function isFullyEncrypted(environment: Environment, path: string): Promise<boolean> {
  const ring = await readRing(environment, path);
  if (ring?.isAllSealed !== true) return false;
  const hasOnlyFirstKey = ring.nextId === FIRST_KEY_ID + 1;
  return hasOnlyFirstKey || (await environment.disk.stat(notePath(path))) !== undefined;
}

/** Durably creates the file that a fully encrypted store needs once its first key is retired. */
export async function noteFullyEncrypted({ disk }: Environment, path: string): Promise<void> {
  await (await disk.open(notePath(path), { create: true })).close();
  await disk.syncDirectory(storePaths(path).log);
}

function notePath(path: string): string {
  return `${storePaths(path).log}/encrypted`;
}

/** The ring's file in a store's directory. */
export function keyRingPath(directory: string): string {
  return `${directory}/keys`;
}

/**
 * Lists the metadata of a store's keys. It needs no master key.
 *
 * @param directory The store's directory. The store may be open.
 * @returns `undefined` if the store has no key ring, which means that it is not encrypted.
 * @throws {KvsError} `TXN_DAMAGED_KEYS`, `TXN_UNKNOWN_VERSION`; disk errors.
 */
export async function listKeys(
  environment: Environment,
  directory: string,
): Promise<readonly KeyInfo[] | undefined> {
  return (await readRing(environment, directory))?.entries.map(toInfo);
}

/** Reads a key ring without its master key, and so without authenticating it. @throws As `listKeys`. */
async function readRing(
  environment: Environment,
  directory: string,
): Promise<RingContent | undefined> {
  const path = keyRingPath(directory);
  const bytes = await readRingFile(environment, path);
  return bytes === undefined ? undefined : decodeRing(bytes, path).content;
}

/**
 * Internal to KVS.
 * Returns a store's data keys, for tools that read its files without opening the store.
 *
 * @param directory The store's directory.
 * @returns `undefined` if the store is not encrypted.
 * @throws {KvsError} The errors of `KeyRing.open`, and errors from reading the page file's header.
 */
export async function dataKeysOf(
  environment: Environment,
  directory: string,
  provider: KeyProvider,
): Promise<DataKeys | undefined> {
  const header = await Pager.readHeader(environment, storePaths(directory).pages);
  if (header === undefined) return undefined;
  return KeyRing.open(environment, { directory, provider, storeId: header.storeId });
}

async function readRingFile(
  environment: Environment,
  path: string,
): Promise<Uint8Array | undefined> {
  const { disk } = environment;
  if ((await disk.stat(path)) === undefined) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const size = await file.size();
    if (size > RING_BYTES_MAX) throw damagedKeys(path, "it is too long");
    const bytes = new Uint8Array(size);
    const count = await readFullyAt(file, bytes, 0);
    return bytes.subarray(0, count);
  } finally {
    await file.close();
  }
}

function changed(
  content: RingContent,
  change: (entry: RingEntry) => Partial<RingEntry>,
): RingContent {
  return { ...content, entries: content.entries.map((entry) => ({ ...entry, ...change(entry) })) };
}

/** The ring remembers destroyed keys, to be looked at, as long as there is room. */
function withoutOldest(entries: readonly RingEntry[]): readonly RingEntry[] {
  let surplus = entries.length - RING_ENTRIES_MAX;
  return entries.filter(({ state }) => surplus <= 0 || state !== "destroyed" || surplus-- <= 0);
}

function toInfo({ id, state, createdMs, wrapped }: RingEntry): KeyInfo {
  return { id, state, createdMs, masterKeyName: wrapped?.masterKeyName ?? "" };
}

function isSameStore(one: RingContent["storeId"], other: RingContent["storeId"]): boolean {
  return one[0] === other[0] && one[1] === other[1];
}

function tooManyKeys(count: number): Error {
  const message =
    `the store has too many encryption keys (${count}) that may still be in use; ` +
    "wait for the earlier key rotations to finish, then retry";
  return txnError("TXN_TOO_MANY_KEYS", message, { retryable: true });
}

const checkWrappedKey = secretObjectWith({
  masterKeyName: satisfying(
    `a string of at most ${MASTER_NAME_BYTES_MAX} bytes`,
    (name) => typeof name === "string" && utf8Length(name) <= MASTER_NAME_BYTES_MAX,
  ),
  // The messages show only the type or the length, because the value may be a key.
  bytes: (name, bytes) => {
    if (!isBytes(bytes)) throw badArgument(name, "a Uint8Array or a Buffer", typeof bytes);
    requireInteger(`${name}.length`, bytes.length, 1, WRAPPED_BYTES_MAX);
  },
});
