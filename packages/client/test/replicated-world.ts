import { type Environment, isKvsError, sleep } from "@kvs/env";
import { ReplicatedNode, Server, type ServerOptions } from "@kvs/server";
import { Simulation, type SimulationOptions } from "@kvs/sim";
import { type ClientOptions } from "../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";

export const NODES = ["n1", "n2", "n3"] as const;
export type NodeName = (typeof NODES)[number];

/** A whole cluster: real nodes, disks and clients. */
export interface ReplicatedWorld {
  readonly simulation: Simulation;
  /** Of the host of the clients. */
  readonly environment: Environment;
  readonly connect: (options?: ClientOptions) => Promise<ConnectedDatabase>;
  /** A node that is at work. */
  readonly node: (name: NodeName) => ReplicatedNode;
  readonly server: (name: NodeName) => Server;
  /** Who leads now; waits for somebody to do so. */
  readonly leader: () => Promise<NodeName>;
  /** Ends a process as `kill -9` does. */
  readonly kill: (name: NodeName) => void;
  /** Ends a process as it ends by itself: leadership moves first. */
  readonly stop: (name: NodeName) => Promise<void>;
  /** Starts a node again, and waits until it follows, or leads. */
  readonly restart: (name: NodeName) => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

interface Running {
  readonly node: ReplicatedNode;
  readonly server: Server;
}

export interface ReplicasOptions extends Partial<SimulationOptions> {
  readonly server?: Partial<ServerOptions>;
  /** What one node runs with. */
  readonly nodeOf?: (
    name: NodeName,
    environment: Environment,
  ) => Pick<ServerOptions, "compression"> & { readonly environment: Environment };
}

export async function withReplicas(
  { server, nodeOf, ...options }: ReplicasOptions,
  body: (world: ReplicatedWorld) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1, ...options });
  const running = new Map<NodeName, Running>();
  for (const name of NODES) {
    simulation.addHost(name, {
      main: async (given) => {
        const { environment, ...own } = nodeOf?.(name, given) ?? { environment: given };
        running.delete(name);
        running.set(name, await serve(environment, name, { ...server, ...own }));
      },
    });
  }
  let isDone = false;
  simulation.addHost("client", {
    main: async (environment) => {
      await body(worldOf(simulation, environment, running));
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  if (!isDone) throw new Error("the body did not end within ten virtual minutes");
}

async function serve(
  environment: Environment,
  name: NodeName,
  options?: Partial<ServerOptions>,
): Promise<Running> {
  const node = await ReplicatedNode.open(environment, {
    cluster: {
      nodeName: name,
      nodes: NODES.map((each) => ({ name: each, host: each, port: 5000 })),
    },
    store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
    raft: { snapshotEntries: 200, keptEntries: 50 },
    compression: options?.compression,
    onFailure: (error) => {
      throw error;
    },
  });
  const parts = { databases: node, clusterControl: node, peers: node, nodeId: name };
  const server = await Server.start(environment, {
    ...parts,
    host: name,
    insecure: true,
    ...options,
  });
  return { node, server };
}

function worldOf(
  simulation: Simulation,
  environment: Environment,
  running: Map<NodeName, Running>,
): ReplicatedWorld {
  const { clock } = environment;
  const until = async <T>(find: () => T | undefined): Promise<T> => {
    for (let left = 3000; left > 0; left--) {
      const found = find();
      if (found !== undefined) return found;
      await sleep(clock, 10);
    }
    throw new Error("it did not come to hold within 30 virtual seconds");
  };
  const findLeader = (): NodeName | undefined =>
    NODES.find((name) => running.get(name)?.node.raft.role === "leader");
  return {
    simulation,
    environment,
    connect: (options = {}) => connectWith(environment, "kvs://n1,n2,n3/app", options),
    node: (name) => running.get(name)!.node,
    server: (name) => running.get(name)!.server,
    leader: () => until(findLeader),
    kill: (name) => {
      running.delete(name);
      simulation.host(name).kill();
    },
    stop: async (name) => {
      const { node, server } = running.get(name)!;
      await node.handOver();
      await server.close().catch((error: unknown) => {
        if (!isKvsError(error)) throw error;
      });
      running.delete(name);
      simulation.host(name).kill();
    },
    restart: async (name) => {
      simulation.host(name).restart();
      await until(() => running.get(name)?.node.raft.leader);
    },
    sleep: (ms) => sleep(clock, ms),
  };
}
