import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { runCallersUntil } from "../load.ts";
import { type Sample } from "../sample.ts";
import { VALUE, keyAt, keyCountOf, loadKvs } from "../servers/key-values.ts";
import { KvsCluster } from "../servers/kvs-cluster.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Contender, type Measure, type RunContext } from "../suite.ts";

const CALLERS = 64;
/** A cluster that has stood still may elect a leader, and a throttled node rests for up to two seconds. */
const SETTLING_MS = 2500;
/** The time between two questions whether the run has ended. Both sides ask, so that both pay for it. */
const WATCH_MS = 100;
const PATIENCE_MS = 60_000;
/** Each sample goes on where the last has left the run, so together they meet all its phases. */
const SAMPLE_MS = 5000;

/** Durable puts into a cluster during a scheduled verification, beside a cluster with the same data and no schedule. */
export function putVerifying(): Measure {
  return {
    id: `cluster.put-verifying.${CALLERS}`,
    unit: "1/s",
    ...contender(true),
    peers: [{ name: "plain", ...contender(false) }],
  };
}

/** A cluster stands still between its samples. Its verification would otherwise slow down the plain cluster too. */
function contender(verifies: boolean): Contender {
  let cluster: KvsCluster;
  return {
    prepare: async (context) => {
      const interval = verifies ? "1s" : "off";
      const folder = join(context.folder, `kvs-verify-${interval}`);
      cluster = await KvsCluster.start(folder, false, (data, ...flags) =>
        KvsServer.start(data, ...flags, "--verify-interval", interval),
      );
      const database = await connect(cluster.url("app"));
      await loadKvs(database, keyCountOf(context));
      await database.close();
      cluster.pause();
      const dispose = (): Promise<void> => {
        cluster.resume();
        return cluster.stop();
      };
      return { type: "ready", dispose };
    },
    run: async (context) => {
      cluster.resume();
      try {
        return await takeSample(cluster, context, verifies);
      } finally {
        cluster.pause();
      }
    },
  };
}

/** Counts only the stretches of time that begin and end within one run. The callers also write between two runs. */
async function takeSample(
  cluster: KvsCluster,
  context: RunContext,
  verifies: boolean,
): Promise<Sample> {
  await using database = await connect(cluster.url("app"));
  const keys = keyCountOf(context);
  let doneCount = 0;
  let isOver = false;
  const put = async (index: number): Promise<void> => {
    await database.kv.put(keyAt(index, keys), VALUE);
    doneCount++;
  };
  const look = async (): Promise<{ runId: string | undefined; atMs: number; count: number }> => ({
    runId: await scheduledRunOf(database),
    atMs: performance.now(),
    count: doneCount,
  });
  const watch = async (): Promise<number> => {
    const counted = { ms: 0, puts: 0 };
    await sleep(context.operations(SETTLING_MS));
    const endMs = performance.now() + PATIENCE_MS;
    for (
      let before = await look();
      counted.ms < context.operations(SAMPLE_MS) || counted.puts === 0;
    ) {
      if (before.atMs > endMs)
        throw new Error(
          verifies
            ? "no scheduled verification was active during the writes"
            : "the plain cluster verifies",
        );
      await sleep(context.operations(WATCH_MS));
      const now = await look();
      if (now.runId === before.runId && (now.runId !== undefined) === verifies) {
        counted.ms += now.atMs - before.atMs;
        counted.puts += now.count - before.count;
      }
      before = now;
    }
    return (1000 * counted.puts) / counted.ms;
  };
  const [value] = await Promise.all([
    watch().finally(() => (isOver = true)),
    runCallersUntil(CALLERS, () => isOver, put),
  ]);
  return { value };
}

/** It does not join the run, which would end the throttling. */
async function scheduledRunOf(database: ConnectedDatabase): Promise<string | undefined> {
  const { running, last } = await database.cluster().verifyStatus();
  if (last !== undefined && last.verdict !== "ok")
    throw new Error(`a verification has ended as ${last.verdict}: ${last.advice.join(" ")}`);
  return running?.isScheduled === true ? running.id : undefined;
}
