import {
  type DocumentObject,
  type DocumentValue,
  encodeDocument,
  toPlain,
} from "@kvs/codec/internal";
import { exactReads } from "../../executors/exact-reads.ts";
import type { LiveReaders } from "../live/live-query.ts";
import { type Executor, OpenBatches, PLAIN, type CallerContext } from "../../executors/executor.ts";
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
import type { Inferring, UnlessUpserted } from "../typed/typed-collection.ts";
import { RelatedReads } from "./related-reads.ts";
import type { CollectionRules } from "./collection-rules.ts";
import { encodeDocumentRules } from "../../requests/rules-requests.ts";

/** A stored document: your fields and its `_id`. */
export type Stored<T, Id = string> = T & { readonly _id: Id };

/** A document to write. It may have an `_id` even if its type does not declare one. */
export type Written<T, Id = string> = T | Stored<T, Id>;

/** A document with its metadata. */
export interface DocumentEnvelope<T, Id = string> {
  readonly _id: Id;
  /**
   * The document's version, which grows by one with each write, and never matches a later document
   * with the same `_id`. It starts at 1, or higher once the collection has had a delete or a drop.
   */
  readonly _version: number;
  /** The time of the document's last write, in ISO 8601 format and UTC. */
  readonly _timestamp: string;
  /** The document itself. */
  readonly data: T;
}

/**
 * Options for `db.collection`. The schema and the indexes are stored before the next write of `db`
 * to the collection, also in a transaction. A read through the new handle creates only the indexes.
 * If that fails, the call throws the error, and the next call tries again.
 */
export interface CollectionOptions<_T extends object, Id = string> extends ValidationOptions {
  /**
   * A zod schema or a JSON Schema to enforce. It replaces the stored schema, unless that schema is
   * managed by `migrate`. Default: the collection keeps its schema.
   */
  readonly schema?: JsonSchema;
  /**
   * Receives the report of `setSchema` if this handle changes the schema. Without this callback,
   * the stored documents are not checked.
   */
  readonly onSchemaChange?: (report: SchemaReport<Id>) => void;
  /** The indexes to create if they are missing. Other existing indexes are kept. */
  readonly indexes?: readonly (IndexOptions & { readonly key: IndexFields })[];
  /**
   * Makes the compiler check filters and updates against the type argument, as it does with a zod
   * schema. Default: false.
   */
  readonly strictTypes?: boolean;
}

/**
 * A collection of documents, which are stored by `_id`. Queries and updates have MongoDB's syntax
 * and semantics. Each call is one serializable transaction, unless it says otherwise.
 *
 * If the collection has a schema, any write but a delete can throw `SCHEMA_VIOLATION`. If it has
 * indexes, any write can throw `DUPLICATE_KEY` or `INDEX_BAD_DOCUMENT`.
 *
 * @typeParam Id The type of `_id`, if your ids are not strings.
 */
export interface Collection<T extends object, Id = string> extends CollectionRules<Id> {
  /** The name of the collection. */
  readonly name: string;
  /**
   * Stores a new document.
   *
   * @returns The document's `_id`. A document without one gets a UUIDv7 string.
   * @throws {KvsError} `DUPLICATE_ID` if the `_id` exists; `QUERY_BAD_ID`; `CODEC_…` if the
   *   document cannot be encoded.
   *
   * @example
   * ```ts
   * const id = await people.insert({ name: "Ada", born: 1815 });
   * ```
   */
  insert(document: Written<T, Id>): Promise<Id>;
  /** Stores a new document like `insert`, and returns `{ insertedId }` as MongoDB's driver does. */
  insertOne(
    document: Written<T, Id>,
    options?: BypassOptions,
  ): Promise<{ readonly insertedId: Id }>;
  /**
   * Stores up to 100,000 documents or 64 MiB atomically, and returns their ids. If you pass
   * `ordered`, the successful inserts are kept even if others fail, as in `bulkWrite`.
   *
   * @example
   * ```ts
   * const ids = await people.insertMany([{ name: "Ada" }, { name: "Grace" }]);
   * ```
   */
  insertMany(documents: readonly Written<T, Id>[], options?: BulkOptions): Promise<Id[]>;
  /**
   * Returns the document with this `_id`, or `undefined` if there is none.
   *
   * @example
   * ```ts
   * const ada = await people.get("ada");
   * ```
   */
  get(id: Id, options?: DocumentReadOptions): Promise<Stored<T, Id> | undefined>;
  /**
   * Returns the document with this `_id` as `data`, with its `_version` and the time of its last
   * write. Returns `undefined` if there is no such document.
   */
  getDocument(id: Id, options?: DocumentReadOptions): Promise<DocumentEnvelope<T, Id> | undefined>;
  /**
   * Replaces the document with this `_id`, or applies update operators to it.
   *
   * @returns Whether the document existed, or was inserted because of `upsert`.
   * @throws {KvsError} `VERSION_MISMATCH` if the document's `_version` is not `ifVersion`.
   *
   * @example
   * ```ts
   * await people.update("ada", { $set: { born: 1815 } });
   * ```
   */
  update(
    id: Id,
    replacement: Written<T, Id> | Readonly<Record<`$${string}`, object>>,
    options?: UpdateOptions,
  ): Promise<boolean>;
  /**
   * Removes the document with this `_id`, and returns whether it existed.
   *
   * @throws {KvsError} `VERSION_MISMATCH` if the document's `_version` is not `ifVersion`.
   */
  delete(id: Id, options?: DocumentCondition): Promise<boolean>;
  /**
   * Removes the collection with its documents, indexes and options. The next write creates it
   * again. A drop is one commit, and the space is freed afterwards.
   *
   * @returns Whether the collection existed.
   * @throws {KvsError} `BAD_OPTION` within a transaction.
   */
  drop(): Promise<boolean>;
  /**
   * Returns a cursor over the matching documents. The query runs when you first use the cursor.
   * Unlike the other methods, `find` takes its filter as `{ filter }`.
   *
   * @throws {KvsError} `QUERY_…`, when the cursor is first used.
   *
   * @example
   * ```ts
   * const query = { filter: { born: { $gt: 1900 } }, limit: 10 };
   * for await (const person of people.find(query)) console.log(person.name);
   * ```
   */
  find(query?: FindQuery, options?: DocumentReadOptions): Cursor<Stored<T, Id>>;
  /**
   * Returns the first matching document, or `undefined`. An explicit `undefined` filter is refused.
   *
   * @example
   * ```ts
   * const youngest = await people.findOne({ name: "Ada" }, { sort: { born: -1 } });
   * ```
   */
  findOne(filter?: object, options?: FindOneOptions): Promise<Stored<T, Id> | undefined>;
  /**
   * Counts the matching documents, or all documents if you omit the filter.
   *
   * @example
   * ```ts
   * const count = await people.count({ born: 1906 });
   * ```
   */
  count(filter?: object, options?: ReadOptions): Promise<number>;
  /**
   * Counts the matching documents like `count`, but also takes `skip`, `limit` and the other
   * options of `find`.
   */
  countDocuments(
    filter?: object,
    options?: Omit<FindQuery, "filter"> & ReadOptions,
  ): Promise<number>;
  /** Counts all documents. The count is exact, and usually reads none of them. */
  estimatedDocumentCount(options?: ReadOptions): Promise<number>;
  /**
   * Returns the distinct values of a field in the matching documents, in ascending order. Each
   * element of an array counts as a value.
   *
   * @param field A field name or a dotted path.
   * @throws {KvsError} `QUERY_…`.
   *
   * @example
   * ```ts
   * const years = await people.distinct<number>("born");
   * ```
   */
  distinct<V = DocumentValue>(
    field: string,
    filter?: object,
    options?: DocumentReadOptions & Pick<FindQuery, "collation">,
  ): Promise<V[]>;
  /**
   * Returns a cursor over the results of an aggregation pipeline, which runs when you use the
   * cursor. The pipeline reads all collections from one snapshot. See docs/aggregation.md.
   *
   * @typeParam R The type of the results, which is not checked.
   * @throws {KvsError} When the cursor is used: `QUERY_…`, `MEMORY_LIMIT`; the errors of writes for
   *   `$out` and `$merge`.
   *
   * @example
   * ```ts
   * const byYear = await people.aggregate([{ $sortByCount: "$born" }]).toArray();
   * ```
   */
  aggregate<R = DocumentObject>(
    pipeline: readonly object[],
    options?: AggregateOptions,
  ): AggregateCursor<R>;
  /**
   * Finds documents by their words or their nearness to a vector, best match first. It needs a
   * search index or a vector index. A search sees every acknowledged commit, and its transaction's
   * own writes.
   *
   * @throws {KvsError} `INDEX_NOT_FOUND`, `INDEX_NOT_READY` or `INDEX_AMBIGUOUS` if it cannot
   *   choose a usable index; `BAD_OPTION`, `QUERY_…`.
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
   */
  search<Facet extends string = never, Total extends boolean = false>(
    textOrVector: string | readonly number[] | Float32Array,
    options?: SearchOptions & Counting<Facet, Total> & DocumentReadOptions,
  ): Promise<SearchResult<Stored<T, Id>, FacetValues<T, Facet>, Total>>;
  /**
   * Finds documents by `text`, by `vector` or by both, with all arguments in one object. If you
   * pass both, the two rankings are merged.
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
   * Suggests completions for the last word that a user is typing, drawn from the matching
   * documents.
   *
   * @throws {KvsError} The errors of `search`.
   *
   * @example
   * ```ts
   * await books.complete("white wh"); // [{ text: "white whale", count: 12 }, …]
   * ```
   */
  complete(text: string, options?: CompleteOptions & ReadOptions): Promise<Completion[]>;
  /**
   * Returns a feed of the commits that change the collection with this name. With a filter, a
   * document that starts to match is reported as inserted, and one that stops matching as deleted.
   * See docs/changes.md.
   *
   * @throws {KvsError} `BAD_OPTION` for a bad option, and within a transaction.
   *
   * @example
   * ```ts
   * for await (const { changes } of people.watch({ born: 1906 })) console.log(changes);
   * ```
   */
  watch(filter?: object, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>>;
  /**
   * Updates the first matching document.
   *
   * @param update Update operators, or a pipeline.
   * @throws {KvsError} `QUERY_…`, `UPDATE_…`, `VERSION_MISMATCH`.
   *
   * @example
   * ```ts
   * await people.updateOne({ name: "Ada" }, { $set: { born: 1815 } }, { upsert: true });
   * ```
   */
  updateOne(filter: object, update: object, options?: UpdateOneOptions): Promise<UpdateResult<Id>>;
  /**
   * Updates all matching documents atomically, unless `atomic` is `false`.
   *
   * @throws {KvsError} The errors of `updateOne`; `TXN_TOO_LARGE` if the changes exceed one commit
   *   and `atomic` is not `false`.
   *
   * @example
   * ```ts
   * const { modifiedCount } = await people.updateMany({ born: 1906 }, { $inc: { born: 1 } });
   * ```
   */
  updateMany(
    filter: object,
    update: object,
    options?: UpdateManyOptions,
  ): Promise<UpdateResult<Id>>;
  /** Replaces the first matching document, keeping its `_id`. */
  replaceOne(
    filter: object,
    replacement: Written<T, Id>,
    options?: ReplaceOneOptions,
  ): Promise<UpdateResult<Id>>;
  /**
   * Removes the first matching document.
   *
   * @example
   * ```ts
   * const { deletedCount } = await people.deleteOne({ name: "Ada" });
   * ```
   */
  deleteOne(filter: object, options?: DeleteOneOptions): Promise<DeleteResult>;
  /**
   * Removes all matching documents atomically, unless `atomic` is `false`. The filter `{}` matches
   * every document.
   *
   * @throws {KvsError} The errors of `updateMany`.
   *
   * @example
   * ```ts
   * const { deletedCount } = await people.deleteMany({ born: { $lt: 1900 } });
   * ```
   */
  deleteMany(filter: object, options?: DeleteManyOptions): Promise<DeleteResult>;
  /**
   * Updates the first matching document, and returns it as it was before the update. Pass
   * `returnDocument: "after"` to get the updated document instead.
   *
   * @returns The document, or `undefined` if there is none to return. After an upsert that inserts,
   *   only `"after"` returns a document.
   *
   * @example
   * ```ts
   * const ada = await people.findOneAndUpdate({ name: "Ada" }, { $set: { born: 1815 } });
   * ```
   */
  findOneAndUpdate<const Options = unknown>(
    filter: object,
    update: object,
    options?: UpdateOneOptions & ReturnOptions & Inferring<Options, unknown>,
  ): Promise<Stored<T, Id> | UnlessUpserted<Options>>;
  /**
   * Replaces the first matching document, and returns it as it was before. Pass
   * `returnDocument: "after"` to get the new document instead.
   *
   * @returns The document, or `undefined` if there is none to return. After an upsert that inserts,
   *   only `"after"` returns a document.
   */
  findOneAndReplace<const Options = unknown>(
    filter: object,
    replacement: Written<T, Id>,
    options?: ReplaceOneOptions & ReturnOptions & Inferring<Options, unknown>,
  ): Promise<Stored<T, Id> | UnlessUpserted<Options>>;
  /** Removes the first matching document and returns it, or `undefined` if none matches. */
  findOneAndDelete(
    filter: object,
    options?: DeleteOneOptions & Omit<ReturnOptions, "returnDocument">,
  ): Promise<Stored<T, Id> | undefined>;
  /**
   * Executes up to 100,000 writes in order, in one commit. Each write sees the earlier ones, and a
   * failed write has no effect. To apply either all writes or none, call it in a transaction.
   *
   * @throws {BulkWriteError} If any write failed. The successful writes are still committed.
   *
   * @example
   * ```ts
   * const { insertedCount, modifiedCount } = await people.bulkWrite([
   *   { insertOne: { document: { name: "Ada" } } },
   *   { updateOne: { filter: { name: "Ada" }, update: { $set: { born: 1815 } } } },
   * ]);
   * ```
   */
  bulkWrite(
    operations: readonly BulkOperation<Written<T, Id>>[],
    options?: BulkOptions,
  ): Promise<BulkResult<Id>>;
  /**
   * Creates an index unless it exists, and waits until it is built. Writes continue meanwhile.
   *
   * @returns The name of the index.
   * @throws {KvsError} `INDEX_…` or `DUPLICATE_KEY`, in which case the index is not created;
   *   `BAD_OPTION` within a transaction.
   *
   * @example
   * ```ts
   * await people.createIndex({ email: 1 }, { unique: true });
   * ```
   */
  createIndex(fields: IndexFields, options?: IndexOptions): Promise<string>;
  /** Removes an index or cancels its build, and returns whether the index existed. */
  dropIndex(name: string): Promise<boolean>;
  /** Lists the indexes: first the index on `_id`, and then the others in creation order. */
  indexes(options?: ReadOptions): Promise<IndexDescription[]>;
  /**
   * Enforces a zod schema or a JSON Schema on later writes, and reports the stored documents that
   * violate it. Those documents are not changed.
   *
   * @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_BAD_REGEX`, `QUERY_TOO_LARGE`,
   *   `COLLECTION_DECLARED`; `BAD_OPTION` for a bad option, and within a
   *   transaction.
   *
   * @example
   * ```ts
   * const { violations } = await people.setSchema({ required: ["name", "born"] });
   * ```
   */
  setSchema(schema: JsonSchema, options?: ValidationOptions): Promise<SchemaReport<Id>>;
  /** Returns the stored schema as JSON Schema, or `undefined` if the collection has none. */
  schema(options?: ReadOptions): Promise<SchemaRules | undefined>;
  /**
   * Reports the documents that violate a schema, without changing anything. It reads the collection
   * in batches, not from one snapshot.
   *
   * @param schema The schema to check. Default: the collection's stored schema.
   * @throws {KvsError} The errors of `setSchema`; `BAD_OPTION` if there is no schema to check.
   */
  checkSchema(schema?: JsonSchema): Promise<SchemaReport<Id>>;
  /** Removes the schema, and returns whether the collection had one. */
  dropSchema(): Promise<boolean>;
}

export interface DocumentReadOptions extends ReadOptions {
  /**
   * Preserves stored types, so that a value can be written back unchanged. It returns a `bigint`
   * for every long, a `Double` for a double with an integer value, and a `Map` where an object
   * would reorder fields. Default: false.
   */
  readonly exact?: boolean | undefined;
}

export type AggregateOptions = Omit<Aggregation, "pipeline" | "explain" | "makesObjectIds"> &
  DocumentReadOptions;

export type FindOneOptions = Omit<FindQuery, "filter" | "limit"> & DocumentReadOptions;

export interface DocumentCondition {
  /**
   * Throws `VERSION_MISMATCH` unless the document has this `_version`. With 0, the document must
   * not exist.
   */
  readonly ifVersion?: number;
}

export interface UpdateOptions extends DocumentCondition {
  /** Inserts the document if it is missing. Default: false. */
  readonly upsert?: boolean;
}

interface RelatedQuery extends FindQuery {
  /** A `RelatedReads`, if the call came through a typed handle. */
  readonly with?: unknown;
}

const READS: CallerContext = { decodes: true };

/** Implements `Collection` over an executor. */
export class ExecutorCollection<T extends object, Id = string> implements Collection<T, Id> {
  readonly name: string;
  readonly #given: Executor;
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
    this.#given = executor;
    this.#executor = new CallerStackExecutor(executor);
    this.name = name;
    this.#isInTransaction = isInTransaction;
    this.#writes = new CollectionWrites(this, this.#executor, isInTransaction, readers?.loginEnd);
  }

  /** The same collection, with a layer over its executor. */
  "~through"(layer: (inner: Executor) => Executor): Collection<T, Id> {
    return new ExecutorCollection(
      layer(this.#given),
      this.name,
      this.#isInTransaction,
      this.#readers,
    );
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
    // `lists.map(insertMany)` passes an index in place of the options.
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
  find(given: RelatedQuery = {}, options?: DocumentReadOptions): Cursor<Stored<T, Id>> {
    const source = { collection: this.name, readers: this.#readers };
    const [reader, context] = [this.#reader(options), reading(options)];
    if (given?.with === undefined) return new ExecutorCursor(reader, source, given, context);
    const { with: related, ...query } = given;
    if (!(related instanceof RelatedReads)) {
      const message =
        `the option "with" needs relations, but this handle knows none of collection "${this.name}"; ` +
        "declare them in a definition, and use db.with(definition)";
      throw badArgument("with", message);
    }
    if (related.isEmpty) return new ExecutorCursor(reader, source, query, context);
    return new ExecutorCursor(
      related.over(reader),
      { ...source, hasRelations: true },
      query,
      context,
    );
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
        `the first argument of distinct must be a field name, but got ${describeGiven(field)}`,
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
      const problem = `the first argument of aggregate must be an array of stages, but got ${describeGiven(pipeline)}`;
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
      throw badArgument(
        "options",
        `the options must be an object, but got ${describeGiven(options)}`,
      );
    const given: DocumentReadOptions = { ...options, ...query };
    const { exact, consistency, maxStalenessMs, ...rest } = given;
    const read = { exact, consistency, maxStalenessMs } as DocumentReadOptions;
    const [request, context] = [searchRequest(this.name, rest), reading(read)];
    return readAll(() => new OpenBatches(this.#reader(read).execute(request, context)));
  }

  watch(filter?: object, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>> {
    this.#refuseTransaction("cannot watch changes");
    // A read with the handle's consistency could be older than the feed's first token.
    const find = (): Cursor<Stored<T, Id>> =>
      this.find(filter === undefined ? {} : { filter }, { consistency: "linearizable" });
    const watched = { name: this.name, filter, find };
    return new ExecutorFeed(this.#executor, options, watched, this.#readers);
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

  findOneAndUpdate<Result>(
    filter: object,
    update: object,
    options?: WriteOptions,
  ): Promise<Result> {
    const method = WRITE_METHODS.findOneAndUpdate;
    return this.#writes.writeAndReturn(method, [filter, update, options]) as Promise<Result>;
  }

  findOneAndReplace<Result>(
    filter: object,
    replacement: T,
    options?: WriteOptions,
  ): Promise<Result> {
    const method = WRITE_METHODS.findOneAndReplace;
    return this.#writes.writeAndReturn(method, [filter, replacement, options]) as Promise<Result>;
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
    this.#refuseTransaction("cannot create an index");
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
    this.#refuseTransaction("cannot drop an index");
    if (typeof name !== "string") {
      throw badArgument(
        "name",
        `the argument of dropIndex must be an index name, as listed by indexes(), but got ${describeGiven(name)}`,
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
    this.#refuseTransaction("cannot set a schema");
    const rules = encodeRules(schema, VALIDATION_OPTIONS.read(options));
    await this.#executor.execute(
      { type: "setSchema", collection: this.name, rules, isExplicit: true },
      PLAIN,
    );
    return checkAgainst<Id>(this.#executor, this.name, rules).catch((error: unknown) => {
      throw withOutcome(
        error,
        "applied",
        "the schema was set, but the existing documents could not be checked",
      );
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
      throw badArgument(
        "schema",
        `collection "${this.name}" has no schema; pass a schema to check against`,
      );
    return checkAgainst(this.#executor, this.name, new Encoded(found.data));
  }

  async dropSchema(): Promise<boolean> {
    this.#refuseTransaction("cannot drop a schema");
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
    this.#refuseTransaction("cannot change rules");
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
    throw protocolError(
      "BAD_OPTION",
      `${what} inside a transaction; make this call outside the transaction`,
    );
  }
}

function reading(options: DocumentReadOptions | undefined): CallerContext {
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
    throw protocolError(
      "BAD_OPTION",
      `${call} takes the filter directly, not wrapped in {filter: …}`,
    );
  }
  const query: Record<string, unknown> = filter === undefined ? {} : { filter };
  if (typeof options !== "object" || options === null) return { query, read: options };
  const read: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(options)) {
    const isOfQuery = name === "with" || (FIND_QUERY.has(name) && name !== "filter");
    (isOfQuery ? query : read)[name] = value;
  }
  return { query, read };
}
