/**
 * All requests as plain data, and one table that says for each request which right it needs and how it travels. Every
 * layer between a caller and the data (a connection, a cluster, a transaction, a check of rights) reads the table, and
 * has no code for single requests. The bytes are those of docs/formats/wire.md.
 *
 * A new request changes four files: this one (type, answer, row), request-kind.ts (code), the executor of `@kvs/query` that does the
 * work, and the class with the method for users. A write also needs a row in `ANSWERS` of the server's
 * replicated-executor.ts, which says how to answer its repetition.
 * Every request needs a row in the server's access/rights.ts.
 */
import type { DocumentValue, Key } from "@kvs/codec";
import { ACCOUNT_FORMATS, type AccountAnswers, type AccountRequest } from "./account-requests.ts";
import {
  AGGREGATE_FORMATS,
  type AggregateIntoRequest,
  type AggregateRequest,
} from "./aggregate.ts";
import {
  type AnswerFormat,
  DOCUMENT,
  DOCUMENTS,
  ENTRIES,
  ENTRY,
  EXPLANATION,
  FLAG,
  IDS,
  INDEXES,
  INVITATION,
  type ItemFormat,
  MADE_INDEX,
  type MadeIndex,
  NOTHING,
  NUMBER,
  PREPARED,
  STATS,
  STATUS,
  TEXT,
  TOKEN,
} from "../wire/answer-formats.ts";
import { CATALOG_FORMATS, type CatalogAnswers, type CatalogRequest } from "./catalog-requests.ts";
import { CHANGE_FORMATS, type ChangeAnswers, type ChangeRequest } from "./change-requests.ts";
import type { ClusterStatus } from "../wire/cluster-status.ts";
import { type CompactionResult, STORE_FORMATS } from "./store-requests.ts";
import type { FindQuery } from "../api/cursor.ts";
import type { DatabaseStats } from "../api/database.ts";
import { Encoded, type FoundDocument } from "./encoded.ts";
import type { Batches } from "../executors/executor.ts";
import type { Explanation } from "../api/explanation.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { RawEntry, RawRange, RawScanEntry } from "../executors/hosted-database.ts";
import {
  type Invitation,
  type JoinRequest,
  type JoinToken,
  joinRequestDocument,
  readJoinRequest,
} from "../wire/join-messages.ts";
import type { IndexDescription } from "../api/index-options.ts";
import {
  MODIFIED,
  type ModifyAnswer,
  type ModifyRequest,
  readModify,
  writeModify,
} from "./modify.ts";
import type { PreparedTransaction } from "../api/prepared-transaction.ts";
import {
  type ReadSteps,
  inSteps,
  readId,
  readKey,
  readList,
  readNewKey,
  readOperation,
  readQuery,
  readTtl,
  readValue,
  writeKey,
  writeOperation,
  writePlace,
  writeQuery,
  writeTextIfAny,
  writeValue,
} from "./request-fields.ts";
import { CONNECTION_KINDS, RequestCode, type RequestKind, kind } from "./request-kind.ts";
import { SCHEMA_CHECK, type SchemaCheck } from "./schema-rules.ts";
import { ScanFlag } from "../wire/wire-code.ts";

/**
 * A request. Keys, values and documents are what the caller gave, or `Encoded`, so that a server need not decode what
 * it passes on. Bytes may be views of a larger frame: they stay unchanged until the request is answered.
 */
export type DataRequest =
  | { readonly type: "get"; readonly key: Key | Encoded }
  | PutRequest
  | {
      readonly type: "delete";
      readonly key: Key | Encoded;
      readonly ifVersion?: number | undefined;
    }
  | { readonly type: "batch"; readonly operations: readonly BatchOperation[] }
  | { readonly type: "scan"; readonly range: RawRange }
  | InsertRequest
  | { readonly type: "fetch"; readonly collection: string; readonly id: DocumentValue }
  | { readonly type: "fetchEnvelope"; readonly collection: string; readonly id: DocumentValue }
  | UpdateRequest
  | RemoveRequest
  | { readonly type: "drop"; readonly collection: string }
  | ({ readonly type: "find" } & QueryFields)
  | ({ readonly type: "count" } & QueryFields)
  | ({ readonly type: "explain" } & QueryFields)
  | ({ readonly type: "distinct"; readonly field: string } & QueryFields)
  | ModifyRequest
  | AggregateRequest
  | AggregateIntoRequest
  // `definition` is an encoded `IndexDefinition`.
  | { readonly type: "createIndex"; readonly collection: string; readonly definition: Encoded }
  | { readonly type: "awaitIndex"; readonly collection: string; readonly id: number }
  | { readonly type: "dropIndex"; readonly collection: string; readonly name: string }
  | { readonly type: "indexes"; readonly collection: string }
  // `rules` are encoded `SchemaRules`; `undefined` removes them.
  | { readonly type: "setSchema"; readonly collection: string; readonly rules: Encoded | undefined }
  | { readonly type: "schema"; readonly collection: string }
  | CheckSchemaRequest
  | { readonly type: "inDoubt" }
  | { readonly type: "decidePrepared"; readonly globalId: string; readonly isCommit: boolean }
  | { readonly type: "stats" }
  | { readonly type: "checkpoint" }
  | { readonly type: "copy" }
  | { readonly type: "compact" }
  // About a transaction:
  | { readonly type: "getForUpdate"; readonly key: Key | Encoded }
  | { readonly type: "savepoint" }
  | { readonly type: "rollbackTo"; readonly mark: number }
  | { readonly type: "prepare"; readonly globalId: string; readonly coordinator: string }
  | { readonly type: "commit" }
  | { readonly type: "rollback" }
  // About the cluster:
  | { readonly type: "clusterStatus" }
  | { readonly type: "transferLeadership"; readonly to: string | undefined }
  | { readonly type: "addNode"; readonly name: string | undefined; readonly ttlMs: number }
  | { readonly type: "joinCluster"; readonly node: JoinRequest }
  | { readonly type: "leaveCluster"; readonly name: string }
  | CatalogRequest
  | ChangeRequest
  | AccountRequest;

export interface QueryFields {
  readonly collection: string;
  /** A long one that came over a wire is still encoded: decoding it takes several turns. */
  readonly query: FindQuery | Encoded;
}

export interface CheckSchemaRequest {
  readonly type: "checkSchema";
  readonly collection: string;
  readonly rules: Encoded;
  /** `next` of the answer before; `undefined`: from the first document. */
  readonly from: Uint8Array | undefined;
}

export interface PutRequest {
  readonly type: "put";
  readonly key: Key | Encoded;
  readonly value: unknown;
  /** Only if the key has this version; 0: only if it is absent; `undefined`: in any case. */
  readonly ifVersion?: number | undefined;
  /** Milliseconds until the value expires; `undefined`: never. */
  readonly ttlMs?: number | undefined;
}

export interface InsertRequest {
  readonly type: "insert";
  readonly collection: string;
  readonly documents: readonly (object | Encoded)[];
  /** Ids for the documents without an `_id`, by position. If absent, the database generates them. */
  readonly ids?: readonly (string | undefined)[];
}

export interface UpdateRequest {
  readonly type: "update";
  readonly collection: string;
  readonly id: DocumentValue;
  readonly replacement: object | Encoded;
  readonly ifVersion?: number | undefined;
  readonly upsert?: boolean;
}

export interface RemoveRequest {
  readonly type: "remove";
  readonly collection: string;
  readonly id: DocumentValue;
  readonly ifVersion?: number | undefined;
}

export type BatchOperation =
  | {
      readonly type: "put";
      readonly key: Key | Encoded;
      readonly value: unknown;
      readonly ttlMs?: number | undefined;
    }
  | { readonly type: "delete"; readonly key: Key | Encoded };

export type RequestType = DataRequest["type"];
export type RequestOf<T extends RequestType> = Extract<DataRequest, { readonly type: T }>;

/** What each request is answered with. */
export interface Answers extends AccountAnswers, CatalogAnswers, ChangeAnswers {
  readonly get: RawEntry | undefined;
  /** The version. */
  readonly put: number;
  /** Whether the key was there; `update`, `remove` and `drop` answer alike. */
  readonly delete: boolean;
  readonly batch: number;
  readonly scan: Batches<RawScanEntry>;
  /** The ids. */
  readonly insert: DocumentValue[];
  readonly fetch: FoundDocument | undefined;
  readonly fetchEnvelope: FoundDocument | undefined;
  readonly update: boolean;
  readonly remove: boolean;
  readonly drop: boolean;
  readonly find: Batches<FoundDocument>;
  readonly count: number;
  readonly explain: Explanation;
  /** For each value a document whose member `v` holds it. */
  readonly distinct: Batches<FoundDocument>;
  readonly modify: ModifyAnswer;
  readonly aggregate: Batches<FoundDocument>;
  /** Whether something was written. */
  readonly aggregateInto: boolean;
  /** Once the index is in the catalog; it is built afterwards. */
  readonly createIndex: MadeIndex;
  /** Whether the index is ready; `false` after a second of waiting. A build that has failed is an error. */
  readonly awaitIndex: boolean;
  readonly dropIndex: boolean;
  readonly indexes: readonly IndexDescription[];
  /** Whether something differed. */
  readonly setSchema: boolean;
  /** `SchemaRules`. */
  readonly schema: FoundDocument | undefined;
  readonly checkSchema: SchemaCheck;
  readonly inDoubt: readonly PreparedTransaction[];
  /** The version; 0 after a rollback. */
  readonly decidePrepared: number;
  readonly stats: DatabaseStats;
  readonly checkpoint: undefined;
  readonly copy: Batches<Uint8Array>;
  readonly compact: Batches<CompactionResult>;
  readonly getForUpdate: RawEntry | undefined;
  readonly savepoint: number;
  readonly rollbackTo: undefined;
  readonly prepare: undefined;
  readonly commit: number;
  readonly rollback: undefined;
  readonly clusterStatus: ClusterStatus;
  /** The name of the new leader. */
  readonly transferLeadership: string;
  readonly addNode: JoinToken;
  readonly joinCluster: Invitation;
  readonly leaveCluster: undefined;
}

export type AnswerTo<R extends DataRequest> = Answers[R["type"]];

export type Access = "read" | "write" | "admin";

/** A row of the table. */
export interface RequestFormat<T extends RequestType = RequestType> {
  readonly kind: RequestKind;
  /** The right that it needs: to the collection if the request has a member `collection`, else to its scope. */
  readonly access: Access;
  /**
   * The executor that answers it. `data`: a database or a transaction; any node, if it only reads. `database`: a
   * database alone. `transaction`: a transaction, whose number comes before the other fields. `cluster`: the node, for
   * all databases.
   */
  readonly scope: "data" | "database" | "transaction" | "cluster";
  /** How many fields `write` writes. */
  readonly fields: number;
  /** @throws {KvsError} for what cannot be encoded; then nothing of the request is sent. */
  write(this: void, frame: FrameWriter, request: RequestOf<T>): void;
  /** The request that was sent. Its keys, values and documents are views of the frame. */
  read(this: void, reader: FrameReader): RequestOf<T>;
  /** As `read`, for a request with a list that may be long. It pauses where a server can serve other connections. */
  readInSteps?(this: void, reader: FrameReader): ReadSteps<RequestOf<T>>;
  /** Whether it may take long before it has an effect: it is canceled once its answer is no longer awaited. */
  readonly isLong?: boolean;
  readonly answer: AnswerFormats[T];
}

type AnswerFormats = {
  readonly [T in RequestType]: [Answers[T]] extends [Batches<infer I>]
    ? ItemFormat<I>
    : AnswerFormat<Answers[T]>;
};

type Formats = { readonly [T in RequestType]: RequestFormat<T> };

export const REQUEST_FORMATS: Formats = {
  get: {
    kind: kind(RequestCode.GET, "get"),
    access: "read",
    scope: "data",
    fields: 1,
    write: (frame, { key }) => writeKey(frame, key),
    read: (reader) => ({ type: "get", key: readKey(reader) }),
    answer: ENTRY,
  },
  put: {
    kind: kind(RequestCode.PUT, "put", "write"),
    access: "write",
    scope: "data",
    fields: 4,
    write(frame, { key, value, ifVersion, ttlMs }) {
      writeKey(frame, key);
      writeValue(frame, value);
      frame.uintIfAny(ifVersion);
      frame.uintIfAny(ttlMs);
    },
    read: (reader) => ({
      type: "put",
      key: readNewKey(reader),
      value: readValue(reader),
      ifVersion: reader.uintIfAny(),
      ttlMs: readTtl(reader),
    }),
    answer: NUMBER,
  },
  delete: {
    kind: kind(RequestCode.DELETE, "delete", "write"),
    access: "write",
    scope: "data",
    fields: 2,
    write(frame, { key, ifVersion }) {
      writeKey(frame, key);
      frame.uintIfAny(ifVersion);
    },
    read: (reader) => ({
      type: "delete",
      key: readKey(reader),
      ifVersion: reader.uintIfAny(),
    }),
    answer: FLAG,
  },
  /** [[0, key, value, ttlMs?] or [1, key] …] */
  batch: {
    kind: kind(RequestCode.BATCH, "batch", "write"),
    access: "write",
    scope: "data",
    fields: 1,
    write(frame, { operations }) {
      frame.array(operations.length);
      for (const operation of operations) writeOperation(frame, operation);
    },
    ...inSteps(function* (reader) {
      return { type: "batch", operations: yield* readList(reader, readOperation) };
    }),
    answer: NUMBER,
  },
  scan: {
    kind: kind(RequestCode.SCAN, "scan"),
    access: "read",
    scope: "data",
    fields: 4,
    write(frame, { range }) {
      const { from, to, isReverse, isKeysOnly, limit } = range;
      frame.bytesIfAny(from);
      frame.bytesIfAny(to);
      frame.uint((isReverse ? ScanFlag.REVERSE : 0) | (isKeysOnly ? ScanFlag.KEYS_ONLY : 0));
      frame.uintIfAny(limit);
    },
    read(reader) {
      // The cursor outlives the frame.
      const [from, to] = [reader.bytesIfAny()?.slice(), reader.bytesIfAny()?.slice()];
      const flags = reader.uint();
      const isReverse = (flags & ScanFlag.REVERSE) !== 0;
      const isKeysOnly = (flags & ScanFlag.KEYS_ONLY) !== 0;
      const range = { from, to, isReverse, isKeysOnly, limit: reader.uintIfAny() };
      return { type: "scan", range };
    },
    answer: ENTRIES,
  },
  insert: {
    kind: kind(RequestCode.INSERT, "insert", "write"),
    access: "write",
    scope: "data",
    fields: 2,
    write(frame, { collection, documents, ids }) {
      frame.text(collection);
      frame.array(documents.length);
      for (const [at, document] of documents.entries()) writeValue(frame, document, ids?.[at]);
    },
    ...inSteps(function* (reader) {
      const collection = reader.text();
      return { type: "insert", collection, documents: yield* readList(reader, readValue) };
    }),
    answer: IDS,
  },
  fetch: {
    kind: kind(RequestCode.FETCH, "fetch"),
    access: "read",
    scope: "data",
    fields: 2,
    write: writePlace,
    read: (reader) => ({ type: "fetch", collection: reader.text(), id: readId(reader) }),
    answer: DOCUMENT,
  },
  fetchEnvelope: {
    kind: kind(RequestCode.FETCH_ENVELOPE, "fetch-envelope"),
    access: "read",
    scope: "data",
    fields: 2,
    write: writePlace,
    read: (reader) => ({ type: "fetchEnvelope", collection: reader.text(), id: readId(reader) }),
    answer: DOCUMENT,
  },
  update: {
    kind: kind(RequestCode.UPDATE, "update", "write"),
    access: "write",
    scope: "data",
    fields: 5,
    write(frame, request) {
      writePlace(frame, request);
      writeValue(frame, request.replacement);
      frame.uintIfAny(request.ifVersion);
      frame.bool(request.upsert === true);
    },
    read: (reader) => ({
      type: "update",
      collection: reader.text(),
      id: readId(reader),
      replacement: readValue(reader),
      ifVersion: reader.uintIfAny(),
      upsert: reader.boolIfAny() ?? false,
    }),
    answer: FLAG,
  },
  remove: {
    kind: kind(RequestCode.REMOVE, "remove", "write"),
    access: "write",
    scope: "data",
    fields: 3,
    write(frame, request) {
      writePlace(frame, request);
      frame.uintIfAny(request.ifVersion);
    },
    read: (reader) => ({
      type: "remove",
      collection: reader.text(),
      id: readId(reader),
      ifVersion: reader.uintIfAny(),
    }),
    answer: FLAG,
  },
  drop: {
    kind: kind(RequestCode.DROP, "drop", "write"),
    access: "admin",
    scope: "data",
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "drop", collection: reader.text() }),
    answer: FLAG,
  },
  find: {
    kind: kind(RequestCode.FIND, "find"),
    access: "read",
    scope: "data",
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "find", ...readQuery(reader) }),
    answer: DOCUMENTS,
  },
  count: {
    kind: kind(RequestCode.COUNT, "count"),
    access: "read",
    scope: "data",
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "count", ...readQuery(reader) }),
    isLong: true,
    answer: NUMBER,
  },
  explain: {
    kind: kind(RequestCode.EXPLAIN, "explain"),
    access: "read",
    scope: "data",
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "explain", ...readQuery(reader) }),
    isLong: true,
    answer: EXPLANATION,
  },
  distinct: {
    kind: kind(RequestCode.DISTINCT, "distinct"),
    access: "read",
    scope: "data",
    fields: 3,
    write(frame, request) {
      writeQuery(frame, request);
      frame.text(request.field);
    },
    read: (reader) => ({ type: "distinct", ...readQuery(reader), field: reader.text() }),
    answer: DOCUMENTS,
  },
  modify: {
    kind: kind(RequestCode.MODIFY, "modify", "write"),
    access: "write",
    scope: "data",
    fields: 5,
    write: writeModify,
    ...inSteps(readModify),
    answer: MODIFIED,
  },
  createIndex: {
    kind: kind(RequestCode.CREATE_INDEX, "create-index", "write"),
    access: "admin",
    scope: "database",
    fields: 2,
    write(frame, { collection, definition }) {
      frame.text(collection);
      writeValue(frame, definition);
    },
    read: (reader) => ({
      type: "createIndex",
      collection: reader.text(),
      definition: readValue(reader),
    }),
    answer: MADE_INDEX,
  },
  awaitIndex: {
    kind: kind(RequestCode.AWAIT_INDEX, "await-index"),
    access: "admin",
    scope: "database",
    fields: 2,
    write(frame, { collection, id }) {
      frame.text(collection);
      frame.uint(id);
    },
    read: (reader) => ({ type: "awaitIndex", collection: reader.text(), id: reader.uint() }),
    answer: FLAG,
  },
  dropIndex: {
    kind: kind(RequestCode.DROP_INDEX, "drop-index", "write"),
    access: "admin",
    scope: "database",
    fields: 2,
    write(frame, { collection, name }) {
      frame.text(collection);
      frame.text(name);
    },
    read: (reader) => ({ type: "dropIndex", collection: reader.text(), name: reader.text() }),
    answer: FLAG,
  },
  indexes: {
    kind: kind(RequestCode.INDEXES, "indexes"),
    access: "read",
    scope: "data",
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "indexes", collection: reader.text() }),
    answer: INDEXES,
  },
  setSchema: {
    kind: kind(RequestCode.SET_SCHEMA, "set-schema", "write"),
    access: "admin",
    scope: "database",
    fields: 2,
    write(frame, { collection, rules }) {
      frame.text(collection);
      frame.bytesIfAny(rules?.bytes);
    },
    read(reader) {
      const [collection, bytes] = [reader.text(), reader.bytesIfAny()];
      return { type: "setSchema", collection, rules: bytes && new Encoded(bytes) };
    },
    answer: FLAG,
  },
  schema: {
    kind: kind(RequestCode.SCHEMA, "schema"),
    access: "read",
    scope: "data",
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "schema", collection: reader.text() }),
    answer: DOCUMENT,
  },
  checkSchema: {
    kind: kind(RequestCode.CHECK_SCHEMA, "check-schema"),
    access: "read",
    scope: "data",
    fields: 3,
    write(frame, { collection, rules, from }) {
      frame.text(collection);
      frame.bytes(rules.bytes);
      frame.bytesIfAny(from);
    },
    read: (reader) => ({
      type: "checkSchema",
      collection: reader.text(),
      rules: readValue(reader),
      from: reader.bytesIfAny(),
    }),
    answer: SCHEMA_CHECK,
  },
  inDoubt: {
    kind: kind(RequestCode.IN_DOUBT, "in-doubt"),
    access: "admin",
    scope: "database",
    fields: 0,
    write: nothing,
    read: () => ({ type: "inDoubt" }),
    answer: PREPARED,
  },
  decidePrepared: {
    kind: kind(RequestCode.DECIDE_PREPARED, "decide-prepared", "write"),
    access: "admin",
    scope: "database",
    fields: 2,
    write(frame, { globalId, isCommit }) {
      frame.text(globalId);
      frame.bool(isCommit);
    },
    read: (reader) => ({
      type: "decidePrepared",
      globalId: reader.text(),
      isCommit: reader.bool(),
    }),
    answer: NUMBER,
  },
  stats: {
    kind: kind(RequestCode.STATS, "stats"),
    access: "read",
    scope: "database",
    fields: 0,
    write: nothing,
    read: () => ({ type: "stats" }),
    answer: STATS,
  },
  getForUpdate: {
    kind: kind(RequestCode.GET_FOR_UPDATE, "get-for-update", "bound"),
    access: "write", // it takes a lock
    scope: "transaction",
    fields: 1,
    write: (frame, { key }) => writeKey(frame, key),
    read: (reader) => ({ type: "getForUpdate", key: readKey(reader) }),
    answer: ENTRY,
  },
  savepoint: {
    kind: kind(RequestCode.SAVEPOINT, "savepoint", "bound"),
    access: "read",
    scope: "transaction",
    fields: 0,
    write: nothing,
    read: () => ({ type: "savepoint" }),
    answer: NUMBER,
  },
  rollbackTo: {
    kind: kind(RequestCode.ROLLBACK_TO, "rollback-to", "bound"),
    access: "read",
    scope: "transaction",
    fields: 1,
    write: (frame, { mark }) => frame.uint(mark),
    read: (reader) => ({ type: "rollbackTo", mark: reader.uint() }),
    answer: NOTHING,
  },
  prepare: {
    kind: kind(RequestCode.PREPARE, "prepare", "write", "bound"),
    access: "write",
    scope: "transaction",
    fields: 2,
    write(frame, { globalId, coordinator }) {
      frame.text(globalId);
      frame.text(coordinator);
    },
    read: (reader) => ({
      type: "prepare",
      globalId: reader.text(),
      coordinator: reader.text(),
    }),
    answer: NOTHING,
  },
  commit: {
    kind: kind(RequestCode.COMMIT, "commit", "write", "bound"),
    access: "read", // each of its writes was allowed by itself
    scope: "transaction",
    fields: 0,
    write: nothing,
    read: () => ({ type: "commit" }),
    answer: NUMBER,
  },
  rollback: {
    kind: kind(RequestCode.ROLLBACK, "rollback", "bound"),
    access: "read",
    scope: "transaction",
    fields: 0,
    write: nothing,
    read: () => ({ type: "rollback" }),
    answer: NOTHING,
  },
  clusterStatus: {
    kind: kind(RequestCode.CLUSTER_STATUS, "cluster-status"),
    access: "read",
    scope: "cluster",
    fields: 0,
    write: nothing,
    read: () => ({ type: "clusterStatus" }),
    answer: STATUS,
  },
  transferLeadership: {
    kind: kind(RequestCode.CLUSTER_TRANSFER, "cluster-transfer"),
    access: "admin",
    scope: "cluster",
    fields: 1,
    write: (frame, { to }) => writeTextIfAny(frame, to),
    read: (reader) => ({ type: "transferLeadership", to: reader.textIfAny() }),
    answer: TEXT,
  },
  addNode: {
    kind: kind(RequestCode.CLUSTER_ADD, "cluster-add", "write"),
    access: "admin",
    scope: "cluster",
    fields: 2,
    write(frame, { name, ttlMs }) {
      writeTextIfAny(frame, name);
      frame.uint(ttlMs);
    },
    read: (reader) => ({ type: "addNode", name: reader.textIfAny(), ttlMs: reader.uint() }),
    answer: TOKEN,
  },
  joinCluster: {
    kind: kind(RequestCode.CLUSTER_JOIN, "cluster-join", "write"),
    access: "admin",
    scope: "cluster",
    fields: 1,
    write: (frame, { node }) => frame.message(joinRequestDocument(node)),
    read: (reader) => ({ type: "joinCluster", node: readJoinRequest(reader.bytes()) }),
    answer: INVITATION,
  },
  leaveCluster: {
    kind: kind(RequestCode.CLUSTER_REMOVE, "cluster-remove", "write"),
    access: "admin",
    scope: "cluster",
    fields: 1,
    write: (frame, { name }) => frame.text(name),
    read: (reader) => ({ type: "leaveCluster", name: reader.text() }),
    answer: NOTHING,
  },
  ...AGGREGATE_FORMATS,
  ...ACCOUNT_FORMATS,
  ...CATALOG_FORMATS,
  ...CHANGE_FORMATS,
  ...STORE_FORMATS,
};

const FORMATS = Object.values(REQUEST_FORMATS) as unknown as readonly RequestFormat[];

/** Every kind, in the order of their codes. */
export const REQUEST_KINDS: readonly RequestKind[] = [
  ...CONNECTION_KINDS,
  ...FORMATS.map((format) => format.kind),
].toSorted((a, b) => a.code - b.code);

const KIND_OF: readonly (RequestKind | undefined)[] = Array.from({ length: 128 }, (_, code) =>
  REQUEST_KINDS.find((each) => each.code === code),
);

/** The kind with this code, or `undefined` if there is none. */
export function requestKind(code: number): RequestKind | undefined {
  return KIND_OF[code];
}

const FORMAT_OF: readonly (RequestFormat | undefined)[] = KIND_OF.map((each) =>
  FORMATS.find((format) => format.kind === each),
);

/** The row of the request with this code; `undefined` for messages of the connection. */
export function requestFormat(code: number): RequestFormat | undefined {
  return FORMAT_OF[code];
}

function nothing(): void {}
