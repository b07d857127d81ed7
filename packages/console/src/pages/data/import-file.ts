/** Reads a file of the browser with `@kvs/transfer`, and stores its records through the HTTP API. */
import {
  type AnyDocument,
  type DocumentValue,
  encodeValueKey,
  memberOf,
  toHex,
  utf8Length,
} from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import {
  type Column,
  type ExistingPolicy,
  type ImportTarget,
  Importer,
  KnownMembers,
  type RecordSource,
  type SourceRecord,
  type SourceWishes,
  type Tally,
  idPolicyOf,
  readSource,
  spreadProperties,
} from "@kvs/transfer/internal";
import { isApiError } from "../../api/api-error.ts";
import { type Api, type Page } from "../../api/api.ts";
import { type CollectionOptions, loadOptions } from "../../api/collection-options.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
  findPage,
} from "../../api/documents.ts";

/** The page is drawn between two chunks. */
const CHUNK_BYTES = 128 << 10;
const PREVIEW_BYTES = 512 << 10;
const PREVIEW_RECORDS = 5;
const PROBLEMS_SHOWN = 100;
/** As docs/http.md states it. A proxy or the server may hang up on a longer body, and then nobody would know why. */
const BODY_BYTES_MAX = 4 << 20;
const ATTEMPTS_MAX = 8;
const RETRY_MS = 500;

export type Wishes = Partial<SourceWishes>;

export interface Preview {
  /** Absent for JSON. */
  readonly columns: readonly Column[] | undefined;
  readonly documents: readonly AnyDocument[];
  readonly problems: readonly string[];
  readonly hints: readonly string[];
  /** Where the records differ from the documents that the collection has. */
  readonly differences: readonly string[];
  readonly recordCount: number;
  /** Whether the whole file was looked at. */
  readonly isWhole: boolean;
}

/** What the beginning of a file would become, and how it differs from the collection. @throws {TransferFailure} */
export async function previewFile(
  api: Api,
  plan: ImportPlan,
  signal: AbortSignal,
): Promise<Preview> {
  const { file, wishes } = plan;
  const known = await loadKnown(api, plan, signal);
  const isWhole = file.size <= PREVIEW_BYTES;
  const head = isWhole ? file : file.slice(0, await endOfLine(file.slice(0, PREVIEW_BYTES)));
  const source = readSource(
    { path: file.name, isRepeatable: true, isCut: !isWhole, open: () => chunksOf(head, signal) },
    { ...wishes, storedTypes: known.storedTypes },
  );
  const records: SourceRecord[] = [];
  for await (const record of known.compare(source.records)) records.push(record);
  if (!isWhole) records.splice(source.columns() ? -1 : -2); // one may be cut off, and a list of JSON is not closed
  const documents = records.flatMap(({ document }) =>
    document === undefined ? [] : [document as AnyDocument],
  );
  const [loss] = records.flatMap(({ line, losses = [] }) =>
    losses.map((text) => `line ${line}: ${text}`),
  );
  const first = documents.slice(0, PREVIEW_RECORDS);
  return {
    columns: source.columns(),
    documents: source.areFeatures() ? first.map(spreadProperties) : first,
    problems: records.flatMap(({ number, line, problem }) =>
      problem === undefined ? [] : [`record ${number}, line ${line}: ${problem}`],
    ),
    hints: [...(loss === undefined ? [] : [loss]), ...source.hints()],
    differences: differencesOf(known, plan),
    recordCount: records.length,
    isWhole,
  };
}

/** The fields of the collection's first documents. */
async function loadKnown(api: Api, plan: ImportPlan, signal: AbortSignal): Promise<KnownMembers> {
  const known = new KnownMembers();
  if (Object.values(plan.into).includes("")) return known;
  await known.load(async function* (limit) {
    const page = await findPage(api, plan.into, { limit }, signal).catch((error: unknown) => {
      // The name may be half typed, or the role may only write. After other failures, the types would be wrong.
      if (!isApiError(error) || error.retryable) throw error;
    });
    yield* page?.documents ?? [];
  }, plan.idPrefix);
  return known;
}

function differencesOf(known: KnownMembers, { wishes, onExisting }: ImportPlan): string[] {
  return known.hints(idPolicyOf(wishes) === "text", onExisting === "replace" ? wishes : undefined);
}

/** The place behind the last line feed, which in UTF-16 may be followed by a zero. */
async function endOfLine(head: Blob): Promise<number> {
  const bytes = new Uint8Array(await head.arrayBuffer());
  const end = bytes.lastIndexOf(0x0a) + 1;
  if (end === 0) return bytes.length;
  return end % 2 === 1 && bytes[end] === 0 ? end + 1 : end;
}

async function* chunksOf(
  blob: Blob,
  signal: AbortSignal,
  onRead?: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < blob.size; at += CHUNK_BYTES) {
    const chunk = await blob
      .slice(at, at + CHUNK_BYTES)
      .arrayBuffer()
      .catch((cause: unknown) => {
        throw new Error("the file cannot be read; if it has changed, choose it again", { cause });
      });
    signal.throwIfAborted();
    onRead?.(chunk.byteLength);
    yield new Uint8Array(chunk);
  }
}

export interface ImportPlan {
  readonly file: File;
  readonly into: CollectionName;
  readonly wishes: Wishes;
  readonly onExisting: ExistingPolicy;
  /** What the ids of records without one begin with. */
  readonly idPrefix: string;
  /** Whether to store records that the collection already has from a file of another name. */
  readonly allowsCopy: boolean;
  readonly matchesByTime: boolean;
}

export interface ImportState {
  readonly into: CollectionName;
  readonly phase: "running" | "done" | "stopped" | "failed";
  /** Of the reading, from 0 to 1. */
  readonly share: number;
  readonly tally: Tally;
  /** The first bad records, each with its line. */
  readonly problems: readonly string[];
  readonly hints: readonly string[];
  readonly error?: unknown;
}

/** Never rejects. Its last report has the end. The ids make a repeated import store only what is missing. */
export async function importFile(
  api: Api,
  plan: ImportPlan,
  signal: AbortSignal,
  report: (state: ImportState) => void,
): Promise<void> {
  const { file, into } = plan;
  const [problems, losses]: [string[], string[]] = [[], []];
  let [readBytes, totalBytes] = [0, 1];
  let importer: Importer | undefined;
  const tell = (phase: ImportState["phase"], more?: Partial<ImportState>): void =>
    report({
      into,
      phase,
      share: readBytes / totalBytes,
      tally: { inserted: 0, existing: 0, replaced: 0, bad: 0, ...importer?.tally },
      problems,
      hints: [],
      ...more,
    });
  const sourceOf = (
    { storedTypes }: KnownMembers,
    onRead?: (bytes: number) => void,
  ): RecordSource =>
    readSource(
      { path: file.name, isRepeatable: true, open: () => chunksOf(file, signal, onRead) },
      { ...plan.wishes, storedTypes },
    );
  const importerOf = (options: CollectionOptions, known: KnownMembers): Importer =>
    new Importer({
      collection: targetOf(api, into, options),
      name: plan.idPrefix,
      refusesCopy: !plan.allowsCopy && plan.idPrefix === file.name,
      onExisting: plan.onExisting,
      ids: idPolicyOf(plan.wishes) ?? "as-given",
      matchesByTime: plan.matchesByTime,
      reread: () => sourceOf(known).records,
      stopsOnError: false,
      onProblem: (text) => problems.length < PROBLEMS_SHOWN && problems.push(text),
      onLoss: (text) => losses.length < PREVIEW_RECORDS && losses.push(text),
      onStored: () => tell("running"),
    });
  const onRead = (bytes: number): void => {
    readBytes += bytes;
    tell("running");
  };
  signal.addEventListener("abort", () => importer?.stop());
  tell("running");
  try {
    const known = await loadKnown(api, plan, signal);
    importer = importerOf(await loadOptions(api, into, signal), known);
    const source = sourceOf(known, onRead);
    totalBytes = Math.max(1, source.passCount * file.size);
    await importer.run(known.compare(source.records));
    const differences = differencesOf(known, plan);
    tell(signal.aborted ? "stopped" : "done", {
      hints: [...losses, ...source.hints(), ...importer.hints(), ...differences],
    });
  } catch (error) {
    if (error === signal.reason) tell("stopped");
    else tell("failed", { error });
  }
}

function targetOf(api: Api, name: CollectionName, options: CollectionOptions): ImportTarget {
  const post = async (route: string, value: unknown): Promise<void> => {
    const body = exactBody(value);
    if (utf8Length(body) > BODY_BYTES_MAX) {
      const message = "the record exceeds the console's limit of 4 MiB; use kvsctl import instead";
      throw new KvsError("HTTP_TOO_LARGE", message, { outcome: "none" });
    }
    await patiently(() => api.post(`${collectionPath(name)}/${route}`, { body }));
  };
  const find = async (query: object, route = "find"): Promise<AnyDocument[]> => {
    const asked = { ...exactAnswer<Page<AnyDocument>>(), body: exactBody(query) };
    const found: AnyDocument[] = [];
    for await (const { items } of api.pages("POST", `${collectionPath(name)}/${route}`, asked))
      found.push(...items);
    return found;
  };
  const get = gathered((ids) => find({ filter: { _id: { $in: ids } } }));
  return {
    options,
    find: (query) => patiently(() => find(query), true),
    aggregate: (pipeline) => patiently(() => find({ pipeline }, "aggregate"), true),
    replaceOne: (filter, replacement) => post("replaceOne", { filter, replacement }),
    insertMany: (documents) => post("documents", documents),
    put: (id, replacement) =>
      post("replaceOne", { filter: { _id: { $eq: id } }, replacement, upsert: true }),
    get,
    has: async (id) => (await get(id)) !== undefined,
  };
}

/** The ids that are asked for in one turn are found by one query. */
function gathered(
  find: (ids: readonly DocumentValue[]) => Promise<AnyDocument[]>,
): ImportTarget["get"] {
  let batch:
    | { readonly ids: DocumentValue[]; readonly found: Promise<Map<string, AnyDocument>> }
    | undefined;
  return async (id) => {
    batch ??= {
      ids: [],
      found: Promise.resolve().then(async () => {
        const { ids } = batch!;
        batch = undefined;
        const documents = await patiently(() => find(ids), true);
        return new Map(documents.map((document) => [keyOf(memberOf(document, "_id")!), document]));
      }),
    };
    batch.ids.push(id);
    return (await batch.found).get(keyOf(id));
  };
}

function keyOf(id: DocumentValue): string {
  return toHex(encodeValueKey(id));
}

/** Waits out a rate limit or an election. Other failures go to the importer, which looks whether a write of unknown outcome has happened. */
async function patiently<T>(call: () => Promise<T>, isRead = false): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      if (!isApiError(error)) throw error;
      const outcome = isRead ? "none" : error.outcome;
      if (!error.retryable || outcome !== "none" || attempt === ATTEMPTS_MAX)
        throw new KvsError(error.code, error.message, { outcome, cause: error });
      await new Promise((resolve) => setTimeout(resolve, attempt * RETRY_MS));
    }
  }
}

/** The messages of `@kvs/transfer` name kvsctl's flags. These are the fields of the form that stand for them. */
const FIELDS_OF_FLAGS: readonly (readonly [RegExp, string])[] = [
  [
    /pass --name (.+) to import only what is missing, or --name .+ to store them again/,
    "under “Options”, let new ids begin with $1 to import only what is missing, or choose “Allow a copy”",
  ],
  [/pass --name NAME for the ids of new records/, "change “New ids begin with” under “Options”"],
  [/remove the option --type for the id/, "leave the type of the id as it was"],
  [/ with --type$/, " in the preview"],
  [/(?<=, or )pass (?=--type)/g, ""],
  [/\b(?:pass|specify the decimal separator with) (?=--)/g, "under “Options”, choose "],
  [/--type (.+?)=dmy or \1=mdy\b/g, "the type “dmy” or “mdy” for $1"],
  [
    /--type (.+?)=(text|number|double|long|decimal|objectId|boolean|date|dmy|mdy|excel|unix(?:-[mun]s)?|json)\b/g,
    "the type “$2” for $1",
  ],
  [/change the name with --rename/g, "give it a new field name"],
  [/--rename \S+=NEW|--rename(?! )/g, "a new field name"],
  [/--rename /g, "the field name "],
  [/--(header|footer) (\d+)/g, "the $1 line $2"],
  [/--decimal ([.,])/g, "the decimal mark “$1”"],
  [/--(encoding|format) (?=windows|json|geojson|csv)/g, "the $1 "],
  [/--encoding/g, "“Encoding”"],
  [/--by-time/g, "“Points share ids”"],
  [/--unescape/g, "“Escapes for spreadsheets: Remove”"],
  [/--no-unescape/g, "“Keep”"],
  [/--no-quotes/g, "“Quotes: Are ordinary characters”"],
  [/--quotes/g, "“Quotes: Enclose fields”"],
  [/--trim/g, "“Trim whitespace”"],
  [/--null TEXT/g, "“Text for missing values”"],
  [/; unpack it: .*$/, "; unpack it"],
  [/:\n\s*/g, ": "],
  [/\n\s*/g, "; "],
];

/** An argument of a flag that the message has quoted for a shell. */
const QUOTED_ARGUMENT = /(?<=--type |--rename |--name |' or )'((?:'\\''|[^'])+)'/g;

export function inWordsOfForm(message: string): string {
  const unquoted = message.replaceAll(QUOTED_ARGUMENT, (_, word: string) =>
    word.replaceAll("'\\''", "'"),
  );
  return FIELDS_OF_FLAGS.reduce((text, [flag, words]) => text.replace(flag, words), unquoted);
}
