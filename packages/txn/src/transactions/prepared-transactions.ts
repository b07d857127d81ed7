import { type ByteWriter, decodeUtf8, encodeUtf8, utf8Length } from "@kvs/codec/internal";
import {
  type Clock,
  type KvsError,
  type MemoryBudget,
  Mutex,
  type Reservation,
  Semaphore,
  type Slot,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import { BatchReader, writeMutation } from "../base/batch-format.ts";
import type { CommitPipeline } from "../commit/commit-pipeline.ts";
import { type LockOwner, type LockTable } from "../isolation/lock-table.ts";
import { type Timestamp, timestampToMs } from "../base/timestamp.ts";
import { type ConflictWindow } from "../isolation/conflict-window.ts";
import { type LockKeyRange, SEPARATE_LOCKS_MAX, isInRange } from "../isolation/lock-key.ts";
import {
  GLOBAL_ID_BYTES_MAX,
  type PreparedRow,
  type TreeRow,
  decodePreparedRow,
  encodePreparedRow,
  lockKeysOfBatch,
  writeOne,
} from "../commit/prepared-format.ts";
import { guardedBy } from "../isolation/read-set.ts";
import type { Transaction } from "./transaction.ts";
import type { TransactionSource } from "./transaction-context.ts";
import { transactionError } from "../isolation/transaction-error.ts";
import { FREE_BYTES } from "../isolation/write-set.ts";
import type { Preparation, Pinned } from "../commit/committing-transaction.ts";

/** A prepared transaction that is waiting for its coordinator to commit it or roll it back. */
export interface InDoubt {
  readonly globalId: string;
  readonly coordinator: string;
  readonly preparedAtMs: number;
  /** The number of keys that the transaction keeps locked. */
  readonly keyCount: number;
}

export interface PreparedTransactionsDependencies {
  readonly source: TransactionSource;
  readonly clock: Clock;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  /** The system tree that stores the prepared transactions. */
  readonly tree: number;
  /** The maximum number of prepared transactions. */
  readonly countMax: number | undefined;
  /**
   * The memory budget for the writes of open transactions, or `undefined` if that memory is not
   * tracked.
   */
  readonly writeMemory: MemoryBudget | undefined;
  readonly nextAge: () => number;
  readonly pipeline: CommitPipeline;
}

/** A transaction that is prepared. */
interface Held extends Pinned {
  /** The holder of its locks. */
  readonly owner: LockOwner;
  /** When it was prepared, in the order of all that the store did: clocks may show one time twice. */
  readonly preparedAt: Timestamp;
  /** The store does not keep the owner, so after a restart the slot has none. */
  readonly slot: Slot;
  /** The memory of its writes, if they count by rule 5. */
  readonly memory?: Reservation | undefined;
  /** What was decided, though nobody could tell yet whether that is durable. */
  decision?: "committed" | "rolled-back";
}

/**
 * Manages the prepared transactions of two-phase commit. A prepared transaction has passed every
 * check that could make it fail. Its writes are durable, its keys stay locked, and a coordinator
 * decides its outcome. It survives a restart.
 *
 * 1. Until it commits or rolls back, no other transaction can write to its keys, and no
 *    serializable transaction that read their old values can commit. The keys that it has locked
 *    are also protected from writes, and so are those that it has read if it is serializable. Those
 *    reads are therefore still valid when it commits.
 * 2. A commit or rollback is durable when its call resolves. Repeating the call gives the same
 *    result, and the opposite call is refused.
 * 3. An id that was rolled back, even before it was prepared, cannot be prepared while the rollback
 *    is remembered, which is for at least a week.
 * 4. The outcome of an unknown id is never guessed.
 * 5. Until it commits or rolls back, a transaction counts against its owner's quotas of prepared
 *    transactions and of write memory.
 *
 * Source: Gray & Reuter, "Transaction Processing" (1993), §7.5, presumed abort.
 */
export class PreparedTransactions {
  readonly #deps: PreparedTransactionsDependencies;
  readonly #held = new Map<string, Held>();
  /** Two calls about one id must see each other. Others need not wait: one may stand in a queue. */
  readonly #turns = new IdTurns();
  readonly #memory: DecisionMemory;
  /** Those that are on their way to `#held`. */
  readonly #preparing = new Set<Preparation>();
  /** Each of `#held` and `#preparing` holds a slot. */
  readonly #slots: Semaphore;

  constructor(deps: PreparedTransactionsDependencies) {
    this.#deps = deps;
    this.#memory = new DecisionMemory(deps.source, deps.tree);
    this.#slots = new Semaphore("preparedTransactions", deps.countMax);
  }

  /**
   * Restores the transactions that were prepared before a restart, with their locks. Call it before
   * any other method.
   */
  async load(): Promise<void> {
    const { source, tree } = this.#deps;
    // A store that is only read refuses every write, which must not first wait for a decision that cannot come.
    const isLocking = source.isReadOnly !== true;
    for await (const batch of source.scanBatches({ tree })) {
      for (let index = 0; index < batch.count; index++) {
        const row = decodePreparedRow(batch.value(index));
        if (row.state !== "prepared") continue;
        const globalId = decodeUtf8(batch.key(index));
        const held = this.#lockAll(globalId, isLocking ? lockKeysOfBatch(row.batch) : []);
        if (isLocking) this.#deps.locks.guard(held.owner, guardedBy(row.reads));
        const preparedAt = batch.version(index);
        this.#held.set(globalId, { ...held, row, preparedAt, slot: this.#slots.charge() });
      }
    }
  }

  /** The number of prepared transactions that have not yet been committed or rolled back. */
  get count(): number {
    return this.#held.size;
  }

  /**
   * How long the oldest prepared transaction has been waiting for its commit or rollback, in
   * milliseconds. 0 if none is waiting.
   */
  get oldestMs(): number {
    const nowMs = this.#deps.clock.wallMs();
    let oldestMs = 0;
    for (const { row } of this.#held.values()) {
      oldestMs = Math.max(oldestMs, nowMs - row.preparedAtMs);
    }
    return oldestMs;
  }

  /**
   * Finds a row in the range that a prepared transaction has read or locked. Returns its lock key
   * (its tree and key as a string), or `undefined` if there is no such row.
   */
  readIn(range: LockKeyRange): string | undefined {
    const preparing = [...this.#preparing].flatMap(({ pinned }) => pinned ?? []);
    for (const { row } of [...this.#held.values(), ...preparing]) {
      const { points, ranges } = row.reads;
      if (ranges.some((read) => isInRange(range.from, read))) return range.from;
      const isWithin = (lockKey: string): boolean => isInRange(lockKey, range);
      const lockKey = points.find(isWithin) ?? ranges.find(({ from }) => isWithin(from))?.from;
      if (lockKey !== undefined) return lockKey;
    }
    return undefined;
  }

  /** Returns the highest lock key in the range that a prepared transaction writes, if there is one. */
  lastWrittenIn(range: LockKeyRange): string | undefined {
    let last: string | undefined;
    for (const { keys } of this.#held.values()) {
      for (const lockKey of keys.lockKeys)
        if (isInRange(lockKey, range) && (last === undefined || lockKey > last)) last = lockKey;
    }
    return last;
  }

  /**
   * Returns the prepared transactions that have not yet been committed or rolled back, oldest
   * first.
   */
  inDoubt(): InDoubt[] {
    const inOrder = [...this.#held].toSorted(([, a], [, b]) => a.preparedAt - b.preparedAt);
    return inOrder.map(([globalId, { row, keys }]) => ({
      globalId,
      coordinator: row.coordinator,
      preparedAtMs: row.preparedAtMs,
      keyCount: keys.lockKeys.length,
    }));
  }

  /**
   * Prepares a transaction under an id that its coordinator chose. This ends the `Transaction`
   * object, and the prepared transaction then waits for `commit` or `rollback`.
   *
   * @throws {KvsError} The state of the transaction depends on the code:
   *   - Still open: `TXN_PREPARED_EXISTS`, `TXN_TOO_MANY_PREPARED`. Only the latter is retryable.
   *   - Rolled back, and can be retried: `TXN_CONFLICT`, `TXN_DEADLOCK`, `TXN_LOCK_TIMEOUT`.
   *   - Rolled back, and not retryable: `TXN_VALUE_TOO_LARGE`.
   *   - Possibly prepared: a commit log error whose `outcome` is `"unknown"`. Reopen the store and
   *     look up the id.
   */
  prepare(transaction: Transaction, globalId: string, coordinator: string): Promise<void> {
    return this.#turns.run(globalId, async () => {
      this.#checkId(globalId);
      // The row of a prepared transaction is no link of a chain, so it must depend on none.
      const durable = transaction.stopFollowing();
      if (durable !== undefined) await durable;
      if ((await this.#memory.find(globalId)) !== undefined) throw existsError(globalId);
      const { shareOwner } = transaction;
      const slot = this.#slots.tryTake(shareOwner);
      if (slot === undefined) throw tooManyError(this.#slots, shareOwner);
      const { tree } = this.#deps;
      const preparation = { tree, key: encodeUtf8(globalId), coordinator, pinned: undefined };
      this.#preparing.add(preparation);
      try {
        await this.#prepare(transaction, globalId, preparation);
      } finally {
        this.#preparing.delete(preparation);
        slot.release();
      }
    });
  }

  /** Sends a transaction through the commit pipeline, and takes it over if it is prepared, or may be. */
  async #prepare(
    transaction: Transaction,
    globalId: string,
    preparation: Preparation,
  ): Promise<void> {
    const { pipeline, window, locks } = this.#deps;
    const takeOver = (preparedAt: Timestamp): void => {
      const owner = this.#ownerOf(globalId);
      locks.transfer(transaction, owner);
      const { shareOwner } = transaction;
      const pinned = preparation.pinned!;
      const bytes = pinned.row.batch.length;
      // Short writes are free, as those of an open transaction are.
      const isCounted = shareOwner !== undefined && bytes > FREE_BYTES;
      const memory = isCounted ? this.#deps.writeMemory?.charge(bytes, shareOwner) : undefined;
      const slot = this.#slots.charge(shareOwner);
      this.#held.set(globalId, { ...pinned, owner, preparedAt, slot, memory });
      transaction.handOver(globalId);
    };
    // A prepared transaction locks every row of its batch until it is decided.
    const committing = { ...transaction.beginCommit(), unlocked: [] };
    try {
      takeOver(await pipeline.prepare(committing, preparation));
    } catch (error) {
      // If nobody can tell yet whether it is prepared, it is kept as if it were, and can be decided.
      const version = isKvsError(error) && error.details["version"];
      const keys = preparation.pinned?.keys;
      if (keys !== undefined && typeof version === "number") takeOver(version);
      else {
        if (keys !== undefined) window.unpin(keys.lockKeys, keys.lockKeySet);
        transaction.endCommit(false);
      }
      throw error;
    }
  }

  /**
   * Commits a prepared transaction.
   *
   * @param check Called with the coordinator's name if the transaction has not yet been committed
   *   or rolled back. It may throw to refuse the commit. It runs after any `prepare` of this id
   *   that is in progress.
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED` if the id is unknown. `TXN_PREPARED_DECIDED` if the
   *   transaction was rolled back. After a commit log error, the transaction is still prepared, or
   *   its outcome is unknown.
   */
  async commit(globalId: string, check?: (coordinator: string) => void): Promise<PreparedOutcome> {
    const outcome = await this.#turns.run(globalId, () => this.#commit(globalId, check));
    await this.#forgetOld();
    return outcome;
  }

  async #commit(globalId: string, check?: (coordinator: string) => void): Promise<PreparedOutcome> {
    const held = this.#held.get(globalId);
    if (held === undefined) return this.#memory.recall(globalId, "committed");
    check?.(held.row.coordinator);
    const { tree, pipeline } = this.#deps;
    const key = encodeUtf8(globalId);
    const row = { tree, key, value: encodePreparedRow({ state: "committed" }) };
    const version = await decide(globalId, held, "committed", () =>
      pipeline.commitBatch((writer) => copyBatch(writer, held.row.batch, row), held.keys),
    );
    this.#letGo(globalId, held);
    return { outcome: "committed", version };
  }

  /**
   * Rolls back a prepared transaction. If the id is unknown, the call prevents it from being
   * prepared later, and returns the outcome `"barred"`. That outcome does not prove a rollback: the
   * transaction may have been committed long ago and then forgotten.
   *
   * @param check The same as in `commit`.
   * @throws {KvsError} `TXN_PREPARED_DECIDED` if it was committed; the errors of `commit`.
   */
  async rollback(
    globalId: string,
    check?: (coordinator: string) => void,
  ): Promise<PreparedOutcome> {
    this.#checkId(globalId);
    const outcome = await this.#turns.run(globalId, () => this.#rollback(globalId, check));
    await this.#forgetOld();
    return outcome;
  }

  async #rollback(
    globalId: string,
    check?: (coordinator: string) => void,
  ): Promise<PreparedOutcome> {
    const held = this.#held.get(globalId);
    if (held !== undefined) check?.(held.row.coordinator);
    const found = held === undefined ? await this.#memory.find(globalId) : undefined;
    if (found !== undefined) return this.#memory.recall(globalId, "rolled-back");
    const { tree, pipeline } = this.#deps;
    const key = encodeUtf8(globalId);
    const state = held === undefined ? "barred" : "rolled-back";
    const value = encodePreparedRow({ state });
    const write = (): Promise<Timestamp> =>
      pipeline.commitBatch((writer) => writeOne(writer, { tree, key, value }));
    if (held === undefined) await write();
    else {
      await decide(globalId, held, "rolled-back", write);
      this.#letGo(globalId, held);
    }
    return { outcome: state };
  }

  /**
   * Checks that a transaction with this id is prepared, committed or rolled back.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED` otherwise.
   */
  async requireKnown(globalId: string): Promise<void> {
    if (this.#held.has(globalId)) return;
    const found = await this.#memory.find(globalId);
    if (found === undefined || found.row.state === "barred") throw unknownError(globalId);
  }

  /**
   * Discards the recorded outcome of an id. Call it when the coordinator and other callers no
   * longer need that outcome.
   *
   * @throws {KvsError} `TXN_PREPARED_EXISTS` if the transaction has not yet been committed or
   *   rolled back.
   */
  forget(globalId: string): Promise<void> {
    return this.#forget(globalId);
  }

  /** @param version Only what was decided at this moment. Default: whatever was decided. */
  #forget(globalId: string, version?: Timestamp): Promise<void> {
    return this.#turns.run(globalId, async () => {
      const found = await this.#memory.find(globalId);
      if (found === undefined || (version ?? found.version) !== found.version) return;
      if (found.row.state === "prepared") throw existsError(globalId);
      const { tree, pipeline } = this.#deps;
      const key = encodeUtf8(globalId);
      await pipeline.commitBatch((writer) => writeOne(writer, { tree, key, value: undefined }));
    });
  }

  /** Forgets decisions that nobody asks for any more; those that it cannot, the next time. */
  async #forgetOld(): Promise<void> {
    try {
      const old = await this.#memory.noteDecision();
      await Promise.all(old.map(({ globalId, version }) => this.#forget(globalId, version)));
    } catch (error) {
      if (!isKvsError(error)) throw error; // what the caller decided has taken effect
    }
  }

  #lockAll(globalId: string, lockKeys: readonly string[]): Pick<Held, "owner" | "keys"> {
    const { locks, window } = this.#deps;
    const owner = this.#ownerOf(globalId);
    const lockKeySet = lockKeys.length > SEPARATE_LOCKS_MAX ? new Set(lockKeys) : undefined;
    window.pin(lockKeys, lockKeySet);
    for (const key of lockKeys) {
      const waiting = locks.acquire({ owner, key, timeoutMs: 0 });
      assert(waiting === undefined, "two prepared transactions never write the same key");
    }
    return { owner, keys: { lockKeys, lockKeySet } };
  }

  #ownerOf(globalId: string): LockOwner {
    return {
      id: `prepared ${globalId}`,
      age: this.#deps.nextAge(),
      onVictim: () => assert(false, "what is prepared waits for nobody"),
    };
  }

  #letGo(globalId: string, held: Held): void {
    const { owner, keys, slot, memory } = held;
    slot.release();
    memory?.release();
    this.#deps.window.unpin(keys.lockKeys, keys.lockKeySet);
    this.#held.delete(globalId);
    this.#deps.locks.releaseAll(owner);
  }

  #checkId(globalId: string): void {
    const bytes = utf8Length(globalId);
    assert(bytes >= 1 && bytes <= GLOBAL_ID_BYTES_MAX, "a global id has 1 to 200 bytes");
  }
}

/**
 * Has a decision written. From then on only the same one may follow, unless it certainly has no effect.
 *
 * @throws {KvsError} `TXN_PREPARED_DECIDED`; what `write` throws.
 */
// oxlint-disable-next-line eslint/max-params -- whose decision, which, and how it is written
async function decide(
  globalId: string,
  held: Held,
  decision: "committed" | "rolled-back",
  write: () => Promise<Timestamp>,
): Promise<Timestamp> {
  const before = held.decision;
  if (before !== undefined && before !== decision) throw decidedError(globalId, before);
  held.decision = decision;
  try {
    return await write();
  } catch (error) {
    const hasNoEffect = isKvsError(error) && error.outcome === "none";
    if (hasNoEffect && before === undefined) delete held.decision;
    throw error;
  }
}

function existsError(globalId: string): KvsError {
  const message =
    `a prepared or finished transaction with the id ${JSON.stringify(globalId)} already exists; ` +
    "choose an id that was never used";
  return transactionError("TXN_PREPARED_EXISTS", message, { globalId });
}

function tooManyError(slots: Semaphore, owner: string | undefined): KvsError {
  const { isShare, limit: count } = slots.reachedLimit(owner);
  const problem = isShare
    ? `${owner} has reached its limit of ${count} prepared transactions`
    : `too many transactions are prepared (the limit is ${count})`;
  const message = `${problem}; commit or roll back some of them first`;
  return transactionError("TXN_TOO_MANY_PREPARED", message, { count });
}

/**
 * How long a decision is remembered: longer than a coordinator is away that still asks, and than any
 * call to prepare is on its way.
 */
const KEPT_MS: number = 7 * 24 * 3600 * 1000;
/** Decisions from one look at old ones to the next. */
const DECISIONS_PER_LOOK = 64;
/** Rows of a look: more than have come since the last, so that old ones go faster than new ones come. */
const ROWS_PER_LOOK: number = 4 * DECISIONS_PER_LOOK;

/** What is written under an id, and since when. */
export interface PreparedEntry {
  readonly row: PreparedRow;
  readonly version: Timestamp;
}

/** The result of committing or rolling back a prepared transaction. */
export type PreparedOutcome =
  | { readonly outcome: "committed"; readonly version: Timestamp }
  | { readonly outcome: "rolled-back" }
  /** The id is unknown: it was never prepared, or was forgotten. It can no longer be prepared. */
  | { readonly outcome: "barred" };

/**
 * What became of the ids of prepared transactions. Each is remembered for a week. A later caller is told
 * that nothing is known, never that it was rolled back: it may have been committed.
 */
export class DecisionMemory {
  readonly #source: TransactionSource;
  readonly #tree: number;
  #sinceLook = 0;
  /** Where the next look begins: behind this id. */
  #lastSeen: Uint8Array | undefined;

  constructor(source: TransactionSource, tree: number) {
    this.#source = source;
    this.#tree = tree;
  }

  async find(globalId: string): Promise<PreparedEntry | undefined> {
    const found = await this.#source.read(encodeUtf8(globalId), { tree: this.#tree });
    return found && { row: decodePreparedRow(found.value), version: found.version };
  }

  /**
   * What was decided about an id.
   *
   * @throws {KvsError} `TXN_UNKNOWN_PREPARED`; `TXN_PREPARED_DECIDED` if it was the opposite.
   */
  async recall(globalId: string, wanted: "committed" | "rolled-back"): Promise<PreparedOutcome> {
    const found = await this.find(globalId);
    if (found === undefined) throw unknownError(globalId);
    const { row, version } = found;
    assert(row.state !== "prepared", "what is prepared is held");
    if (row.state === "barred") {
      if (wanted === "committed") throw unknownError(globalId);
      return { outcome: "barred" };
    }
    if (row.state !== wanted) throw decidedError(globalId, row.state);
    return wanted === "committed" ? { outcome: wanted, version } : { outcome: wanted };
  }

  /**
   * Notes a decision, and looks at some older ones from time to time.
   *
   * @returns Those that may be forgotten.
   */
  async noteDecision(): Promise<readonly { readonly globalId: string; version: Timestamp }[]> {
    if (++this.#sinceLook < DECISIONS_PER_LOOK) return [];
    this.#sinceLook = 0;
    const tree = this.#tree;
    const gt = this.#lastSeen;
    this.#lastSeen = undefined; // from the start, unless this look ends before the last id
    const nowMs = timestampToMs(this.#source.publishedTs); // which no leap of a clock carries away
    const outdated: { globalId: string; version: Timestamp }[] = [];
    let seen = 0;
    const range = { tree, limit: ROWS_PER_LOOK, ...(gt === undefined ? {} : { gt }) };
    for await (const batch of this.#source.scanBatches(range)) {
      seen += batch.count;
      for (let index = 0; index < batch.count; index++) {
        const version = batch.version(index);
        if (nowMs - timestampToMs(version) < KEPT_MS) continue;
        if (decodePreparedRow(batch.value(index)).state === "prepared") continue;
        outdated.push({ globalId: decodeUtf8(batch.key(index)), version });
      }
      if (seen >= ROWS_PER_LOOK) this.#lastSeen = batch.key(batch.count - 1).slice();
    }
    return outdated;
  }
}

function unknownError(globalId: string): KvsError {
  const message =
    `unknown prepared transaction ${JSON.stringify(globalId)}: it was never prepared, ` +
    "or it has ended and been forgotten; ask its coordinator for the outcome";
  return transactionError("TXN_UNKNOWN_PREPARED", message, { globalId });
}

function decidedError(globalId: string, state: "committed" | "rolled-back"): KvsError {
  const how = state === "committed" ? "committed" : "rolled back";
  const message = `the transaction ${JSON.stringify(globalId)} was already ${how}, which cannot be changed`;
  return transactionError("TXN_PREPARED_DECIDED", message, { globalId, state });
}

/** Has calls about the same id come one after the other, and those about different ids at once. */
export class IdTurns {
  readonly #turns = new Map<string, { readonly mutex: Mutex; calls: number }>();

  /** Ids that somebody is busy with. */
  get size(): number {
    return this.#turns.size;
  }

  /** Runs `body` while nobody else runs one for this id; passes on what it returns or throws. */
  async run<T>(id: string, body: () => Promise<T>): Promise<T> {
    const turn = this.#turns.get(id) ?? { mutex: new Mutex(), calls: 0 };
    this.#turns.set(id, turn);
    turn.calls++;
    try {
      return await turn.mutex.run(body);
    } finally {
      if (--turn.calls === 0) this.#turns.delete(id);
    }
  }
}

/** A batch with one mutation more. */
function copyBatch(writer: ByteWriter, batch: Uint8Array, { tree, key, value }: TreeRow): void {
  const reader = new BatchReader().reset(batch);
  writer.reset();
  writer.varint(reader.remaining + 1);
  writeMutation(writer, tree, key, value);
  writer.bytes(batch.subarray(reader.position));
}
