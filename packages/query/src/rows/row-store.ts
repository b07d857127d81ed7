import { BASELINE_FORMAT, ByteSlabs } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Clock,
  EngineTurns,
  IndexCaches,
  type LastId,
  ManyFields,
  type Random,
  type Shortcuts,
  type Span,
  type TimeZones,
  type Trace,
  TurnBudget,
  orCanceled,
  type ValueSource,
  noTrace,
} from "@kvs/env/internal";
import { type NumberedWrite, type RequestContext, UuidSource } from "@kvs/protocol/internal";
import {
  type ChangeStage,
  type CommitLog,
  type DraftedWrite,
  type Entry,
  type Evaluator,
  type EntryBatch,
  type KeyInterval,
  type ScanOptions,
  type Snapshot,
  type Store,
  type Timestamp,
  type Transactions,
  UNORDERED,
  type VersionedValue,
  type WriteCall,
} from "@kvs/txn/internal";
import type { Calendar } from "./calendar.ts";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import { inChunks } from "./in-chunks.ts";
import { ImplicitTransactions } from "./implicit-transactions.ts";
import type { LeadTable } from "./lead-table.ts";
import {
  type RowAccess,
  type RowView,
  type StoreAccess,
  type WriteOrigin,
  type WriteScope,
} from "./row-access.ts";
import { type SlowQueryTable } from "./slow-query-table.ts";
import { type Thresholds, thresholdsOf } from "./thresholds.ts";
import type { TokenSeals } from "./token-seals.ts";
import { TransactionRows } from "./transaction-rows.ts";

/** The keys that writes may evaluate in one turn beyond its budget: about 10 ms for short documents. */
const OVERDRAWN_KEYS_MAX = 128;

/** What is read: a store, or something that reads like one. */
export type RowSource = Pick<Store, "read" | "scan" | "scanBatches" | "snapshot" | "publishedTs"> &
  Partial<
    Pick<
      Store,
      | "readFirst"
      | "readAhead"
      | "estimateRows"
      | "rowCount"
      | "drawKey"
      | "onPublished"
      | "onBatch"
      | "isReadOnly"
      | "format"
      | "history"
      | "writtenBytes"
      | "snapshotAt"
    >
  >;

export interface RowStoreDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly timeZones?: TimeZones | undefined;
  readonly valueSource?: ValueSource | undefined;
  readonly lastId?: LastId | undefined;
  readonly rows: RowSource;
  readonly transactions: Transactions;
  readonly sortSpace: SortSpace;
  /** Default: caches of its own. */
  readonly indexCaches?: IndexCaches;
  readonly slowQueries?: SlowQueryTable | undefined;
  /** Without it, tokens of pages are not sealed. */
  readonly tokenSeals?: TokenSeals;
  readonly shortcuts: Shortcuts;
  /** Default: those of production. */
  readonly thresholds?: Thresholds;
  readonly trace?: Trace;
  readonly log: Pick<CommitLog, "nowMs" | "requireNew" | "admit" | "passOver">;
  readonly changes?: ChangeStage;
  /** Absent for a moment of the past, whose time stands still. */
  readonly calendar?: Calendar;
  /** The lead of a moment of the past. */
  readonly leadMs?: number;
  readonly leads: LeadTable;
  /** As `EngineDependencies.clockErrorMs`. */
  readonly clockErrorMs?: (() => number) | undefined;
}

/**
 * Rows, read from a store and written one evaluated write after the other: what databases and
 * collections are made of. Writes keep out of each other's way, and out of that of transactions.
 */
export class RowStore extends ManyFields implements StoreAccess {
  readonly type = "store";
  readonly clock: Clock;
  readonly random: Random;
  readonly timeZones: TimeZones | undefined;
  readonly valueSource: ValueSource | undefined;
  readonly calendar: Calendar | undefined;
  readonly leads: LeadTable;
  readonly clockErrorMs: (() => number) | undefined;
  readonly uuids: UuidSource;
  /** What evaluation may take of one turn. */
  readonly budget: EngineTurns;
  readonly sortSpace: SortSpace;
  readonly indexCaches: IndexCaches;
  readonly slowQueries: SlowQueryTable | undefined;
  readonly tokenSeals: TokenSeals | undefined;
  readonly shortcuts: Shortcuts;
  readonly thresholds: Thresholds;
  readonly trace: Trace;
  readonly transactions: Transactions;
  readonly #sharedBudget: TurnBudget;
  #overdrawnKeys = 0;
  readonly #rows: RowSource;
  readonly #own = new ImplicitTransactions(this);
  readonly #copies = new ByteSlabs();
  readonly #log: RowStoreDependencies["log"];
  readonly #changes: ChangeStage | undefined;
  readonly #pastLeadMs: number;
  #openWalks = 0;

  constructor(deps: RowStoreDependencies) {
    super();
    this.clock = deps.clock;
    this.random = deps.valueSource?.random ?? deps.random;
    this.valueSource = deps.valueSource;
    this.calendar = deps.calendar;
    this.#pastLeadMs = deps.leadMs ?? 0;
    this.leads = deps.leads;
    this.clockErrorMs = deps.clockErrorMs;
    this.timeZones = deps.timeZones;
    this.#sharedBudget = TurnBudget.of(deps.clock);
    this.budget = new EngineTurns(this.#sharedBudget, deps.shortcuts["short-document"]);
    this.sortSpace = deps.sortSpace;
    this.indexCaches = deps.indexCaches ?? new IndexCaches();
    this.slowQueries = deps.slowQueries;
    this.tokenSeals = deps.tokenSeals;
    this.shortcuts = deps.shortcuts;
    this.thresholds = deps.thresholds ?? thresholdsOf();
    this.trace = deps.trace ?? noTrace;
    this.uuids = new UuidSource(deps.clock, deps.random, deps.lastId);
    this.#rows = deps.rows;
    this.transactions = deps.transactions;
    this.#log = deps.log;
    this.#changes = deps.changes;
  }

  /** The newest timestamp that readers see. */
  get publishedTs(): Timestamp {
    return this.#rows.publishedTs;
  }

  /**
   * Whether the store has kept a format below the baseline, because its disk is full or its changes stay in memory.
   * Background work then stores no form of the baseline, so that a copy of the store suits the release that wrote it.
   */
  get hasOldFormat(): boolean {
    return (this.#rows.format ?? 0) < BASELINE_FORMAT;
  }

  get mayRecordLengths(): boolean {
    return this.shortcuts["row-lengths"].isOn;
  }

  /** Walks that have begun and not ended. */
  get openWalks(): number {
    return this.#openWalks;
  }

  get isLogging(): boolean {
    return this.#changes?.isOn === true;
  }

  nowMs(): number {
    return this.#log.nowMs();
  }

  calendarMs(): number {
    return this.calendar?.nowMs() ?? this.nowMs() - this.#pastLeadMs;
  }

  leadMs(): number {
    return this.calendar?.leadMs() ?? this.#pastLeadMs;
  }

  readMs(): number {
    return this.nowMs();
  }

  begin(isOrdered?: boolean): WriteCall {
    return this.transactions.beginCall(isOrdered);
  }

  withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    return this.transactions.withLockKeys(call, keys);
  }

  end(call: WriteCall): void {
    this.transactions.endCall(call);
  }

  /** The row under this key, at once if no page has to be loaded. */
  read(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.#rows.read(row);
  }

  readForWrite(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    return this.transactions.readNewest(row);
  }

  readAhead(upcoming: Iterable<Uint8Array>): void {
    this.#rows.readAhead?.(upcoming);
  }

  firstForWrite(range: KeyInterval): readonly Entry[] | undefined {
    return this.transactions.firstNewest(range);
  }

  readonly untilCommit = async (
    seenTs: Timestamp,
    waitMs: number,
    signal: CancelSignal,
  ): Promise<void> => {
    if (this.publishedTs > seenTs || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = (): void => resolve();
    const timer = this.clock.schedule(waitMs, wake);
    const ignore = this.#rows.onPublished?.(wake);
    signal.addEventListener("abort", wake);
    await promise;
    timer.cancel();
    ignore?.();
    signal.removeEventListener("abort", wake);
  };

  /** A view of the rows as they are now; close it. */
  snapshot(): Snapshot {
    return this.#rows.snapshot();
  }

  view(): RowView {
    const snapshot = this.snapshot();
    const options = { snapshot };
    return {
      shortcuts: this.shortcuts,
      thresholds: this.thresholds,
      read: (row) => this.#rows.read(row, options),
      readTesting: (keepsValue) => {
        const testing = { snapshot, keepsValue };
        return (row) => this.#rows.read(row, testing);
      },
      readAhead: (upcoming) => this.readAhead(upcoming),
      walk: (range) => this.walk({ ...range, snapshot }),
      scan: (range) => this.scan({ ...range, snapshot }),
      readFirst: (range, limit) => this.#rows.readFirst?.(range, limit, options),
      estimate: (range) => this.estimate(range),
      rowCount: this.#rows.rowCount && ((space) => this.#rows.rowCount!(space, snapshot)),
      drawKey: this.#rows.drawKey && ((range, random) => this.#rows.drawKey!(range, random)),
      hasWrites: false,
      timestamp: snapshot.timestamp,
      close: () => snapshot.close(),
    };
  }

  /** As `RowView.estimate`. Where the source cannot tell, all ranges look alike. */
  estimate(range: KeyInterval): number | Promise<number> {
    return this.#rows.estimateRows?.(range) ?? 0;
  }

  /** As `Store.scanBatches`: the caller lets others have their turns. */
  async *scan(options: ScanOptions): AsyncGenerator<EntryBatch, void, undefined> {
    this.#openWalks++;
    try {
      yield* this.#rows.scanBatches(options);
    } finally {
      this.#openWalks--;
    }
  }

  /** For numbered writes that keep their order by other means than locks. */
  get order(): Pick<CommitLog, "admit" | "passOver"> {
    return this.#log;
  }

  /** For a commit that a write makes before the one that has its number. See `CommitLog.requireNew`. */
  requireNew(number: NumberedWrite | undefined): void {
    if (number !== undefined) this.#log.requireNew(number);
  }

  // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each write
  write(
    keys: readonly Uint8Array[],
    evaluate: Evaluator,
    number?: NumberedWrite,
    call?: WriteCall,
    origin?: WriteOrigin,
  ): Promise<Timestamp | undefined> {
    const { owner } = this.#sharedBudget;
    const written = this.transactions.write(
      keys.map((key) => ({ key })),
      () => {
        if (this.#tryOverdraw(keys.length)) return evaluate();
        const hasTime = this.budget.begin(owner);
        return hasTime === undefined
          ? evaluate()
          : orCanceled(hasTime, origin?.kill).then(evaluate);
      },
      number,
      call,
      origin,
    );
    const witness = origin?.witness;
    if (witness === undefined) return written;
    return written.then((version) => {
      if (version !== undefined) witness.committed(version);
      return version;
    });
  }

  /**
   * Lets a small write that holds its locks run in a turn that is spent. On a busy node, new requests would otherwise
   * use up every turn just to join the queue of a hot key, while the holder of its lock never ran.
   * Tenants get no extra time, because other tenants would wait for it.
   */
  #tryOverdraw(keyCount: number): boolean {
    const budget = this.#sharedBudget;
    if (this.#overdrawnKeys + keyCount > OVERDRAWN_KEYS_MAX) return false;
    if (budget.isShared || !budget.isSpent()) return false;
    if (this.#overdrawnKeys === 0) this.clock.defer(() => (this.#overdrawnKeys = 0));
    this.#overdrawnKeys += keyCount;
    return true;
  }

  /**
   * Deletes notes about other rows that a sweep has found needless. Such a row may have been written since, so `findNeedless`
   * decides again while the rows are locked.
   */
  async deleteNotes(
    notes: readonly Uint8Array[],
    rowOf: (note: Uint8Array) => Uint8Array,
    findNeedless: (notes: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>,
  ): Promise<void> {
    if (notes.length === 0) return;
    const removals: Evaluator = async () =>
      (await findNeedless(notes)).map((key) => ({ type: "delete", key }));
    await this.write(notes.map(rowOf), removals, undefined, UNORDERED);
  }

  writeBlind(
    row: Uint8Array,
    batch: Uint8Array,
    number: NumberedWrite,
    span?: Span,
  ): Promise<Timestamp> | undefined {
    return this.transactions.writeBlind(row, batch, number, span);
  }

  draft({ memoryQuota }: WriteOrigin, body: (rows: RowAccess) => Promise<void>): DraftedWrite {
    return this.transactions.draft(
      (draft) => body(new TransactionRows(this, draft)),
      memoryQuota?.shareOwner,
    );
  }

  atomically<T>(
    scope: WriteScope | "optimistic",
    context: RequestContext,
    body: (rows: RowAccess) => Promise<T>,
  ): Promise<T> {
    return scope === "optimistic"
      ? this.#own.runOptimistic(context, body)
      : this.#own.run(scope, context, body);
  }

  /**
   * Walks over rows in order, as of one moment, some at a time: few at first, so that who looks for
   * one row gets it soon, then more, so that a long walk has few waits. Lets the event loop run in
   * between.
   */
  async *walk(options: ScanOptions): AsyncGenerator<readonly Entry[], void, undefined> {
    this.#openWalks++;
    try {
      yield* inChunks(this.budget, this.#rows.scanBatches(options), (batch) => this.#rowsOf(batch));
    } finally {
      this.#openWalks--;
    }
  }

  /** Copies: a view that the caller keeps would keep all of the batch. */
  *#rowsOf(batch: EntryBatch): Iterable<Entry> {
    for (let at = 0; at < batch.count; at++) {
      const found = batch.value(at);
      const value = this.#copies.copy(found, 0, found.length);
      yield { key: batch.key(at).slice(), value, version: batch.version(at) };
    }
  }
}
