import type { ByteSlabs } from "@kvs/codec";
import type { KvsError, TurnBudget } from "@kvs/env";
import type { CommitChain } from "../commit/commit-chain.ts";
import type { CommitPipeline } from "../commit/commit-pipeline.ts";
import type { ProposedRows } from "../commit/proposed-rows.ts";
import type { Snapshot } from "../trees/snapshots.ts";
import type { Store } from "../store/store.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { ConflictWindow, FoundConflict } from "../isolation/conflict-window.ts";
import type { HotKeys } from "../commit/hot-keys.ts";
import type { LockOwner } from "../isolation/lock-table.ts";
import type { Transaction } from "./transaction.ts";
import type { WriteMemory } from "../isolation/write-set.ts";

/** The services and limits that a transaction gets from its transaction manager. */
export interface TransactionContext {
  readonly source: TransactionSource;
  readonly window: ConflictWindow;
  readonly hotKeys: HotKeys;
  readonly turns: TurnBudget;
  readonly pipeline: CommitPipeline;
  readonly chain: CommitChain;
  readonly proposed: ProposedRows;
  /** Returns whether another transaction or write is waiting for a lock that `owner` holds. */
  isAwaited(owner: LockOwner): boolean;
  /**
   * The allocator for the transaction's copies of keys and values. They are copied because callers
   * may modify the originals after a call.
   */
  readonly copies: ByteSlabs;
  /** The maximum memory for the writes of one transaction, in bytes. */
  readonly writeBytesMax: number;
  /** The memory budget that the writes of all transactions share, or `undefined` for no limit. */
  readonly writeMemory: WriteMemory | undefined;
  nextAge(): number;
  nameOf(number: number): string;
  nowMs(): number;
  publishedTs(): Timestamp;
  /**
   * Returns whether there is a batch that was applied but may not be durable, and whose writer was
   * told that the outcome is unknown.
   */
  isInDoubt(): boolean;
  /**
   * Releases all of an owner's locks.
   *
   * @param error Creates the error with which the owner's pending lock waits fail, if it has any.
   */
  releaseLocks(owner: LockOwner, error: () => KvsError): void;
  /** Records a conflict in the statistics, and returns the error to throw. */
  conflict(transaction: Transaction, found: FoundConflict): KvsError;
  /** See `LinkedOwner.noteOrdered`. */
  ordered(transaction: Transaction): void;
  ended(owner: LockOwner, isCommitted: boolean): void;
}

/**
 * The data source that transactions read from: a store, or an object with the same read methods.
 */
export type TransactionSource = Pick<Store, "read" | "scanBatches" | "publishedTs"> & {
  readonly isReadOnly?: boolean;
  readonly readFirst?: Store["readFirst"];
  snapshot(): Snapshot;
};
