/** The handles of a queue. queue-requests.ts has the states of a job, and queue-worker.ts runs the jobs. */
import { type DocumentValue, encodeDocument, isDate, utf8Length } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { badArgument, checkInteger, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { FRAME_BYTES_MAX } from "../../base/limits.ts";
import { checkCollectionName } from "../../base/names.ts";
import { protocolError } from "../../base/protocol-error.ts";
import { Encoded } from "../../data/encoded.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { RETRY_UPDATE } from "../../requests/job-changes.ts";
import {
  type AddedJob,
  JOBS_MAX,
  QUEUE_PREFIX,
  badJobKey,
  checkJobCount,
  checkJobKey,
  checkScheduleText,
  checkedJob,
  isJobKey,
} from "../../requests/queue-requests.ts";
import { type Collection, ExecutorCollection } from "../collections/collection.ts";
import { WORKERS } from "./dead-workers.ts";
import type { HolderContext } from "../leases/holding.ts";
import type { JobHandler } from "./queue-job.ts";
import { type QueueWorker, RunningWorker, type WorkOptions } from "./queue-worker.ts";
import type { Transaction } from "../transactions/transaction.ts";

/** Adds and cancels jobs. Within a transaction, that takes effect only if the transaction commits. */
export interface QueueWriter<Data = DocumentValue> {
  /** The name of the queue. */
  readonly name: string;
  /**
   * Adds a job to the queue.
   *
   * @returns `false` if the queue already has a waiting, running or failed job with this key. That
   *   job is not changed.
   * @throws {KvsError} `BAD_OPTION`, `CODEC_…`.
   *
   * @example
   * ```ts
   * await db.queue("mail").add({ to: "ada@example.com" }, { key: "welcome-ada", delayMs: 60_000 });
   * ```
   */
  add(data: Data, options?: JobOptions): Promise<boolean>;
  /** Adds up to 1,000 jobs in one commit. Each has its `data` and the options of `add`. */
  addMany(jobs: readonly (JobOptions & { readonly data: Data })[]): Promise<void>;
  /**
   * Removes the job with this key, in any state. A handler that is running it is not interrupted,
   * but its `finish` fails, and the job is not retried.
   *
   * @returns `false` if the queue has no such job, for example because it is finished.
   * @throws {KvsError} `BAD_OPTION`.
   */
  cancel(key: string): Promise<boolean>;
}

/** The limits of one job. They take precedence over the worker's options of the same names. */
export interface JobLimits {
  /** How many times the job is tried before it counts as failed. */
  readonly attempts?: number | undefined;
  /** How long one attempt may run. After that, the attempt fails, and its signal is aborted. */
  readonly timeoutMs?: number | undefined;
}

export interface JobOptions extends JobLimits {
  /**
   * Identifies the job, so that it is not added twice. The key can be used again once the job is
   * finished. Default: a new UUID.
   */
  readonly key?: string | undefined;
  /**
   * Delays the job by at least this many milliseconds, measured by the database's clock. A negative
   * delay counts as 0. Default: 0.
   */
  readonly delayMs?: number | undefined;
  /** When the job is due, by the database's clock. A time in the past counts as now. */
  readonly runAt?: Date | undefined;
}

/** When a schedule adds a job, and what the job has. */
export interface ScheduleOptions<Data = DocumentValue> extends JobLimits {
  /**
   * A cron expression such as `30 2 * * *` or `@daily`. With six fields, the first is the second.
   */
  readonly cron: string;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
  /** The data of each job. */
  readonly data: Data;
}

/** A schedule, as `queue.schedules` lists it. */
export interface ScheduleDescription<Data = DocumentValue> extends ScheduleOptions<Data> {
  /** The name that identifies the schedule in its queue. */
  readonly name: string;
  readonly timeZone: string;
  /** When the next job is due. It is absent if the expression matches no later time. */
  readonly runAt?: Date;
}

/** A job queue. Workers run each job at least once. See docs/queues.md. */
export interface Queue<Data = DocumentValue, Tx = Transaction> extends QueueWriter<Data> {
  /**
   * Starts a worker that passes each job to `handler`. The job is finished when the handler
   * returns, and retried if it throws.
   *
   * @throws {KvsError} `BAD_OPTION`.
   *
   * @example
   * ```ts
   * await using worker = db.queue<Mail>("mail").work((job) => send(job.data, job.signal));
   * ```
   */
  work(handler: JobHandler<Data, Tx>): QueueWorker;
  /**
   * Starts a worker with options. A job is finished when `handler` returns, and retried if it
   * throws.
   *
   * @throws {KvsError} `BAD_OPTION`.
   *
   * @example
   * ```ts
   * await using worker = mail.work({ concurrency: 8 }, (job) => send(job.data, job.signal));
   * ```
   */
  work(options: WorkOptions, handler: JobHandler<Data, Tx>): QueueWorker;
  /**
   * Stores a schedule, which adds a job at each time that `cron` matches. It replaces a schedule of
   * the same name. Setting the same schedule again changes nothing, so call this at every start.
   *
   * @throws {KvsError} `BAD_OPTION`, `CODEC_…`.
   *
   * @example
   * ```ts
   * await reports.schedule("nightly", { cron: "30 2 * * *", timeZone: "Europe/Berlin", data: null });
   * ```
   */
  schedule(name: string, options: ScheduleOptions<Data>): Promise<void>;
  /** Lists the schedules, by name. */
  schedules(): Promise<ScheduleDescription<Data>[]>;
  /**
   * Removes a schedule. The jobs that it has added stay.
   *
   * @returns `false` if the queue has no such schedule.
   */
  unschedule(name: string): Promise<boolean>;
  /** Returns the job with this key and its state, or `undefined` if it is finished or unknown. */
  get(key: string): Promise<(JobDescription<Data> & { readonly state: JobState }) | undefined>;
  /** Counts the jobs in each state, from one snapshot. */
  stats(): Promise<QueueStats>;
  /**
   * Lists the jobs in one state. Waiting jobs are listed in the order in which they will run, and
   * failed jobs with the latest first.
   */
  jobs(state: JobState, options?: JobListOptions): Promise<JobDescription<Data>[]>;
  /**
   * Makes failed or delayed jobs ready now, and resets their attempts.
   *
   * @returns The number of jobs that were retried.
   */
  retry(selection?: JobSelection<"failed" | "delayed">): Promise<number>;
  /**
   * Removes jobs that are not running. By default, it removes the failed jobs.
   *
   * @returns The number of jobs that were removed.
   */
  purge(selection?: JobSelection<"failed" | "delayed" | "ready" | "all">): Promise<number>;
}

/**
 * The state of a job. A `delayed` job waits for its delay or its backoff, a `ready` job waits for a
 * worker, and a `failed` job has no attempts left.
 */
export type JobState = "ready" | "delayed" | "running" | "failed";

/** The number of jobs in each state. */
export interface QueueStats extends Readonly<Record<JobState, number>> {
  /** How many milliseconds the oldest ready job or schedule has been due, or 0 if none is. */
  readonly oldestMs: number;
}

export interface JobListOptions {
  /** The maximum number of jobs to list, from 1 to 1,000. Default: 100. */
  readonly limit?: number | undefined;
}

export interface JobSelection<State> {
  /**
   * Selects the jobs in this state. Default: `failed`. If `key` is given, the default is every
   * state that the call accepts. An explicit `undefined` is refused.
   */
  readonly state?: State;
  /** Selects only the job with this key. An explicit `undefined` is refused. Default: all jobs. */
  readonly key?: string;
}

/** A job, as `queue.jobs` lists it. */
export interface JobDescription<Data = DocumentValue> extends JobLimits {
  /** The key that identifies the job in its queue. */
  readonly key: string;
  /** The data that was passed to `add`. */
  readonly data: Data;
  /** The number of attempts that have started. */
  readonly attempt: number;
  /** When the job was added. */
  readonly addedAt: Date;
  /** When a ready or delayed job is due to run. */
  readonly runAt?: Date;
  /** When the current attempt of a running job started. */
  readonly startedAt?: Date;
  /** When the job entered the state `failed`. */
  readonly failedAt?: Date;
  /** The error of the last failed attempt. */
  readonly error?: string;
}

const NAME_BYTES_MAX = 200;
const ADD: KnownOptions<JobOptions> = new KnownOptions("add", {
  key: true,
  delayMs: true,
  runAt: true,
  attempts: true,
  timeoutMs: true,
});
const SCHEDULE: KnownOptions<ScheduleOptions<unknown>> = new KnownOptions("schedule", {
  cron: true,
  timeZone: true,
  data: true,
  attempts: true,
  timeoutMs: true,
});
const LIST: KnownOptions<JobListOptions> = new KnownOptions("jobs", { limit: true });
const SELECTION = {
  state: { ifUndefined: "name a state, or omit the option" },
  key: { ifUndefined: "omit it to select all jobs in a state" },
};
const ANY_DATE = { $type: "date" };
/** Gives a document for each claim of each worker. */
const CLAIMS = [{ $match: WORKERS.filter }, { $unwind: "$claims" }];
/** The `_id` of a schedule is `{ schedule: name }`. Only objects compare with an object. */
const SCHEDULES = { _id: { $gte: {} }, _kvs: "schedule" };
const JOB_PROJECTION = { _kvs: 0, claim: 0, dueAt: 0, delayMs: 0 } as const;
const IN_PARTS = { atomic: false };

type Jobs = Collection<object, DocumentValue>;

/** Implements `QueueWriter` over an executor. */
export class ExecutorQueueWriter<Data> implements QueueWriter<Data> {
  readonly name: string;
  protected readonly executor: Executor;
  protected readonly collection: string;

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(executor: Executor, name: string) {
    if (!isQueueName(name)) {
      const message =
        `a queue name must be 1 to ${NAME_BYTES_MAX} bytes long, ` +
        `without "$" or control characters, but got ${describeGiven(name)}`;
      throw badArgument("name", message);
    }
    this.name = name;
    this.executor = executor;
    this.collection = QUEUE_PREFIX + name;
  }

  async add(data: Data, options?: JobOptions): Promise<boolean> {
    return this.send([encodedJob(data, options)]);
  }

  async addMany(jobs: readonly (JobOptions & { readonly data: Data })[]): Promise<void> {
    if (!Array.isArray(jobs) || jobs.some((job) => job?.data === undefined))
      throw badArgument(
        "jobs",
        "the argument of addMany must be an array such as [{ data, key, delayMs }]",
      );
    checkJobCount(jobs.length);
    if (jobs.length > 0) await this.send(encodedJobs(jobs));
  }

  async cancel(key: string): Promise<boolean> {
    requireJobKey(key);
    return await this.remove({ _id: key, _kvs: "job" });
  }

  protected send(jobs: readonly AddedJob[]): boolean | Promise<boolean> {
    const type = jobs.every(isPlain) ? "addJobs" : "scheduleJobs";
    return this.executor.execute({ type, collection: this.collection, jobs }, PLAIN);
  }

  protected async remove(filter: object): Promise<boolean> {
    const documents: Jobs = new ExecutorCollection(this.executor, this.collection);
    return (await documents.deleteOne(filter)).deletedCount > 0;
  }
}

/** Implements `Queue` over a database. */
export class ExecutorQueue<Data> extends ExecutorQueueWriter<Data> implements Queue<Data> {
  readonly #context: HolderContext;

  constructor(context: HolderContext, executor: Executor, name: string) {
    super(executor, name);
    this.#context = context;
  }

  get #jobs(): Jobs {
    return this.#context.database.collection<object, DocumentValue>(this.collection);
  }

  work(first: WorkOptions | JobHandler<Data>, second?: JobHandler<Data>): QueueWorker {
    const [options, handler] = second === undefined ? [{}, first] : [first as WorkOptions, second];
    if (typeof handler !== "function") {
      const message =
        "the last argument of work must be a function, as in work({ concurrency: 8 }, " +
        `async (job) => { … }), but got ${describeGiven(handler)}`;
      throw badArgument("handler", message);
    }
    const queue = { context: this.#context, executor: this.executor, collection: this.collection };
    return new RunningWorker(queue, options, handler as JobHandler<unknown>);
  }

  async schedule(name: string, options: ScheduleOptions<Data>): Promise<void> {
    checkScheduleText("name", name);
    const { cron, timeZone, data, ...limits } = SCHEDULE.read(options);
    checkScheduleText("cron", cron);
    if (data === undefined)
      throw badArgument("data", 'a schedule must have the option "data"; pass null for none');
    await this.send([checkedJob({ ...encodedJob(data, limits), key: name, cron, timeZone })]);
  }

  async schedules(): Promise<ScheduleDescription<Data>[]> {
    const projection = { _kvs: 0, lastKey: 0, fired: 0 } as const;
    const query = { filter: SCHEDULES, sort: { _id: 1 }, projection } as const;
    const found = await this.#jobs.find(query).toArray();
    return found.map(({ _id, ...rest }) => {
      const { schedule: name } = _id as { readonly schedule: string };
      return Object.assign({ name }, rest) as ScheduleDescription<Data>;
    });
  }

  async unschedule(name: string): Promise<boolean> {
    checkScheduleText("name", name);
    return await this.remove({ _id: { schedule: name }, _kvs: "schedule" });
  }

  async get(key: string): ReturnType<Queue<Data>["get"]> {
    requireJobKey(key);
    const [found] = await this.#jobs
      .aggregate<Omit<JobDescription<Data>, "key"> & { readonly now: Date }>([
        { $match: { _id: key, _kvs: "job" } },
        { $project: { ...JOB_PROJECTION, _id: 0 } },
        { $set: { now: "$$NOW" } },
      ])
      .toArray();
    if (found === undefined) return undefined;
    const { now, ...job } = found;
    if (job.runAt !== undefined)
      return { key, state: job.runAt > now ? "delayed" : "ready", ...job };
    return { key, state: job.failedAt === undefined ? "running" : "failed", ...job };
  }

  /** One pipeline sees one moment. Unlike a transaction, it needs no leader, so a standby can count too. */
  async stats(): Promise<QueueStats> {
    const [{ runAt, now }, coll] = [await firstWaiting(this.#jobs), this.collection];
    const counted = (state: string, ...stages: object[]): object => ({
      $unionWith: { coll, pipeline: [...stages, { $count: state }] },
    });
    const jobOfClaim = { from: coll, localField: "claims.job", foreignField: "_id", as: "job" };
    const counts = await this.#jobs
      .aggregate([
        { $match: { runAt: { $lte: now } } },
        { $count: "ready" },
        counted("delayed", { $match: { runAt: { $gt: now } } }),
        // Schedules are in the same index. To filter them out there, each job would be fetched.
        counted(
          "dueSchedules",
          { $match: SCHEDULES },
          { $match: { runAt: ANY_DATE, $expr: { $lte: ["$runAt", now] } } },
        ),
        counted(
          "laterSchedules",
          { $match: SCHEDULES },
          { $match: { $expr: { $gt: ["$runAt", now] } } },
        ),
        counted("failed", { $match: { failedAt: ANY_DATE } }),
        counted(
          "running",
          ...CLAIMS,
          { $lookup: jobOfClaim },
          { $match: { $expr: { $in: ["$claims.claim", "$job.claim"] } } },
        ),
      ])
      .toArray();
    const oldestMs = Math.max(0, now.getTime() - runAt.getTime());
    const {
      ready = 0,
      delayed = 0,
      running = 0,
      failed = 0,
      dueSchedules = 0,
      laterSchedules = 0,
    } = Object.assign({}, ...counts) as Partial<Record<string, number>>;
    return {
      ready: ready - dueSchedules,
      delayed: delayed - laterSchedules,
      running,
      failed,
      oldestMs,
    };
  }

  async jobs(state: JobState, options?: JobListOptions): Promise<JobDescription<Data>[]> {
    const { limit = 100 } = LIST.read(options);
    checkState(state, ["ready", "delayed", "running", "failed"]);
    checkInteger("limit", limit, 1, JOBS_MAX);
    const filter = { ...(await filterOf(this.#jobs, state)), _kvs: "job" };
    const found = await this.#jobs
      .find({ filter, sort: ORDERS[state], projection: JOB_PROJECTION, limit })
      .toArray();
    return found.map(
      ({ _id: key, ...rest }) => Object.assign({ key }, rest) as JobDescription<Data>,
    );
  }

  async retry(selection?: JobSelection<string>): Promise<number> {
    const filter = await this.#select("retry", selection, ["failed", "delayed"]);
    return (await this.#jobs.updateMany(filter, RETRY_UPDATE, IN_PARTS)).matchedCount;
  }

  async purge(selection?: JobSelection<string>): Promise<number> {
    const filter = await this.#select("purge", selection, ["failed", "delayed", "ready", "all"]);
    return (await this.#jobs.deleteMany(filter, IN_PARTS)).deletedCount;
  }

  async #select(
    call: string,
    selection: JobSelection<string> | undefined,
    states: readonly (JobState | "all")[],
  ): Promise<object> {
    const given = new KnownOptions<JobSelection<string>>(call, SELECTION).read(selection);
    const { key, state = key === undefined ? "failed" : undefined } = given;
    checkJobKey(key);
    if (state !== undefined) checkState(state, states);
    const chosen = states.filter((each) => each === (state ?? each));
    const $or = await Promise.all(chosen.map((each) => filterOf(this.#jobs, each)));
    return { _kvs: "job", ...(key === undefined ? $or[0] : { _id: key, $or }) };
  }
}

const ORDERS = {
  ready: { runAt: 1 },
  delayed: { runAt: 1 },
  running: { startedAt: 1 },
  failed: { failedAt: -1 },
} as const;

/** The queues among some collections. */
export function queueNames(collections: readonly { readonly name: string }[]): string[] {
  return collections
    .filter(({ name }) => name.startsWith(QUEUE_PREFIX))
    .map(({ name }) => name.slice(QUEUE_PREFIX.length))
    .filter(isQueueName);
}

/** Finds the jobs of a state by an index. `all` are those that do not run. */
async function filterOf(jobs: Jobs, state: JobState | "all"): Promise<object> {
  if (state === "all") return { claim: { $exists: false } };
  if (state === "failed") return { failedAt: ANY_DATE };
  if (state === "running") {
    // Servers run this too. One document bounds their memory, whatever a user has stored in the collection.
    const [held] = await jobs
      .aggregate<{ keys: unknown[] }>([
        ...CLAIMS,
        { $group: { _id: null, keys: { $push: "$claims.job" } } },
      ])
      .toArray();
    const $in = held?.keys.filter((key) => typeof key === "string") ?? [];
    return { _id: { $in }, claim: { $exists: true } };
  }
  const { now } = await firstWaiting(jobs);
  return { runAt: state === "ready" ? { $lte: now } : { $gt: now } };
}

/** When the first waiting job is due, and the time by the database's clock. Without such a job, both are the same moment. */
async function firstWaiting(jobs: Jobs): Promise<{ readonly runAt: Date; readonly now: Date }> {
  const [first] = await jobs
    .aggregate<{ runAt?: unknown; now: Date }>([
      { $match: { runAt: ANY_DATE } },
      { $sort: ORDERS.ready },
      { $limit: 1 },
      { $project: { runAt: 1 } },
      { $facet: { found: [{ $limit: 1 }] } }, // gives one document, even for none
      { $project: { runAt: { $first: "$found.runAt" }, now: "$$NOW" } },
    ])
    .toArray();
  const { runAt, now } = first!;
  return { runAt: isDate(runAt) ? runAt : now, now }; // a job that was edited by hand may have a list of dates
}

/** Stops at the limit of a request, so that jobs far beyond it take no more memory. */
function encodedJobs(jobs: readonly (JobOptions & { readonly data: unknown })[]): AddedJob[] {
  let bytes = 0;
  return jobs.map(({ data, ...options }) => {
    const job = encodedJob(data, options);
    bytes += job.data.bytes.length;
    if (bytes <= FRAME_BYTES_MAX) return job;
    const message = `the data of a batch of jobs must not exceed ${FRAME_BYTES_MAX >> 20} MiB; split it into smaller batches`;
    throw protocolError("BATCH_TOO_LARGE", message);
  });
}

function encodedJob(data: unknown, options: JobOptions | undefined): AddedJob {
  const { key, delayMs = 0, runAt, attempts, timeoutMs } = ADD.read(options);
  if (runAt !== undefined && (!isDate(runAt) || Number.isNaN(runAt.getTime())))
    throw badArgument("runAt", `"runAt" must be a valid Date, but got ${describeGiven(runAt)}`);
  if (runAt !== undefined && options?.delayMs !== undefined)
    throw badArgument("runAt", 'a job must have either "runAt" or "delayMs", but got both');
  return checkedJob({
    key,
    runAtMs: runAt && Math.max(0, runAt.getTime()),
    attempts,
    timeoutMs,
    // A delay is often computed, as `due - Date.now()` or with jitter.
    delayMs: Number.isFinite(delayMs) ? Math.max(0, Math.ceil(delayMs)) : delayMs,
    data: new Encoded(encodeDocument(data as DocumentValue)),
  });
}

/** Whether `addJobs` can carry the job. */
function isPlain({ runAtMs, attempts, timeoutMs, cron }: AddedJob): boolean {
  return (runAtMs ?? attempts ?? timeoutMs ?? cron) === undefined;
}

function requireJobKey(key: string): void {
  if (!isJobKey(key)) throw badJobKey(key);
}

function checkState(state: string, states: readonly string[]): void {
  if (states.includes(state)) return;
  throw badArgument(
    "state",
    `"state" must be one of ${states.join(", ")}, but got ${describeGiven(state)}`,
  );
}

function isQueueName(name: string): boolean {
  try {
    checkCollectionName(name);
    return utf8Length(name) <= NAME_BYTES_MAX;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return false;
  }
}
