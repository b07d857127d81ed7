import { type Executor, PLAIN } from "../executors/executor.ts";
import type { Principal } from "../security/principal.ts";
import { checkInteger } from "./arguments.ts";
import { CallerStackExecutor } from "./caller-stack.ts";
import type { IndexAdvice } from "./explanation.ts";

/**
 * The work of the node to which the client is connected, over all protocols: docs/operating/operations.md. A server that is
 * older than these calls refuses them with `PROTOCOL_UNKNOWN_CODE`.
 *
 * @example
 * ```ts
 * const { operations } = await db.operations().list();
 * for (const { id, ageMs, isActive } of operations) {
 *   if (isActive && ageMs > 60_000) await db.operations().kill(id);
 * }
 * ```
 */
export interface Operations {
  /** The caller's own operations; with the right `operations`, those of all accounts. */
  list(): Promise<OperationList>;
  /**
   * Stops an operation, whose caller then gets `OPERATION_KILLED`. A write that is being committed goes on.
   *
   * @returns `false` if this node has no such operation.
   * @throws {KvsError} `FORBIDDEN` for that of another account, without the right `killOperation`.
   */
  kill(id: number): Promise<boolean>;
  /** The connections that have logged in, of the same accounts as in `list`. */
  connections(): Promise<ConnectionList>;
  /** The requests to each collection since the node started. It needs the right `top`. */
  top(): Promise<TopList>;
  /** The queries that took longer than the server's `log.slow_query`, by shape. It needs the right `slowQueries`. */
  slowQueries(): Promise<SlowQueryList>;
  /**
   * Replaces `log.slow_query` until the node restarts. It needs the right `setSlowQueryThreshold`.
   *
   * @param thresholdMs With 0 every query is slow, and with `undefined` none.
   */
  setSlowQueryThreshold(thresholdMs: number | undefined): Promise<void>;
}

export interface OperationList {
  readonly node: string;
  /** The oldest first, at most 1000. */
  readonly operations: readonly OperationDescription[];
  /** How many younger ones are left out. */
  readonly omittedCount: number;
}

/** Who has asked. */
export interface CallerDescription {
  /** The connection as logs name it; 0 over HTTP. */
  readonly connection: number;
  /** `kvs`, `mongodb` or `http`. */
  readonly protocol: string;
  readonly accountType: Principal["type"];
  /** Empty if anonymous. */
  readonly account: string;
  /** The host, with the port if the caller has one connection. */
  readonly address: string;
  /** What the client calls its software. */
  readonly client: string;
  /** What one of MongoDB's drivers calls its application. */
  readonly appName?: string | undefined;
}

export interface OperationDescription extends CallerDescription {
  readonly id: number;
  readonly type: "request" | "cursor" | "transaction" | "indexBuild";
  /** The type of its request, such as `find`, or the name of MongoDB's command. Absent for a transaction. */
  readonly name?: string | undefined;
  readonly database?: string | undefined;
  readonly collection?: string | undefined;
  readonly ageMs: number;
  /** False for a cursor or a transaction that waits for its client. */
  readonly isActive: boolean;
  /** Whether it was killed, and has yet to end. */
  readonly isKilled: boolean;
  /** The id of the transaction that it is, or belongs to. */
  readonly transaction?: string | undefined;
  /** Its filter, update or pipeline with `?` for each value. */
  readonly shape?: string | undefined;
  /** The same with the values, for the operation's own account and for those who may read the collection. */
  readonly query?: string | undefined;
  /** The short members of MongoDB's command, for the same readers. */
  readonly command?: object | undefined;
  readonly waitsFor?: LockWaitDescription | undefined;
}

export interface LockWaitDescription {
  /** The id of the transaction that holds the lock, or the name of a single write. */
  readonly holder: string;
  /** The operation to kill in order to free the lock. Absent for a prepared transaction, and for the node's own work. */
  readonly operation?: number | undefined;
  readonly waitedMs: number;
  /** The locked key or document, for the same readers as `query`. */
  readonly key?: string | undefined;
}

export interface ConnectionList {
  readonly node: string;
  /** The oldest first, at most 10,000. */
  readonly connections: readonly ConnectionDescription[];
  readonly omittedCount: number;
}

export interface ConnectionDescription extends CallerDescription {
  /** Absent where each request names its database. */
  readonly database?: string | undefined;
  readonly ageMs: number;
  /** Its requests, cursors and transactions. */
  readonly operationCount: number;
}

export interface TopList {
  readonly node: string;
  /** Those with the most time first, at most 1000. */
  readonly collections: readonly CollectionUsage[];
}

/** `queries` are the first steps of cursors, and all other reads of documents. `steps` are the further steps. */
export type UsageKind = "queries" | "steps" | "inserts" | "updates" | "deletes" | "other";

export interface CollectionUsage extends Readonly<Record<UsageKind | "total", Usage>> {
  readonly database: string;
  readonly collection: string;
}

export interface Usage {
  readonly count: number;
  /** From the start of each request to its answer, waits included. */
  readonly timeMs: number;
}

export interface SlowQueryList {
  /** From this time on a query is slow. Absent if none is. */
  readonly thresholdMs?: number | undefined;
  /** Those with the most time first, at most 500. */
  readonly queries: readonly SlowQuery[];
}

/** The slow queries of one collection that differ only in their values. Figures are sums, unless their name says otherwise. */
export interface SlowQuery extends IndexAdvice {
  readonly database: string;
  readonly collection: string;
  /** Paths and operators, as in the server's log: `$and(age $gt, city $eq) sort name 1`. */
  readonly shape: string;
  readonly count: number;
  readonly timeMs: number;
  readonly timeMsMax: number;
  readonly keysExamined: number;
  readonly documentsExamined: number;
  readonly documentsReturned: number;
  /** When the latest one ended, in milliseconds since 1970. */
  readonly lastAtMs: number;
  /** Of the latest one, such as `scan, filter, sort`. */
  readonly plan: string;
}

/** Implements `Operations` over an executor. */
export class ExecutorOperations implements Operations {
  readonly #calls: Executor;

  constructor(executor: Executor) {
    this.#calls = new CallerStackExecutor(executor);
  }

  async list(): Promise<OperationList> {
    return this.#calls.execute({ type: "operations", of: "allowed" }, PLAIN);
  }

  async kill(id: number): Promise<boolean> {
    checkInteger("id", id, 0);
    return this.#calls.execute({ type: "killOperation", id }, PLAIN);
  }

  async connections(): Promise<ConnectionList> {
    return this.#calls.execute({ type: "connections", of: "allowed" }, PLAIN);
  }

  async top(): Promise<TopList> {
    return this.#calls.execute({ type: "top" }, PLAIN);
  }

  async slowQueries(): Promise<SlowQueryList> {
    return this.#calls.execute({ type: "slowQueries" }, PLAIN);
  }

  async setSlowQueryThreshold(thresholdMs: number | undefined): Promise<void> {
    if (thresholdMs !== undefined) checkInteger("thresholdMs", thresholdMs, 0);
    await this.#calls.execute({ type: "setSlowQueryThreshold", thresholdMs }, PLAIN);
  }
}
