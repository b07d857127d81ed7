/**
 * Asks MongoDB. Its reads scan the collection whatever the indexes are, so that they show the meaning of a query and
 * not a plan's. Its writes visit documents in the order of `_id`, as KVS does.
 */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec";
import {
  type Collection,
  type Document,
  MongoBulkWriteError,
  MongoInvalidArgumentError,
  MongoServerError,
} from "mongodb";
import { RAW, fromBson, toBson } from "./bson-values.ts";
import {
  type Answer,
  type Call,
  type Failure,
  type Recording,
  type Scenario,
  bulkEntry,
  countsOf,
  isByDistance,
  isRead,
  named,
  thenById,
  updateResultOf,
  needsIndex,
} from "./scenario.ts";

const SCAN = { $natural: 1 };
const BY_ID = { _id: 1 };
/** The driver would replace an `_id` that is null. */
const KEEP_IDS = { forceServerObjectId: true };

/** One collection of MongoDB, which scenarios use one after the other: to make a new one takes many milliseconds. */
export class MongoSide {
  readonly #collection: Collection;
  /** The documents of this scenario by their bytes. Most are found again and again, and to decode them is slow. */
  readonly #decoded = new Map<string, DocumentValue>();
  #hasIndexes = false;

  constructor(collection: Collection) {
    this.#collection = collection;
  }

  async record(scenario: Scenario): Promise<Recording> {
    const collection = this.#collection;
    this.#decoded.clear();
    if (this.#hasIndexes) await collection.drop();
    else await collection.deleteMany({});
    this.#hasIndexes = scenario.calls.some(({ method }) => method === "createIndex");
    if (scenario.documents.length > 0) {
      await collection.insertMany(toBson(scenario.documents) as Document[], KEEP_IDS);
    }
    const answers: Promise<Answer>[] = [];
    for (const call of scenario.calls) {
      if (isRead(call)) {
        answers.push(this.#read(call).catch(failed));
      } else {
        await Promise.all(answers);
        answers.push(Promise.resolve(await this.#write(call)));
      }
    }
    return {
      documents: scenario.documents,
      calls: scenario.calls,
      answers: await Promise.all(answers),
    };
  }

  async #read(call: Call): Promise<Answer> {
    const filter = toBson(call.filter ?? {}) as Document;
    const options = {
      ...(toBson(call.options) as Document),
      ...(!needsIndex(call) && { hint: SCAN }),
    };
    if (call.method === "countDocuments") {
      return { value: await this.#collection.countDocuments(filter, options) };
    }
    if (call.method === "aggregate") return { value: await this.#aggregate(call, options) };
    if (call.method === "distinct") {
      const command = {
        distinct: this.#collection.collectionName,
        key: call.operand,
        query: filter,
        ...options,
      };
      return { value: fromBson((await this.#collection.db.command(command, RAW))["values"]) };
    }
    return this.#answerFind(call, filter, options);
  }

  async #answerFind(call: Call, filter: Document, options: Document): Promise<Answer> {
    const { sort, skip, limit } = call.options ?? {};
    if (isByDistance(call) || (isDocument(sort) && memberOf(sort, "_id") !== undefined))
      return { value: await this.#find(filter, options) };
    const window = (skip ?? limit) === undefined ? undefined : await this.#find(filter, options);
    const ties = await this.#ties(filter, options);
    return { value: window ?? ties.flat(), ties };
  }

  async #aggregate({ operand }: Call, options: object): Promise<DocumentValue[]> {
    const pipeline = toBson(named(operand!, this.#collection.collectionName)) as Document[];
    const cursor = this.#collection.aggregate(pipeline, { ...options, ...RAW, batchSize: 10_000 });
    return (await cursor.toArray()).map(fromBson);
  }

  async #find(filter: Document, options: object): Promise<DocumentValue[]> {
    const found: unknown = await this.#collection.find(filter, { ...options, ...RAW }).toArray();
    return (found as Buffer[]).map((bytes) => {
      const key = bytes.toString("latin1");
      if (!this.#decoded.has(key)) this.#decoded.set(key, fromBson(bytes));
      return this.#decoded.get(key)!;
    });
  }

  /** With `_id` descending instead of ascending as the last field, each group of equals is reversed and stays in its place. */
  async #ties(
    filter: Document,
    { skip: _skip, limit: _limit, ...options }: Document,
  ): Promise<DocumentValue[][]> {
    if (options["sort"] === undefined) return [await this.#find(filter, options)];
    const scan = async (order: number): Promise<AnyDocument[]> => {
      const sort = thenById(options["sort"], order);
      return (await this.#find(filter, { ...options, sort, showRecordId: true })) as AnyDocument[];
    };
    const [forwards, backwards] = await Promise.all([scan(1), scan(-1)]);
    const records = forwards.map((document) => memberOf(document, "$recordId"));
    const documents = forwards.map((document) =>
      documentOf(entriesOf(document).filter(([name]) => name !== "$recordId")),
    );
    const ties: DocumentValue[][] = [];
    for (let from = 0; from < documents.length; from += ties.at(-1)!.length) {
      const last = records.indexOf(memberOf(backwards[from]!, "$recordId"));
      ties.push(documents.slice(from, Math.max(from, last) + 1));
    }
    return ties;
  }

  async #write(call: Call): Promise<Answer> {
    const answer = await this.#resultOf(call).then((value) => ({ value }), failed);
    if (call.method === "createIndex") return answer;
    return { ...answer, after: await this.#find({}, { hint: BY_ID }) };
  }

  async #resultOf(call: Call): Promise<DocumentValue> {
    const collection = this.#collection;
    const { method } = call;
    const [filter, operand] = toBson([call.filter ?? {}, call.operand]) as [never, never];
    const given = { ...(toBson(call.options) as Document), ...KEEP_IDS };
    if (method === "aggregate") return this.#aggregate(call, {});
    if (method === "createIndex")
      return collection.createIndex(operand, toBson(call.options) as Document);
    if (method === "insertMany")
      return { insertedCount: (await collection.insertMany(operand, given)).insertedCount };
    if (method === "bulkWrite") {
      const entries = call.operations!.map((each) => toBson(bulkEntry(each, writeOptions(each))));
      return countsOf(await collection.bulkWrite(entries as never, given));
    }
    const options = toBson(writeOptions(call)) as Document;
    if (method === "findOneAndDelete")
      return fromBson(await collection[method](filter, { ...options, ...RAW }));
    if (method.startsWith("findOneAnd")) {
      return fromBson(
        await collection[method as "findOneAndUpdate"](filter, operand, { ...options, ...RAW }),
      );
    }
    if (method.startsWith("delete"))
      return countsOf(await collection[method as "deleteOne"](filter, options));
    return updateResultOf(await collection[method as "updateOne"](filter, operand, options));
  }
}

function writeOptions({ options = {} }: Call): object {
  const { sort } = options;
  return { ...options, hint: BY_ID, ...(isDocument(sort) && { sort: thenById(sort) }) };
}

/** The answer for a refusal. Any other error, such as a lost connection, ends the run. */
function failed(error: unknown): Answer {
  if (error instanceof MongoBulkWriteError && [error.writeErrors].flat().length > 0) {
    const errors = [error.writeErrors]
      .flat()
      .map(({ code, errmsg = "", index }): Failure => ({ code, message: errmsg, index }));
    return { value: countsOf(error.result), errors };
  }
  if (error instanceof MongoServerError)
    return { errors: [{ code: Number(error.code) || undefined, message: error.message }] };
  if (error instanceof MongoInvalidArgumentError) return { errors: [{ message: error.message }] };
  throw error;
}
