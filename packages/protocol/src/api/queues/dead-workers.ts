import { type Timer, scheduleUpkeep } from "@kvs/env";
import type { FindQuery } from "../../data/query-spelling.ts";
import { PLAIN } from "../../executors/executor.ts";
import { type WorkerDocument, claimsOf } from "../../requests/queue-requests.ts";
import { heartbeatMs, silenceMs } from "../leases/holding.ts";
import { type WorkedQueue, failureOf } from "./queue-job.ts";

/** Finds the documents of workers in the collection of a queue. */
export const WORKERS: FindQuery = {
  filter: { _id: { $gte: 0 }, _kvs: "worker", ttlMs: { $gt: 0 } },
};

interface Settings {
  readonly ttlMs: number;
  readonly attempts: number;
  readonly report: (error: unknown) => void;
}

interface Sighting {
  readonly beat: number;
  readonly sinceMs: number;
}

/**
 * Watches the heartbeats of a queue's workers for as long as any holds a job, and ends the claims of a silent one. Those count
 * as failed attempts, or a job that kills its process would kill every worker in turn.
 */
export class DeadWorkers {
  readonly #queue: WorkedQueue;
  readonly #settings: Settings;
  #seen = new Map<number, Sighting>();
  #timer: Timer | undefined;
  #state: "idle" | "watching" | "stopped" = "idle";
  /** Whether a worker may hold a job that the last look has not seen. */
  #isLookDue = false;

  constructor(queue: WorkedQueue, settings: Settings) {
    this.#queue = queue;
    this.#settings = settings;
  }

  /** Call it when some worker may hold a job. */
  watch(): void {
    this.#isLookDue = true;
    if (this.#state === "idle") void this.#step();
  }

  stop(): void {
    this.#state = "stopped";
    this.#timer?.cancel();
  }

  async #step(): Promise<void> {
    this.#state = this.#isLookDue || this.#seen.size > 0 ? "watching" : "idle";
    if (this.#state === "idle") return;
    this.#isLookDue = false;
    const dueMs = await this.#look().catch((error: unknown) => {
      this.#isLookDue = true;
      if (this.#state === "watching") this.#settings.report(error);
      return Infinity;
    });
    if (this.#state !== "watching") return;
    const pauseMs = Math.min(dueMs, heartbeatMs(this.#settings.ttlMs));
    this.#timer = scheduleUpkeep(this.#queue.context.clock, pauseMs, () => void this.#step());
  }

  /** @returns The time until the next worker may have been silent for too long. */
  async #look(): Promise<number> {
    const { context, collection } = this.#queue;
    const askedMs = context.clock.monotonicMs();
    const workers = await context.database
      .collection<WorkerDocument, number>(collection)
      .find(WORKERS, { consistency: "linearizable" })
      .toArray();
    const [before, sinceMs] = [this.#seen, context.clock.monotonicMs()];
    this.#seen = new Map(
      workers.map(({ _id, beat }) => {
        const known = before.get(_id);
        return [_id, known !== undefined && known.beat === beat ? known : { beat, sinceMs }];
      }),
    );
    let dueMs = Infinity;
    for (const worker of workers) {
      const restMs = this.#seen.get(worker._id)!.sinceMs + silenceMs(worker.ttlMs) - askedMs;
      if (restMs > 0) dueMs = Math.min(dueMs, restMs);
      else await this.#endClaims(worker._id, worker).catch(this.#settings.report);
    }
    return dueMs;
  }

  /** One request ends only a few long jobs. The others follow at once, since that request also changes the heartbeat. */
  async #endClaims(worker: number, document: WorkerDocument): Promise<void> {
    const [{ executor, collection }, { ttlMs }] = [this.#queue, document];
    const fields = { type: "claimJobs", collection, worker, ttlMs, count: 0 } as const;
    let results = claimsOf(document).map((claim) =>
      failureOf(claim, this.#settings.attempts, silenceOf(ttlMs)),
    );
    for (;;) {
      const held = new Set((await executor.execute({ ...fields, results }, PLAIN))?.held);
      const left = results.filter(({ claim }) => held.has(claim));
      if (left.length === 0 || left.length === results.length) return;
      results = left;
    }
  }
}

export function silenceOf(ttlMs: number): string {
  return `its worker stored no heartbeat for ${silenceMs(ttlMs)} ms, as after a crash, a blocked event loop or an outage`;
}
