export {
  type OpenStoreOptions,
  type OpenedStore,
  type WriteOptions,
} from "../src/transactions/opened-store.ts";
export { type RetryOptions } from "../src/transactions/run-transaction.ts";
export {
  type Key,
  decodeUserKey as decodeKey,
  encodeKeyPrefix,
  encodeUserKey as encodeKey,
} from "@kvs/codec/internal";
export { openStore } from "./open-store.ts";
