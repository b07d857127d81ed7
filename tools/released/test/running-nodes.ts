import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type ClientOptions, type ConnectedDatabase, connect } from "@kvs/client";
import { BASELINE_FORMAT, type DocumentValue } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol/internal";
import { type ClusterNode } from "@kvs/server";
import {
  NODE_FLAGS,
  ServerProcess,
  THREAD_FLAGS,
  bundled,
  freePorts,
} from "@kvs/server-app/testing";
import { bundleProgram } from "../src/bundle-program.ts";
import { type Release, type ReleasedProgram } from "../src/released-program.ts";

/** What Node.js is given to start the server of a release: its own flags, and the file. */
export type ServerProgram = readonly [string, ...string[]];

/** The function `connect` of some release. */
export type Connect = (url: string, options?: ClientOptions) => Promise<ConnectedDatabase>;

/** Bundles the server of an unpacked release. */
export async function serverOf(
  program: ReleasedProgram,
  { format }: Release,
): Promise<ServerProgram> {
  const main = program.pathOf("apps/server/src/main.ts");
  const bundle = await bundleProgram(main, program.pathOf("bundle"));
  // The first release has no network thread.
  return [...NODE_FLAGS, bundle, ...(format > 1 ? THREAD_FLAGS : [])];
}

/** Today's kvsctl. */
export const KVSCTL: string =
  bundled("kvsctl.js") ??
  fileURLToPath(new URL("../../../apps/kvsctl/bin/kvsctl.js", import.meta.url));

/** Repeats what met a change of the leader: on a busy machine leadership may move at any moment. */
export async function whoeverLeads<T>(act: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await act();
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER")) throw error;
      await wait(20);
    }
  }
}

/**
 * A cluster of real processes on this machine, whose nodes can be started with one program and then with another.
 * Where no program is given, today's runs.
 */
export class RunningNodes implements AsyncDisposable {
  /** The client with which `join` and `whenWhole` ask the cluster. */
  connect: Connect = connect;
  readonly #folder: string;
  readonly #flagsOf: (name: string) => readonly string[];
  readonly #ports: Map<string, number>;
  /** What those who joined were told. */
  readonly #invitations = new Map<string, readonly string[]>();
  readonly #processes = new Map<string, ServerProcess>();

  private constructor(
    folder: string,
    ports: Map<string, number>,
    flagsOf: (name: string) => readonly string[],
  ) {
    this.#flagsOf = flagsOf;
    this.#folder = folder;
    this.#ports = ports;
  }

  /** @param flagsOf Further flags for each start of a node. */
  static async start(
    folder: string,
    names: readonly string[],
    program?: ServerProgram,
    flagsOf: (name: string) => readonly string[] = () => [],
  ): Promise<RunningNodes> {
    const free = await freePorts(names.length);
    const ports = new Map(names.map((name, at) => [name, free[at]!]));
    const nodes = new RunningNodes(folder, ports, flagsOf);
    await Promise.all(names.map((name) => nodes.start(name, program)));
    return nodes;
  }

  get names(): readonly string[] {
    return [...this.#ports.keys()];
  }

  get url(): string {
    return `kvs://${[...this.#ports.values()].map((port) => `127.0.0.1:${port}`).join()}/default`;
  }

  /** The list of the founders. */
  get founders(): readonly ClusterNode[] {
    return [...this.#ports].map(([name, port]) => ({ name, host: "127.0.0.1", port }));
  }

  /** The data directory of a node. */
  pathOf(name: string): string {
    return join(this.#folder, name);
  }

  /** The data format in each node's `node.json`, whose own numbers are higher by one. */
  get formats(): number[] {
    return this.names.map((name) => {
      const line = readFileSync(join(this.pathOf(name), "node.json"), "utf8");
      return (JSON.parse(line.slice(line.indexOf(" "))) as { format: number }).format - 1;
    });
  }

  /** Waits until a cluster of the previous release has raised its format, so that its upgrade can begin. */
  async whenOnBaseline(): Promise<void> {
    while (this.formats.some((format) => format < BASELINE_FORMAT)) await wait(20);
  }

  /** For a connection that begins with this node. */
  urlOf(name: string): string {
    return `kvs://127.0.0.1:${this.#ports.get(name)}/default`;
  }

  /** The log of a running node since its last start. */
  logOf(name: string): ServerProcess["log"] {
    return this.#processes.get(name)!.log;
  }

  /** The cluster as one node sees it. */
  async statusAt(name: string): Promise<ClusterStatus> {
    const url = `http://127.0.0.1:${this.#ports.get(name)}/cluster`;
    const response = await fetch(url, { headers: { connection: "close" } });
    return parseClusterStatus((await response.json()) as DocumentValue);
  }

  /** Lets the cluster take a new node in. @param more Further flags. */
  async join(name: string, program?: ServerProgram, more: readonly string[] = []): Promise<void> {
    await using database = await this.connect(this.url, { timeoutMs: PATIENCE_MS });
    const { token } = await database.cluster().addNode({ name });
    const seeds = [...this.#ports.values()].map((port) => `127.0.0.1:${port}`).join();
    this.#invitations.set(name, ["--join", seeds, "--join-token", token, ...more]);
    this.#ports.set(name, (await freePorts(1, [...this.#ports.values()]))[0]!);
    try {
      await this.start(name, program);
    } catch (error) {
      this.#ports.delete(name);
      throw error;
    }
  }

  /** Starts a node that does not run. @param more Further flags. */
  async start(name: string, program?: ServerProgram, more: readonly string[] = []): Promise<void> {
    const nodes = [...this.#ports].map(([each, port]) => `${each}=127.0.0.1:${port}`).join();
    const port = String(this.#ports.get(name));
    const who = this.#invitations.get(name) ?? ["--cluster-nodes", nodes];
    const flags = ["--port", port, "--node-id", name, "--log-entries", "100", ...who, ...more];
    flags.push(...this.#flagsOf(name));
    // Released nodes and clients must not be sent what they cannot read.
    if (program === undefined)
      flags.push("--network-compression", "fast", "--network-thread", "on");
    const options = { dataDir: this.pathOf(name), flags };
    this.#processes.set(
      name,
      await ServerProcess.start({ ...options, ...(program && { program }) }),
    );
  }

  async stop(name: string, signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    await this.#processes.get(name)!.stop(signal);
    this.#processes.delete(name);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((name) => this.stop(name)));
  }

  /** Ends what a test that failed left running. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((name) => this.stop(name, "SIGKILL")));
  }

  /** Waits until every node answers and has all that is decided, as the leader sees it. @returns Its name. */
  async whenWhole(): Promise<string> {
    await using database = await this.connect(this.url, { timeoutMs: PATIENCE_MS });
    for (;;) {
      const { commitIndex, members, leaderName } = await database.cluster().getClusterStatus();
      const isWhole = members.every((each) => each.isActive && each.matchIndex! >= commitIndex);
      if (isWhole && leaderName !== undefined) return leaderName;
      await wait(20);
    }
  }
}

/** Requests of tests may wait for as long as a busy machine takes. */
export const PATIENCE_MS = 240_000;
