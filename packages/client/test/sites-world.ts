import { type Environment, sleep } from "@kvs/env";
import {
  type ClusterStatus,
  type DatabaseExecutor,
  type DatabaseProvider,
  type SiteState,
} from "@kvs/protocol";
import { type ClusterControl, ReplicatedNode, Server } from "@kvs/server";
import { Simulation } from "@kvs/sim";
import { type ClientOptions } from "../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";

interface NodeSpec {
  readonly name: string;
  /** Its region in the simulated network. The client is in `us`. */
  readonly place?: string;
  readonly region?: string;
  readonly zone?: string;
}

interface SiteSpec {
  /** The first one leads. */
  readonly members: readonly NodeSpec[];
  readonly replicas?: readonly NodeSpec[];
}

/** Many real servers over one store for each site. What they report of their cluster is said by the test. */
export interface SitesWorld {
  readonly simulation: Simulation;
  /** The nodes that have answered a get. */
  readonly reads: Set<string>;
  /** The consistency that each get has named. */
  readonly levels: (string | undefined)[];
  /** By the index of the site. */
  readonly states: SiteState[];
  /** Makes the nodes list only these replicas, under a new version of the member list. */
  listReplicas(names: readonly string[]): void;
  connectionCount(): number;
  connect(url: string, options?: ClientOptions): Promise<ConnectedDatabase>;
  sleep(ms: number): Promise<void>;
}

export async function withSites(
  sites: readonly SiteSpec[],
  body: (world: SitesWorld) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const reads = new Set<string>();
  const levels: SitesWorld["levels"] = [];
  const states = sites.map((): SiteState => ({}));
  const servers: Server[] = [];
  let nodeCount = 0;
  let membersVersion = 0;
  let isListed = (_replica: NodeSpec): boolean => true;
  for (const [at, site] of sites.entries()) {
    const data = Promise.withResolvers<ReplicatedNode>();
    simulation.addHost(`data${at}`, { main: async (given) => data.resolve(await openData(given)) });
    for (const { name, place } of [...site.members, ...(site.replicas ?? [])]) {
      nodeCount++;
      if (place !== undefined) simulation.network.place(place, [name]);
      const status = (): ClusterStatus => {
        const replicas = site.replicas?.filter(isListed) ?? [];
        return Object.assign(statusOf({ ...site, replicas }, name), states[at]);
      };
      simulation.addHost(name, {
        main: async (environment) => {
          const databases = counted(await data.promise, (level) => {
            reads.add(name);
            levels.push(level);
          });
          const clusterControl = {
            status,
            get membersVersion(): number {
              return membersVersion;
            },
          } as ClusterControl;
          const options = { databases, clusterControl, host: name, insecure: true };
          servers.push(await Server.start(environment, options));
        },
      });
    }
  }
  let isDone = false;
  simulation.network.place("us", ["client"]);
  simulation.addHost("client", {
    main: async (environment) => {
      while (servers.length < nodeCount) await sleep(environment.clock, 10);
      await body({
        simulation,
        reads,
        levels,
        states,
        listReplicas: (names) => {
          isListed = ({ name }) => names.includes(name);
          membersVersion++;
        },
        connectionCount: () => servers.reduce((sum, each) => sum + each.connectionCount, 0),
        connect: (url, options) => connectWith(environment, url, options),
        sleep: (ms) => sleep(environment.clock, ms),
      });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  if (!isDone) throw new Error("the body did not end within ten virtual minutes");
}

function openData(environment: Environment): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, {
    cluster: { nodeName: "data", nodes: [{ name: "data", host: "data", port: 5000 }] },
    store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
  });
}

function counted(
  node: ReplicatedNode,
  onGet: (level: string | undefined) => void,
): DatabaseProvider {
  return {
    open: async (name) => {
      const database = await node.open(name);
      const { executor } = database as unknown as { executor: DatabaseExecutor };
      const execute = executor.execute.bind(executor);
      executor.execute = (request, context) => {
        if (request.type === "get") onGet(context.consistency?.consistency);
        return execute(request, context);
      };
      return database;
    },
  };
}

/** All sites have the same cluster id, as they do when their nodes have the same names. */
function statusOf({ members, replicas = [] }: SiteSpec, nodeName: string): ClusterStatus {
  const leaderName = members[0]!.name;
  const listed = ({ place: _place, ...node }: NodeSpec): NodeSpec & { address: string } => ({
    ...node,
    address: `${node.name}:5000`,
  });
  const progress = { hasJoined: true, matchIndex: undefined, isActive: undefined };
  return {
    clusterId: 7,
    nodeName,
    role: nodeName === leaderName ? "leader" : "follower",
    leaderName,
    // A promoted standby begins with a lower term and a shorter log.
    term: leaderName.startsWith("s") ? 1 : 9,
    commitIndex: 0,
    appliedIndex: leaderName.startsWith("s") ? 1 : 9,
    nextId: members.length + 1,
    members: members.map((member, at) => ({
      ...listed(member),
      ...progress,
      id: at + 1,
      role: "voter",
      isLeader: at === 0,
    })),
    replicas: replicas.map((replica) => ({ ...listed(replica), source: leaderName })),
  };
}
