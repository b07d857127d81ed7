/** Documents as CSV (RFC 4180): a column for each path that leads to a value, as `kvsctl import` reads them. */
import { type AnyDocument, type DocumentValue } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { needsApostrophe, textFormulaOf } from "./csv-fields.ts";
import { CsvLimits } from "./csv-limits.ts";
import { isNumberType } from "./field-numbers.ts";
import { columnTypeOf, fieldOf } from "./field-values.ts";
import { valuesOf } from "./nested-members.ts";
import { TransferFailure } from "./transfer-failure.ts";

/** As many as a sheet of Excel has. Documents that use names as keys would have a column for each key. */
const COLUMNS_MAX = 16_384;

/** Excel reads a file without this mark in the code page of the system, which garbles accents. */
export const BYTE_ORDER_MARK = "\uFEFF";
/** Codes that every spreadsheet takes for a number or a date: 00123, 12E5, 1/2, and more digits than it keeps. */
const CODE = /^(?:0\d+|\d+E\d+|\d\d?\/\d\d?|\d{16,})$/i;

/** The paths of all values, in the order in which they first appear. @throws {TransferFailure} if there are too many. */
export async function columnsOf(documents: AsyncIterable<object>): Promise<string[]> {
  const columns = new Set(["_id"]);
  for await (const document of documents) {
    for (const [path] of valuesOf(document as AnyDocument)) columns.add(path.join("."));
    if (columns.size > COLUMNS_MAX) {
      const reason = `the documents have more than ${COLUMNS_MAX} different fields`;
      throw new TransferFailure(`${reason}; export to .jsonl or .json`);
    }
  }
  return [...columns];
}

/** Writes the lines of one table, without their ends. */
export class CsvWriter {
  readonly #columns: ReadonlyMap<string, number>;
  readonly #limits: CsvLimits;
  readonly #isVerbatim: boolean;
  readonly #isForSpreadsheet: boolean;
  #hasWarnedOfCode = false;
  readonly #onLoss: (text: string) => void;

  /**
   * @param isVerbatim Whether texts that look like formulas are written as they are.
   * @param isForSpreadsheet Whether texts that a spreadsheet would change are written as `="00123"`.
   */
  constructor(
    columns: readonly string[],
    isVerbatim: boolean,
    onLoss: (text: string) => void,
    isForSpreadsheet = false,
  ) {
    this.#isForSpreadsheet = isForSpreadsheet;
    this.#columns = new Map(columns.map((name, at) => [name, at]));
    this.#limits = new CsvLimits(columns);
    this.#isVerbatim = isVerbatim;
    this.#onLoss = onLoss;
  }

  header(): string {
    return [...this.#columns.keys()].map((name) => quoted(this.#text(name))).join(",");
  }

  record(document: object): string {
    const fields = Array.from({ length: this.#columns.size }, () => "");
    for (const [names, value] of valuesOf(document as AnyDocument)) {
      const path = names.join(".");
      const at = this.#columns.get(path);
      if (at === undefined) {
        this.#onLoss(
          `${quote(path)} was added during the export, so it has no column and was omitted`,
        );
      } else if (fields[at] === "") {
        const field = this.#field(value);
        this.#limits.note(at, names.length, value, field);
        fields[at] = quoted(field);
      } else this.#onLoss(`a document has two values for ${quote(path)}; one was omitted`);
    }
    return fields.join(",");
  }

  /** Call it after the last record. It says what an import into a new collection would not get back, if anything. */
  limits(): string | undefined {
    return this.#limits.message();
  }

  #field(value: DocumentValue): string {
    if (typeof value === "string") return this.#text(value);
    const field = fieldOf(value);
    if (!this.#isForSpreadsheet) return field;
    // A spreadsheet keeps 15 digits. That is enough for a measurement, but not for an id or an amount.
    const type = columnTypeOf(value);
    const isExact = type === "double" ? Number.isSafeInteger(value) : isNumberType(type);
    const isLong = (isExact || type === "objectId") && field.replaceAll(/[-.]/g, "").length > 15;
    return isLong ? `="${field}"` : field;
  }

  #text(text: string): string {
    const formula = this.#isForSpreadsheet ? textFormulaOf(text) : undefined;
    if (formula !== undefined) return formula;
    if (!this.#isVerbatim && !this.#hasWarnedOfCode && CODE.test(text)) {
      this.#hasWarnedOfCode = true;
      const shown = quote(text.slice(0, 20));
      this.#onLoss(
        `a spreadsheet would change strings such as ${shown} (--spreadsheet preserves them)`,
      );
    }
    if (this.#isVerbatim || !needsApostrophe(text)) return text;
    const shown = quote(text.slice(0, 20));
    this.#onLoss(
      `${shown} was prefixed with ' so that spreadsheets do not run it as a ` +
        "formula (--verbatim omits the prefix, and an import removes it)",
    );
    return `'${text}`;
  }
}

/** Also where other programs would split the field: a part of it could begin a formula. */
function quoted(text: string): string {
  return /[",;|\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
