import type { ByteSlabs, ByteWriter } from "@kvs/codec";
import type { KvsError, TurnBudget } from "@kvs/env";
import type { CommitPipeline } from "../commit/commit-pipeline.ts";
import type { Snapshot } from "../snapshots.ts";
import type { Store } from "../store.ts";
import type { Timestamp } from "../timestamp.ts";
import type { ConflictWindow, FoundConflict } from "./conflict-window.ts";
import type { CatalogDependency } from "./evaluation.ts";
import type { FilteredReads } from "./filtered-reads.ts";
import type { HotKeys } from "./hot-keys.ts";
import type { LockKeySet } from "./lock-key.ts";
import type { LockOwner } from "./lock-table.ts";
import type { ReadSet } from "./read-set.ts";
import type { Transaction } from "./transaction.ts";
import type { WriteMemory, WriteSet } from "./write-set.ts";

/** What a transaction needs of those that begin it. */
export interface TransactionContext {
  readonly source: TransactionSource;
  readonly window: ConflictWindow;
  readonly hotKeys: HotKeys;
  readonly turns: TurnBudget;
  readonly pipeline: CommitPipeline;
  /** See `LockTable`. */
  isAwaited(owner: LockOwner): boolean;
  /** Makes copies of what callers may change. */
  readonly copies: ByteSlabs;
  /** Memory that the writes of one transaction may take. */
  readonly writeBytesMax: number;
  /** Memory that the writes of all may take; `undefined`: what they need. */
  readonly writeMemory: WriteMemory | undefined;
  nextAge(): number;
  nameOf(number: number): string;
  nowMs(): number;
  publishedTs(): Timestamp;
  /** Whether something is applied of which its writer was told that nobody knows whether it is durable. */
  isInDoubt(): boolean;
  /** @param error Makes what its waits are told, if it has any. */
  releaseLocks(owner: LockOwner, error: () => KvsError): void;
  /** Counts a conflict. @returns What to throw. */
  conflict(transaction: Transaction, found: FoundConflict): KvsError;
  ended(owner: LockOwner, isCommitted: boolean): void;
}

/** What the commit pipeline needs of a transaction whose commit has begun. None of it changes any more. */
export interface CommittingTransaction {
  readonly owner: Transaction;
  readonly writes: WriteSet;
  /** Its writes without those that cannot conflict. */
  readonly checkedWrites: Pick<WriteSet, "lockKeys">;
  /** The lock keys of `Transaction.claim` and `Transaction.ensure`, which are not validated. */
  readonly unchecked: ReadonlySet<string> | undefined;
  /** `undefined` unless it is serializable. */
  readonly reads: ReadSet | undefined;
  readonly queries: FilteredReads | undefined;
  readonly catalogs: ReadonlySet<CatalogDependency> | undefined;
  /** Whether some of the keys that it writes may not be locked yet. */
  readonly locksAtCommit: boolean;
  /** Whether it takes several turns of the event loop to encode. */
  readonly isLong: boolean;
  /** Whether it goes before the writes that were called earlier: see `Transaction.claim`. */
  readonly isUnordered: boolean;
  /** Whether its writes are so long that they count against `WriteMemory`. */
  readonly holdsMemory: boolean;
}

/** Of the deprecated `Transaction.prepareWith`: gets the lock keys of the writes, what encodes them, and what was read. */
export type PrepareWrites = (
  lockKeys: readonly string[],
  encode: (writer: ByteWriter) => void,
  reads: ReadSet | undefined,
  /** Long writes come encoded. */
  long?: { readonly batch: Uint8Array; readonly nameSet: LockKeySet | undefined },
) => Promise<unknown>;

/** What transactions read: a store, or something that reads like one. */
export type TransactionSource = Pick<Store, "read" | "scanBatches" | "publishedTs"> & {
  readonly isReadOnly?: boolean;
  readonly readFirst?: Store["readFirst"];
  snapshot(): Snapshot;
};
