export { MAIN_TREE, type Mutation } from "./base/batch-format.ts";
export { type WriteWatch } from "./isolation/write-watch.ts";
export { type StampedBatch } from "./apply/batch-run.ts";
export { type StoreFinding } from "./maintenance/check.ts";
export {
  type ChangeStage,
  type Commit,
  type CommitDependency,
  type CommitListener,
  type CommitLog,
  type LocalCommitLog,
  type PastWrite,
  type ReplicatedCommitLog,
  type WriteNumber,
} from "./store/commit-log.ts";
export {
  type CommitStream,
  type CommitStreamOptions,
  type StreamedCommits,
} from "./apply/commit-stream.ts";
export { type CompactionReport } from "./maintenance/compactor.ts";
export { HotCopy, type HotCopyOptions } from "./copies/hot-copy.ts";
export { type KeyInfo, KeyRing, type KeyRingOptions } from "./keys/key-ring.ts";
export { type RotatedKeys } from "./keys/key-ring-rotation.ts";
export { type RecoveryProgress, type RecoveryReport } from "./recovery/recovery.ts";
export { type ReplicatedWrites } from "./store/replicated-writes.ts";
export { type RestoredCopy, restoreCopy } from "./copies/restore-copy.ts";
export { type Entry, type EntryBatch, RowBytes } from "./trees/entry-batch.ts";
export { type ScanRange } from "./trees/scan.ts";
export { type KeyInterval } from "./trees/short-scan.ts";
export { type KeptHistory } from "./trees/history.ts";
export { type Snapshot } from "./trees/snapshots.ts";
export { Store, type StoreStats } from "./store/store.ts";
export {
  type CompressionOptions,
  type EncryptionOptions,
  type StoreOptions,
} from "./store/store-options.ts";
export { type ReadOptions, type ScanOptions, type VersionedValue } from "./trees/store-reads.ts";
export { type TemporaryFile } from "./base/temporary-file.ts";
export { type Timestamp } from "./base/timestamp.ts";
export { type LockWait, type Requester } from "./isolation/lock-wait.ts";
export { type LockErrorCode } from "./isolation/lock-error.ts";
export { type PreparedRow } from "./commit/prepared-format.ts";
export {
  type InDoubt,
  type PreparedOutcome,
  type PreparedTransactions,
} from "./transactions/prepared-transactions.ts";
export { type WriteCall } from "./commit/autocommit-write.ts";
export {
  type CatalogDependency,
  type DependentWrite,
  type Evaluator,
  type Evaluation,
  type SecondaryWrites,
  type TreeKey,
} from "./commit/evaluation.ts";
export { type Savepoint, Transaction } from "./transactions/transaction.ts";
export { type TransactionSource } from "./transactions/transaction-context.ts";
export { type TransactionErrorCode } from "./isolation/transaction-error.ts";
export {
  type Isolation,
  type TransactionMode,
  type TransactionOptions,
} from "./isolation/transaction-options.ts";
export {
  type FilteredRead,
  type PredicateReader,
  type RowFilter,
  type RowTest,
} from "./isolation/filtered-reads.ts";
export { type TransactionScan } from "./transactions/transaction-scan.ts";
export {
  type TransactionStats,
  Transactions,
  type TransactionsConfig,
} from "./transactions/transactions.ts";
export {
  type Decision,
  type Participant,
  TwoPhaseCommit,
  type TwoPhaseCommitDependencies,
} from "./transactions/two-phase-commit.ts";
export { type LoadResult } from "./apply/tree-loader.ts";
export { type TxnErrorCode } from "./base/txn-error.ts";
export { type ReaderMemory } from "./trees/value-memory.ts";
export type { DraftedWrite } from "./transactions/drafted-write.ts";
export { PAGE_BYTES, type WalkedPages } from "@kvs/pager";
