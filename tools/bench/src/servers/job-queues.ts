/** Three queues behind one interface. Each syncs a job, its claim and its end to disk before it answers. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import type { Database } from "@kvs/protocol";
import type { Subject } from "../subjects.ts";
import { KvsServer } from "./kvs-server.ts";
import { PostgresServer } from "./postgres-server.ts";
import { RedisServer } from "./redis-server.ts";

export const QUEUE = "mail";
export const PATIENT = { timeoutMs: 120_000 };
const WORKERS = 8;
/** The jobs that a worker runs at once. With one, pg-boss would pause after each. */
const CONCURRENCY = 8;

export interface Mail {
  readonly to: string;
  readonly order: number;
}

/** A server with workers that wait for jobs. */
export interface JobQueue extends Subject {
  /** Absent if the server has several processes. */
  readonly pid?: number;
  readonly note?: string;
  add(mail: Mail): Promise<unknown>;
  /** Whether the end of a job that has run is still to be stored. */
  isRunning(): Promise<boolean>;
}

/** @returns A text if the server is missing. */
export type OpenQueue = (folder: string, handle: () => void) => Promise<JobQueue | string>;

export async function openKvsQueue(
  folder: string,
  handle: () => void,
): Promise<JobQueue & { readonly db: Database }> {
  const server = await KvsServer.start(mkdtempSync(join(folder, "queue-")));
  const open = (): Promise<Database> => connect(server.url("bench"), PATIENT);
  const [db, others] = [await open(), await Promise.all(Array.from({ length: WORKERS }, open))];
  const queue = db.queue<Mail>(QUEUE);
  for (const other of others) other.queue(QUEUE).work({ concurrency: CONCURRENCY }, handle);
  return {
    db,
    pid: server.pid,
    add: (mail) => queue.add(mail),
    isRunning: async () => (await queue.jobs("running")).length > 0,
    close: async () => {
      for (const each of [...others, db]) await each.close();
      await server.stop();
    },
  };
}

export const openBullMq: OpenQueue = async (folder, handle) => {
  const server = await RedisServer.start(mkdtempSync(join(folder, "bullmq-")));
  if (typeof server === "string") return server;
  const { Queue, Worker } = await import("bullmq");
  const connection = { host: "127.0.0.1", port: server.client.options.port! };
  const queue = new Queue(QUEUE, { connection, defaultJobOptions: { removeOnComplete: true } });
  const workers = Array.from(
    { length: WORKERS },
    () => new Worker(QUEUE, async () => handle(), { connection, concurrency: CONCURRENCY }),
  );
  return {
    pid: server.pid,
    note: server.note,
    add: (mail) => queue.add(QUEUE, mail),
    isRunning: async () => (await queue.getActiveCount()) > 0,
    close: async () => {
      for (const each of [...workers, queue]) await each.close();
      await server.stop();
    },
  };
};

/** By default its workers poll every two seconds. Here they fetch without a pause while there are jobs. `notify` would slow its commits. */
export const openPgBoss: OpenQueue = async (_folder, handle) => {
  const server = await PostgresServer.start({ shared_buffers: "512MB" });
  if (typeof server === "string") return server;
  const { PgBoss } = await import("pg-boss");
  const connectionString = `postgres://bench@127.0.0.1:${server.address.port}/postgres`;
  // Each has a pool, so workers do not wait for connections behind the callers.
  const producer = await new PgBoss({ connectionString, max: 32 }).start();
  const consumer = await new PgBoss({ connectionString }).start();
  await producer.createQueue(QUEUE);
  const options = {
    localConcurrency: WORKERS,
    batchSize: CONCURRENCY,
    burstWhenBatchFull: true,
    pollingIntervalSeconds: 0.5,
  };
  await consumer.work(QUEUE, options, async (jobs) => jobs.forEach(handle));
  const active = "select from pgboss.job where state = 'active' limit 1";
  return {
    add: (mail) => producer.send(QUEUE, mail),
    isRunning: async () => (await server.client.query(active)).rowCount === 1,
    close: async () => {
      for (const each of [consumer, producer]) await each.stop();
      await server.stop();
    },
  };
};
