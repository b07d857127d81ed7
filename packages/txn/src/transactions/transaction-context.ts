import type { ByteSlabs, ByteWriter } from "@kvs/codec";
import type { KvsError, TurnBudget } from "@kvs/env";
import type { BatchWriter, CommitPipe } from "../commit-log.ts";
import type { Snapshot } from "../snapshots.ts";
import type { Store } from "../store.ts";
import type { Timestamp } from "../timestamp.ts";
import type { ConflictWindow, FoundConflict } from "./conflict-window.ts";
import type { LockKeySet } from "./lock-key.ts";
import type { LockOwner } from "./lock-table.ts";
import type { ReadSet } from "./read-set.ts";
import type { Transaction } from "./transaction.ts";
import type { WriteOrder } from "./write-order.ts";
import type { WriteMemory, WriteSet } from "./write-set.ts";

/** What a transaction needs of those that begin it. */
export interface TransactionContext {
  readonly source: TransactionSource;
  readonly window: ConflictWindow;
  readonly turns: TurnBudget;
  /** See `InFlightWrites`. */
  readonly inFlight: { begin(): boolean; end(isCounted: boolean): void };
  /** `undefined`: commits are proposed as they come. */
  readonly order: WriteOrder | undefined;
  /** See `LockTable`. */
  isStuck(owner: LockOwner): boolean;
  isAwaited(owner: LockOwner): boolean;
  passToFollowers(owner: LockOwner): void;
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
  /** `undefined` if the lock is held now. */
  acquire(owner: Transaction, name: string): Promise<void> | undefined;
  /** `undefined` if the lock table takes no such set now. */
  acquireSet(owner: Transaction, names: LockKeySet, onWait?: () => void): Promise<void> | undefined;
  /** @param error Makes what its waits are told, if it has any. */
  releaseLocks(owner: LockOwner, error: () => KvsError): void;
  /** Counts a conflict. @returns What to throw. */
  conflict(transaction: Transaction, found: FoundConflict): KvsError;
  /** Notes the batch, proposes it in this turn, and waits until it is published. */
  // oxlint-disable-next-line eslint/max-params -- the last one is passed on, unread
  propose(
    owner: LockOwner & BatchWriter,
    writes: WriteSet,
    batch: Uint8Array | ((writer: ByteWriter) => void),
    via?: CommitPipe | object,
  ): Promise<Timestamp>;
  ended(owner: LockOwner, isCommitted: boolean): void;
}

/** Has writes made durable: the names of their keys, what encodes them as a batch, and what was read. */
export type PrepareWrites = (
  names: readonly string[],
  encode: (writer: ByteWriter) => void,
  reads: ReadSet | undefined,
  /** Long writes come encoded. */
  long?: { readonly batch: Uint8Array; readonly nameSet: LockKeySet | undefined },
) => Promise<unknown>;

/** What transactions read: a store, or something that reads like one. */
export type TransactionSource = Pick<Store, "read" | "scanBatches" | "publishedTs"> & {
  readonly readFirst?: Store["readFirst"];
  snapshot(): Snapshot;
};
