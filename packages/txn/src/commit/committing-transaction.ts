/** A transaction as the commit pipeline sees it. `Transaction` describes the members. */
import type { KvsError } from "@kvs/env";
import type { Mutation } from "../base/batch-format.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { FilteredReads } from "../isolation/filtered-reads.ts";
import type { ReadSet } from "../isolation/read-set.ts";
import type { ResolvedTransactionOptions } from "../isolation/transaction-options.ts";
import type { WriteSet } from "../isolation/write-set.ts";
import type { WrittenKeys } from "../store/commit-log.ts";
import type { LinkedOwner } from "./chain-link.ts";
import type { CatalogDependency } from "./evaluation.ts";
import type { PreparedRow } from "./prepared-format.ts";

/**
 * The state that the commit pipeline needs from a transaction whose commit has begun. This state no
 * longer changes.
 */
export interface CommittingTransaction<Owner = TransactionOwner> {
  readonly owner: Owner;
  readonly writes: WriteSet;
  /** The transaction's writes, except those that cannot conflict. */
  readonly checkedWrites: Pick<WriteSet, "lockKeys">;
  /**
   * The rows that were passed to `Transaction.claim` or `Transaction.ensure`, as lock keys. The
   * commit does not check them for conflicts.
   */
  readonly unchecked: ReadonlySet<string> | undefined;
  /** The rows of `Transaction.putUnlocked`, which are in the batch but not in `writes`. */
  readonly unlocked: readonly Mutation[];
  /** The transaction's read set. `undefined` unless the transaction is serializable. */
  readonly reads: ReadSet | undefined;
  readonly queries: FilteredReads | undefined;
  readonly catalogs: ReadonlySet<CatalogDependency> | undefined;
  /** Whether some of the written keys may not be locked yet. */
  readonly locksAtCommit: boolean;
  /** Whether the writes are so large that encoding them takes several turns of the event loop. */
  readonly isLong: boolean;
  /** Whether the commit may overtake writes that were called earlier. See `Transaction.claim`. */
  readonly isUnordered: boolean;
  /**
   * Whether the writes are large enough to count against the memory budget that all transactions
   * share.
   */
  readonly holdsMemory: boolean;
}

/** A lock owner that is a transaction. The pipeline sets the members that are not read-only. */
export interface TransactionOwner extends LinkedOwner {
  readonly options: ResolvedTransactionOptions;
  readonly readTimestamp: Timestamp | undefined;
  readonly abortReason: KvsError | undefined;
  readonly isAutocommit: boolean;
  readonly isOpen: boolean;
  readonly isDecided: boolean;
  readonly isAwaited: boolean;
  readonly hasWrites: boolean;
  readonly beganMs: number;
  readonly runningSinceMs: number;
  waitsForTurn: boolean;
  endsByItself: boolean;
  beginCommit(): CommittingTransaction;
  endCommit(isCommitted: boolean): void;
}

/** A transaction on its way to being prepared. */
export interface Preparation {
  /** Where its row goes. */
  readonly tree: number;
  readonly key: Uint8Array;
  readonly coordinator: string;
  /** Set by `CommitPipeline.prepare`, in the turn of the validation. */
  pinned: Pinned | undefined;
}

/** A validated transaction whose keys are pinned in the conflict window, and whose reads are guarded. */
export interface Pinned {
  readonly keys: WrittenKeys;
  readonly row: Extract<PreparedRow, { state: "prepared" }>;
}
