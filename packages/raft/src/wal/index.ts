export { type RaftLogErrorCode } from "./log-error.ts";
export { WalGroupLog } from "./wal-group-log.ts";
export { WalLogStore, type WalLogStoreOptions } from "./wal-log-store.ts";
