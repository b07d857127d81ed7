import { createRandom, type Environment, isKvsError, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import {
  type DiskCall,
  type DiskVerdict,
  SimStorage,
  Simulation,
  type SimulationOptions,
} from "@kvs/sim";
import { type StoreOptions } from "@kvs/txn";
import { ReplicatedNode, type ReplicatedNodeOptions } from "../../src/nodes/replicated-node.ts";
import {
  type ClusterRecovery,
  recoverCluster,
} from "../../src/replication/membership/recover-cluster.ts";
import { Server } from "../../src/server/server.ts";
import { type ServerOptions } from "../../src/server/server-options.ts";
import { type NetworkTls } from "../../src/tls/network-tls.ts";
import { amongNodes } from "../../src/tls/node-network.ts";
import { type JoinOrder, Joining } from "./joining.ts";

export interface ClusterWorldOptions extends Partial<SimulationOptions> {
  /** Default: n1, n2, n3. */
  readonly names?: readonly string[];
  readonly store?: Partial<StoreOptions>;
  readonly raft?: ReplicatedNodeOptions["raft"];
  readonly audit?: ServerOptions["audit"];
  readonly verify?: ServerOptions["verify"];
  /** Lower values for `hooks.threshold`, by name. */
  readonly thresholds?: Readonly<Record<string, number>>;
  readonly logBytesMax?: number;
  readonly followerHoldBytes?: number;
  readonly timing?: ReplicatedNodeOptions["timing"];
  readonly membership?: ReplicatedNodeOptions["membership"];
  /** By host; read at each start. */
  readonly locations?: Readonly<Record<string, ReplicatedNodeOptions["location"]>>;
  /** Asked before each call of a node's disk. */
  readonly onDiskCall?: (host: string, call: DiskCall) => DiskVerdict | undefined;
  /** Hosts whose program knows a format of data that the others do not; as of their next start. */
  readonly newer?: ReadonlySet<string>;
  /** Hosts with empty disks, on which nothing runs until a node joins there. Default: none. */
  readonly spares?: readonly string[];
  /** Asked at each start of a host. Default: nothing is backed up. */
  readonly backup?: (host: string, environment: Environment) => ReplicatedNodeOptions["backup"];
  /** Hosts whose program lacks so many of the newest formats of data; as of their next start. */
  readonly older?: ReadonlyMap<string, number>;
  /** Asked at each start of a host. Default: nothing is encrypted. */
  readonly tls?: (host: string, environment: Environment) => NetworkTls | undefined;
}

/** Nodes with real servers, replicas and disks, and a body that looks at them from inside. */
export interface ClusterWorld {
  readonly simulation: Simulation;
  /** Of the host on which the body runs. */
  readonly environment: Environment;
  /** A node that is at work. */
  readonly node: (name: string) => ReplicatedNode;
  readonly isAtWork: (name: string) => boolean;
  /** The database "app" of a node. */
  readonly app: (name: string) => Promise<HostedDatabase>;
  /** Waits for a leader that takes writes, other than `except`. Returns its name. */
  readonly leader: (except?: string) => Promise<string>;
  /** Waits until something holds, up to 30 virtual seconds. */
  readonly until: (isReached: () => boolean | Promise<boolean>) => Promise<void>;
  /**
   * Lets a node on a spare host join, and waits until it is at work there.
   *
   * @throws what it was refused with.
   */
  readonly join: (host: string, order: JoinOrder) => Promise<void>;
  /** The same without waiting: for who kills it meanwhile. */
  readonly beginJoin: (host: string, order: JoinOrder) => void;
  /** Makes a node that was crashed a cluster of its own, or only tells what that would mean. */
  readonly recover: (name: string, isDryRun: boolean) => Promise<ClusterRecovery>;
  /** Ends the process of a node as `kill -9` does. */
  readonly kill: (name: string) => void;
  /** Cuts the power: what was not synced is lost. */
  readonly crash: (name: string) => void;
  /** Cuts the power of a node, and puts an empty disk in the place of its own, which is returned. */
  readonly loseDisk: (name: string) => SimStorage;
  /** Where each node listens from its next start on, and what every node is told of the others then. */
  readonly ports: Map<string, number>;
  /** Starts a node again, and waits until it is at work. */
  readonly restart: (name: string) => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

const NAMES = ["n1", "n2", "n3"];
const PORT = 5000;

/** The node's role each time that it tells of a change of `isLeading`. One that hands over does so while it still leads. */
export function rolesAtChanges(node: ReplicatedNode): readonly string[] {
  const roles: string[] = [];
  node.onLeadership(() => roles.push(node.raft.role));
  return roles;
}

export async function withNodes(
  options: ClusterWorldOptions,
  body: (world: ClusterWorld) => Promise<void>,
): Promise<Simulation> {
  const {
    names = NAMES,
    spares = [],
    store = {},
    raft = {},
    logBytesMax,
    followerHoldBytes,
    timing = {},
    membership = {},
    locations,
    onDiskCall = () => undefined,
    newer,
    older,
    backup,
    tls: tlsOf,
    verify,
    thresholds,
    audit,
    ...simulationOptions
  } = options;
  const simulation = new Simulation({ seed: 1, ...simulationOptions });
  const nodes = new Map<string, ReplicatedNode>();
  const joining = new Joining();
  const ports = new Map([...names, ...spares].map((name) => [name, PORT]));
  const listed = () => names.map((name) => ({ name, host: name, port: ports.get(name)! }));
  const run = async (
    world: Environment,
    host: string,
    who: Pick<ReplicatedNodeOptions, "cluster" | "join" | "tls">,
  ): Promise<void> => {
    const environment = programOf(
      world,
      Number(newer?.has(host) ?? 0) - (older?.get(host) ?? 0),
      thresholds,
    );
    const node = await ReplicatedNode.open(environment, {
      ...who,
      store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20, ...store },
      raft,
      ...(logBytesMax !== undefined && { logBytesMax }),
      followerHoldBytes,
      timing,
      membership,
      location: locations?.[host],
      backup: backup?.(host, environment),
      onFailure: (error) => {
        environment.clock.defer(() => {
          throw error;
        });
      },
    });
    await Server.start(environment, {
      databases: node,
      clusterControl: node,
      peers: node,
      host,
      port: ports.get(host)!,
      nodeId: node.name,
      insecure: true,
      tls: who.tls,
      verify,
      audit,
    });
    nodes.set(host, node);
  };
  const mains = new Map<string, (environment: Environment) => Promise<void>>();
  for (const name of names) {
    mains.set(name, (environment) => {
      nodes.delete(name);
      const tls = tlsOf?.(name, environment);
      return run(environment, name, { cluster: { nodeName: name, nodes: listed() }, tls });
    });
  }
  for (const name of spares) {
    mains.set(name, async (environment) => {
      nodes.delete(name);
      const cluster = { nodeName: name, nodes: [{ name, host: name, port: PORT }] };
      joining.refusals.delete(name); // what its last process ended with
      const tls = tlsOf?.(name, environment);
      while (!nodes.has(name)) {
        const join = await joining.optionsFor(amongNodes(environment, tls), name);
        await joining.note(name, run(environment, name, { cluster, join, tls }));
      }
    });
  }
  for (const [name, main] of mains) {
    simulation.addHost(name, { main, onDiskCall: (call) => onDiskCall(name, call) });
  }
  let isDone = false;
  simulation.addHost("body", {
    main: async (environment) => {
      await body(worldOf(new Nodes({ simulation, environment, joining, nodes, mains, ports })));
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  if (!isDone) throw new Error("the body did not end within ten virtual minutes");
  return simulation;
}

/** The world of a program that knows so many more formats of data than this one. */
export function programOf(
  world: Environment,
  furtherFormats: number,
  thresholds?: ClusterWorldOptions["thresholds"],
): Environment {
  const { hooks } = world;
  if (furtherFormats === 0 && thresholds === undefined) return world;
  return {
    ...world,
    hooks: {
      ...hooks,
      furtherFormats,
      threshold: (name, usual) => thresholds?.[name] ?? usual,
    },
  };
}

/** So that a body may take what it needs of a world. */
function worldOf(nodes: Nodes): ClusterWorld {
  return {
    simulation: nodes.simulation,
    environment: nodes.environment,
    node: (name) => nodes.node(name),
    isAtWork: (name) => nodes.isAtWork(name),
    app: (name) => nodes.app(name),
    leader: (except) => nodes.leader(except),
    until: (isReached) => nodes.until(isReached),
    join: (host, order) => nodes.join(host, order),
    beginJoin: (host, order) => nodes.joining.begin(host, order),
    recover: (name, isDryRun) => nodes.recover(name, isDryRun),
    kill: (name) => nodes.kill(name),
    crash: (name) => nodes.crash(name),
    loseDisk: (name) => nodes.loseDisk(name),
    ports: nodes.ports,
    restart: (name) => nodes.restart(name),
    sleep: (ms) => nodes.sleep(ms),
  };
}

interface NodesDependencies {
  readonly simulation: Simulation;
  readonly environment: Environment;
  readonly joining: Joining;
  readonly nodes: Map<string, ReplicatedNode>;
  readonly ports: Map<string, number>;
  /** What runs on each host. */
  readonly mains: ReadonlyMap<string, (environment: Environment) => Promise<void>>;
}

class Nodes {
  readonly simulation: Simulation;
  readonly environment: Environment;
  readonly joining: Joining;
  readonly ports: Map<string, number>;
  readonly #mains: NodesDependencies["mains"];
  readonly #nodes: Map<string, ReplicatedNode>;

  constructor(deps: NodesDependencies) {
    this.#mains = deps.mains;
    this.simulation = deps.simulation;
    this.environment = deps.environment;
    this.joining = deps.joining;
    this.#nodes = deps.nodes;
    this.ports = deps.ports;
  }

  node(name: string): ReplicatedNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`${name} is not at work`);
    return node;
  }

  isAtWork(name: string): boolean {
    return this.#nodes.has(name);
  }

  app(name: string): Promise<HostedDatabase> {
    return this.node(name).open("app");
  }

  async leader(except?: string): Promise<string> {
    let found: string | undefined;
    await this.until(async () => {
      found = undefined;
      for (const name of this.#nodes.keys()) {
        if (name === except) continue;
        if (await this.#leads(name)) found = name;
      }
      return found !== undefined;
    });
    return found!;
  }

  async until(isReached: () => boolean | Promise<boolean>): Promise<void> {
    for (let left = 3000; left > 0; left--) {
      if (await isReached()) return;
      await this.sleep(10);
    }
    throw new Error("it did not come to hold within 30 virtual seconds");
  }

  async join(host: string, order: JoinOrder): Promise<void> {
    this.joining.begin(host, order);
    await this.until(() => this.#nodes.has(host) || this.joining.refusals.has(host));
    const refusal = this.joining.refusals.get(host);
    if (refusal !== undefined) throw refusal;
  }

  async recover(name: string, isDryRun: boolean): Promise<ClusterRecovery> {
    let found: ClusterRecovery | undefined;
    const host = this.simulation.host(name);
    host.restart(async (environment) => {
      found = await recoverCluster(environment, { path: "data", isDryRun });
    });
    await this.until(() => found !== undefined);
    host.kill();
    return found!;
  }

  kill(name: string): void {
    this.#nodes.delete(name);
    this.simulation.host(name).kill();
  }

  crash(name: string): void {
    this.#nodes.delete(name);
    this.simulation.host(name).crash();
  }

  loseDisk(name: string): SimStorage {
    this.crash(name);
    const host = this.simulation.host(name);
    const { storage } = host;
    host.replaceStorage(new SimStorage({ random: createRandom(1).split(name) }));
    return storage;
  }

  async restart(name: string): Promise<void> {
    this.simulation.host(name).restart(this.#mains.get(name));
    await this.until(() => this.#nodes.has(name));
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  /** Whether a node leads, and proves it. */
  async #leads(name: string): Promise<boolean> {
    const node = this.node(name);
    if (node.raft.role !== "leader") return false;
    try {
      await (await node.open("app")).inDoubt();
      return true;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return false;
    }
  }
}
