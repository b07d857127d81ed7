import {
  ByteSlabs,
  NEW_VALUES,
  SHORT_LIVED_SLAB_BYTES,
  usesNewTypes,
  usesNewTypesInTurns,
} from "@kvs/codec";
import {
  type RawCondition,
  type RawEntry,
  type RawOperation,
  type RawPutOptions,
  protocolError,
} from "@kvs/protocol";
import { KEY_BYTES_MAX, type Mutation, type VersionedValue, type WriteCall } from "@kvs/txn";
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
/** A put of a longer value takes the ordinary path: its time goes to its bytes. */
const BLIND_BYTES_MAX: number = 2 << 10;
/** The values of a longer batch are copied over several turns, */
const SHORT_BYTES: number = 1 << 20;
/** with a look at the clock after so many bytes. */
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
  /** Of rows until they are part of a batch. */
  readonly #memory: ByteSlabs;
  /** Its number stays what it is. */
  #space: number | undefined;
  /** The row key of a get that has ended, for the next of its length: a new one takes 7 % of a get on a server. */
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

  /** As `get`, of a transaction that locks the key. */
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

  /** The fast path, for a put of a client that needs nothing but its own bytes. `undefined` if that way is closed now. */
  #putBlind(
    row: Uint8Array,
    value: Uint8Array,
    { ifVersion, ttlMs, write: number, span }: RawPutOptions & WriteOrigin,
  ): number | Promise<number> | undefined {
    const rows = this.#rows;
    if (number === undefined || rows.type !== "store") return undefined;
    if (ifVersion !== undefined || ttlMs !== undefined) return undefined;
    if (value.length > BLIND_BYTES_MAX || row.length > KEY_BYTES_MAX) return undefined;
    if (!rows.isEnabled(NEW_VALUES) && usesNewTypes(value)) return undefined;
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

  batch(operations: readonly RawOperation[], origin: WriteOrigin = {}): Promise<number> {
    if (operations.length === 0) return Promise.resolve(this.#rows.publishedTs);
    const space = this.#ensureSpace();
    if (typeof space === "number")
      return this.#batch(rowKeys(space, operations), operations, origin);
    return this.#whenFound(space, (found, call) =>
      this.#batch(rowKeys(found!, operations), operations, origin, call),
    );
  }

  /**
   * As `batch`, for very many keys.
   *
   * @param onAsked Called when it has asked for its locks. Until then a later write may overtake it.
   */
  batchInTurns(
    operations: readonly RawOperation[],
    origin: WriteOrigin,
    onAsked: () => void,
  ): Promise<number> {
    return this.#whenFound(Promise.resolve(this.#ensureSpace()), async (space, call) => {
      const keys: Uint8Array[] = [];
      for (const { key } of operations) {
        if (keys.length % KEYS_AT_ONCE_MAX === 0) await this.#rows.budget.wait();
        keys.push(rowKey(space!, key));
      }
      const rows = this.#rows;
      const named = rows.type === "store" ? await rows.withLockKeys(call, keys) : call;
      const written = this.#batch(keys, operations, origin, named);
      onAsked();
      return written;
    });
  }

  /**
   * What a reader sees of a row: nothing, if it has expired.
   *
   * @param readMs As of when. Default: as all reads that come this way.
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

  /** Writes once the space is found, or made: in the place of its call. */
  async #whenFound<T>(
    looking: Promise<number | undefined> | undefined,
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
        ? this.#evaluatePut(row, value, ttlMs)
        : this.#evaluateIf(row, options, () => this.#evaluatePut(row, value, ttlMs));
    const written = this.#rows.write([row], evaluate, number, call, options) as Promise<number>; // of one mutation at least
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

  // oxlint-disable-next-line eslint/max-params -- the last one is rare
  #batch(
    keys: readonly Uint8Array[],
    operations: readonly RawOperation[],
    origin: WriteOrigin,
    call?: WriteCall,
  ): Promise<number> {
    const mutationsOf = (operation: RawOperation, at: number): readonly Mutation[] =>
      operation.type === "delete"
        ? [{ type: "delete", key: keys[at]! }]
        : this.#putMutations(keys[at]!, operation.value, operation.ttlMs);
    const evaluateInTurns = async (): Promise<Mutation[]> => {
      const mutations: Mutation[] = [];
      let bytes = 0;
      for (const [at, operation] of operations.entries()) {
        bytes += operation.key.length + valueOf(operation).length;
        if (bytes > SLICE_BYTES || (at + 1) % KEYS_AT_ONCE_MAX === 0) {
          bytes = 0;
          await this.#rows.budget.wait();
        }
        const enabling = this.#enableFor(valueOf(operation));
        if (enabling !== undefined) await enabling;
        mutations.push(...mutationsOf(operation, at));
      }
      return mutations;
    };
    const isShort =
      keys.length <= KEYS_AT_ONCE_MAX &&
      operations.reduce((sum, each) => sum + valueOf(each).length, 0) <= SHORT_BYTES;
    const isReady = isShort && (this.#rows.isEnabled(NEW_VALUES) || !operations.some(hasNewTypes));
    const evaluate = isReady ? () => operations.flatMap(mutationsOf) : evaluateInTurns;
    const written = this.#rows.write(keys, evaluate, origin.write, call, origin) as Promise<number>; // of one mutation at least
    if (!operations.some(isExpiring)) return written;
    return written.then((version) => {
      for (const operation of operations) {
        if (operation.type === "put") this.#expiry.noteTtl(operation.ttlMs);
      }
      return version;
    });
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
    mutations: (found: RawEntry | undefined) => readonly Mutation[] | Promise<readonly Mutation[]>,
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

  #evaluatePut(
    row: Uint8Array,
    value: Uint8Array,
    ttlMs: number | undefined,
  ): Mutation[] | Promise<Mutation[]> {
    const enabling = this.#enableFor(value);
    if (enabling === undefined) return this.#putMutations(row, value, ttlMs);
    return enabling.then(() => this.#putMutations(row, value, ttlMs));
  }

  /**
   * Turns `NEW_VALUES` on if the value needs it. It is called while a write is evaluated, so that the write keeps its place.
   *
   * @throws {KvsError} `CLUSTER_VERSION`, through the promise.
   */
  #enableFor(value: Uint8Array): Promise<void> | undefined {
    const rows = this.#rows;
    if (rows.isEnabled(NEW_VALUES)) return undefined;
    if (value.length > SHORT_BYTES) return enableInTurns(rows, value);
    return usesNewTypes(value) ? rows.enable(NEW_VALUES) : undefined;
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

async function enableInTurns(rows: RowAccess, value: Uint8Array): Promise<void> {
  if (await usesNewTypesInTurns(value, rows.budget)) await rows.enable(NEW_VALUES);
}

function isSomething(version: number | undefined): boolean {
  return version !== undefined;
}

function valueOf(operation: RawOperation): Uint8Array {
  return operation.type === "put" ? operation.value : NOTHING;
}

function hasNewTypes(operation: RawOperation): boolean {
  return usesNewTypes(valueOf(operation));
}

function isExpiring(operation: RawOperation): boolean {
  return operation.type === "put" && operation.ttlMs !== undefined;
}

function mismatch(expected: number, found: number): Error {
  const message = `the key has version ${found}, not ${expected}; read it again, and decide`;
  return protocolError("VERSION_MISMATCH", message, { details: { expected, found } });
}

function rowKeys(space: number, operations: readonly RawOperation[]): Uint8Array[] {
  return operations.map(({ key }) => rowKey(space, key));
}
