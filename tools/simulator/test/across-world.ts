import { type ClientOptions, type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Clock, type Environment, KvsError, sleep } from "@kvs/env";
import {
  type AcrossParty,
  type DataRequest,
  type Database,
  transactionAcross,
} from "@kvs/protocol";
import { openDatabase } from "@kvs/query/engine";
import { NodeSource, ReplicatedNode, Server } from "@kvs/server";
import { Simulation } from "@kvs/sim";

const STORE = { memoryBytes: 1 << 20, segmentBytes: 64 << 10 };

export interface AcrossSetup {
  /** The nodes of each cluster. Default: the servers `a` and `b`. */
  readonly clusters?: readonly (readonly string[])[];
  /** Whether each cluster has the others as its peers. Default: true. */
  readonly hasPeers?: boolean;
  /** The virtual time after which the body counts as stuck. Default: 200,000. */
  readonly untilMs?: number;
  /** Whether the timers of nodes fire late. Raft's ticks would otherwise take most of the time of a test that waits long. */
  readonly hasLateTimers?: boolean;
}

/** Stands between a party and the store `to`. It may send the request or not. */
export type Gate = (
  to: string,
  request: DataRequest,
  send: () => Promise<unknown>,
) => Promise<unknown>;

/** Adds 1 to the key `n` of each database. */
export function addOne(databases: readonly Database[], onRun = (): void => {}): Promise<void> {
  return transactionAcross(databases, async (transactions) => {
    onRun();
    for (const tx of transactions) await tx.put("n", ((await tx.get<number>("n")) ?? 0) + 1);
  });
}

export function counts(...databases: Database[]): Promise<number[]> {
  return Promise.all(databases.map(async (db) => (await db.kv.get<number>("n")) ?? 0));
}

export function lost(): KvsError {
  return new KvsError("CONNECTION_LOST", "the answer is lost", { outcome: "unknown" });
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
  await simulation.run({ until: () => isDone, untilMs: setup.untilMs ?? 200_000 });
  if (!isDone) throw new Error("the body did not end in its virtual time");
}

export class AcrossWorld {
  readonly simulation: Simulation;
  readonly nodes: Map<string, ReplicatedNode> = new Map();
  /** The data directory with which a node starts next. Default: `data`. */
  readonly paths: Map<string, string> = new Map();
  environment!: Environment;
  /** All requests from one cluster to another pass it. */
  peerGate: Gate = (_to, _request, send) => send();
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

  /** Cuts the power of a node. */
  crash(name: string): void {
    this.nodes.delete(name);
    this.simulation.host(name).crash();
  }

  restart(name: string): void {
    if (this.simulation.host(name).isAlive) this.crash(name);
    this.simulation.host(name).restart();
  }

  #peer(environment: Environment, host: string): AcrossParty {
    const source = new NodeSource(environment, { address: `${host}:5000` });
    const ask = (request: DataRequest): Promise<unknown> =>
      this.peerGate(host, request, () => source.ask(request));
    return { name: source.name, ask: ask as AcrossParty["ask"] };
  }

  #clusterOf(name: string): readonly string[] {
    return this.#clusters.find((names) => names.includes(name))!;
  }

  async #serve(given: Environment, name: string): Promise<void> {
    const { hasPeers = true } = this.#setup;
    const clock = this.#setup.hasLateTimers === true ? withLateTimers(given.clock) : given.clock;
    const environment = { ...given, clock };
    const own = this.#clusterOf(name);
    const others = hasPeers ? this.#clusters.flat().filter((each) => !own.includes(each)) : [];
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: name, nodes: own.map((host) => ({ name: host, host, port: 5000 })) },
      store: { ...STORE, path: this.paths.get(name) ?? "data" },
      acrossPeers: others.map((host) => this.#peer(environment, host)),
    });
    const served = { databases: node, clusterControl: node, peers: node, nodeId: name };
    await Server.start(environment, { ...served, host: name, insecure: true });
    this.nodes.set(name, node);
  }
}

/** Raft takes a timer that is more than 80 ms late for a process that stood still. */
function withLateTimers(clock: Clock): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    defer: (action) => clock.defer(action),
    schedule: (delayMs, action) =>
      clock.schedule(delayMs < 10 ? delayMs : Math.max(delayMs, 70), action),
  };
}
