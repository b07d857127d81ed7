/**
 * Jobs of one queue. A transaction adds a job together with its order, and `job.finish` inserts its result.
 *
 * 1. A job that was committed has exactly one result, or is listed as failed with an error after all its attempts.
 * 2. Any other job never runs. If the answer to a transaction was lost, its order tells whether it was committed.
 * 3. A key is refused exactly while a job has it. A mark, which is written and removed with that job, shows when that is.
 * 4. A job runs no earlier than its delay allows, if the clocks are right.
 * 5. After the faults, the collection of the queue comes to hold only failed jobs.
 */
import { isKvsError, pick, within } from "@kvs/env/internal";
import {
  type Database,
  type Job,
  type JobDescription,
  QUEUE_PREFIX,
  type Transaction,
} from "@kvs/protocol/internal";
import { type ClusterClient, hadNoEffect } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { drawTransaction } from "../documents/workloads/collections.ts";
import { type Outcome, type Program, contradicts, noteRefusal, spendTime } from "./program.ts";

const QUEUE = "mail";
const ATTEMPTS = 3;
const SHARED_KEYS = ["a", "b", "c"];
/** One call lists at most so many failed jobs. */
const JOBS_MAX = 1000;
const WAYS = ["alone", "commit", "commit", "shared key", "rollback", "savepoint"] as const;

/** What the run knows of a job. The job's data are its `id`. */
interface KnownJob {
  readonly id: number;
  /** How it is added. One that is added `alone` has no order. */
  readonly way: (typeof WAYS)[number];
  readonly options: { readonly key: string | undefined; readonly delayMs: number };
  readonly sentAtMs: number;
  /** Its handler throws in so many attempts. */
  readonly failures: number;
  outcome: Outcome;
  hasRun: boolean;
  /** Whether a `finish` was answered. */
  isFinished: boolean;
}

/** A request that timed out may take effect after the queue has drained and its workers have stopped. */
function mayArriveLate(job: KnownJob | undefined): job is KnownJob {
  return job?.outcome === "unknown" && !job.hasRun;
}

export class Jobs implements Workload {
  readonly weight = 50;
  readonly #areClocksRight: () => boolean;
  readonly #jobs: KnownJob[] = [];
  #isOver = false;

  constructor(areClocksRight: () => boolean) {
    this.#areClocksRight = areClocksRight;
  }

  async step(client: ClusterClient): Promise<void> {
    const { database, environment, random } = client;
    const [id, way] = [this.#jobs.length, pick(random, WAYS)];
    if (id === JOBS_MAX) return;
    const key = pick(random, way === "shared key" ? SHARED_KEYS : [undefined, `job-${id}`]);
    const job: KnownJob = {
      id,
      way,
      options: { key, delayMs: random.chance(0.2) ? random.below(2000) : 0 },
      sentAtMs: environment.clock.wallMs(),
      failures: way === "shared key" ? 0 : pick(random, [0, 0, 0, 0, 0, 0, 1, ATTEMPTS]),
      outcome: way === "rollback" || way === "savepoint" ? "none" : "unknown",
      hasRun: false,
      isFinished: false,
    };
    this.#jobs.push(job);
    try {
      const isAdded = await (way === "alone"
        ? database.queue(QUEUE).add(id, job.options)
        : addWithOrder(client, job));
      job.outcome = isAdded ? "committed" : "none";
    } catch (error) {
      if (hadNoEffect(error)) job.outcome = "none";
      throw error;
    }
  }

  /** Runs a worker until `closeWorkers`. During the faults, it is now and then replaced by a new one. */
  async work(program: Program): Promise<void> {
    const { database, clock, random, notes, ttlMs } = program;
    const onError = (error: unknown, job: unknown): void => {
      if (job === undefined) noteRefusal(program, error, "job-failed-by-silence");
      else if (!(error instanceof FailedAttempt)) notes.refused(error);
    };
    while (!this.#isOver) {
      // A worker with room asks for jobs when it wakes, and so learns of its loss before a handler can finish.
      const concurrency = pick(random, [1, 1, 1, 4, 16]);
      const options = { concurrency, attempts: ATTEMPTS, backoffMs: 50, ttlMs, onError };
      const worker = database.queue<number>(QUEUE).work(options, (job) => this.#run(program, job));
      do await within(clock, 300, worker.closed);
      while (program.isBusy() ? random.chance(0.9) : !this.#isOver);
      await worker.close({ timeoutMs: pick(random, [undefined, 0]) });
    }
  }

  closeWorkers(): void {
    this.#isOver = true;
  }

  async #run(program: Program, { data: id, key, attempt, finish }: Job<number>): Promise<void> {
    const { clock, random, notes } = program;
    const job = this.#jobs[id]!;
    const earlyMs = job.sentAtMs + job.options.delayMs - clock.wallMs();
    job.hasRun = true;
    if (attempt > ATTEMPTS) notes.broke("attempts are limited", `job ${id} has ${attempt}`);
    if (this.#areClocksRight() && job.options.delayMs > 0) {
      notes.probe("job-delayed");
      if (earlyMs > 0) notes.broke("delays hold", `job ${id} runs ${earlyMs} ms early`);
    }
    await spendTime(program);
    if (attempt <= job.failures) throw new FailedAttempt("as planned");
    const body = async (tx: Transaction): Promise<void> => {
      await tx.collection("results").insert({ id });
      if (job.way === "shared key") await tx.delete(markOf(key));
      await spendTime(program);
    };
    try {
      await finish(body, { mode: pick(random, ["pessimistic", "optimistic"] as const) });
      job.isFinished = true;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      noteRefusal(program, error, "job-lost");
      throw new FailedAttempt(error.code);
    }
  }

  /** Rule 5. @returns The jobs that wait or run, and the documents of workers. */
  findLeft(database: Database, options: { readonly limit?: number } = {}): Promise<object[]> {
    const query = { filter: { failedAt: { $exists: false } }, ...options };
    return database.collection(`${QUEUE_PREFIX}${QUEUE}`).find(query).toArray();
  }

  async audit({ database, notes }: ClusterClient): Promise<string[]> {
    const idsIn = async (name: string): Promise<number[]> =>
      (await database.collection<{ id: number }>(name).find().toArray()).map(({ id }) => id);
    const [orders, results] = [new Set(await idsIn("orders")), await idsIn("results")];
    const failed = await database.queue<number>(QUEUE).jobs("failed", { limit: JOBS_MAX });
    const left = (await this.findLeft(database)) as { readonly data?: number }[];
    const late = left.map(({ data = -1 }) => this.#jobs[data]).filter(mayArriveLate);
    const problems = left
      .filter(({ data }) => late.every(({ id }) => id !== data))
      .map((it) => `${JSON.stringify(it)} is left`);
    for (const job of this.#jobs.filter((each) => !late.includes(each))) {
      const traces = {
        hasOrder: orders.has(job.id),
        resultCount: results.filter((id) => id === job.id).length,
        failed: failed.filter(({ data }) => data === job.id),
      };
      const problem = judge(job, traces);
      if (problem !== undefined)
        problems.push(`a job ${problem}: ${JSON.stringify([job, traces])}`);
      const end = traces.failed.length > 0 ? "failed" : job.hasRun ? "finished" : "absent";
      notes.probe(`job-${job.outcome}-${end}`);
    }
    return problems;
  }
}

/** It has no stack, which the queue would store. A run would then depend on the paths of the sources. */
class FailedAttempt extends Error {
  override readonly stack: string = "";
}

/** @returns Whether the job was committed. */
async function addWithOrder(
  client: ClusterClient,
  { id, way, options }: KnownJob,
): Promise<boolean> {
  const { deadlineMs: _deadlineMs, ...drawn } = drawTransaction(client);
  const mark = way === "shared key" ? markOf(options.key!) : undefined;
  const tx = await client.database.begin(mark ? { ...drawn, isolation: "serializable" } : drawn);
  try {
    const savepoint = way === "savepoint" ? await tx.savepoint() : undefined;
    const isAdded = await tx.queue(QUEUE).add(id, options);
    const owner = mark && (await tx.get<number>(mark));
    if (isAdded) {
      await tx.collection("orders").insert({ id });
      if (mark) await tx.put(mark, id);
    } else client.notes.probe("job-key-refused");
    await client.pause();
    if (way === "rollback") return false;
    if (savepoint !== undefined) await tx.rollbackTo(savepoint);
    await tx.commit();
    if (isAdded !== (owner === undefined))
      client.notes.broke(
        "keys are unique",
        `adding job ${id} gives ${isAdded} beside job ${owner}`,
      );
    return isAdded && savepoint === undefined;
  } finally {
    await tx.rollback().catch((error: unknown) => client.notes.refused(error));
  }
}

function markOf(key: string): string {
  return `job-with-${key}`;
}

/** What the database has of a job in the end. */
interface Traces {
  readonly hasOrder: boolean;
  readonly resultCount: number;
  readonly failed: readonly JobDescription<number>[];
}

/** Rules 1 and 2. @returns What is wrong. */
function judge(job: KnownJob, { hasOrder, resultCount, failed }: Traces): string | undefined {
  const endCount = resultCount + failed.length;
  const hasExisted = job.hasRun || endCount > 0;
  const isCommitted = job.way === "alone" ? hasExisted : hasOrder;
  if (contradicts(job.outcome, isCommitted)) return "contradicts the answer to its commit";
  if (!isCommitted) return hasExisted ? "has run without its order" : undefined;
  if (endCount !== 1) return `has ended ${endCount} times`;
  if (job.isFinished && resultCount === 0) return "has lost its result";
  if (failed.some(({ attempt, error }) => attempt !== ATTEMPTS || !error))
    return "has failed early or without an error";
  return undefined;
}
