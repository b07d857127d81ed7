import type { DocumentObject, DocumentValue } from "@kvs/codec";
import type { AggregateCursor } from "./aggregate-cursor.ts";
import type { Aggregation } from "../requests/aggregate.ts";
import type { ChangeFeed, DocumentChange, WatchOptions } from "./change-feed.ts";
import type { Cursor, FindQuery } from "./cursor.ts";
import type { IndexDescription, IndexFields, IndexOptions } from "./index-options.ts";
import type { ReadOptions } from "./read-options.ts";
import type {
  JsonSchema,
  SchemaReport,
  SchemaRules,
  ValidationOptions,
} from "../requests/schema-rules.ts";
import type {
  BulkOperation,
  BulkOptions,
  BulkResult,
  BypassOptions,
  DeleteManyOptions,
  DeleteOneOptions,
  DeleteResult,
  ReplaceOneOptions,
  ReturnOptions,
  UpdateManyOptions,
  UpdateOneOptions,
  UpdateResult,
} from "./write-options.ts";

/** A document as it was stored: the caller's members and its `_id`. */
export type Stored<T, Id = string> = T & { readonly _id: Id };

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
  /** A zod schema or a JSON Schema, which replaces the stored one if it differs. Default: the collection keeps what it has. */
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
export interface Collection<T extends object, Id = string> {
  readonly name: string;
  /**
   * Stores a new document.
   *
   * @returns Its `_id`: the one given, or a new UUIDv7 as text.
   * @throws {KvsError} `DUPLICATE_ID` if there is one with this `_id`; `QUERY_BAD_ID`; `CODEC_…` if it cannot be
   *   encoded.
   */
  insert(document: T): Promise<Id>;
  /** As `insert`, with the result of MongoDB's driver. */
  insertOne(document: T, options?: BypassOptions): Promise<{ readonly insertedId: Id }>;
  /** Stores new documents: all or none, or with the option `ordered` as `bulkWrite` does. */
  insertMany(documents: readonly T[], options?: BulkOptions): Promise<Id[]>;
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
    replacement: T | Readonly<Record<`$${string}`, object>>,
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
    replacement: T,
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
    replacement: T,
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
    operations: readonly BulkOperation<T>[],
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
   * @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_BAD_REGEX`, `QUERY_TOO_LARGE`, `CLUSTER_VERSION`; `BAD_OPTION`, also
   *   within a transaction.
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
