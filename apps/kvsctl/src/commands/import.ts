import { existsSync, statSync } from "node:fs";
import {
  COLUMN_TYPES,
  type Column,
  type ColumnType,
  type DecimalMark,
  type ExistingPolicy,
  Importer,
  KnownMembers,
  RowsInTheWay,
  type SourceFormat,
  type SourceWishes,
  TakenId,
  type Tally,
  idPolicyOf,
  shellWord,
} from "@kvs/transfer/internal";
import { documentsOf, importTargetOf } from "../document-ids.ts";
import { explain } from "../explain.ts";
import { ImportProgress } from "../import/import-progress.ts";
import { type OpenSource, openSource } from "../import/open-source.ts";
import { CommandFailure, type Invocation, Losses, callersPath } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { type JsonFlags, type Output, counted } from "../output.ts";

/** Bad records named one by one; the rest is only counted. */
const PROBLEMS_SHOWN = 20;
/** Columns of a type that are named; the rest is only counted. */
const COLUMNS_SHOWN = 20;
/** Of a file with hundreds of columns nobody reads all. */
const HINTS_SHOWN = 20;
/** As a shell reports a program that Ctrl-C ended. */
const EXIT_INTERRUPTED = 130;
/** A second Ctrl-C within this time is the same one: a terminal delivers it twice through pnpm. */
const SAME_SIGNAL_MS = 2000;

export interface ImportFlags extends JsonFlags {
  readonly format?: SourceFormat;
  readonly encoding?: string;
  readonly stopOnError?: boolean;
  /** What ids begin with, in place of the file's name. */
  readonly name?: string;
  readonly replace?: boolean;
  readonly skip?: boolean;
  readonly resume?: boolean;
  readonly byTime?: boolean;
  /** Of CSV. */
  readonly header?: number;
  readonly footer?: number;
  readonly decimal?: DecimalMark;
  readonly type?: ReadonlyMap<string, ColumnType>;
  /** Of every format: a member's name by that in the file. */
  readonly rename?: ReadonlyMap<string, string>;
  readonly trim?: boolean;
  readonly unescape?: boolean;
  readonly quotes?: boolean;
  readonly null?: readonly string[];
  readonly timeZone?: string;
}

/** How an import ended. */
interface Ending {
  readonly isStopped: boolean;
  readonly seconds: number;
}

/**
 * Stores the records of a file as documents. Exit code 1 if there was a bad one, 130 if it was
 * stopped by Ctrl-C.
 */
export async function importFile(
  invocation: Invocation,
  collection: string,
  file: string,
  flags: ImportFlags,
): Promise<void> {
  const known = new KnownMembers();
  const wishes = { ...wishesOf(flags), storedTypes: known.storedTypes };
  const source = openSource(file, wishes, sizeOf(file, collection));
  const name = flags.name ?? source.name;
  const isNamed = source.isNamed || flags.name !== undefined;
  try {
    await withSource(invocation, async (database) => {
      const { totalBytes, bytesRead } = source;
      const isWanted = !invocation.output.isJson;
      const losses = new Losses();
      const progress = new ImportProgress({ totalBytes, bytesRead, isWanted });
      const into = documentsOf(database, collection);
      await known.load((limit) => into.find({ limit }, { exact: true }), name);
      const importer = new Importer({
        collection: await importTargetOf(database, collection),
        name,
        refusesCopy: source.isNamed && flags.name === undefined,
        onExisting: policyOf(flags, isNamed),
        ids: idPolicyOf(wishes) ?? (flags.extendedJson === undefined ? "as-stored" : "as-given"),
        matchesByTime: flags.byTime ?? false,
        reread: source.reread,
        stopsOnError: flags.stopOnError ?? false,
        onProblem: (text) => sayProblem(text, importer.tally.bad, progress),
        onLoss: (text) => losses.push(text),
        onStored: (tally) => progress.note(storedOf(tally)),
      });
      const records = known.compare(source.records);
      const ending = await run(importer, { ...source, records }, progress, { isNamed, collection });
      losses.report();
      const columns = source.columns() ?? [];
      const differences = known.hints(importer.hasTextIds, flags.replace ? wishes : undefined);
      const hints = [...source.hints(), ...importer.hints(), ...differences];
      await report(invocation, importer, { ...ending, isNamed, columns, hints });
    });
  } finally {
    source.stop();
  }
}

function wishesOf(flags: ImportFlags): SourceWishes {
  return {
    format: flags.format,
    encoding: flags.encoding,
    isStrict: flags.extendedJson !== undefined,
    headerLine: flags.header,
    footerLine: flags.footer,
    renames: flags.rename ?? new Map(),
    types: flags.type ?? new Map(),
    decimal: flags.decimal,
    trims: flags.trim ?? false,
    nullText: flags.null,
    unescapes: flags.unescape,
    quotes: flags.quotes,
    timeZone: flags.timeZone,
  };
}

/** Records of a pipe are new ones unless the caller says otherwise: its name tells nothing. */
function policyOf({ replace, skip, resume }: ImportFlags, isNamed: boolean): ExistingPolicy {
  if (replace === true) return "replace";
  if (skip === true) return "skip";
  return resume === true || isNamed ? "same" : "new";
}

function storedOf({ inserted, existing, replaced }: Tally): number {
  return inserted + existing + replaced;
}

async function run(
  importer: Importer,
  source: OpenSource,
  progress: ImportProgress,
  { isNamed, collection }: { readonly isNamed: boolean; readonly collection: string },
): Promise<Ending> {
  const startMs = performance.now();
  let stoppedMs: number | undefined;
  const stop = (): void => {
    const nowMs = performance.now();
    if (stoppedMs !== undefined && nowMs - stoppedMs > SAME_SIGNAL_MS) {
      progress.stop();
      process.exit(EXIT_INTERRUPTED);
    }
    stoppedMs ??= nowMs;
    importer.stop();
    source.stop();
  };
  process.on("SIGINT", stop);
  try {
    await importer.run(source.records);
  } catch (error) {
    if (error instanceof TakenId) throw choice(error, importer);
    if (error instanceof RowsInTheWay) throw wayOut(error, collection);
    if (storedOf(importer.tally) === 0) throw error;
    const message = `${explain(error)}\n  ${advice(importer, isNamed)}`;
    throw new CommandFailure(message, { cause: error });
  } finally {
    progress.stop();
    process.off("SIGINT", stop);
  }
  const seconds = Math.max(0.001, (performance.now() - startMs) / 1000);
  return { isStopped: stoppedMs !== undefined, seconds };
}

/** What a caller can choose who imports records whose ids are taken. */
function choice(error: TakenId, { tally, isIntoSeries }: Importer): CommandFailure {
  const { inserted } = tally;
  const stored =
    inserted === 0
      ? "nothing was"
      : `${counted(inserted, "document")} from the file ${inserted === 1 ? "was" : "were"}`;
  const choices = error.isEqual
    ? ["--resume       to continue an interrupted import"]
    : [
        "--replace      to overwrite the existing documents",
        "--skip         to keep the existing documents, and import only the others",
      ];
  if (error.isMade)
    choices.push(
      "--name NAME    to import the records as new documents, with ids that start with NAME",
    );
  else if (isIntoSeries)
    choices.push(
      "--by-time      to store a record as a new point if its time or series differs, even with the same id",
    );
  const lines = [`${error.message}; ${stored} stored`, ...choices];
  return new CommandFailure(lines.join("\n  "), { cause: error });
}

/** What a caller can do whose file no longer matches the rows of its earlier import. */
function wayOut(error: RowsInTheWay, collection: string): CommandFailure {
  const lines = [
    `${error.message}; nothing was stored`,
    "to replace the earlier import, delete its documents and import the file again:",
    `  kvsctl delete ${shellWord(collection)} --filter ${shellWord(error.filter)}`,
    "to add the records as new documents, pass --name NAME",
  ];
  return new CommandFailure(lines.join("\n  "), { cause: error });
}

/** How far an import came that did not come to its end, and how to go on. */
function advice({ tally, isRepeatable }: Importer, isNamed: boolean): string {
  const command = isNamed ? "the same command" : "the same command with --resume";
  const who = isRepeatable ? "" : " as an account that can also read the collection";
  return (
    `stored ${counted(storedOf(tally), "document")} from the file; ` +
    `to import the rest, run ${command}${who}`
  );
}

function sayProblem(text: string, count: number, progress: ImportProgress): void {
  if (count <= PROBLEMS_SHOWN) progress.say(text);
  if (count === PROBLEMS_SHOWN + 1) progress.say("further bad records are counted, but not shown");
}

async function report(
  { output }: Invocation,
  importer: Importer,
  ending: Ending &
    Pick<OpenSource, "isNamed"> & {
      readonly columns: readonly Column[];
      readonly hints: readonly string[];
    },
): Promise<void> {
  const { tally } = importer;
  const { seconds, isStopped, isNamed, columns, hints } = ending;
  const documentsPerSecond = Math.round(storedOf(tally) / seconds);
  if (output.isJson) {
    const types = Object.fromEntries(columns.map(({ name, type }) => [name, type]));
    const rate = { seconds: Number(seconds.toFixed(3)), documentsPerSecond };
    await output.value({
      ...tally,
      ...rate,
      ...(columns.length === 0 ? {} : { columns: types }),
      ...(hints.length === 0 ? {} : { hints }),
    });
  } else {
    const existing = tally.existing === 0 ? "" : `, ${tally.existing} already present`;
    const replaced = tally.replaced === 0 ? "" : `, ${tally.replaced} replaced`;
    const bad = tally.bad === 0 ? "" : `, ${tally.bad} bad`;
    const rate = `${seconds.toFixed(1)} s, ${documentsPerSecond} documents/s`;
    await output.say(
      `imported ${counted(tally.inserted, "document")}${existing}${replaced}${bad} (${rate})`,
    );
    await sayColumns(output, columns);
    await sayHints(output, hints);
  }
  if (isStopped) process.stderr.write(`kvsctl: stopped; ${advice(importer, isNamed)}\n`);
  if (isStopped) process.exitCode = EXIT_INTERRUPTED;
  else if (tally.bad > 0) process.exitCode = 1;
}

const PLURALS = {
  text: "text",
  number: "numbers",
  double: "doubles",
  long: "longs",
  decimal: "decimals",
  objectId: "ObjectIds",
  boolean: "booleans",
  date: "dates",
  dmy: "dates, day first",
  mdy: "dates, month first",
  excel: "dates, as Excel serial numbers",
  unix: "dates, as seconds since 1970",
  "unix-ms": "dates, as milliseconds since 1970",
  "unix-us": "dates, as microseconds since 1970",
  "unix-ns": "dates, as nanoseconds since 1970",
  json: "JSON",
} as const;

async function sayHints(output: Output, hints: readonly string[]): Promise<void> {
  for (const hint of hints.slice(0, HINTS_SHOWN)) await output.say(`  ${hint}`);
  const more = hints.length - HINTS_SHOWN;
  if (more > 0) await output.say(`  ${more} more hints; --json shows all of them`);
}

/** Tells the types of the columns of CSV. */
async function sayColumns(output: Output, columns: readonly Column[]): Promise<void> {
  for (const type of COLUMN_TYPES) {
    const names = columns.flatMap((column) => (column.type === type ? column.name : []));
    if (names.length === 0) continue;
    const shown = names.slice(0, COLUMNS_SHOWN).join(", ");
    const others = names.length > COLUMNS_SHOWN ? ` and ${names.length - COLUMNS_SHOWN} more` : "";
    await output.say(`  columns of ${PLURALS[type]}: ${shown}${others}`);
  }
}

function sizeOf(file: string, collection: string): number | undefined {
  if (file === "-") return undefined;
  const stats = statSync(callersPath(file), { throwIfNoEntry: false });
  if (stats === undefined) {
    const isSwapped = existsSync(callersPath(collection));
    const hint = isSwapped ? `; the file must come last: kvsctl import ${file} ${collection}` : "";
    throw new CommandFailure(`the file ${file} does not exist${hint}`);
  }
  return stats.isFile() ? stats.size : undefined;
}
