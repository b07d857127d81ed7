/** The database handle through which a migration writes outside of `Lease.transaction`. */
import { type CancelSignal, ignoreFailure, throwIfCanceled } from "@kvs/env/internal";
import type { BeginOptions } from "../../data/transaction-options.ts";
import type {
  DatabaseExecutor,
  CallerContext,
  TransactionExecutor,
} from "../../executors/executor.ts";
import { type AnswerTo, type DataRequest, REQUEST_FORMATS } from "../../requests/requests.ts";
import { type ExecutorDatabase, handleOver } from "../database.ts";
import type { HeldLease, Lease } from "../leases/lease.ts";
import { ExecutorTransaction } from "../transactions/transaction.ts";

/**
 * Returns a handle whose writes fail with `LEASE_LOST` once the lease has another holder, however
 * late they reach the store. Where the store cannot check that, the handle checks just before it sends.
 *
 * @param signal Stops further writes with its reason.
 */
export function fencedHandle(
  database: ExecutorDatabase,
  lease: Lease,
  signal?: CancelSignal,
): ExecutorDatabase {
  const executor = new FencedExecutor(database.executor, lease as HeldLease, signal);
  return handleOver(database, executor, database);
}

class FencedExecutor implements DatabaseExecutor {
  readonly #inner: DatabaseExecutor;
  readonly #lease: HeldLease;
  readonly #signal: CancelSignal | undefined;

  constructor(inner: DatabaseExecutor, lease: HeldLease, signal: CancelSignal | undefined) {
    this.#inner = inner;
    this.#lease = lease;
    this.#signal = signal;
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    return REQUEST_FORMATS[request.type].kind.isWrite
      ? this.#write(request, context)
      : this.#inner.execute(request, context);
  }

  /** The transaction reads the lease's holder, and only a serializable one validates that read. */
  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    throwIfCanceled(this.#signal);
    if (options.readOnly === true) return this.#inner.begin(options);
    // Rules hide the documents of leases.
    if (options.claims !== undefined)
      return this.#confirmHeld().then(() => this.#inner.begin(options));
    const executor = await this.#inner.begin({ ...options, isolation: "serializable" });
    const transaction = new ExecutorTransaction(executor, new Set());
    try {
      await this.#lease.enter(transaction);
      return executor;
    } catch (error) {
      await transaction.rollback().catch(ignoreFailure);
      throw error;
    }
  }

  async #write<R extends DataRequest>(request: R, context: CallerContext): Promise<AnswerTo<R>> {
    const { name, holder, signal } = this.#lease;
    throwIfCanceled(this.#signal);
    throwIfCanceled(signal);
    if (canBeFenced(request))
      return this.#inner.execute(request, { ...context, lease: { name, holder } });
    await this.#confirmHeld();
    return this.#inner.execute(request, context);
  }

  #confirmHeld(): Promise<void> {
    return this.#lease.transaction(async () => {});
  }
}

/** A prepared transaction guards the holder document that it has read, so its decision must not wait for that lock. */
const DECISIONS: ReadonlySet<DataRequest["type"]> = new Set([
  "decidePrepared",
  "askDecision",
  "applyDecision",
  "forgetDecision",
]);

/** Accounts, tenants and members belong to no database, so no lease covers them. */
function canBeFenced({ type }: DataRequest): boolean {
  return REQUEST_FORMATS[type].scope !== "cluster" && !DECISIONS.has(type);
}
