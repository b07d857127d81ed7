import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import type { Database, Transaction } from "@kvs/protocol";
import { cpuMicrosOf } from "../cpu.ts";
import { runCallers } from "../load.ts";
import {
  type JobQueue,
  type Mail,
  type OpenQueue,
  PATIENT,
  QUEUE,
  openBullMq,
  openKvsQueue,
  openPgBoss,
} from "../servers/job-queues.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { percentileOf } from "../statistics.ts";
import type { Contender, Measure, Suite } from "../suite.ts";

const CALLERS = 64;
const JOBS = 20_000;
const WAKES = 500;
/** Between two jobs, for the workers to become idle. */
const WAKE_PAUSE_MS = 10;
const AGE_JOBS = 1_000_000;
const CLAIMS = 3000;
const BATCH = 500;

export const queueSuite: Suite = {
  name: "queue",
  description: "job queues beside pg-boss and BullMQ",
  measures: [
    {
      id: "queue.jobs",
      unit: "1/s",
      ...jobs(openKvsQueue),
      peers: [
        { name: "pg-boss", ...jobs(openPgBoss) },
        { name: "bullmq", ...jobs(openBullMq) },
      ],
    },
    wake(),
    claimAged(),
  ],
};

function jobs(open: OpenQueue): Contender {
  let queue: JobQueue;
  let handled: Countdown;
  return {
    prepare: async ({ folder }) => {
      const opened = await open(folder, () => handled.tick());
      if (typeof opened === "string") return { type: "unavailable", reason: opened };
      queue = opened;
      const { note } = queue;
      return { type: "ready", ...(note !== undefined && { note }), dispose: () => queue.close() };
    },
    run: async (context) => {
      const count = Math.max(CALLERS, context.operations(JOBS));
      const [startMs, cpuBefore] = [performance.now(), cpuMicrosOf(queue.pid)];
      handled = countdown(count);
      await runCallers(CALLERS, count, (at) => queue.add(mailOf(at)));
      await handled.endedMs;
      while (await queue.isRunning()) await sleep(1);
      const value = (1000 * count) / (performance.now() - startMs);
      if (queue.pid === undefined) return { value };
      return { value, cpuMicrosPerOp: (cpuMicrosOf(queue.pid) - cpuBefore) / count };
    },
  };
}

/** The time includes the sync of the commit, and that of the claim. */
function wake(): Measure {
  let db: Database;
  let handled: Countdown;
  return {
    id: "queue.wake-p99-ms",
    unit: "ms",
    better: "less",
    prepare: async ({ folder }) => {
      const queue = await openKvsQueue(folder, () => handled.tick());
      ({ db } = queue);
      return { type: "ready", dispose: () => queue.close() };
    },
    run: async (context) => {
      const waitsMs: number[] = [];
      while (waitsMs.length < context.operations(WAKES)) {
        await sleep(WAKE_PAUSE_MS);
        handled = countdown(1);
        const tx = await db.begin();
        await tx.queue<Mail>(QUEUE).add(mailOf(waitsMs.length));
        const sentMs = performance.now();
        await tx.commit();
        waitsMs.push((await handled.endedMs) - sentMs);
      }
      return { value: percentileOf(waitsMs, 99), p50: percentileOf(waitsMs, 50) };
    },
  };
}

/** Two servers take turns, so the code of both is compiled. The young one gets a new queue for each sample. */
function claimAged(): Measure {
  let [young, aged]: KeepingServer[] = [];
  let samples = 0;
  return {
    id: "queue.claim-aged",
    unit: "×",
    better: "less",
    prepare: async (context) => {
      young = await KeepingServer.start(join(context.folder, "queue-young"));
      aged = await KeepingServer.start(join(context.folder, "queue-aged"));
      for (let left = context.operations(AGE_JOBS); left > 0; left -= JOBS)
        await aged.run(QUEUE, Math.min(left, JOBS), BATCH);
      await young.run(QUEUE, context.operations(JOBS), BATCH);
      const dispose = async (): Promise<void> => {
        for (const each of [young!, aged!]) await each.stop();
      };
      return { type: "ready", dispose };
    },
    run: async (context) => {
      const count = context.operations(CLAIMS);
      const first = await young!.run(`new-${samples++}`, count, 1);
      const later = await aged!.run(QUEUE, count, 1);
      return { value: later / first, cpuMicrosPerOp: later };
    },
  };
}

/** A server that can forget nothing: it keeps an hour of history, and a snapshot from before its first job. */
class KeepingServer {
  readonly #server: KvsServer;
  readonly #db: Database;
  readonly #snapshot: Transaction;

  private constructor(server: KvsServer, db: Database, snapshot: Transaction) {
    this.#server = server;
    this.#db = db;
    this.#snapshot = snapshot;
  }

  static async start(folder: string): Promise<KeepingServer> {
    const server = await KvsServer.start(folder, "--history", "1h");
    const db = await connect(server.url("bench"), PATIENT);
    await db.kv.put("started", true);
    const snapshot = await db.begin({ readOnly: true, timeoutMs: 3_600_000 });
    await snapshot.get("started");
    return new KeepingServer(server, db, snapshot);
  }

  /** Adds jobs, and then has one worker finish them. @returns The server's processor time for each of the latter, in µs. */
  async run(name: string, count: number, concurrency: number): Promise<number> {
    const [queue, handled] = [this.#db.queue<Mail>(name), countdown(count)];
    for (let left = count; left > 0; left -= BATCH) {
      const length = Math.min(left, BATCH);
      await queue.addMany(Array.from({ length }, (_, at) => ({ data: mailOf(at) })));
    }
    const cpuBefore = cpuMicrosOf(this.#server.pid);
    const worker = queue.work({ concurrency }, handled.tick);
    await Promise.race([handled.endedMs, worker.closed]);
    await worker.close();
    const micros = cpuMicrosOf(this.#server.pid) - cpuBefore;
    await this.#snapshot.get("started"); // it fails if the server has ended the snapshot
    return micros / count;
  }

  async stop(): Promise<void> {
    await this.#db.close();
    await this.#server.stop();
  }
}

interface Countdown {
  readonly tick: () => void;
  /** When the last tick came. */
  readonly endedMs: Promise<number>;
}

function countdown(ticks: number): Countdown {
  const { promise: endedMs, resolve } = Promise.withResolvers<number>();
  let left = ticks;
  const tick = (): void => {
    if (--left === 0) resolve(performance.now());
  };
  return { tick, endedMs };
}

function mailOf(order: number): Mail {
  return { to: `customer-${order}@example.com`, order };
}
