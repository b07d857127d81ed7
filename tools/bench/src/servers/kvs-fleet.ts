import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { setPriority } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { leaderOf } from "./kvs-cluster.ts";
import { KvsServer } from "./kvs-server.ts";

/** A hundred nodes share one machine's memory and cores. */
export const FLEET_SETTINGS: readonly string[] = Object.entries({
  "--memory": "16MB",
  "--wal-segment-size": "4MB",
  "--network-thread": "off",
}).flat();
/** More nodes than this start no sooner together, and would keep the others from the processor. */
const STARTING_MAX = 4;
/** With an equal share among more replicas than this, the leader would not get to answer them. So they run at a lower priority. */
const CROWD = 30;
const CROWD_NICE = 10;
const POLL_MS = 200;
/** A state that is not reached by then never will be. */
const PATIENCE_MS = 600_000;

export interface FleetOptions {
  readonly voters: number;
  /** Whether each node serves MongoDB's drivers. */
  readonly hasGateways?: boolean;
  /** Flags for every node, in place of those that let a hundred fit on one machine. */
  readonly settings?: readonly string[];
}

/** Voters and any number of read replicas, each a process on this machine. They join with a shared secret, as pods do. */
export class KvsFleet implements AsyncDisposable {
  /** A client of the whole cluster. `start` sets it. */
  database!: ConnectedDatabase;
  readonly voters: readonly string[];
  /** The replicas that run, the oldest first. */
  readonly replicas: string[] = [];
  readonly #folder: string;
  readonly #options: FleetOptions;
  readonly #ports: number[] = [];
  readonly #flags = new Map<string, readonly string[]>();
  readonly #servers = new Map<string, KvsServer>();

  private constructor(folder: string, options: FleetOptions) {
    this.#folder = folder;
    this.#options = options;
    this.voters = Array.from({ length: options.voters }, (_, at) => `n${at + 1}`);
  }

  /** Founds a cluster in the region `home`, and waits for its leader. Each node logs into its own folder. */
  static async start(folder: string, options: FleetOptions): Promise<KvsFleet> {
    const fleet = new KvsFleet(folder, options);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "secret"), randomBytes(32).toString("hex"));
    const ports = await fleet.#takePorts(options.voters);
    const nodes = fleet.voters.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join();
    const factor = String(Math.max(2, options.voters));
    const flags = ["--cluster-nodes", nodes, "--replication-factor", factor, "--region", "home"];
    await Promise.all(fleet.voters.map((name, at) => fleet.#add(name, ports[at]!, flags)));
    fleet.database = await connect(fleet.url, { timeoutMs: PATIENCE_MS });
    await fleet.leader();
    return fleet;
  }

  /** Names the voters alone. */
  get url(): string {
    return `kvs://${this.#seeds}/default`;
  }

  node(name: string): KvsServer {
    return this.#servers.get(name)!;
  }

  folderOf(name: string): string {
    return join(this.#folder, name);
  }

  leader(): Promise<string> {
    return leaderOf(this.database);
  }

  /** Starts replicas until there are so many, and waits until all are listed. @param regionOf Gets the number of each. */
  async growTo(count: number, regionOf: (at: number) => string = () => "home"): Promise<void> {
    const ports = await this.#takePorts(count - this.replicas.length);
    const startEach = async (): Promise<void> => {
      for (let port = ports.pop(); port !== undefined; port = ports.pop()) {
        const at = this.#flags.size - this.voters.length;
        const flags = ["--read-replica", "--join", this.#seeds, "--region", regionOf(at)];
        this.replicas.push(`r${at}`);
        await this.#add(`r${at}`, port, flags);
        if (count > CROWD) setPriority(this.node(`r${at}`).pid, CROWD_NICE);
      }
    };
    const starting = Array.from({ length: STARTING_MAX }, startEach);
    await Promise.all(starting).finally(() => {
      ports.length = 0; // after a failure, no node may start behind the one that kills them all
      return Promise.allSettled(starting);
    });
    await this.untilListed();
  }

  /** The source of each ready replica, as the leader knows it. */
  async sources(): Promise<Map<string, string>> {
    const { replicas = [] } = await this.database.cluster().getClusterStatus();
    return new Map(replicas.map(({ name, source }) => [name, source]));
  }

  /** Waits until the leader lists the replicas that run, and no other. */
  untilListed(): Promise<void> {
    return until("the leader lists the replicas that run", async () => {
      const listed = await this.sources();
      return (
        listed.size === this.replicas.length && this.replicas.every((name) => listed.has(name))
      );
    });
  }

  /** Waits until every replica has all writes that were acknowledged before the call. */
  async untilCaughtUp(): Promise<void> {
    await this.database.kv.put("mark", Date.now());
    const { version } = (await this.database.kv.getEntry("mark"))!;
    for (const name of this.replicas) {
      await until(`${name} has caught up`, async () => {
        const answer = await fetch(`http://127.0.0.1:${this.node(name).port}/health`);
        const { follower } = (await answer.json()) as { follower: { version: number } };
        return follower.version >= version;
      });
    }
  }

  /** A client that asks this node alone. */
  connectTo(name: string): Promise<ConnectedDatabase> {
    const options = { directConnection: true, spreadReads: true, timeoutMs: PATIENCE_MS };
    return connect(this.node(name).url("default"), options);
  }

  /** Ends a node by SIGTERM, or by SIGKILL. */
  async end(name: string, how: "stop" | "kill"): Promise<void> {
    if (this.replicas.includes(name)) this.replicas.splice(this.replicas.indexOf(name), 1);
    await this.node(name)[how]();
  }

  /** Starts a node that was ended, with its data. */
  async restart(name: string): Promise<void> {
    if (!this.voters.includes(name)) this.replicas.push(name);
    await this.#launch(name);
  }

  /** Kills all nodes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.database.close();
    await Promise.all([...this.#servers.values()].map((server) => server.kill()));
  }

  get #seeds(): string {
    return this.#ports
      .slice(0, this.voters.length)
      .map((port) => `127.0.0.1:${port}`)
      .join();
  }

  async #takePorts(count: number): Promise<number[]> {
    const ports = await freePorts(count, this.#ports);
    this.#ports.push(...ports);
    return ports;
  }

  #add(name: string, port: number, flags: readonly string[]): Promise<void> {
    const files = [
      "--join-secret-file",
      join(this.#folder, "secret"),
      "--log-dir",
      join(this.#folder, "logs", name),
    ];
    const gateway = this.#options.hasGateways === true ? ["--mongodb-port", "0"] : [];
    this.#flags.set(name, [
      "--node-id",
      name,
      "--port",
      String(port),
      ...files,
      ...gateway,
      ...flags,
    ]);
    return this.#launch(name);
  }

  async #launch(name: string): Promise<void> {
    const settings = [...(this.#options.settings ?? FLEET_SETTINGS), ...this.#flags.get(name)!];
    this.#servers.set(name, await KvsServer.startProgram(this.folderOf(name), { settings }));
  }
}

/** @throws {Error} if the state is not reached within ten minutes. */
export async function until(
  what: string,
  isReached: () => boolean | Promise<boolean>,
): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await isReached())) {
    if (performance.now() > endMs) throw new Error(`waited in vain until ${what}`);
    await sleep(POLL_MS);
  }
}
