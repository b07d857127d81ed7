/** What a node tells about its work: the results of the calls of `db.operations()`. */
import type { Principal } from "../base/principal.ts";
import type { IndexAdvice } from "./explanation.ts";

/** The operations that are in progress on a node. */
export interface OperationList {
  /** The name of the node. */
  readonly node: string;
  /** Up to 1000 operations, oldest first. */
  readonly operations: readonly OperationDescription[];
  /** The number of operations that are not in `operations`, which lists only the oldest 1000. */
  readonly omittedCount: number;
}

/** The client behind an operation or a connection. */
export interface CallerDescription {
  /** The id of the connection, as it appears in logs. It is 0 for HTTP. */
  readonly connection: number;
  /** The client's protocol: `kvs`, `mongodb` or `http`. */
  readonly protocol: string;
  /** The kind of account that the client logged in with. */
  readonly accountType: Principal["type"];
  /** The name of the account, or an empty string for an anonymous client. */
  readonly account: string;
  /** The client's host, with the port if the caller has a single connection. */
  readonly address: string;
  /** The name of the client's software, as the client reports it. */
  readonly client: string;
  /** The application name that a MongoDB driver reports. */
  readonly appName?: string | undefined;
}

/** A request, cursor, transaction or index build that is in progress. */
export interface OperationDescription extends CallerDescription {
  /** The id of the operation on its node. Pass it to `kill`. */
  readonly id: number;
  /** The kind of operation. */
  readonly type: "request" | "cursor" | "transaction" | "indexBuild";
  /**
   * The request type, such as `find`, or the name of the MongoDB command. Absent for a transaction.
   */
  readonly name?: string | undefined;
  readonly database?: string | undefined;
  readonly collection?: string | undefined;
  /** The time since the operation started. */
  readonly ageMs: number;
  /**
   * Whether the operation is running. It is false for a cursor or transaction that is waiting for
   * its client.
   */
  readonly isActive: boolean;
  /** Whether the operation has been killed, but has not ended yet. */
  readonly isKilled: boolean;
  /** The id of this transaction, or of the transaction that the operation belongs to. */
  readonly transaction?: string | undefined;
  /** The operation's filter, update or pipeline, with `?` in place of each value. */
  readonly shape?: string | undefined;
  /**
   * The filter, update or pipeline with its values. It is shown only to the operation's own
   * account, and to accounts that may read the collection.
   */
  readonly query?: string | undefined;
  /**
   * Selected fields of the MongoDB command, without large values. They are shown to the same
   * accounts as `query`.
   */
  readonly command?: object | undefined;
  /** The lock that the operation is waiting for, if any. */
  readonly waitsFor?: LockWaitDescription | undefined;
}

/** A lock that an operation is waiting for. */
export interface LockWaitDescription {
  /**
   * The id of the transaction that holds the lock, or an identifier of the write if it is not part
   * of a transaction.
   */
  readonly holder: string;
  /**
   * The operation to kill in order to release the lock. Absent if a prepared transaction or the
   * node's own work holds the lock.
   */
  readonly operation?: number | undefined;
  /** How long the operation has been waiting. */
  readonly waitedMs: number;
  /** The locked key or document. It is shown to the same accounts as the operation's `query`. */
  readonly key?: string | undefined;
}

/** The client connections of a node. */
export interface ConnectionList {
  /** The name of the node. */
  readonly node: string;
  /** Up to 10,000 connections, oldest first. */
  readonly connections: readonly ConnectionDescription[];
  /** The number of connections that were omitted. */
  readonly omittedCount: number;
}

/** An open client connection. */
export interface ConnectionDescription extends CallerDescription {
  /** The connection's database. Absent if each request names its own database. */
  readonly database?: string | undefined;
  /** The time since the connection was opened. */
  readonly ageMs: number;
  /** The number of requests, cursors and transactions that the connection has open. */
  readonly operationCount: number;
}

/** The time that a node has spent on each collection. */
export interface TopList {
  /** The name of the node. */
  readonly node: string;
  /** Up to 1000 collections, sorted by time spent, highest first. */
  readonly collections: readonly CollectionUsage[];
}

/**
 * A category of requests. `queries` counts the first batch of each cursor, and all other document
 * reads. `steps` counts the later batches of cursors.
 */
export type UsageKind = "queries" | "steps" | "inserts" | "updates" | "deletes" | "other";

/** The requests on one collection, by category and in total. */
export interface CollectionUsage extends Readonly<Record<UsageKind | "total", Usage>> {
  readonly database: string;
  readonly collection: string;
}

/** The number and duration of the requests in one category. */
export interface Usage {
  /** The number of requests. */
  readonly count: number;
  /** The total time from the start of each request to its response, including waits. */
  readonly timeMs: number;
}

/** The slow queries that a node has recorded. */
export interface SlowQueryList {
  /** The duration at which a query counts as slow. Absent if no query counts as slow. */
  readonly thresholdMs?: number | undefined;
  /** Up to 500 query shapes, sorted by total time, highest first. */
  readonly queries: readonly SlowQuery[];
}

/**
 * The slow queries on one collection that differ only in their values. The figures are totals over
 * these queries, unless stated otherwise.
 */
export interface SlowQuery extends IndexAdvice {
  readonly database: string;
  readonly collection: string;
  /** The paths and operators, as in the server's log: `$and(age $gt, city $eq) sort name 1`. */
  readonly shape: string;
  /**
   * The latest query, with `?` in place of each value: `{filter: {age: {$gt: ?}, city: ?}, sort:
   * {name: 1}}`.
   */
  readonly text: string;
  /** The number of slow queries with this shape. */
  readonly count: number;
  /** The total duration of these queries. */
  readonly timeMs: number;
  /** The duration of the slowest query. */
  readonly timeMsMax: number;
  /** The number of index entries that were read. */
  readonly keysExamined: number;
  /** The number of documents that were read. */
  readonly documentsExamined: number;
  /** The number of documents that were returned. */
  readonly documentsReturned: number;
  /** When the latest query ended, in milliseconds since 1970. */
  readonly lastAtMs: number;
  /** The plan of the latest query, such as `scan, filter, sort`. */
  readonly plan: string;
}
