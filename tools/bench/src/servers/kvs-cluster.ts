import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase } from "@kvs/client";
import { keptPorts } from "./kept-ports.ts";
import { KvsServer } from "./kvs-server.ts";
import { Relays } from "./relays.ts";

const NAMES = ["n1", "n2", "n3"] as const;
const POLL_MS = 20;

/** A node: what it is called, where it is reached and where it listens. */
interface Place {
  readonly name: string;
  readonly port: number;
  readonly listeningPort: number;
}

type Launch = (dataFolder: string, ...flags: readonly string[]) => Promise<KvsServer>;

/** Three servers as users run them, on this machine, that are one cluster. */
export class KvsCluster {
  readonly #folder: string;
  readonly #places: readonly Place[];
  readonly #relays: Relays | undefined;
  readonly #launch: Launch;
  readonly #servers = new Map<string, KvsServer>();

  private constructor(
    folder: string,
    places: readonly Place[],
    relays: Relays | undefined,
    launch: Launch,
  ) {
    this.#launch = launch;
    this.#folder = folder;
    this.#places = places;
    this.#relays = relays;
  }

  /**
   * Starts the nodes of a folder, new ones or again.
   *
   * @param hasRelays Whether nodes and clients reach a node through a relay in this process, which can
   *   swallow what is sent.
   * @param launch Starts each node.
   */
  static async start(
    folder: string,
    hasRelays = false,
    launch: Launch = (data, ...flags) => KvsServer.start(data, ...flags),
  ): Promise<KvsCluster> {
    const ports = await keptPorts(folder, hasRelays ? 2 * NAMES.length : NAMES.length);
    const [reached, listening] = [ports.slice(0, NAMES.length), ports.slice(-NAMES.length)];
    const relays = hasRelays ? await Relays.open(reached, listening) : undefined;
    const places = NAMES.map((name, at): Place => ({
      name,
      port: reached[at]!,
      listeningPort: listening[at]!,
    }));
    const cluster = new KvsCluster(folder, places, relays, launch);
    await Promise.all(NAMES.map((name) => cluster.startNode(name)));
    return cluster;
  }

  /** The address of a database on it. */
  url(database: string): string {
    return `kvs://${this.#places.map(({ port }) => `127.0.0.1:${port}`).join()}/${database}`;
  }

  node(name: string): KvsServer {
    return this.#servers.get(name)!;
  }

  /** Starts a node that does not run, and waits until it is ready. */
  async startNode(name: string): Promise<void> {
    const nodes = this.#places.map((each) => `${each.name}=127.0.0.1:${each.port}`).join();
    const { listeningPort } = this.#places.find((each) => each.name === name)!;
    const place = ["--port", String(listeningPort), "--cluster-nodes", nodes, "--node-name", name];
    this.#servers.set(name, await this.#launch(join(this.#folder, name), ...place));
  }

  /** Nothing reaches a node any more, nor anybody from it, and nobody is told. Needs relays. */
  swallow(name: string): void {
    const { pid, port } = this.node(name);
    this.#relays!.swallow(pid, port);
  }

  /** Everybody reaches everybody again. */
  mend(): void {
    this.#relays!.mend();
  }

  /** Lets all nodes stand still until `resume`. */
  pause(): void {
    for (const server of this.#servers.values()) server.pause();
  }

  resume(): void {
    for (const server of this.#servers.values()) server.resume();
  }

  /** Ends all as `kill -9` does. */
  async kill(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.kill()));
    this.#relays?.close();
  }

  /** Stops all in good order. */
  async stop(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.stop()));
    this.#relays?.close();
  }
}

/** The name of the node that leads, once there is one. */
export async function leaderOf(database: ConnectedDatabase): Promise<string> {
  for (;;) {
    const leader = await database.cluster().getLeader();
    if (leader !== undefined) return leader.name;
    await sleep(POLL_MS);
  }
}
