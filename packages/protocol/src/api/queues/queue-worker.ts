/**
 * A worker makes one *round* at a time. A round is one request, and one commit: it reports the jobs that have ended, is the
 * worker's heartbeat, and claims as many jobs as the worker has room for.
 *
 * 1. A worker without jobs writes nothing. It waits in `awaitJobs`, which the leader answers when a job is due.
 * 2. A result is sent until an answer shows that its claim has ended.
 * 3. After a round without an answer, the next one claims nothing. It shows the claims that the worker has to give back.
 * 4. The jobs are lost when no round has succeeded for as long as holding.ts allows.
 * 5. A *suspect* is a job that may have crashed its last worker. It runs only while the worker holds
 *    no other claim, so that another crash costs no other job an attempt. A worker that claims a
 *    suspect beside other jobs gives the new claims back, finishes its jobs, and then claims one job
 *    at a time until it gets one that is no suspect.
 * 6. A closing worker that has no result to store does not wait for an unreachable server.
 */
import {
  type CancelSignal,
  CancelSource,
  type Timer,
  backoffDelayMs,
  isKvsError,
  randomId,
  sleep,
  within,
  yieldTurn,
} from "@kvs/env/internal";
import { checkInteger, checkListener } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { handleClosed } from "../../base/protocol-error.ts";
import { objectOf } from "../../data/encoded.ts";
import { LIVE_WAIT_MS } from "../../requests/live-requests.ts";
import {
  type ClaimAnswer,
  JOBS_MAX,
  type JobResult,
  TIMEOUT_MS_MAX,
} from "../../requests/queue-requests.ts";
import { DeadWorkers, SILENCE_PREFIX, silenceOf } from "./dead-workers.ts";
import { checkedTtlMs, heartbeatMs, isOutage, retryMs, silenceMs } from "../leases/holding.ts";
import {
  type ClaimedDocument,
  ClaimedJob,
  type Job,
  type JobHandler,
  type JobSettings,
  type WorkedQueue,
  attemptsOf,
} from "./queue-job.ts";
import { JobFailures } from "./job-failures.ts";

/** A worker, which runs a queue's jobs and keeps its process alive until it is closed. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Resolves when the worker is closed, and rejects if the worker cannot continue, for example
   * after `FORBIDDEN`. Without `onError`, an unhandled rejection ends the program.
   */
  readonly closed: Promise<void>;
  /**
   * Stops claiming jobs, waits for the running handlers, and stores their results. A handler must
   * not await this call.
   */
  close(options?: WorkerCloseOptions): Promise<void>;
}

export interface WorkerCloseOptions {
  /**
   * How long to wait for running jobs. A job that runs longer has its signal aborted, and returns
   * to the queue without losing an attempt. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
}

export interface WorkOptions {
  /** The maximum number of handlers that run at once, from 1 to 1,000. Default: 1. */
  readonly concurrency?: number | undefined;
  /** How many times a job is tried before it counts as failed, unless it has its own. Default: 5. */
  readonly attempts?: number | undefined;
  /**
   * How long one attempt may run, unless the job has its own limit. After that, the attempt fails,
   * its signal is aborted, and the worker no longer waits for the handler. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The delay after the first failed attempt. It doubles with each attempt up to an hour, and up to
   * a quarter is added at random. Default: 1,000.
   */
  readonly backoffMs?: number | undefined;
  /**
   * The longest outage that the worker survives without losing its jobs, like the `ttlMs` of a
   * lease. It does not limit how long a job may run. Default: 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Receives each error that a handler throws, with its job, and the errors of the worker's own
   * requests. Default: a job that fails in its last attempt is printed with `console.error`.
   */
  readonly onError?: ((error: unknown, job?: Job<unknown, unknown>) => void) | undefined;
}

const OPTIONS: KnownOptions<WorkOptions> = new KnownOptions("work", {
  concurrency: true,
  attempts: true,
  timeoutMs: true,
  backoffMs: true,
  ttlMs: true,
  onError: true,
});
const CLOSE: KnownOptions<WorkerCloseOptions> = new KnownOptions("close", { timeoutMs: true });
const BACKOFF_MS_MAX = 3_600_000;
/** Most crashes are not the fault of a job, so a job becomes a suspect only from this attempt on. */
const SUSPECT_ATTEMPT = 3;
/** These end a worker that has worked. It outlasts all other errors, such as those of a full disk or of an older leader. */
const FINAL = [
  "FORBIDDEN",
  "UNAUTHENTICATED",
  "CLIENT_CLOSED",
  "TENANT_MOVED",
  "COLLECTION_EXISTS",
];

interface Settings extends JobSettings {
  readonly concurrency: number;
  readonly backoffMs: number;
  readonly failures: JobFailures;
}

/** What the loop of a worker decides by. */
interface Progress {
  /** Handlers that have not returned, those of lost jobs included. */
  handlerCount: number;
  /** When the last successful round was sent. */
  beatMs: number | undefined;
  /** Rule 3. */
  isUnsure: boolean;
  mayBeDue: boolean;
  isWaiting: boolean;
  /** Rule 5. */
  claimsSingly: boolean;
  /** An `abandoned` worker is closing, and does not wait for its handlers. */
  phase: "working" | "closing" | "abandoned";
}

export class RunningWorker implements QueueWorker {
  readonly closed: Promise<void>;
  readonly #queue: WorkedQueue;
  readonly #settings: Settings;
  readonly #handler: JobHandler<unknown>;
  readonly #id: number;
  readonly #deadWorkers: DeadWorkers;
  /** By their claims. A claim is in at most one of these two. */
  readonly #running = new Map<number, ClaimedJob>();
  readonly #results = new Map<number, JobResult>();
  /** Fires when the worker will claim no more jobs. */
  readonly #closing = new CancelSource();
  readonly #progress: Progress = {
    handlerCount: 0,
    beatMs: undefined,
    isUnsure: false,
    mayBeDue: true,
    isWaiting: false,
    claimsSingly: false,
    phase: "working",
  };
  #expiry: Timer | undefined;
  #wake: (() => void) | undefined;

  constructor(queue: WorkedQueue, options: WorkOptions, handler: JobHandler<unknown>) {
    const { random, closers, isClosed } = queue.context;
    this.#settings = settingsOf(queue, options);
    if (isClosed) throw handleClosed();
    this.#queue = queue;
    this.#handler = handler;
    this.#id = randomId(random);
    this.#deadWorkers = new DeadWorkers(queue, this.#settings);
    const close = (): Promise<void> => this.close({ timeoutMs: 0 }).catch(() => undefined);
    closers.add(close);
    this.closed = this.#run().finally(() => closers.delete(close));
    if (options?.onError !== undefined) this.closed.catch(this.#settings.failures.report);
  }

  async close(options?: WorkerCloseOptions): Promise<void> {
    const { timeoutMs } = CLOSE.read(options);
    checkInteger("timeoutMs", timeoutMs, 0, 2 ** 31 - 1);
    const progress = this.#progress;
    if (progress.phase === "working") {
      progress.phase = "closing";
      this.#closing.cancel();
      this.#wake?.();
    }
    if (timeoutMs !== undefined) {
      await within(this.#queue.context.clock, timeoutMs, this.closed);
      progress.phase = "abandoned";
      this.#loseAll("the worker was closed", ({ claim }) => ({ claim, outcome: "unstarted" }));
    }
    return this.closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const [{ clock }, { ttlMs }, progress] = [this.#queue.context, this.#settings, this.#progress];
    try {
      this.#deadWorkers.watch();
      for (let giveUpMs = Infinity; ;) {
        await yieldTurn(clock); // the jobs that end in one turn share a round
        if (!this.#needsRound()) {
          if (this.#isDrained) return;
          await this.#rest();
        } else if (!(await this.#round())) {
          if (this.#isDrained && this.#results.size === 0) return; // rule 6
          // By then, other workers take over what this one could not report.
          if (this.#isDrained)
            giveUpMs = Math.min(giveUpMs, clock.monotonicMs() + silenceMs(ttlMs));
          if (progress.phase === "abandoned" || clock.monotonicMs() >= giveUpMs) return;
          await sleep(clock, retryMs(ttlMs), this.#shutdownIfIdle).catch(() => undefined);
        }
      }
    } finally {
      for (const job of this.#running.values()) job.lose("the worker has stopped");
      this.#expiry?.cancel();
      this.#closing.cancel();
      await this.#deadWorkers.stop(this.#id);
    }
  }

  get #isDrained(): boolean {
    const { phase, handlerCount } = this.#progress;
    return phase === "abandoned" || (phase === "closing" && handlerCount === 0);
  }

  /** How many jobs the worker would claim now. */
  get #room(): number {
    const { phase, isUnsure, claimsSingly, handlerCount } = this.#progress;
    if (phase !== "working" || isUnsure) return 0;
    if (claimsSingly) return handlerCount + this.#results.size === 0 ? 1 : 0;
    return this.#settings.concurrency - handlerCount;
  }

  #needsRound(): boolean {
    const { isUnsure, mayBeDue } = this.#progress;
    if (isUnsure || this.#results.size > 0 || (mayBeDue && this.#room > 0)) return true;
    return this.#untilHeartbeatMs() <= 0;
  }

  #untilHeartbeatMs(): number {
    if (this.#running.size === 0) return Infinity;
    const dueMs = this.#progress.beatMs! + heartbeatMs(this.#settings.ttlMs);
    return dueMs - this.#queue.context.clock.monotonicMs();
  }

  /** Waits until a job is due or has ended, or until the next heartbeat. */
  async #rest(): Promise<void> {
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#room > 0 && !this.#progress.isWaiting) void this.#awaitJobs();
    await within(this.#queue.context.clock, Math.min(this.#untilHeartbeatMs(), 2 ** 30), woken);
  }

  async #awaitJobs(): Promise<void> {
    const [{ context, executor, collection }, progress] = [this.#queue, this.#progress];
    const request = {
      type: "awaitJobs",
      collection,
      worker: this.#id,
      waitMs: LIVE_WAIT_MS,
    } as const;
    const { signal } = this.#closing;
    progress.isWaiting = true;
    try {
      const state = await executor.execute(request, { signal, shutdown: signal });
      if (state === "due") progress.mayBeDue = true;
      if (state !== "idle") this.#deadWorkers.watch();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      // A round finds out whether the worker can go on.
      await sleep(context.clock, retryMs(this.#settings.ttlMs), signal).catch(() => undefined);
      progress.mayBeDue = true;
    }
    progress.isWaiting = false;
    this.#wake?.();
  }

  /** @returns `false` if the next round should wait a moment. */
  async #round(): Promise<boolean> {
    const [{ context, executor, collection }, { ttlMs }] = [this.#queue, this.#settings];
    const [progress, count, results] = [this.#progress, this.#room, [...this.#results.values()]];
    const sentMs = context.clock.monotonicMs();
    const request = {
      type: "claimJobs",
      collection,
      worker: this.#id,
      ttlMs,
      results,
      count,
    } as const;
    if (count > 0) progress.mayBeDue = false;
    progress.isUnsure = false;
    let answer: ClaimAnswer | undefined;
    const shutdown = this.#shutdownIfIdle;
    try {
      answer = await executor.execute(request, { shutdown });
    } catch (error) {
      if (this.#isFinal(error)) throw error;
      this.#reportUnlessExpected(error, shutdown);
      progress.isUnsure = progress.mayBeDue = true;
      return false;
    }
    const restMs = sentMs + silenceMs(ttlMs) - context.clock.monotonicMs();
    if (answer === undefined || restMs <= 0) {
      progress.isUnsure = progress.mayBeDue = true;
      return true;
    }
    progress.beatMs = sentMs;
    if (count > 0 && answer.jobs.length === count) progress.mayBeDue = true;
    this.#expireIn(restMs);
    this.#take(answer);
    const isStuck = results.length > 0 && results.every(({ claim }) => this.#results.has(claim));
    return !isStuck || answer.jobs.length > 0;
  }

  /** Rule 6. */
  get #shutdownIfIdle(): CancelSignal | undefined {
    return this.#results.size + this.#progress.handlerCount === 0
      ? this.#closing.signal
      : undefined;
  }

  /** A round that a shutdown has cut short is no failure. */
  #reportUnlessExpected(error: unknown, shutdown: CancelSignal | undefined): void {
    if (shutdown?.aborted !== true) this.#settings.failures.report(error);
  }

  #isFinal(error: unknown): boolean {
    if (!isKvsError(error) || (FINAL.includes(error.code) && !error.retryable)) return true;
    return this.#progress.beatMs === undefined && !isOutage(error);
  }

  /** Starts the new jobs, and makes the worker's claims agree with the stored ones. */
  #take({ held, jobs }: ClaimAnswer): void {
    const [running, results, stored] = [this.#running, this.#results, new Set(held)];
    for (const claim of results.keys()) if (!stored.has(claim)) results.delete(claim);
    for (const [claim, job] of running) {
      if (!stored.has(claim) && running.delete(claim))
        job.lose("the job was taken over or removed");
    }
    if (jobs.length > 0 && this.#progress.phase === "working") this.#start({ held, jobs });
    for (const claim of held) {
      if (!running.has(claim) && !results.has(claim))
        results.set(claim, { claim, outcome: "unstarted" });
    }
    if (held.length > 0) this.#deadWorkers.watch();
  }

  /** Starts all new jobs, or none if rule 5 forbids it. */
  #start({ held, jobs }: Pick<ClaimAnswer, "held" | "jobs">): void {
    const progress = this.#progress;
    const documents = jobs.map((found) => objectOf(found) as unknown as ClaimedDocument);
    progress.claimsSingly = documents.some(this.#isSuspect);
    if (progress.claimsSingly && held.length + progress.handlerCount > 1) return;
    for (const document of documents)
      void this.#handle(new ClaimedJob(this.#queue, this.#settings, document));
  }

  /** Rule 5. A job's last attempt is always protected. */
  readonly #isSuspect = (job: ClaimedDocument): boolean =>
    job.attempt >= Math.min(SUSPECT_ATTEMPT, attemptsOf(job, this.#settings)) &&
    typeof job.error === "string" &&
    job.error.startsWith(SILENCE_PREFIX);

  async #handle(claimed: ClaimedJob): Promise<void> {
    const [{ claim, attempt }, { backoffMs, failures }] = [claimed, this.#settings];
    let result: JobResult = { claim, outcome: "done" };
    this.#running.set(claim, claimed);
    this.#progress.handlerCount++;
    try {
      await claimed.run(this.#handler);
    } catch (error) {
      const pauseMs = backoffDelayMs({ firstMs: backoffMs, maxMs: BACKOFF_MS_MAX }, attempt);
      const delayMs = Math.round(pauseMs * (1 + this.#queue.context.random.nextFloat() / 4));
      result = { ...failures.resultOf(claimed, error), delayMs };
      failures.report(error, claimed.job);
      if (this.#running.has(claim) && !claimed.isGone) failures.noteThrown(claimed.job.key, result);
    }
    this.#progress.handlerCount--;
    if (this.#running.delete(claim)) this.#results.set(claim, result);
    this.#wake?.();
  }

  /** Rule 4. */
  #expireIn(delayMs: number): void {
    const { ttlMs, failures } = this.#settings;
    this.#expiry?.cancel();
    this.#expiry = this.#queue.context.clock.schedule(delayMs, () => {
      const why = silenceOf(ttlMs);
      this.#loseAll(why, (claimed) => {
        const result = failures.resultOf(claimed, why);
        if (!claimed.isGone) failures.noteLost(claimed.job.key, result);
        return result;
      });
    });
  }

  #loseAll(why: string, resultOf: (job: ClaimedJob) => JobResult): void {
    for (const [claim, job] of this.#running) {
      this.#running.delete(claim);
      this.#results.set(claim, resultOf(job));
      job.lose(why);
    }
    this.#wake?.();
  }
}

/** @throws {KvsError} `BAD_OPTION`. */
function settingsOf({ collection }: WorkedQueue, options: WorkOptions): Settings {
  const {
    concurrency = 1,
    attempts = 5,
    backoffMs = 1000,
    timeoutMs,
    ttlMs,
    onError,
  } = OPTIONS.read(options);
  checkInteger("concurrency", concurrency, 1, JOBS_MAX);
  checkInteger("attempts", attempts, 1);
  checkInteger("backoffMs", backoffMs, 0, BACKOFF_MS_MAX);
  checkInteger("timeoutMs", timeoutMs, 1, TIMEOUT_MS_MAX);
  checkListener("onError", onError);
  return {
    concurrency,
    attempts,
    backoffMs,
    ttlMs: checkedTtlMs(ttlMs),
    timeoutMs,
    failures: new JobFailures(collection, attempts, onError),
  };
}
