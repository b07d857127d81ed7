/**
 * Counts and sizes of collections. A size is that of the documents as BSON: exact for a small collection, else
 * extrapolated from its first documents. Bytes on disk are left out: all collections share the files of one store.
 */
import type { DocumentObject, Turns } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { CURSOR_BATCH_BYTES, type CollectionDescription, type RequestOf } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { foundInTurns } from "../wire/bson.ts";
import { mongoError, unsupported } from "./errors.ts";
import { Members, collectionOf, membersOf } from "./members.ts";
import { optionsOfStage, requestOver } from "./query.ts";

const STAGE_MEMBERS: ReadonlySet<string> = new Set(
  "count storageStats latencyStats queryExecStats".split(" "),
);
const STORAGE_MEMBERS: ReadonlySet<string> = new Set(["scale"]);
/** As in MongoDB. */
const SCALE_MAX: number = 2 ** 31 - 1;
/** What is read of a collection to learn the size of its documents. One long document must not stand for all. */
const SAMPLE_DOCUMENTS = 1000;
const SAMPLE_BYTES: number = 16 << 20;

type Reader = Pick<Scope, "executor" | "context">;

interface Figures {
  readonly count: number;
  readonly bytes: number;
  readonly indexes: number;
}

export async function dbStats(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const scaleFactor = scaleOf(membersOf(command));
  const all = await scope.executor.execute({ type: "collections" }, scope.context);
  const collections = all.filter(isNoView);
  let [objects, bytes, indexes] = [0, 0, 0];
  for (const { name } of collections) {
    const figures = await figuresOf(name, scope, turns);
    objects += figures.count;
    bytes += figures.bytes;
    indexes += figures.indexes;
  }
  return {
    db: command.database,
    collections: collections.length,
    views: all.length - collections.length,
    objects,
    avgObjSize: objects === 0 ? 0 : bytes / objects,
    dataSize: bytes / scaleFactor,
    indexes,
    scaleFactor,
  };
}

export async function collStats(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const scale = scaleOf(membersOf(command));
  const figures = (await figuresIfAny(command, scope, turns)) ?? { count: 0, bytes: 0, indexes: 0 };
  return { ns: `${command.database}.${collectionOf(command)}`, ...storageStats(figures, scale) };
}

/** The request for a pipeline that begins with `$collStats`, as that of the shell's `stats()` does. */
export async function statsRequest(
  command: Command,
  scope: Scope,
  turns: Turns,
): Promise<RequestOf<"aggregate">> {
  const asked = optionsOfStage(command, "$collStats", "Location5447000").only(STAGE_MEMBERS);
  for (const name of ["latencyStats", "queryExecStats"])
    if (asked.document(name)) throw unsupported(name, "the server's metrics have times");
  if (asked.filled("count")) throw mongoError("BadValue", "$collStats.count is an empty document");
  const storage = asked.document("storageStats");
  const scale = storage && scaleOf(Members.within(storage, "storageStats").only(STORAGE_MEMBERS));
  const ns = `${command.database}.${collectionOf(command)}`;
  if (storage === undefined && asked.document("count") === undefined)
    return requestOver(command, [{ ns }]);
  const figures = await figuresIfAny(command, scope, turns);
  if (figures === undefined) throw mongoError("NamespaceNotFound", `${ns} not found`);
  const stats = {
    ns,
    ...(scale !== undefined && { storageStats: storageStats(figures, scale) }),
    ...(asked.document("count") && { count: figures.count }),
  };
  return requestOver(command, [stats]);
}

/**
 * About how many bytes the documents of a database take, without a scan; `undefined` if the caller may not read them all.
 * The number of documents in a large collection is the planner's estimate.
 */
export async function estimateSize(
  command: Command,
  database: string,
  { context }: Scope,
  turns: Turns,
): Promise<number | undefined> {
  let release: (() => void) | undefined;
  try {
    const use = await command.open(database);
    release = () => use.release();
    const { executor } = use;
    let bytes = 0;
    const all = await executor.execute({ type: "collections" }, context);
    for (const { name } of all.filter(isNoView)) {
      const sample = await sampleOf(name, { executor, context }, turns);
      const request = { type: "explain", collection: name, query: { limit: 1 } } as const;
      const rows = sample.isAll ? 0 : (await executor.execute(request, context)).plan.estimatedRows;
      bytes += extrapolate(sample, Math.max(rows, sample.count));
    }
    return bytes;
  } catch (error) {
    if (!isKvsError(error, "FORBIDDEN")) throw error;
    return undefined;
  } finally {
    release?.();
  }
}

function isNoView({ options }: CollectionDescription): boolean {
  return options.viewOn === undefined;
}

function scaleOf(members: Members): number {
  return Math.min(members.integer("scale", 1) ?? 1, SCALE_MAX);
}

function storageStats({ count, bytes, indexes }: Figures, scaleFactor: number): DocumentObject {
  return {
    size: Math.floor(bytes / scaleFactor),
    count,
    ...(count > 0 && { avgObjSize: Math.floor(bytes / count) }),
    capped: false,
    nindexes: indexes,
    scaleFactor,
  };
}

async function figuresIfAny(
  command: Command,
  scope: Scope,
  turns: Turns,
): Promise<Figures | undefined> {
  const name = collectionOf(command);
  const found = await scope.executor.execute({ type: "collections", name }, scope.context);
  return found.length === 0 ? undefined : figuresOf(name, scope, turns);
}

async function figuresOf(collection: string, reader: Reader, turns: Turns): Promise<Figures> {
  const { executor, context } = reader;
  const sample = await sampleOf(collection, reader, turns);
  const count = sample.isAll
    ? sample.count
    : await executor.execute({ type: "count", collection, query: {} }, context);
  const indexes = await executor.execute({ type: "indexes", collection }, context);
  return { count, bytes: extrapolate(sample, count), indexes: indexes.length };
}

interface Sample {
  readonly count: number;
  readonly bytes: number;
  readonly isAll: boolean;
}

async function sampleOf(
  collection: string,
  { executor, context }: Reader,
  turns: Turns,
): Promise<Sample> {
  if (context.signal?.aborted === true) throw mongoError("Interrupted", "nobody waits any more");
  const batches = await executor.execute({ type: "find", collection, query: {} }, context);
  try {
    let [count, bytes, isAll] = [0, 0, false];
    while (!isAll && count < SAMPLE_DOCUMENTS && bytes < SAMPLE_BYTES) {
      const { items, isEnd } = await batches.next(SAMPLE_DOCUMENTS - count, CURSOR_BATCH_BYTES);
      for (const document of items) bytes += (await foundInTurns(document, turns)).bson.length;
      [count, isAll] = [count + items.length, isEnd];
      await turns.wait();
    }
    return { count, bytes, isAll };
  } finally {
    await batches.close();
  }
}

function extrapolate(sample: Sample, count: number): number {
  return sample.count === 0 ? 0 : Math.round((sample.bytes * count) / sample.count);
}
