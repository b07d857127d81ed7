import { type ChildProcess, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ensureFile, ensureProgram } from "../debian.ts";
import { endChild, startChild } from "./child-process.ts";
import { type EtcdCluster, GRPC_QUIET } from "./etcd-cluster.ts";
import type { FeedLoad } from "./kvs-feeds.ts";

const SOURCES = ["etcd-client.go", "etcd-feeds.go"].map((name) => join(import.meta.dirname, name));
/** Where Debian puts libraries of Go, and the one that is needed. */
const LIBRARIES = "/usr/share/gocode";
const LIBRARY = join(LIBRARIES, "src/go.etcd.io/etcd/clientv3");
/** All that etcd's client needs is compiled the first time. */
const BUILD_TIMEOUT_MS = 5 * 60_000;

/** What etcd-client.go is asked for. */
export interface EtcdRequest {
  readonly operation: "get" | "put";
  readonly callers: number;
  readonly operations: number;
  readonly keys: number;
  /** From one key to the next. */
  readonly stride: number;
  readonly value: string;
}

/** What it answers. */
export interface EtcdAnswer {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** One client of etcd, the one in Go, in a process of its own. */
export class EtcdClient {
  readonly #process: ChildProcess;
  readonly #answers: AsyncIterator<string>;

  /** @param program What {@link buildEtcdClient} made. */
  constructor(program: string, endpoints: readonly string[]) {
    this.#process = startChild(program, [endpoints.join()], {
      stdio: ["pipe", "pipe", "inherit"],
      env: { ...process.env, ...GRPC_QUIET },
    });
    this.#answers = createInterface({ input: this.#process.stdout! })[Symbol.asyncIterator]();
  }

  /** Has a sample taken; one at a time. @throws Error if the client ended instead. */
  async sample(request: EtcdRequest | FeedLoad): Promise<EtcdAnswer> {
    this.#process.stdin!.write(`${JSON.stringify(request)}\n`);
    const line = await this.#answers.next();
    if (line.done === true) throw new Error("the client of etcd ended without an answer");
    return JSON.parse(line.value) as EtcdAnswer;
  }

  async close(): Promise<void> {
    await endChild(this.#process);
  }
}

/**
 * Compiles the client, unless it is there.
 *
 * @param program Where it goes.
 * @returns Why there is none, or `undefined`.
 */
export function buildEtcdClient(program: string): string | undefined {
  if (existsSync(program)) return undefined;
  const missing = ensureProgram("go", "golang-go") ?? ensureFile(LIBRARY, "golang-etcd-server-dev");
  if (missing !== undefined) return missing;
  const built = spawnSync("go", ["build", "-o", program, ...SOURCES], {
    env: { ...process.env, GO111MODULE: "off", GOPATH: LIBRARIES },
    timeout: BUILD_TIMEOUT_MS,
    encoding: "utf8",
  });
  if (built.status === 0) return undefined;
  return `etcd's client in Go could not be built: ${built.stderr.trim().split("\n").at(-1) ?? ""}`;
}

/** The note of a row that is measured with this client. */
export function etcdNote({ version }: EtcdCluster): string {
  return `etcd ${version}, the newest that this Debian has, with its client in Go`;
}
