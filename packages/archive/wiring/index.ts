export {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  type TargetErrorCode,
} from "../src/object-store.ts";
export { type ArchiveErrorCode } from "../src/archive-error.ts";
export { type Schedule } from "../src/backup-jobs.ts";
export {
  type BackupSource,
  type CommitsAfter,
  type ContentHash,
  type SourceCommit,
  type SourceContents,
} from "../src/backup-source.ts";
export {
  BackupTail,
  PollPause,
  type TailAnswer,
  type TailOptions,
  type TailPage,
  type TailView,
} from "../src/backup-tail.ts";
export {
  type BackupStatus,
  BackupWriter,
  type BackupWriterOptions,
  type ScheduledVerification,
} from "../src/backup-writer.ts";
export { type Deletion, type DeletionNote } from "../src/layout.ts";
export { type RestoreProgress, type RestoredStoreOptions } from "../src/replay.ts";
export {
  type ListedDeletion,
  type ReadOptions,
  type RestoreMoment,
  type RestoreOptions,
  type RestoredBackup,
  listDeletions,
  readRestoreWindow,
  restoreBackup,
} from "../src/restore.ts";
export { type StoreSourceOptions, openStoreSource } from "../src/store-source.ts";
export {
  type BackupProblem,
  type FullBackup,
  type RestoreGap,
  type RestoreRange,
  type RestoreWindow,
} from "../src/survey.ts";
export { type BackupProof, type VerifyOptions, verifyBackup } from "../src/verify.ts";
export { type TargetOptions, openTarget } from "./open-target.ts";
