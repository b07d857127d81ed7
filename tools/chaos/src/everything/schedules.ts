import { setTimeout as wait } from "node:timers/promises";
import { isKvsError } from "@kvs/env";
import { type Collection, type Database, type QueueWorker, type Transaction } from "@kvs/protocol";
import { type ClusterClient, type Workload } from "@kvs/simulator-tool";
import { until } from "./until.ts";

const QUEUE = "ticks";
const EVERY_SECOND = { cron: "* * * * * *", data: null };
/** A worker lives for up to so long, so that some times pass with two workers, and some with none. */
const WORK_MS_MAX = 1500;
const TTL_MS = 2000;

interface Tick {
  /** The job's key, which has the time at which its schedule fired. */
  readonly key: string;
}

/**
 * A schedule fires every second, while its workers come and go. Each job records its key in `job.finish`.
 *
 * 1. No time is recorded twice, and no acknowledged record is lost.
 * 2. The schedule still fires after the faults.
 */
export class Schedules implements Workload {
  readonly weight = 1;
  readonly #finished = new Set<string>();

  async step(client: ClusterClient): Promise<void> {
    await client.database.queue(QUEUE).schedule("tick", EVERY_SECOND);
    await using _worker = this.#work(client);
    await wait(client.random.below(WORK_MS_MAX));
  }

  async audit(client: ClusterClient): Promise<string[]> {
    {
      await using _worker = this.#work(client);
      // The first job may have been added during the faults.
      const wanted = this.#finished.size + 2;
      await until("the schedule fires", () => Promise.resolve(this.#finished.size >= wanted));
    }
    const ticks = await ticksOf(client.database).find().toArray();
    const byKey = Map.groupBy(ticks, ({ key }) => key);
    const repeated = [...byKey].filter(([, records]) => records.length > 1);
    const lost = [...this.#finished].filter((key) => !byKey.has(key));
    return [
      ...repeated.map(([key, { length }]) => `the job ${key} was finished ${length} times`),
      ...lost.map((key) => `the record of the job ${key} is lost`),
    ];
  }

  #work({ database, notes }: ClusterClient): QueueWorker {
    const onError = (error: unknown): void => {
      if (!isKvsError(error, "LEASE_LOST")) notes.refused(error);
    };
    return database.queue(QUEUE).work({ ttlMs: TTL_MS, onError }, async (job) => {
      const { key } = job;
      await job.finish((tx) => ticksOf(tx).insert({ key }));
      this.#finished.add(key);
    });
  }
}

function ticksOf(place: Database | Transaction): Collection<Tick> {
  return place.collection("finished-ticks");
}
