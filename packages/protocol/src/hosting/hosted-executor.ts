import {
  type DocumentObject,
  type DocumentValue,
  checkDocument,
  checkKey,
  decodeDocument,
  encodeDocument,
  isEncodedObject,
} from "@kvs/codec/internal";
import type { DocumentCondition } from "../api/collections/collection.ts";
import type { FindQuery } from "../data/query-spelling.ts";
import type {
  Batches,
  DatabaseExecutor,
  Executor,
  RequestContext,
  RequestMethods,
  TransactionExecutor,
} from "../executors/executor.ts";
import { forwardedOptions } from "../data/transaction-options.ts";
import type { AnswerTo, DataRequest, RequestType } from "../requests/requests.ts";
import { ExecutorDatabase } from "../api/database.ts";
import { Encoded, FOUND_LIMITS, type FoundDocument, keyBytes } from "../data/encoded.ts";
import type {
  HostedDatabase,
  HostedTransaction,
  RawAccess,
  RawReads,
} from "../api/hosted-database.ts";
import { protocolError } from "../base/protocol-error.ts";
import { PassedTransaction } from "../executors/passed-transaction.ts";
import { isWatch } from "../requests/change-requests.ts";
import { decodeQuery } from "../requests/query-document.ts";
import type { RawView } from "../api/raw-view.ts";
import { freshnessOf } from "../data/read-options.ts";
import { ExecutorTransaction, type Savepoint } from "../api/transactions/transaction.ts";

/**
 * The executor through which a server uses a database. A program may implement `HostedDatabase` itself, or replace
 * methods of an `ExecutorDatabase`; requests then call the program's methods.
 *
 * A program's own database may lack `drop`, `distinct` and `backup`. Requests that need a missing method fail
 * with `PROTOCOL_BAD_REQUEST`.
 */
export function hostedExecutor(hosted: HostedDatabase): DatabaseExecutor {
  const own = ownExecutor(hosted, ExecutorDatabase.prototype);
  const methods = { ...keysOf(hosted), ...documentsOf(hosted), ...databaseOf(hosted) };
  const calls = { ...CONTENT_CALLS, ...DATABASE_CALLS };
  const replaced = replacedIn(hosted, ExecutorDatabase.prototype, calls);
  const isBeginOwn = own !== undefined && hosted.begin === ExecutorDatabase.prototype.begin;
  if (own !== undefined && replaced.size === 0 && isBeginOwn) return own;
  return {
    ...executorOf(methods, replaced, own),
    begin: isBeginOwn
      ? (options) => own.begin(options)
      : async (options) => {
          if (options.claims !== undefined) throw unsupported("as");
          return transactionExecutor(await hosted.begin({ ...forwardedOptions(options) }));
        },
  };
}

function transactionExecutor(hosted: HostedTransaction): TransactionExecutor {
  const { prototype } = ExecutorTransaction;
  const own = ownExecutor(hosted, prototype) && (hosted as ExecutorTransaction).notedWrites;
  const methods = { ...keysOf(hosted), ...documentsOf(hosted), ...transactionOf(hosted) };
  const replaced = replacedIn(hosted, prototype, { ...CONTENT_CALLS, ...TRANSACTION_CALLS });
  const executor = executorOf(methods, replaced, own);
  // Only the methods know which of the program's writes of `atCommit` follow a savepoint.
  const noting = executorOf(methods, new Set([...replaced, "savepoint", "rollbackTo"]), own);
  return new PassedTransaction(hosted, (request, context) =>
    (own !== undefined && own.count > 0 ? noting : executor).execute(request, context),
  );
}

/** The executor behind an `ExecutorDatabase` or `ExecutorTransaction`; `undefined` for a program's own class. */
function ownExecutor<E extends Executor>(hosted: object, prototype: RawView<E>): E | undefined {
  const isOwn = Object.prototype.isPrototypeOf.call(prototype, hosted);
  return isOwn ? (hosted as RawView<E>).executor : undefined;
}

/** The methods that answer each request. */
type Calls = Partial<Readonly<Record<RequestType, readonly string[]>>>;

const CONTENT_CALLS: Calls = {
  get: ["getRaw"],
  put: ["putRaw"],
  delete: ["deleteRaw"],
  batch: ["batchRaw"],
  scan: ["scanRaw"],
  insert: ["documents", "insertRaw"],
  fetch: ["documents"],
  fetchEnvelope: ["documents"],
  update: ["documents"],
  remove: ["documents"],
  drop: ["documents"],
  find: ["documents"],
  count: ["documents"],
  explain: ["documents"],
  distinct: ["documents"],
};

/** Key requests that have no method. Each is refused if the program has replaced a request whose work it does. */
const KEY_CALLS_OF: Partial<Readonly<Record<RequestType, readonly RequestType[]>>> = {
  getMany: ["get"],
  watchKeys: ["get"],
  increment: ["get", "put"],
  expire: ["get", "put"],
  batchIf: ["get", "put", "delete", "batch"],
};

const DATABASE_CALLS: Calls = {
  inDoubt: ["inDoubt"],
  decidePrepared: ["commitPrepared", "rollbackPrepared"],
  stats: ["stats"],
  checkpoint: ["checkpoint"],
  copy: ["backup"],
};

const TRANSACTION_CALLS: Calls = {
  getForUpdate: ["getForUpdateRaw"],
  savepoint: ["savepoint"],
  rollbackTo: ["rollbackTo"],
  prepare: ["prepare"],
  commit: ["commit"],
  rollback: ["rollback"],
};

/** The requests whose methods the program has supplied. */
function replacedIn(hosted: object, prototype: object, calls: Calls): ReadonlySet<RequestType> {
  const types = Object.keys(calls) as RequestType[];
  const isReplaced = (name: string): boolean =>
    Reflect.get(hosted, name) !== Reflect.get(prototype, name);
  return new Set(types.filter((type) => calls[type]!.some(isReplaced)));
}

function executorOf(
  methods: Partial<RequestMethods<RequestType>>,
  replaced: ReadonlySet<RequestType>,
  own: Executor | undefined,
): Executor {
  return {
    execute<R extends DataRequest>(
      request: R,
      context: RequestContext,
    ): AnswerTo<R> | Promise<AnswerTo<R>> {
      const method = methods[request.type];
      if (method !== undefined && replaced.has(request.type)) {
        return method(request as never, ofPresent(context)) as AnswerTo<R>;
      }
      // A replaced `documents` may hide or change documents, so a request without a route must not go around it.
      const isOfDocuments = "collection" in request || request.type === "dropDatabase";
      const wouldBypass = method === undefined && isOfDocuments && replaced.has("find");
      const showsHidden = isWatch(request) && (replaced.has("find") || replaced.has("scan"));
      if (own === undefined || wouldBypass || showsHidden || bypassesKeys(request, replaced))
        throw unsupported(request.type);
      return own.execute(request, context);
    },
  };
}

function bypassesKeys({ type }: DataRequest, replaced: ReadonlySet<RequestType>): boolean {
  return KEY_CALLS_OF[type]?.some((each) => replaced.has(each)) === true;
}

/** The methods of a program know only the present, and no rules. */
function ofPresent(context: RequestContext): RequestContext {
  if (context.at !== undefined) throw unsupported("at");
  if (context.claims !== undefined) throw unsupported("as");
  return context;
}

function unsupported(type: RequestType | "at" | "as"): Error {
  const message = `the database that this server hosts does not support the request "${type}"`;
  return protocolError("PROTOCOL_BAD_REQUEST", message);
}

type KeyType = "get" | "put" | "delete" | "batch" | "scan";

type Content = RawAccess & Pick<HostedDatabase, "replica">;

/** Routes a read to the replica's stale view, if the read allows that and there is a replica. */
function readsOf(hosted: Content, { consistency }: RequestContext): RawReads {
  const freshness = freshnessOf(consistency);
  return (freshness && hosted.replica?.relaxed(freshness)) ?? hosted;
}

function keysOf(hosted: Content): RequestMethods<KeyType> {
  return {
    get: ({ key }, context) => readsOf(hosted, context).getRaw(keyBytes(key)),
    put({ key, value, ifVersion, ttlMs }, { write }) {
      return hosted.putRaw(keyBytes(key), checkedBytes(value), { ifVersion, ttlMs, write });
    },
    delete: ({ key, ifVersion }, { write }) =>
      hosted.deleteRaw(keyBytes(key), { ifVersion, write }),
    batch({ operations }, { write }) {
      const raw = operations.map((operation) => {
        const key = keyBytes(operation.key);
        if (operation.type === "delete") return { type: "delete" as const, key };
        checkKey(key); // only valid keys may be stored
        const value = checkedBytes(operation.value);
        return { type: "put" as const, key, value, ttlMs: operation.ttlMs };
      });
      return hosted.batchRaw(raw, write);
    },
    scan({ range }, context) {
      const cursor = readsOf(hosted, context).scanRaw(range);
      let isClosed = false;
      return {
        async next(itemsMax, bytesMax) {
          const { entries, isEnd } = await cursor.next(itemsMax, bytesMax);
          return { items: entries, isEnd };
        },
        async close() {
          if (!isClosed) cursor.close();
          isClosed = true;
        },
      };
    },
  };
}

type DocumentType =
  | "insert"
  | "fetch"
  | "fetchEnvelope"
  | "update"
  | "remove"
  | "drop"
  | "find"
  | "count"
  | "explain"
  | "distinct";

/** The most documents that are decoded in one turn for a program's collection. Longer lists go to `insertRaw`. */
const DECODED_INSERTS_MAX = 512;

function documentsOf(hosted: Content): RequestMethods<DocumentType> {
  return {
    insert({ collection, documents }, { write, hold }) {
      const encoded = documents.map(documentBytes);
      const isReplaced = hosted.documents !== ExecutorDatabase.prototype.documents;
      if (isReplaced && encoded.length <= DECODED_INSERTS_MAX) {
        const target = hosted.documents(collection, write);
        const decoded = encoded.map((bytes) => decodeDocument(bytes) as DocumentObject);
        if (decoded.length !== 1) return target.insertMany(decoded);
        return target.insert(decoded[0]!).then((id) => [id]);
      }
      const release = hold?.() ?? ((): void => undefined);
      const inserted = hosted.insertRaw(collection, encoded, release, write);
      return inserted.finally(release);
    },
    async fetch({ collection, id }, context) {
      return foundOf(
        await readsOf(hosted, context)
          .documents(collection)
          .get(id as string),
      );
    },
    async fetchEnvelope({ collection, id }, context) {
      return foundOf(
        await readsOf(hosted, context)
          .documents(collection)
          .getDocument(id as string),
      );
    },
    update({ collection, id, replacement, ifVersion, upsert = false }, { write }) {
      const document = decodeDocument(documentBytes(replacement)) as DocumentObject;
      const options = { ...conditionOf(ifVersion), upsert };
      return hosted.documents(collection, write).update(id as string, document, options);
    },
    remove({ collection, id, ifVersion }, { write }) {
      return hosted.documents(collection, write).delete(id as string, conditionOf(ifVersion));
    },
    drop({ collection }, { write }) {
      const target = hosted.documents(collection, write);
      if (typeof target.drop !== "function") throw unsupported("drop");
      return target.drop();
    },
    find({ collection, query }, context) {
      const cursor = readsOf(hosted, context).documents(collection).find(queryOf(query));
      return foundBatches(cursor[Symbol.asyncIterator]());
    },
    count: ({ collection, query }, context) =>
      readsOf(hosted, context).documents(collection).find(queryOf(query)).count(),
    explain({ collection, query }, context) {
      const cursor = readsOf(hosted, context).documents(collection).find(queryOf(query));
      if (typeof cursor.explain !== "function") throw unsupported("explain");
      return cursor.explain();
    },
    async distinct({ collection, field, query }, context) {
      const target = readsOf(hosted, context).documents(collection);
      const { filter, skip, limit } = queryOf(query);
      // The wire allows `skip` and `limit`; the method takes only a filter.
      if (typeof target.distinct !== "function" || (skip ?? limit) !== undefined)
        throw unsupported("distinct");
      const values = await target.distinct(field, filter);
      return foundBatches(values.map((v) => ({ v })).values());
    },
  };
}

function queryOf(query: FindQuery | Encoded): FindQuery {
  const decoded = query instanceof Encoded ? decodeQuery(query.bytes) : query;
  // The `find` of a program may ignore the token, and give the first results again.
  if (decoded.after !== undefined) throw unsupported("page");
  return decoded;
}

type DatabaseType = "inDoubt" | "decidePrepared" | "stats" | "checkpoint" | "copy";

function databaseOf(hosted: HostedDatabase): RequestMethods<DatabaseType> {
  return {
    inDoubt: () => hosted.inDoubt(),
    async decidePrepared({ globalId, isCommit }) {
      if (isCommit) return (await hosted.commitPrepared(globalId)).version;
      await hosted.rollbackPrepared(globalId);
      return 0;
    },
    stats: () => hosted.stats(),
    checkpoint: () => hosted.checkpoint().then(nothing),
    copy() {
      if (typeof hosted.backup !== "function") throw unsupported("copy");
      const chunks = hosted.backup().copy()[Symbol.asyncIterator]();
      return {
        async next() {
          const next = await chunks.next();
          return next.done === true
            ? { items: [], isEnd: true }
            : { items: [next.value], isEnd: false };
        },
        close: () => endIteration(chunks),
      };
    },
  };
}

type TransactionType =
  | "getForUpdate"
  | "savepoint"
  | "rollbackTo"
  | "prepare"
  | "commit"
  | "rollback";

function transactionOf(hosted: HostedTransaction): RequestMethods<TransactionType> {
  /** The savepoints that say more than the mark, which is all that a client sends back. */
  const savepoints = new Map<number, Savepoint>();
  return {
    getForUpdate: ({ key }) => hosted.getForUpdateRaw(keyBytes(key)),
    async savepoint() {
      const savepoint = await hosted.savepoint();
      if (savepoint.atCommit !== undefined) savepoints.set(savepoint.mark, savepoint);
      return savepoint.mark;
    },
    rollbackTo: ({ mark }) =>
      hosted.rollbackTo(savepoints.get(mark) ?? { transaction: hosted.id, mark }).then(nothing),
    prepare: ({ globalId, coordinator }) => hosted.prepare(globalId, { coordinator }).then(nothing),
    commit: async (_request, { write }) => (await hosted.commit(write)).version,
    rollback: () => hosted.rollback().then(nothing),
  };
}

/** Encodes documents a batch at a time. */
function foundBatches(documents: AsyncIterator<object> | Iterator<object>): Batches<FoundDocument> {
  return {
    async next(itemsMax, bytesMax) {
      const items: FoundDocument[] = [];
      for (let bytes = 0; items.length < itemsMax && bytes < bytesMax;) {
        const next = await documents.next();
        if (next.done === true) return { items, isEnd: true };
        const found = foundOf(next.value);
        items.push(found);
        bytes += found.data.length;
      }
      return { items, isEnd: false };
    },
    close: () => endIteration(documents),
  };
}

async function endIteration(iterator: AsyncIterator<object> | Iterator<object>): Promise<void> {
  await iterator.return?.();
}

function foundOf(document: object): FoundDocument;
function foundOf(document: object | undefined): FoundDocument | undefined;
function foundOf(document: object | undefined): FoundDocument | undefined {
  return document && { data: encodeDocument(document as DocumentObject, FOUND_LIMITS) };
}

/** @throws {KvsError} `CODEC_…` for an invalid document. */
function checkedBytes(value: unknown): Uint8Array {
  if (!(value instanceof Encoded)) return encodeDocument(value as DocumentValue);
  checkDocument(value.bytes);
  return value.bytes;
}

function documentBytes(document: object): Uint8Array {
  const bytes = checkedBytes(document);
  if (isEncodedObject(bytes)) return bytes;
  throw protocolError("BAD_OPTION", "a document must be an object");
}

function conditionOf(ifVersion: number | undefined): DocumentCondition {
  return ifVersion === undefined ? {} : { ifVersion };
}

function nothing(): undefined {
  return undefined;
}
