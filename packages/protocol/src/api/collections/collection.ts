import { type DocumentObject, type DocumentValue, encodeDocument, toPlain } from "@kvs/codec";
import { exactReads } from "../../executors/exact-reads.ts";
import type { LiveReaders } from "../live/live-query.ts";
import {
  type Executor,
  OpenBatches,
  PLAIN,
  type RequestContext,
} from "../../executors/executor.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { Aggregation } from "../../requests/aggregate.ts";
import { Encoded, objectOf } from "../../data/encoded.ts";
import { noFilter } from "../../requests/query-document.ts";
import {
  type JsonSchema,
  type SchemaReport,
  type SchemaRules,
  type ValidationOptions,
  checkAgainst,
  encodeRules,
  withOutcome,
} from "../../requests/schema-rules.ts";
import { searchRequest } from "../../requests/search.ts";
import { BATCH_OPERATIONS_MAX } from "../../base/limits.ts";
import { type AggregateCursor, PipelineCursor } from "./aggregate-cursor.ts";
import {
  badArgument,
  batchTooLarge,
  checkInteger,
  describeGiven,
  refuseCallback,
} from "../../base/arguments.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import {
  type ChangeFeed,
  type DocumentChange,
  ExecutorFeed,
  type WatchOptions,
} from "../change-feed.ts";
import { CollectionWrites } from "./collection-writes.ts";
import { type Cursor, ExecutorCursor, readAll } from "./cursor.ts";
import { type FindQuery, FIND_QUERY } from "../../data/query-spelling.ts";
import {
  checkCountFilter,
  checkDocumentInput,
  checkReplacement,
  idArgument,
  isQueryForFilter,
  isUpdate,
  listOf,
} from "./document-input.ts";
import {
  type IndexDescription,
  type IndexFields,
  type IndexOptions,
  indexDefinition,
} from "../../requests/index-options.ts";
import {
  AGGREGATE_OPTIONS,
  DELETE_OPTIONS,
  UPDATE_OPTIONS,
  VALIDATION_OPTIONS,
} from "../call-options.ts";
import { adviseOnMisnamedCalls } from "../misnamed-calls.ts";
import { type ReadOptions, checkReadOptions } from "../../data/read-options.ts";
import type {
  CompleteOptions,
  Completion,
  Counting,
  FacetValues,
  SearchOptions,
  SearchQuery,
  SearchResult,
} from "../../data/search.ts";
import {
  type BulkOperation,
  type BulkOptions,
  type BulkResult,
  type BypassOptions,
  type DeleteManyOptions,
  type DeleteOneOptions,
  type DeleteResult,
  INSERT_OPTIONS,
  type ReplaceOneOptions,
  type ReturnOptions,
  type UpdateManyOptions,
  type UpdateOneOptions,
  type UpdateResult,
  WRITE_METHODS,
  type WriteOptions,
  checkFlag,
  insertion,
  updateResult,
} from "./write-options.ts";
import {
  type DocumentRules,
  type RulesAdvice,
  type RulesExplanation,
  checkedClaims,
} from "../../data/document-rules.ts";
import type { CollectionRules } from "./collection-rules.ts";
import { encodeDocumentRules } from "../../requests/rules-requests.ts";

/** A document as it was stored: the caller's members and its `_id`. */
export type Stored<T, Id = string> = T & { readonly _id: Id };

/** A document as a write takes it: it may have an `_id` that its type does not name. */
export type Written<T, Id = string> = T | Stored<T, Id>;

/** A document with its metadata. */
export interface DocumentEnvelope<T, Id = string> {
  readonly _id: Id;
  /** How often it was written: 1 after the insert. */
  readonly _version: number;
  /** When it was last written, as ISO 8601 in UTC. */
  readonly _timestamp: string;
  readonly data: T;
}

/** What a handle makes sure of, once, before its first call. A failure reaches that call, and the next one tries again. */
export interface CollectionOptions<_T extends object, Id = string> extends ValidationOptions {
  /** A zod schema or a JSON Schema, which replaces the stored one unless that is declared. Default: the collection keeps what it has. */
  readonly schema?: JsonSchema;
  /** Is called if this handle has changed the schema. Without it, the stored documents are not checked. */
  readonly onSchemaChange?: (report: SchemaReport<Id>) => void;
  /** Those that are missing are created. Others stay. */
  readonly indexes?: readonly (IndexOptions & { readonly key: IndexFields })[];
  /** Has the compiler check filters and updates against the type argument, as it does with a zod schema. Default: false. */
  readonly strictTypes?: boolean;
}

/**
 * Documents stored by id, and queried and updated with MongoDB's syntax and semantics. Each call is one serializable
 * transaction, unless it says otherwise.
 *
 * Every write but a delete may throw `SCHEMA_VIOLATION` if the collection has a schema.
 * Every write may throw `DUPLICATE_KEY` and `INDEX_BAD_DOCUMENT` if the collection has indexes. The methods that take a
 * filter, and those of indexes, throw `PROTOCOL_UNKNOWN_CODE` with a server that is older than they are.
 *
 * @typeParam Id The type of `_id`, if the program gives ids that are no texts.
 */
export interface Collection<T extends object, Id = string> extends CollectionRules<Id> {
  readonly name: string;
  /**
   * Stores a new document.
   *
   * @returns Its `_id`: the one given, or a new UUIDv7 as text.
   * @throws {KvsError} `DUPLICATE_ID` if there is one with this `_id`; `QUERY_BAD_ID`; `CODEC_…` if it cannot be
   *   encoded.
   */
  insert(document: Written<T, Id>): Promise<Id>;
  /** As `insert`, with the result of MongoDB's driver. */
  insertOne(
    document: Written<T, Id>,
    options?: BypassOptions,
  ): Promise<{ readonly insertedId: Id }>;
  /** Stores new documents: all or none, or with the option `ordered` as `bulkWrite` does. */
  insertMany(documents: readonly Written<T, Id>[], options?: BulkOptions): Promise<Id[]>;
  get(id: Id, options?: DocumentReadOptions): Promise<Stored<T, Id> | undefined>;
  getDocument(id: Id, options?: DocumentReadOptions): Promise<DocumentEnvelope<T, Id> | undefined>;
  /**
   * Replaces a document; given update operators, it updates it.
   *
   * @returns Whether there was one, or `upsert` made it.
   * @throws {KvsError} `VERSION_MISMATCH` if `ifVersion` is not its `_version`.
   */
  update(
    id: Id,
    replacement: Written<T, Id> | Readonly<Record<`$${string}`, object>>,
    options?: UpdateOptions,
  ): Promise<boolean>;
  /** Removes a document. Returns whether there was one. @throws {KvsError} `VERSION_MISMATCH`. */
  delete(id: Id, options?: DocumentCondition): Promise<boolean>;
  /**
   * Removes the collection with its documents, indexes and options. The next write creates it again. That is one commit,
   * and the space is freed afterwards. docs/api.md says when the documents are removed in batches instead.
   *
   * @returns Whether there was one.
   * @throws {KvsError} `BAD_OPTION` within a transaction; `PROTOCOL_UNKNOWN_CODE` from a server that is older than this
   *   call.
   */
  drop(): Promise<boolean>;
  /** @throws {KvsError} `QUERY_…`, when the cursor is first used. */
  find(query?: FindQuery, options?: DocumentReadOptions): Cursor<Stored<T, Id>>;
  /** The first document that matches. A filter that is given as `undefined` is refused. */
  findOne(filter?: object, options?: FindOneOptions): Promise<Stored<T, Id> | undefined>;
  count(filter?: object, options?: ReadOptions): Promise<number>;
  /** As `count`, with `skip`, `limit` and the other members of a query among the options. */
  countDocuments(
    filter?: object,
    options?: Omit<FindQuery, "filter"> & ReadOptions,
  ): Promise<number>;
  /** The number of all documents. It is exact. */
  estimatedDocumentCount(options?: ReadOptions): Promise<number>;
  /**
   * The different values of a field in the documents that match, in ascending order. Each element of an array counts
   * as a value.
   *
   * @param field A name, or a dotted path.
   * @throws {KvsError} `QUERY_…`; `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call.
   */
  distinct<V = DocumentValue>(
    field: string,
    filter?: object,
    options?: DocumentReadOptions & Pick<FindQuery, "collation">,
  ): Promise<V[]>;
  /**
   * Passes the documents through the stages of a pipeline: docs/aggregation.md. All collections that it reads are of one
   * moment.
   *
   * @typeParam R The type of the results, which nothing checks.
   * @throws {KvsError} When the cursor is used: `QUERY_…`, `MEMORY_LIMIT`; with `$out` and `$merge` the errors of writes;
   *   `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call.
   */
  aggregate<R = DocumentObject>(
    pipeline: readonly object[],
    options?: AggregateOptions,
  ): AggregateCursor<R>;
  /**
   * Finds documents by their words or their nearness to a vector, the best first. It sees every commit that was answered, and a transaction's own writes.
   *
   * @example
   * ```ts
   * await books.createIndex({ title: "search", summary: "search" }, { language: "english" });
   * const { hits, total, facets } = await books.search('"white whale" ship', {
   *   filter: { year: { $lt: 1900 } },
   *   highlight: true,
   *   total: true,
   *   facets: ["genre"],
   * });
   * ```
   * @throws {KvsError} `INDEX_NOT_FOUND`, `INDEX_NOT_READY`, `INDEX_AMBIGUOUS`; `BAD_OPTION`, `QUERY_…`;
   *   `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call.
   */
  search<Facet extends string = never, Total extends boolean = false>(
    textOrVector: string | readonly number[] | Float32Array,
    options?: SearchOptions & Counting<Facet, Total> & DocumentReadOptions,
  ): Promise<SearchResult<Stored<T, Id>, FacetValues<T, Facet>, Total>>;
  /**
   * The same with all arguments in one object. With both words and a vector, it joins the two rankings.
   *
   * @example
   * ```ts
   * await books.createIndex({ embedding: "vector" }, { dimensions: 384 });
   * const similar = await books.search({ vector: await embed(question), limit: 5 });
   * const hybrid = await books.search({ text: question, vector: await embed(question) });
   * ```
   */
  search<Facet extends string = never, Total extends boolean = false>(
    query: SearchQuery & Counting<Facet, Total> & DocumentReadOptions,
  ): Promise<SearchResult<Stored<T, Id>, FacetValues<T, Facet>, Total>>;
  /**
   * Completes the last word of a text that a user is typing, with words of the documents that match it.
   *
   * @example
   * ```ts
   * await books.complete("white wh"); // [{ text: "white whale", count: 12 }, …]
   * ```
   * @throws {KvsError} as `search`.
   */
  complete(text: string, options?: CompleteOptions & ReadOptions): Promise<Completion[]>;
  /**
   * The commits that change the collection of this name: docs/changes.md. With a filter, a document that begins to match
   * is told as inserted, and one that ceases to as deleted.
   *
   * @throws {KvsError} `BAD_OPTION`, also within a transaction.
   */
  watch(filter?: object, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>>;
  /**
   * Updates the first document that matches.
   *
   * @param update Update operators, or a pipeline.
   * @throws {KvsError} `QUERY_…`, `UPDATE_…`, `VERSION_MISMATCH`.
   */
  updateOne(filter: object, update: object, options?: UpdateOneOptions): Promise<UpdateResult<Id>>;
  /** @throws {KvsError} as `updateOne`; `TXN_TOO_LARGE` if the changes exceed one commit and `atomic` is not `false`. */
  updateMany(
    filter: object,
    update: object,
    options?: UpdateManyOptions,
  ): Promise<UpdateResult<Id>>;
  /** Replaces the first document that matches. It keeps its `_id`. */
  replaceOne(
    filter: object,
    replacement: Written<T, Id>,
    options?: ReplaceOneOptions,
  ): Promise<UpdateResult<Id>>;
  deleteOne(filter: object, options?: DeleteOneOptions): Promise<DeleteResult>;
  /** @throws {KvsError} as `updateMany`. */
  deleteMany(filter: object, options?: DeleteManyOptions): Promise<DeleteResult>;
  /** As `updateOne`, and returns the document; `undefined` if there is none in the state that is asked for. */
  findOneAndUpdate(
    filter: object,
    update: object,
    options?: UpdateOneOptions & ReturnOptions,
  ): Promise<Stored<T, Id> | undefined>;
  findOneAndReplace(
    filter: object,
    replacement: Written<T, Id>,
    options?: ReplaceOneOptions & ReturnOptions,
  ): Promise<Stored<T, Id> | undefined>;
  findOneAndDelete(
    filter: object,
    options?: DeleteOneOptions & Omit<ReturnOptions, "returnDocument">,
  ): Promise<Stored<T, Id> | undefined>;
  /**
   * Executes writes in their order, in one commit. Each sees those before it, and one that fails has no effect.
   *
   * @throws {BulkWriteError} if some have failed; the others are committed.
   */
  bulkWrite(
    operations: readonly BulkOperation<Written<T, Id>>[],
    options?: BulkOptions,
  ): Promise<BulkResult<Id>>;
  /**
   * Creates an index, unless it exists, and waits until it is built. Writes go on meanwhile.
   *
   * @returns Its name.
   * @throws {KvsError} `INDEX_…`, `DUPLICATE_KEY`: there is no such index then. `CLUSTER_VERSION`. `BAD_OPTION` within a
   *   transaction.
   */
  createIndex(fields: IndexFields, options?: IndexOptions): Promise<string>;
  /** Removes an index, or cancels its build. Returns whether there was one. */
  dropIndex(name: string): Promise<boolean>;
  /** That of `_id`, then the others in the order of their creation. */
  indexes(options?: ReadOptions): Promise<IndexDescription[]>;
  /**
   * Makes every later write keep a zod schema or a JSON Schema, and then reports the stored documents that break it. They stay as they are.
   *
   * @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_BAD_REGEX`, `QUERY_TOO_LARGE`, `CLUSTER_VERSION`, `COLLECTION_DECLARED`;
   *   `BAD_OPTION`, also within a transaction.
   */
  setSchema(schema: JsonSchema, options?: ValidationOptions): Promise<SchemaReport<Id>>;
  /** The schema as the database enforces it; `undefined` if there is none. */
  schema(options?: ReadOptions): Promise<SchemaRules | undefined>;
  /**
   * Reports the documents that break a schema, and changes nothing. It reads the collection in parts, each as it is then.
   *
   * @param schema Default: that of the collection.
   * @throws {KvsError} as `setSchema`; `BAD_OPTION` if there is no schema to check.
   */
  checkSchema(schema?: JsonSchema): Promise<SchemaReport<Id>>;
  /** Removes the schema. Returns whether there was one. */
  dropSchema(): Promise<boolean>;
}

export interface DocumentReadOptions extends ReadOptions {
  /**
   * Gives values that are stored again exactly as they are: a `bigint` for every long, a `Double` for a double that
   * looks like an integer, a `Map` where an object would reorder names. Default: false.
   */
  readonly exact?: boolean | undefined;
}

export type AggregateOptions = Omit<Aggregation, "pipeline" | "explain" | "makesObjectIds"> &
  DocumentReadOptions;

export type FindOneOptions = Omit<FindQuery, "filter" | "limit"> & DocumentReadOptions;

export interface DocumentCondition {
  /** Only if the document's `_version` is this; 0: only if there is none. */
  readonly ifVersion?: number;
}

export interface UpdateOptions extends DocumentCondition {
  /** Inserts the replacement if there is no document. Default: false. */
  readonly upsert?: boolean;
}

const READS: RequestContext = { decodes: true };

/** Implements `Collection` over an executor. */
export class ExecutorCollection<T extends object, Id = string> implements Collection<T, Id> {
  readonly name: string;
  readonly #executor: Executor;
  readonly #isInTransaction: boolean;
  readonly #readers: LiveReaders | undefined;
  readonly #writes: CollectionWrites<T, Id>;

  static {
    adviseOnMisnamedCalls(this.prototype, "collection");
  }

  /** @param name One that `checkCollectionName` accepts. */
  constructor(executor: Executor, name: string, isInTransaction = false, readers?: LiveReaders) {
    this.#readers = readers;
    this.#executor = new CallerStackExecutor(executor);
    this.name = name;
    this.#isInTransaction = isInTransaction;
    this.#writes = new CollectionWrites(this, this.#executor, isInTransaction, readers?.loginEnd);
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
      const { inserted = [] } = await this.#writes.writeList(operations, options, "undo");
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
    const source = { collection: this.name, readers: this.#readers };
    return new ExecutorCursor(this.#reader(options), source, query, reading(options));
  }

  async findOne(
    ...given: [filter?: object, options?: FindOneOptions]
  ): Promise<Stored<T, Id> | undefined> {
    const [filter, options] = given;
    if (given.length > 0 && filter === undefined) throw noFilter("filter", filter);
    // Without `await`, Bun's stack of a failure would lack the caller.
    return await this.#cursor("findOne", filter, options).first();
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

  async search<Result>(query: string | object, options?: SearchOptions): Promise<Result> {
    const isVector = Array.isArray(query) || ArrayBuffer.isView(query);
    const given = isVector
      ? { vector: query }
      : typeof query === "object"
        ? query
        : { text: query };
    const [summary, ...hits] = await this.#search(given, options);
    return { hits, ...summary } as Result;
  }

  async complete(text: string, options?: CompleteOptions): Promise<Completion[]> {
    return this.#search({ complete: text ?? null }, options) as Promise<Completion[]>;
  }

  #search(query: object, options: object = {}): Promise<object[]> {
    if (typeof options !== "object")
      throw badArgument("options", `the options are an object, not ${describeGiven(options)}`);
    const given: DocumentReadOptions = { ...options, ...query };
    const { exact, consistency, maxStalenessMs, ...rest } = given;
    const read = { exact, consistency, maxStalenessMs } as DocumentReadOptions;
    const [request, context] = [searchRequest(this.name, rest), reading(read)];
    return readAll(() => new OpenBatches(this.#reader(read).execute(request, context)));
  }

  watch(filter?: object, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>> {
    this.#refuseTransaction("changes are not watched");
    const find = (): Cursor<Stored<T, Id>> => this.find(filter === undefined ? {} : { filter });
    const watched = { name: this.name, filter, find };
    return new ExecutorFeed(this.#executor, options, watched, this.#readers?.loginEnd?.());
  }

  async updateOne(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(
      await this.#writes.write(WRITE_METHODS.updateOne, [filter, update, options]),
    );
  }

  async updateMany(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(
      await this.#writes.write(WRITE_METHODS.updateMany, [filter, update, options]),
    );
  }

  async replaceOne(
    filter: object,
    replacement: T,
    options?: WriteOptions,
  ): Promise<UpdateResult<Id>> {
    return updateResult(
      await this.#writes.write(WRITE_METHODS.replaceOne, [filter, replacement, options]),
    );
  }

  async deleteOne(filter: object, options?: WriteOptions): Promise<DeleteResult> {
    const { deleted = 0 } = await this.#writes.write(WRITE_METHODS.deleteOne, [
      filter,
      undefined,
      options,
    ]);
    return { deletedCount: deleted };
  }

  async deleteMany(filter: object, options?: WriteOptions): Promise<DeleteResult> {
    const { deleted = 0 } = await this.#writes.write(WRITE_METHODS.deleteMany, [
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
    return this.#writes.writeAndReturn(WRITE_METHODS.findOneAndUpdate, [filter, update, options]);
  }

  findOneAndReplace(
    filter: object,
    replacement: T,
    options?: WriteOptions,
  ): Promise<Stored<T, Id> | undefined> {
    return this.#writes.writeAndReturn(WRITE_METHODS.findOneAndReplace, [
      filter,
      replacement,
      options,
    ]);
  }

  findOneAndDelete(filter: object, options?: WriteOptions): Promise<Stored<T, Id> | undefined> {
    return this.#writes.writeAndReturn(WRITE_METHODS.findOneAndDelete, [
      filter,
      undefined,
      options,
    ]);
  }

  bulkWrite(list: readonly BulkOperation<T>[], options?: BulkOptions): Promise<BulkResult<Id>> {
    return this.#writes.bulkWrite(list, options);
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
    await this.#executor.execute(
      { type: "setSchema", collection: this.name, rules, isExplicit: true },
      PLAIN,
    );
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

  async setRules(rules: DocumentRules): Promise<RulesAdvice> {
    await this.#storeRules(encodeDocumentRules(rules));
    const advice = await this.#executor.execute(
      { type: "adviseRules", collection: this.name },
      PLAIN,
    );
    return objectOf(advice!) as unknown as RulesAdvice;
  }

  async rules(): Promise<DocumentRules | undefined> {
    const [found] = await this.#executor.execute({ type: "collections", name: this.name }, PLAIN);
    return found?.rules && (toPlain(found.rules as DocumentValue) as DocumentRules);
  }

  async explainRules(id: Id, claims: object): Promise<RulesExplanation> {
    const asked = { collection: this.name, id: idArgument(id), claims: checkedClaims(claims) };
    const found = await this.#executor.execute({ type: "explainRules", ...asked }, PLAIN);
    return objectOf(found!) as unknown as RulesExplanation;
  }

  dropRules(): Promise<boolean> {
    return this.#storeRules(undefined);
  }

  async #storeRules(rules: Encoded | undefined): Promise<boolean> {
    this.#refuseTransaction("rules are not changed");
    return this.#executor.execute({ type: "setRules", collection: this.name, rules }, PLAIN);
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

  #refuseTransaction(what: string): void {
    if (!this.#isInTransaction) return;
    throw protocolError("BAD_OPTION", `${what} within a transaction; do it outside`);
  }
}

function reading(options: DocumentReadOptions | undefined): RequestContext {
  if (options === undefined || options === null) return READS;
  const consistency = options.exact === undefined ? options : { ...options, exact: undefined };
  checkFlag("exact", options.exact);
  checkReadOptions(consistency);
  return { decodes: options.exact !== true, consistency };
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
