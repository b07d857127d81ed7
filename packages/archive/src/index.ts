export {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  type TargetErrorCode,
} from "./object-store.ts";
export { type ArchiveErrorCode } from "./archive-error.ts";
export { type Schedule } from "./backup-jobs.ts";
export {
  type BackupSource,
  type CommitsAfter,
  type ContentHash,
  type SourceCommit,
  type SourceContents,
} from "./backup-source.ts";
export {
  BackupTail,
  PollPause,
  type TailAnswer,
  type TailOptions,
  type TailPage,
  type TailView,
} from "./backup-tail.ts";
export {
  type BackupStatus,
  BackupWriter,
  type BackupWriterOptions,
  type ScheduledVerification,
} from "./backup-writer.ts";
export { type Deletion, type DeletionNote } from "./layout.ts";
export { type RestoreProgress, type RestoredStoreOptions } from "./replay.ts";
export {
  type ListedDeletion,
  type ReadOptions,
  type RestoreMoment,
  type RestoreOptions,
  type RestoredBackup,
  listDeletions,
  readRestoreWindow,
  restoreBackup,
} from "./restore.ts";
export { type StoreSourceOptions, openStoreSource } from "./store-source.ts";
export {
  type BackupProblem,
  type FullBackup,
  type RestoreGap,
  type RestoreRange,
  type RestoreWindow,
} from "./survey.ts";
export { type BackupProof, type VerifyOptions, verifyBackup } from "./verify.ts";
