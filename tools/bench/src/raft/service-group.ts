import { type ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "@kvs/server-app/testing";
import { memoryOf } from "../process-memory.ts";
import { type Sample } from "../sample.ts";
import { endChild, startChild } from "../servers/child-process.ts";

const HOST = join(import.meta.dirname, "service-host.ts");
const POLL_MS = 20;

export interface GroupOptions {
  /** Whether the nodes use `openService`, or `openReplica`. */
  readonly type: "service" | "replica";
  /** A file that is the state of a service on disk. Absent: the state is a counter in memory. */
  readonly statePath?: string;
}

export interface HostOptions extends GroupOptions {
  readonly self: number;
  readonly path: string;
  readonly ports: readonly number[];
}

export type HostRequest =
  | { readonly type: "load"; readonly callers: number; readonly operations: number }
  | { readonly type: "start-load"; readonly callers: number }
  | { readonly type: "status" | "snapshot" | "catch-up" | "stop-load" };

export interface HostResponse {
  readonly leader: number | undefined;
  readonly term: number;
  readonly sample?: Sample | undefined;
}

/** Three processes that are one Raft group, and a fourth that may join. */
export class ServiceGroup implements AsyncDisposable {
  readonly #folder: string;
  readonly #options: GroupOptions & Pick<HostOptions, "ports">;
  readonly #children = new Map<number, ChildProcess>();

  private constructor(folder: string, options: GroupOptions & Pick<HostOptions, "ports">) {
    this.#folder = folder;
    this.#options = options;
  }

  static async found(folder: string, options: GroupOptions): Promise<ServiceGroup> {
    const ports = await freePorts(4);
    const group = new ServiceGroup(mkdtempSync(join(folder, "service-")), { ...options, ports });
    await Promise.all([1, 2, 3].map((self) => group.start(self)));
    return group;
  }

  async start(self: number): Promise<void> {
    const options: HostOptions = { ...this.#options, self, path: this.#pathOf(self) };
    const child = startChild(process.execPath, [HOST, JSON.stringify(options)], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#children.set(self, child);
    await responseOf(child);
  }

  /** One request at a time for each node. */
  ask(node: number, request: HostRequest): Promise<HostResponse> {
    const child = this.#children.get(node)!;
    child.send(request);
    return responseOf(child);
  }

  async leader(): Promise<number> {
    for (; ; await sleep(POLL_MS)) {
      const { leader } = await this.ask(1, { type: "status" });
      if (leader !== undefined) return leader;
    }
  }

  /** Whether a node with a state on disk has written that state from a snapshot. */
  hasRestored(node: number): boolean {
    return existsSync(`${this.#pathOf(node)}.state`);
  }

  #pathOf(node: number): string {
    return join(this.#folder, `node-${node}`);
  }

  /** The most memory that any node has had resident. */
  peakMb(): number {
    return Math.max(...[...this.#children.values()].map(({ pid }) => memoryOf(pid!).peakMb));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#children.values()].map((child) => endChild(child)));
    rmSync(this.#folder, { recursive: true });
  }
}

function responseOf(child: ChildProcess): Promise<HostResponse> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Error("a node of the group has ended"));
    child.once("exit", onExit).once("message", (response: HostResponse) => {
      child.off("exit", onExit);
      resolve(response);
    });
  });
}
