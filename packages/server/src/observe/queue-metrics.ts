/**
 * The depth and the age of all queues together. A label holds no name, so there are five series however many queues exist.
 *
 * 1. Only the leader reports them, so a sum over the nodes of a cluster has each job once.
 * 2. A scrape reads the last count. Counting runs in the background, and begins after the first scrape.
 * 3. The pause after a count grows with the time that the count took.
 */
import { type Clock, ignoreFailure } from "@kvs/env/internal";
import { type Database, QUEUE_PREFIX, type QueueStats } from "@kvs/protocol/internal";
import { type Accounts } from "../accounts/account-view.ts";
import { IDLE_SERVICE, type Service } from "../base/service.ts";

/** Rule 3: counting takes a fiftieth of the time. The upper bound is for a process that stood still during a count. */
const PAUSE_FACTOR = 50;
const PAUSE_MS_MIN = 10_000;
const PAUSE_MS_MAX = 300_000;
const STATES = ["ready", "delayed", "running", "failed"] as const;

type Leader = Pick<Accounts, "isLeading" | "leaderEngine">;

export function queueMetricsService(clock: Clock, node: Leader | undefined): Service {
  if (node === undefined) return IDLE_SERVICE;
  let [isScraped, isCounting, dueMs] = [false, false, 0];
  let totals: QueueStats | undefined;
  const read = (): QueueStats[] => {
    isScraped = true;
    return totals !== undefined && node.isLeading ? [totals] : [];
  };
  const count = async (beganMs: number): Promise<void> => {
    isCounting = true;
    totals = await totalsOf(node).catch(ignoreFailure);
    const nowMs = clock.monotonicMs();
    const pauseMs = Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (nowMs - beganMs));
    dueMs = nowMs + Math.min(PAUSE_MS_MAX, pauseMs);
    isCounting = false;
  };
  return {
    ...IDLE_SERVICE,
    addMetrics(registry) {
      registry.gauges("kvs_queue_jobs", () =>
        read().flatMap((stats) => STATES.map((state) => [{ state }, stats[state]] as const)),
      );
      registry.gauges("kvs_queue_oldest_seconds", () =>
        read().map(({ oldestMs }) => [{}, oldestMs / 1000]),
      );
    },
    sweep(nowMs) {
      if (!isScraped) return;
      if (!node.isLeading) [totals, dueMs] = [undefined, 0];
      else if (!isCounting && nowMs >= dueMs) void count(nowMs);
    },
  };
}

/** `undefined` if there is no queue, or if the node has lost its leadership meanwhile. */
async function totalsOf(node: Leader): Promise<QueueStats | undefined> {
  const engine = node.leaderEngine();
  let totals: Record<keyof QueueStats, number> | undefined;
  for (const [database, collection] of await engine.collectionsWithPrefix(QUEUE_PREFIX)) {
    // One queue that cannot be read must not hide all others.
    const stats = await statsOf(engine.database(database), collection).catch(ignoreFailure);
    if (node.leaderEngine() !== engine) return undefined;
    if (stats === undefined) continue;
    totals ??= { ready: 0, delayed: 0, running: 0, failed: 0, oldestMs: 0 };
    for (const state of STATES) totals[state] += stats[state];
    totals.oldestMs = Math.max(totals.oldestMs, stats.oldestMs);
  }
  return totals;
}

/** `undefined` for a user's collection or view with the name of a queue, which each count would have to read whole. */
async function statsOf(database: Database, collection: string): Promise<QueueStats | undefined> {
  const indexes = await database.collection(collection).indexes();
  if (!indexes.some(({ name }) => name === "_kvs_runAt")) return undefined;
  return database.queue(collection.slice(QUEUE_PREFIX.length)).stats();
}
