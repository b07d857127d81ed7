import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { mainThreadMicrosOf } from "../cpu.ts";
import { type Operation, runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { keyTextOf } from "../stores/sample-pairs.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { EtcdClient, buildEtcdClient, etcdNote } from "./etcd-client.ts";
import { EtcdCluster } from "./etcd-cluster.ts";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { KvsCluster, leaderOf } from "./kvs-cluster.ts";
import { KvsServer } from "./kvs-server.ts";
import { RedisServer } from "./redis-server.ts";

const KEYS_FULL = 100_000;
const KEYS_QUICK = 1000;
/** What each key has. */
export const VALUE: string = "v".repeat(100);
const COUNTER = "counter";
/** Steps over the keys in an order that looks random and comes to each of them: a large prime. */
const STRIDE = 7_368_787;
/** Keys of one request while the keys are put there. */
const LOAD_BATCH = 1000;
const LOAD_CALLERS = 512;

/** What is asked of a server in one sample. */
export interface KeyLoad {
  /** All callers of `increment` add to one key. Only `kvsKeyValues` and Redis support it. */
  readonly operation: "get" | "put" | "increment";
  readonly callers: number;
  readonly operations: number;
}

/** A server, or a cluster, that holds the keys, and one client that all callers share. */
export interface KeyValues extends Subject {
  /** What a row says of it. */
  readonly note?: string;
  run(load: KeyLoad): Promise<Sample>;
}

/** One of ours. */
export interface KvsKeyValues extends KeyValues {
  readonly database: ConnectedDatabase;
  readonly keys: number;
  /** Whose processor time counts. */
  readonly pid: number;
}

/** Starts it, with the keys there; or tells why it cannot be had. */
export type OpenKeyValues = (context: RunContext) => Promise<KeyValues | string>;

export function keyCountOf({ isQuick }: RunContext): number {
  return isQuick ? KEYS_QUICK : KEYS_FULL;
}

/** The key of a number, at random among `count`. */
export function keyAt(index: number, count: number): string {
  return keyTextOf((index * STRIDE) % count);
}

/** One server with its defaults. */
export async function openKvs(
  context: RunContext,
): Promise<KvsKeyValues & { readonly port: number }> {
  const folder = join(context.folder, "kvs-keys");
  const isLoaded = existsSync(folder);
  const server = await KvsServer.start(folder);
  const database = await connect(server.url("app"));
  if (!isLoaded) await loadKvs(database, keyCountOf(context));
  return {
    ...kvsKeyValues(database, server.pid, keyCountOf(context), () => server.stop()),
    port: server.port,
  };
}

/** One server with ten times the keys, whose pages take about ten times its cache. */
export async function openKvsBeyondCache(context: RunContext): Promise<KvsKeyValues> {
  const folder = join(context.folder, "kvs-beyond-cache");
  const isLoaded = existsSync(folder);
  const keys = 10 * keyCountOf(context);
  const server = await KvsServer.start(folder, "--memory", "16MB");
  const database = await connect(server.url("app"));
  if (!isLoaded) await loadKvs(database, keys);
  return kvsKeyValues(database, server.pid, keys, () => server.stop());
}

/**
 * One server, and a connection for each caller, as with many processes of an application. The processor time of a sample
 * is that of the server's main thread.
 */
export function openKvsForMany(networkThread: "on" | "off"): OpenKeyValues {
  return async (context) => {
    const folder = join(context.folder, `kvs-thread-${networkThread}`);
    const isLoaded = existsSync(folder);
    const keys = keyCountOf(context);
    const server = await KvsServer.start(folder, "--network-thread", networkThread);
    const databases = [await connect(server.url("app"))];
    if (!isLoaded) await loadKvs(databases[0]!, keys);
    const run = async ({ operation, callers, operations }: KeyLoad): Promise<Sample> => {
      while (databases.length < callers) databases.push(await connect(server.url("app")));
      const idle = [...databases];
      const before = mainThreadMicrosOf(server.pid);
      const sample = await runCallers(callers, operations, async (index) => {
        const database = idle.pop()!;
        const key = keyAt(index, keys);
        await (operation === "get" ? database.kv.get(key) : database.kv.put(key, VALUE));
        idle.push(database);
      });
      const micros = mainThreadMicrosOf(server.pid) - before;
      return { ...sample, cpuMicrosPerOp: micros / Math.max(callers, operations) };
    };
    const close = async (): Promise<void> => {
      await Promise.all(databases.map((database) => database.close()));
      await server.stop();
    };
    return { run, close };
  };
}

/** One server that checks the role of its client, and records every write in its audit log, which it syncs periodically. */
export const openAuditedKvs: OpenKeyValues = (context) => {
  const folder = join(context.folder, "kvs-audited");
  const audit = ["--audit-dir", `${folder}-log`, "--audit-rules", "login,admin,denied,write"];
  return openAsWriter(context, folder, [...audit, "--audit-sync", "periodic"]);
};

/** One server with a continuous backup. */
export interface BackedUpKvs extends KvsKeyValues {
  backup(): Promise<BackupHealth>;
}

/** The member `backup` of a server's `/health`. */
interface BackupHealth {
  readonly state: string;
  readonly lag_seconds: number;
  readonly error?: string;
}

/** One server that backs up into a folder, and has its first full backup. */
export async function openBackedUpKvs(context: RunContext): Promise<BackedUpKvs> {
  const folder = join(context.folder, "kvs-backed-up");
  const isLoaded = existsSync(folder);
  const server = await KvsServer.start(folder, "--backup-to", `${folder}-target`);
  const database = await connect(server.url("app"));
  if (!isLoaded) await loadKvs(database, keyCountOf(context));
  await untilBackedUp(server);
  return {
    ...kvsKeyValues(database, server.pid, keyCountOf(context), () => server.stop()),
    backup: () => backupOf(server),
  };
}

/** Waits until the target has a full backup and every commit. */
export async function untilBackedUp(server: KvsServer): Promise<void> {
  for (;;) {
    const { state, lag_seconds } = await backupOf(server);
    if (state === "ok" && lag_seconds === 0) return;
    await sleep(20);
  }
}

async function backupOf(server: KvsServer): Promise<BackupHealth> {
  const answer = await fetch(`http://127.0.0.1:${server.port}/health`);
  const { backup } = (await answer.json()) as { backup: BackupHealth };
  if (backup.error !== undefined) throw new Error(`the backup fails with ${backup.error}`);
  return backup;
}

/** One server whose client has logged in as a user with a role. */
export const openKvsWithRoles: OpenKeyValues = (context) =>
  openAsWriter(context, join(context.folder, "kvs-roles"), []);

async function openAsWriter(
  context: RunContext,
  folder: string,
  flags: readonly string[],
): Promise<KvsKeyValues> {
  const isLoaded = existsSync(folder);
  const server = await KvsServer.start(folder, ...flags);
  const password = "for a server that lives a minute";
  if (!isLoaded) {
    await using first = await connect(server.url("app"));
    await loadKvs(first, keyCountOf(context));
    await first.users().create("admin", { password, roles: ["admin"] });
    await using admin = await connect(server.url("app"), { user: "admin", password });
    await admin.users().create("writer", { password, roles: ["write@app"] });
  }
  const database = await connect(server.url("app"), { user: "writer", password });
  return kvsKeyValues(database, server.pid, keyCountOf(context), () => server.stop());
}

/** One server that requires TLS. */
export const openTlsKvs: OpenKeyValues = async (context) => {
  const folder = join(context.folder, "kvs-tls");
  const certificates = `${folder}-certificates`;
  const isLoaded = existsSync(folder);
  for (const words of existsSync(certificates)
    ? []
    : [["create-authority"], ["create-node", "n1"]]) {
    execFileSync(process.execPath, [
      builtFile("kvsctl.js"),
      "certificate",
      ...words,
      "--dir",
      certificates,
    ]);
  }
  const server = await KvsServer.start(
    folder,
    "--network-encryption=required",
    `--tls-certificate-file=${join(certificates, "node-n1.pem")}`,
    `--tls-key-file=${join(certificates, "node-n1.key")}`,
  );
  const tls = { authority: readFileSync(join(certificates, "authority.pem")) };
  const database = await connect(server.url("app").replace("kvs:", "kvss:"), { tls });
  if (!isLoaded) await loadKvs(database, keyCountOf(context));
  return kvsKeyValues(database, server.pid, keyCountOf(context), () => server.stop());
};

/** Three servers with their defaults. The processor time is the leader's. */
export const openKvsCluster: OpenKeyValues = async (context) => {
  const folder = join(context.folder, "kvs-cluster");
  const isLoaded = existsSync(folder);
  const cluster = await KvsCluster.start(folder);
  const database = await connect(cluster.url("app"));
  if (!isLoaded) await loadKvs(database, keyCountOf(context));
  const { pid } = cluster.node(await leaderOf(database));
  return kvsKeyValues(database, pid, keyCountOf(context), () => cluster.stop());
};

export function kvsKeyValues(
  database: ConnectedDatabase,
  pid: number,
  keys: number,
  stop: () => Promise<void>,
): KvsKeyValues {
  const { kv } = database;
  return {
    database,
    keys,
    pid,
    run: (load) =>
      runLoad(load, pid, {
        get: (index) => kv.get(keyAt(index, keys)),
        put: (index) => kv.put(keyAt(index, keys), VALUE),
        increment: () => kv.increment(COUNTER),
      }),
    close: async () => {
      await database.close();
      await stop();
    },
  };
}

export async function loadKvs(database: Database, keys: number): Promise<void> {
  for (let from = 0; from < keys; from += LOAD_BATCH) {
    await database.kv.batch(
      Array.from({ length: LOAD_BATCH }, (_, at) => ({
        type: "put" as const,
        key: keyTextOf(from + at),
        value: VALUE,
      })),
    );
  }
}

/** Redis that syncs every write, with one connection. */
export const openRedis: OpenKeyValues = async (context) => {
  const folder = join(context.folder, "redis");
  const isLoaded = existsSync(folder);
  mkdirSync(folder, { recursive: true });
  const server = await RedisServer.start(folder);
  if (typeof server === "string") return server;
  const { client, pid } = server;
  const keys = keyCountOf(context);
  const operations = {
    get: (index: number) => client.get(keyAt(index, keys)),
    put: (index: number) => client.set(keyAt(index, keys), VALUE),
    increment: () => client.incr(COUNTER),
  };
  if (!isLoaded) await runCallers(LOAD_CALLERS, keys, operations.put);
  return {
    note: server.note,
    run: (load) => runLoad(load, pid, operations),
    close: () => server.stop(),
  };
};

function runLoad(
  { operation, callers, operations }: KeyLoad,
  pid: number,
  does: Readonly<Record<KeyLoad["operation"], Operation>>,
): Promise<Sample> {
  return runCallers(callers, operations, does[operation], pid);
}

/** So many nodes of etcd, started anew after the keys were put there: writes slow its reads down. */
export function openEtcd(nodes: number): OpenKeyValues {
  return async (context) => {
    const program = join(context.folder, "etcd-client");
    const missing = buildEtcdClient(program);
    if (missing !== undefined) return missing;
    const folder = join(context.folder, `etcd-${nodes}`);
    const keys = keyCountOf(context);
    if (!existsSync(folder)) {
      const loaded = await startEtcd(program, folder, { nodes, keys });
      if (typeof loaded === "string") return loaded;
      await loaded.run({ operation: "put", callers: LOAD_CALLERS, operations: keys });
      await loaded.close();
    }
    return startEtcd(program, folder, { nodes, keys });
  };
}

async function startEtcd(
  program: string,
  folder: string,
  { nodes, keys }: { readonly nodes: number; readonly keys: number },
): Promise<KeyValues | string> {
  const cluster = await EtcdCluster.start(folder, nodes);
  if (typeof cluster === "string") return cluster;
  const client = new EtcdClient(program, cluster.endpoints);
  return {
    note: etcdNote(cluster),
    run: async ({ operation, ...load }) => {
      if (operation === "increment") throw new Error("etcd has no increment");
      const answer = await client.sample({
        ...load,
        operation,
        keys,
        stride: STRIDE,
        value: VALUE,
      });
      return { value: answer.perSecond, p50: answer.p50Ms, p99: answer.p99Ms };
    },
    close: async () => {
      await client.close();
      await cluster.stop();
    },
  };
}
