import { type ReadNotes, UnfitValue, fromJson, isDocument } from "@kvs/codec/internal";
import { TransferFailure } from "./transfer-failure.ts";
import { type Column, hasNames } from "./csv-columns.ts";
import {
  beginsWithFeatures,
  gatherProperties,
  listOfFeatures,
  spreadProperties,
} from "./geojson.ts";
import { JsonMembers, renameMembers } from "./json-members.ts";
import { checkTimeZone } from "./local-times.ts";
import { type CsvTable, type CsvWishes, readCsv, readCsvStream, surveyCsv } from "./read-csv.ts";
import type { SourceFormat } from "./source-format.ts";
import type { SourceRecord } from "./source-record.ts";
import { splitJson, splitLines } from "./split-json.ts";
import { asUtf8 } from "./source-text.ts";
import { type Begun, type RecordText, peek } from "./record-text.ts";

/** Where a format is known by. */
const HEAD_BYTES: number = 64 << 10;

/** Where bytes come from. */
export interface SourceFile {
  /** For messages, and for the format. "-" is standard input. */
  readonly path: string;
  /** Whether `open` may be called a second time. */
  readonly isRepeatable: boolean;
  /** Whether these are only the first lines of the file, as in a preview. */
  readonly isCut?: boolean;
  /** The result is read at once: a stream of Node.js that fails before anyone listens ends the process. */
  readonly open: () => AsyncIterable<Uint8Array>;
}

/** The records of a file, and what was found out about them. */
export interface RecordSource {
  readonly records: AsyncIterable<SourceRecord>;
  /** How often the file is read from its beginning. */
  readonly passCount: number;
  /** Whether the records are features of GeoJSON, once there is one. */
  readonly areFeatures: () => boolean;
  /** Of CSV, once there is a record. */
  readonly columns: () => readonly Column[] | undefined;
  /** What the caller may not expect of its values, and the options that change it; once all were read. */
  readonly hints: () => readonly string[];
}

/** What the caller says about a file. */
export interface SourceWishes extends CsvWishes {
  /** By the file's ending if absent; standard input is JSON. */
  readonly format: SourceFormat | undefined;
  readonly encoding: string | undefined;
  /** As of `fromJson`. */
  readonly isStrict?: boolean;
}

const NO_WISHES: SourceWishes = {
  format: undefined,
  encoding: undefined,
  headerLine: undefined,
  footerLine: undefined,
  renames: new Map(),
  types: new Map(),
  decimal: undefined,
  trims: false,
  nullText: undefined,
};

const NAMELESS = "the first line was used as the header; if it is a record, pass --header 0";

/**
 * Reads JSON (a list of documents, or one after the other), JSON Lines, GeoJSON or CSV. CSV is read twice if the file allows it: first for
 * the types of its columns.
 *
 * @throws {TransferFailure} if the format is not known. Reading the records may throw it too.
 */
export function readSource(file: SourceFile, options: Partial<SourceWishes> = {}): RecordSource {
  const { path } = file;
  const wishes = { ...NO_WISHES, ...options };
  const format = wishes.format ?? formatOf(path) ?? askForFormat(path);
  if (wishes.timeZone !== undefined) checkTimeZone(wishes.timeZone);
  const isTwice = format === "csv" && file.isRepeatable;
  let table: CsvTable | undefined;
  const members = format === "csv" ? undefined : new JsonMembers(wishes);
  const open = (): AsyncIterable<Uint8Array> => asUtf8(file.open(), path, wishes.encoding);
  const readTable = async function* (): AsyncGenerator<SourceRecord> {
    if (!isTwice) yield* readCsvStream(checkCsv(open(), path), wishes, (found) => (table = found));
    else {
      table = await surveyCsv(() => checkCsv(open(), path), wishes, file.isCut !== true);
      if (table !== undefined) yield* readCsv(open(), table);
    }
  };
  const { renames } = wishes;
  let areFeatures = format === "geojson";
  const readValues = async function* (known: JsonMembers): AsyncGenerator<SourceRecord> {
    const begun = await peek(open(), HEAD_BYTES);
    const guessedFor = wishes.format === undefined ? path : undefined;
    // A line of JSON Lines is a document, whatever it holds.
    const mayBeMap = guessedFor !== undefined && (format === "json" || path === "-");
    const isMap = (areFeatures || mayBeMap) && beginsWithFeatures(begun.head, !areFeatures);
    areFeatures ||= isMap;
    const texts = isMap
      ? splitJson(listOfFeatures(begun.chunks))
      : splitValues(begun, format, guessedFor);
    const parsed = parseRecords(texts, known, areFeatures);
    const records =
      renames.size === 0 ? parsed : reshapeEach(parsed, (each) => renameMembers(each, renames));
    yield* areFeatures ? reshapeEach(records, gatherProperties) : records;
  };
  return {
    records: members === undefined ? readTable() : readValues(members),
    areFeatures: () => areFeatures,
    passCount: isTwice ? 2 : 1,
    columns: () => table?.columns,
    hints: () => members?.hints() ?? (table === undefined ? [] : hintsOnTable(table)),
  };
}

function hintsOnTable(table: CsvTable): string[] {
  const hints = [...table.hints, ...table.columns.flatMap(hintsOn)];
  return hasNames(table.columns) ? hints : [NAMELESS, ...hints];
}

function hintsOn({ name, field, path, hints }: Column): readonly string[] {
  if (path.some((part) => /\[\d+\]$/.test(String(part)))) {
    const reason = "its positions do not count from 0 without a gap";
    return [
      ...hints,
      `${name} is not stored in a list, because ${reason}; change the name with --rename`,
    ];
  }
  if (path.length > 1 || !field.includes(".")) return hints;
  return [
    ...hints,
    `${name} has a dot in its name, so filters cannot refer to it; change the name with --rename`,
  ];
}

async function* reshapeEach(
  records: AsyncIterable<SourceRecord>,
  reshape: (document: object) => object,
): AsyncGenerator<SourceRecord> {
  for await (const record of records) {
    const { document } = record;
    if (document === undefined) yield record;
    else yield { ...record, ...attempt(() => reshape(document)) };
  }
}

/** A document, or why its record has none. */
function attempt(read: () => object): Pick<SourceRecord, "document" | "problem"> {
  try {
    return { document: read(), problem: undefined };
  } catch (error) {
    if (error instanceof UnfitValue) return { document: undefined, problem: error.message };
    throw error;
  }
}

/** The values of a stream of JSON; one that begins with a list is cut into its values, not into lines. */
function splitValues(
  begun: Begun,
  format: SourceFormat,
  guessedFor: string | undefined,
): AsyncIterable<RecordText> {
  const head = new TextDecoder().decode(begun.head); // leaves out a byte-order mark
  if (guessedFor !== undefined && !/^\s*[{[]/m.test(head) && head.trim() !== "") {
    const first = JSON.stringify(
      head
        .trimStart()
        .split(/[\r\n]/, 1)[0]!
        .slice(0, 40),
    );
    throw new TransferFailure(
      `${titleOf(guessedFor)} is not JSON: it begins with ${first}; if it is CSV, pass --format csv`,
    );
  }
  const comment = format === "json" ? /^\s*(\/[/*][^\r\n]{0,40})/.exec(head)?.[1] : undefined;
  if (comment !== undefined) {
    const what = `a comment, ${JSON.stringify(comment)}, which JSON does not allow`;
    throw new TransferFailure(`the file begins with ${what}; remove the comment`);
  }
  const areLines = format === "jsonl" && !spansLines(head);
  return areLines ? splitLines(begun.chunks) : splitJson(begun.chunks);
}

/** Whether the first value is a list, or goes on behind the end of its line. */
function spansLines(head: string): boolean {
  const [line = "", ...others] = head.trimStart().split("\n");
  if (line.startsWith("[") || /[{[,]\s*$/.test(line)) return true;
  return others.length === 0 && /\r\s*\{/.test(line); // lines that end with CR alone
}

/** @throws {TransferFailure} if a file that is called CSV holds something else. */
async function* checkCsv(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
): AsyncGenerator<Uint8Array> {
  const begun = await peek(chunks, HEAD_BYTES);
  const head = new TextDecoder().decode(begun.head);
  if (/^\s*(?:\[\s*)?\{\s*["}]/.test(head))
    throw new TransferFailure(`${titleOf(path)} contains JSON, not CSV; pass --format json`);
  if (/^\s*<(?:!doctype|html|\?xml)/i.test(head))
    throw new TransferFailure(`${titleOf(path)} contains HTML or XML, not CSV`);
  yield* begun.chunks;
}

/** What a message calls a file. */
function titleOf(path: string): string {
  return path === "-" ? "standard input" : path;
}

const FORMATS: ReadonlyMap<string | undefined, SourceFormat> = new Map([
  ["json", "json"],
  ["jsonl", "jsonl"],
  ["ndjson", "jsonl"],
  ["geojson", "geojson"],
  ["geojsonl", "geojson"],
  ["csv", "csv"],
  ["tsv", "csv"],
  ["tab", "csv"],
]);

/** What the ending of a file's name says of it; a pipe has JSON Lines. */
export function formatOf(path: string): SourceFormat | undefined {
  return path === "-" ? "jsonl" : FORMATS.get(/\.([^./]+)$/.exec(path)?.[1]?.toLowerCase());
}

function askForFormat(path: string): never {
  const isWorkbook = /\.(?:xlsx?|xlsm|ods|numbers)$/i.test(path);
  throw new TransferFailure(
    isWorkbook
      ? `${path} is a workbook; save its sheet as CSV, and import that`
      : `${path} has an unknown extension; pass --format json, jsonl or csv`,
  );
}

async function* parseRecords(
  records: AsyncIterable<RecordText>,
  members: JsonMembers,
  areFeatures: boolean,
): AsyncGenerator<SourceRecord> {
  let number = 0;
  for await (const { text, line, problem } of records) {
    number++;
    const parsed =
      problem === undefined
        ? parseDocument(text, line, members, areFeatures)
        : { problem, document: undefined };
    yield { number, line, size: text.length, ...parsed };
  }
}

function parseDocument(
  text: string,
  line: number,
  members: JsonMembers,
  isFeature: boolean,
): Pick<SourceRecord, "document" | "problem" | "losses"> {
  const notes: ReadNotes = { losses: [] };
  try {
    const value = fromJson(text, notes, members.isStrict ? "strict" : "own");
    if (isDocument(value)) {
      const document = members.read(isFeature ? spreadProperties(value) : value, line, notes);
      return { document, problem: undefined, losses: notes.losses };
    }
    return {
      document: undefined,
      problem: "a document must be an object, not a single value or an array",
    };
  } catch (error) {
    if (error instanceof UnfitValue) return { document: undefined, problem: error.message };
    const reason = error instanceof Error ? error.message : String(error);
    const problem = `invalid JSON: ${reason.replaceAll(/\s+/g, " ")}${adviceOn(text)}`;
    return { document: undefined, problem };
  }
}

/** Names the common mistakes for which the parser reports only a token or a position. */
function adviceOn(text: string): string {
  if (text.trimStart().startsWith("```")) return "; remove the Markdown fence";
  const [, bare] = /[:[,]\s*(-?(?:NaN|Infinity|None|undefined))\b/.exec(text) ?? [];
  if (bare !== undefined) return `; ${bare} is not allowed in JSON, so use null`;
  const [, closing] = /,\s*([\]}])(?:[\s,\]}]|$)/.exec(text) ?? [];
  return closing === undefined ? "" : `; remove the comma before ${closing}`;
}
