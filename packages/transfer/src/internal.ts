/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { RowsInTheWay } from "./earlier-rows.ts";
export { FEATURES_AFTER, FEATURES_BEFORE, featureOf, spreadProperties } from "./geojson.ts";
export {
  type ExistingPolicy,
  type ImportTarget,
  Importer,
  TakenId,
  type Tally,
  idAsText,
  idPolicyOf,
} from "./importer.ts";
export { KnownMembers } from "./known-members.ts";
export { formatOf } from "./record-source.ts";
export { RECORD_BYTES_MAX } from "./record-text.ts";
export { shellWord } from "./shell-word.ts";
export { SOURCE_FORMATS } from "./source-format.ts";
export { TransferFailure } from "./transfer-failure.ts";
export { BYTE_ORDER_MARK, CsvWriter, columnsOf } from "./write-csv.ts";
export { exportedJson } from "./write-json.ts";
