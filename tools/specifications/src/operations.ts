/** The operations of tests on entities, as calls of the driver. */
import { buffer } from "node:stream/consumers";
import {
  AbstractCursor,
  type ChangeStream,
  type ClientBulkWriteResult,
  type ClientSession,
  type Collection,
  type Db,
  type Document,
  type GridFSBucket,
  type MongoClient,
  MongoClientBulkWriteError,
} from "mongodb";

/** Methods that have the name of their operation, and the arguments that they take before their options. */
const PARAMETERS: Readonly<Record<string, string>> = {
  abortTransaction: "",
  aggregate: "pipeline",
  bulkWrite: "requests",
  commitTransaction: "",
  count: "filter",
  countDocuments: "filter",
  createCollection: "collection",
  createIndex: "keys",
  deleteMany: "filter",
  deleteOne: "filter",
  distinct: "fieldName filter",
  dropCollection: "collection",
  dropIndex: "name",
  endSession: "",
  estimatedDocumentCount: "",
  find: "filter",
  findOne: "filter",
  findOneAndDelete: "filter",
  findOneAndReplace: "filter replacement",
  findOneAndUpdate: "filter update",
  insertMany: "documents",
  insertOne: "document",
  listCollections: "filter",
  listIndexes: "",
  rename: "to",
  replaceOne: "filter replacement",
  startTransaction: "",
  updateMany: "filter update",
  updateOne: "filter update",
};

const OTHERS: Readonly<Record<string, (entity: never, given: Document) => unknown>> = {
  clientBulkWrite,
  createChangeStream,
  download: (bucket: GridFSBucket, { id }) => buffer(bucket.openDownloadStream(id)),
  downloadByName: (bucket: GridFSBucket, { filename }) =>
    buffer(bucket.openDownloadStreamByName(filename)),
  getSnapshotTime: (session: ClientSession) => (session as Document)["snapshotTime"],
  iterateUntilDocumentOrError: (stream: ChangeStream) => stream.next(),
  listCollectionNames: (database: Db, { filter, ...options }) =>
    namesIn(database.listCollections(filter, { ...options, nameOnly: true }).toArray()),
  listCollectionObjects: (database: Db) => database.listCollections(),
  listDatabaseNames: (client: MongoClient) => namesIn(listDatabases(client, { nameOnly: true })),
  listDatabaseObjects: listDatabases,
  listDatabases,
  listIndexNames: (collection: Collection) => namesIn(collection.listIndexes().toArray()),
  modifyCollection: (database: Db, { collection, ...changes }) =>
    database.command({ collMod: collection, ...changes }),
  runCommand: (database: Db, { command, commandName: _name, ...options }) =>
    database.command(command, options),
};

/** The result; of a cursor, all its documents. */
export async function perform(name: string, entity: unknown, given: Document): Promise<unknown> {
  const result = name in OTHERS ? OTHERS[name]!(entity as never, given) : call(name, entity, given);
  return result instanceof AbstractCursor ? result.toArray() : result;
}

function call(name: string, entity: unknown, given: Document): unknown {
  if (!(name in PARAMETERS)) throw new Error(`the runner lacks the operation ${name}`);
  const parameters = PARAMETERS[name]!.split(" ").filter(Boolean);
  const options = Object.entries(given).filter(([each]) => !parameters.includes(each));
  const values = parameters.map((each): unknown => given[each]);
  return (entity as Document)[name](...values, Object.fromEntries(options));
}

async function clientBulkWrite(
  client: MongoClient,
  { models, ...options }: Document,
): Promise<unknown> {
  const entries = (models as Document[]).flatMap((model) => Object.entries<Document>(model));
  const named = entries.map(([name, model]) => Object.assign({ name }, model));
  try {
    return asSpecified(await client.bulkWrite(named as never, options));
  } catch (error) {
    if (error instanceof MongoClientBulkWriteError) asSpecified(error.partialResult);
    throw error;
  }
}

/** Removes `didUpsert`, which this driver adds to the result of each update. */
function asSpecified(result: ClientBulkWriteResult | undefined): unknown {
  for (const each of result?.updateResults?.values() ?? []) delete (each as Document)["didUpsert"];
  return result;
}

/** Tests expect the stream to be open and unread. The driver's public methods open it only to read. */
async function createChangeStream(
  watched: Collection,
  { pipeline, ...options }: Document,
): Promise<ChangeStream> {
  const stream = watched.watch(pipeline, options);
  await (stream as Document)["cursor"].cursorInit();
  return stream;
}

async function listDatabases(client: MongoClient, options: Document): Promise<Document[]> {
  return (await client.db().admin().listDatabases(options)).databases;
}

async function namesIn(list: Promise<Document[]>): Promise<unknown[]> {
  return (await list).map(({ name }): unknown => name);
}
