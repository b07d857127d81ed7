/**
 * Decides the type of a column of CSV. The first of these rules that applies holds:
 *
 * 1. A column has the type that the caller has chosen.
 * 2. The fields of an export, and ids, take the types that the collection has, each as far as it can.
 * 3. Another column takes the collection's type if all its fields can.
 * 4. A column of an export has the type whose values an export writes as its fields are written.
 * 5. A column holds numbers if it is no id, and every field is a number that is kept exactly. Else it holds text.
 */
import type { ColumnNotes, ColumnWishes } from "./csv-columns.ts";
import type { WrittenType } from "./field-dates.ts";
import { type DecimalMark, type WholeNumbers, isNumberType } from "./field-numbers.ts";
import type { Path } from "./nested-members.ts";
import { COLUMN_TYPES, type ColumnType } from "./source-format.ts";

export interface Typing {
  readonly type: ColumnType;
  /** As in `Column`. */
  readonly guesses?: readonly ColumnType[];
  /** Where the type comes from. A settled one gets no hints, which would suggest changing it. */
  readonly source: "chosen" | "settled" | "collection" | "file";
  /** By default, whole numbers are doubles if another number of the column has a fraction. */
  readonly wholes?: WholeNumbers | undefined;
}

/** @param isExport Whether the file has a column `_id`. */
export function typingOf(
  column: ColumnNotes,
  path: Path,
  wishes: ColumnWishes,
  isExport: boolean,
): Typing {
  const field = path.join(".");
  const isId = field === "_id";
  const stored = wishes.storedTypes?.(field, isExport) ?? [];
  const wholes = wholesOf(stored, isExport || isId);
  const chosen = chosenType(column.name, wishes);
  if (chosen !== undefined) return { type: chosen, source: "chosen", wholes };
  if (stored.length > 0 && (isExport || isId)) {
    const guesses = guessesOf(stored, column.dateType);
    return { type: guesses[0] ?? "text", guesses, source: "settled", wholes };
  }
  const type = storedTypeOf(column, stored, wishes.decimal);
  if (type !== undefined) return { type, source: "collection", wholes };
  return { ...typingByFields(column, wishes.decimal, isId, isExport), wholes };
}

/** The type that the caller has chosen for a column, by its name or its new name. `*` covers ids only as text. */
export function chosenType(
  name: string,
  { types, renames }: Pick<ColumnWishes, "types" | "renames">,
): ColumnType | undefined {
  const field = renames.get(name) ?? name;
  const others = types.get("*");
  return (
    types.get(name) ??
    types.get(field) ??
    (field !== "_id" || others === "text" ? others : undefined)
  );
}

function wholesOf(stored: readonly ColumnType[], isExact: boolean): WholeNumbers | undefined {
  if (stored.includes("number") && !stored.includes("double")) return "int";
  return isExact ? "as-written" : undefined;
}

function storedTypeOf(
  column: ColumnNotes,
  stored: readonly ColumnType[],
  decimal: DecimalMark | undefined,
): ColumnType | undefined {
  const others = stored.filter((type) => type !== "text");
  if (others.length === 0) return stored[0];
  const [first, second] = others.flatMap((type) => column.readAs(type, decimal) ?? []);
  return isNumberType(first) && isNumberType(second) ? column.readAs("number", decimal) : first;
}

function typingByFields(
  column: ColumnNotes,
  decimal: DecimalMark | undefined,
  isId: boolean,
  isExport: boolean,
): Typing {
  if (!isExport) return { type: isId ? "text" : column.type(decimal), source: "file" };
  const type = column.exportedType(decimal, isId);
  // The survey has parsed only the first field of JSON.
  return { type, source: "file", ...(type === "json" && { guesses: [type] }) };
}

/** The types to try for a field that has the `stored` types in the collection, numbers first. */
function guessesOf(stored: readonly ColumnType[], dateType: WrittenType | undefined): ColumnType[] {
  // Somebody may have given a long a fraction, and a spreadsheet may have rewritten the dates.
  const guesses = COLUMN_TYPES.filter((type) => type !== "text" && stored.includes(type));
  if (stored.includes("long")) guesses.push("number");
  if (stored.includes("date") && dateType !== undefined) guesses.push(dateType);
  return guesses;
}

/** If `items[1].sku` holds text, so does `items[0].sku`, even if its values all look like numbers. */
export function alignLists(
  typings: readonly Typing[],
  paths: readonly Path[],
  columns: readonly ColumnNotes[],
): Typing[] {
  const keys = paths.map((path) =>
    JSON.stringify(path.map((part) => (typeof part === "number" ? 0 : part))),
  );
  const texts = new Set(
    keys.filter((_, at) => typings[at]!.type === "text" && !columns[at]!.isEmpty),
  );
  return typings.map((typing, at) =>
    typing.source !== "chosen" && typing.type === "number" && texts.has(keys[at]!)
      ? { ...typing, type: "text", guesses: [], source: "settled" }
      : typing,
  );
}
