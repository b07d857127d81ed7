/** What a file of records may be: a list or a sequence of documents, one a line, fields, or the features of a map. */
export type SourceFormat = "json" | "jsonl" | "csv" | "geojson";
export const SOURCE_FORMATS: readonly SourceFormat[] = ["json", "jsonl", "csv", "geojson"];

/** What the fields of a column of CSV become; field-dates.ts tells the forms of dates. */
export const COLUMN_TYPES = [
  "text",
  "number",
  "double",
  "long",
  "decimal",
  "boolean",
  "date",
  "dmy",
  "mdy",
  "excel",
  "unix",
  "unix-ms",
  "unix-us",
  "unix-ns",
  "objectId",
  "json",
] as const;
export type ColumnType = (typeof COLUMN_TYPES)[number];
