/** What a file of records may be: a list or a sequence of documents, one a line, or fields. */
export type SourceFormat = "json" | "jsonl" | "csv";
export const SOURCE_FORMATS: readonly SourceFormat[] = ["json", "jsonl", "csv"];

/** What the fields of a column of CSV become; field-dates.ts tells the forms of dates. */
export type ColumnType = "text" | "number" | "boolean" | "date" | "dmy" | "mdy" | "excel";
export const COLUMN_TYPES: readonly ColumnType[] = [
  "text",
  "number",
  "boolean",
  "date",
  "dmy",
  "mdy",
  "excel",
];
