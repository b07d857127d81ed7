import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { DemoNode } from "./demo-node.ts";
import type { DemoSecurity } from "./demo-security.ts";
import { once } from "node:events";
import { type Server, createServer } from "node:net";

export interface DemoOptions {
  readonly nodes: number;
  /** Whether it has TLS and login. */
  readonly secure?: boolean;
  /** Whether each node has a gateway for MongoDB's drivers. */
  readonly mongodb?: boolean;
}

/**
 * A throw-away cluster: each node a process on a free port of this machine, all data in a temporary
 * folder that is removed at the end.
 */
export class DemoCluster {
  /** Where the data and logs are. */
  readonly folder: string;
  readonly nodes: readonly DemoNode[];
  readonly security: DemoSecurity | undefined;
  readonly #mongodbPorts: readonly number[];

  private constructor(
    folder: string,
    ports: readonly number[],
    mongodbPorts: readonly number[],
    security?: DemoSecurity,
  ) {
    this.folder = folder;
    this.#mongodbPorts = mongodbPorts;
    this.security = security;
    const list = ports.map((port, at) => `${nameOf(at)}=127.0.0.1:${port}`).join(",");
    this.nodes = ports.map((port, at) => {
      const gateway = at < mongodbPorts.length ? [`--mongodb-port=${mongodbPorts[at]}`] : [];
      const flags = [...(security?.nodeFlags[at] ?? []), ...gateway];
      return new DemoNode({ name: nameOf(at), port, nodes: list, folder, flags });
    });
  }

  static async start({ nodes, secure, mongodb }: DemoOptions): Promise<DemoCluster> {
    const ports = await freePorts(mongodb === true ? 2 * nodes : nodes);
    const mongodbPorts = ports.splice(nodes);
    const folder = mkdtempSync(join(tmpdir(), "kvs-demo-"));
    if (secure !== true) return new DemoCluster(folder, ports, mongodbPorts);
    const { secureDemo } = await import("./demo-security.ts");
    return new DemoCluster(
      folder,
      ports,
      mongodbPorts,
      await secureDemo(
        folder,
        ports.map((_, at) => nameOf(at)),
      ),
    );
  }

  get url(): string {
    const scheme = this.security === undefined ? "kvs" : "kvss";
    return `${scheme}://${this.nodes.map(({ port }) => `127.0.0.1:${port}`).join(",")}/default`;
  }

  /** For MongoDB's drivers, if the nodes have gateways. */
  get mongodbUri(): string | undefined {
    const hosts = this.#mongodbPorts.map((port) => `127.0.0.1:${port}`).join(",");
    if (hosts === "") return undefined;
    return `mongodb://${hosts}/${this.security === undefined ? "" : "?tls=true"}`;
  }

  /** Who leads, if the nodes answer and agree on somebody. */
  async leader(): Promise<DemoNode | undefined> {
    try {
      await using database = await connect(this.url, {
        timeoutMs: 1000,
        name: "kvsctl-demo",
        tls: this.security?.tls,
      });
      const leader = await database.cluster().getLeader();
      return this.nodes.find(({ name }) => name === leader?.name);
    } catch (error) {
      if (isKvsError(error)) return undefined; // they are not there yet
      throw error;
    }
  }

  /** Stops the nodes in good order, and removes everything. */
  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Ends all nodes at once. */
  kill(): void {
    for (const node of this.nodes) node.kill();
  }
}

function nameOf(at: number): string {
  return `node${at + 1}`;
}

/** Ports of the loopback address that nobody listens on at the moment. */
async function freePorts(count: number): Promise<number[]> {
  const servers: Server[] = [];
  const ports: number[] = [];
  for (let at = 0; at < count; at++) {
    const server = createServer().listen(0, "127.0.0.1");
    servers.push(server); // held until all are found, so that each is another one
    await once(server, "listening");
    ports.push((server.address() as { readonly port: number }).port);
  }
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}
