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
export { connect } from "./connect.ts";
export { type ClientErrorCode } from "../src/client-error.ts";
export { type CredentialOptions } from "../src/client-login.ts";
export { type ClientOptions } from "../src/client-options.ts";
export { type ClientEvent } from "../src/client-event.ts";
export { type TlsOptions } from "../src/client-tls.ts";
export { type ConnectedDatabase } from "../src/connect-with.ts";
export { type AddNodeOptions, type Cluster, type PromoteOptions } from "../src/remote-cluster.ts";
