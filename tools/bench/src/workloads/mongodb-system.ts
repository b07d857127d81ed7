import type { AnyClientBulkWriteModel, ClientSession, Db, Collection as Handle } from "mongodb";
import { inNewFolder, startMongodb } from "../documents/document-stores.ts";
import {
  CACHE_MB,
  type Change,
  type Collection,
  type Document,
  type OpenSystem,
  type Operations,
  type Writes,
  operatorsOf,
  oneByOne,
} from "./system.ts";

const DATABASE = "app";
/** MongoDB's strongest level, which is snapshot isolation. TPC-C has no anomaly at that level. */
const TRANSACTION = {
  readConcern: { level: "snapshot" },
  writeConcern: { w: "majority", j: true },
} as const;

/** For single writes, which a replica set would slow down with its oplog. */
export const openStandaloneMongodb: OpenSystem = openMongodb(false);
/** For transactions, which only a replica set takes. */
export const openReplicatedMongodb: OpenSystem = openMongodb(true);

function openMongodb(isReplicaSet: boolean): OpenSystem {
  return inNewFolder(async (folder) => {
    const cache = ["--wiredTigerCacheSizeGB", String(CACHE_MB / 1024)];
    const server = await startMongodb(folder, isReplicaSet, ...cache);
    if (typeof server === "string") return server;
    const { client } = server;
    const database = client.db(DATABASE);
    return {
      ...operationsOn(database),
      note: server.note,
      create: async ({ name, index }) => {
        const collection = await database.createCollection(name);
        if (index) await collection.createIndex({ [index.equal]: 1, [index.order]: 1 });
      },
      settle: () => client.db("admin").command({ fsync: 1 }),
      transaction: (_access, body) =>
        client.withSession((session) =>
          session.withTransaction(async () => {
            const last: AnyClientBulkWriteModel<Document>[] = [];
            const result = await body({
              ...operationsOn(database, session),
              atCommit: writesInto(last),
              all: oneByOne,
            });
            if (last.length > 0)
              await client.bulkWrite<Record<string, Document>>(last, { session }).catch(throwCause);
            return result;
          }, TRANSACTION),
        ),
      close: () => server.close(),
    };
  });
}

/** The driver wraps a conflict of that call in an error without the label by which `withTransaction` retries. */
function throwCause(error: Error): never {
  throw error.cause ?? error;
}

/** One `bulkWrite` of the client takes writes of several collections. The commit needs a request of its own. */
function writesInto(models: AnyClientBulkWriteModel<Document>[]): Writes<void> {
  const update: Writes<void>["update"] = ({ name }, change) => {
    const target = { namespace: `${DATABASE}.${name}`, filter: { _id: change.id } };
    models.push({ name: "updateOne", ...target, update: operatorsOf(change) });
  };
  return {
    insert: ({ name }, documents) => {
      for (const document of documents)
        models.push({ name: "insertOne", namespace: `${DATABASE}.${name}`, document });
    },
    update,
    updateEach: (collection, changes) => {
      for (const change of changes) update(collection, change);
    },
  };
}

function operationsOn(database: Db, session?: ClientSession): Operations {
  const options = session === undefined ? {} : { session };
  const reading = ({ projection }: Collection<Document>): object =>
    projection ? { ...options, projection } : options;
  const handles = new Map<string, Handle<Document>>();
  const of = ({ name }: Collection<Document>): Handle<Document> => {
    if (!handles.has(name)) handles.set(name, database.collection<Document>(name));
    return handles.get(name)!;
  };
  // Without `batchSize`, more than 101 documents would take a second request.
  const find = async <T extends Document>(
    collection: Collection<T>,
    filter: object,
    { limit, sort = {} }: { readonly limit: number; readonly sort?: Record<string, 1 | -1> },
  ): Promise<T[]> =>
    of(collection)
      .find<T>(filter, { ...reading(collection), sort, limit, batchSize: limit + 1 })
      .toArray();
  return {
    get: async <T extends Document>(collection: Collection<T>, _id: string) =>
      (await of(collection).findOne<T>({ _id }, reading(collection))) ?? undefined,
    getMany: (collection, ids) => find(collection, { _id: { $in: ids } }, { limit: ids.length }),
    range: (collection, { from, to, limit }) =>
      find(collection, { _id: { $gte: from, $lt: to } }, { sort: { _id: 1 }, limit }),
    lookUp: (collection, { value, direction, limit }) => {
      const { equal, order } = collection.index!;
      return find(collection, { [equal]: value }, { sort: { [order]: direction }, limit });
    },
    countBelow: (collection, ids, field, bound) =>
      of(collection).countDocuments({ _id: { $in: ids }, [field]: { $lt: bound } }, options),
    insert: (collection, documents) =>
      documents.length === 1
        ? of(collection).insertOne(documents[0]!, options)
        : of(collection).insertMany(documents, options),
    update: async (collection, change) =>
      (await of(collection).updateOne({ _id: change.id }, operatorsOf(change), options))
        .matchedCount === 1,
    updateAndGet: async <T extends Document, Whole>(
      collection: Collection<T>,
      change: Change<Whole>,
    ) =>
      (await of(collection).findOneAndUpdate({ _id: change.id }, operatorsOf(change), {
        ...reading(collection),
        returnDocument: "after",
      })) as T,
    updateEach: (collection, changes) =>
      of(collection).bulkWrite(
        changes.map((change) => ({
          updateOne: { filter: { _id: change.id }, update: operatorsOf(change) },
        })),
        options,
      ),
    delete: (collection, ids) => of(collection).deleteMany({ _id: { $in: ids } }, options),
  };
}
