import { createReadStream } from "node:fs";
import { basename } from "node:path";
import type { Readable } from "node:stream";
import { type ReadNotes, UnfitValue, fromJson, isDocument } from "@kvs/codec";
import { CommandFailure, callersPath, unreadable } from "../invocation.ts";
import type { Column } from "./csv-columns.ts";
import { JsonMembers, renameMembers } from "./json-members.ts";
import { isPath, nestMembers } from "./nested-members.ts";
import { type CsvTable, type CsvWishes, readCsv, readCsvStream, surveyCsv } from "./read-csv.ts";
import type { SourceFormat } from "./source-format.ts";
import type { SourceRecord } from "./source-record.ts";
import { splitJson, splitLines } from "./split-json.ts";
import { asUtf8 } from "./source-text.ts";
import { type RecordText, peek } from "./record-text.ts";

/** Where a format is known by. */
const HEAD_BYTES: number = 64 << 10;

/** A file or standard input, and how far it was read. */
export interface OpenSource {
  /** For ids: the file's name, without its folder. */
  readonly name: string;
  /** Whether the name tells which records these are: every pipe has the same. */
  readonly isNamed: boolean;
  /** Of all that will be read; `undefined` if nobody knows. */
  readonly totalBytes: number | undefined;
  readonly bytesRead: () => number;
  readonly records: AsyncIterable<SourceRecord>;
  /** Of CSV, once there is a record. */
  readonly columns: () => readonly Column[] | undefined;
  /** What the caller may not expect of its values, and the options that change it; once all were read. */
  readonly hints: () => readonly string[];
  /** Ends `records` early. */
  readonly stop: () => void;
}

/** What the caller says about a file. */
export interface SourceWishes extends CsvWishes {
  /** By the file's ending if absent; standard input is JSON. */
  readonly format: SourceFormat | undefined;
  readonly encoding: string | undefined;
  /** As of `fromJson`. */
  readonly isStrict?: boolean;
}

/**
 * Opens a file of JSON (a list of documents, or one after the other), JSON Lines or CSV, or standard
 * input. A file of CSV is read twice: first for the types of its columns.
 *
 * @param path "-" is standard input.
 * @param size Bytes of the file; `undefined` for what can be read once only.
 */
export function openSource(
  path: string,
  wishes: SourceWishes,
  size: number | undefined,
): OpenSource {
  const format = wishes.format ?? formatOf(path) ?? askForFormat(path);
  const isTwice = format === "csv" && size !== undefined;
  let stream: Readable | undefined;
  let isStopped = false;
  let bytes = 0;
  let table: CsvTable | undefined;
  const members = format === "csv" ? undefined : new JsonMembers(wishes);
  // Called by who reads at once: a stream that fails before anyone listens ends the process.
  const open = (): AsyncIterable<Uint8Array> => {
    stream = path === "-" ? process.stdin : createReadStream(callersPath(path));
    if (isStopped) stream.destroy();
    const counted = readBytes(stream, path, (length) => (bytes += length));
    return asUtf8(counted, path, wishes.encoding);
  };
  const readTable = async function* (): AsyncGenerator<SourceRecord> {
    if (!isTwice)
      yield* readCsvStream(await checkCsv(open(), path), wishes, (found) => (table = found));
    else {
      table = await surveyCsv(await checkCsv(open(), path), wishes);
      if (table !== undefined) yield* readCsv(open(), table);
    }
  };
  const { renames } = wishes;
  const records =
    format === "csv" || members === undefined
      ? readTable()
      : readJson(open, format, members, wishes.format === undefined ? path : undefined);
  return {
    name: path === "-" ? "stdin" : basename(path),
    isNamed: size !== undefined,
    totalBytes: isTwice ? 2 * size : size,
    bytesRead: () => bytes,
    records: reshaped(records, renames, format === "csv"),
    columns: () => table?.columns,
    hints: () => members?.hints() ?? table?.columns.flatMap((each) => hintsOn(each, renames)) ?? [],
    stop: () => {
      isStopped = true;
      stream?.destroy();
    },
  };
}

function hintsOn({ name, hints }: Column, renames: ReadonlyMap<string, string>): readonly string[] {
  if (renames.has(name) || !name.includes(".") || isPath(name)) return hints;
  return [
    ...hints,
    `${name} has a dot in its name, so filters cannot reach it; --rename gives it another`,
  ];
}

/** Members get their new names first, so that a column of CSV can be renamed to a path, or away from one. */
function reshaped(
  records: AsyncIterable<SourceRecord>,
  renames: ReadonlyMap<string, string>,
  isCsv: boolean,
): AsyncIterable<SourceRecord> {
  const renamed = (document: object): object =>
    renames.size === 0 ? document : renameMembers(document, renames);
  if (isCsv) return reshapeEach(records, (document) => nestMembers(renamed(document)));
  return renames.size === 0 ? records : reshapeEach(records, renamed);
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

/** The records of a stream of JSON; one that begins with a list is cut into its values, not into lines. */
async function* readJson(
  open: () => AsyncIterable<Uint8Array>,
  format: "json" | "jsonl",
  members: JsonMembers,
  guessedFor: string | undefined,
): AsyncGenerator<SourceRecord> {
  const begun = await peek(open(), HEAD_BYTES);
  const head = new TextDecoder().decode(begun.head); // leaves out a byte-order mark
  if (guessedFor !== undefined && !/^\s*[{[]/m.test(head) && head.trim() !== "") {
    const first = JSON.stringify(
      head
        .trimStart()
        .split(/[\r\n]/, 1)[0]!
        .slice(0, 40),
    );
    throw new CommandFailure(
      `${titleOf(guessedFor)} is no JSON, for it begins with ${first}; is it --format csv?`,
    );
  }
  const comment = format === "json" ? /^\s*(\/[/*][^\r\n]{0,40})/.exec(head)?.[1] : undefined;
  if (comment !== undefined) {
    const what = `a comment, ${JSON.stringify(comment)}, which JSON has not`;
    throw new CommandFailure(`the file begins with ${what}; import it without`);
  }
  const areLines = format === "jsonl" && !spansLines(head);
  yield* parseRecords(areLines ? splitLines(begun.chunks) : splitJson(begun.chunks), members);
}

/** Whether the first value is a list, or goes on behind the end of its line. */
function spansLines(head: string): boolean {
  const [line = "", ...others] = head.trimStart().split("\n");
  if (line.startsWith("[") || /[{[,]\s*$/.test(line)) return true;
  return others.length === 0 && /\r\s*\{/.test(line); // lines that end with CR alone
}

/** @throws {CommandFailure} if a file that is called CSV holds something else. */
async function checkCsv(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
): Promise<AsyncIterable<Uint8Array>> {
  const begun = await peek(chunks, HEAD_BYTES);
  const head = new TextDecoder().decode(begun.head);
  if (/^\s*(?:\[\s*)?\{\s*["}]/.test(head))
    throw new CommandFailure(`${titleOf(path)} is no CSV but JSON; say --format json`);
  if (/^\s*<(?:!doctype|html|\?xml)/i.test(head))
    throw new CommandFailure(`${titleOf(path)} is no CSV but a web page or XML`);
  return begun.chunks;
}

/** What a message calls a file. */
function titleOf(path: string): string {
  return path === "-" ? "standard input" : path;
}

const FORMATS: ReadonlyMap<string | undefined, SourceFormat> = new Map([
  ["json", "json"],
  ["jsonl", "jsonl"],
  ["ndjson", "jsonl"],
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
  throw new CommandFailure(
    isWorkbook
      ? `${path} is a workbook; save its sheet as CSV, and import that`
      : `the name ${path} has no known extension; say --format json, jsonl or csv`,
  );
}

async function* readBytes(
  stream: Readable,
  path: string,
  note: (length: number) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    for await (const chunk of stream as AsyncIterable<Uint8Array>) {
      note(chunk.length);
      yield chunk;
    }
  } catch (error) {
    const { code } = error as { readonly code?: unknown };
    if (code === "ERR_STREAM_PREMATURE_CLOSE") return; // `stop` was called
    throw unreadable(path, error);
  }
}

async function* parseRecords(
  records: AsyncIterable<RecordText>,
  members: JsonMembers,
): AsyncGenerator<SourceRecord> {
  let number = 0;
  for await (const { text, line, problem } of records) {
    number++;
    const parsed =
      problem === undefined ? parseDocument(text, line, members) : { problem, document: undefined };
    yield { number, line, size: text.length, ...parsed };
  }
}

function parseDocument(
  text: string,
  line: number,
  members: JsonMembers,
): Pick<SourceRecord, "document" | "problem" | "losses"> {
  const notes: ReadNotes = { losses: [] };
  try {
    const value = fromJson(text, notes, members.isStrict);
    if (isDocument(value)) {
      const document = members.read(value, line, notes);
      return { document, problem: undefined, losses: notes.losses };
    }
    return { document: undefined, problem: "a document is an object, not a bare value or a list" };
  } catch (error) {
    if (error instanceof UnfitValue) return { document: undefined, problem: error.message };
    const reason = error instanceof Error ? error.message : String(error);
    const problem = `not JSON: ${reason.replaceAll(/\s+/g, " ")}${adviceOn(text)}`;
    return { document: undefined, problem };
  }
}

/** Names the common mistakes for which the parser reports only a token or a position. */
function adviceOn(text: string): string {
  if (text.trimStart().startsWith("```")) return "; remove the Markdown fence";
  const [, bare] = /[:[,]\s*(-?(?:NaN|Infinity|None|undefined))\b/.exec(text) ?? [];
  if (bare !== undefined) return `; ${bare} is no JSON: write null`;
  const [, closing] = /,\s*([\]}])(?:[\s,\]}]|$)/.exec(text) ?? [];
  return closing === undefined ? "" : `; remove the comma before ${closing}`;
}
