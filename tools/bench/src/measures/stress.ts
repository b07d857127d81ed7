/** What a cluster does on slow disks, and with a leader that pauses. A client writes 20 times a second, whatever the responses. */
import { setTimeout as sleep } from "node:timers/promises";
import { type StressedCluster } from "../servers/stressed-clusters.ts";
import { percentileOf } from "../statistics.ts";

const WRITE_EVERY_MS = 50;
const PAUSE_MS = 350;
const PAUSE_EVERY_MS = 1000;
const BEFORE_KILL_MS = 3000;
const OUTAGE_MS_MAX = 60_000;

export interface StressResult {
  readonly succeededPercent: number;
  readonly p50Ms: number;
  /** 1 if there was no election. */
  readonly terms: number;
}

interface Write {
  readonly startMs: number;
  readonly endMs: number;
  readonly hasSucceeded: boolean;
}

export function runSlowDisks(
  cluster: StressedCluster,
  syncMs: number,
  durationMs: number,
): Promise<StressResult> {
  return summarize(cluster, async () => {
    await cluster.slowDisks(syncMs);
    return writeDuring(cluster, () => sleep(durationMs));
  });
}

export function runPauses(cluster: StressedCluster, durationMs: number): Promise<StressResult> {
  const pauseLeaders = async (): Promise<void> => {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= PAUSE_EVERY_MS) {
      const period = sleep(PAUSE_EVERY_MS);
      const { pid } = await cluster.leader();
      process.kill(pid, "SIGSTOP");
      await sleep(PAUSE_MS);
      process.kill(pid, "SIGCONT");
      await period;
    }
  };
  return summarize(cluster, () => writeDuring(cluster, pauseLeaders));
}

/** The time from the leader's death until a write that started after it succeeds, or `OUTAGE_MS_MAX`. */
export async function runSlowFailover(cluster: StressedCluster, syncMs: number): Promise<number> {
  await cluster.slowDisks(syncMs);
  let outageMs = OUTAGE_MS_MAX;
  await writeDuring(cluster, async (writes) => {
    await sleep(BEFORE_KILL_MS);
    process.kill((await cluster.leader()).pid, "SIGKILL");
    const killedMs = performance.now();
    while (performance.now() - killedMs < outageMs) {
      await sleep(WRITE_EVERY_MS);
      const first = writes.find(({ startMs, hasSucceeded }) => hasSucceeded && startMs > killedMs);
      if (first !== undefined) outageMs = first.endMs - killedMs;
    }
  });
  return outageMs;
}

async function summarize(
  cluster: StressedCluster,
  run: () => Promise<readonly Write[]>,
): Promise<StressResult> {
  const before = await cluster.leader();
  const writes = await run();
  const latencies = writes.map(({ startMs, endMs }) => endMs - startMs);
  return {
    succeededPercent:
      (100 * writes.filter(({ hasSucceeded }) => hasSucceeded).length) / writes.length,
    p50Ms: percentileOf(latencies, 50),
    terms: (await cluster.leader()).term - before.term + 1,
  };
}

/** Writes until `body` ends. The writes are listed in the order in which they end. */
async function writeDuring(
  cluster: StressedCluster,
  body: (writes: readonly Write[]) => Promise<void>,
): Promise<readonly Write[]> {
  const writes: Write[] = [];
  const started: Promise<void>[] = [];
  const write = async (): Promise<void> => {
    const startMs = performance.now();
    const [{ status }] = await Promise.allSettled([cluster.put(`key${started.length}`)]);
    writes.push({ startMs, endMs: performance.now(), hasSucceeded: status === "fulfilled" });
  };
  const timer = setInterval(() => void started.push(write()), WRITE_EVERY_MS);
  await body(writes).finally(() => clearInterval(timer));
  await Promise.all(started);
  return writes;
}
