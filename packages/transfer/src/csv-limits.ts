/** Finds the values of an export that an import into a new collection would not get back from CSV. */
import { type DocumentValue } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { ColumnNotes } from "./csv-columns.ts";
import { columnTypeOf } from "./field-values.ts";
import { pathsOf } from "./nested-members.ts";
import { typeOption } from "./shell-word.ts";
import type { ColumnType } from "./source-format.ts";

/** Columns that the message names; the rest is only counted. */
const COLUMNS_SHOWN = 20;

interface Written {
  /** What an import will see of the column. */
  readonly notes: ColumnNotes;
  readonly types: Set<ColumnType>;
  /** The number of names in the field's path; -1 if documents differ in it. */
  depth: number;
  hasEmpty: boolean;
}

export class CsvLimits {
  readonly #names: readonly string[];
  readonly #columns: readonly Written[];

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#columns = names.map((name) => ({
      notes: new ColumnNotes(name),
      types: new Set(),
      depth: 0,
      hasEmpty: false,
    }));
  }

  /** @param field The value's text as it is written, with its escapes. */
  note(at: number, depth: number, value: DocumentValue, field: string): void {
    const column = this.#columns[at]!;
    column.depth = column.depth === 0 || column.depth === depth ? depth : -1;
    const text = field.trim();
    // A record of nothing but spaces is skipped.
    column.hasEmpty ||= field === "" || (text === "" && this.#names[at] === "_id");
    if (field !== "") column.types.add(columnTypeOf(value));
    if (text !== "") column.notes.note(text, 0);
  }

  /** Says what the file cannot hold; `undefined` if it holds everything. */
  message(): string | undefined {
    const paths = pathsOf(this.#names);
    const lines = this.#columns.flatMap((column, at) => {
      const name = this.#names[at]!;
      const path = paths[at]!;
      const isMisread =
        (column.depth !== 0 && column.depth !== path.length) ||
        path.some((part) => typeof part === "number") ||
        name !== name.trim() ||
        name === "";
      const reasons = [
        ...(isMisread ? ["has a name that is read as another field"] : []),
        ...(column.hasEmpty ? ["has null or empty strings, which are omitted"] : []),
        ...typeReasons(name, column),
      ];
      return reasons.length === 0 ? [] : `${quote(name)} ${reasons.join(", and ")}`;
    });
    if (lines.length === 0) return undefined;
    const more = lines.length - COLUMNS_SHOWN;
    return [
      "an import into a new collection would change these fields, which JSON Lines preserves:",
      ...lines.slice(0, COLUMNS_SHOWN),
      ...(more > 0 ? [`and ${more} more`] : []),
    ].join("\n  ");
  }
}

function typeReasons(name: string, { notes, types }: Written): string[] {
  // Ints and doubles share a column, because a double is written with a point.
  const kinds = new Set<ColumnType>(
    [...types].map((type) => (type === "double" ? "number" : type)),
  );
  if (kinds.size > 1) return ["has values of several types"];
  if (kinds.size === 0 || kinds.has(notes.exportedType(undefined, name === "_id"))) return [];
  const type = types.size === 1 ? [...types][0]! : "double";
  // The name is a stranger's text, and must not act on a terminal.
  return [`needs ${typeOption(quote(name) === `"${name}"` ? name : "COLUMN", type)}`];
}
