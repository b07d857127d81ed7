import { type Clock, type TurnBudget } from "@kvs/env";
import { type UuidSource } from "@kvs/protocol";
import {
  type Entry,
  type Mutation,
  type ScanOptions,
  type Timestamp,
  type Transaction,
  type VersionedValue,
  type WriteCall,
} from "@kvs/txn";
import { type SortSpace } from "../sort/external-sorter.ts";
import { inChunks } from "./in-chunks.ts";
import { type RowAccess } from "./row-access.ts";

/** Keys, and bytes of values, that a write deals with between two looks at the clock. */
const SLICE_KEYS = 512;
const SLICE_BYTES: number = 256 << 10;

/** Rows as a transaction sees and writes them. */
export class TransactionRows implements RowAccess {
  readonly clock: Clock;
  readonly uuids: UuidSource;
  readonly budget: TurnBudget;
  readonly sortSpace: SortSpace;
  readonly #rows: RowAccess;
  readonly #transaction: Transaction;
  /** Whether a write may rely on what it read without locking it first: commit checks that. */
  readonly #isChecked: boolean;
  /** Whether all reads are of one moment. */
  readonly #isOfOneMoment: boolean;
  #readMs: number | undefined;
  #writeCount = 0;

  constructor(rows: RowAccess, transaction: Transaction) {
    this.#rows = rows;
    this.clock = rows.clock;
    this.uuids = rows.uuids;
    this.budget = rows.budget;
    this.sortSpace = rows.sortSpace;
    this.#transaction = transaction;
    const { isolation, mode } = transaction.options;
    this.#isChecked = mode === "optimistic" && isolation === "serializable";
    this.#isOfOneMoment = isolation !== "read-committed";
  }

  get publishedTs(): Timestamp {
    return this.#transaction.readTimestamp ?? this.#rows.publishedTs;
  }

  /** Calls of `write` that have taken effect. */
  get writeCount(): number {
    return this.#writeCount;
  }

  nowMs(): number {
    return this.#rows.nowMs();
  }

  readMs(): number {
    return this.#isOfOneMoment ? (this.#readMs ??= this.#rows.nowMs()) : this.#rows.nowMs();
  }

  begin(): WriteCall {
    return this.#rows.begin(false); // what counts is when it is committed
  }

  end(call: WriteCall): void {
    this.#rows.end(call);
  }

  read(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    this.#readMs ??= this.#rows.nowMs(); // the first read fixes the moment, whatever it finds
    return this.#transaction.read(row);
  }

  readForWrite(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.read(row);
  }

  /**
   * Absent is what it read, too: one that may write makes the space, so that its reads are noted in
   * it; one that only reads fixes the moment that it sees.
   */
  async noteAbsentSpace(
    row: Uint8Array,
    make: () => number | Promise<number>,
  ): Promise<number | undefined> {
    const { isolation, readOnly } = this.#transaction.options;
    if (isolation === "read-committed") return undefined;
    if (!readOnly) return make();
    await this.#transaction.getEntry(row);
    return undefined;
  }

  /** As `read`, and locks the row. */
  readForUpdate(row: Uint8Array): Promise<VersionedValue | undefined> {
    return this.#transaction.getForUpdate(row);
  }

  /** A long write takes several turns. The caller keeps other calls of the transaction waiting meanwhile. */
  async write(
    keys: readonly Uint8Array[],
    evaluate: () => readonly Mutation[] | Promise<readonly Mutation[]>,
  ): Promise<Timestamp | undefined> {
    const transaction = this.#transaction;
    if (!this.#isChecked) {
      let count = 0;
      for (const key of keys) {
        if (++count % SLICE_KEYS === 0) await this.budget.wait();
        const waiting = transaction.lock(key);
        if (waiting !== undefined) await waiting;
      }
    }
    const evaluated = evaluate();
    const mutations = evaluated instanceof Promise ? await evaluated : evaluated;
    if (mutations.length > 1) return this.#writeAll(mutations);
    const only = mutations[0];
    const writing = only && transaction.write(only.key, valueOf(only), only.tree);
    if (writing !== undefined) await writing;
    this.#writeCount++;
    return only === undefined ? undefined : 0;
  }

  /** All of them, or none: a transaction that refuses one for its size stays open. */
  async #writeAll(mutations: readonly Mutation[]): Promise<Timestamp> {
    const transaction = this.#transaction;
    const before = transaction.savepoint();
    try {
      let count = 0;
      let bytes = 0;
      for (const mutation of mutations) {
        if (++count % SLICE_KEYS === 0 || bytes > SLICE_BYTES) {
          bytes = 0;
          await this.budget.wait();
        }
        const value = valueOf(mutation);
        bytes += value?.length ?? 0;
        const waiting = transaction.write(mutation.key, value, mutation.tree);
        if (waiting !== undefined) await waiting;
      }
    } catch (error) {
      if (transaction.isOpen) transaction.rollbackTo(before);
      throw error;
    }
    this.#writeCount++;
    return 0;
  }

  /** The same rows, for a call that must not read or write before it is `admitted`. */
  after(admitted: Promise<void>): RowAccess {
    const { clock, uuids, budget, sortSpace, publishedTs } = this;
    return {
      clock,
      uuids,
      budget,
      sortSpace,
      publishedTs,
      nowMs: () => this.nowMs(),
      readMs: () => this.readMs(),
      begin: () => this.begin(),
      end: (call) => this.end(call),
      read: (row) => admitted.then(() => this.read(row)),
      readForWrite: (row) => this.read(row),
      write: (keys, evaluate) => admitted.then(() => this.write(keys, evaluate)),
      walk: (options) => this.#walkAfter(admitted, options),
      noteAbsentSpace: async (row, make, find) => {
        await admitted; // an earlier call may have made it by then
        return (await find()) ?? this.noteAbsentSpace(row, make);
      },
    };
  }

  async *#walkAfter(admitted: Promise<void>, options: ScanOptions): ReturnType<RowAccess["walk"]> {
    await admitted;
    yield* this.walk(options);
  }

  walk(options: ScanOptions): AsyncGenerator<readonly Entry[], void, undefined> {
    const { snapshot: _snapshot, ...range } = options;
    // Row by row: all of a batch would count as read, and conflict with writes that the caller never saw.
    return inChunks(this.budget, this.#transaction.scan(range), (row) => [row]);
  }
}

function valueOf(mutation: Mutation): Uint8Array | undefined {
  return mutation.type === "put" ? mutation.value : undefined;
}
