/** What `import … from "kvsdb/web"` gives, and `"kvsdb"` in a bundle for browsers. build-web.mjs makes one file of it. */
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
  connect,
} from "@kvs/client/web";
export { type WebClientOptions, type WebDatabase } from "@kvs/client/web";
export { type ClientEvent, type CredentialOptions } from "@kvs/client";
export { type ErrorDetails, KvsError, type Outcome } from "@kvs/env";
export { type KvsErrorCode } from "./error-code.ts";
export { isKvsError } from "./is-kvs-error.ts";
export { defineDatabase } from "@kvs/protocol";
export type * from "./database-api.ts";
