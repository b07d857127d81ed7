/** Makes a document of the fields of one record. */
import {
  type AnyDocument,
  type DocumentValue,
  type ReadNotes,
  UnfitValue,
  setMember,
  toJson,
} from "@kvs/codec/internal";
import type { Column } from "./csv-columns.ts";
import { unescaped } from "./csv-fields.ts";
import { type DecimalMark, isNumberType } from "./field-numbers.ts";
import { columnTypeOf, describeType, fieldOf, guessValue, valueOf } from "./field-values.ts";
import { type Path, nestMembers, valuesOf } from "./nested-members.ts";
import type { UntypedRecord } from "./source-record.ts";

/** Reads the records of one file. */
export class CsvRecordReader {
  readonly #columns: readonly Column[];
  readonly #unescapes: boolean;
  readonly #decimal: DecimalMark | undefined;
  /** Whether each column is a top-level field of its own. */
  readonly #isFlat: boolean;
  readonly #idAt: number;

  /** @param decimal The decimal separator, if the user has chosen it. */
  constructor(columns: readonly Column[], unescapes: boolean, decimal: DecimalMark | undefined) {
    this.#columns = columns;
    this.#unescapes = unescapes;
    this.#decimal = decimal;
    const names = new Set(columns.flatMap(({ path }) => (path.length === 1 ? path : [])));
    this.#isFlat = names.size === columns.length;
    this.#idAt = columns.findIndex(({ path }) => path.length === 1 && path[0] === "_id");
  }

  /** Empty fields are left out. @throws {UnfitValue} if a field does not fit its column. */
  document(fields: readonly string[], notes: ReadNotes): object {
    const flat: Record<string, DocumentValue> = {};
    const nested: [Path, DocumentValue][] = [];
    for (const [at, column] of this.#columns.entries()) {
      const value = readCell(this.#textOf(fields[at]!), column, notes);
      if (value === undefined) continue;
      if (this.#isFlat) setMember(flat, column.path[0] as string, value);
      else nested.push([column.path, value]);
    }
    return this.#isFlat ? flat : nestMembers(nested);
  }

  /** What an import needs to match a record with a stored document; `undefined` if the file has no ids. */
  untyped(fields: readonly string[]): UntypedRecord | undefined {
    return this.#idAt === -1 ? undefined : new CsvRecord(this, fields);
  }

  idText(fields: readonly string[]): string {
    return this.#textOf(fields[this.#idAt]!);
  }

  /**
   * The document that a record makes of the one that it was exported from. A field that still has the
   * exported text keeps the stored value, which CSV alone cannot tell: `null`, or the string "5" among
   * numbers. An edited field keeps the stored type if it can.
   *
   * @returns `undefined` if the file is no export, or the record does not fit the stored document's shape.
   */
  revise(fields: readonly string[], stored: object, notes: ReadNotes): object | undefined {
    if (this.#columns[this.#idAt]!.name !== "_id") return undefined;
    const old = new Map<string, [Path, DocumentValue]>();
    for (const [path, value] of valuesOf(stored as AnyDocument))
      old.set(path.join("."), [path, value]);
    // Fields keep their stored order, and new ones follow.
    const revised = new Map<string, [Path, DocumentValue] | undefined>();
    for (const name of old.keys()) revised.set(name, undefined);
    try {
      for (const [at, column] of this.#columns.entries()) {
        const name = old.has(column.field) ? column.field : column.path.join(".");
        const [path, before] = old.get(name) ?? [column.path, undefined];
        const value = this.#reviseCell(fields[at]!, column, before, notes);
        if (value !== undefined) revised.set(name, [path, value]);
      }
      return nestMembers([...revised.values()].filter((member) => member !== undefined));
    } catch (error) {
      if (error instanceof UnfitValue) return undefined;
      throw error;
    }
  }

  #reviseCell(
    field: string,
    column: Column,
    before: DocumentValue | undefined,
    notes: ReadNotes,
  ): DocumentValue | undefined {
    const text = this.#textOf(field);
    const unnoted: ReadNotes = { losses: [] }; // `document` has reported them
    if (before === undefined || column.isChosen) return readCell(text, column, unnoted);
    const type = columnTypeOf(before);
    const isReread = isNumberType(type) && this.#decimal === ",";
    if (!isReread && fieldOf(before) === text) return before;
    if (before === null || text === "") return readCell(text, column, unnoted);
    if (type === "text") return text;
    const kept = guessValue(text.trim(), [type], column, unnoted);
    if (kept !== undefined) return kept;
    const value = readCell(text, column, unnoted);
    if (typeof value === "string") {
      const shown = toJson(value.slice(0, 40));
      notes.losses.push(`${column.name} was ${describeType(type)}, and is now the string ${shown}`);
    }
    return value;
  }

  /** The survey has seen the escape, so the text "-5" does not come back as a number. */
  #textOf(field: string): string {
    return this.#unescapes ? unescaped(field) : field;
  }
}

function readCell(text: string, column: Column, notes: ReadNotes): DocumentValue | undefined {
  if (column.type === "text") return text === "" ? undefined : text;
  const field = text.trim();
  if (field === "") return undefined;
  if (column.guesses === undefined) return valueOf(field, column, notes);
  return guessValue(field, column.guesses, column, notes) ?? text;
}

class CsvRecord implements UntypedRecord {
  readonly #reader: CsvRecordReader;
  readonly #fields: readonly string[];

  constructor(reader: CsvRecordReader, fields: readonly string[]) {
    this.#reader = reader;
    this.#fields = fields;
  }

  get idText(): string {
    return this.#reader.idText(this.#fields);
  }

  revise(stored: object, losses: string[]): object | undefined {
    return this.#reader.revise(this.#fields, stored, { losses });
  }
}
