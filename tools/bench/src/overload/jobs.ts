import { connect } from "@kvs/client";
import type { Target, Workload } from "./workload.ts";

const QUEUE = "jobs";
const CONNECTIONS = 5;
const WORKERS_PER_CONNECTION = 10;
const CONCURRENCY = 8;

/**
 * Each call adds a job to one queue, from which 50 workers take empty jobs. A success is a job
 * whose handler has run for the first time. A worker has to store a job's completion to free its
 * slot, so the count is ahead of the stored completions by at most the number of slots.
 */
export async function prepareJobs(target: Target): Promise<Workload> {
  const { url, database, control, tally, undo } = target;
  const queue = database.queue<number>(QUEUE);
  const handled = new Set<number>();
  const waiting = new Map<number, () => void>();
  let listener: (() => void) | undefined;
  let added = 0;
  const handle = ({ data }: { readonly data: number }): void => {
    if (handled.has(data)) return;
    handled.add(data);
    waiting.get(data)?.();
    listener?.();
  };
  const onError = (error: unknown): void => tally.countError(error);
  const connections = await Promise.all(
    Array.from({ length: CONNECTIONS }, async () => undo.use(await connect(url))),
  );
  const workers = connections.flatMap((connection) =>
    Array.from({ length: WORKERS_PER_CONNECTION }, () =>
      connection.queue<number>(QUEUE).work({ concurrency: CONCURRENCY, onError }, handle),
    ),
  );
  return {
    call: () => queue.add(added++),
    callAndComplete: async () => {
      const number = added++;
      const completion = new Promise<void>((resolve) => void waiting.set(number, resolve));
      await Promise.all([queue.add(number), completion]).finally(() => waiting.delete(number));
    },
    onCompleted: (given) => {
      listener = given;
    },
    countEffects: async () => {
      await Promise.all(workers.map((worker) => worker.close()));
      const { ready, delayed, running, failed } = await control.queue(QUEUE).stats();
      return handled.size + ready + delayed + running + failed;
    },
    // A handled job is still in the queue if its worker failed to store the completion.
    doubleCountsMax: workers.length * CONCURRENCY,
  };
}
