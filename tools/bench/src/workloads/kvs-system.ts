import { connect } from "@kvs/client";
import {
  type BulkOperation,
  type Database,
  type Collection as Handle,
  type Transaction,
  type WritesAtCommit,
} from "@kvs/protocol";
import { open } from "@kvs/query";
import { inNewFolder } from "../documents/document-stores.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { shortcutsOff } from "../shortcuts-off.ts";
import {
  type AllCalls,
  CACHE_MB,
  type Change,
  type Collection,
  type Document,
  type OpenSystem,
  type Operations,
  RETRY_MS,
  type System,
  type Writes,
  operatorsOf,
  oneByOne,
  pipelined,
} from "./system.ts";

/** A server with its own client. */
export const openKvsServer: OpenSystem = inNewFolder(async (folder) => {
  const server = await KvsServer.start(folder, "--memory", `${CACHE_MB}MB`);
  const database = await connect(server.url("app"));
  return {
    ...systemOn(database, pipelined),
    pid: server.pid,
    close: () => database.close().then(() => server.stop()),
  };
});

export const openKvsEmbedded: OpenSystem = inNewFolder(async (folder) =>
  systemOn(
    await open(folder, { memoryBytes: CACHE_MB * 2 ** 20, shortcutsOff: shortcutsOff() }),
    oneByOne,
  ),
);

/** Transactions have the defaults: they are serializable, and lock what they write. */
function systemOn(database: Database, all: AllCalls): System {
  return {
    ...operationsOn(database),
    create: async ({ name, index }) => {
      await database.createCollection(name);
      if (index)
        await database.collection(name).createIndex({ [index.equal]: 1, [index.order]: 1 });
    },
    settle: () => database.checkpoint(),
    transaction: (access, body) =>
      database.transaction(
        (tx) =>
          body({
            ...operationsOn(tx),
            all,
            atCommit: writesOn(({ name }) => tx.atCommit.collection(name)),
          }),
        {
          readOnly: access === "read",
          deadlineMs: RETRY_MS,
        },
      ),
    close: () => database.close(),
  };
}

function writesOn(
  of: (collection: Collection<Document>) => WritesAtCommit<Handle<Document>>,
): Writes<void> {
  return {
    insert: (collection, documents) => of(collection).insertMany(documents),
    update: (collection, change) =>
      of(collection).updateOne({ _id: change.id }, operatorsOf(change)),
    updateEach: (collection, changes) => of(collection).bulkWrite(changes.map(bulkUpdateOf)),
  };
}

function bulkUpdateOf<T>(change: Change<T>): BulkOperation<never> {
  return { updateOne: { filter: { _id: change.id }, update: operatorsOf(change) } };
}

/** Adds the collection's projection to the options of a read. */
function reading<const Options extends object>(
  { projection }: Collection<Document>,
  options: Options,
): Options {
  return projection ? Object.assign(options, { projection }) : options;
}

function operationsOn(scope: Database | Transaction): Operations {
  const handles = new Map<string, unknown>();
  const of = <T extends Document>({ name }: Collection<T>): Handle<T> => {
    if (!handles.has(name)) handles.set(name, scope.collection(name));
    return handles.get(name) as Handle<T>;
  };
  return {
    get: (collection, _id) => {
      const { projection } = collection;
      return projection ? of(collection).findOne({ _id }, { projection }) : of(collection).get(_id);
    },
    getMany: (collection, ids) =>
      of(collection)
        .find(reading(collection, { filter: { _id: { $in: ids } } }))
        .toArray(),
    range: (collection, { from, to, limit }) =>
      of(collection)
        .find(
          reading(collection, {
            filter: { _id: { $gte: from, $lt: to } },
            sort: { _id: 1 },
            limit,
          }),
        )
        .toArray(),
    lookUp: (collection, { value, direction, limit }) => {
      const { equal, order } = collection.index!;
      return of(collection)
        .find(
          reading(collection, {
            filter: { [equal]: value },
            sort: { [order]: direction },
            limit,
          }),
        )
        .toArray();
    },
    countBelow: (collection, ids, field, bound) =>
      of(collection).count({ _id: { $in: ids }, [field]: { $lt: bound } }),
    insert: (collection, documents) => of(collection).insertMany(documents),
    update: async (collection, change) =>
      (await of(collection).updateOne({ _id: change.id }, operatorsOf(change))).matchedCount === 1,
    updateAndGet: async (collection, change) =>
      (await of(collection).findOneAndUpdate(
        { _id: change.id },
        operatorsOf(change),
        reading(collection, { returnDocument: "after" }),
      ))!,
    updateEach: (collection, changes) => of(collection).bulkWrite(changes.map(bulkUpdateOf)),
    delete: (collection, ids) => of(collection).deleteMany({ _id: { $in: ids } }),
  };
}
