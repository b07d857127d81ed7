import { type Environment, sleep } from "@kvs/env";
import { type ClusterStatus, type NodeRole, notLeader } from "@kvs/protocol/internal";
import { type ClusterControl, Server } from "@kvs/server";
import { type EngineDatabase, EngineDatabases, EngineStorage } from "@kvs/server/testing";
import { Simulation, type SimulationOptions } from "@kvs/sim";
import { type ClientOptions } from "../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";

const CLUSTER_URL = "kvs://n1,n2,n3/app";
const NAMES = ["n1", "n2", "n3"] as const;

export type NodeName = (typeof NAMES)[number];

export interface ClusterOptions extends Partial<SimulationOptions> {
  /** How long a write takes. Default: 2. */
  readonly commitMs?: number;
  readonly change?: (database: EngineDatabase, node: NodeName) => void;
  /** Whether nodes that do not lead refuse connections, too. Default: false. */
  readonly refusesHello?: boolean;
}

/**
 * Three nodes whose servers are real and whose replication is magic: they share what is committed, and
 * who leads is said by the test.
 */
export interface ClusterWorld {
  readonly simulation: Simulation;
  readonly environment: Environment;
  /** Requests that a node refused since it does not lead, by node. */
  readonly refused: Map<NodeName, number>;
  readonly storage: EngineStorage;
  /** The node that takes requests; `undefined`: none. */
  lead(node: NodeName | undefined): void;
  /** What a node takes for the leader, if not the one that is. */
  believe(node: NodeName, leader: NodeName | undefined): void;
  server(node: NodeName): Server;
  connect(url?: string, options?: ClientOptions): Promise<ConnectedDatabase>;
  sleep(ms: number): Promise<void>;
}

export async function withCluster(
  options: ClusterOptions,
  body: (world: ClusterWorld) => Promise<void>,
): Promise<void> {
  const {
    commitMs: _commitMs,
    change: _change,
    refusesHello: _refuses,
    ...simulationOptions
  } = options;
  const simulation = new Simulation({ seed: 1, ...simulationOptions });
  const nodes = new FakeCluster(options);
  let isDone = false;
  simulation.addHost("data", { main: (environment) => nodes.openData(environment) });
  for (const name of NAMES) {
    simulation.addHost(name, { main: (environment) => nodes.serve(environment, name) });
  }
  simulation.addHost("client", {
    main: async (environment) => {
      while (nodes.servers.size < NAMES.length) await sleep(environment.clock, 1);
      await body({
        simulation,
        environment,
        refused: nodes.refused,
        storage: nodes.storage,
        lead: (node) => nodes.lead(node),
        believe: (node, leader) => nodes.beliefs.set(node, leader),
        server: (node) => nodes.servers.get(node)!,
        connect: (url = CLUSTER_URL, clientOptions = {}) =>
          connectWith(environment, url, clientOptions),
        sleep: (ms) => sleep(environment.clock, ms),
      });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  if (!isDone) throw new Error("the body did not end within ten virtual minutes");
}

class FakeCluster {
  readonly refused = new Map<NodeName, number>();
  readonly beliefs = new Map<NodeName, NodeName | undefined>();
  readonly servers = new Map<NodeName, Server>();
  /** Nodes that somebody wanted to be taken out. */
  readonly gone: string[] = [];
  readonly storage = new EngineStorage();
  readonly #options: ClusterOptions;
  readonly #data = Promise.withResolvers<EngineDatabases>();
  #leader: NodeName | undefined = "n1";
  #term = 2;

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  lead(node: NodeName | undefined): void {
    this.#leader = node;
    this.#term++;
  }

  /** What the nodes share lives on a host of its own, which never fails. */
  async openData(environment: Environment): Promise<void> {
    const { commitMs = 2 } = this.#options;
    const databases = new EngineDatabases(environment, { storage: this.storage, commitMs });
    await databases.engine();
    this.#data.resolve(databases);
  }

  async serve(environment: Environment, name: NodeName): Promise<void> {
    const { change } = this.#options;
    const databases = await this.#data.promise;
    const server = await Server.start(environment, {
      databases: {
        open: async (database) => {
          if (this.#options.refusesHello === true) this.#check(name);
          const opened = await databases.open(database);
          change?.(opened, name);
          return this.#guard(opened, name);
        },
      },
      host: name,
      insecure: true,
      clusterControl: this.#control(name),
    });
    this.servers.set(name, server);
  }

  #check(name: NodeName): void {
    if (this.#leader === name) return;
    this.refused.set(name, (this.refused.get(name) ?? 0) + 1);
    const leader = this.beliefs.has(name) ? this.beliefs.get(name) : this.#leader;
    throw notLeader(leader && { name: leader, address: `${leader}:5000` });
  }

  /** The database, but every call is refused unless the node leads. */
  #guard<T extends object>(database: T, name: NodeName): T {
    return new Proxy(database, {
      get: (target, member) => {
        const value: unknown = Reflect.get(target, member, target);
        if (typeof value !== "function") return value;
        return (...given: unknown[]): unknown => {
          const isAsked = member === "begin" || member === "documents";
          if (isAsked || String(member).endsWith("Raw")) this.#check(name);
          const result: unknown = value.apply(target, given);
          if (member !== "begin") return result;
          return (result as Promise<object>).then((tx) => this.#guard(tx, name));
        };
      },
    });
  }

  #control(node: NodeName): ClusterControl {
    return {
      status: () => this.#status(node),
      transferLeadership: async (to) => {
        this.lead(to as NodeName);
        return to!;
      },
      addNode: async ({ name = "", ttlMs = 0 }) => {
        this.#check(node);
        return { token: `for ${name}`, expiresAtMs: ttlMs };
      },
      joinCluster: async ({ name, address }) => {
        this.#check(node);
        const members = [{ id: 4, name, address }];
        return { clusterId: 7, nodeId: 4, nodeName: name, isWitness: false, members };
      },
      leaveCluster: async (name) => {
        this.#check(node);
        this.gone.push(name);
      },
    };
  }

  #status(name: NodeName): ClusterStatus {
    const leaderName = this.beliefs.has(name) ? this.beliefs.get(name) : this.#leader;
    const role: NodeRole = this.#leader === name ? "leader" : "follower";
    const isKnown = role === "leader";
    return {
      clusterId: 7,
      nodeName: name,
      role,
      leaderName,
      term: leaderName === this.#leader ? this.#term : this.#term - 1, // its news are old
      commitIndex: this.storage.version,
      appliedIndex: this.storage.version,
      nextId: 4,
      members: NAMES.map((each, at) => ({
        id: at + 1,
        name: each,
        address: `${each}:5000`,
        role: "voter",
        isLeader: each === leaderName,
        hasJoined: true,
        matchIndex: isKnown ? this.storage.version : undefined,
        isActive: isKnown ? each !== "n3" : undefined,
      })),
    };
  }
}
