import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MemoryGroup, Sandbox } from "@kvs/chaos-tool/loads";
import { Mongod } from "@kvs/oracle-tool/mongod";
import type { MongoClient } from "mongodb";
import { exactCpuMicrosOf, untilIdle } from "../cpu.ts";
import { connectDriver } from "../documents/document-stores.ts";
import { type Make, once } from "../search/built-once.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { Orders } from "./orders.ts";
import { SlowReads } from "./slow-reads.ts";

/** The orders at scale 1, which take about 3 GB. */
const ORDERS = 1_000_000;
const QUICK_SCALE = 0.002;
const LIMIT_MB = 1024;
/** Below scale 1 the limit shrinks with the data, down to what the servers need to run at all. */
const LIMIT_MB_MIN = 320;
/** The last part of the load, in which written bytes are counted. It spans many checkpoints. */
const COUNTED_SHARE = 0.2;

/** The large store. Each of these three is loaded once in a run, when a row first needs it. */
export const largeKvs: Make<OrderServer> = once((context) => load(startKvs, 1, context));
/** A tenth of the large store's orders, under the same limit. */
export const smallKvs: Make<OrderServer> = once((context) => load(startKvs, 0.1, context));
export const largeMongodb: Make<OrderServer> = once((context) => load(startMongod, 1, context));

interface Place {
  readonly dataFolder: string;
  /** Runs the program whose command line follows, with the memory limit and the slow reads. */
  readonly prefix: readonly string[];
  readonly limitMb: number;
}

interface Running {
  readonly name: string;
  readonly pid: number;
  readonly mongodbUrl: string;
  /** The address for KVS's own client. */
  readonly kvsUrl?: string;
  stop(): Promise<void>;
  kill(): Promise<void>;
}

/** Starts a server, or returns why there is none on this machine. */
type Start = (place: Place) => Promise<Running | string>;

/** A server whose memory limit includes the cache of its files, with MongoDB's driver. */
export class OrderServer implements Subject {
  readonly place: Place;
  readonly slowReads: SlowReads;
  readonly orders: Orders = new Orders(() => this.#client!.db("shop").collection("orders"));
  /** What the server wrote for each order in the last part of the load. */
  writtenBytesPerOrder = 0;
  readonly #start: Start;
  readonly #sandbox: Sandbox;
  #running: Running | undefined;
  #client: MongoClient | undefined;

  constructor(start: Start, place: Place, slowReads: SlowReads, sandbox: Sandbox) {
    this.#start = start;
    this.place = place;
    this.slowReads = slowReads;
    this.#sandbox = sandbox;
    // If the run is interrupted, the group can be removed only once the server has left it.
    sandbox.later(() => void this.#running?.kill());
  }

  get running(): Running {
    return this.#running!;
  }

  get note(): string {
    return `${this.running.name} with ${this.place.limitMb} MB and ${this.orders.count} orders`;
  }

  /** Starts the server, or restarts it in good order. Returns why it cannot run, if so. */
  async start(): Promise<string | undefined> {
    await this.#client?.close();
    await this.#running?.stop();
    const started = await this.#start(this.place);
    if (typeof started === "string") return started;
    this.#running = started;
    this.#client = await connectDriver(started.mongodbUrl, { retryWrites: false });
    await this.#client.db("admin").command({ ping: 1 });
    return undefined;
  }

  async fill(count: number): Promise<void> {
    const counted = Math.ceil(count * COUNTED_SHARE);
    await this.orders.createIndexes();
    await this.orders.fillTo(count - counted);
    const bytesBefore = writtenBytesOf(this.running.pid);
    await this.orders.fillTo(count);
    this.writtenBytesPerOrder = (writtenBytesOf(this.running.pid) - bytesBefore) / counted;
  }

  /** The CPU time of all the server's threads, during `work` and until it is idle again. */
  async measureCpuSeconds(work: () => Promise<unknown>): Promise<number> {
    const { pid } = this.running;
    await untilIdle(pid);
    const startMicros = exactCpuMicrosOf(pid);
    await work();
    await untilIdle(pid);
    return (exactCpuMicrosOf(pid) - startMicros) / 1e6;
  }

  async close(): Promise<void> {
    await this.#client?.close();
    await this.#running?.kill();
    this.#sandbox.clean();
  }
}

/** The number of orders in the large store. */
export function orderCountOf(context: RunContext): number {
  return Math.round(ORDERS * scaleOf(context));
}

function scaleOf({ isQuick, scale }: RunContext): number {
  return isQuick ? QUICK_SCALE : scale;
}

/** Starts a server, and loads `share` of the large store's orders without delays. */
async function load(
  start: Start,
  share: number,
  context: RunContext,
): Promise<OrderServer | string> {
  const limitMb = Math.max(LIMIT_MB_MIN, Math.round(LIMIT_MB * Math.min(1, scaleOf(context))));
  const folder = mkdtempSync(join(context.folder, "volume-"));
  await using undo = new AsyncDisposableStack();
  const sandbox = undo.use(Sandbox.create());
  const group = MemoryGroup.create(sandbox, limitMb * 2 ** 20);
  if (group === undefined) return "no memory cgroup can be made: that takes root on Linux";
  const slowReads = SlowReads.create(folder);
  if (typeof slowReads === "string") return slowReads;

  const prefix = [...group.command, ...slowReads.command];
  const place = { dataFolder: join(folder, "data"), prefix, limitMb };
  const server = new OrderServer(start, place, slowReads, sandbox);
  undo.defer(() => server.close());
  const reason = await server.start();
  if (reason !== undefined) return reason;
  await server.fill(Math.round(share * orderCountOf(context)));
  undo.move();
  return server;
}

async function startKvs({ dataFolder, prefix }: Place): Promise<Running> {
  const settings = ["--mongodb-port", "0"];
  const server = await KvsServer.startProgram(dataFolder, { prefix, settings });
  return {
    name: "KVS",
    pid: server.pid,
    mongodbUrl: server.mongodbUrl,
    kvsUrl: server.url("shop"),
    stop: () => server.stop(),
    kill: () => server.kill(),
  };
}

async function startMongod({ dataFolder, prefix, limitMb }: Place): Promise<Running | string> {
  // With 1 GB this is mongod's default. That default never shrinks, and would not fit less memory.
  const cache = ["--wiredTigerEngineConfigString", `cache_size=${Math.round(limitMb / 4)}M`];
  const server = await Mongod.startWith(prefix, dataFolder, ...cache);
  if (typeof server === "string") return server;
  return {
    name: `MongoDB ${server.version}`,
    pid: server.pid,
    mongodbUrl: server.url,
    stop: () => server.stop(),
    kill: () => server.stop("SIGKILL"),
  };
}

/** The bytes that a process has passed to `write` and its variants. Source: proc_pid_io(5). */
function writtenBytesOf(pid: number): number {
  return Number(/^wchar: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}
