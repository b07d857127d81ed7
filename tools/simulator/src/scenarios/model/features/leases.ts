/** The transaction of a lease reads and writes as any other, also through a typed handle, until the lease is released. */
import { CancelSource, KvsError, isKvsError, pick } from "@kvs/env/internal";
import { type Database, type Lease, type RetryOptions, type Transaction } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import type { Feature } from "../feature.ts";
import { judgeValue } from "../judges.ts";
import { type Turn, allSettled } from "../turn.ts";
import { work } from "./transactions.ts";

/** Of leases and workers. It is short, because the step after a crash waits for the dead one. */
export const TTL_MS = 500;

export const leases: Feature = {
  name: "leases",
  steps: [{ name: "lease", weight: 1, take: (turn) => writeUnderLease(turn).catch(ignoreLoss) }],
};

async function writeUnderLease(turn: Turn): Promise<void> {
  const { subject, setup } = turn;
  subject.note(() => "lease");
  await using lease = await tryLease(turn.client, `model-${setup.number}`, drawHandle(turn));
  if (lease === undefined) return;
  await workFenced(turn, (body, options) => lease.transaction(body, options));
  await lease.release();
  const late = await lease.transaction(async () => "a commit").catch(ignoreLoss);
  turn.broke("a released lease commits nothing", judgeValue(late, undefined));
  turn.reach("lease");
  await turn.readFamily();
}

/** Gives up early. A client in the process of a follower would otherwise ask its node for half a minute. */
export async function tryLease(
  client: ClusterClient,
  name: string,
  handle: Database = client.database,
): Promise<Lease | undefined> {
  const stop = new CancelSource();
  const timer = client.environment.clock.schedule(3 * TTL_MS, () => stop.cancel());
  try {
    return await handle.tryLease(name, { ttlMs: TTL_MS, signal: stop.signal });
  } catch (error) {
    if (error !== stop.signal.reason) throw error;
    return undefined;
  } finally {
    timer.cancel();
  }
}

/** The plain handle, or a typed one. Its schema accepts each document as it is, so both must behave alike. */
export function drawHandle({ client: { database }, random, setup }: Turn): Database {
  if (random.chance(0.5)) return database;
  return database.with({ collections: { [setup.name]: { schema: ANY } } }) as unknown as Database;
}

const ANY = {
  "~standard": {
    version: 1,
    vendor: "model",
    validate: (value: unknown) => ({ value }),
    jsonSchema: { output: () => ({}) },
  },
};

/** Does the drawn work of a transaction that `run` begins and commits. */
export async function workFenced(
  turn: Turn,
  run: (body: (tx: Transaction) => Promise<void>, options: RetryOptions) => Promise<void>,
): Promise<void> {
  const commits: Promise<unknown>[] = [];
  const body = async (tx: Transaction): Promise<void> => {
    // The timeline has the state of the attempt that was refused, and another attempt would draw other writes.
    if (commits.length > 0)
      throw new KvsError("TXN_CONFLICT", "the model commits once", { outcome: "none" });
    const state = await work(turn, tx);
    commits.push(turn.commit([state], () => running.then(() => true)));
  };
  const mode = pick(turn.random, ["pessimistic", "optimistic"] as const);
  const running = run(body, { mode, attempts: 1 });
  await running.finally(() => allSettled(commits));
}

/** Any pause or outage may end a lease or a claim. */
export function ignoreLoss(error: unknown): undefined {
  if (!isKvsError(error, "LEASE_LOST")) throw error;
}
