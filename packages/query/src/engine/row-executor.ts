import {
  type DocumentValue,
  checkDocument,
  checkDocumentSoon,
  decodeKey,
  encodeDocument,
} from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import {
  type AnswerTo,
  type Answers,
  BATCH_OPERATIONS_MAX,
  type ConditionalOperation,
  type DataRequest,
  Encoded,
  type Executor,
  type PutRequest,
  type RequestContext,
  type RequestMethods,
  type RequestOf,
  type RequestType,
  type WatchRequest,
  batchTooLarge,
  checkCollectionName,
  integerIn,
  keyBytes,
  liveInTransaction,
  protocolError,
} from "@kvs/protocol/internal";
import { BATCH_BYTES_MAX, type Snapshot } from "@kvs/txn/internal";
import { PipelineResults, aggregateResults } from "../execution/aggregate/aggregate.ts";
import { searchResults } from "../execution/search/search.ts";
import { checkSchema, readSchema } from "./catalog/schema-requests.ts";
import { withSizes } from "../indexes/collection-sizes.ts";
import { insertInto } from "../execution/collection-writes.ts";
import { DocumentRows } from "../execution/document-rows.ts";
import { ModifyDocuments } from "../execution/modify-documents.ts";
import { QUERIES } from "../execution/queries.ts";
import { KeyLookups } from "../execution/key-lookups.ts";
import { type EncodedOperation, type KeyRows } from "../execution/key-rows.ts";
import type { Queues } from "./queues/queues.ts";
import { RawWalk } from "../execution/raw-walk.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { type SpaceList } from "../indexes/space-list.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import type { Ruling } from "../execution/ruling.ts";
import { adviseRules, explainRules } from "./rules/rules-requests.ts";

/** Requests that mean the same for a database and within a transaction, beside `QUERIES`. */
export type ContentRequestType =
  | "get"
  | "getMany"
  | "put"
  | "increment"
  | "expire"
  | "delete"
  | "batch"
  | "batchIf"
  | "scan"
  | "insert"
  | "addJobs"
  | "scheduleJobs"
  | "fetch"
  | "fetchEnvelope"
  | "update"
  | "remove"
  | "drop"
  | "watch"
  | "watchAll"
  | "watchKeys"
  | "live"
  | "liveAll"
  | "collections"
  | "databases"
  | "modify"
  | "aggregate"
  | "aggregateInto"
  | "search"
  | "indexes"
  | "adviseRules"
  | "explainRules"
  | "schema"
  | "checkSchema";

export interface RowExecutorDependencies {
  readonly database: string;
  readonly rows: RowAccess;
  readonly spaces: SpaceList;
  readonly keys: KeyRows;
  readonly answers: StoredAnswers;
  /** Present if the executor serves one request of a ruled caller. */
  readonly ruling?: Ruling;
  /** Absent in the past. */
  readonly queues?: Queues;
  /** Takes the moment that a walk over keys sees; not needed where all of `rows` is of one moment. */
  readonly snapshot?: () => Snapshot;
}

/** Answers requests about keys and documents from rows: those of a store, or as a transaction sees them. */
export class RowExecutor implements Executor, RequestMethods<ContentRequestType> {
  protected readonly keys: KeyRows;
  protected readonly documents: DocumentRows;
  readonly #deps: RowExecutorDependencies;

  constructor(deps: RowExecutorDependencies) {
    this.keys = deps.keys;
    this.#deps = deps;
    this.documents = new DocumentRows(deps);
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (request.type === "get") return this.get(request) as AnswerTo<R>; // a call by name is not inlined
    const methods = this as unknown as Partial<RequestMethods<RequestType>>;
    const method: ((request: never, context: RequestContext) => unknown) | undefined =
      methods[request.type];
    if (method !== undefined) return method.call(this, request as never, context) as AnswerTo<R>;
    if (!("query" in request) || request.type === "live") throw misplaced(request.type);
    const { memoryBytes, memoryQuota, queries, scans, span, insertionOrder } = context;
    const source = this.documents.source(request.collection, {
      memoryBytes,
      memoryQuota,
      queries,
      scans,
      span,
      insertionOrder,
    });
    return QUERIES[request.type](request as never, source, context) as AnswerTo<R>;
  }

  get({ key }: RequestOf<"get">): Answers["get"] | Promise<Answers["get"]> {
    return this.keys.get(keyBytes(key));
  }

  getMany({ keys }: RequestOf<"getMany">): Answers["getMany"] {
    return new KeyLookups(this.#deps.rows, this.keys, keys.map(keyBytes));
  }

  /** A long value is checked over several turns if the caller's later requests can be held back. Otherwise they could overtake it. */
  put(request: PutRequest, context: RequestContext): number | Promise<number> {
    const { value, ifVersion, ttlMs } = request;
    // A put has no operation that the server could kill.
    const { write, principal, deadlineMs, span, witness, callerGone: kill } = context;
    const options = { ifVersion, ttlMs, write, principal, deadlineMs, span, witness, kill };
    if (!(value instanceof Encoded)) {
      const encoded = encodeDocument(value as DocumentValue);
      return this.keys.put(keyBytes(request.key), encoded, options);
    }
    const key = keyBytes(request.key);
    // What is to be stored must be a document.
    if (context.hold === undefined) checkDocument(value.bytes);
    const checking = context.hold && checkDocumentSoon(value.bytes, this.#deps.rows.budget);
    if (checking === undefined) return this.keys.put(key, value.bytes, options);
    return this.#whenChecked(context, checking, async () =>
      this.keys.put(key, value.bytes, options),
    );
  }

  increment(request: RequestOf<"increment">, context: RequestContext): Promise<number> {
    const { answers } = this.#deps;
    const { write, executedAt } = context;
    if (write === undefined || executedAt === undefined)
      return this.keys.increment(keyBytes(request.key), request, context, answers);
    return answers.find(write, executedAt).then((stored) => {
      const sum = stored && integerIn(stored);
      if (sum !== undefined) return sum;
      const message = "the increment was applied, but its result is no longer stored";
      throw protocolError("SESSION_EXPIRED", message, { outcome: "applied" });
    });
  }

  expire(
    { key, ifVersion, ttlMs }: RequestOf<"expire">,
    { write, kill, span, witness }: RequestContext,
  ): Promise<boolean> {
    return this.keys.expire(keyBytes(key), { ifVersion, ttlMs, write, kill, span, witness });
  }

  delete(
    { key, ifVersion }: RequestOf<"delete">,
    { write, kill, span, witness }: RequestContext,
  ): Promise<boolean> {
    return this.keys.delete(keyBytes(key), { ifVersion, write, kill, span, witness });
  }

  batchIf(request: RequestOf<"batchIf">, context: RequestContext): Promise<number> {
    return this.batch(request, context);
  }

  batch({ operations }: RequestOf<"batch" | "batchIf">, context: RequestContext): Promise<number> {
    if (operations.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(operations.length);
    if (!isLongBatch(operations) || context.hold === undefined)
      return this.keys.batch(this.#encodeAll(operations), context);
    const release = context.hold();
    return this.#encodeInTurns(operations)
      .then((encoded) => this.keys.batch(encoded, context, release))
      .finally(release);
  }

  scan({ range }: RequestOf<"scan">): Answers["scan"] {
    return new RawWalk(this.#deps, range);
  }

  insert(request: RequestOf<"insert">, context: RequestContext): Promise<Answers["insert"]> {
    return insertInto(this.documents, request, context);
  }

  scheduleJobs(request: RequestOf<"scheduleJobs">, context: RequestContext): Promise<boolean> {
    return this.addJobs(request, context);
  }

  addJobs(
    request: RequestOf<"addJobs" | "scheduleJobs">,
    context: RequestContext,
  ): Promise<boolean> {
    if (this.#deps.queues === undefined) throw misplaced(request.type);
    return this.#deps.queues.add(this.documents, request, context);
  }

  fetch({ collection, id }: RequestOf<"fetch">): Answers["fetch"] | Promise<Answers["fetch"]> {
    return this.documents.fetch(collection, id);
  }

  fetchEnvelope(
    request: RequestOf<"fetchEnvelope">,
    context: RequestContext,
  ): Promise<Answers["fetchEnvelope"]> {
    return this.documents.fetchEnvelope(request, context);
  }

  update(request: RequestOf<"update">, context: RequestContext): Promise<boolean> {
    return this.documents.update(request, context);
  }

  remove(request: RequestOf<"remove">, context: RequestContext): Promise<boolean> {
    return this.documents.remove(request, context);
  }

  /** A transaction refuses this request. `LocalExecutor` overrides the method for a database. */
  async drop(_request: RequestOf<"drop">, _context: RequestContext): Promise<boolean> {
    const message = "cannot drop a collection in a transaction; drop it outside the transaction";
    throw protocolError("BAD_OPTION", message);
  }

  /** A transaction refuses this request. `LocalExecutor` overrides the method for a database. */
  async watch(_request: WatchRequest, _context: RequestContext): Promise<Answers["watch"]> {
    throw protocolError(
      "BAD_OPTION",
      "cannot watch changes in a transaction; call watch outside the transaction",
    );
  }

  /** A transaction refuses this request. `LocalExecutor` overrides the method for a database. */
  async live(_request: RequestOf<"live">, _context: RequestContext): Promise<Answers["live"]> {
    throw liveInTransaction();
  }

  async liveAll(
    _request: RequestOf<"liveAll">,
    _context: RequestContext,
  ): Promise<Answers["liveAll"]> {
    throw liveInTransaction();
  }

  watchAll(request: WatchRequest, context: RequestContext): Promise<Answers["watch"]> {
    return this.watch(request, context);
  }

  watchKeys(request: WatchRequest, context: RequestContext): Promise<Answers["watch"]> {
    return this.watch(request, context);
  }

  /** As they are now, also within a transaction. */
  collections(
    { name, hasSizes }: RequestOf<"collections">,
    { signal }: RequestContext,
  ): Promise<Answers["collections"]> {
    if (name !== undefined) checkCollectionName(name);
    const { database, rows, spaces } = this.#deps;
    const listed = spaces.describeCollections(database, name);
    if (hasSizes !== true) return listed;
    const source = { rows, catalogs: spaces.catalogs, signal };
    return listed.then((collections) => withSizes(source, collections));
  }

  databases(): Promise<Answers["databases"]> {
    return this.#deps.spaces.databasesInUse();
  }

  modify(request: RequestOf<"modify">, context: RequestContext): Promise<Answers["modify"]> {
    return new ModifyDocuments(this.documents, this.#deps.answers, request, context).run();
  }

  aggregate(request: RequestOf<"aggregate">, context: RequestContext): Answers["aggregate"] {
    return new PipelineResults(this.documents, context, (run) => aggregateResults(request, run));
  }

  search(request: RequestOf<"search">, context: RequestContext): Answers["search"] {
    return new PipelineResults(this.documents, context, (run) => searchResults(request, run));
  }

  /** A transaction refuses this request. `LocalExecutor` overrides the method for a database. */
  async aggregateInto(
    _request: RequestOf<"aggregateInto">,
    _context: RequestContext,
  ): Promise<boolean> {
    const message =
      "$out and $merge cannot be used in a transaction; run the pipeline outside the transaction";
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 263 } });
  }

  indexes({ collection }: RequestOf<"indexes">): Promise<Answers["indexes"]> {
    return this.documents.indexes(collection);
  }

  schema({ collection }: RequestOf<"schema">): Promise<Answers["schema"]> {
    return readSchema(this.documents.source(collection));
  }

  checkSchema(request: RequestOf<"checkSchema">): Promise<Answers["checkSchema"]> {
    return checkSchema(this.documents.source(request.collection), request);
  }

  adviseRules(request: RequestOf<"adviseRules">): Promise<Answers["adviseRules"]> {
    return adviseRules(this.documents.resolver, request);
  }

  explainRules(
    request: RequestOf<"explainRules">,
    context: RequestContext,
  ): Promise<Answers["explainRules"]> {
    return explainRules(this.documents.resolver, request, context);
  }

  /** Stops at the limit of a commit, so that a batch far beyond it takes no more memory. */
  #encodeAll(operations: readonly ConditionalOperation[]): EncodedOperation[] {
    let bytes = 0;
    return operations.map((operation) => {
      const encoded = encodeOperation(operation);
      if (encoded.type === "put") bytes += encoded.value.length;
      if (bytes <= BATCH_BYTES_MAX) return encoded;
      const code = this.#deps.rows.type === "store" ? "TXN_BATCH_TOO_LARGE" : "TXN_TOO_LARGE";
      const message = `the batch exceeds the limit of ${BATCH_BYTES_MAX} bytes; split it`;
      throw new KvsError(code, message, { outcome: "none" });
    });
  }

  async #encodeInTurns(operations: readonly ConditionalOperation[]): Promise<EncodedOperation[]> {
    const { budget } = this.#deps.rows;
    const encoded: EncodedOperation[] = [];
    let bytes = 0;
    for (const operation of operations) {
      if (encoded.length % SLICE_OPERATIONS === 0 || bytes > SLICE_BYTES) {
        bytes = 0;
        await budget.wait();
      }
      encoded.push(encodeOperation(operation, true));
      const value = encodedValueOf(operation);
      bytes += value?.length ?? 0;
      const checking = value && checkDocumentSoon(value, budget);
      if (checking !== undefined) await checking;
    }
    return encoded;
  }

  /** Writes once a long value is checked, and holds the caller's later requests back until then. */
  async #whenChecked(
    { hold }: RequestContext,
    checked: Promise<void>,
    write: () => Promise<number>,
  ): Promise<number> {
    const release = hold?.();
    try {
      await checked;
      const written = write();
      release?.();
      return await written;
    } finally {
      release?.();
    }
  }
}

/** Operations of a batch that are checked within one turn: some 2 ms. */
const CHECKED_AT_ONCE_MAX = 1024;
/** Those that are checked between two looks at the clock, and their bytes. */
const SLICE_OPERATIONS = 64;
const SLICE_BYTES: number = 256 << 10;

/** Whether an encoded batch takes more than a turn. A batch of objects is always read at once, because its caller may change it. */
function isLongBatch(operations: readonly ConditionalOperation[]): boolean {
  if (!(operations[0]?.key instanceof Encoded)) return false;
  if (operations.length > CHECKED_AT_ONCE_MAX) return true;
  return (
    operations.reduce((bytes, each) => bytes + (encodedValueOf(each)?.length ?? 0), 0) > SLICE_BYTES
  );
}

/** The value of a put that has come encoded, and thus has to be checked. */
function encodedValueOf(operation: ConditionalOperation): Uint8Array | undefined {
  return operation.type === "put" && operation.value instanceof Encoded
    ? operation.value.bytes
    : undefined;
}

/**
 * @param isCheckedLater Whether the caller checks an encoded value itself.
 * @throws {KvsError} `CODEC_…` unless what is to be stored is a key and a document.
 */
function encodeOperation(
  operation: ConditionalOperation,
  isCheckedLater = false,
): EncodedOperation {
  const key = keyBytes(operation.key);
  const { ifVersion, keepTtl } = operation;
  if (operation.type !== "put") return { type: operation.type, key, ifVersion };
  const { value, ttlMs } = operation;
  if (!(value instanceof Encoded)) {
    const bytes = encodeDocument(value as DocumentValue);
    return { type: "put", key, value: bytes, ttlMs, ifVersion, keepTtl };
  }
  if (operation.key instanceof Encoded) decodeKey(key);
  if (!isCheckedLater) checkDocument(value.bytes);
  return { type: "put", key, value: value.bytes, ttlMs, ifVersion, keepTtl };
}

function misplaced(type: string): Error {
  const message = `a request of type ${JSON.stringify(type)} is not allowed in this context`;
  return protocolError("PROTOCOL_BAD_REQUEST", message);
}
