import { type Collection, type Database, type Transaction } from "kvsdb";

export interface Job<Payload> {
  _id?: string;
  payload: Payload;
  state: "pending" | "done" | "failed";
  /** When a worker may take the job. A lease moves this time ahead, and so does a pause before a retry. */
  dueAt: number;
  /** How often the job was claimed. The number also identifies the current lease. */
  attempts: number;
  error?: string;
}

export type Claim<Payload> = Job<Payload> & { _id: string };

export interface QueueOptions {
  /** How long a worker has for a job before another may take it. */
  leaseMs: number;
  /** The pause before the first retry. It doubles with each further one. */
  retryMs: number;
  attemptsMax: number;
}

/** A queue that any number of workers share. A job may be started several times, but it is completed only once. */
export class Queue<Payload> {
  readonly #db: Database;
  readonly #options: QueueOptions;

  private constructor(db: Database, options: QueueOptions) {
    this.#db = db;
    this.#options = options;
  }

  static async open<Payload>(
    db: Database,
    options: Partial<QueueOptions> = {},
  ): Promise<Queue<Payload>> {
    await db.collection("jobs").createIndex({ state: 1, dueAt: 1 });
    return new Queue(db, { leaseMs: 5000, retryMs: 1000, attemptsMax: 5, ...options });
  }

  /** With a transaction, the job exists only if that transaction commits. */
  add(payload: Payload, within: Database | Transaction = this.#db): Promise<string> {
    return this.#jobs(within).insert({ payload, state: "pending", dueAt: Date.now(), attempts: 0 });
  }

  /** Leases the job that has been due for longest. If two workers pick the same job, KVS lets one of them pick again. */
  claim(): Promise<Claim<Payload> | undefined> {
    const { leaseMs, attemptsMax } = this.#options;
    return this.#db.transaction(async (tx) => {
      const jobs = this.#jobs(tx);
      for (;;) {
        const due = { state: "pending", dueAt: { $lte: Date.now() } };
        const job = await jobs.findOne(due, { sort: { dueAt: 1 } });
        if (job === undefined) return undefined;
        if (job.attempts < attemptsMax) {
          const claim = { ...job, dueAt: Date.now() + leaseMs, attempts: job.attempts + 1 };
          await jobs.update(job._id, claim);
          return claim;
        }
        // Giving up here also stops a job that kills every worker, and so never reaches `retry`.
        await jobs.update(job._id, { ...job, state: "failed" });
      }
    });
  }

  /**
   * Marks the job as done and writes its result, in one transaction.
   *
   * @returns false, and writes nothing, if the lease has run out and another worker has taken the job.
   */
  complete(
    claim: Claim<Payload>,
    writeResult: (tx: Transaction) => Promise<unknown>,
  ): Promise<boolean> {
    return this.#db.transaction(async (tx) => {
      const done = { $set: { state: "done" } };
      const { matchedCount } = await this.#jobs(tx).updateOne(stillLeased(claim), done);
      if (matchedCount === 0) return false;
      await writeResult(tx);
      return true;
    });
  }

  /** Gives the job back, to be tried again after a pause. */
  async retry(claim: Claim<Payload>, error: unknown): Promise<void> {
    const dueAt = Date.now() + this.#options.retryMs * 2 ** (claim.attempts - 1);
    const later = { $set: { dueAt, error: String(error) } };
    await this.#jobs(this.#db).updateOne(stillLeased(claim), later);
  }

  #jobs(within: Database | Transaction): Collection<Job<Payload>> {
    return within.collection<Job<Payload>>("jobs");
  }
}

/** A filter that matches the job only while it is unfinished and nobody else has claimed it. */
function stillLeased({ _id, attempts }: Claim<unknown>) {
  return { _id, attempts, state: "pending" };
}
