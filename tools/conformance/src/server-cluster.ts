import { join } from "node:path";
import { type ConnectedDatabase } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { ServerProcess, connectPatiently } from "./server-process.ts";

const NODES = ["n1", "n2", "n3"];

/** Three servers in processes of their own that are one cluster. */
export class ServerCluster {
  readonly #servers: Map<string, ServerProcess>;

  private constructor(servers: Map<string, ServerProcess>) {
    this.#servers = servers;
  }

  /** Starts them on the data in a folder, each in one of its own. */
  static async start(folder: string, ...flags: string[]): Promise<ServerCluster> {
    const ports = await freePorts(NODES.length);
    const list = NODES.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join();
    const servers = await Promise.all(
      NODES.map(async (name, at) => {
        const node = ["--port", String(ports[at]), "--node-name", name, "--cluster-nodes", list];
        return [name, await ServerProcess.start(join(folder, name), ...node, ...flags)] as const;
      }),
    );
    return new ServerCluster(new Map(servers));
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

  /** Ends the process of whoever leads, as SIGKILL does. The others go on. */
  async killLeader(): Promise<void> {
    const client = await this.connect();
    let leader;
    while (leader === undefined) {
      await client.kv.get("anything"); // answered by a leader, which a busy machine may depose at once
      leader = await client.cluster().getLeader();
    }
    await this.#servers.get(leader.name)!.kill();
    this.#servers.delete(leader.name);
    await client.close();
  }

  /** Ends all in good order. */
  async stop(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.stop()));
  }
}
