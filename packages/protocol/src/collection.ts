import type { DocumentObject, DocumentValue } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import {
  badArgument,
  batchTooLarge,
  checkInteger,
  describeGiven,
  refuseCallback,
} from "./arguments.ts";
import {
  type Batches,
  type Executor,
  OpenBatches,
  PLAIN,
  type RequestContext,
} from "./executor.ts";
import {
  checkCountFilter,
  checkDocumentId,
  checkPlainObject,
  checkReplacement,
  isQueryForFilter,
  listOf,
} from "./document-input.ts";
import { type FoundDocument, objectOf } from "./encoded.ts";
import { DELETE_OPTIONS, FIND_QUERY, UPDATE_OPTIONS } from "./known-options.ts";
import { BATCH_OPERATIONS_MAX, CURSOR_BATCH_BYTES, CURSOR_BATCH_DEFAULT } from "./limits.ts";
import { protocolError } from "./protocol-error.ts";
import { type ReadOptions, checkReadOptions } from "./read-options.ts";

/** A document as it was stored: the caller's members and its `_id`. */
export type Stored<T> = T & { readonly _id: string };

/** A document with its metadata. */
export interface DocumentEnvelope<T> {
  readonly _id: string;
  /** How often it was written: 1 after the insert. */
  readonly _version: number;
  /** When it was last written, as ISO 8601 in UTC. */
  readonly _timestamp: string;
  readonly data: T;
}

/** Options of a collection. None yet; schema and indexes come here. */
export type CollectionOptions<T extends object> = {
  readonly [Option in never]: T;
};

/** Documents stored by id, and queried with MongoDB's filter syntax and semantics. */
export interface Collection<T extends object> {
  readonly name: string;
  /**
   * Stores a new document.
   *
   * @returns Its `_id`: the one given, a text of 1 to 512 bytes, or a new UUIDv7.
   * @throws {KvsError} `DUPLICATE_ID` if there is one with this `_id`; `QUERY_BAD_ID`; `CODEC_…` if it cannot be
   *   encoded.
   */
  insert(document: T): Promise<string>;
  /** Stores new documents, all or none. */
  insertMany(documents: readonly T[]): Promise<string[]>;
  get(id: string, options?: ReadOptions): Promise<Stored<T> | undefined>;
  getDocument(id: string, options?: ReadOptions): Promise<DocumentEnvelope<T> | undefined>;
  /**
   * Replaces a document.
   *
   * @returns Whether there was one, or `upsert` made it.
   * @throws {KvsError} `VERSION_MISMATCH` if `ifVersion` is not its `_version`.
   */
  update(id: string, replacement: T, options?: UpdateOptions): Promise<boolean>;
  /** Removes a document. Returns whether there was one. @throws {KvsError} `VERSION_MISMATCH`. */
  delete(id: string, options?: DocumentCondition): Promise<boolean>;
  /**
   * Removes all documents in batches, then the collection itself. The next write creates it again. A crash may leave
   * some documents: drop it again. Documents that are inserted concurrently may remain, and the collection with them.
   *
   * @returns Whether there was one.
   * @throws {KvsError} `BAD_OPTION` within a transaction; `PROTOCOL_UNKNOWN_CODE` from a server that is older than this
   *   call.
   */
  drop(): Promise<boolean>;
  /** @throws {KvsError} `QUERY_…`, when the cursor is first used. */
  find(query?: FindQuery, options?: ReadOptions): Cursor<Stored<T>>;
  count(filter?: object, options?: ReadOptions): Promise<number>;
  /**
   * The different values of a field in the documents that match, in ascending order. Each element of an array counts
   * as a value.
   *
   * @param field A name, or a dotted path.
   * @throws {KvsError} `QUERY_…`; `PROTOCOL_UNKNOWN_CODE` from a server that is older than this call.
   */
  distinct<V = DocumentValue>(field: string, filter?: object, options?: ReadOptions): Promise<V[]>;
}

export interface DocumentCondition {
  /** Only if the document's `_version` is this; 0: only if there is none. */
  readonly ifVersion?: number;
}

export interface UpdateOptions extends DocumentCondition {
  /** Inserts the replacement if there is no document. Default: false. */
  readonly upsert?: boolean;
}

/** A query in MongoDB's syntax. */
export interface FindQuery {
  /** Accepts a JavaScript `RegExp` wherever MongoDB accepts a regular expression. */
  readonly filter?: object;
  /** Field → 1 or -1, most significant first. */
  readonly sort?: Readonly<Record<string, 1 | -1>>;
  readonly skip?: number;
  readonly limit?: number;
  /** Field → 1 (keep these) or 0 (leave these out). */
  readonly projection?: Readonly<Record<string, 0 | 1 | boolean>>;
}

/**
 * The documents that a query finds, as of the moment of the first step. Use it once: as an async
 * iterable, or through one of the methods; a second use is `BAD_OPTION`.
 *
 * On a server, a cursor fails with `CURSOR_EXPIRED` after an idle minute, and with `CONNECTION_LOST` if its connection
 * breaks. Leaving the loop releases its resources.
 */
export interface Cursor<T> extends AsyncIterable<T> {
  toArray(): Promise<T[]>;
  first(): Promise<T | undefined>;
  /** The number of results, after skip and limit. */
  count(): Promise<number>;
}

const READS: RequestContext = { decodes: true };

/** Implements `Collection` over an executor. */
export class ExecutorCollection<T extends object> implements Collection<T> {
  readonly name: string;
  readonly #executor: Executor;

  /** @param name One that `checkCollectionName` accepts. */
  constructor(executor: Executor, name: string) {
    this.#executor = executor;
    this.name = name;
  }

  async insert(document: T, callback?: unknown): Promise<string> {
    refuseCallback("insert", callback);
    const [id] = await this.insertMany([document]);
    return id!;
  }

  async insertMany(list: readonly T[], callback?: unknown): Promise<string[]> {
    refuseCallback("insertMany", callback);
    const documents = listOf("insertMany", list);
    if (documents.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(documents.length);
    for (const document of documents) checkPlainObject("insert", document);
    const request = { type: "insert", collection: this.name, documents } as const;
    return this.#executor.execute(request, PLAIN);
  }

  async get(id: string, options?: ReadOptions): Promise<Stored<T> | undefined> {
    const context = reading(options);
    checkDocumentId(id);
    const request = { type: "fetch", collection: this.name, id } as const;
    const found = await this.#executor.execute(request, context);
    return found && (objectOf(found) as Stored<T>);
  }

  async getDocument(id: string, options?: ReadOptions): Promise<DocumentEnvelope<T> | undefined> {
    const context = reading(options);
    checkDocumentId(id);
    const request = { type: "fetchEnvelope", collection: this.name, id } as const;
    const found = await this.#executor.execute(request, context);
    return found && (objectOf(found) as unknown as DocumentEnvelope<T>);
  }

  async update(id: string, replacement: T, options?: UpdateOptions): Promise<boolean> {
    const { ifVersion, upsert = false } = UPDATE_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    checkDocumentId(id);
    checkPlainObject("update", replacement);
    checkReplacement(replacement);
    const change = { id, replacement, ifVersion, upsert };
    return this.#executor.execute({ type: "update", collection: this.name, ...change }, PLAIN);
  }

  async delete(id: string, options?: DocumentCondition): Promise<boolean> {
    const { ifVersion } = DELETE_OPTIONS.read(options);
    checkInteger("ifVersion", ifVersion, 0);
    checkDocumentId(id);
    const request = { type: "remove", collection: this.name, id, ifVersion } as const;
    return this.#executor.execute(request, PLAIN);
  }

  async drop(): Promise<boolean> {
    return this.#executor.execute({ type: "drop", collection: this.name }, PLAIN);
  }

  /** @throws {KvsError} `BAD_OPTION`. */
  find(query: FindQuery = {}, options?: ReadOptions): Cursor<Stored<T>> {
    return new ExecutorCursor<Stored<T>>(this.#executor, this.name, query, reading(options));
  }

  async count(filter?: object, options?: ReadOptions): Promise<number> {
    const context = reading(options);
    checkCountFilter(filter);
    const query = filter === undefined ? {} : { filter };
    return this.#executor.execute({ type: "count", collection: this.name, query }, context);
  }

  async distinct<V>(field: string, filter?: object, options?: ReadOptions): Promise<V[]> {
    const context = reading(options);
    if (typeof field !== "string") {
      throw badArgument(
        "field",
        `distinct takes the name of a field first, not ${describeGiven(field)}`,
      );
    }
    if (isQueryForFilter(filter)) {
      throw protocolError("BAD_OPTION", "distinct takes the filter itself, not {filter: …}");
    }
    const query = filter === undefined ? {} : { filter };
    const request = { type: "distinct", collection: this.name, field, query } as const;
    const found = await readAll(() => new OpenBatches(this.#executor.execute(request, context)));
    return found.map(({ v }) => v as V);
  }
}

function reading(options: ReadOptions | undefined): RequestContext {
  if (options === undefined || options === null) return READS;
  checkReadOptions(options);
  return { decodes: true, consistency: options };
}

/** How often a read restarts on another node while its caller has seen no results. */
const RESTARTS_MAX = 5;
/** The errors of a lost cursor. Older servers answer `SHUTTING_DOWN` instead of letting cursors finish. */
const IS_CURSOR_GONE: ReadonlySet<string> = new Set(["CONNECTION_LOST", "SHUTTING_DOWN"]);

class ExecutorCursor<T> implements Cursor<T> {
  readonly #executor: Executor;
  readonly #collection: string;
  readonly #query: FindQuery;
  readonly #context: RequestContext;
  #isUsed = false;

  constructor(executor: Executor, collection: string, query: FindQuery, context: RequestContext) {
    this.#executor = executor;
    this.#collection = collection;
    this.#query = query;
    this.#context = context;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    this.#use();
    for await (const documents of stepsOf(this.#find(this.#query))) {
      yield* documents as readonly T[];
    }
  }

  async toArray(callback?: unknown): Promise<T[]> {
    refuseCallback("toArray", callback);
    this.#use();
    return (await readAll(() => this.#find(this.#query))) as T[];
  }

  async first(callback?: unknown): Promise<T | undefined> {
    refuseCallback("first", callback);
    this.#use();
    const { limit = 1 } = FIND_QUERY.read(this.#query);
    // The database refuses an invalid limit, so it is passed on unchanged.
    const isEnough = Number.isSafeInteger(limit) && limit >= 1;
    const query = isEnough ? { ...this.#query, limit: 1 } : this.#query;
    for await (const [document] of stepsOf(this.#find(query))) return document as T;
    return undefined;
  }

  async count(callback?: unknown): Promise<number> {
    refuseCallback("count", callback);
    this.#use();
    const request = { type: "count", collection: this.#collection, query: this.#query } as const;
    return this.#executor.execute(request, this.#context);
  }

  /** @throws {KvsError} `BAD_OPTION` the second time. */
  #use(): void {
    if (this.#isUsed) throw protocolError("BAD_OPTION", "a cursor is used once; call find again");
    this.#isUsed = true;
  }

  /** Returns at once: after an `await`, later calls would be sent before the first step. */
  #find(query: FindQuery): Batches<FoundDocument> {
    const request = { type: "find", collection: this.#collection, query } as const;
    return new OpenBatches(this.#executor.execute(request, this.#context));
  }
}

/** All documents of a long answer. Restarts if the node goes away, since the caller has seen no results yet. */
async function readAll(open: () => Batches<FoundDocument>): Promise<DocumentObject[]> {
  for (let restarts = 0; ; restarts++) {
    const all: DocumentObject[] = [];
    const found = open();
    try {
      for await (const documents of stepsOf(found)) {
        for (const document of documents) all.push(document);
      }
      return all;
    } catch (error) {
      const isGone = isKvsError(error) && IS_CURSOR_GONE.has(error.code);
      if (!isGone || found.isRepeatable !== true || restarts === RESTARTS_MAX) throw error;
    }
  }
}

/** The results of a query, in batches of at least one document. */
async function* stepsOf(
  found: Batches<FoundDocument>,
): AsyncGenerator<readonly DocumentObject[], void, undefined> {
  try {
    for (let isEnd = false; !isEnd;) {
      const batch = await found.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      if (batch.items.length > 0) yield batch.items.map(objectOf);
      isEnd = batch.isEnd;
    }
  } finally {
    await found.close();
  }
}
