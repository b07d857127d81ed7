import { type Environment, isKvsError } from "@kvs/env";
import { type HostedDatabase, type ReadReplicaStatus } from "@kvs/protocol";
import { type Simulation } from "@kvs/sim";
import { ReadReplica, type ReadReplicaOptions } from "../../src/nodes/read-replica.ts";
import { Server } from "../../src/server/server.ts";
import {
  type ClusterWorld,
  type ClusterWorldOptions,
  programOf,
  withNodes,
} from "../replication/cluster-world.ts";

export interface ReplicaSetup extends Partial<Omit<ReadReplicaOptions, "store" | "tls">> {
  /** Also its place in the simulated network. */
  readonly region?: string;
}

/** A cluster, and read replicas on hosts of their own. */
export interface ReplicaWorld extends ClusterWorld {
  /**
   * Starts a replica, or starts it again after a power cut, and waits until it listens. It gets a new token at its first
   * start unless the setup has one.
   *
   * @throws what it was refused with.
   */
  readonly start: (host: string, setup?: ReplicaSetup) => Promise<void>;
  /** Ends a replica's process as a signal does. */
  readonly stop: (host: string) => Promise<void>;
  readonly replica: (host: string) => ReadReplica;
  readonly server: (host: string) => Server;
  /** The database "app" of a replica. */
  readonly replicated: (host: string) => Promise<HostedDatabase>;
  readonly token: () => Promise<string>;
  /** The replicas in the leader's status. */
  readonly listed: () => Promise<readonly ReadReplicaStatus[]>;
  /** Waits until the leader lists exactly these replicas, with these sources. */
  readonly untilListed: (sources: Readonly<Record<string, string>>) => Promise<void>;
  /** Waits until these replicas have all that the leader has now. */
  readonly caughtUp: (...hosts: readonly string[]) => Promise<void>;
  /** How many copies a replica has installed in its directory. */
  readonly copies: (host: string) => number;
}

export function withReplicas(
  options: ClusterWorldOptions,
  body: (world: ReplicaWorld) => Promise<void>,
): Promise<Simulation> {
  return withNodes(options, (world) => {
    const running = new Map<string, { replica: ReadReplica; server: Server }>();
    const hosts = new Set<string>();
    const leader = async () => world.node(await world.leader());
    const token = async (): Promise<string> => (await (await leader()).addNode({})).token;
    const replica = (host: string): ReadReplica => running.get(host)!.replica;
    const listed = async () => (await leader()).status().replicas ?? [];
    const start = async (host: string, setup: ReplicaSetup = {}): Promise<void> => {
      const own = hosts.has(host) || "token" in setup ? setup : { ...setup, token: await token() };
      const refusals: unknown[] = [];
      const main = async (environment: Environment): Promise<void> => {
        try {
          running.set(host, await serve(environment, host, own, options));
        } catch (error) {
          if (!isKvsError(error)) throw error;
          refusals.push(error);
        }
      };
      running.delete(host);
      if (setup.region !== undefined) world.simulation.network.place(setup.region, [host]);
      if (hosts.has(host)) {
        world.simulation.host(host).crash();
        world.simulation.host(host).restart(main);
      } else world.simulation.addHost(host, { main });
      hosts.add(host);
      while (!running.has(host) && refusals.length === 0) await world.sleep(10);
      if (refusals.length > 0) throw refusals[0];
    };
    return body({
      ...world,
      start,
      replica,
      server: (host) => running.get(host)!.server,
      token,
      listed,
      stop: async (host) => {
        await replica(host).handOver();
        await running.get(host)!.server.close();
        await replica(host).close();
        world.simulation.host(host).kill();
      },
      replicated: (host) => replica(host).open("app"),
      untilListed: (sources) =>
        world.until(async () => {
          const found = (await listed()).map(({ name, source }) => [name, source]);
          return found.join() === Object.entries(sources).join();
        }),
      caughtUp: async (...all) => {
        const { publishedTs } = (await leader()).store;
        await world.until(() => all.every((host) => replica(host).replica.version >= publishedTs));
      },
      copies: (host) => Number(/\d*$/.exec(replica(host).statePath)![0]),
    });
  });
}

async function serve(
  world: Environment,
  host: string,
  { region, ...setup }: ReplicaSetup,
  { tls: tlsOf, newer }: ClusterWorldOptions,
): Promise<{ replica: ReadReplica; server: Server }> {
  const environment = programOf(world, Number(newer?.has(host) ?? false));
  const tls = tlsOf?.(host, environment);
  const replica = await ReadReplica.open(environment, {
    name: host,
    address: `${host}:5000`,
    seeds: ["n1:5000"],
    location: region === undefined ? {} : { region },
    store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
    tls,
    ...setup,
  });
  const serving = { databases: replica, clusterControl: replica, host, nodeId: replica.name };
  return { replica, server: await Server.start(environment, { ...serving, tls, insecure: true }) };
}
