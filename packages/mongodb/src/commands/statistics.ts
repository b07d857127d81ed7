/**
 * Counts and sizes of collections. `size` is that of the documents as BSON, extrapolated from the first of them. The other
 * sizes are exact. They are those of the stored rows, since all collections share the files of one store.
 */
import type { DocumentObject, Turns } from "@kvs/codec";
import { isKvsError, quote } from "@kvs/env/internal";
import {
  CURSOR_BATCH_BYTES,
  type CollectionDescription,
  type CollectionSizes,
  type RequestOf,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { foundSoon } from "../wire/bson.ts";
import { mongoError } from "./errors.ts";
import { latencyStats } from "./latencies.ts";
import { Members, collectionOf, membersOf } from "./members.ts";
import { optionsOfStage, requestOver } from "./query.ts";
import { searchIndexesOf } from "./search-indexes.ts";
import { BUCKETS_PREFIX } from "./time-series.ts";

const STAGE_MEMBERS: ReadonlySet<string> = new Set(
  "count storageStats latencyStats queryExecStats targetAllNodes".split(" "),
);
/** All but the first concern the locks and the storage engine of MongoDB. */
const STORAGE_MEMBERS: ReadonlySet<string> = new Set(
  "scale verbose waitForLock numericOnly".split(" "),
);
/** KVS does not count the scans of a collection. Tools ask for these together with the figures that they show. */
const QUERY_EXEC_STATS = { collectionScans: { total: 0n, nonTailable: 0n } };
/** The sizes here are those of rows, so they include no free room. */
const FREE_STORAGE = { freeStorageSize: 0, indexFreeStorageSize: 0, totalFreeStorageSize: 0 };
/** As in MongoDB. */
const SCALE_MAX: number = 2 ** 31 - 1;
/** What is read of a collection to learn the size of its documents. One long document must not stand for all. */
const SAMPLE_DOCUMENTS = 1000;
const SAMPLE_BYTES: number = 16 << 20;

interface Figures extends CollectionSizes {
  readonly bsonBytes: number;
  readonly options?: CollectionDescription["options"];
}

const NO_FIGURES: Figures = {
  documentCount: 0,
  documentBytes: 0,
  bsonBytes: 0,
  indexBytes: new Map(),
};

export async function dbStats(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const scaleFactor = scaleOf(membersOf(command));
  const all = await scope.executor.execute({ type: "collections", hasSizes: true }, scope.context);
  const collections: Figures[] = [];
  for (const collection of all) {
    if (!isView(collection)) collections.push(await figuresOf(collection, scope, turns));
  }
  const total = (figure: (figures: Figures) => number): number => sum(collections.map(figure));
  const objects = total(({ documentCount }) => documentCount);
  const bsonBytes = total((figures) => figures.bsonBytes);
  return {
    db: command.database,
    collections: collections.length,
    views: all.length - collections.length,
    objects,
    avgObjSize: objects === 0 ? 0 : bsonBytes / objects,
    dataSize: bsonBytes / scaleFactor,
    storageSize: total(({ documentBytes }) => documentBytes) / scaleFactor,
    indexes: total(({ indexBytes }) => indexBytes.size),
    indexSize: total(({ indexBytes }) => sum(indexBytes.values())) / scaleFactor,
    totalSize: total(storedBytesOf) / scaleFactor,
    ...(membersOf(command).flag("freeStorage") === true && FREE_STORAGE),
    scaleFactor,
  };
}

export async function collStats(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const scale = scaleOf(membersOf(command));
  const figures = (await figuresIfAny(command, scope, turns)) ?? NO_FIGURES;
  const ns = `${command.database}.${collectionOf(command)}`;
  return { ns, ...storageStats(command, figures, scale) };
}

/** The request for a pipeline that begins with `$collStats`, as that of the shell's `stats()` does. */
export async function statsRequest(
  command: Command,
  scope: Scope,
  turns: Turns,
): Promise<RequestOf<"aggregate">> {
  const asked = optionsOfStage(command, "$collStats", "Location5447000").only(STAGE_MEMBERS);
  const ns = `${command.database}.${collectionOf(command)}`;
  const latency = asked.document("latencyStats");
  const ofUse = latency && { latencyStats: await latencyStats(command, scope, latency) };
  return requestOver(command, [
    { ns, ...ofUse, ...(await storedParts(command, scope, asked, turns)) },
  ]);
}

/** The parts of `$collStats` that only an existing collection has. */
async function storedParts(
  command: Command,
  scope: Scope,
  asked: Members,
  turns: Turns,
): Promise<DocumentObject> {
  const [count, queryExec] = ["count", "queryExecStats"].map((name) => {
    if (asked.filled(name))
      throw mongoError("BadValue", `$collStats.${name} must be an empty document`);
    return asked.document(name);
  });
  const storage = asked.document("storageStats");
  const scale = storage && scaleOf(Members.within(storage, "storageStats").only(STORAGE_MEMBERS));
  if ((storage ?? count ?? queryExec) === undefined) return {};
  const figures = await figuresIfAny(command, scope, turns);
  if (figures === undefined)
    throw mongoError("NamespaceNotFound", `${command.database}.${collectionOf(command)} not found`);
  return {
    ...(scale !== undefined && { storageStats: storageStats(command, figures, scale) }),
    ...(count && { count: figures.documentCount }),
    ...(queryExec && { queryExecStats: QUERY_EXEC_STATS }),
  };
}

/** The bytes that a database stores; `undefined` if the caller may not learn that of each collection. */
export async function databaseBytes(
  command: Command,
  database: string,
  { context }: Scope,
): Promise<number | undefined> {
  let release: (() => void) | undefined;
  try {
    const use = await command.open(database);
    release = () => use.release();
    const all = await use.executor.execute({ type: "collections", hasSizes: true }, context);
    if (all.some(({ sizes }) => sizes === undefined)) return undefined;
    return sum(all.map(({ sizes }) => storedBytesOf(sizes!)));
  } catch (error) {
    if (!isKvsError(error, "FORBIDDEN")) throw error;
    return undefined;
  } finally {
    release?.();
  }
}

/** By its sizes, because a caller such as a monitor is not shown the options. Every collection has the index `_id_`. */
function isView({ sizes }: CollectionDescription): boolean {
  return sizes?.indexBytes.size === 0;
}

function scaleOf(members: Members): number {
  return Math.min(members.integer("scale", 1) ?? 1, SCALE_MAX);
}

function storageStats(command: Command, figures: Figures, scaleFactor: number): DocumentObject {
  const { documentCount: count, bsonBytes, indexBytes } = figures;
  const { capped = false, size, max = 0, timeseries } = figures.options ?? {};
  const bucketsNs = `${command.database}.${BUCKETS_PREFIX}${collectionOf(command)}`;
  const scaled = (bytes: number): number => Math.floor(bytes / scaleFactor);
  return {
    size: scaled(bsonBytes),
    count,
    ...(count > 0 && { avgObjSize: Math.floor(bsonBytes / count) }),
    storageSize: scaled(figures.documentBytes),
    capped,
    ...(capped && { max, maxSize: scaled(Number(size)) }),
    ...(timeseries && { timeseries: { bucketsNs } }),
    nindexes: indexBytes.size,
    totalIndexSize: scaled(sum(indexBytes.values())),
    indexSizes: new Map(Array.from(indexBytes, ([name, bytes]) => [name, scaled(bytes)])),
    totalSize: scaled(storedBytesOf(figures)),
    scaleFactor,
  };
}

function storedBytesOf({ documentBytes, indexBytes }: CollectionSizes): number {
  return documentBytes + sum(indexBytes.values());
}

function sum(numbers: Iterable<number>): number {
  return [...numbers].reduce((total, number) => total + number, 0);
}

async function figuresIfAny(
  command: Command,
  scope: Scope,
  turns: Turns,
): Promise<Figures | undefined> {
  const request = { type: "collections", name: collectionOf(command), hasSizes: true } as const;
  const [found] = await scope.executor.execute(request, scope.context);
  if (found === undefined || !isView(found))
    return found && { ...(await figuresOf(found, scope, turns)), options: found.options };
  throw mongoError("CommandNotSupportedOnView", `${quote(found.name)} is a view, not a collection`);
}

async function figuresOf(
  { name, sizes: stored, options }: CollectionDescription,
  scope: Scope,
  turns: Turns,
): Promise<Figures> {
  if (stored === undefined) {
    const message =
      `reading the size of ${quote(name)} requires the "stats" or "count" permission; ` +
      "ask the server's administrator";
    throw mongoError("Unauthorized", message);
  }
  const sizes = options.timeseries === undefined ? stored : withoutIdIndex(stored);
  let figures: Figures = { ...sizes, bsonBytes: sizes.documentBytes };
  try {
    const averageBytes = await averageBsonBytes(name, scope, turns);
    figures = { ...sizes, bsonBytes: Math.round(averageBytes * sizes.documentCount) };
    if (stored.indexBytes.size === 1) return figures;
    const indexBytes = new Map(sizes.indexBytes);
    for (const index of await searchIndexesOf(name, scope)) indexBytes.delete(index.name);
    return { ...figures, indexBytes };
  } catch (error) {
    if (!isKvsError(error, "FORBIDDEN")) throw error;
    return figures; // a monitor may neither read the documents nor list the indexes
  }
}

/** A time series has no index of `_id`, so the keys of its rows count with the points. */
function withoutIdIndex(sizes: CollectionSizes): CollectionSizes {
  const [[, keyBytes = 0] = [], ...others] = sizes.indexBytes;
  return { ...sizes, documentBytes: sizes.documentBytes + keyBytes, indexBytes: new Map(others) };
}

async function averageBsonBytes(
  collection: string,
  { executor, context }: Scope,
  turns: Turns,
): Promise<number> {
  if (context.signal?.aborted === true)
    throw mongoError("Interrupted", "the operation was canceled");
  const batches = await executor.execute({ type: "find", collection, query: {} }, context);
  try {
    let [count, bytes, isAll] = [0, 0, false];
    while (!isAll && count < SAMPLE_DOCUMENTS && bytes < SAMPLE_BYTES) {
      const { items, isEnd } = await batches.next(SAMPLE_DOCUMENTS - count, CURSOR_BATCH_BYTES);
      for (const document of items) bytes += (await foundSoon(document, turns)).bson.length;
      [count, isAll] = [count + items.length, isEnd];
      await turns.wait();
    }
    return count === 0 ? 0 : bytes / count;
  } finally {
    await batches.close();
  }
}
