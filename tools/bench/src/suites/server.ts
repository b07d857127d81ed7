import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { type Transaction } from "@kvs/protocol";
import { mainThreadMicrosOf } from "../cpu.ts";
import { runCallers } from "../load.ts";
import { keyValueLoad } from "../measures/key-value-load.ts";
import { serverStart } from "../measures/server-start.ts";
import { type Sample } from "../sample.ts";
import { CITIES } from "../servers/cities.ts";
import {
  type KeyLoad,
  type KvsKeyValues,
  VALUE,
  keyAt,
  openAuditedKvs,
  openEtcd,
  openKvs,
  openKvsBeyondCache,
  openKvsForMany,
  openKvsWithRoles,
  openRedis,
  openTlsKvs,
} from "../servers/key-values.ts";
import { type ImportRun, importRun, importedFolder, warmUpImport } from "../servers/import-runs.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { waits } from "../servers/waits.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

const openOneEtcd = openEtcd(1);
const openWithThread = openKvsForMany("on");
const openWithoutThread = openKvsForMany("off");
/** Five pairs cannot tell a difference of 5 %. Many short ones see the same machine. */
const CLOSE_PAIRS = 41;

/** The server as a process of its own, over loopback, with one client in this process. */
export const serverSuite: Suite = {
  name: "server",
  description: "one server and one client, two processes: imports, gets, durable puts",
  measures: [
    imports({ id: "server.import-docs-per-s", unit: "1/s" }, (run) => ({
      value: run.documentsPerS,
      cpuMicrosPerOp: run.cpuMicrosPerDocument,
    })),
    imports({ id: "server.import-rss-mb", unit: "MB", better: "less" }, (run) => ({
      value: run.rssMaxMb,
    })),
    imports({ id: "server.loop-delay-max-ms", unit: "ms", better: "less" }, (run) => ({
      value: run.loopDelayMaxMs,
    })),
    serverStart(),
    findAll(),
    rate("get", 1, 2500),
    rate("get", 64, 60_000),
    rate("get", 512, 100_000),
    rate("put", 1, 1500),
    rate("put", 64, 20_000),
    rate("put", 512, 50_000),
    rate("increment", 64, 20_000),
    withRoles("get", 30_000),
    withRoles("put", 6000),
    auditedPuts(),
    overTls("get", 60_000),
    overTls("put", 20_000),
    latency("get", 1000),
    latency("put", 500),
    cpuMicros("get", 200_000),
    cpuMicros("put", 100_000),
    mainThreadMicros(),
    withThread("get", 10_000),
    withThread("put", 6000),
    transactions(1, 2000),
    transactions(64, 20_000),
    ...beyondCache(),
    ...waits(),
  ],
};

/** What imports of the cities, each into a new server, came to. */
function imports(
  shape: Pick<Measure, "id" | "unit" | "better">,
  sampleOf: (run: ImportRun) => Sample,
): Measure {
  let next = 0;
  return {
    ...shape,
    prepare: async () => {
      next = 0;
      return { type: "ready" };
    },
    run: async (context) => {
      if (!context.isWarmUp) return sampleOf(await importRun(next++, context));
      await warmUpImport(context);
      return { value: 0 };
    },
  };
}

/** A `find` that returns all cities to the client. */
function findAll(): Measure {
  let server: KvsServer;
  return {
    id: "server.find-all-ms",
    unit: "ms",
    better: "less",
    prepare: async (context) => {
      server = await KvsServer.start(await importedFolder(context));
      return { type: "ready", dispose: () => server.stop() };
    },
    run: async () => {
      await using database = await connect(server.url("app"));
      const startMs = performance.now();
      const cities = await database.collection(CITIES).find().toArray();
      const elapsedMs = performance.now() - startMs;
      assert(cities.length > 0, "the cities are there");
      return { value: elapsedMs };
    },
  };
}

function rate(operation: KeyLoad["operation"], callers: number, operations: number): Measure {
  return keyValueLoad({
    id: `server.${operation}.${callers}`,
    unit: "1/s",
    operation,
    callers,
    operations,
    open: openKvs,
    peers: { redis: openRedis },
  });
}

/** `server.get.64` or `server.put.64` of a user with a role, beside the same without accounts. */
function withRoles(operation: KeyLoad["operation"], operations: number): Measure {
  const load = { operation, callers: 64, operations, peers: { plain: openKvs } };
  const id = `server.roles-${operation}.64`;
  return keyValueLoad({ ...load, id, unit: "1/s", samples: CLOSE_PAIRS, open: openKvsWithRoles });
}

/** `server.put.64` of a user with a role, with every write in the audit log, beside the same without either. */
function auditedPuts(): Measure {
  return keyValueLoad({
    id: "server.audited-put.64",
    unit: "1/s",
    operation: "put",
    callers: 64,
    operations: 6000,
    samples: CLOSE_PAIRS,
    open: openAuditedKvs,
    peers: { plain: openKvs },
  });
}

/** `server.get.64` or `server.put.64` over TLS, beside the same without. */
function overTls(operation: KeyLoad["operation"], operations: number): Measure {
  const id = `server.tls-${operation}.64`;
  return keyValueLoad({
    id,
    unit: "1/s",
    operation,
    callers: 64,
    operations,
    open: openTlsKvs,
    peers: { plain: openKvs },
  });
}

/** What half of the answers to one caller keep. */
function latency(operation: KeyLoad["operation"], operations: number): Measure {
  return keyValueLoad({
    id: `server.latency-${operation}.1`,
    unit: "ms",
    better: "less",
    operation,
    callers: 1,
    operations,
    samples: CLOSE_PAIRS,
    open: openKvs,
    peers: { etcd: openOneEtcd, redis: openRedis },
    figureOf: ({ p50 }) => p50,
  });
}

/** Processor time of the server for each answer to one of 512 callers. */
function cpuMicros(operation: KeyLoad["operation"], operations: number): Measure {
  return keyValueLoad({
    id: `server.cpu-micros-${operation}`,
    unit: "µs",
    better: "less",
    operation,
    callers: 512,
    operations,
    open: openKvs,
    peers: {},
    figureOf: ({ cpuMicrosPerOp }) => cpuMicrosPerOp,
  });
}

/** The part of `server.cpu-micros-put` that the event loop's thread takes, which bounds the rate. */
function mainThreadMicros(): Measure {
  return onKvs("server.main-thread-micros-put", "µs", async (subject, context) => {
    const operations = context.operations(100_000);
    const before = mainThreadMicrosOf(subject.pid);
    const sample = await subject.run({ operation: "put", callers: 512, operations });
    return { ...sample, value: (mainThreadMicrosOf(subject.pid) - before) / operations };
  });
}

/** The main thread's time for a request of one of 64 connections, with a network thread and without. */
function withThread(operation: KeyLoad["operation"], operations: number): Measure {
  return keyValueLoad({
    id: `server.thread-micros-${operation}.64`,
    unit: "µs",
    better: "less",
    operation,
    callers: 64,
    operations,
    open: openWithThread,
    peers: { plain: openWithoutThread },
    figureOf: ({ cpuMicrosPerOp }) => cpuMicrosPerOp,
  });
}

/** Rates and latencies where most calls miss the cache. Each sample touches more pages than the cache holds. */
function beyondCache(): Measure[] {
  const open = openKvsBeyondCache;
  const rates = (["get", "put"] as const).map((operation) =>
    keyValueLoad({
      id: `server.uncached-${operation}.512`,
      unit: "1/s",
      operation,
      callers: 512,
      operations: 50_000,
      open,
      peers: {},
    }),
  );
  const lookup = onKvs("server.uncached-latency-get.1", "ms", medianOfGets, open);
  return [...rates, lookup, onKvs("server.uncached-txn-p99-ms.1", "ms", p99Of(1, 4000), open)];
}

async function medianOfGets(subject: KvsKeyValues, context: RunContext): Promise<Sample> {
  const operations = context.operations(15_000);
  const sample = await subject.run({ operation: "get", callers: 1, operations });
  return { ...sample, value: sample.p50! };
}

function transactions(callers: number, count: number): Measure {
  return onKvs(`server.txn-p99-ms.${callers}`, "ms", p99Of(callers, count));
}

type Run = (subject: KvsKeyValues, context: RunContext) => Promise<Sample>;

/** Two reads and two writes in a transaction, each a question and an answer. */
function p99Of(callers: number, count: number): Run {
  return async ({ database, keys, pid }, context) => {
    const sample = await runCallers(
      callers,
      context.operations(count),
      (index) =>
        database.transaction((tx) =>
          readAndWrite(tx, keyAt(2 * index, keys), keyAt(2 * index + 1, keys)),
        ),
      pid,
    );
    return { ...sample, value: sample.p99! };
  };
}

/** A time of one server with the keys, without a peer. */
function onKvs(
  id: string,
  unit: Measure["unit"],
  run: Run,
  open: (context: RunContext) => Promise<KvsKeyValues> = openKvs,
): Measure {
  let subject: KvsKeyValues;
  return {
    id,
    unit,
    better: "less",
    prepare: async (context) => {
      subject = await context.subjects.open(open, context);
      return { type: "ready", dispose: () => context.subjects.release(subject) };
    },
    run: (context) => run(subject, context),
  };
}

async function readAndWrite(tx: Transaction, a: string, b: string): Promise<void> {
  const found = [await tx.get(a), await tx.get(b)];
  assert(!found.includes(undefined), "every key that is read is there");
  await tx.put(a, VALUE);
  await tx.put(b, VALUE);
}
