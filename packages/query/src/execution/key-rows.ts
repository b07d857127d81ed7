import { ByteSlabs, SHORT_LIVED_SLAB_BYTES, encodeDocument } from "@kvs/codec/internal";
import { KvsError, type Soon, type Steps, awaited, finish } from "@kvs/env/internal";
import {
  type ConditionalOperation,
  type RawCondition,
  type RawEntry,
  type RawOperation,
  type RawPutOptions,
  type RequestContext,
  type RequestOf,
  integerIn,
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
import { type StoredAnswers } from "../rows/stored-answers.ts";
import { type TransactionRows } from "../rows/transaction-rows.ts";

const NOTHING = new Uint8Array(0);
/** A put of a longer value takes the ordinary path. Most of its time goes to its bytes, so a blind write would save little. */
const BLIND_BYTES_MAX: number = 2 << 10;
/** A batch looks at the clock after it has copied so many bytes. */
const SLICE_BYTES: number = 256 << 10;

/** An operation of a batch, with its key and value as bytes. */
export type EncodedOperation = (
  | RawOperation
  | { readonly type: "check"; readonly key: Uint8Array }
) &
  Pick<ConditionalOperation, "ifVersion" | "keepTtl">;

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
    return this.entryOf(found);
  }

  /** Kept out of `get`, where the closure would cost each call an allocation. */
  #whenRead(reading: Promise<VersionedValue | undefined>): Promise<RawEntry | undefined> {
    this.#spareRow = undefined; // the read still uses it
    return reading.then((entry) => this.entryOf(entry));
  }

  /** As `get`, but the transaction also locks the key. */
  async getForUpdate(key: Uint8Array, rows: TransactionRows): Promise<RawEntry | undefined> {
    return this.entryOf(await rows.readForUpdate(rowKey(await this.#ensureSpace(), key)));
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

  /**
   * Adds to a key's value, and returns the sum. The batch of a numbered write also stores the sum
   * in `answers`, because a retry cannot compute it again.
   */
  increment(
    key: Uint8Array,
    { amount, ttlMs }: RequestOf<"increment">,
    context: RequestContext,
    answers: StoredAnswers,
  ): Promise<number> {
    const { write: number, answerOwner } = context;
    let sum = 0;
    let isCreated = false;
    const add = (row: Uint8Array, found: RawEntry | undefined): Mutation[] => {
      sum = sumOf(found, amount);
      isCreated = found === undefined;
      const value = encodeDocument(sum);
      const mutations = this.#putMutations(row, value, ttlMs, found);
      if (number !== undefined) mutations.push(...answers.mutations(number, value, answerOwner));
      return mutations;
    };
    const write = async (space: number | undefined, call?: WriteCall): Promise<number> => {
      const row = rowKey(space!, key);
      const evaluate = (): Soon<readonly Mutation[]> =>
        this.#evaluateIf(row, UNCONDITIONAL, (found) => add(row, found));
      await this.#rows.write([row], evaluate, number, call, context);
      if (isCreated) this.#expiry.noteTtl(ttlMs);
      return sum;
    };
    const space = this.#ensureSpace();
    return typeof space === "number" ? write(space) : this.#whenFound(space, write);
  }

  /** Gives a key a new expiry, or none if `ttlMs` is `undefined`. Returns whether the key exists. */
  async expire(key: Uint8Array, options: RawPutOptions & WriteOrigin): Promise<boolean> {
    const { ttlMs } = options;
    const exists = await this.#changeExisting(key, options, (row, { value }) =>
      this.#putMutations(row, value, ttlMs),
    );
    if (exists) this.#expiry.noteTtl(ttlMs);
    return exists;
  }

  delete(key: Uint8Array, condition: RawCondition & WriteOrigin): Promise<boolean> {
    return this.#changeExisting(key, condition, deletion);
  }

  /** Writes the mutations of `change` if the key exists, and returns whether it does. */
  #changeExisting(key: Uint8Array, condition: RawCondition, change: RowChange): Promise<boolean> {
    const space = this.space();
    if (typeof space === "number") return this.#change(rowKey(space, key), condition, change);
    return this.#whenFound(space, async (found, call) => {
      if (found !== undefined) return this.#change(rowKey(found, key), condition, change, call);
      const { ifVersion } = condition;
      if (ifVersion !== undefined && ifVersion !== 0) throw mismatch(ifVersion, 0);
      return false;
    });
  }

  /**
   * Writes all operations or none.
   *
   * @returns The version, or 0 if the operations are all checks.
   * @param onAsked Called when the batch has asked for its locks. Until then a later write may overtake it. Only a caller who
   *   passes this lets a batch of very many keys pause before that.
   */
  batch(
    operations: readonly EncodedOperation[],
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

  /** As `visible`, for a response: its `expiresAtMs` is a date, and not a commit time. */
  entryOf(found: VersionedValue | undefined, readMs?: number): RawEntry | undefined {
    const entry = this.visible(found, readMs);
    if (!entry?.expiresAtMs) return entry;
    const leadMs = this.#rows.leadMs();
    return leadMs === 0 ? entry : { ...entry, expiresAtMs: Math.ceil(entry.expiresAtMs - leadMs) };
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
    return { value, version: found.version, expiresAtMs: expiresAtMs ?? 0 };
  }

  async #getLater(
    looking: Promise<number | undefined> | undefined,
    key: Uint8Array,
  ): Promise<RawEntry | undefined> {
    const space = await looking;
    if (space === undefined) return undefined;
    return this.entryOf(await this.#rows.read(rowKey(space, key)));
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

  #change(
    row: Uint8Array,
    condition: RawCondition,
    change: RowChange,
    call?: WriteCall,
  ): Promise<boolean> {
    const { write: number } = condition;
    const evaluate = (): readonly Mutation[] | Promise<readonly Mutation[]> =>
      this.#evaluateIf(row, condition, (found) => (found === undefined ? [] : change(row, found)));
    return this.#rows.write([row], evaluate, number, call, condition).then(isSomething);
  }

  #batch(
    keys: readonly Uint8Array[],
    operations: readonly EncodedOperation[],
    origin: WriteOrigin,
    { call, onAsked }: { readonly call?: WriteCall; readonly onAsked: (() => void) | undefined },
  ): Promise<number> {
    const evaluate = (): Soon<Mutation[]> => finish(this.#evaluateBatch(keys, operations, origin));
    const written = this.#rows.write(keys, evaluate, origin.write, call, origin);
    onAsked?.();
    if (operations.every(isPlain)) return written as Promise<number>; // it has a mutation, and thus a version
    return written.then((version = 0) => {
      for (const operation of operations) {
        if (operation.type === "put") this.#expiry.noteTtl(operation.ttlMs);
      }
      return version;
    });
  }

  *#evaluateBatch(
    keys: readonly Uint8Array[],
    operations: readonly EncodedOperation[],
    { witness }: WriteOrigin,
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
      const row = keys[at]!;
      const { ifVersion, keepTtl = false } = operation;
      let found: RawEntry | undefined;
      if (ifVersion !== undefined || keepTtl) {
        const stored = yield* awaited(this.#rows.readForWrite(row));
        bytes += stored?.value.length ?? 0;
        found = this.#checked(row, stored, { ifVersion, witness }, at);
      }
      if (operation.type === "delete") mutations.push({ type: "delete", key: row });
      if (operation.type !== "put") continue;
      const { value, ttlMs } = operation;
      mutations.push(...this.#putMutations(row, value, ttlMs, keepTtl ? found : undefined));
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
    condition: RawCondition & WriteOrigin,
    mutations: (found: RawEntry | undefined) => readonly Mutation[],
  ): readonly Mutation[] | Promise<readonly Mutation[]> {
    const evaluate = (stored: VersionedValue | undefined): ReturnType<typeof mutations> =>
      mutations(this.#checked(row, stored, condition));
    const reading = this.#rows.readForWrite(row);
    return reading instanceof Promise ? reading.then(evaluate) : evaluate(reading);
  }

  /**
   * Returns the visible entry of a stored row, if it meets a write's condition.
   *
   * @param index The position of the write in its batch.
   * @throws {KvsError} `VERSION_MISMATCH`.
   */
  #checked(
    row: Uint8Array,
    stored: VersionedValue | undefined,
    { ifVersion: given, witness }: RawCondition & WriteOrigin,
    index?: number,
  ): RawEntry | undefined {
    const found = this.visible(stored);
    const version = found?.version ?? 0;
    const ifVersion = witness ? witness.found(row, found && { version, commit: version }) : given;
    if (ifVersion !== undefined && version !== ifVersion) throw mismatch(ifVersion, version, index);
    return found;
  }

  /** @param kept The entry whose expiry the value keeps, in place of `ttlMs`. That expiry already has its row. */
  #putMutations(
    row: Uint8Array,
    value: Uint8Array,
    ttlMs: number | undefined,
    kept?: RawEntry,
  ): Mutation[] {
    if (kept !== undefined || ttlMs === undefined) {
      const keptMs = kept?.expiresAtMs || undefined;
      return [{ type: "put", key: row, value: encodeValueRow(value, keptMs, this.#memory) }];
    }
    const expiresAtMs = this.#rows.nowMs() + ttlMs;
    return [
      { type: "put", key: row, value: encodeValueRow(value, expiresAtMs, this.#memory) },
      { type: "put", key: expiryKey(expiresAtMs, row), value: NOTHING },
    ];
  }
}

/** Computes the mutations for a key that exists. */
type RowChange = (row: Uint8Array, found: RawEntry) => readonly Mutation[];

const UNCONDITIONAL: RawCondition = { ifVersion: undefined };

function deletion(row: Uint8Array): Mutation[] {
  return [{ type: "delete", key: row }];
}

/** @throws {KvsError} `UPDATE_WRONG_TYPE`, `UPDATE_OVERFLOW`. Neither shows the stored value. */
function sumOf(found: RawEntry | undefined, amount: number): number {
  const before = found === undefined ? 0 : integerIn(found.value);
  if (before === undefined) {
    const message =
      "the value of a key must be a safe integer to be incremented; put an integer there, or delete the key";
    throw new KvsError("UPDATE_WRONG_TYPE", message, { outcome: "none" });
  }
  if (Number.isSafeInteger(before + amount)) return before + amount;
  const message = `adding ${amount} would take the key's value beyond the safe integers, ±${Number.MAX_SAFE_INTEGER}`;
  throw new KvsError("UPDATE_OVERFLOW", message, { outcome: "none" });
}

function isSomething(version: number | undefined): boolean {
  return version !== undefined;
}

function valueOf(operation: EncodedOperation): Uint8Array {
  return operation.type === "put" ? operation.value : NOTHING;
}

/** Whether an operation writes its key, and gives it no expiry. */
function isPlain(operation: EncodedOperation): boolean {
  return operation.type === "put" ? operation.ttlMs === undefined : operation.type === "delete";
}

function mismatch(expected: number, found: number, index?: number): Error {
  const key = index === undefined ? "the key" : `the key of operation ${index}`;
  const message = `${key} has version ${found}, but version ${expected} was expected; read it again before retrying`;
  const details = { expected, found, ...(index !== undefined && { index }) };
  return protocolError("VERSION_MISMATCH", message, { details });
}
