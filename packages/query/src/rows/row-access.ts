import {
  type CancelSignal,
  type Clock,
  type EngineTurns,
  type Random,
  type Shortcuts,
  type Span,
  type TimeZones,
  type ValueSource,
} from "@kvs/env";
import { type NumberedWrite, type RequestContext, type UuidSource } from "@kvs/protocol";
import {
  type DraftedWrite,
  type Entry,
  type EntryBatch,
  type Evaluator,
  type FilteredRead,
  type KeyInterval,
  type RowFilter,
  type RowTest,
  type ScanOptions,
  type ScanRange,
  type Store,
  type Timestamp,
  type TransactionScan,
  type VersionedValue,
  type CatalogDependency,
  type WriteCall,
  type Transaction,
} from "@kvs/txn";
import type { LeadTable } from "./lead-table.ts";
import { type SlowQueryTable } from "./slow-query-table.ts";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import type { Thresholds } from "./thresholds.ts";

/**
 * How keys and documents reach their rows: directly in the store, where each write commits by itself (`RowStore`), or within
 * a transaction (`TransactionRows`). A write is evaluated in the same way for both.
 */
export type RowAccess = StoreAccess | TransactionAccess;

/** What the store and a transaction both offer. */
interface CommonAccess {
  readonly clock: Clock;
  readonly random: Random;
  readonly timeZones?: TimeZones | undefined;
  readonly valueSource?: ValueSource | undefined;
  readonly uuids: UuidSource;
  /** What evaluation may take of one turn. */
  readonly budget: EngineTurns;
  readonly sortSpace: SortSpace;
  readonly slowQueries: SlowQueryTable | undefined;
  readonly shortcuts: Shortcuts;
  readonly thresholds: Thresholds;
  /** Whether new rows may have the lengths of their containers. */
  readonly mayRecordLengths: boolean;
  /** The newest timestamp that its reads see. */
  readonly publishedTs: Timestamp;
  /** The commit time in milliseconds since 1970, from which lengths of time are counted. See calendar.ts. */
  nowMs(): number;
  /** The time that is compared with users' dates, or stored as one. It can go back. */
  calendarMs(): number;
  /** The commit time minus the calendar. */
  leadMs(): number;
  /** Gives versions their dates. */
  readonly leads: LeadTable;
  /** The time of the moment that reads see, in milliseconds since 1970. What had expired by then is absent. */
  readMs(): number;
  /**
   * Reserves a place in the order of writes, for a write that does not know its rows yet.
   *
   * @param isOrdered As of `Transactions.beginCall`.
   * @returns The call to pass to `write`. Pass it to `end` too, however the write ends.
   */
  begin(isOrdered?: boolean): WriteCall;
  end(call: WriteCall): void;
  /**
   * The row under this key, at once if no page has to be loaded.
   *
   * @param test The writes of the row with which a serializable transaction then conflicts. Default: all.
   */
  read(
    row: Uint8Array,
    test?: RowTest,
  ): VersionedValue | undefined | Promise<VersionedValue | undefined>;
  /** The same, for `evaluate` of `write`: as the write before has left it. */
  readForWrite(row: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined>;
  /** As `Store.readAhead`. It is not a read of a transaction. */
  readAhead(upcoming: Iterable<Uint8Array>): void;
  /**
   * Evaluates one write and makes it take effect: by itself, or with its transaction.
   *
   * @param keys The rows it reads and writes. No other write touches them meanwhile.
   * @param evaluate Reads what it needs, and returns the mutations; none: nothing is written.
   * @param number The number that a client gave the write, by which a repetition is recognized.
   * @param call What `begin` returned; `UNORDERED`: nobody waits for this write but for its rows.
   * @param origin The request that it belongs to.
   * @returns The commit timestamp, 0 if it is still to come, `undefined` if there was nothing to write.
   */
  // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each write
  write(
    keys: readonly Uint8Array[],
    evaluate: Evaluator,
    number?: NumberedWrite,
    call?: WriteCall,
    origin?: WriteOrigin,
  ): Promise<Timestamp | undefined>;
  /**
   * Has all reads and writes of `body` take effect together or not at all: as a serializable transaction, or within the
   * caller's. It may be called more than once.
   *
   * @param scope `optimistic` is for a caller that may lock only what it commits.
   */
  atomically<T>(
    scope: WriteScope | "optimistic",
    context: RequestContext,
    body: (rows: RowAccess) => Promise<T>,
  ): Promise<T>;
  /** Walks over rows in order, as of one moment, some at a time. */
  walk(options: ScanOptions): AsyncGenerator<readonly Entry[], void, undefined>;
  /** The rows as they are now, for several reads and walks that must agree. */
  view(): RowView | Promise<RowView>;
}

/** The rows of the store itself. */
export interface StoreAccess extends CommonAccess {
  readonly type: "store";
  /** As `Transactions.withLockKeys`. */
  withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall>;
  /** As `Transactions.draft`. */
  draft(origin: WriteOrigin, body: (rows: RowAccess) => Promise<void>): DraftedWrite;
  /** As `Transactions.firstNewest`. */
  firstForWrite(range: KeyInterval): readonly Entry[] | undefined;
  /** As `Transactions.writeBlind`. */
  writeBlind(
    row: Uint8Array,
    batch: Uint8Array,
    number: NumberedWrite,
    span?: Span,
  ): Promise<Timestamp> | undefined;
  /** Waits until a commit after `seenTs` is published, the time is over, or the signal is set. */
  readonly untilCommit: (seenTs: Timestamp, waitMs: number, signal: CancelSignal) => Promise<void>;
}

/** The rows as one transaction sees and writes them. */
export interface TransactionAccess extends CommonAccess {
  readonly type: "transaction";
  readonly transactionId: string;
  /** The transaction's owner and state. It is the same object for all its requests. */
  readonly writer: Pick<Transaction, "shareOwner" | "isOpen" | "isDecided" | "putUnlocked">;
  /** Whether `atomically` has begun the transaction for one request. */
  readonly isImplicit: boolean;
  readonly isReadOnly: boolean;
  /** The collections that the transaction creates, if there are any. The layers above read them by `newCatalogsOf`. */
  readonly created: object | undefined;
  /** Whether the change log is on. */
  readonly isLogging: boolean;
  /** Whether the transaction has put or deleted this row. */
  hasWritten(row: Uint8Array): boolean;
  /** As `Transaction.ensure`. */
  ensureRow(row: Uint8Array, value: Uint8Array): Promise<void>;
  /** Lets the transaction commit only while this name keeps its space. @throws {KvsError} as `Transaction.dependOn`. */
  dependOnName(name: CatalogDependency): void;
  /**
   * Notes that the transaction reads a space that does not exist yet.
   *
   * @param row Any row that may be read.
   * @param make Makes the space.
   * @param find Looks for the space again.
   * @returns The space, if it exists afterwards.
   */
  noteAbsentSpace(
    row: Uint8Array,
    make: () => number | Promise<number>,
    find: () => number | undefined | Promise<number | undefined>,
  ): Promise<number | undefined>;
}

/** What a write takes of the context of its request. */
export type WriteOrigin = Pick<
  RequestContext,
  "write" | "kill" | "principal" | "span" | "witness" | "memoryQuota"
>;

/** What a request writes within `RowAccess.atomically`. */
export interface WriteScope {
  /** That of its collection. */
  readonly space: number;
  /** Those of further collections that it reads. */
  readonly sources?: readonly number[];
  /** Whether its caller can cut it into shorter parts. Only then does it fail for a conflict or a deadlock. */
  readonly isPart?: boolean;
}

/** Rows as of one moment, with the writes of the transaction that it belongs to. Close it. */
export interface RowView {
  readonly shortcuts: Shortcuts;
  readonly thresholds: Thresholds;
  read(
    row: Uint8Array,
    query?: FilteredRead | RowTest,
  ): VersionedValue | undefined | Promise<VersionedValue | undefined>;
  /** Returns a `read` with `ReadOptions.keepsValue`. Absent in a transaction. */
  readonly readTesting?: ((keeps: NonNullable<ScanRange["keeps"]>) => RowView["read"]) | undefined;
  /** As `RowAccess.readAhead`. */
  readAhead(upcoming: Iterable<Uint8Array>): void;
  /** As `RowAccess.walk`. */
  walk(range: ViewRange): AsyncGenerator<readonly Entry[], void, undefined>;
  /** As `Store.scanBatches`: the caller lets others have their turns. */
  scan(range: ViewRange): AsyncGenerator<EntryBatch, void, undefined>;
  /** As `Store.readFirst`. */
  readFirst(range: KeyInterval, limit: number, query?: FilteredRead): readonly Entry[] | undefined;
  /** As `Transaction.noteFilter`. Only a transaction whose reads are validated has it. */
  readonly noteFilter?: ((filter: RowFilter) => FilteredRead | undefined) | undefined;
  /** As `Transaction.readByPredicate`, until the view is closed. Only a transaction whose reads are validated has it. */
  readonly readByPredicate?:
    | ((predicate: RowFilter) => Pick<RowView, "read" | "scan" | "readFirst">)
    | undefined;
  /** As `Store.estimateRows`: of the newest rows, and no read of a transaction. */
  estimate(range: KeyInterval): number | Promise<number>;
  /** As `Store.rowCount`. Absent in a transaction and in the past, which have to scan. */
  readonly rowCount?: ((space: number) => ReturnType<Store["rowCount"]>) | undefined;
  /** As `TransactionAccess.created`. */
  readonly created?: object | undefined;
  /** Absent in a transaction, whose own writes are not in the store. */
  readonly drawKey?: Store["drawKey"] | undefined;
  /** Whether a transaction's own writes are among its rows. */
  readonly hasWrites: boolean;
  /** Views with the same timestamp have the same rows. Absent in a transaction, which has to note each read. */
  readonly timestamp?: Timestamp;
  /**
   * The same for a transaction that has read, whose own writes this names too. It is `undefined` after a rollback to a
   * savepoint: the view may then lose writes, and see a part of a later one.
   */
  readonly moment?: () => string | undefined;
  close(): void;
}

/** A view for several queries. Each may close it, and it stays open until the given one is closed. */
export function sharedView(view: RowView): RowView {
  // `readFirst` of a transaction would show what it writes later.
  const readFirst = view.timestamp === undefined ? () => undefined : view.readFirst.bind(view);
  return { ...view, readFirst, close: () => undefined };
}

/** The keys from index `from` on, for `readAhead`. It copies nothing, unlike `slice`. */
export function* keysFrom(keys: readonly Uint8Array[], from: number): Iterable<Uint8Array> {
  for (let at = from; at < keys.length; at++) yield keys[at]!;
}

type ViewRange = ScanRange & Pick<TransactionScan, "query">;

/** A write of more keys calls `withLockKeys` first: so many take about 8 ms to name and lock. */
export const KEYS_AT_ONCE_MAX = 4096;
