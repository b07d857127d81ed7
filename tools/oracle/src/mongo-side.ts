/**
 * Asks MongoDB. Its reads scan the collection whatever the indexes are, so that they show the meaning of a query and
 * not a plan's. Its writes visit documents in the order of `_id`, as KVS does, or in that of
 * insertion if the scenario asks for it.
 */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import {
  type Collection,
  type Document,
  type FindCursor,
  MongoBulkWriteError,
  MongoInvalidArgumentError,
  MongoServerError,
} from "mongodb";
import { RAW, fromBson, toBson } from "./bson-values.ts";
import {
  type Answer,
  type Call,
  type Failure,
  type Options,
  type Recording,
  type Scenario,
  asCompared,
  bulkEntry,
  countsOf,
  hasOrder,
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
  /** Whether the next scenario needs a new collection. */
  #isAltered = false;
  /** The options with which the scenario has created its collection. */
  #layout: Options = {};
  #tail: FindCursor | undefined;

  constructor(collection: Collection) {
    this.#collection = collection;
  }

  async record(scenario: Scenario): Promise<Recording> {
    const collection = this.#collection;
    this.#decoded.clear();
    await this.#tail?.close();
    [this.#layout, this.#tail] = [{}, undefined];
    if (this.#isAltered) await collection.drop();
    else await collection.deleteMany({});
    this.#isAltered = scenario.calls.some(({ method }) => method.startsWith("create"));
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
      ...(!needsIndex(call) && !isBackwards(call) && { hint: SCAN }),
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
      const values = fromBson((await this.#collection.db.command(command, RAW))["values"]);
      // Those of a time series come in no order.
      const isOfSeries = this.#layout["timeseries"] !== undefined;
      return {
        value: isOfSeries
          ? (values as DocumentValue[]).toSorted((a, b) => compareValues(a, b))
          : values,
      };
    }
    return this.#answerFind(call, filter, options);
  }

  async #answerFind(call: Call, filter: Document, options: Document): Promise<Answer> {
    const { sort, skip, limit } = call.options ?? {};
    const isNatural = sort === undefined ? hasOrder(this.#layout) : isBackwards(call);
    if (
      isNatural ||
      isByDistance(call) ||
      (isDocument(sort) && memberOf(sort, "_id") !== undefined)
    )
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
      if (!this.#decoded.has(key))
        this.#decoded.set(key, asCompared(fromBson(bytes), this.#layout));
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
    const order = this.#order === undefined ? { sort: BY_ID } : { hint: this.#order };
    return { ...answer, after: await this.#find({}, order) };
  }

  /** The hint of a write. A time series has no index of `_id`. */
  get #order(): Document | undefined {
    if (this.#layout["timeseries"] !== undefined) return undefined;
    return hasOrder(this.#layout) ? SCAN : BY_ID;
  }

  async #resultOf(call: Call): Promise<DocumentValue> {
    const collection = this.#collection;
    const { method } = call;
    const [filter, operand] = toBson([call.filter ?? {}, call.operand]) as [never, never];
    const given = { ...(toBson(call.options) as Document), ...KEEP_IDS };
    if (method === "aggregate") return this.#aggregate(call, {});
    if (method === "tail") return this.#readTail(filter, given);
    if (method === "createCollection" || method === "changeCollection")
      return this.#setOptions(call).then(() => null);
    if (method === "createIndex")
      return collection.createIndex(operand, toBson(call.options) as Document);
    if (method === "insertMany")
      return { insertedCount: (await collection.insertMany(operand, given)).insertedCount };
    if (method === "bulkWrite") {
      const entries = call.operations!.map((each) =>
        toBson(bulkEntry(each, this.#writeOptions(each))),
      );
      return countsOf(await collection.bulkWrite(entries as never, given));
    }
    const options = toBson(this.#writeOptions(call)) as Document;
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

  async #setOptions({ method, options = {} }: Call): Promise<void> {
    const { db, collectionName } = this.#collection;
    const { insertionOrder: _, size, max, ...others } = toBson(options) as Document;
    if (method === "changeCollection") {
      await db.command({ collMod: collectionName, cappedSize: size, cappedMax: max, ...others });
      return;
    }
    await this.#collection.drop();
    await db.command({ create: collectionName, size, max, ...others });
    this.#layout = options;
  }

  /** All that the cursor has, however many the call expects. */
  async #readTail(filter: Document, options: Document): Promise<DocumentValue> {
    const cursor = (this.#tail ??= this.#collection.find(filter, {
      ...options,
      ...RAW,
      tailable: true,
    }));
    const documents: DocumentValue[] = [];
    for (let next = await cursor.tryNext(); next !== null; next = await cursor.tryNext())
      documents.push(fromBson(next));
    return documents;
  }

  #writeOptions({ options = {} }: Call): object {
    const { sort } = options;
    return { ...options, hint: this.#order, ...(isDocument(sort) && { sort: thenById(sort) }) };
  }
}

function isBackwards({ options: { sort } = {} }: Call): boolean {
  return isDocument(sort) && memberOf(sort, "$natural") === -1;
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
