import { join } from "node:path";
import { type ConnectedDatabase } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { ServerProcess, connectPatiently } from "./server-process.ts";

const NODES = ["n1", "n2", "n3"];

/** Three servers in processes of their own that are one cluster. */
export class ServerCluster {
  readonly #servers: Map<string, ServerProcess> = new Map();
  readonly #startNode: (name: string) => Promise<ServerProcess>;

  private constructor(startNode: (name: string) => Promise<ServerProcess>) {
    this.#startNode = startNode;
  }

  /** Starts them on the data in a folder, each in one of its own. */
  static async start(folder: string, ...flags: string[]): Promise<ServerCluster> {
    const ports = await freePorts(NODES.length);
    const list = NODES.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join();
    const startNode = (name: string): Promise<ServerProcess> => {
      const port = String(ports[NODES.indexOf(name)]);
      const node = ["--port", port, "--node-name", name, "--cluster-nodes", list];
      return ServerProcess.start(join(folder, name), ...node, ...flags);
    };
    const cluster = new ServerCluster(startNode);
    const servers = await Promise.all(NODES.map(startNode));
    for (const [at, name] of NODES.entries()) cluster.#servers.set(name, servers[at]!);
    return cluster;
  }

  /** Starts a node again that was killed. */
  async restart(name: string): Promise<void> {
    this.#servers.set(name, await this.#startNode(name));
  }

  /** Of the nodes that live. */
  get ports(): number[] {
    return [...this.#servers.values()].map(({ port }) => port);
  }

  connect(database = "default"): Promise<ConnectedDatabase> {
    const hosts = this.ports.map((port) => `127.0.0.1:${port}`);
    return connectPatiently(`kvs://${hosts.join()}/${database}`);
  }

  /** The term of the leader. It grows with each election. */
  async term(): Promise<number> {
    await using client = await this.connect();
    await client.kv.get("anything"); // answered by a leader
    return (await client.cluster().getClusterStatus()).term;
  }

  /** Ends the process of whoever leads, as SIGKILL does, and returns its name. The others go on. */
  async killLeader(): Promise<string> {
    const client = await this.connect();
    let leader;
    while (leader === undefined) {
      await client.kv.get("anything"); // answered by a leader, which a busy machine may depose at once
      leader = await client.cluster().getLeader();
    }
    await this.#servers.get(leader.name)!.kill();
    this.#servers.delete(leader.name);
    await client.close();
    return leader.name;
  }

  /** Ends all in good order. */
  async stop(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.stop()));
  }
}
