import { type KvsError, isKvsError } from "@kvs/env";
import { BulkWriteError, type Collection, type Database, type Transaction } from "@kvs/protocol";
import { type Members, type Step } from "./golden-case.ts";

type AnyCollection = Collection<Members, unknown>;
/** The arguments come from data, and KVS checks them. */
type Method = (collection: AnyCollection, ...given: never[]) => Promise<unknown>;

/** Executes calls of MongoDB's driver on a KVS database, and gives results and errors the driver's form. */
export class Driver {
  readonly #database: Database;
  readonly #prefix: string;
  readonly #transactions = new Map<string | undefined, Transaction>();

  /** @param prefix Goes before the name of each collection. */
  constructor(database: Database, prefix: string) {
    this.#prefix = prefix;
    this.#database = database;
  }

  /** The result, or `{error}` for a `KvsError`. */
  async answer(step: Step): Promise<unknown> {
    try {
      return await this.#execute(step);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return { error: failureOf(error) };
    }
  }

  /** Ends the transactions that are open. */
  async close(): Promise<void> {
    for (const transaction of this.#transactions.values()) await transaction.rollback();
  }

  async #execute({ on, do: name, with: given = [] }: Step): Promise<unknown> {
    if (on.startsWith("session:")) return this.#onSession(on.slice("session:".length), name);
    if (on === "db" || name === "rename") return this.#onDatabase({ on, do: name, with: given });
    if (name === "indexes" && (await this.#database.collections(this.#prefix + on)).length === 0)
      return { error: { code: 26, message: "there is no such collection" } };
    return this.#onCollection({ on, do: name, with: given });
  }

  #onCollection({ on, do: name, with: given = [] }: Step): Promise<unknown> {
    const [method, optionsAt] = METHODS.get(name) ?? [];
    if (method === undefined) throw new Error(`there is no counterpart of ${on}.${name}`);
    // Every write of KVS is acknowledged by a majority.
    const { session, writeConcern: _, ...options } = (given[optionsAt!] ?? {}) as Members;
    const scope =
      this.#transactions.get((session as { $session: string } | undefined)?.$session) ??
      this.#database;
    const before = Array.from({ length: optionsAt! }, (_each, at) => given[at] ?? {});
    if (name === "aggregate") before[0] = prefixed(before[0], this.#prefix) as object;
    for (const advice of ADVICE) Reflect.deleteProperty(options, advice);
    return method(scope.collection(this.#prefix + on), ...([...before, options] as never[]));
  }

  async #onSession(session: string, name: string): Promise<"done"> {
    if (name === "startTransaction") {
      // MongoDB's transactions have snapshot isolation.
      this.#transactions.set(session, await this.#database.begin("snapshot"));
      return "done";
    }
    const transaction = this.#transactions.get(session)!;
    this.#transactions.delete(session);
    await (name === "commitTransaction" ? transaction.commit() : transaction.rollback());
    return "done";
  }

  async #onDatabase({ on, do: name, with: [first, options] = [] }: Step): Promise<unknown> {
    const [database, prefix] = [this.#database, this.#prefix];
    if (name === "listCollections") {
      const { name: wanted } = first as Members;
      const all = (await database.collections()).filter((each) => each.name.startsWith(prefix));
      return all
        .map((each) => ({
          name: each.name.slice(prefix.length),
          ...((options as Members | undefined)?.["nameOnly"] !== true && { options: each.options }),
          type: "collection",
        }))
        .filter((each) => (wanted ?? each.name) === each.name);
    }
    const other = prefix + (first as string);
    if (name === "rename") await database.renameCollection(prefix + on, other, options as never);
    else if (name === "createCollection") await database.createCollection(other, options as never);
    else throw new Error(`there is no counterpart of db.${name}`);
    return "done";
  }
}

/** Options for the driver and for MongoDB's memory, which change no result. */
const ADVICE = ["allowDiskUse", "batchSize", "noCursorTimeout", "readConcern", "readPreference"];

/** A pipeline with the prefix before each name of a collection. */
function prefixed(value: unknown, prefix: string, name = ""): unknown {
  if (typeof value === "string")
    return /^(?:from|coll|into|\$out|\$merge|\$unionWith)$/.test(name) ? prefix + value : value;
  if (Array.isArray(value)) return value.map((each) => prefixed(each, prefix));
  if (value?.constructor !== Object) return value;
  const members = Object.entries(value);
  return Object.fromEntries(members.map(([key, each]) => [key, prefixed(each, prefix, key)]));
}

const EXACT = { exact: true } as const;

/** Each method, and the place of its options among its arguments. */
const METHODS = new Map<string, readonly [Method, number]>([
  ["insertOne", [insertOne, 1]],
  ["insertMany", [insertMany, 1]],
  [
    "find",
    [(from, filter, options: object) => from.find({ filter, ...options }, EXACT).toArray(), 1],
  ],
  [
    "findOne",
    [
      async (from, filter, options: object) =>
        (await from.findOne(filter, { ...options, ...EXACT })) ?? null,
      1,
    ],
  ],
  [
    "aggregate",
    [
      (from, stages, options: object) => from.aggregate(stages, { ...options, ...EXACT }).toArray(),
      1,
    ],
  ],
  ["countDocuments", [(from, filter, options) => from.countDocuments(filter, options), 1]],
  ["estimatedDocumentCount", [(from) => from.estimatedDocumentCount(), 0]],
  [
    "distinct",
    [
      (from, field, filter, options: object) =>
        from.distinct(field, filter, { ...options, ...EXACT }),
      2,
    ],
  ],
  ...(["updateOne", "updateMany", "replaceOne"] as const).map(
    (name) => [name, [updating(name), 2]] as const,
  ),
  [
    "deleteOne",
    [async (from, filter, options) => acknowledged(await from.deleteOne(filter, options)), 1],
  ],
  [
    "deleteMany",
    [async (from, filter, options) => acknowledged(await from.deleteMany(filter, options)), 1],
  ],
  ["findOneAndUpdate", [returning("findOneAndUpdate"), 2]],
  ["findOneAndReplace", [returning("findOneAndReplace"), 2]],
  [
    "findOneAndDelete",
    [
      async (from, filter, options: object) =>
        (await from.findOneAndDelete(filter, { ...options, ...EXACT })) ?? null,
      1,
    ],
  ],
  ["bulkWrite", [bulkWrite, 1]],
  ["createIndex", [(on, fields, options) => on.createIndex(fields, options), 1]],
  ["dropIndex", [dropIndex, 1]],
  ["indexes", [indexes, 0]],
  // The driver answers true even if there was no collection.
  ["drop", [(collection) => collection.drop().then(() => true), 0]],
]);

function acknowledged(result: object): object {
  return { acknowledged: true, ...result };
}

async function insertOne(to: AnyCollection, document: Members, options: Members): Promise<object> {
  const bypassValidation = options["bypassDocumentValidation"] === true;
  const [insertedId] = await to.insertMany(
    [document],
    bypassValidation ? { bypassValidation } : {},
  );
  return acknowledged({ insertedId });
}

/** Without the option `ordered`, KVS would insert all documents or none. */
async function insertMany(
  to: AnyCollection,
  documents: Members[],
  options: object,
): Promise<object> {
  const ids = await to.insertMany(documents, { ordered: true, ...options });
  return acknowledged({
    insertedCount: ids.length,
    insertedIds: Object.fromEntries(ids.entries()),
  });
}

function updating(name: "updateOne" | "updateMany" | "replaceOne"): Method {
  return async (collection, filter, change, options) => {
    const {
      modifiedCount,
      upsertedId = null,
      upsertedCount,
      matchedCount,
    } = await collection[name](filter, change, options);
    return acknowledged({ modifiedCount, upsertedId, upsertedCount, matchedCount });
  };
}

function returning(name: "findOneAndUpdate" | "findOneAndReplace"): Method {
  return async (collection, filter, change, options: object) =>
    (await collection[name](filter, change, { ...options, ...EXACT })) ?? null;
}

async function bulkWrite(
  collection: AnyCollection,
  operations: never,
  options: object,
): Promise<object> {
  const { upsertedIds, insertedIds, ...counts } = await collection.bulkWrite(operations, options);
  return { ...counts, upsertedIds, insertedIds };
}

async function dropIndex(collection: AnyCollection, name: string): Promise<object> {
  const wasThere = await collection.dropIndex(name);
  return { nIndexesWas: (await collection.indexes()).length + Number(wasThere) };
}

/** `v` is the version of MongoDB's format of indexes. */
async function indexes(collection: AnyCollection): Promise<object> {
  return (await collection.indexes()).map(({ key, name }) => ({ key, name, v: 2 }));
}

/** What is compared of an error. */
export interface Failure {
  /** MongoDB's number. */
  readonly code: unknown;
  readonly message: string;
  readonly writeErrors?: readonly { readonly index: number; readonly code: unknown }[];
  readonly result?: object;
}

/** MongoDB's numbers for the errors that carry none. */
const MONGO_CODES: Readonly<Record<string, number>> = {
  DUPLICATE_ID: 11_000,
};

function failureOf(error: KvsError): Failure {
  const { message } = error;
  if (!(error instanceof BulkWriteError)) return { code: mongoCodeOf(error), message };
  const writeErrors = error.writeErrors.map((each) => ({
    index: each.index,
    code: mongoCodeOf(each),
  }));
  const { insertedIds: _inserted, upsertedIds: _upserted, ...result } = error.result;
  return { code: writeErrors[0]!.code, message, writeErrors, result };
}

function mongoCodeOf({ code, details }: Pick<KvsError, "code" | "details">): unknown {
  return details["mongoCode"] ?? MONGO_CODES[code] ?? code;
}
