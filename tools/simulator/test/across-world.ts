import { type ClientOptions, type ConnectedDatabase, connectWith } from "@kvs/client";
import { ACROSS, newestFormat } from "@kvs/codec";
import { type Environment, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { openDatabase } from "@kvs/query/engine";
import { NodeSource, ReplicatedNode, Server } from "@kvs/server";
import { Simulation } from "@kvs/sim";

const STORE = { memoryBytes: 1 << 20, segmentBytes: 64 << 10 };

export interface AcrossSetup {
  /** The nodes of each cluster. Default: the servers `a` and `b`. */
  readonly clusters?: readonly (readonly string[])[];
  /** Whether each cluster has the others as its peers. Default: true. */
  readonly hasPeers?: boolean;
  /** Nodes whose program knows only the formats before that of transactions across stores. */
  readonly oldNodes?: readonly string[];
}

/** Runs a body on a simulated host beside some clusters. */
export async function withClusters(
  setup: AcrossSetup,
  body: (world: AcrossWorld) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const world = new AcrossWorld(simulation, setup);
  let isDone = false;
  simulation.addHost("client", {
    main: async (environment) => {
      world.environment = environment;
      await body(world);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 200_000 });
  if (!isDone) throw new Error("the body did not end within 200 virtual seconds");
}

export class AcrossWorld {
  readonly simulation: Simulation;
  readonly nodes: Map<string, ReplicatedNode> = new Map();
  /** The data directory with which a node starts next. Default: `data`. */
  readonly paths: Map<string, string> = new Map();
  environment!: Environment;
  readonly #setup: AcrossSetup;
  readonly #clusters: NonNullable<AcrossSetup["clusters"]>;

  constructor(simulation: Simulation, setup: AcrossSetup) {
    this.simulation = simulation;
    this.#setup = setup;
    this.#clusters = setup.clusters ?? [["a"], ["b"]];
    for (const name of this.#clusters.flat())
      simulation.addHost(name, { main: (environment) => this.#serve(environment, name) });
  }

  /** Connects to the cluster of this node. */
  async connect(
    name: string,
    options?: ClientOptions,
    database = "app",
  ): Promise<ConnectedDatabase> {
    await this.until(async () => this.#clusterOf(name).every((each) => this.nodes.has(each)));
    const url = `kvs://${this.#clusterOf(name).join()}/${database}`;
    return connectWith(this.environment, url, { allowPlainCredentials: true, ...options });
  }

  open(path: string): Promise<Database> {
    return openDatabase(this.environment, path, STORE);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  async until(holds: () => Promise<boolean>): Promise<void> {
    while (!(await holds())) await this.sleep(100);
  }

  restart(name: string): void {
    this.nodes.delete(name);
    this.simulation.host(name).crash();
    this.simulation.host(name).restart();
  }

  #clusterOf(name: string): readonly string[] {
    return this.#clusters.find((names) => names.includes(name))!;
  }

  async #serve(given: Environment, name: string): Promise<void> {
    const { hasPeers = true, oldNodes } = this.#setup;
    const furtherFormats =
      oldNodes?.includes(name) === true ? ACROSS.format - 1 - newestFormat(given.hooks) : 0;
    const hooks: Environment["hooks"] = {
      buggify: (site) => given.hooks.buggify(site),
      probe: (state) => given.hooks.probe(state),
      hasMutant: (mutant) => given.hooks.hasMutant(mutant),
      furtherFormats,
    };
    const environment = { ...given, hooks };
    const own = this.#clusterOf(name);
    const others = hasPeers ? this.#clusters.flat().filter((each) => !own.includes(each)) : [];
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: name, nodes: own.map((host) => ({ name: host, host, port: 5000 })) },
      store: { ...STORE, path: this.paths.get(name) ?? "data" },
      acrossPeers: others.map((host) => new NodeSource(environment, { address: `${host}:5000` })),
    });
    const served = { databases: node, clusterControl: node, peers: node, nodeId: name };
    await Server.start(environment, { ...served, host: name, insecure: true });
    this.nodes.set(name, node);
  }
}
