import { type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { ensureProgram } from "../debian.ts";
import { endChild, startChild } from "./child-process.ts";
import { EtcdCluster } from "./etcd-cluster.ts";
import { KvsCluster, leaderOf } from "./kvs-cluster.ts";
import { KvsServer } from "./kvs-server.ts";

const SLOW_SYNCS = import.meta.resolve("@kvs/chaos-tool/slow-syncs");
/** The default of KVS's client. etcd's writes get the same. */
const TIMEOUT_MS = 10_000;
const POLL_MS = 50;

/** Three nodes at their default settings, with a client. Disposing of it kills them. */
export interface StressedCluster extends AsyncDisposable {
  put(key: string): Promise<unknown>;
  /** Waits until there is a leader. */
  leader(): Promise<{ readonly pid: number; readonly term: number }>;
  /** Makes each sync of every node take this much longer. Call it once. */
  slowDisks(syncMs: number): Promise<void>;
}

export async function startKvs(folder: string): Promise<StressedCluster> {
  const file = join(folder, "sync-ms");
  const cluster = await KvsCluster.start(folder, false, (data, ...flags) =>
    KvsServer.startWith(data, slowSyncVariables(file), ...flags),
  );
  const database = await connect(cluster.url("app"));
  return {
    put: (key) => database.kv.put(key, key),
    leader: async () => {
      await database.kv.get("leader"); // a deposed leader cannot serve it without learning of its successor
      const { pid } = cluster.node(await leaderOf(database));
      return { pid, term: (await database.cluster().getClusterStatus()).term };
    },
    slowDisks: async (syncMs) => {
      writeFileSync(file, String(syncMs));
      await sleep(POLL_MS);
    },
    [Symbol.asyncDispose]: async () => {
      await database.close();
      await cluster.kill();
    },
  };
}

/** The environment of a server whose syncs are late by as many milliseconds as this file says. */
export function slowSyncVariables(file: string): NodeJS.ProcessEnv {
  return { NODE_OPTIONS: `--import=${SLOW_SYNCS}`, SLOW_SYNCS_FILE: file };
}

/** Why etcd cannot take part on this machine; `undefined` if it can. */
export function whyNoEtcd(): string | undefined {
  return ensureProgram("etcd", "etcd-server") ?? ensureProgram("strace", "strace");
}

export async function startEtcd(folder: string): Promise<StressedCluster> {
  const cluster = await EtcdCluster.start(folder, 3);
  if (typeof cluster === "string") throw new Error(cluster);
  const { endpoints, pids } = cluster;
  const tracers: ChildProcess[] = [];
  let turn = 0;
  return {
    put: async (key) => {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const body = { key: btoa(key), value: btoa(key) };
      // Like KVS's client, it tries other nodes until the timeout.
      while (!(await post(`${endpoints[turn++ % endpoints.length]}/v3/kv/put`, body, signal))) {
        await sleep(POLL_MS, undefined, { signal });
      }
    },
    leader: async () => {
      for (let at = 0; ; at = (at + 1) % endpoints.length) {
        const url = `${endpoints[at]}/v3/maintenance/status`;
        const status = await post<EtcdStatus>(url, {}, AbortSignal.timeout(TIMEOUT_MS));
        if (status !== undefined && status.leader === status.header.member_id) {
          return { pid: pids[at]!, term: Number(status.raftTerm) };
        }
      }
    },
    slowDisks: async (syncMs) => {
      tracers.push(...(await Promise.all(pids.map((pid) => delaySyncs(pid, syncMs)))));
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(tracers.map((tracer) => endChild(tracer, "SIGKILL")));
      await cluster.stop("SIGKILL");
    },
  };
}

interface EtcdStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
  readonly raftTerm: string;
}

/** Calls etcd's JSON gateway. `undefined` if that fails. */
function post<T = object>(url: string, body: object, signal: AbortSignal): Promise<T | undefined> {
  return fetch(url, { method: "POST", body: JSON.stringify(body), signal })
    .then((response) => (response.ok ? (response.json() as Promise<T>) : undefined))
    .catch(() => undefined);
}

/** Go makes system calls without a library that could be replaced, so a tracer delays them. */
async function delaySyncs(pid: number, syncMs: number): Promise<ChildProcess> {
  const calls = "fsync,fdatasync";
  const injection = [`--trace=${calls}`, `--inject=${calls}:delay_exit=${1000 * syncMs}`];
  const tracer = startChild("strace", ["-f", "-o", "/dev/null", ...injection, "-p", String(pid)], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const report = String((await once(tracer.stderr!, "data"))[0]);
  if (!report.includes("attached")) throw new Error(`etcd's syncs cannot be delayed: ${report}`);
  return tracer;
}
