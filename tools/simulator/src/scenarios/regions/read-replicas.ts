import { type Environment, isKvsError, sleep } from "@kvs/env";
import { type HostedDatabase, type NodeLocation } from "@kvs/protocol";
import { ReadReplica, Server } from "@kvs/server/internal";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { DATABASE } from "../cluster/node-process.ts";

/** A supervisor starts a replica again after this long, if no leader has registered it. */
const RETRY_MS = 300;

export interface ReadReplicasDependencies {
  readonly fleet: ClusterFleet;
  readonly locations: ReadonlyMap<string, Required<NodeLocation>>;
  /** How many of its newest commits a replica keeps for those that it feeds. */
  readonly tailBytes: number | undefined;
  /** Runs in each process of a replica, on its database. */
  readonly read: (environment: Environment, database: HostedDatabase) => Promise<void>;
}

/** The hosts of a cluster's read replicas. Each waits until it is given a token. */
export class ReadReplicas {
  readonly names: readonly string[];
  readonly tokens: Map<string, string> = new Map();
  readonly #deps: ReadReplicasDependencies;
  readonly #running = new Map<
    string,
    { readonly replica: ReadReplica; readonly generation: number }
  >();

  constructor(names: readonly string[], deps: ReadReplicasDependencies) {
    this.names = names;
    this.#deps = deps;
    for (const name of names) {
      deps.fleet.deps.simulation.addHost(name, {
        main: (environment) => this.#run(name, environment),
      });
    }
  }

  /** `undefined` while it is down. */
  get(name: string): ReadReplica | undefined {
    const { isAlive, generation } = this.#deps.fleet.host(name);
    const running = this.#running.get(name);
    return isAlive && running?.generation === generation ? running.replica : undefined;
  }

  async #run(name: string, environment: Environment): Promise<void> {
    const { fleet, read } = this.#deps;
    let replica: ReadReplica | undefined;
    while (replica === undefined) {
      await sleep(environment.clock, environment.random.below(RETRY_MS));
      if (this.tokens.has(name)) replica = await this.#open(name, environment);
    }
    const place = { host: name, port: fleet.portOf(name), nodeId: name, insecure: true };
    await Server.start(environment, { databases: replica, clusterControl: replica, ...place });
    this.#running.set(name, { replica, generation: fleet.host(name).generation });
    await read(environment, await replica.open(DATABASE));
  }

  async #open(name: string, environment: Environment): Promise<ReadReplica | undefined> {
    const { fleet, locations, tailBytes } = this.#deps;
    const { nodes, store } = fleet.deps.knobs;
    const addressOf = (host: string): string => `${host}:${fleet.portOf(host)}`;
    try {
      return await ReadReplica.open(environment, {
        name,
        address: addressOf(name),
        seeds: nodes.map(addressOf),
        token: this.tokens.get(name),
        location: locations.get(name),
        store: { ...store, path: "data" },
        ...(tailBytes !== undefined && { tailBytes }),
        onFailure: (error) => {
          environment.clock.defer(() => {
            throw error;
          });
        },
      });
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER")) throw error;
      return undefined;
    }
  }
}
