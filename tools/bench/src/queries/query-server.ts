import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Db, ObjectId } from "mongodb";
import { exactCpuMicrosOf } from "../cpu.ts";
import { connectDriver, startMongodb } from "../documents/document-stores.ts";
import { type Make, once } from "../search/built-once.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { median } from "../statistics.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { DATA_SETS, type DataSetName, makeDocuments } from "./data-sets.ts";
import { type Target } from "./query.ts";

/** A quick run has this scale. */
const QUICK_SCALE = 0.003;
/** A prime above any collection's size, so that multiplying by it visits each document once. */
const ID_STRIDE = 1_000_003;
/** A server is quiet once it has used less than this share of a core for one interval. */
const QUIET = { share: 0.1, intervalMs: 20, maxIntervals: 500 };
/** The idle rate is the median of these intervals. */
const IDLE = { intervals: 5, intervalMs: 100 };
const MONGOD_PARAMETERS = [
  // The other engine is several times slower in a build with debug checks.
  "internalQueryFrameworkControl=forceClassicEngine",
  // It would add the cost of collecting all metrics to one sample in each second.
  "diagnosticDataCollectionEnabled=false",
];

interface Started extends Subject {
  readonly pid: number;
  readonly database: Db;
  readonly note?: string;
}

/** A server that all rows of the suite `queries` share. It loads each data set when a row first needs it. */
export class QueryServer implements Subject {
  readonly note: string | undefined;
  readonly #server: Started;
  readonly #targets = new Map<DataSetName, Target>();
  /** The share of a core that the server uses without any request. */
  #idleShare = 0;

  constructor(server: Started) {
    this.#server = server;
    this.note = server.note;
  }

  async load(name: DataSetName, { isQuick, scale }: RunContext): Promise<Target> {
    const loaded = this.#targets.get(name);
    if (loaded !== undefined) return loaded;

    const driver = await import("mongodb");
    const idAt = (position: number): ObjectId =>
      new driver.ObjectId(position.toString(16).padStart(24, "0"));
    const { database } = this.#server;
    const collection = database.collection(name);
    const count = Math.ceil(DATA_SETS[name].count * (isQuick ? QUICK_SCALE : scale));
    for (const index of DATA_SETS[name].indexes ?? []) await collection.createIndex(index);
    await collection.insertMany(
      makeDocuments(name, count).map((fields, position) => ({ _id: idAt(position), ...fields })),
    );
    if (!isQuick) await this.#measureIdleShare();

    // Numbers beyond the collection's size wrap around to the same documents.
    const idOf = (serial: number): ObjectId => idAt((serial * ID_STRIDE) % count);
    const target = { database, collection, count, idOf, idAt };
    this.#targets.set(name, target);
    return target;
  }

  /**
   * Returns the CPU time of all the server's threads during `work` and until the server is quiet
   * again, so that garbage collection and cleanup count. The server's idle rate is subtracted.
   */
  async measureCpuMs(work: () => Promise<void>): Promise<number> {
    await this.#untilQuiet();
    const { cpuMs, wallMs } = await this.#time(() => work().then(() => this.#untilQuiet()));
    // The idle rate is an estimate, which must not outweigh a very short sample.
    return Math.max(cpuMs - this.#idleShare * wallMs, cpuMs / 2);
  }

  close(): Promise<void> {
    return this.#server.close();
  }

  async #measureIdleShare(): Promise<void> {
    await this.#untilQuiet();
    const shares: number[] = [];
    while (shares.length < IDLE.intervals) shares.push(await this.#shareDuring(IDLE.intervalMs));
    this.#idleShare = median(shares);
  }

  async #untilQuiet(): Promise<void> {
    for (let intervals = 0; intervals < QUIET.maxIntervals; intervals++) {
      if ((await this.#shareDuring(QUIET.intervalMs)) < QUIET.share) return;
    }
  }

  async #shareDuring(intervalMs: number): Promise<number> {
    const { cpuMs, wallMs } = await this.#time(() => sleep(intervalMs));
    return cpuMs / wallMs;
  }

  async #time(work: () => Promise<void>): Promise<{ cpuMs: number; wallMs: number }> {
    const { pid } = this.#server;
    const startMs = performance.now();
    const startMicros = exactCpuMicrosOf(pid);
    await work();
    const cpuMs = (exactCpuMicrosOf(pid) - startMicros) / 1000;
    return { cpuMs, wallMs: performance.now() - startMs };
  }
}

/** Starts the program without the probe of other suites, whose timer would count as the server's time. */
export const kvsQueryServer: Make<QueryServer> = once(async ({ folder }) => {
  const settings = ["--mongodb-port", "0"];
  const server = await KvsServer.startProgram(join(folder, "queries-kvs"), { settings });
  const client = await connectDriver(server.mongodbUrl, { retryWrites: false });
  return new QueryServer({
    pid: server.pid,
    database: client.db("shop"),
    close: () => client.close().then(() => server.kill()),
  });
});

export const mongodbQueryServer: Make<QueryServer> = once(async ({ folder }) => {
  const flags = MONGOD_PARAMETERS.flatMap((parameter) => ["--setParameter", parameter]);
  const server = await startMongodb(join(folder, "queries-mongodb"), false, ...flags);
  if (typeof server === "string") return server;
  const note = `${server.note}, classic engine`;
  return new QueryServer({ ...server, note, database: server.client.db("shop") });
});
