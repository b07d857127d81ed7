export { type Column } from "./csv-columns.ts";
export { type DecimalMark } from "./field-numbers.ts";
export {
  type RecordSource,
  type SourceFile,
  type SourceWishes,
  readSource,
} from "./record-source.ts";
export { COLUMN_TYPES, type ColumnType, type SourceFormat } from "./source-format.ts";
export { type SourceRecord } from "./source-record.ts";
