import { type Clock, type EngineTurns, ManyFields, type Random, type TimeZones } from "@kvs/env";
import { type RequestContext, type UuidSource } from "@kvs/protocol";
import {
  type DependentWrite,
  type Entry,
  type Evaluator,
  MAIN_TREE,
  type Mutation,
  type PredicateReader,
  type RowFilter,
  type RowTest,
  type ScanOptions,
  type Timestamp,
  type Transaction,
  type VersionedValue,
  type CatalogDependency,
  type WriteCall,
} from "@kvs/txn";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import { inChunks } from "./in-chunks.ts";
import { type RowAccess, type RowView, type TransactionAccess } from "./row-access.ts";
import type { RowStore } from "./row-store.ts";

/** Keys, and bytes of values, that a write deals with between two looks at the clock. */
const SLICE_KEYS = 512;
const SLICE_BYTES: number = 256 << 10;

/** Rows as a transaction sees and writes them. */
export class TransactionRows extends ManyFields implements TransactionAccess {
  readonly type = "transaction";
  readonly clock: Clock;
  readonly random: Random;
  readonly timeZones: TimeZones | undefined;
  readonly valueSource: RowAccess["valueSource"];
  readonly uuids: UuidSource;
  readonly budget: EngineTurns;
  readonly sortSpace: SortSpace;
  readonly slowQueries: RowAccess["slowQueries"];
  readonly shortcuts: RowAccess["shortcuts"];
  readonly thresholds: RowAccess["thresholds"];
  created: TransactionAccess["created"] = undefined;
  readonly #rows: RowStore;
  readonly #transaction: Transaction;
  /** Whether a write may rely on what it read without locking it first: commit checks that. */
  readonly #isChecked: boolean;
  /** Whether all reads are of one moment. */
  readonly #isOfOneMoment: boolean;
  #readMs: number | undefined;
  #writeCount = 0;

  constructor(rows: RowStore, transaction: Transaction) {
    super();
    this.#rows = rows;
    this.clock = rows.clock;
    this.random = rows.random;
    this.timeZones = rows.timeZones;
    this.valueSource = rows.valueSource;
    this.uuids = rows.uuids;
    this.budget = rows.budget;
    this.sortSpace = rows.sortSpace;
    this.slowQueries = rows.slowQueries;
    this.shortcuts = rows.shortcuts;
    this.thresholds = rows.thresholds;
    this.#transaction = transaction;
    const { isolation, mode } = transaction.options;
    this.#isChecked = mode === "optimistic" && isolation === "serializable";
    this.#isOfOneMoment = isolation !== "read-committed";
  }

  get writer(): TransactionAccess["writer"] {
    return this.#transaction;
  }

  get transactionId(): string {
    return this.#transaction.id;
  }

  get publishedTs(): Timestamp {
    return this.#transaction.readTimestamp ?? this.#rows.publishedTs;
  }

  /** Calls of `write` that have taken effect. One that only locks is not counted: its request may go on. */
  get writeCount(): number {
    return this.#writeCount;
  }

  nowMs(): number {
    return this.#rows.nowMs();
  }

  calendarMs(): number {
    return this.#rows.calendarMs();
  }

  leadMs(): number {
    return this.#rows.leadMs();
  }

  get leads(): RowAccess["leads"] {
    return this.#rows.leads;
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

  read(
    row: Uint8Array,
    test?: RowTest,
  ): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    this.#readMs ??= this.#rows.nowMs(); // the first read fixes the moment, whatever it finds
    return this.#transaction.read(row, MAIN_TREE, undefined, undefined, test);
  }

  readForWrite(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.read(row);
  }

  readAhead(upcoming: Iterable<Uint8Array>): void {
    this.#rows.readAhead(upcoming);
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

  get isImplicit(): boolean {
    return this.#transaction.isAutocommit;
  }

  get isReadOnly(): boolean {
    return this.#transaction.options.readOnly;
  }

  dependOnName(name: CatalogDependency): void {
    this.#transaction.dependOn(name);
  }

  /** As `read`, and locks the row. */
  readForUpdate(row: Uint8Array): Promise<VersionedValue | undefined> {
    return this.#transaction.getForUpdate(row);
  }

  /** A long write takes several turns. The caller keeps other calls of the transaction waiting meanwhile. */
  async write(keys: readonly Uint8Array[], evaluate: Evaluator): Promise<Timestamp | undefined> {
    const transaction = this.#transaction;
    const locking = this.#lockAll(keys, 0);
    if (locking !== undefined) await locking;
    const evaluating = evaluate();
    const evaluated = evaluating instanceof Promise ? await evaluating : evaluating;
    const completing = "catalog" in evaluated ? this.#complete(evaluated) : evaluated;
    const mutations = completing instanceof Promise ? await completing : completing;
    if (mutations.length > 1) return this.#writeAll(mutations);
    const only = mutations[0];
    if (only === undefined) return undefined;
    const writing = transaction.write(only.key, valueOf(only), only.tree);
    if (writing !== undefined) await writing;
    this.#annotate(only);
    return this.#noteWrite();
  }

  get mayRecordLengths(): boolean {
    return this.#rows.mayRecordLengths;
  }

  get isLogging(): boolean {
    return this.#rows.isLogging;
  }

  hasWritten(row: Uint8Array): boolean {
    return this.#transaction.hasWritten(row);
  }

  ensureRow(row: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#transaction.ensure(row, value);
  }

  /** @returns The version of what a transaction has written, until it commits. */
  #noteWrite(): Timestamp {
    this.#writeCount++;
    return 0;
  }

  /** Locks the keys from this place on. `undefined` if they are locked now, or need no lock. */
  #lockAll(keys: readonly Uint8Array[], from: number): Promise<void> | undefined {
    if (this.#isChecked) return undefined;
    // Before its first read, a transaction can still wait for the lock and then see the newest value.
    const { options, readTimestamp } = this.#transaction;
    if (options.locksOnlyChanges && readTimestamp !== undefined) return undefined;
    for (let at = from; at < keys.length; at++) {
      const isPause = (at + 1) % SLICE_KEYS === 0;
      const waiting =
        this.#transaction.lock(keys[at]!) ?? (isPause ? this.budget.wait() : undefined);
      if (waiting !== undefined) return this.#lockRest(keys, at + 1, waiting);
    }
    return undefined;
  }

  async #lockRest(
    keys: readonly Uint8Array[],
    from: number,
    waiting: Promise<void>,
  ): Promise<void> {
    await waiting;
    return this.#lockAll(keys, from);
  }

  #complete({
    catalog,
    mutations,
    secondary,
  }: DependentWrite): readonly Mutation[] | Promise<readonly Mutation[]> {
    this.#transaction.dependOn(catalog);
    if (secondary === undefined) return mutations;
    return Promise.resolve(this.#lockAll(secondary.keys, 0)).then(async () =>
      mutations.concat(await secondary.mutations()),
    );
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
        this.#annotate(mutation);
      }
    } catch (error) {
      if (transaction.isOpen) transaction.rollbackTo(before);
      throw error;
    }
    return this.#noteWrite();
  }

  #annotate(written: Mutation): void {
    if (written.type === "put" && written.note !== undefined)
      this.#transaction.annotate(written.key, written.note);
  }

  async atomically<T>(
    _scope: unknown,
    _context: RequestContext,
    body: (rows: RowAccess) => Promise<T>,
  ): Promise<T> {
    const transaction = this.#transaction;
    const before = transaction.savepoint();
    try {
      return await body(this);
    } catch (error) {
      if (transaction.isOpen) transaction.rollbackTo(before);
      throw error;
    }
  }

  /** The same rows, for a call that must not read or write before it is `admitted`. */
  after(admitted: Promise<void>): TransactionAccess {
    const { clock, random, uuids, budget, sortSpace, publishedTs } = this;
    return {
      type: "transaction",
      writer: this.writer,
      clock,
      random,
      timeZones: this.timeZones,
      valueSource: this.valueSource,
      uuids,
      budget,
      sortSpace,
      slowQueries: this.slowQueries,
      shortcuts: this.shortcuts,
      thresholds: this.thresholds,
      transactionId: this.transactionId,
      publishedTs,
      nowMs: () => this.nowMs(),
      calendarMs: () => this.calendarMs(),
      leadMs: () => this.leadMs(),
      leads: this.leads,
      readMs: () => this.readMs(),
      begin: () => this.begin(),
      end: (call) => this.end(call),
      read: (row, test) => admitted.then(() => this.read(row, test)),
      readAhead: (upcoming) => this.readAhead(upcoming),
      readForWrite: (row) => this.read(row),
      write: (keys, evaluate) => admitted.then(() => this.write(keys, evaluate)),
      walk: (options) => this.#walkAfter(admitted, options),
      atomically: (...given) => admitted.then(() => this.atomically(...given)),
      view: () => admitted.then(() => this.view()),
      isImplicit: this.isImplicit,
      isReadOnly: this.isReadOnly,
      created: this.created,
      isLogging: this.isLogging,
      mayRecordLengths: this.mayRecordLengths,
      hasWritten: (row) => this.hasWritten(row),
      ensureRow: (row, value) => this.ensureRow(row, value),
      // A conflict ends the transaction, which the call learns at its first read or write.
      dependOnName: (name) =>
        void admitted.then(() => this.dependOnName(name)).catch(() => undefined),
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
    // Row by row: all of a batch would count as read, and conflict with writes that the caller never saw.
    return inChunks(this.budget, this.#transaction.scan(options), (row) => [row]);
  }

  view(): RowView {
    this.#transaction.checkCatalog(); // its own writes have the rows of the indexes that they knew
    const snapshot = this.#isOfOneMoment ? undefined : this.#rows.snapshot();
    // Otherwise a cursor would find a document again that its reader has moved to a later part of an index.
    const { mark } = this.#transaction.savepoint();
    const { rollbackCount } = this.#transaction;
    const moment = snapshot === undefined ? { mark } : { mark, snapshot };
    const { isolation, readOnly } = this.#transaction.options;
    const isValidated = isolation === "serializable" && !readOnly;
    let readers: PredicateReader[] | undefined;
    const readByPredicate = (predicate: RowFilter): PredicateReader => {
      (readers ??= []).push(this.#transaction.readByPredicate(predicate, mark));
      return readers.at(-1)!;
    };
    return {
      read: (row, query) => this.#transaction.read(row, MAIN_TREE, snapshot, mark, query),
      readAhead: (upcoming) => this.readAhead(upcoming),
      walk: (range) => this.walk({ ...range, ...moment }),
      scan: (range) => this.#transaction.scanBatches({ ...range, ...moment }),
      shortcuts: this.shortcuts,
      thresholds: this.thresholds,
      readFirst: (range, limit, query) =>
        this.#transaction.readFirst(range, limit, snapshot, query),
      noteFilter: isValidated ? (filter) => this.#transaction.noteFilter(filter) : undefined,
      readByPredicate: isValidated ? readByPredicate : undefined,
      estimate: (range) => this.#rows.estimate(range),
      hasWrites: mark > 0,
      moment: () => {
        if (this.#transaction.rollbackCount !== rollbackCount) return undefined;
        const { id, readTimestamp = snapshot?.timestamp } = this.#transaction;
        return `${id} ${readTimestamp} ${rollbackCount} ${mark}`;
      },
      created: this.created,
      close: () => {
        snapshot?.close();
        if (readers !== undefined) for (const reader of readers) reader.close();
      },
    };
  }
}

function valueOf(mutation: Mutation): Uint8Array | undefined {
  return mutation.type === "put" ? mutation.value : undefined;
}
