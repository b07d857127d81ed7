import { CancelSource, type Timer, scheduleUpkeep } from "@kvs/env/internal";
import type { FindQuery } from "../../data/query-spelling.ts";
import { type WorkerDocument, claimsOf } from "../../requests/queue-requests.ts";
import type { Collection } from "../collections/collection.ts";
import {
  type StoredHeartbeat,
  collectionUntil,
  heartbeatMs,
  silenceMs,
  storeSilence,
  storedSilenceMs,
} from "../leases/holding.ts";
import type { JobFailures } from "./job-failures.ts";
import type { WorkedQueue } from "./queue-job.ts";

/** Finds the documents of workers in the collection of a queue. */
export const WORKERS: FindQuery = {
  filter: { _id: { $gte: 0 }, _kvs: "worker", ttlMs: { $gt: 0 } },
};

interface Settings {
  readonly ttlMs: number;
  readonly failures: JobFailures;
}

/** How the stored error of a job begins if its worker has fallen silent. Released workers write the same. */
export const SILENCE_PREFIX = "its worker stored no heartbeat";

type StoredWorker = WorkerDocument & StoredHeartbeat & { readonly _id: number };

interface Sighting {
  readonly worker: StoredWorker;
  readonly sinceMs: number;
}

/**
 * Watches the heartbeats of a queue's workers for as long as any holds a job, and ends the claims of a silent one. Those count
 * as failed attempts, or a job that kills its process would kill every worker in turn.
 */
export class DeadWorkers {
  readonly #queue: WorkedQueue;
  readonly #settings: Settings;
  readonly #stopped = new CancelSource();
  readonly #documents: Collection<object, unknown>;
  #seen = new Map<number, Sighting>();
  #timer: Timer | undefined;
  #state: "idle" | "watching" | "stopped" = "idle";
  /** Whether a worker may hold a job that the last look has not seen. */
  #isLookDue = false;

  constructor(queue: WorkedQueue, settings: Settings) {
    this.#queue = queue;
    this.#settings = settings;
    this.#documents = collectionUntil(queue.context, queue.collection, this.#stopped.signal);
  }

  /** Call it when some worker may hold a job. */
  watch(): void {
    this.#isLookDue = true;
    if (this.#state === "idle") void this.#step();
  }

  /** Stops watching, and stores how long the other workers have been silent. */
  async stop(ownId: number): Promise<void> {
    this.#state = "stopped";
    this.#timer?.cancel();
    this.#stopped.cancel();
    this.#seen.delete(ownId);
    const nowMs = this.#queue.context.clock.monotonicMs();
    await Promise.all(
      Array.from(this.#seen.values(), async ({ worker, sinceMs }) =>
        storeSilence(this.#documents, { _id: worker._id }, worker, nowMs - sinceMs),
      ),
    );
  }

  async #step(): Promise<void> {
    this.#state = this.#isLookDue || this.#seen.size > 0 ? "watching" : "idle";
    if (this.#state === "idle") return;
    this.#isLookDue = false;
    const dueMs = await this.#look().catch((error: unknown) => {
      this.#isLookDue = true;
      if (this.#state === "watching") this.#settings.failures.report(error);
      return Infinity;
    });
    if (this.#state !== "watching") return;
    const pauseMs = Math.min(dueMs, heartbeatMs(this.#settings.ttlMs));
    this.#timer = scheduleUpkeep(this.#queue.context.clock, pauseMs, () => void this.#step());
  }

  /** @returns The time until the next worker may have been silent for too long. */
  async #look(): Promise<number> {
    const { clock } = this.#queue.context;
    const askedMs = clock.monotonicMs();
    const workers = await this.#documents.find(WORKERS, { consistency: "linearizable" }).toArray();
    const nowMs = clock.monotonicMs();
    const sightings = (workers as StoredWorker[]).map((worker) => {
      const known = this.#seen.get(worker._id);
      const knownMs = known?.worker.beat === worker.beat ? known.sinceMs : nowMs;
      return { worker, sinceMs: Math.min(knownMs, nowMs - storedSilenceMs(worker)) };
    });
    this.#seen = new Map(sightings.map((each) => [each.worker._id, each]));
    let dueMs = Infinity;
    for (const { worker, sinceMs } of sightings) {
      const silentMs = askedMs - sinceMs;
      const restMs = silenceMs(worker.ttlMs) - silentMs;
      if (restMs <= 0) {
        await this.#endClaims(worker._id, worker).catch(this.#settings.failures.report);
        continue;
      }
      dueMs = Math.min(dueMs, restMs);
      // This process may be killed without notice. A living worker is rarely overdue.
      if (silentMs >= heartbeatMs(worker.ttlMs))
        void storeSilence(this.#documents, { _id: worker._id }, worker, silentMs);
    }
    return dueMs;
  }

  /** One request ends only a few long jobs. The others follow at once, since that request also changes the heartbeat. */
  async #endClaims(worker: number, document: WorkerDocument): Promise<void> {
    const [{ executor, collection }, { ttlMs }] = [this.#queue, document];
    const fields = { type: "claimJobs", collection, worker, ttlMs, count: 0 } as const;
    const { failures } = this.#settings;
    let open = claimsOf(document).map((claim) => ({
      key: claim.job,
      result: failures.resultOf(claim, silenceOf(ttlMs)),
    }));
    const context = { shutdown: this.#stopped.signal };
    for (;;) {
      const results = open.map(({ result }) => result);
      const answer = await executor.execute({ ...fields, results }, context);
      const held = new Set(answer?.held);
      for (const { key, result } of open) {
        // If nothing was written, another worker has ended the claims, and has reported them.
        if (answer?.hasWritten !== false && !held.has(result.claim)) failures.noteLost(key, result);
      }
      open = open.filter(({ result }) => held.has(result.claim));
      if (open.length === 0 || open.length === results.length) return;
    }
  }
}

export function silenceOf(ttlMs: number): string {
  return `${SILENCE_PREFIX} for ${silenceMs(ttlMs)} ms, possibly because of a crash, a blocked event loop or an outage`;
}
