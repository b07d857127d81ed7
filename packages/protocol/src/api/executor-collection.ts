import {
  type DocumentObject,
  type DocumentValue,
  encodeDocument,
  memberOf,
  toPlain,
} from "@kvs/codec";
import { type AggregateCursor, PipelineCursor } from "./aggregate-cursor.ts";
import {
  badArgument,
  batchTooLarge,
  checkInteger,
  describeGiven,
  refuseCallback,
} from "./arguments.ts";
import { CallerStackExecutor, withCallerStack } from "./caller-stack.ts";
import {
  type ChangeFeed,
  type DocumentChange,
  ExecutorFeed,
  type WatchOptions,
} from "./change-feed.ts";
import type {
  AggregateOptions,
  Collection,
  DocumentCondition,
  DocumentEnvelope,
  DocumentReadOptions,
  FindOneOptions,
  Stored,
  UpdateOptions,
} from "./collection.ts";
import { type Cursor, ExecutorCursor, type FindQuery, readAll } from "./cursor.ts";
import {
  checkCountFilter,
  checkDocumentInput,
  checkReplacement,
  idArgument,
  isQueryForFilter,
  isUpdate,
  listOf,
} from "./document-input.ts";
import { Encoded, objectOf } from "../requests/encoded.ts";
import { exact, exactReads } from "../executors/exact-reads.ts";
import { type Executor, OpenBatches, PLAIN, type RequestContext } from "../executors/executor.ts";
import { modifyInParts } from "./in-parts.ts";
import {
  type IndexDescription,
  type IndexFields,
  type IndexOptions,
  indexDefinition,
} from "./index-options.ts";
import {
  AGGREGATE_OPTIONS,
  DELETE_OPTIONS,
  FIND_QUERY,
  UPDATE_OPTIONS,
  VALIDATION_OPTIONS,
} from "./known-options.ts";
import { BATCH_OPERATIONS_MAX } from "../wire/limits.ts";
import { adviseOnMisnamedCalls } from "./misnamed-calls.ts";
import type { Atomicity, Modification, ModifyAnswer, ModifyRequest } from "../requests/modify.ts";
import { protocolError } from "../protocol-error.ts";
import { QUERY_LIMITS, noFilter, queryDocument } from "../requests/query-document.ts";
import { type ReadOptions, checkReadOptions } from "./read-options.ts";
import {
  type JsonSchema,
  type SchemaReport,
  type SchemaRules,
  type ValidationOptions,
  checkAgainst,
  encodeRules,
  withOutcome,
} from "../requests/schema-rules.ts";
import { refuseWrappedFilter } from "./wrapped-filter.ts";
import {
  BULK_OPTIONS,
  type BulkOperation,
  type BulkOptions,
  type BulkResult,
  BulkWriteError,
  type BypassOptions,
  type DeleteResult,
  INSERT_OPTIONS,
  type UpdateResult,
  WRITE_METHODS,
  type WriteMethod,
  type WriteOptions,
  bulkOperation,
  bulkResult,
  checkFlag,
  insertion,
  updateResult,
} from "./write-options.ts";

const READS: RequestContext = { decodes: true };

/** The arguments of a method that writes by a filter. */
type WriteCall = readonly [
  filter: object,
  change: object | undefined,
  options: WriteOptions | undefined,
];

type FilteredWrite = ReturnType<WriteMethod["operation"]>;

/** Implements `Collection` over an executor. */
export class ExecutorCollection<T extends object, Id = string> implements Collection<T, Id> {
  readonly name: string;
  readonly #executor: Executor;
  readonly #isInTransaction: boolean;

  static {
    adviseOnMisnamedCalls(this.prototype, "collection");
  }

  /** @param name One that `checkCollectionName` accepts. */
  constructor(executor: Executor, name: string, isInTransaction = false) {
    this.#executor = new CallerStackExecutor(executor);
    this.name = name;
    this.#isInTransaction = isInTransaction;
  }

  async insert(document: T, callback?: unknown): Promise<Id> {
    refuseCallback("insert", callback);
    const [id] = await this.insertMany([document]);
    return id!;
  }

  async insertOne(document: T, options?: BypassOptions): Promise<{ readonly insertedId: Id }> {
    checkDocumentInput("insertOne", document);
    const [id] = await this.insertMany([document], INSERT_OPTIONS.read(options));
    return { insertedId: id! };
  }

  async insertMany(list: readonly T[], options?: BulkOptions): Promise<Id[]> {
    refuseCallback("insertMany", options);
    const documents = listOf("insertMany", list);
    if (documents.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(documents.length);
    // The first release ignored whatever followed the list, as `lists.map(insertMany)` relies on.
    const { ordered, bypassValidation } = (typeof options === "object" && options) || {};
    if ((ordered ?? bypassValidation) !== undefined) {
      const operations = documents.map((document) => insertion("insert", document));
      const { inserted = [] } = await this.#writeList(operations, options, "undo");
      return inserted.map(([, id]) => toPlain(id) as Id);
    }
    for (const document of documents) checkDocumentInput("insert", document);
    const request = { type: "insert", collection: this.name, documents } as const;
    return (await this.#executor.execute(request, PLAIN)).map(toPlain) as Id[];
  }

  async get(id: Id, options?: DocumentReadOptions): Promise<Stored<T, Id> | undefined> {
    const context = reading(options);
    const request = { type: "fetch", collection: this.name, id: idArgument(id) } as const;
    const found = await this.#reader(options).execute(request, context);
    return found && (objectOf(found) as Stored<T, Id>);
  }

  async getDocument(
    id: Id,
    options?: DocumentReadOptions,
  ): Promise<DocumentEnvelope<T, Id> | undefined> {
    const context = reading(options);
    const request = { type: "fetchEnvelope", collection: this.name, id: idArgument(id) } as const;
    const found = await this.#reader(options).execute(request, context);
    return found && (objectOf(found) as unknown as DocumentEnvelope<T, Id>);
  }

  async update(given: Id, replacement: object, options?: UpdateOptions): Promise<boolean> {
    const { ifVersion, upsert = false } = UPDATE_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    const id = idArgument(given);
    if (isUpdate(replacement)) {
      const condition = { upsert, ...(ifVersion !== undefined && { ifVersion }) };
      const result = await this.updateOne({ _id: id }, replacement, condition);
      return result.matchedCount + result.upsertedCount > 0;
    }
    checkDocumentInput("update", replacement);
    checkReplacement(replacement);
    const change = { id, replacement, ifVersion, upsert };
    return this.#executor.execute({ type: "update", collection: this.name, ...change }, PLAIN);
  }

  async delete(id: Id, options?: DocumentCondition): Promise<boolean> {
    const { ifVersion } = DELETE_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    const request = {
      type: "remove",
      collection: this.name,
      id: idArgument(id),
      ifVersion,
    } as const;
    return this.#executor.execute(request, PLAIN);
  }

  async drop(): Promise<boolean> {
    return this.#executor.execute({ type: "drop", collection: this.name }, PLAIN);
  }

  /** @throws {KvsError} `BAD_OPTION`. */
  find(query: FindQuery = {}, options?: DocumentReadOptions): Cursor<Stored<T, Id>> {
    return new ExecutorCursor(this.#reader(options), this.name, query, reading(options));
  }

  async findOne(
    ...given: [filter?: object, options?: FindOneOptions]
  ): Promise<Stored<T, Id> | undefined> {
    const [filter, options] = given;
    if (given.length > 0 && filter === undefined) throw noFilter("filter", filter);
    return this.#cursor("findOne", filter, options).first();
  }

  async count(filter?: object, options?: ReadOptions): Promise<number> {
    const context = reading(options);
    checkCountFilter(filter);
    const query = filter === undefined ? {} : { filter };
    return this.#executor.execute({ type: "count", collection: this.name, query }, context);
  }

  async countDocuments(
    filter?: object,
    options?: Omit<FindQuery, "filter"> & ReadOptions,
  ): Promise<number> {
    return this.#cursor("countDocuments", filter, options).count();
  }

  estimatedDocumentCount(options?: ReadOptions): Promise<number> {
    return this.count(undefined, options);
  }

  async distinct<V>(
    field: string,
    filter?: object,
    options?: DocumentReadOptions & Pick<FindQuery, "collation">,
  ): Promise<V[]> {
    if (typeof field !== "string") {
      throw badArgument(
        "field",
        `distinct takes the name of a field first, not ${describeGiven(field)}`,
      );
    }
    const { query, read } = queryOf("distinct", filter, options);
    const context = reading(read);
    const request = { type: "distinct", collection: this.name, field, query } as const;
    const found = await readAll(
      () => new OpenBatches(this.#reader(read).execute(request, context)),
    );
    return found.map(({ v }) => v as V);
  }

  /** @throws {KvsError} `BAD_OPTION`. */
  aggregate<R>(pipeline: readonly object[], options?: AggregateOptions): AggregateCursor<R> {
    if (!Array.isArray(pipeline)) {
      const problem = `aggregate takes a list of stages first, not ${describeGiven(pipeline)}`;
      throw badArgument("pipeline", problem);
    }
    const {
      exact: isExact,
      consistency,
      maxStalenessMs,
      ...rest
    } = AGGREGATE_OPTIONS.read(options);
    const read = { exact: isExact, consistency, maxStalenessMs } as DocumentReadOptions;
    const context = reading(options && read);
    return new PipelineCursor(this.#reader(read), this.name, { pipeline, ...rest }, context);
  }

  watch(filter?: object, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>> {
    this.#refuseTransaction("changes are not watched");
    const find = (): Cursor<Stored<T, Id>> => this.find(filter === undefined ? {} : { filter });
    return new ExecutorFeed(this.#executor, options, { name: this.name, filter, find });
  }

  async updateOne(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(await this.#write(WRITE_METHODS.updateOne, [filter, update, options]));
  }

  async updateMany(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(await this.#write(WRITE_METHODS.updateMany, [filter, update, options]));
  }

  async replaceOne(
    filter: object,
    replacement: T,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(
      await this.#write(WRITE_METHODS.replaceOne, [filter, replacement, options]),
    );
  }

  async deleteOne(filter: object, options?: WriteOptions): Promise<DeleteResult> {
    const { deleted = 0 } = await this.#write(WRITE_METHODS.deleteOne, [
      filter,
      undefined,
      options,
    ]);
    return { deletedCount: deleted };
  }

  async deleteMany(filter: object, options?: WriteOptions): Promise<DeleteResult> {
    const { deleted = 0 } = await this.#write(WRITE_METHODS.deleteMany, [
      filter,
      undefined,
      options,
    ]);
    return { deletedCount: deleted };
  }

  findOneAndUpdate(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<Stored<T, Id> | undefined> {
    return this.#writeAndReturn(WRITE_METHODS.findOneAndUpdate, [filter, update, options]);
  }

  findOneAndReplace(
    filter: object,
    replacement: T,
    options?: WriteOptions,
  ): Promise<Stored<T, Id> | undefined> {
    return this.#writeAndReturn(WRITE_METHODS.findOneAndReplace, [filter, replacement, options]);
  }

  findOneAndDelete(filter: object, options?: WriteOptions): Promise<Stored<T, Id> | undefined> {
    return this.#writeAndReturn(WRITE_METHODS.findOneAndDelete, [filter, undefined, options]);
  }

  async bulkWrite(
    list: readonly BulkOperation<T>[],
    options?: BulkOptions,
  ): Promise<BulkResult<Id>> {
    const entries = listOf("bulkWrite", list);
    if (entries.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(entries.length);
    let operations: Modification[];
    let wrapped: object | undefined;
    try {
      operations = entries.map(bulkOperation);
      wrapped = operations.map(filterOf).find(isQueryForFilter);
      operations = operations.map(withEncodedQuery);
    } catch (error) {
      throw withCallerStack(error);
    }
    if (wrapped !== undefined) await this.#refuseWrapped("an operation of bulkWrite", wrapped);
    return bulkResult(await this.#writeList(operations, options));
  }

  async createIndex(fields: IndexFields, options?: IndexOptions): Promise<string> {
    this.#refuseTransaction("an index is not created");
    const collection = this.name;
    const definition = new Encoded(
      encodeDocument(indexDefinition(fields, options) as unknown as DocumentObject),
    );
    const { name, id } = await this.#executor.execute(
      { type: "createIndex", collection, definition },
      PLAIN,
    );
    // Each answer comes within a second or so, however long the build takes and whoever leads.
    for (let isReady = id === undefined; !isReady;) {
      isReady = await this.#executor.execute({ type: "awaitIndex", collection, id: id! }, PLAIN);
    }
    return name;
  }

  async dropIndex(name: string): Promise<boolean> {
    this.#refuseTransaction("an index is not dropped");
    if (typeof name !== "string") {
      throw badArgument(
        "name",
        `dropIndex takes a name that indexes() lists, not ${describeGiven(name)}`,
      );
    }
    return this.#executor.execute({ type: "dropIndex", collection: this.name, name }, PLAIN);
  }

  async indexes(options?: ReadOptions): Promise<IndexDescription[]> {
    return [
      ...(await this.#executor.execute(
        { type: "indexes", collection: this.name },
        reading(options),
      )),
    ];
  }

  async setSchema(schema: JsonSchema, options?: ValidationOptions): Promise<SchemaReport<Id>> {
    this.#refuseTransaction("a schema is not set");
    const rules = encodeRules(schema, VALIDATION_OPTIONS.read(options));
    await this.#executor.execute({ type: "setSchema", collection: this.name, rules }, PLAIN);
    return checkAgainst<Id>(this.#executor, this.name, rules).catch((error: unknown) => {
      throw withOutcome(error, "applied", "the schema is set, and its report failed");
    });
  }

  async schema(options?: ReadOptions): Promise<SchemaRules | undefined> {
    const found = await this.#executor.execute(
      { type: "schema", collection: this.name },
      reading(options),
    );
    return found && (objectOf(found) as unknown as SchemaRules);
  }

  async checkSchema(schema?: JsonSchema): Promise<SchemaReport<Id>> {
    if (schema !== undefined)
      return checkAgainst(this.#executor, this.name, encodeRules(schema, {}));
    const found = await this.#executor.execute({ type: "schema", collection: this.name }, PLAIN);
    if (found === undefined)
      throw badArgument("schema", `${this.name} has no schema; give the one to check`);
    return checkAgainst(this.#executor, this.name, new Encoded(found.data));
  }

  async dropSchema(): Promise<boolean> {
    this.#refuseTransaction("a schema is not dropped");
    return this.#executor.execute(
      { type: "setSchema", collection: this.name, rules: undefined },
      PLAIN,
    );
  }

  #reader(options: DocumentReadOptions | undefined): Executor {
    return options?.exact === true ? exactReads(this.#executor) : this.#executor;
  }

  #cursor(
    call: string,
    filter: object | undefined,
    options: object | undefined,
  ): Cursor<Stored<T, Id>> {
    const { query, read } = queryOf(call, filter, options);
    return this.find(query, read);
  }

  #write(
    method: WriteMethod,
    [filter, change, options]: WriteCall,
    returns?: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    let operation: FilteredWrite;
    try {
      operation = method.operation(filter, change, options);
    } catch (error) {
      throw withCallerStack(error); // the frames of the encoder would leave no room for the caller
    }
    if (!isQueryForFilter(filter)) return this.#send(operation, options, returns);
    // The caller may change its filter while the check runs. A write in parts needs the filter itself.
    const kept = options?.atomic === false ? operation : withEncodedQuery(operation);
    return this.#refuseWrapped(method.name, filter).then(() => this.#send(kept, options, returns));
  }

  #refuseWrapped(call: string, given: object): Promise<void> {
    const exists = async (filter: object): Promise<boolean> =>
      (await this.find({ filter, limit: 1 }, { consistency: "linearizable" }).count()) > 0;
    return refuseWrappedFilter(call, given, exists);
  }

  #send(
    operation: FilteredWrite,
    options: WriteOptions | undefined,
    returns: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    // Within a transaction all parts would be one commit all the same.
    if (options?.atomic !== false || this.#isInTransaction)
      return this.#modify([operation], "undo", options, returns);
    const modify = (part: Modification, atomicity?: Atomicity): Promise<ModifyAnswer> =>
      this.#modify([part], "undo", { bypassValidation: options.bypassValidation, atomicity });
    return modifyInParts({ ids: (query) => this.#ids(query), modify }, operation);
  }

  async *#ids(query: FindQuery): AsyncGenerator<DocumentValue, void, undefined> {
    for await (const document of this.find({ ...query, projection: { _id: 1 } }, { exact: true })) {
      yield memberOf(document as DocumentObject, "_id")!;
    }
  }

  async #writeAndReturn(
    method: WriteMethod,
    [filter, change, options]: WriteCall,
  ): Promise<Stored<T, Id> | undefined> {
    const returns = options?.returnDocument ?? "before";
    const { document: data } = await this.#write(method, [filter, change, options], returns);
    return (
      data && (objectOf(options?.exact === true ? exact({ data }) : { data }) as Stored<T, Id>)
    );
  }

  async #writeList(
    operations: readonly Modification[],
    options: BulkOptions | undefined,
    byDefault: ModifyRequest["onError"] = "stop",
  ): Promise<ModifyAnswer> {
    const { ordered, bypassValidation } = BULK_OPTIONS.read(options);
    checkFlag("ordered", ordered);
    checkFlag("bypassValidation", bypassValidation);
    const onError = ordered === undefined ? byDefault : ordered ? "stop" : "continue";
    const answer = await this.#modify(operations, onError, options);
    if (answer.errors !== undefined) throw new BulkWriteError(answer, answer.errors);
    return answer;
  }

  async #modify(
    operations: readonly Modification[],
    onError: ModifyRequest["onError"],
    options: Pick<ModifyRequest, "bypassValidation" | "atomicity"> | undefined,
    returns?: ModifyRequest["returns"],
  ): Promise<ModifyAnswer> {
    const { bypassValidation, atomicity } = options ?? {};
    const collection = this.name;
    return this.#executor.execute(
      { type: "modify", collection, operations, onError, returns, bypassValidation, atomicity },
      PLAIN,
    );
  }

  #refuseTransaction(what: string): void {
    if (!this.#isInTransaction) return;
    throw protocolError("BAD_OPTION", `${what} within a transaction; do it outside`);
  }
}

function filterOf({ query }: Modification): object | undefined {
  return (query as FindQuery | undefined)?.filter;
}

function reading(options: DocumentReadOptions | undefined): RequestContext {
  if (options === undefined || options === null) return READS;
  const consistency = options.exact === undefined ? options : { ...options, exact: undefined };
  checkFlag("exact", options.exact);
  checkReadOptions(consistency);
  return { decodes: true, consistency };
}

/** Separates the options that belong to the query from those of the read. */
function queryOf(
  call: string,
  filter: object | undefined,
  options: object | undefined,
): { readonly query: FindQuery; readonly read: DocumentReadOptions | undefined } {
  if (isQueryForFilter(filter)) {
    throw protocolError("BAD_OPTION", `${call} takes the filter itself, not {filter: …}`);
  }
  const query: Record<string, unknown> = filter === undefined ? {} : { filter };
  if (typeof options !== "object" || options === null) return { query, read: options };
  const read: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(options)) {
    (FIND_QUERY.has(name) && name !== "filter" ? query : read)[name] = value;
  }
  return { query, read };
}

/** The operations of a list are executed later, when the caller may have changed its objects. */
export function withEncodedQuery<T extends Pick<Modification, "query">>(operation: T): T {
  const { query } = operation;
  if (query === undefined || query instanceof Encoded) return operation;
  return { ...operation, query: new Encoded(encodeDocument(queryDocument(query), QUERY_LIMITS)) };
}
