/**
 * Compares a file with the documents that earlier imports have stored under row ids, such as
 * `cities.csv:000000042`. Such an id is only a position, so an import must notice:
 *
 * 1. Rows that have moved, since one was inserted or deleted. They would replace other rows, or be stored twice.
 * 2. Rows that the file no longer has. They would stay, because an import deletes nothing.
 * 3. A row without an id in an export that has row ids. Its position may be the id of another row.
 * 4. The same rows under another file name. They would be stored twice.
 */
import {
  type AnyDocument,
  type DocumentValue,
  digestOf,
  encodeUtf8,
  toHex,
  toJson,
  toPlain,
} from "@kvs/codec/internal";
import { fieldOf } from "./field-values.ts";
import { valuesOf } from "./nested-members.ts";
import { shellWord } from "./shell-word.ts";
import type { SourceRecord } from "./source-record.ts";
import { findIfAllowed, idOf } from "./stored-ids.ts";
import type { SeriesTarget } from "./stored-points.ts";
import { TransferFailure } from "./transfer-failure.ts";

/** Digits of a record's number in the id that it gets. */
const ID_DIGITS = 9;
const LAST_NUMBER: number = 10 ** ID_DIGITS - 1;
const ROW_ID = /^([^]*):(\d{9})$/;
/** The changed rows that are remembered, in about 20 MB. A shift shows within the first few. */
const CHANGED_MAX = 100_000;
/** The earlier files that one search for a copy looks at. Each takes a query or two. */
const NAMES_MAX = 16;
/** What browsers and file managers add to the name of a second download, or of a copy. */
const COPY_MARK = /^Copy of |(?: ?\(\d+\)| (?:- )?copy(?: \d+)?)(?=\.[^.]*$)/i;

const NEW_IDS_ADVICE = "  give it an _id, or pass --name NAME for the ids of new records";

type Target = Pick<SeriesTarget, "find">;

/** The rows of an earlier import are in the way: they have to be deleted, or the file needs another name. */
export class RowsInTheWay extends TransferFailure {
  /** Finds the documents of the earlier import, in JSON. */
  readonly filter: string;

  constructor(message: string, name: string) {
    super(message);
    this.filter = toJson(rowsFilter(name, 1, LAST_NUMBER));
  }
}

/** In the order of the records, so that a collection has the order of its file. */
export function makeId(name: string, number: number): string {
  return `${name}:${String(number).padStart(ID_DIGITS, "0")}`;
}

/** The number of the record that got this id in a file of this name, if it is such an id. */
export function rowNumberOf(id: DocumentValue | undefined, name: string): number | undefined {
  const found = typeof id === "string" ? ROW_ID.exec(id) : null;
  return found?.[1] === name ? Number(found[2]) : undefined;
}

export async function hasRows(target: Target, name: string): Promise<boolean> {
  const filter = rowsFilter(name, 1, LAST_NUMBER);
  return (await findIfAllowed(target, { filter, limit: 1 })).length > 0;
}

/** Checks the first three rules. It gets all records of a file in their order, before any is stored. */
export class EarlierRows {
  readonly #target: Target;
  readonly #name: string;
  /** By the digest of their contents: the ids of stored rows, and the lines of records, that differ from their counterparts. */
  readonly #displaced = new Map<string, string>();
  readonly #arrived = new Map<string, number>();
  #lastNumber = 0;
  /** Whether the file has row ids of this name as its own ids, as an export of the collection has. */
  #isExport = false;
  /** The first record without an id whose position is that of a different stored row. */
  #clash: SourceRecord | undefined;
  #leftOver: string | undefined;
  #move: string | undefined;

  constructor(target: Target, name: string) {
    this.#target = target;
    this.#name = name;
  }

  async compare(records: readonly SourceRecord[]): Promise<void> {
    if (records.length === 0) return;
    const first = this.#lastNumber + 1;
    this.#lastNumber = records.at(-1)!.number;
    const stored = await readRows(this.#target, this.#name, first, this.#lastNumber);
    for (const record of records) {
      if (record.document === undefined) continue; // the import reports it
      const row = stored.get(record.number);
      const id = idOf(record.document);
      if (id === undefined) this.#compareRow(record, record.document, row);
      else if (rowNumberOf(id, this.#name) !== undefined) this.#isExport = true;
      else if (row !== undefined) this.#leftOver ??= makeId(this.#name, record.number);
    }
  }

  #compareRow(record: SourceRecord, document: object, row: object | undefined): void {
    const now = contentOf(document);
    const before = row && contentOf(row);
    if (now === before) return;
    if (before !== undefined) {
      this.#clash ??= record;
      const id = makeId(this.#name, record.number);
      this.#noteMove(this.#arrived.get(before), id);
      if (this.#displaced.size < CHANGED_MAX) this.#displaced.set(before, id);
    }
    this.#noteMove(record.line, this.#displaced.get(now));
    if (this.#arrived.size < CHANGED_MAX) this.#arrived.set(now, record.line);
  }

  #noteMove(line: number | undefined, id: string | undefined): void {
    if (line === undefined || id === undefined) return;
    this.#move ??= `rows have moved since the earlier import: the record in line ${line} is stored as ${id}`;
  }

  /** Call it after the last record. @throws {TransferFailure} if the file breaks a rule. */
  async check(): Promise<void> {
    const name = this.#name;
    if (this.#isExport) {
      if (this.#clash === undefined) return;
      const { line, number } = this.#clash;
      throw new TransferFailure(
        `the record in line ${line} has no _id, and would get that of another document, ${makeId(name, number)}; nothing was stored\n` +
          NEW_IDS_ADVICE,
      );
    }
    if (this.#move !== undefined) throw new RowsInTheWay(this.#move, name);
    const filter = rowsFilter(name, this.#lastNumber + 1, LAST_NUMBER);
    const [beyond] = await this.#target.find({ filter, limit: 1 });
    const id = this.#leftOver ?? (beyond && (idOf(beyond) as string));
    if (id === undefined) return;
    const message = `rows of the earlier import would be left over: no record of the file gets the id ${id}`;
    throw new RowsInTheWay(message, name);
  }
}

/**
 * Checks the third rule during an import into a collection without earlier rows. It keeps only the
 * range of each kind of id, so its memory does not grow with the file.
 */
export class MixedRowIds {
  readonly #name: string;
  readonly #made = { first: Infinity, last: 0, line: 0 };
  readonly #own = { first: Infinity, last: 0, line: 0 };

  constructor(name: string) {
    this.#name = name;
  }

  /** @throws {TransferFailure} if this record and an earlier one may have the same id. */
  note({ line, number }: SourceRecord, id: DocumentValue, isMade: boolean): void {
    const row = isMade ? number : rowNumberOf(id, this.#name);
    if (row === undefined) return;
    const [same, other] = isMade ? [this.#made, this.#own] : [this.#own, this.#made];
    same.first = Math.min(same.first, row);
    same.last = Math.max(same.last, row);
    same.line = line;
    if (row < other.first || row > other.last) return;
    throw new TransferFailure(
      `the record in line ${this.#made.line} has no _id, and the file has ids like the one that it would get\n${NEW_IDS_ADVICE}`,
    );
  }
}

/**
 * Checks the fourth rule with the first records of a file. It looks at the files whose names begin
 * like this one, such as `a.csv` for `a (1).csv`, and at the first files of the collection.
 *
 * @throws {TransferFailure} if the stored rows of another file equal these records, as far as both go.
 */
export async function refuseCopy(
  target: Target,
  name: string,
  records: readonly SourceRecord[],
): Promise<void> {
  const rows = records.filter(({ document }) => document && idOf(document) === undefined);
  if (rows.length === 0 || (await hasRows(target, name))) return;
  const original = name.replace(COPY_MARK, "");
  const stem = /^[^ (.]*/.exec(original)![0];
  const others = [...(await namesFrom(target, stem)), ...(await namesFrom(target, ""))];
  /** The share of equal rows among those that both files have. */
  const likeness = async (other: string, some: readonly SourceRecord[]): Promise<number> => {
    const stored = await readRows(target, other, some[0]!.number, some.at(-1)!.number);
    const equal = some.filter(
      ({ number, document }) =>
        stored.has(number) && contentOf(document!) === contentOf(stored.get(number)!),
    );
    return equal.length / Math.max(1, some.filter(({ number }) => stored.has(number)).length);
  };
  for (const other of new Set(others)) {
    // Stored rows may have been edited since. But the daily files of one source are alike without being copies.
    const isCopy =
      other.replace(COPY_MARK, "") === original
        ? (await likeness(other, rows)) > 0.5
        : (await likeness(other, rows.slice(0, 1))) === 1 && (await likeness(other, rows)) === 1;
    if (!isCopy) continue;
    throw new TransferFailure(
      `the file begins with records that were already imported from ${other}; nothing was stored\n` +
        `  pass --name ${shellWord(other)} to import only what is missing, or --name ${shellWord(name)} to store them again`,
    );
  }
}

/** The names in row ids from `start` on. It skips from name to name, and ends at an id of another kind. */
async function namesFrom(target: Target, start: string): Promise<string[]> {
  const names: string[] = [];
  while (names.length < NAMES_MAX) {
    const after = names.length === 0 ? start : makeId(names.at(-1)!, LAST_NUMBER);
    const query = { filter: { _id: { $gt: after } }, sort: { _id: 1 }, limit: 1 };
    const [next] = await findIfAllowed(target, query);
    const name = next && ROW_ID.exec(idOf(next) as string)?.[1];
    if (name === undefined) break;
    names.push(name);
  }
  return names;
}

function rowsFilter(name: string, first: number, last: number): object {
  return { _id: { $gte: makeId(name, first), $lte: makeId(name, last) } };
}

async function readRows(
  target: Target,
  name: string,
  first: number,
  last: number,
): Promise<Map<number | undefined, object>> {
  const rows = await target.find({ filter: rowsFilter(name, first, last) });
  return new Map(rows.map((row) => [rowNumberOf(idOf(row), name), row]));
}

/** A digest of a row without its id. It ignores the order of fields, and whether 7 is a string. */
function contentOf(document: object): string {
  const values = [...valuesOf(document as AnyDocument)].flatMap(([path, value]) =>
    path[0] === "_id" ? [] : `${path.join(".")}\0${fieldOf(toPlain(value))}`,
  );
  return toHex(digestOf(encodeUtf8(values.toSorted().join("\0"))));
}
