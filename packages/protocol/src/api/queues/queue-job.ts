import type { DocumentValue } from "@kvs/codec";
import { CancelSource, describeValue, throwIfCanceled } from "@kvs/env/internal";
import { badArgument } from "../../base/arguments.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { RetryOptions } from "../../data/transaction-options.ts";
import type { Executor } from "../../executors/executor.ts";
import type { JobResult } from "../../requests/queue-requests.ts";
import {
  type HolderContext,
  type PlatformSignal,
  newController,
  runFenced,
} from "../leases/holding.ts";
import type { Transaction } from "../transactions/transaction.ts";
import { errorText } from "./error-text.ts";

/** One attempt to run a job, as a worker's handler receives it. */
export interface Job<Data = DocumentValue, Tx = Transaction> {
  /** The key that the job was added with, or its generated UUID. It is the same in each attempt. */
  readonly key: string;
  /** The data that the job was added with. */
  readonly data: Data;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Aborts with `LEASE_LOST` when the worker loses the job. After that, this handler can no longer
   * finish the job.
   */
  readonly signal: PlatformSignal;
  /**
   * Runs `body` and removes the job in one transaction, so that the writes of `body` happen exactly
   * once. If it fails, the attempt fails too, even if the handler catches the error. A handler
   * can prevent that only by calling `finish` again, successfully.
   *
   * @throws {KvsError} `LEASE_LOST` if the worker has lost the job, in which case nothing is
   *   written; the errors of `db.transaction`.
   *
   * @example
   * ```ts
   * queue.work((job) => job.finish((tx) => tx.put(["done", job.key], job.data)));
   * ```
   */
  finish<R>(this: void, body: (tx: Tx) => Promise<R>, options?: RetryOptions): Promise<R>;
}

/** Runs one job. The job is finished when the handler returns, and retried if it throws. */
export type JobHandler<Data = DocumentValue, Tx = Transaction> = (job: Job<Data, Tx>) => unknown;

/** The queue of a worker. */
export interface WorkedQueue {
  readonly context: HolderContext;
  readonly executor: Executor;
  readonly collection: string;
}

export interface Claim {
  readonly claim: number;
  readonly attempt: number;
}

export interface ClaimedDocument extends Claim {
  readonly _id: string;
  readonly data: unknown;
  /** Why the last attempt has failed. */
  readonly error?: unknown;
}

/** A job while its handler runs. */
export class ClaimedJob implements Claim {
  readonly claim: number;
  readonly attempt: number;
  /** What the handler gets. */
  readonly job: Job<unknown>;
  readonly #queue: WorkedQueue;
  readonly #ttlMs: number;
  readonly #lost = new CancelSource();
  #signal: PlatformSignal | undefined;
  /** The transaction of the latest call of `finish`, which decides the attempt. */
  #lastFinish: Promise<unknown> | undefined;
  #isFinishing = false;
  #isFinished = false;
  #hasReturned = false;

  constructor(queue: WorkedQueue, ttlMs: number, document: ClaimedDocument) {
    const { _id: key, data, attempt, claim } = document;
    const signalOf = (): PlatformSignal => (this.#signal ??= this.#newSignal());
    this.claim = claim;
    this.attempt = attempt;
    this.#queue = queue;
    this.#ttlMs = ttlMs;
    this.job = {
      key,
      data,
      attempt,
      finish: (body, options) => this.#finish(body, options),
      get signal() {
        return signalOf();
      },
    };
  }

  /** @throws What the handler throws, or the error of its last `finish`. */
  async run(handler: JobHandler<unknown>): Promise<void> {
    // The handler gets an async context of its own. What it sets with `AsyncLocalStorage.enterWith`
    // would otherwise stay in the worker's context, and reach later jobs.
    await Promise.resolve();
    try {
      await handler(this.job);
      await this.#lastFinish;
    } finally {
      this.#hasReturned = true;
    }
  }

  lose(why: string): void {
    if (this.#isFinished) return;
    const message = `the worker has lost the job ${describeValue(this.job.key)}, because ${why}; stop working on the job`;
    this.#lost.cancel(protocolError("LEASE_LOST", message));
  }

  /** A signal of the platform costs more than the rest of a short job, so it is made on demand. */
  #newSignal(): PlatformSignal {
    const [controller, { signal }] = [newController(), this.#lost];
    const abort = (): void => controller.abort(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort);
    return controller.signal;
  }

  async #finish<R>(body: (tx: Transaction) => Promise<R>, options?: RetryOptions): Promise<R> {
    const [{ context, collection }, { signal }] = [this.#queue, this.#lost];
    if (this.#isFinished || this.#hasReturned || this.#isFinishing)
      throw badArgument(
        "finish",
        "job.finish can be called only once, and only before the handler returns",
      );
    const own = { _id: this.job.key, claim: this.claim };
    const read = (tx: Transaction): Promise<unknown> => tx.collection(collection).findOne(own);
    // The job is removed first, so that the body can add its key again.
    const enter = async (tx: Transaction): Promise<void> => {
      const { deletedCount } = await tx.collection(collection).deleteOne(own);
      if (deletedCount === 0) this.lose("the job was taken over or removed");
      throwIfCanceled(signal);
    };
    const finishing = runFenced(
      context,
      { ttlMs: this.#ttlMs, signal, read, enter },
      body,
      options,
    );
    this.#lastFinish = finishing;
    this.#isFinishing = true;
    try {
      const result = await finishing;
      this.#isFinished = true;
      return result;
    } finally {
      this.#isFinishing = false;
    }
  }
}

/** The result of an attempt that has failed. @param attempts The most that a job gets. */
export function failureOf({ claim, attempt }: Claim, attempts: number, cause: unknown): JobResult {
  return { claim, outcome: attempt < attempts ? "retry" : "exhausted", error: errorText(cause) };
}
