import type { DocumentValue } from "@kvs/codec";
import {
  CancelSource,
  type KvsError,
  describeValue,
  scheduleUpkeep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { badArgument } from "../../base/arguments.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { RetryOptions } from "../../data/transaction-options.ts";
import type { Executor } from "../../executors/executor.ts";
import { TIMEOUT_MS_MAX } from "../../requests/queue-requests.ts";
import {
  type HolderContext,
  type PlatformSignal,
  confirmLoss,
  newController,
  runFenced,
} from "../leases/holding.ts";
import type { Transaction } from "../transactions/transaction.ts";

/** One attempt to run a job, as a worker's handler receives it. */
export interface Job<Data = DocumentValue, Tx = Transaction> {
  /** The key that the job was added with, or its generated UUID. It is the same in each attempt. */
  readonly key: string;
  /** The data that the job was added with. */
  readonly data: Data;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** The number of the last attempt. If that one fails, the job has failed for good. */
  readonly attempts: number;
  /**
   * Aborts with `LEASE_LOST` when the worker loses the job, or the job exceeds its `timeoutMs`.
   * After that, this handler can no longer finish the job.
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
  /** The job's own number of attempts. Users can write the collection, so it may have any type. */
  readonly attempts?: unknown;
}

/** The options of a worker that its jobs need. */
export interface JobSettings {
  readonly ttlMs: number;
  readonly attempts: number;
  readonly timeoutMs: number | undefined;
}

export interface ClaimedDocument extends Claim {
  readonly _id: string;
  readonly data: unknown;
  /** Why the last attempt has failed. */
  readonly error?: unknown;
  readonly timeoutMs?: unknown;
}

/** A job while its handler runs. */
export class ClaimedJob implements Claim {
  readonly claim: number;
  readonly attempt: number;
  readonly attempts: number;
  /** What the handler gets. */
  readonly job: Job<unknown>;
  readonly #queue: WorkedQueue;
  readonly #ttlMs: number;
  readonly #timeoutMs: number | undefined;
  readonly #lost = new CancelSource();
  #signal: PlatformSignal | undefined;
  /** The transaction of the latest call of `finish`, which decides the attempt. */
  #lastFinish: Promise<unknown> | undefined;
  #isFinishing = false;
  #isFinished = false;
  #isRemoved = false;
  #hasReturned = false;

  constructor(queue: WorkedQueue, settings: JobSettings, document: ClaimedDocument) {
    const { _id: key, data, attempt, claim, timeoutMs } = document;
    const signalOf = (): PlatformSignal => (this.#signal ??= this.#newSignal());
    this.claim = claim;
    this.attempt = attempt;
    this.#queue = queue;
    this.attempts = attemptsOf(document, settings);
    this.#ttlMs = settings.ttlMs;
    this.#timeoutMs =
      typeof timeoutMs === "number" && timeoutMs > 0
        ? Math.min(timeoutMs, TIMEOUT_MS_MAX)
        : settings.timeoutMs;
    this.job = {
      key,
      data,
      attempt,
      attempts: this.attempts,
      finish: (body, options) => this.#finish(body, options),
      get signal() {
        return signalOf();
      },
    };
  }

  /** Whether the job is known to have left this claim, so that no failure can be stored for it. */
  get isGone(): boolean {
    return this.#isFinished || this.#isRemoved;
  }

  /**
   * Runs the handler. It does not wait beyond the time limit, because a handler that hangs would
   * otherwise occupy its worker for ever.
   *
   * @throws What the handler throws, the error of its last `finish`, or `LEASE_LOST` at the limit.
   */
  run(handler: JobHandler<unknown>): Promise<void> {
    const timeoutMs = this.#timeoutMs;
    if (timeoutMs === undefined) return this.#run(handler);
    return new Promise((resolve, reject) => {
      const timer = scheduleUpkeep(this.#queue.context.clock, timeoutMs, () => {
        const why = `it exceeded its time limit of ${timeoutMs} ms`;
        reject(this.#lossError(why));
        this.lose(why);
      });
      void this.#run(handler)
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  }

  async #run(handler: JobHandler<unknown>): Promise<void> {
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
    if (!this.#isFinished) this.#lost.cancel(this.#lossError(why));
  }

  #lossError(why: string): KvsError {
    const message = `the worker has lost the job ${describeValue(this.job.key)}, because ${why}; stop working on the job`;
    return protocolError("LEASE_LOST", message);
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
      if (deletedCount === 0) {
        await confirmLoss(tx);
        this.#isRemoved = true;
        this.lose("the job was taken over or removed");
      }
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

/** The number of attempts that a job gets: its own, or that of the worker. */
export function attemptsOf({ attempts }: Claim, settings: Pick<JobSettings, "attempts">): number {
  return typeof attempts === "number" ? attempts : settings.attempts;
}
