import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type FileHandle, open, readlink, realpath, stat, unlink } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { type ReadNotes } from "@kvs/codec/internal";
import {
  BYTE_ORDER_MARK,
  FEATURES_AFTER,
  FEATURES_BEFORE,
  featureOf,
  CsvWriter,
  RECORD_BYTES_MAX,
  type SourceFormat,
  columnsOf,
  exportedJson,
  formatOf,
} from "@kvs/transfer/internal";
import { descriptionOf } from "../document-ids.ts";
import {
  CommandFailure,
  type Invocation,
  Losses,
  callersPath,
  missingCollection,
} from "../invocation.ts";
import { withSource } from "../with-source.ts";
import type { JsonFlags } from "../output.ts";

/** Characters gathered before they are written. */
const CHUNK_CHARACTERS: number = 64 << 10;

/** The mode of a new file. An export holds the same data as the data directory. */
const OWNER_ONLY = 0o600;

export interface ExportFlags extends JsonFlags {
  readonly format?: SourceFormat;
  /** Of CSV: whether texts that look like formulas are written as they are. */
  readonly verbatim?: boolean;
  readonly bom?: boolean;
  readonly spreadsheet?: boolean;
}

/** How documents become the text of a file. */
export interface Layout {
  readonly textOf: (document: object) => string;
  readonly before: string;
  readonly between: string;
  readonly after: string;
  /** The file of a collection without documents. */
  readonly empty: string;
  /** Says, after the last document, what the file cannot hold. */
  readonly limits?: () => string | undefined;
}

/**
 * Writes all documents of a collection in the order in which `find` gives them: as JSON Lines, one JSON list, GeoJSON or CSV, as the
 * file's ending says. A file appears under its name when it is complete.
 *
 * @throws {CommandFailure} if there is no such collection: a backup is not replaced by nothing.
 */
export async function exportCollection(
  invocation: Invocation,
  collection: string,
  file: string,
  flags: ExportFlags,
): Promise<void> {
  const hasMark = flags.bom === true || flags.spreadsheet === true;
  const format =
    flags.format ?? (hasMark && file === "-" ? "csv" : exportFormatOf(file, collection));
  if (hasMark && format !== "csv") {
    throw new CommandFailure("--bom and --spreadsheet apply only to CSV; export to .csv");
  }
  if (format === "csv" && flags.extendedJson !== undefined) {
    throw new CommandFailure("--extended-json applies only to .jsonl and .json; CSV has no types");
  }
  const losses = new Losses();
  const onLoss = (text: string): void => losses.push(`kvsctl: ${text}`);
  const count = await withSource(invocation, async (database) => {
    const problem = await missingCollection(database, collection);
    if (problem !== undefined) throw new CommandFailure(`${problem}; nothing was exported`);
    if ((await descriptionOf(database, collection))?.rules !== undefined)
      process.stderr.write(
        `kvsctl: the export does not include the rules of ${collection}; save them with kvsctl rules show\n`,
      );
    const documents = (): AsyncIterable<object> =>
      database.collection(collection).find({}, { exact: true });
    const layout =
      format === "csv"
        ? csvLayout(
            new CsvWriter(
              await columnsOf(documents()),
              flags.verbatim === true,
              onLoss,
              flags.spreadsheet,
            ),
            hasMark,
          )
        : jsonLayout(format, flags, losses);
    const fill = (stream: Writable): Promise<number> => writeDocuments(documents(), layout, stream);
    const written = await (file === "-" ? fill(process.stdout) : intoFile(file, fill));
    const limits = layout.limits?.();
    if (limits !== undefined) process.stderr.write(`kvsctl: ${limits}\n`);
    return written;
  });
  losses.report();
  if (file === "-") return;
  if (invocation.output.isJson) await invocation.output.value({ exported: count });
  else await invocation.output.say(`exported ${count} documents to ${file}`);
}

function exportFormatOf(file: string, collection: string): SourceFormat {
  if (/\.(?:tsv|tab)$/i.test(file)) {
    throw new CommandFailure("tab-separated export is not supported; export to .csv");
  }
  const format = /\.geojsonl$/i.test(file) ? undefined : formatOf(file); // it would get no lines
  if (format !== undefined) return format;
  if (formatOf(collection) !== undefined) {
    throw new CommandFailure(`the file must come last: kvsctl export ${file} ${collection}`);
  }
  throw new CommandFailure(`${file} has an unknown extension; export to .jsonl, .json or .csv`);
}

export function jsonLayout(
  format: Exclude<SourceFormat, "csv">,
  { extendedJson }: JsonFlags,
  losses: Losses,
  jsonOf: typeof exportedJson = exportedJson,
): Layout {
  const textOf = (document: object): string => {
    const notes: ReadNotes = { losses: [] };
    const onLoss = (loss: string): void => void notes.losses.push(loss);
    const written = format === "geojson" ? featureOf(document, onLoss) : document;
    const text = jsonOf(written, extendedJson, notes);
    for (const loss of notes.losses) losses.push(`kvsctl: ${loss}`);
    if (text.length > RECORD_BYTES_MAX) {
      losses.push("kvsctl: a document's JSON is too long for kvsctl import to read back");
    }
    return text;
  };
  if (format === "geojson") {
    const [before, after] = [FEATURES_BEFORE, FEATURES_AFTER];
    return { textOf, before, between: ",\n", after, empty: before + after };
  }
  return format === "json"
    ? { textOf, before: "[\n", between: ",\n", after: "\n]\n", empty: "[\n\n]\n" }
    : { textOf, before: "", between: "\n", after: "\n", empty: "" };
}

function csvLayout(writer: CsvWriter, hasMark: boolean): Layout {
  const before = `${hasMark ? BYTE_ORDER_MARK : ""}${writer.header()}\r\n`;
  const textOf = (document: object): string => writer.record(document);
  return {
    textOf,
    before,
    between: "\r\n",
    after: "\r\n",
    empty: before,
    limits: () => writer.limits(),
  };
}

/** Lets `fill` write a file; a file that was there stays until the new one is whole and on disk. */
export async function intoFile<T>(
  file: string,
  fill: (stream: Writable) => Promise<T>,
): Promise<T> {
  const named = callersPath(file);
  const old = await stat(named).catch(() => undefined);
  try {
    // A pipe or a device is written to: a file must not take its place.
    if (old?.isFile() === false) return await fillFile(await open(named, "w"), fill, false);
    return await replaceFile(await targetOf(named), old?.mode ?? OWNER_ONLY, fill);
  } catch (error) {
    const { syscall, code } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    const isHeld = process.platform === "win32" && syscall === "rename";
    const advice = isHeld
      ? "close the program that has it open"
      : "check the directory, its permissions and the free disk space";
    throw new CommandFailure(`${file} cannot be written (${code}); ${advice}`, { cause: error });
  }
}

/**
 * Follows symbolic links, also to a file that does not exist. Replacing the link itself would put
 * the file on the wrong volume while the right one is not mounted.
 */
async function targetOf(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ELOOP") throw error;
    const target = await readlink(path).catch(() => undefined);
    if (target === undefined) return path;
    return targetOf(resolve(await realpath(dirname(path)), target));
  }
}

/** Writes beside the file and gives it the name at the end, so that one of both is there whenever the machine stops. */
async function replaceFile<T>(
  path: string,
  mode: number,
  fill: (stream: Writable) => Promise<T>,
): Promise<T> {
  const partial = `${path}.${randomBytes(4).toString("hex")}.partial`;
  const handle = await open(partial, "wx", mode);
  try {
    const result = await fillFile(handle, fill, true);
    const { renameFile } = await import("@kvs/node"); // an export to standard output does without
    await renameFile(partial, path);
    await syncName(path);
    return result;
  } catch (error) {
    await unlink(partial).catch(() => undefined);
    throw error;
  }
}

async function fillFile<T>(
  handle: FileHandle,
  fill: (stream: Writable) => Promise<T>,
  flush: boolean,
): Promise<T> {
  const stream = handle.createWriteStream({ flush }); // syncs before it closes
  const written = finished(stream);
  written.catch(() => undefined); // it may fail while `fill` waits for the database
  try {
    const result = await fill(stream);
    stream.end();
    await written;
    return result;
  } finally {
    stream.destroy();
  }
}

/** Makes the new name of a file last. Windows stores it with the file, and flushes only what is open for writing. */
async function syncName(path: string): Promise<void> {
  const holder = await (process.platform === "win32" ? open(path, "r+") : open(dirname(path), "r"));
  try {
    await holder.sync();
  } finally {
    await holder.close();
  }
}

export async function writeDocuments(
  documents: AsyncIterable<object>,
  { textOf, before, between, after, empty }: Layout,
  stream: Writable,
): Promise<number> {
  let count = 0;
  let text = before;
  for await (const document of documents) {
    text += `${count === 0 ? "" : between}${textOf(document)}`;
    count++;
    if (text.length < CHUNK_CHARACTERS) continue;
    await write(stream, text);
    text = "";
  }
  await write(stream, count > 0 ? text + after : empty);
  return count;
}

/** Waits while the reader is slow; ends with the error of a disk that is full. */
async function write(stream: Writable, text: string): Promise<void> {
  if (!stream.write(text)) await once(stream, "drain");
}
