/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { INLINE_CELL_BYTES_MAX, LEAF_REST_OFFSET, OVERFLOW_PAGE_BYTES } from "@kvs/btree/internal";
export { SEGMENT_BYTES_DEFAULT } from "@kvs/wal/internal";
export {
  BATCH_BYTES_MAX,
  BatchReader,
  KEY_BYTES_MAX,
  MUTATION_DELETE,
  VALUE_BYTES_MAX,
  encodeBatch,
  encodePuts,
  encodeDistinctInTurns,
  onePut,
  takeHeadroom,
} from "./base/batch-format.ts";
export { hasStreamReader } from "./apply/stream-settings.ts";
export { appendAndWait, deadlineOf, simpleCommitLog } from "./store/commit-log.ts";
export { dropSpace } from "./base/space-drop.ts";
export { KeySorter } from "./base/key-sorter.ts";
export { preferredSegmentBytes, smallestSegmentBytes } from "./log/space-reservation.ts";
export { wholeCopy } from "./copies/hot-copy-format.ts";
export { writeCopy } from "./copies/hot-copy.ts";
export { installCopy } from "./copies/restore-copy.ts";
export { type RowPosition, digestRows } from "./store/row-digest.ts";
export { refuseForeignData, refuseServerFolder } from "./base/foreign-data.ts";
export { HISTORY_MS_MAX } from "./trees/history.ts";
export { dataKeysOf, listKeys, isFullyEncrypted } from "./keys/key-ring.ts";
export { IdleLog, RECLAIM_LOOK_MS } from "./maintenance/space-reclaimer.ts";
export { recordKindName } from "./log/engine-record.ts";
export {
  findLogEnd,
  makeDirectory,
  noteRollback,
  removeTree,
  replaceFile,
  rollbackPath,
  storePaths,
  timelinePath,
} from "./base/store-files.ts";
export { NO_INITIAL_FORMAT, baselineFormat, isOnlyReading } from "./base/store-format.ts";
export {
  CLOCK_TOLERANCE_MS,
  type Lead,
  type Leads,
  dateOfVersion,
  leadAt,
  leadSince,
  versionOfDate,
  withLead,
} from "./base/leads.ts";
export { HybridClock, timestampFromMs, timestampToMs } from "./base/timestamp.ts";
export { UNORDERED } from "./commit/autocommit-write.ts";
export { decodePreparedRow } from "./commit/prepared-format.ts";
export { isStoreDamage } from "./base/txn-error.ts";
export { type RowCount } from "./log/engine-record.ts";
