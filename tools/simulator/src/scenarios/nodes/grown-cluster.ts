import { type ClientOptions, type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, sleep } from "@kvs/env";
import { CLUSTER_VERSION } from "@kvs/protocol";
import {
  ReplicatedNode,
  type ReplicatedNodeOptions,
  Server,
  type ServerOptions,
} from "@kvs/server";
import { Simulation, type SimulationKnobs } from "@kvs/sim";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { ClusterNotes } from "../cluster/cluster-notes.ts";
import { DATABASE } from "../cluster/node-process.ts";
import { verifyCopies } from "../cluster/verify-copies.ts";
import { newMemory, RaftJudge } from "../raft/raft-judge.ts";

/** The host of the run's script and of its clients. */
export const OPERATOR = "operator";

const FOUNDERS = 3;
const PORT = 5000;
/** Between two looks at a state. The judge looks as often: after each event, a hundred nodes would take hours. */
const LOOK_MS = 10;
const PATIENCE_MS = 60_000;
const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 18 };

export interface GrownOptions extends SeedOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly knobs?: SimulationKnobs;
  readonly node?: Pick<ReplicatedNodeOptions, "raft" | "compression">;
  /** Changes the world of a node's process, at each start. */
  readonly environmentOf?: (name: string, environment: Environment) => Environment;
  readonly storeOf?: (name: string) => ReplicatedNodeOptions["store"];
  readonly verify?: ServerOptions["verify"];
  /** Is called whenever a node has begun to serve. */
  readonly onStart?: (node: ReplicatedNode) => void;
}

/** Ends a script that cannot go on. The notes have the reason. */
class Stuck extends Error {}

/** Real servers with default timing: three found a cluster, and the others join it as a script says. */
export class GrownCluster {
  readonly simulation: Simulation;
  readonly notes: ClusterNotes;
  readonly names: readonly string[];
  /** Nodes that are at work. */
  readonly nodes: Map<string, ReplicatedNode> = new Map();
  readonly #options: GrownOptions;
  readonly #judge: RaftJudge;
  readonly #servers = new Map<string, Server>();
  readonly #figures = new Map<string, number[]>();

  constructor(options: GrownOptions) {
    const { seed, nodes, knobs, onTrace } = options;
    this.#options = options;
    this.simulation = new Simulation({
      seed,
      knobs: { buggify: false, traceLevel: onTrace === undefined ? "error" : "info", ...knobs },
      ...(onTrace && { onTrace }),
    });
    this.notes = new ClusterNotes(this.simulation);
    this.#judge = new RaftJudge(() => undefined);
    this.names = Array.from({ length: Math.max(FOUNDERS, nodes) }, (_, at) => `n${at + 1}`);
    for (const name of [...this.names, OPERATOR]) this.simulation.addHost(name);
  }

  /** The operator's world. */
  get environment(): Environment {
    return this.simulation.host(OPERATOR).environment;
  }

  /** The addresses of the nodes at work. */
  get addresses(): string[] {
    return [...this.nodes.keys()].map((name) => `${name}:${PORT}`);
  }

  get nowMs(): number {
    return this.simulation.nowMicros / 1000;
  }

  /** The node at work that takes writes in the latest term. */
  get leader(): ReplicatedNode | undefined {
    const leaders = [...this.nodes.values()].filter(({ isLeading }) => isLeading);
    return leaders.toSorted((one, other) => other.raft.core.term - one.raft.core.term)[0];
  }

  /** Founds the cluster, and runs a script until it ends or a promise is broken. */
  async run(script: () => Promise<void>): Promise<SeedResult> {
    const { simulation, notes } = this;
    const judge = this.#judge;
    let isDone = false;
    for (const name of this.names.slice(0, FOUNDERS)) this.#start(name, undefined);
    simulation.host(OPERATOR).start(async () => {
      try {
        await this.untilLed();
        await script();
      } catch (error) {
        if (!(error instanceof Stuck)) throw error;
      }
      isDone = true;
    });
    const violations = (): string[] => [...judge.violations, ...notes.violations];
    const until = (): boolean => isDone;
    while (!until() && violations().length === 0) {
      await simulation.run({ untilMs: this.nowMs + LOOK_MS, until });
      judge.check();
    }
    const { simulatedSeconds, faults, probes, hash } = simulation.result();
    return {
      violations: violations(),
      simulatedSeconds,
      operations: 0,
      faults: new Map(Object.entries(faults)),
      probes: new Map(Object.entries(probes)),
      buggifySites: new Map(),
      figures: this.#figures,
      hash,
    };
  }

  /** Notes a measurement. */
  figure(name: string, value: number): void {
    this.#figures.set(name, [...(this.#figures.get(name) ?? []), Math.round(value)]);
  }

  /** A client on the operator's host, which is told of the founders. */
  connect(options: ClientOptions = {}): Promise<ConnectedDatabase> {
    return connectWith(this.environment, this.#url, options);
  }

  /** Lets all other nodes join at once, and waits until they have the data. */
  async grow(): Promise<void> {
    await using database = await this.connect();
    const joiners = this.names.slice(FOUNDERS);
    const tokens = await Promise.all(joiners.map((name) => database.cluster().addNode({ name })));
    for (const [at, name] of joiners.entries()) this.#start(name, tokens[at]!.token);
    await this.until("all nodes join", () => {
      const members = this.leader?.status().members ?? [];
      return members.filter(({ hasJoined }) => hasJoined).length === this.names.length;
    });
    await this.untilCaughtUp(this.names);
  }

  /** Ends a process as `kill -9` does, or cuts its power. */
  lose(name: string, how: "kill" | "crash"): void {
    this.nodes.delete(name);
    this.simulation.host(name)[how]();
  }

  /** Ends a process in good order. */
  async stop(name: string): Promise<void> {
    const node = this.nodes.get(name)!;
    await node.handOver();
    await this.#servers.get(name)!.close();
    this.nodes.delete(name);
    await node.close();
    this.lose(name, "kill");
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  /** Waits for a state. One that does not come within a minute is a violation, and ends the script. */
  async until(promise: string, isReached: () => boolean): Promise<void> {
    const endMs = this.nowMs + PATIENCE_MS;
    while (!isReached()) {
      if (this.nowMs > endMs) {
        this.notes.broke(promise, `not within ${PATIENCE_MS} ms; ${this.leader?.raft.describe()}`);
        throw new Stuck();
      }
      await this.sleep(LOOK_MS);
    }
  }

  async untilLed(): Promise<ReplicatedNode> {
    await this.until("a leader is elected", () => this.leader !== undefined);
    return this.leader!;
  }

  /** Waits until these nodes follow the leader, and have applied what it has committed now. */
  async untilCaughtUp(names: readonly string[]): Promise<void> {
    const { commitIndex, term } = (await this.untilLed()).raft.core;
    await this.until("nodes catch up", () =>
      names.every((name) => {
        const core = this.nodes.get(name)?.raft.core;
        return core?.leader !== undefined && core.term >= term && core.appliedIndex >= commitIndex;
      }),
    );
  }

  /** Waits for work that has no time limit of its own, as `until` waits for a state. */
  async untilDone(promise: string, work: Promise<void>): Promise<void> {
    let isDone = false;
    await Promise.all([work.finally(() => (isDone = true)), this.until(promise, () => isDone)]);
  }

  /** The product must find that the nodes at work agree, and these read replicas or standby nodes with them. */
  verify(followers: readonly string[] = []): Promise<void> {
    const copies = { addresses: this.addresses, names: [...this.nodes.keys(), ...followers] };
    return this.untilDone(
      "a verification ends",
      verifyCopies(this.environment, this.notes, copies),
    );
  }

  get #url(): string {
    return `kvs://${this.#founders.map(({ host }) => `${host}:${PORT}`).join()}/${DATABASE}`;
  }

  get #founders(): ReplicatedNodeOptions["cluster"]["nodes"] {
    return this.names.slice(0, FOUNDERS).map((name) => ({ name, host: name, port: PORT }));
  }

  /** @param token `undefined` for a founder. */
  #start(name: string, token: string | undefined): void {
    const host = this.simulation.host(name);
    host.start(async (world) => {
      const environment = this.#options.environmentOf?.(name, world) ?? world;
      const alone = [{ name, host: name, port: PORT }];
      const node = await ReplicatedNode.open(environment, {
        ...this.#options.node,
        cluster: { nodeName: name, nodes: token === undefined ? this.#founders : alone },
        join: token === undefined ? undefined : this.#joinOptions(environment, name, token),
        store: this.#options.storeOf?.(name) ?? STORE,
        onFailure: (error) => host.failed(error),
      });
      const parts = {
        databases: node,
        clusterControl: node,
        peers: node,
        verify: this.#options.verify,
      };
      const place = { host: name, port: PORT, nodeId: name, insecure: true };
      this.#servers.set(name, await Server.start(environment, { ...parts, ...place }));
      this.nodes.set(name, node);
      this.#options.onStart?.(node);
      const id = node.raft.core.self;
      const isUp = (): boolean => this.nodes.get(name) === node;
      const unjudged = { machine: undefined, known: undefined, memory: newMemory() };
      this.#judge.members.set(id, { id, host: id, isUp, node: node.raft, ...unjudged });
    });
  }

  /** As `kvs-server --join` has them. */
  #joinOptions(
    environment: Environment,
    name: string,
    token: string,
  ): ReplicatedNodeOptions["join"] {
    const node = { token, name, address: `${name}:${PORT}`, version: CLUSTER_VERSION };
    return {
      seeds: this.#founders.map(({ host }) => `${host}:${PORT}`),
      ask: async (attempt, newestFormat) => {
        await using database = await connectWith(environment, this.#url, { timeoutMs: 30_000 });
        return await database.cluster().joinCluster({ ...node, attempt, newestFormat });
      },
    };
  }
}
