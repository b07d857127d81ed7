export {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
} from "@kvs/codec";
export { type KeySource, fileKeyProvider, keyProvider } from "@kvs/node";
export type { BackupStatus } from "@kvs/archive/core";
export {
  type BackupOptions,
  type ContinuousBackup,
  type EmbeddedDatabase,
} from "../src/engine/open/backup-options.ts";
export { open, openWith } from "./open.ts";
export { type OpenOptions } from "../src/engine/open/open-database.ts";
export { type QueryErrorCode } from "../src/language/query-error.ts";
