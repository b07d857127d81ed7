import { ByteSlabs, SHORT_LIVED_SLAB_BYTES } from "@kvs/codec/internal";
import { type Soon, type Steps, finish } from "@kvs/env/internal";
import {
  type RawCondition,
  type RawEntry,
  type RawOperation,
  type RawPutOptions,
  protocolError,
} from "@kvs/protocol/internal";
import {
  KEY_BYTES_MAX,
  type Mutation,
  type VersionedValue,
  type WriteCall,
} from "@kvs/txn/internal";
import { type Expiry } from "../rows/expiry.ts";
import { KEYS_AT_ONCE_MAX, type RowAccess, type WriteOrigin } from "../rows/row-access.ts";
import {
  SPACE_BYTES,
  decodeValueRow,
  encodeValueRow,
  expiryKey,
  rowKey,
  valueBatch,
} from "../rows/rows.ts";
import { type SpaceList } from "../indexes/space-list.ts";
import { type TransactionRows } from "../rows/transaction-rows.ts";

const NOTHING = new Uint8Array(0);
/** A put of a longer value takes the ordinary path. Most of its time goes to its bytes, so a blind write would save little. */
const BLIND_BYTES_MAX: number = 2 << 10;
/** A batch looks at the clock after it has copied so many bytes. */
const SLICE_BYTES: number = 256 << 10;

/**
 * The keys and values of one database, as bytes. A value that has expired is absent, also before it
 * is removed.
 */
export class KeyRows {
  readonly #database: string;
  readonly #rows: RowAccess;
  readonly #spaces: SpaceList;
  readonly #expiry: Expiry;
  /** The memory for new rows, which is needed only until they are copied into a batch. */
  readonly #memory: ByteSlabs;
  /** The database's space, once it is known. Its number never changes. */
  #space: number | undefined;
  /** The row key of a finished get, which the next get of that length reuses. Allocating a key takes 7 % of a get on a server. */
  #spareRow: Uint8Array | undefined;

  // oxlint-disable-next-line eslint/max-params -- made in two places
  constructor(
    database: string,
    rows: RowAccess,
    spaces: SpaceList,
    expiry: Expiry,
    memory: ByteSlabs = new ByteSlabs(SHORT_LIVED_SLAB_BYTES),
  ) {
    this.#database = database;
    this.#memory = memory;
    this.#rows = rows;
    this.#spaces = spaces;
    this.#expiry = expiry;
  }

  /** The same keys, reached through a transaction. */
  within(rows: RowAccess): KeyRows {
    const keys = new KeyRows(this.#database, rows, this.#spaces, this.#expiry, this.#memory);
    keys.#space = this.#space;
    return keys;
  }

  /** The number of this database's space, `undefined` if nothing was written into it. */
  space(): number | undefined | Promise<number | undefined> {
    if (this.#space !== undefined) return this.#space;
    const found = this.#spaces.findFor(this.#rows, this.#database, "kv", "");
    if (typeof found === "number") this.#space = found;
    return found;
  }

  get(key: Uint8Array): RawEntry | undefined | Promise<RawEntry | undefined> {
    const space = this.space();
    if (typeof space !== "number") return this.#getLater(space, key);
    let row = this.#spareRow;
    if (row?.length === SPACE_BYTES + key.length) row.set(key, SPACE_BYTES);
    else row = rowKey(space, key);
    const found = this.#rows.read(row);
    if (found instanceof Promise) return this.#whenRead(found);
    if (this.#rows.type === "store") this.#spareRow = row;
    return this.visible(found);
  }

  /** Kept out of `get`, where the closure would cost each call an allocation. */
  #whenRead(reading: Promise<VersionedValue | undefined>): Promise<RawEntry | undefined> {
    this.#spareRow = undefined; // the read still uses it
    return reading.then((entry) => this.visible(entry));
  }

  /** As `get`, but the transaction also locks the key. */
  async getForUpdate(key: Uint8Array, rows: TransactionRows): Promise<RawEntry | undefined> {
    return this.visible(await rows.readForUpdate(rowKey(await this.#ensureSpace(), key)));
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    options: RawPutOptions & WriteOrigin,
  ): number | Promise<number> {
    const space = this.#ensureSpace();
    if (typeof space !== "number") return this.#putLater(space, key, value, options);
    const row = rowKey(space, key);
    return this.#putBlind(row, value, options) ?? this.#put(row, value, options);
  }

  /** The shortcut `blind-put`, for a client's put that has to read nothing. Returns `undefined` if the put must take the ordinary path. */
  #putBlind(
    row: Uint8Array,
    value: Uint8Array,
    { ifVersion, ttlMs, write: number, span }: RawPutOptions & WriteOrigin,
  ): number | Promise<number> | undefined {
    const rows = this.#rows;
    if (number === undefined || rows.type !== "store") return undefined;
    if (ifVersion !== undefined || ttlMs !== undefined) return undefined;
    if (value.length > BLIND_BYTES_MAX || row.length > KEY_BYTES_MAX) return undefined;
    return rows.writeBlind(row, valueBatch(row, value, this.#memory), number, span);
  }

  #putLater(
    looking: Promise<number>,
    key: Uint8Array,
    value: Uint8Array,
    options: RawPutOptions,
  ): Promise<number> {
    return this.#whenFound(looking, (found, call) =>
      this.#put(rowKey(found!, key), value, options, call),
    );
  }

  delete(key: Uint8Array, condition: RawCondition & WriteOrigin): Promise<boolean> {
    const space = this.space();
    if (typeof space === "number") return this.#delete(rowKey(space, key), condition);
    return this.#whenFound(space, async (found, call) => {
      if (found !== undefined) return this.#delete(rowKey(found, key), condition, call);
      const { ifVersion } = condition;
      if (ifVersion !== undefined && ifVersion !== 0) throw mismatch(ifVersion, 0);
      return false;
    });
  }

  /**
   * Writes all operations or none.
   *
   * @param onAsked Called when the batch has asked for its locks. Until then a later write may overtake it. Only a caller who
   *   passes this lets a batch of very many keys pause before that.
   */
  batch(
    operations: readonly RawOperation[],
    origin: WriteOrigin = {},
    onAsked?: () => void,
  ): Promise<number> {
    const rows = this.#rows;
    if (operations.length === 0) return Promise.resolve(rows.publishedTs);
    const space = this.#ensureSpace();
    const mayPause = onAsked !== undefined && operations.length > KEYS_AT_ONCE_MAX;
    if (typeof space === "number" && !mayPause) {
      const keys = operations.map(({ key }) => rowKey(space, key));
      return this.#batch(keys, operations, origin, { onAsked });
    }
    return this.#whenFound(space, async (found, call) => {
      const keys: Uint8Array[] = [];
      for (const { key } of operations) {
        if (mayPause && keys.length % KEYS_AT_ONCE_MAX === 0) await rows.budget.wait();
        keys.push(rowKey(found!, key));
      }
      const named = mayPause && rows.type === "store" ? await rows.withLockKeys(call, keys) : call;
      return this.#batch(keys, operations, origin, { call: named, onAsked });
    });
  }

  /**
   * What a reader sees of a row: nothing, if it has expired.
   *
   * @param readMs The time at which expiry is judged. Default: `RowAccess.readMs`.
   */
  visible(found: VersionedValue | undefined, readMs?: number): RawEntry | undefined {
    if (found === undefined) return undefined;
    const { value, expiresAtMs } = decodeValueRow(found.value);
    if (expiresAtMs !== undefined && expiresAtMs <= (readMs ?? this.#rows.readMs())) {
      return undefined;
    }
    return { value, version: found.version };
  }

  async #getLater(
    looking: Promise<number | undefined> | undefined,
    key: Uint8Array,
  ): Promise<RawEntry | undefined> {
    const space = await looking;
    if (space === undefined) return undefined;
    return this.visible(await this.#rows.read(rowKey(space, key)));
  }

  /** Writes once the space is found or made, and keeps the place of the write in the order of writes meanwhile. */
  async #whenFound<T>(
    looking: Soon<number | undefined>,
    write: (space: number | undefined, call: WriteCall) => Promise<T>,
  ): Promise<T> {
    const call = this.#rows.begin();
    try {
      const space = await looking;
      if (space !== undefined) this.#space = space;
      return await write(space, call);
    } finally {
      this.#rows.end(call);
    }
  }

  // oxlint-disable-next-line eslint/max-params -- the last one is rare
  #put(
    row: Uint8Array,
    value: Uint8Array,
    options: RawPutOptions,
    call?: WriteCall,
  ): Promise<number> {
    const { ifVersion, ttlMs, write: number } = options;
    const evaluate = (): readonly Mutation[] | Promise<readonly Mutation[]> =>
      ifVersion === undefined
        ? this.#putMutations(row, value, ttlMs)
        : this.#evaluateIf(row, options, () => this.#putMutations(row, value, ttlMs));
    const written = this.#rows.write([row], evaluate, number, call, options) as Promise<number>; // it has a mutation, and thus a version
    if (ttlMs === undefined) return written;
    return written.then((version) => {
      this.#expiry.noteTtl(ttlMs);
      return version;
    });
  }

  #delete(row: Uint8Array, condition: RawCondition, call?: WriteCall): Promise<boolean> {
    const { write: number } = condition;
    const evaluate = (): readonly Mutation[] | Promise<readonly Mutation[]> =>
      this.#evaluateIf(row, condition, (found) =>
        found === undefined ? [] : [{ type: "delete", key: row }],
      );
    return this.#rows.write([row], evaluate, number, call, condition).then(isSomething);
  }

  #batch(
    keys: readonly Uint8Array[],
    operations: readonly RawOperation[],
    origin: WriteOrigin,
    { call, onAsked }: { readonly call?: WriteCall; readonly onAsked: (() => void) | undefined },
  ): Promise<number> {
    const evaluate = (): Soon<Mutation[]> => finish(this.#evaluateBatch(keys, operations));
    const written = this.#rows.write(keys, evaluate, origin.write, call, origin) as Promise<number>; // it has a mutation, and thus a version
    onAsked?.();
    if (!operations.some(isExpiring)) return written;
    return written.then((version) => {
      for (const operation of operations) {
        if (operation.type === "put") this.#expiry.noteTtl(operation.ttlMs);
      }
      return version;
    });
  }

  *#evaluateBatch(
    keys: readonly Uint8Array[],
    operations: readonly RawOperation[],
  ): Steps<Mutation[]> {
    const mutations: Mutation[] = [];
    let bytes = 0;
    for (let at = 0; at < operations.length; at++) {
      const operation = operations[at]!;
      bytes += operation.key.length + valueOf(operation).length;
      if (bytes > SLICE_BYTES || (at + 1) % KEYS_AT_ONCE_MAX === 0) {
        bytes = 0;
        yield this.#rows.budget.wait();
      }
      if (operation.type === "delete") {
        mutations.push({ type: "delete", key: keys[at]! });
        continue;
      }
      mutations.push(...this.#putMutations(keys[at]!, operation.value, operation.ttlMs));
    }
    return mutations;
  }

  #ensureSpace(): number | Promise<number> {
    if (this.#space !== undefined) return this.#space;
    const space = this.#spaces.ensure(this.#database, "kv", "");
    if (typeof space === "number") this.#space = space;
    return space;
  }

  /** @throws {KvsError} `VERSION_MISMATCH`, also through the promise. */
  #evaluateIf(
    row: Uint8Array,
    { ifVersion: given, witness }: RawCondition & WriteOrigin,
    mutations: (found: RawEntry | undefined) => readonly Mutation[],
  ): readonly Mutation[] | Promise<readonly Mutation[]> {
    const evaluate = (stored: VersionedValue | undefined): ReturnType<typeof mutations> => {
      const found = this.visible(stored);
      const version = found?.version ?? 0;
      const ifVersion = witness ? witness.found(row, found && { version, commit: version }) : given;
      if (ifVersion !== undefined && version !== ifVersion) throw mismatch(ifVersion, version);
      return mutations(found);
    };
    const reading = this.#rows.readForWrite(row);
    return reading instanceof Promise ? reading.then(evaluate) : evaluate(reading);
  }

  #putMutations(row: Uint8Array, value: Uint8Array, ttlMs: number | undefined): Mutation[] {
    if (ttlMs === undefined) {
      return [{ type: "put", key: row, value: encodeValueRow(value, undefined, this.#memory) }];
    }
    const expiresAtMs = this.#rows.nowMs() + ttlMs;
    return [
      { type: "put", key: row, value: encodeValueRow(value, expiresAtMs, this.#memory) },
      { type: "put", key: expiryKey(expiresAtMs, row), value: NOTHING },
    ];
  }
}

function isSomething(version: number | undefined): boolean {
  return version !== undefined;
}

function valueOf(operation: RawOperation): Uint8Array {
  return operation.type === "put" ? operation.value : NOTHING;
}

function isExpiring(operation: RawOperation): boolean {
  return operation.type === "put" && operation.ttlMs !== undefined;
}

function mismatch(expected: number, found: number): Error {
  const message = `the key has version ${found}, but version ${expected} was expected; read it again before retrying`;
  return protocolError("VERSION_MISMATCH", message, { details: { expected, found } });
}
