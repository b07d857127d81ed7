/** Documents as CSV (RFC 4180): a column for each path that leads to a value, as `kvsctl import` reads them. */
import {
  type AnyDocument,
  type DocumentValue,
  entriesOf,
  isDate,
  isDocument,
  toJson,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { needsApostrophe, textFormulaOf } from "./csv-fields.ts";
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
    for (const [path] of valuesOf(document as AnyDocument)) columns.add(path);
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
    this.#isVerbatim = isVerbatim;
    this.#onLoss = onLoss;
  }

  header(): string {
    return [...this.#columns.keys()].map((name) => this.#text(name)).join(",");
  }

  record(document: object): string {
    const fields = Array.from({ length: this.#columns.size }, () => "");
    for (const [path, value] of valuesOf(document as AnyDocument)) {
      const at = this.#columns.get(path);
      if (at === undefined) {
        this.#onLoss(
          `${quote(path)} was added during the export, so it has no column and was omitted`,
        );
      } else if (fields[at] === "") fields[at] = this.#field(value);
      else this.#onLoss(`a document has two values for ${quote(path)}; one was omitted`);
    }
    return fields.join(",");
  }

  #field(value: DocumentValue): string {
    if (value === null) return "";
    if (typeof value === "string") return this.#text(value);
    if (isDate(value)) return value.toISOString();
    const json = toJson(value);
    // Numbers and ids are written without the wrapper that tells their type in JSON.
    const [, number] = /^\{"\$(?:oid|bigint|number\w*)":"([^"]*)"\}$/.exec(json) ?? [];
    // A spreadsheet keeps 15 digits. That is enough for a measurement, but not for an id or an amount.
    const digits = (number ?? json).replaceAll(/[-.]/g, "");
    const isLong = (number !== undefined || Number.isSafeInteger(value)) && digits.length > 15;
    return quoted(this.#isForSpreadsheet && isLong ? `="${number ?? json}"` : (number ?? json));
  }

  #text(text: string): string {
    const formula = this.#isForSpreadsheet ? textFormulaOf(text) : undefined;
    if (formula !== undefined) return quoted(formula);
    if (!this.#isVerbatim && !this.#hasWarnedOfCode && CODE.test(text)) {
      this.#hasWarnedOfCode = true;
      const shown = quote(text.slice(0, 20));
      this.#onLoss(
        `a spreadsheet would change strings such as ${shown} (--spreadsheet preserves them)`,
      );
    }
    if (this.#isVerbatim || !needsApostrophe(text)) return quoted(text);
    const shown = quote(text.slice(0, 20));
    this.#onLoss(
      `${shown} was prefixed with ' so that spreadsheets do not run it as a ` +
        "formula (--verbatim omits the prefix, and an import removes it)",
    );
    return quoted(`'${text}`);
  }
}

/** Lists and empty objects count as one value. */
function* valuesOf(document: AnyDocument, prefix = ""): Generator<[string, DocumentValue]> {
  for (const [name, value] of entriesOf(document)) {
    if (isDocument(value) && entriesOf(value).length > 0) {
      yield* valuesOf(value, `${prefix}${name}.`);
    } else yield [prefix + name, value];
  }
}

/** Also where other programs would split the field: a part of it could begin a formula. */
function quoted(text: string): string {
  return /[",;|\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
