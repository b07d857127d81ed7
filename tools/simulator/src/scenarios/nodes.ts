/**
 * The life of a large cluster, under clients whose reads go to all nodes and whose answers are checked.
 *
 *   join       all but the three founders at once; the log is short, so each needs a snapshot
 *   partition  half of the nodes lose the others: once with a voter that follows, once with the leader
 *   upgrade    each node restarts with a newer program; then a feature is turned on that needs all of them
 *   verify     the product compares all copies, as it does again at the end
 *   loss       one node after the other dies for good, until three are left; then the dead ones are removed
 */
import { newestFormat } from "@kvs/codec/internal";
import { type Environment, type Random, pick, shuffle } from "@kvs/env/internal";
import { type ConnectedDatabase } from "@kvs/client";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { ClusterClient } from "./cluster/cluster-client.ts";
import { ClusterHistory } from "./cluster/cluster-history.ts";
import { findDifference, rowsOf } from "./cluster/replica-rows.ts";
import { ROLLING_FAULT } from "./cluster/rolling-restart.ts";
import { takeStep } from "./cluster/worker.ts";
import { createWorkloads } from "./cluster/workloads/workloads.ts";
import { GrownCluster } from "./nodes/grown-cluster.ts";
import { TrafficMeter } from "./nodes/traffic-meter.ts";

const NODES = 100;
const PARTITION_FAULT = "network.partition";
const LOSS_FAULT = "process.lost-for-good";

const CLIENTS = 3;
/** The mean pause of a client between two steps. */
const THINK_MS = 150;
/** Long enough for nodes without a leader to search for one, and to ask whether they are still members. */
const PARTITION_MS = 6000;
/** Between two losses. */
const LOSS_MS = 50;
const KNOBS = {
  registers: Array.from({ length: 8 }, (_, at) => `register-${at}`),
  readShare: 0.7,
  pauseMs: 3,
  timeoutMs: 10_000,
};

export const nodesScenario: Scenario = {
  name: "nodes",
  description: "a hundred servers join, are partitioned, upgraded, and lost one by one; minutes",
  faultKinds: [PARTITION_FAULT, ROLLING_FAULT, LOSS_FAULT],
  hasNodes: true,
  run: (seed, options) => new NodesRun(seed, options).run(),
};

class NodesRun {
  readonly #cluster: GrownCluster;
  readonly #history: ClusterHistory;
  readonly #random: Random;
  readonly #meter = new TrafficMeter();
  readonly #workloads = createWorkloads();
  readonly #upgraded = new Set<string>();
  readonly #wantsHistory: boolean;
  #isBusy = true;
  #steps = 0;

  constructor(seed: number, options: SeedOptions) {
    this.#cluster = new GrownCluster({
      ...options,
      seed,
      nodes: options.nodes ?? NODES,
      node: { raft: { snapshotEntries: 100, keptEntries: 50 } },
      environmentOf: (name, world) =>
        this.#meter.watch(name, this.#upgraded.has(name) ? newerProgram(world) : world),
    });
    const { simulation } = this.#cluster;
    this.#history = new ClusterHistory(() => simulation.nowMicros);
    this.#random = simulation.random.split("nodes");
    this.#wantsHistory = options.wantsHistory === true;
  }

  async run(): Promise<SeedResult> {
    const result = await this.#cluster.run(() => this.#live());
    const history = this.#history;
    return {
      ...result,
      violations: result.violations.length > 0 ? result.violations : history.violations(),
      operations: history.operations,
      ...(this.#wantsHistory && { history: history.lines() }),
    };
  }

  async #live(): Promise<void> {
    const cluster = this.#cluster;
    const database = await cluster.connect({ spreadReads: true });
    await this.#fill(database);
    const work = Array.from({ length: CLIENTS }, (_, at) => this.#work(database, at));
    await this.#phase("join", () => cluster.grow());
    await this.#phase("partition", () => this.#partition());
    await this.#phase("upgrade", () => this.#upgrade());
    await this.#compareReplicas();
    await this.#phase("verify", () => cluster.verify());
    await this.#phase("loss", () => this.#loseOneByOne());
    await this.#removeLost(database);
    this.#isBusy = false;
    await Promise.all(work);
    const client = this.#clientOf(database, "auditor");
    for (const workload of this.#workloads) {
      for (const lack of await workload.audit(client)) cluster.notes.broke("all is there", lack);
    }
    await this.#compareReplicas();
    await cluster.verify();
  }

  /** Writes until the leader's log does not begin with the first entry any more. */
  async #fill({ kv }: ConnectedDatabase): Promise<void> {
    const cluster = this.#cluster;
    for (let at = 0; (await cluster.untilLed()).raft.core.state.log.baseIndex === 0; at++) {
      await kv.put(["filler", at], "x".repeat(200));
      await cluster.sleep(5);
    }
  }

  async #work(database: ConnectedDatabase, number: number): Promise<void> {
    const client = this.#clientOf(database, `worker:${number}`);
    while (this.#isBusy) {
      if (await takeStep(client, this.#workloads)) this.#steps++;
      await this.#cluster.sleep(2 * THINK_MS * client.random.nextFloat());
    }
  }

  #clientOf(database: ConnectedDatabase, label: string): ClusterClient {
    const { environment, notes } = this.#cluster;
    const [history, random] = [this.#history, this.#random.split(label)];
    return new ClusterClient({ environment, database, history, notes, knobs: KNOBS, random });
  }

  /** Notes how long a phase takes, and what the nodes send each other in it, data included. */
  async #phase(name: string, body: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    const fromMs = cluster.nowMs;
    this.#meter.take();
    await body();
    const sentBytes = [...this.#meter.take().values()].reduce((all, by) => all + by.sentBytes, 0);
    cluster.figure(`${name}.ms`, cluster.nowMs - fromMs);
    cluster.figure(`${name}.kB-of-all-nodes`, sentBytes / 1000);
  }

  async #partition(): Promise<void> {
    const cluster = this.#cluster;
    const { names, simulation } = cluster;
    for (const hasLeader of [false, true]) {
      const { name: leader } = await cluster.untilLed();
      const voters = this.#voters();
      const voter = hasLeader ? leader : voters.find((name) => name !== leader)!;
      const learners = names.filter((name) => !voters.includes(name));
      const minority = [voter, ...shuffle(this.#random, learners).slice(0, learners.length >> 1)];
      const majority = names.filter((name) => !minority.includes(name));
      const fault = simulation.network.partition([minority, majority]);
      simulation.countFault(PARTITION_FAULT);
      await cluster.sleep(hasLeader ? PARTITION_MS : PARTITION_MS / 4);
      await this.#untilServed("the majority serves");
      fault.heal();
      await cluster.untilCaughtUp(names);
    }
  }

  async #upgrade(): Promise<void> {
    const cluster = this.#cluster;
    for (const name of shuffle(this.#random, [...cluster.names])) {
      await cluster.stop(name);
      this.#upgraded.add(name);
      cluster.simulation.countFault(ROLLING_FAULT);
      cluster.simulation.host(name).restart();
      await cluster.untilCaughtUp([name]);
    }
    const format = newestFormat(cluster.environment.hooks) + 1;
    await (await cluster.untilLed()).raiseFormat(format);
  }

  /** Nobody removes a node meanwhile. After the loss of a voter, the next waits until a learner has its vote. */
  async #loseOneByOne(): Promise<void> {
    const cluster = this.#cluster;
    for (const name of shuffle(this.#random, [...cluster.names]).slice(this.#voters().length)) {
      cluster.lose(name, pick(this.#random, ["kill", "crash"] as const));
      cluster.simulation.countFault(LOSS_FAULT);
      await cluster.sleep(LOSS_MS);
      await cluster.until(
        "a learner takes the place of a lost voter",
        () => cluster.leader !== undefined && !this.#voters().includes(name),
      );
    }
    await this.#untilServed("the last nodes serve");
  }

  async #removeLost(database: ConnectedDatabase): Promise<void> {
    const cluster = this.#cluster;
    for (const name of cluster.names.filter((each) => !cluster.nodes.has(each))) {
      await database.cluster().leaveCluster(name);
      await cluster.until("a lost node is removed", () => {
        return cluster.leader?.status().members.every((each) => each.name !== name) === true;
      });
    }
  }

  async #untilServed(promise: string): Promise<void> {
    const steps = this.#steps;
    await this.#cluster.until(promise, () => this.#steps > steps + CLIENTS);
  }

  #voters(): string[] {
    const { members } = this.#cluster.leader!.status();
    return members.filter(({ role }) => role === "voter").map(({ name }) => name);
  }

  /** Compares all nodes at work, key by key. Clients may go on: nodes are compared where they have come equally far. */
  async #compareReplicas(): Promise<void> {
    const cluster = this.#cluster;
    const found = new Map<number, { name: string; rows: ReadonlyMap<string, number> }>();
    await cluster.untilCaughtUp([...cluster.nodes.keys()]);
    for (const [name, { store }] of cluster.nodes) {
      const version = store.publishedTs;
      const rows = await rowsOf(store);
      if (store.publishedTs !== version) continue;
      const first = found.get(version) ?? { name, rows };
      found.set(version, first);
      if (first.name !== name) cluster.notes.probe("replicas-compared");
      const key = findDifference(first.rows, rows);
      if (key === undefined) continue;
      cluster.notes.broke("replicas are equal", `${first.name} and ${name} differ in ${key}`);
    }
  }
}

/** The world of a program that knows one more format of data. */
function newerProgram(world: Environment): Environment {
  const { hooks } = world;
  return {
    ...world,
    hooks: { ...hooks, furtherFormats: 1 },
  };
}
