import type { DocumentObject } from "@kvs/codec";
import type { KvsError } from "@kvs/env";
import type { RequestScope } from "../executors/request-scope.ts";
import type { Collection } from "./collections/collection.ts";
import type { Database } from "./database.ts";
import type { TransactionFigures, HistoryStatus } from "../data/database-stats.ts";
import type { Freshness, NumberedWrite } from "../data/numbered-write.ts";
import type { Transaction } from "./transactions/transaction.ts";
import type { Isolation, TransactionOptions } from "../data/transaction-options.ts";
import type { RawEntry, RawRange, RawScanEntry } from "../data/encoded.ts";

/**
 * A database as a server hosts it: the interface for users, and the same reads and writes of keys on
 * bytes, so that a value goes from the wire to the disk and back without being decoded.
 *
 * 1. Keys are what `encodeKey` makes, and values what `encodeDocument` makes: the server checks both
 *    before a write. Keys of reads are any bytes of 1 to `KEY_MAX_BYTES`; no such key: absent.
 * 2. Bytes given to a call may be views of a larger frame. They stay unchanged until the promise of
 *    the call settles; copy what has to live longer.
 * 3. A write is durable once its promise fulfils. Every failure is a `KvsError` with an accurate outcome, or a bug.
 * 4. A write started earlier in the same turn, or in an earlier one, takes effect before a later one.
 */
export interface HostedDatabase extends Database, RawAccess {
  /** Present if the database is replicated. */
  readonly replica?: HostedReplica;
  begin(options?: Isolation | TransactionOptions): Promise<HostedTransaction>;
}

/** The additional methods of a replicated database. */
export interface HostedReplica {
  /** The version of the newest data that reads see on this node. */
  readonly version: number;
  /**
   * Begins a session of numbered writes, which lives for as long as it is used.
   *
   * @param owner As `NumberedWrite.owner`.
   * @param isOfRuledJwt All such sessions count as those of one owner when there are too many.
   * @throws {KvsError} as a write.
   */
  openSession(owner?: number, isOfRuledJwt?: boolean): Promise<number>;
  /**
   * The outcome of a write. A write that has not been executed by now never will be.
   *
   * @returns The version of what it wrote, 0 if it had no effect.
   * @throws {KvsError} `SESSION_EXPIRED` (outcome unknown); as a write.
   */
  outcomeOf(write: NumberedWrite): Promise<number>;
  /** The same database, whose reads may be stale. */
  relaxed(freshness: Freshness): RawReads;
}

/** A transaction as a server hosts it. By rule 3 its writes take effect when it is committed. */
export interface HostedTransaction extends Transaction, RawAccess {
  /** Whether it was neither committed nor rolled back, by its caller or for a reason of its own. */
  readonly isOpen: boolean;
  /** Whether others wait for its locks. Absent if unknown. */
  readonly isAwaited?: boolean;
  /** As `getRaw`, and no other transaction writes the key before the transaction ends. */
  getForUpdateRaw(key: Uint8Array): Promise<RawEntry | undefined>;
  /** @param write Its number, if it may be retried. */
  commit(write?: NumberedWrite): Promise<{ readonly version: number }>;
}

/**
 * Keys and values as bytes, and documents: of a database, or within a transaction. A replicated database executes a
 * numbered write once, however often it is retried. Other databases ignore the numbers.
 */
export interface RawAccess {
  /**
   * As `collection`, of plain objects.
   *
   * @param write The number of the one write that is made through it, if it has any.
   * @throws {KvsError} `QUERY_BAD_NAME`.
   */
  documents(collection: string, write?: NumberedWrite): Collection<DocumentObject>;
  /**
   * The value under a key. Answers at once if no page has to be read: then the bytes are a view that
   * is valid until the database is used again. The bytes of a promised entry are the caller's.
   */
  getRaw(key: Uint8Array): RawEntry | undefined | Promise<RawEntry | undefined>;
  /** @returns The version. @throws {KvsError} `VERSION_MISMATCH`. */
  putRaw(key: Uint8Array, value: Uint8Array, options: RawPutOptions): Promise<number>;
  /** @returns Whether it was there. @throws {KvsError} `VERSION_MISMATCH`. */
  deleteRaw(key: Uint8Array, options: RawCondition): Promise<boolean>;
  /** All or nothing; of several on one key the last one counts. @returns The version. */
  batchRaw(operations: readonly RawOperation[], write?: NumberedWrite): Promise<number>;
  /**
   * As `insertMany` of the collection with this name, for many documents, encoded: they are decoded
   * and evaluated over several turns.
   *
   * @param ordered Called at most once: writes that start after it take effect after this one, by
   *   rule 4; before that they may overtake it.
   * @throws {KvsError} as `insertMany`; `CODEC_…` for an invalid document.
   */
  insertRaw(
    collection: string,
    documents: readonly Uint8Array[],
    ordered: () => void,
    write?: NumberedWrite,
  ): Promise<string[]>;
  /** Walks over keys as of the moment of the first step. */
  scanRaw(range: RawRange): RawCursor;
}

/** The methods that reads use. */
export type RawReads = Pick<RawAccess, "documents" | "getRaw" | "scanRaw">;

export interface RawCondition {
  /** Only if the key has this version; 0: only if it is absent; `undefined`: in any case. */
  readonly ifVersion: number | undefined;
  readonly write?: NumberedWrite | undefined;
}

export interface RawPutOptions extends RawCondition {
  /** Milliseconds until the value expires, 1 to `TTL_MS_MAX`; `undefined`: never. */
  readonly ttlMs: number | undefined;
}

export type RawOperation =
  | {
      readonly type: "put";
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly ttlMs: number | undefined;
    }
  | { readonly type: "delete"; readonly key: Uint8Array };

/** A cursor that returns entries in bounded batches. */
export interface RawCursor {
  /**
   * The next entries: at most `entriesMax`, and none after the one whose bytes reach `bytesMax`.
   * Not called again before the promise settled, nor after `isEnd` or an error.
   */
  next(entriesMax: number, bytesMax: number): Promise<RawBatch>;
  /** Releases the cursor's resources. Called once, at any time, even during a step. */
  close(): void;
}

export interface RawBatch {
  readonly entries: readonly RawScanEntry[];
  /** Whether there are no more. */
  readonly isEnd: boolean;
}

/** Where a server gets its databases from. */
export interface DatabaseProvider {
  /**
   * Opens the database of this name, which may be new: then its first write makes it. The server
   * opens a name once, shares the database among its connections, and closes it.
   *
   * @throws {KvsError} with outcome `none`; the client that asked gets it.
   */
  open(name: string): Promise<HostedDatabase>;
  /** Statistics of the transactions of all its databases, if available. */
  transactionFigures?(): TransactionFigures;
  /** The documents that its search and vector indexes have yet to pack. Only a node that writes counts them. */
  pendingDocuments?(): number;
  /** How far the newest commit's time is ahead of the system clock; 0 if that is at most a few seconds. */
  clockLeadMs?(): number;
  /** How far the system clock is ahead of the other members' clocks; 0 if they agree within a few seconds. */
  clockErrorMs?(): number;
  /** Statistics of the live queries of all its databases, if available. */
  liveFigures?(): LiveFigures;
  /** The waits for locks in all its databases. Without it, the list of operations shows none. */
  lockWaits?(): readonly HostedLockWait[];
  /** Without it, the times of a gateway are those of the wall clock. */
  readonly replica?: LocalReplica | undefined;
}

/** A wait for a lock. Each side is a transaction with its id, or a write with the context of its request. */
export interface HostedLockWait {
  readonly waiter: HostedLockParty;
  readonly holder: HostedLockParty;
  /** When it began, on the monotonic clock. */
  readonly sinceMs: number;
  describeKey(): string;
  /** Fails the wait with this error, unless it is over. */
  end(error: KvsError): void;
}

interface HostedLockParty {
  readonly id: string;
  readonly requester?: Pick<RequestScope, "kill" | "principal" | "deadlineMs"> | undefined;
}

/** A node's copy of all databases, as far as a gateway may know it without any right. */
export interface LocalReplica {
  /** Of the newest commit that reads see here. */
  readonly version: number;
  /** The last time of the wall clock at which it is known to have had all acknowledged writes. */
  readonly currentAtMs: number;
  /** Absent if history is off. */
  readonly history?: HistoryStatus | undefined;
  /** From this time on a query is slow. Absent if none is. */
  readonly slowQueryMs?: number | undefined;
  /**
   * Waits until it has all writes that were acknowledged before the call. Absent: it always has.
   *
   * @throws {KvsError} `NOT_LEADER`, `OVERLOADED`, `SHUTTING_DOWN`.
   */
  confirm?(): Promise<void>;
  /** Whether the collection is known to exist, without a read. */
  knowsCollection(database: string, collection: string): boolean;
  /**
   * On the leader, has the change log on for a while, if its mode is `auto`: a reader may come.
   *
   * @throws {KvsError} `NOT_LEADER`; errors of the disk.
   */
  expectWatch(): Promise<void>;
  /** On the leader, counts as a reader of the change log, and turns it on. @throws {KvsError} as `expectWatch`; `CHANGES_OFF`. */
  noteWatch(): Promise<void>;
}

/** Statistics of the live queries on one node. */
export interface LiveFigures {
  /** Distinct queries. Readers of equal ones share them. */
  readonly queries: number;
  /** Polls that wait for a difference. */
  readonly waitingReaders: number;
  readonly memoryBytes: number;
  /** Runs of queries after their first, since the node began to lead or to follow. */
  readonly reruns: number;
}
