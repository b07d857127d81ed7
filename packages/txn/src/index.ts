export {
  BATCH_BYTES_MAX,
  BatchReader,
  KEY_BYTES_MAX,
  MAIN_TREE,
  MUTATION_DELETE,
  type Mutation,
  VALUE_BYTES_MAX,
  encodeBatch,
  encodePuts,
  encodeDistinctInTurns,
  onePut,
  takeHeadroom,
} from "./commit/batch-format.ts";
export {
  INLINE_CELL_BYTES_MAX,
  LEAF_REST_OFFSET,
  OVERFLOW_PAGE_BYTES,
  copyBytes,
} from "@kvs/btree";
export { KeySorter } from "./commit/key-sorter.ts";
export { type WriteWatch } from "./transactions/write-watch.ts";
export { type StampedBatch } from "./commit/batch-run.ts";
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
  appendAndWait,
  simpleCommitLog,
} from "./commit/commit-log.ts";
export {
  type CommitStream,
  type CommitStreamOptions,
  type StreamedCommits,
} from "./commit/commit-stream.ts";
export { type CompactionReport } from "./maintenance/compactor.ts";
export { recordKindName } from "./recovery/engine-record.ts";
export { HotCopy, type HotCopyOptions, writeCopy } from "./copies/hot-copy.ts";
export { wholeCopy } from "./copies/hot-copy-format.ts";
export {
  type KeyInfo,
  KeyRing,
  type KeyRingOptions,
  dataKeysOf,
  listKeys,
} from "./keys/key-ring.ts";
export { type RotatedKeys } from "./keys/key-ring-rotation.ts";
export { type RecoveryProgress, type RecoveryReport } from "./recovery/recovery.ts";
export { type ReplicatedWrites } from "./commit/replicated-writes.ts";
export { type RestoredCopy, restoreCopy } from "./copies/restore-copy.ts";
export { type Entry, type EntryBatch, RowBytes } from "./entry-batch.ts";
export { type ScanRange } from "./scan.ts";
export { type KeyInterval } from "./short-scan.ts";
export { HISTORY_MS_MAX, type KeptHistory } from "./history.ts";
export { type Snapshot } from "./snapshots.ts";
export { Store, type StoreStats } from "./store.ts";
export {
  findLogEnd,
  makeDirectory,
  removeTree,
  replaceFile,
  storePaths,
  timelinePath,
} from "./store-files.ts";
export {
  type CompressionOptions,
  type EncryptionOptions,
  type StoreOptions,
} from "./store-options.ts";
export { type ReadOptions, type ScanOptions, type VersionedValue } from "./store-reads.ts";
export { type TemporaryFile } from "./temporary-file.ts";
export { HybridClock, type Timestamp, timestampFromMs, timestampToMs } from "./timestamp.ts";
export { type LockWait, type Requester } from "./transactions/lock-wait.ts";
export { type DeadlockStep, type LockErrorCode } from "./transactions/lock-error.ts";
export { type PreparedRow, decodePreparedRow } from "./transactions/prepared-format.ts";
export {
  type InDoubt,
  type PreparedOutcome,
  type PreparedTransactions,
} from "./transactions/prepared-transactions.ts";
export { UNORDERED, type WriteCall } from "./transactions/autocommit-write.ts";
export {
  type CatalogDependency,
  type DependentWrite,
  type Evaluator,
  type Evaluation,
  type SecondaryWrites,
  type TreeKey,
} from "./transactions/evaluation.ts";
export { type Savepoint, Transaction } from "./transactions/transaction.ts";
export { type TransactionSource } from "./transactions/transaction-context.ts";
export { type TransactionErrorCode } from "./transactions/transaction-error.ts";
export {
  type Isolation,
  type TransactionMode,
  type TransactionOptions,
} from "./transactions/transaction-options.ts";
export {
  type FilteredRead,
  type PredicateReader,
  type RowFilter,
  type RowTest,
} from "./transactions/filtered-reads.ts";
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
export { type LoadResult } from "./tree-loader.ts";
export { type TxnErrorCode, isStoreDamage } from "./txn-error.ts";
export { IdleLog, type LogUse, RECLAIM_LOOK_MS } from "./maintenance/space-reclaimer.ts";
export { preferredSegmentBytes, smallestSegmentBytes } from "./commit/space-reservation.ts";
export { SEGMENT_BYTES_DEFAULT } from "@kvs/wal";
export { type ReaderMemory } from "./value-memory.ts";
export type { DraftedWrite } from "./transactions/drafted-write.ts";
export { PAGE_BYTES, type WalkedPages } from "@kvs/pager";
export {
  type DigestOptions,
  type DigestPart,
  type RowDigest,
  type RowPosition,
  digestRows,
} from "./copies/row-digest.ts";
