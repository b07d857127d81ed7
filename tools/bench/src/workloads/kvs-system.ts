import { connect } from "@kvs/client";
import { type Database, type Collection as Handle, type Transaction } from "@kvs/protocol";
import { open } from "@kvs/query";
import { inNewFolder } from "../documents/document-stores.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { shortcutsOff } from "../shortcuts-off.ts";
import {
  CACHE_MB,
  type Collection,
  type Document,
  type OpenSystem,
  type Operations,
  RETRY_MS,
  type System,
  operatorsOf,
} from "./system.ts";

/** A server with its own client. */
export const openKvsServer: OpenSystem = inNewFolder(async (folder) => {
  const server = await KvsServer.start(folder, "--memory", `${CACHE_MB}MB`);
  const database = await connect(server.url("app"));
  return {
    ...systemOn(database),
    pid: server.pid,
    close: () => database.close().then(() => server.stop()),
  };
});

export const openKvsEmbedded: OpenSystem = inNewFolder(async (folder) =>
  systemOn(await open(folder, { memoryBytes: CACHE_MB * 2 ** 20, shortcutsOff: shortcutsOff() })),
);

/** Transactions have the defaults: they are serializable, and lock what they write. */
function systemOn(database: Database): System {
  return {
    ...operationsOn(database),
    create: async ({ name, index }) => {
      await database.createCollection(name);
      if (index)
        await database.collection(name).createIndex({ [index.equal]: 1, [index.order]: 1 });
    },
    settle: () => database.checkpoint(),
    transaction: (access, body) =>
      database.transaction((transaction) => body(operationsOn(transaction)), {
        readOnly: access === "read",
        deadlineMs: RETRY_MS,
      }),
    close: () => database.close(),
  };
}

function operationsOn(scope: Database | Transaction): Operations {
  const handles = new Map<string, unknown>();
  const of = <T extends Document>({ name }: Collection<T>): Handle<T> => {
    if (!handles.has(name)) handles.set(name, scope.collection(name));
    return handles.get(name) as Handle<T>;
  };
  return {
    get: (collection, id) => of(collection).get(id),
    getMany: (collection, ids) =>
      of(collection)
        .find({ filter: { _id: { $in: ids } } })
        .toArray(),
    range: (collection, { from, to, limit }) =>
      of(collection)
        .find({ filter: { _id: { $gte: from, $lt: to } }, sort: { _id: 1 }, limit })
        .toArray(),
    lookUp: (collection, { value, direction, limit }) => {
      const { equal, order } = collection.index!;
      return of(collection)
        .find({ filter: { [equal]: value }, sort: { [order]: direction }, limit })
        .toArray();
    },
    countBelow: (collection, ids, field, bound) =>
      of(collection).count({ _id: { $in: ids }, [field]: { $lt: bound } }),
    insert: (collection, documents) => of(collection).insertMany(documents),
    update: async (collection, change) =>
      (await of(collection).updateOne({ _id: change.id }, operatorsOf(change))).matchedCount === 1,
    updateAndGet: async (collection, change) =>
      (await of(collection).findOneAndUpdate({ _id: change.id }, operatorsOf(change), {
        returnDocument: "after",
      }))!,
    updateEach: (collection, changes) =>
      of(collection).bulkWrite(
        changes.map((change) => ({
          updateOne: { filter: { _id: change.id }, update: operatorsOf(change) },
        })),
      ),
    delete: (collection, ids) => of(collection).deleteMany({ _id: { $in: ids } }),
  };
}
