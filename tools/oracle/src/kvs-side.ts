/** Asks KVS, through its public interface alone. */
import { type DocumentValue } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { BulkWriteError, type Collection, type Database } from "@kvs/protocol";
import {
  type Answer,
  type Call,
  type Failure,
  type Options,
  asCompared,
  bulkEntry,
  countsOf,
  isSingleWrite,
  named,
  thenById,
  updateResultOf,
  needsIndex,
} from "./scenario.ts";

const EXACT = { exact: true };
/** A tailable cursor that lacks a document would wait for ever. */
const TAIL_WAIT_MS = 60_000;

/** One collection of KVS, for one scenario. */
export class KvsSide {
  readonly #database: Database;
  readonly #collection: Collection<object, DocumentValue>;
  /** For each index, whether it has every document. */
  readonly #indexes = new Map<string, boolean>();

  /** The options with which the scenario has created its collection. */
  #layout: Options = {};
  #tail: AsyncGenerator<object, void, undefined> | undefined;
  /** Is set once the tailable cursor has waited too long. */
  readonly #tailEnd = { aborted: false };

  constructor(database: Database, name: string) {
    this.#database = database;
    this.#collection = database.collection(name);
  }

  /** The hints under which a read must give the same answer; `undefined` lets the planner choose. */
  hintsFor(call: Call): readonly (DocumentValue | undefined)[] {
    return this.#indexes.size > 0 && call.method !== "aggregate" && !needsIndex(call)
      ? [
          undefined,
          { $natural: 1 },
          ...[...this.#indexes.keys()].filter((name) => this.#indexes.get(name)),
        ]
      : [undefined];
  }

  /** Replaces what the collection holds. */
  async load(documents: readonly DocumentValue[]): Promise<void> {
    await this.#collection.deleteMany({});
    if (documents.length > 0) await this.#collection.insertMany(documents as object[]);
  }

  /** A wildcard index refuses the hint for a read that it cannot answer. The planner then chooses. */
  async read(call: Call, hint: DocumentValue | undefined): Promise<Answer> {
    const answer = await this.#valueOf(call, hint).then((value): Answer => ({ value }), failed);
    const isOfWildcard = typeof hint === "string" && hint.includes("$**");
    return isOfWildcard && answer.errors?.[0]?.code === 291 ? this.read(call, undefined) : answer;
  }

  async write(call: Call): Promise<Answer> {
    const answer = await this.#resultOf(call).then((value) => ({ value }), failed);
    if (call.method === "createIndex") return answer;
    const options = this.#layout["timeseries"] === undefined ? {} : { sort: { _id: 1 } };
    const { value, errors } = await this.read({ method: "find", options }, undefined);
    return { ...answer, after: Array.isArray(value) ? value : [value ?? errors![0]!.message] };
  }

  async #valueOf(call: Call, hint: DocumentValue | undefined): Promise<DocumentValue> {
    const filter = (call.filter ?? {}) as object;
    const options = { ...call.options, ...(hint !== undefined && { hint: hint as never }) };
    if (call.method === "countDocuments") return this.#collection.countDocuments(filter, options);
    if (call.method === "aggregate") {
      const pipeline = named(call.operand!, this.#collection.name) as object[];
      return this.#collection.aggregate(pipeline, { ...options, ...EXACT }).toArray();
    }
    if (call.method === "distinct") {
      const values = await this.#collection.distinct(call.operand as string, filter, {
        ...options,
        ...EXACT,
      });
      return values;
    }
    const found = await this.#collection.find({ filter, ...options }, EXACT).toArray();
    return found.map((document) => asCompared(document as DocumentValue, this.#layout));
  }

  async #resultOf(call: Call): Promise<DocumentValue> {
    const collection = this.#collection;
    const { method } = call;
    const [filter, operand] = [call.filter ?? {}, call.operand] as [never, never];
    if (method === "createIndex") return this.#createIndex(call);
    if (method === "aggregate") return this.#valueOf(call, undefined);
    if (method === "tail") return this.#readTail(call);
    if (method === "createCollection") {
      this.#layout = call.options ?? {};
      await collection.drop();
    }
    if (method === "createCollection" || method === "changeCollection")
      return this.#database[method](collection.name, call.options ?? {}).then(() => null);
    // Without `ordered`, KVS inserts all or none.
    const listOptions = { ordered: true, ...call.options };
    if (method === "insertMany")
      return { insertedCount: (await collection.insertMany(operand, listOptions)).length };
    if (method === "bulkWrite") {
      const entries = call.operations!.map((each) => bulkEntry(each, this.#writeOptions(each)));
      return countsOf(await collection.bulkWrite(entries as never, listOptions));
    }
    return this.#writeByFilter(method, [filter, operand], this.#writeOptions(call));
  }

  async #readTail({ filter, operand, options }: Call): Promise<DocumentValue> {
    const query = { filter: filter as object, ...options };
    this.#tail ??= this.#collection.find(query, EXACT).tail({ signal: this.#tailEnd });
    const timer = setTimeout(() => (this.#tailEnd.aborted = true), TAIL_WAIT_MS);
    try {
      const documents: unknown[] = [];
      while (documents.length < Number(operand)) documents.push((await this.#tail.next()).value);
      return documents as DocumentValue[];
    } finally {
      clearTimeout(timer);
    }
  }

  async #writeByFilter(
    method: string,
    [filter, operand]: [never, never],
    options: object,
  ): Promise<DocumentValue> {
    const collection = this.#collection;
    if (method.startsWith("findOneAnd")) {
      const found = await (method === "findOneAndDelete"
        ? collection[method](filter, { ...options, ...EXACT })
        : collection[method as "findOneAndUpdate"](filter, operand, { ...options, ...EXACT }));
      return found ?? null;
    }
    if (method.startsWith("delete"))
      return countsOf(await collection[method as "deleteOne"](filter, options));
    return updateResultOf(await collection[method as "updateOne"](filter, operand, options));
  }

  async #createIndex({ operand, options = {} }: Call): Promise<string> {
    const name = await this.#collection.createIndex(operand as never, options);
    const isComplete =
      options["sparse"] !== true && options["partialFilterExpression"] === undefined;
    this.#indexes.set(name, isComplete);
    return name;
  }

  /** Through an index another document may be the first, so `_id` decides where the call leaves it open. */
  #writeOptions(call: Call): object {
    const { sort, ...options } = call.options ?? {};
    if (sort === undefined && !(this.#indexes.size > 0 && isSingleWrite(call))) return options;
    return { ...options, sort: thenById(sort) };
  }
}

/** The answer for an error. One that is no `KvsError` is a bug, and equals no answer of MongoDB. */
function failed(error: unknown): Answer {
  if (error instanceof BulkWriteError) {
    const errors = error.writeErrors.map((each) => ({ ...failureOf(each), index: each.index }));
    return { value: countsOf(error.result), errors };
  }
  return isKvsError(error)
    ? { errors: [failureOf(error)] }
    : { value: `a bug: ${(error as Error).stack}` };
}

function failureOf({
  message,
  details,
}: {
  readonly message: string;
  readonly details: object;
}): Failure {
  return { code: (details as { mongoCode?: number }).mongoCode, message };
}
