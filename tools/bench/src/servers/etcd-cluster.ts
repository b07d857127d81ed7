import { type ChildProcess, spawnSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ensureProgram } from "../debian.ts";
import { endChild, startChild } from "./child-process.ts";
import { keptPorts } from "./kept-ports.ts";

/** Else etcd and its client tell of every attempt to connect that came too early. */
export const GRPC_QUIET: Readonly<Record<string, string>> = {
  GRPC_GO_LOG_SEVERITY_LEVEL: "error",
};

/** A cluster that does not answer by then never will. */
const READY_TIMEOUT_MS = 60_000;
const POLL_MS = 50;

/** etcd with its defaults, which sync every write: nodes on this machine, each a process of its own. */
export class EtcdCluster {
  /** `3.4.23`, say. */
  readonly version: string;
  /** Addresses for clients. */
  readonly endpoints: readonly string[];
  readonly #processes: readonly ChildProcess[];

  private constructor(processes: readonly ChildProcess[], endpoints: readonly string[]) {
    this.#processes = processes;
    this.endpoints = endpoints;
    const { stdout } = spawnSync("etcd", ["--version"], { encoding: "utf8" });
    this.version = /etcd Version: (\S+)/.exec(stdout)?.[1] ?? "of unknown version";
  }

  /**
   * Starts the nodes of a folder, new ones or again, and waits until they answer.
   *
   * @returns Why there are none, if the program is missing and cannot be installed.
   */
  static async start(folder: string, count: number): Promise<EtcdCluster | string> {
    const missing = ensureProgram("etcd", "etcd-server");
    if (missing !== undefined) return missing;
    const ports = await keptPorts(folder, 2 * count);
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    const [endpoints, peers] = [urls.slice(0, count), urls.slice(count)];
    const members = peers.map((url, at) => `n${at + 1}=${url}`).join();
    const processes = endpoints.map((endpoint, at) =>
      spawnNode({
        name: `n${at + 1}`,
        "data-dir": join(folder, `n${at + 1}`),
        "listen-client-urls": endpoint,
        "advertise-client-urls": endpoint,
        "listen-peer-urls": peers[at]!,
        "initial-advertise-peer-urls": peers[at]!,
        "initial-cluster": members,
        logger: "zap",
        "log-level": "error",
      }),
    );
    const cluster = new EtcdCluster(processes, endpoints);
    try {
      await Promise.all(endpoints.map(untilHealthy));
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** In the order of `endpoints`. */
  get pids(): readonly number[] {
    return this.#processes.map(({ pid }) => pid!);
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    await Promise.all(this.#processes.map((each) => endChild(each, signal)));
  }
}

function spawnNode(settings: Readonly<Record<string, string>>): ChildProcess {
  const parameters = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  return startChild("etcd", parameters, {
    stdio: ["ignore", "ignore", "inherit"],
    env: { ...process.env, ...GRPC_QUIET },
  });
}

/** A node is healthy once it knows a leader and can have a write decided. */
async function untilHealthy(endpoint: string): Promise<void> {
  const endMs = performance.now() + READY_TIMEOUT_MS;
  while (performance.now() < endMs) {
    const response = await fetch(`${endpoint}/health`).catch(() => undefined);
    if (response?.ok === true) return;
    await sleep(POLL_MS);
  }
  throw new Error(`etcd was not ready after ${READY_TIMEOUT_MS} ms`);
}
