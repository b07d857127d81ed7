/** What tenants cost each other, and what an idle one costs the server. */
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { Sandbox } from "@kvs/chaos-tool/loads";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { hashesOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { type Executor, SCRAM_ITERATIONS_MIN, scramVerifier } from "@kvs/protocol/internal";
import { runCallers } from "../load.ts";
import { memoryOf } from "../process-memory.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { percentileOf } from "../statistics.ts";
import { type Measure } from "../suite.ts";

const PASSWORD = "the password of the benchmark";
const PATIENT = { timeoutMs: 120_000 };
const LOUD_DOCUMENTS = 100_000;
const LOUD_REQUESTS_PER_SECOND = 1000;
const QUIET_DOCUMENTS = 1000;
const QUIET_REQUESTS = 3000;
/** Until the loud tenant has used up the burst that its quota allows, and after it has stopped. */
const SETTLE_MS = 500;
const IDLE_TENANTS = 10_000;
/** Until the last storage is measured, and the last usage reported. */
const IDLE_MS = 12_000;

export function tenantMeasures(): Measure[] {
  return [quietTenant(), longestWait(), idleTenants()];
}

/** The quiet tenant makes one request at a time: a get, a find by an index, a put. loud-tenant.ts is the other. */
function quietTenant(): Measure {
  let quiet: ConnectedDatabase;
  let loud: Worker;
  const p99 = async (requests: number): Promise<number> => {
    const items = quiet.collection("items");
    const latenciesMs: number[] = [];
    for (let at = 0; at < requests; at++) {
      const [n, beganMs] = [at % QUIET_DOCUMENTS, performance.now()];
      if (at % 3 === 0) await quiet.kv.get(`key-${n}`);
      else if (at % 3 === 1) await items.findOne({ n });
      else await quiet.kv.put(`key-${n}`, at);
      latenciesMs.push(performance.now() - beganMs);
    }
    return percentileOf(latenciesMs, 99);
  };
  const tell = async (order: "start" | "stop", isQuick: boolean): Promise<void> => {
    loud.postMessage(order); // oxlint-disable-line unicorn/require-post-message-target-origin -- it is no window
    await once(loud, "message");
    if (!isQuick) await sleep(SETTLE_MS);
  };
  return {
    id: "cloud.quiet-tenant-p99-ratio",
    unit: "ratio",
    better: "less",
    prepare: async (context) => {
      const { server, root } = await startService(join(context.folder, "quiet-tenant"));
      const quotas = { requestsPerSecond: LOUD_REQUESTS_PER_SECOND };
      const { url } = await root.tenants().create("loud", { quotas });
      quiet = await connect((await root.tenants().create("quiet")).url, PATIENT);
      await fill(quiet, QUIET_DOCUMENTS);
      await quiet.collection("items").createIndex({ n: 1 });
      await using filling = await connect(url, PATIENT);
      await fill(filling, context.operations(LOUD_DOCUMENTS));
      loud = new Worker(join(import.meta.dirname, "loud-tenant.ts"), { workerData: url });
      const dispose = async (): Promise<void> => {
        await Promise.all([loud.terminate(), quiet.close(), root.close()]);
        await server.stop();
      };
      return { type: "ready", dispose };
    },
    run: async (context) => {
      const aloneMs = await p99(context.operations(QUIET_REQUESTS));
      await tell("start", context.isQuick);
      const besideMs = await p99(context.operations(QUIET_REQUESTS));
      await tell("stop", context.isQuick);
      return { value: besideMs / aloneMs, p99: besideMs };
    },
  };
}

/** The scenario `tenants` of `pnpm chaos`. A quick run has only its first import, and a warm-up would warm nothing. */
function longestWait(): Measure {
  return {
    id: "cloud.quiet-tenant-longest-ms",
    unit: "ms",
    better: "less",
    samples: 1,
    run: async ({ isQuick, isWarmUp }) => {
      if (isWarmUp) return { value: 1 };
      const { runTenantLoads } = await import("@kvs/chaos-tool/tenant-loads");
      const sandbox = Sandbox.create();
      try {
        const { violations, longestMs } = await runTenantLoads({
          sandbox,
          folder: "data",
          size: isQuick ? "least" : "full",
          wants: () => !isQuick,
          progress: (text) => void (isQuick || process.stderr.write(`${text}\n`)),
        });
        if (violations.length > 0) throw new Error(violations.join("\n"));
        return { value: longestMs };
      } finally {
        sandbox.clean();
      }
    },
  };
}

/** Each tenant has logged in, written a document and gone. The figure is the growth of resident memory, garbage and cache included. */
function idleTenants(): Measure {
  let sample = 0;
  return {
    id: "cloud.idle-tenant-kb",
    unit: "KB",
    better: "less",
    samples: 1,
    run: async (context) => {
      const { server, root } = await startService(join(context.folder, `idle-tenants-${sample++}`));
      try {
        const count = context.isWarmUp ? 1 : context.operations(IDLE_TENANTS);
        const before = memoryOf(server.pid).residentMb;
        // With the usual hash of a password, the client would take ten minutes.
        const environment = createNodeEnvironment();
        const hashes = hashesOf(environment);
        const verifier = await scramVerifier(
          hashes,
          environment.random,
          PASSWORD,
          SCRAM_ITERATIONS_MIN,
        );
        const { executor } = root as unknown as { readonly executor: Executor };
        await runCallers(8, count, async (at) => {
          const name = `tenant-${at}`;
          const change = {
            action: "create",
            name,
            verifier,
            quotas: { storageBytes: 1 << 30 },
          } as const;
          await executor.execute({ type: "changeTenant", change }, {});
          await using db = await connect(server.url(name), {
            user: name,
            password: PASSWORD,
            ...PATIENT,
          });
          await db.collection("items").insertOne({ n: at });
        });
        if (count === IDLE_TENANTS) await sleep(IDLE_MS);
        const grownMb = memoryOf(server.pid).residentMb - before;
        const beganMs = performance.now();
        await root.tenants().create("one-more");
        // `p50` has the time that creating one more tenant takes.
        return { value: Math.max(1, grownMb * 1024) / count, p50: performance.now() - beganMs };
      } finally {
        await root.close();
        await server.stop();
      }
    },
  };
}

async function startService(
  folder: string,
): Promise<{ server: KvsServer; root: ConnectedDatabase }> {
  const server = await KvsServer.start(folder);
  await using anonymous = await connect(server.url("default"), PATIENT);
  await anonymous.users().create("root", { password: PASSWORD, roles: ["admin"] });
  const root = await connect(server.url("default"), {
    user: "root",
    password: PASSWORD,
    ...PATIENT,
  });
  return { server, root };
}

async function fill(db: ConnectedDatabase, count: number): Promise<void> {
  for (let from = 0; from < count; from += 1000) {
    const length = Math.min(1000, count - from);
    const items = Array.from({ length }, (_, at) => ({ n: from + at, note: "x".repeat(100) }));
    await db.collection("items").insertMany(items);
  }
}
