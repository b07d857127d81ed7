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
