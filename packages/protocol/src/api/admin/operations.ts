import { type Executor, PLAIN } from "../../executors/executor.ts";
import { checkInteger } from "../../base/arguments.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import type {
  OperationList,
  ConnectionList,
  TopList,
  SlowQueryList,
} from "../../data/operation-lists.ts";

/**
 * Lists and stops the operations on the node that the client is connected to, across all protocols.
 * See docs/operating/operations.md.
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
  /**
   * Lists the caller's own operations, or those of all accounts if the caller has the `operations`
   * permission.
   */
  list(): Promise<OperationList>;
  /**
   * Stops an operation, whose caller then gets `OPERATION_KILLED`. A write that is already
   * committing continues.
   *
   * @returns `false` if this node has no such operation.
   * @throws {KvsError} `FORBIDDEN` for another account's operation, unless the caller has the
   *   `killOperation` permission.
   */
  kill(id: number): Promise<boolean>;
  /**
   * Lists the caller's own logged-in connections, or those of all accounts if the caller has the
   * `operations` permission.
   */
  connections(): Promise<ConnectionList>;
  /** Returns the load on each collection since the node started. It needs the `top` permission. */
  top(): Promise<TopList>;
  /**
   * Returns the queries that took longer than the server's `log.slow_query`, grouped by shape. It
   * needs the `slowQueries` permission.
   */
  slowQueries(): Promise<SlowQueryList>;
  /**
   * Overrides `log.slow_query` until the node restarts. It needs the `setSlowQueryThreshold`
   * permission.
   *
   * @param thresholdMs Pass 0 to record every query, or `undefined` to record none.
   */
  setSlowQueryThreshold(thresholdMs: number | undefined): Promise<void>;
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
