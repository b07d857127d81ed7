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
export { type WebClientOptions, type WebDatabase } from "../../src/web-database.ts";
