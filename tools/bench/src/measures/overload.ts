import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { type Operation, runCallersUntil } from "../load.ts";
import { KvsServer } from "../servers/kvs-server.ts";

export type OverloadKind = "puts" | "scans" | "updates";

export interface OverloadResult {
  /** Requests per second in a closed loop that saturates the server. */
  readonly peakPerS: number;
  /** The rate of successes during the overload, as a share of the peak rate. */
  readonly successShare: number;
  /** From the end of the load to the start of the first series of requests with normal latency, or `RECOVERY_MS_MAX`. */
  readonly recoveryMs: number;
}

const LOAD_FACTOR = 3;
const DOCUMENTS = 50_000;
const PEAK_MS = 3000;
const PEAK_CALLERS = { puts: 1024, scans: 4, updates: 4 } as const;
/** Latency is normal if a series of requests takes at most this multiple of its time on the idle server. */
const NORMAL_FACTOR = 3;
const SERIES_REQUESTS = 5;
const RECOVERY_MS_MAX = 60_000;
/** The client's default `requestsMax`. */
const PENDING_MAX = 65_536;

/**
 * Offers a server with default settings three times its peak rate, in an open loop. Requests first
 * time out after 15 s of that, so a shorter run measures a burst that the server queues.
 *
 * @param folder An empty folder for the server's data.
 */
export async function measureOverload(
  kind: OverloadKind,
  durationMs: number,
  folder: string,
): Promise<OverloadResult> {
  const server = await KvsServer.start(folder);
  try {
    await using database = await connect(server.url("app"));
    const operation = await prepareOperation(database, kind);
    await measurePeak(operation, kind); // warms up
    const peakPerS = await measurePeak(operation, kind);
    const idleMs = await timeSeries(operation);
    const successPerS = await offerLoad(operation, LOAD_FACTOR * peakPerS, durationMs);
    const recoveryMs = await measureRecovery(operation, NORMAL_FACTOR * idleMs);
    return { peakPerS, successShare: successPerS / peakPerS, recoveryMs };
  } finally {
    await server.stop();
  }
}

async function prepareOperation(
  database: ConnectedDatabase,
  kind: OverloadKind,
): Promise<Operation> {
  if (kind === "puts") return (index) => database.kv.put(`key${index % DOCUMENTS}`, index);
  const users = database.collection<{ mail: string; visits: number }>("users");
  await users.insertMany(
    Array.from({ length: DOCUMENTS }, (_, at) => ({ mail: `user${at}@example.com`, visits: 0 })),
  );
  return (index) => {
    // It matches one of the last documents, so an update scans nearly all of them too.
    const filter = { mail: { $regex: `r${DOCUMENTS - 1 - (index % 500)}@`, $options: "i" } };
    if (kind === "scans") return users.countDocuments(filter);
    return users.updateOne(filter, { $inc: { visits: 1 } });
  };
}

async function measurePeak(operation: Operation, kind: OverloadKind): Promise<number> {
  const endMs = performance.now() + PEAK_MS;
  const isOver = (): boolean => performance.now() >= endMs;
  return (await runCallersUntil(PEAK_CALLERS[kind], isOver, operation)).value;
}

/** @returns The successes per second until the load ends. Later ones do not count. */
async function offerLoad(
  operation: Operation,
  ratePerS: number,
  durationMs: number,
): Promise<number> {
  const startMs = performance.now();
  let offered = 0;
  let pending = 0;
  let succeeded = 0;
  const onSuccess = (): void => {
    pending--;
    succeeded++;
  };
  const onFailure = (error: unknown): void => {
    pending--;
    requireOverload(error);
  };
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs = performance.now() - startMs) {
    for (; offered < (ratePerS * elapsedMs) / 1000; offered++) {
      // The client would refuse this call. Creating its error would only slow the generator down.
      if (pending >= PENDING_MAX) continue;
      pending++;
      operation(offered).then(onSuccess, onFailure);
    }
    await sleep(1);
  }
  return (1000 * succeeded) / (performance.now() - startMs);
}

async function measureRecovery(operation: Operation, normalMs: number): Promise<number> {
  const startMs = performance.now();
  for (let elapsedMs = 0; elapsedMs < RECOVERY_MS_MAX; elapsedMs = performance.now() - startMs) {
    const tookMs = await timeSeries(operation).catch(requireOverload);
    if (tookMs !== undefined && tookMs <= normalMs) return elapsedMs;
    await sleep(10);
  }
  // Other load on the machine can keep the latency high, so only a failing request is an error.
  await timeSeries(operation);
  return RECOVERY_MS_MAX;
}

async function timeSeries(operation: Operation): Promise<number> {
  const startMs = performance.now();
  for (let index = 0; index < SERIES_REQUESTS; index++) await operation(index);
  return performance.now() - startMs;
}

function requireOverload(error: unknown): undefined {
  if (!isKvsError(error, "DEADLINE_EXCEEDED", "OVERLOADED")) throw error;
}
