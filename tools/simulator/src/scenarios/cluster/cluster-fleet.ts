/** The hosts of a cluster and of its clients, and what lives on them. */
import { type Environment, isKvsError, type MemoryBudget } from "@kvs/env";
import { type RaftObserver } from "@kvs/raft";
import { type ReplicatedNode } from "@kvs/server";
import { type SimHost, type SimStorage, type Simulation } from "@kvs/sim";
import { newMemory, RaftJudge } from "../raft/raft-judge.ts";
import { runClientHost } from "./client-host.ts";
import { type ClusterExtension } from "./cluster-extension.ts";
import { type ClusterHistory } from "./cluster-history.ts";
import { type ClusterKnobs } from "./cluster-knobs.ts";
import { type ClusterNotes } from "./cluster-notes.ts";
import { isDiskFailure } from "../transactions/transactions-life.ts";
import { runNode } from "./node-process.ts";
import { type Workload } from "./workload.ts";

/** A process that died of an error is started again after this long. */
const SUPERVISOR_MS = 300;
const FIRST_PORT = 5000;
const TAKE_SPACE: ReadonlySet<string> = new Set(["writeAt", "writeDurableAt", "allocate"]);
const NO_SPACE = { type: "error", code: "DISK_FULL" } as const;

export interface FleetDependencies {
  readonly knobs: ClusterKnobs;
  readonly simulation: Simulation;
  readonly judge: RaftJudge;
  readonly notes: ClusterNotes;
  readonly history: ClusterHistory;
  readonly workloads: readonly Workload[];
  readonly observer: RaftObserver | undefined;
  readonly extension: ClusterExtension | undefined;
}

export class ClusterFleet {
  readonly deps: FleetDependencies;
  /** Whether clients and operators are at work. */
  isBusy = true;
  /** What clients are doing, each with the environment of its process. */
  readonly steps: Set<{ readonly environment: Environment }> = new Set();
  /** Hosts that stay down, or cut off, in the phase of liveness. */
  readonly down: Set<string> = new Set();
  /** Nodes that are at work. */
  readonly nodes: Map<string, ReplicatedNode> = new Map();
  /** What requests hold of the memory of each node, where that is bounded. */
  readonly budgets: Map<string, MemoryBudget> = new Map();
  /** Disks of nodes that run without them, by mistake. */
  readonly unmounted: Map<string, SimStorage> = new Map();
  /** Nodes whose disks refuse each write, as full ones do that copy on write. */
  readonly full: Set<string> = new Set();
  /** Where nodes listen from their next start on, if they have moved. */
  readonly #ports = new Map<string, number>();
  /** Asks the process of a node to end in good order. */
  readonly stops: Map<string, () => void> = new Map();

  constructor(deps: FleetDependencies) {
    this.deps = deps;
  }

  /** The same cluster in another world, where nobody works with it. */
  inAnother(simulation: Simulation): ClusterFleet {
    const knobs = { ...this.deps.knobs, residents: 0 };
    const judge = new RaftJudge(() => undefined);
    const fleet = new ClusterFleet({ ...this.deps, knobs, judge, simulation });
    for (const [name, port] of this.#ports) fleet.#ports.set(name, port);
    fleet.isBusy = false;
    return fleet;
  }

  host(name: string): SimHost {
    return this.deps.simulation.host(name);
  }

  /** The disk of a node, wherever it is. */
  diskOf(name: string): SimStorage {
    return this.unmounted.get(name) ?? this.host(name).storage;
  }

  portOf(name: string): number {
    return this.#ports.get(name) ?? FIRST_PORT;
  }

  addressesOf(names: readonly string[]): string[] {
    return names.map((name) => `${name}:${this.portOf(name)}`);
  }

  /** A node gets another address: all that start later are told. */
  move(name: string): void {
    this.#ports.set(name, this.portOf(name) + 1);
  }

  addHosts(): void {
    const { simulation, knobs } = this.deps;
    for (const name of knobs.nodes) {
      simulation.addHost(name, {
        main: (environment) => runNode(this, name, environment),
        onDiskCall: ({ operation }) =>
          this.full.has(name) && TAKE_SPACE.has(operation) ? NO_SPACE : undefined,
      });
    }
    for (const name of knobs.clientHosts) {
      simulation.addHost(name, { main: (environment) => runClientHost(this, environment) });
    }
  }

  /** A process of a node starts: of the last one nothing is left. */
  forget(name: string): void {
    this.nodes.delete(name);
    this.stops.delete(name);
    this.deps.judge.members.delete(this.idOf(name));
  }

  /** A node is at work. */
  opened(name: string, node: ReplicatedNode): void {
    this.nodes.set(name, node);
    const host = this.host(name);
    const { generation } = host;
    const id = this.idOf(name);
    this.deps.judge.members.set(id, {
      id,
      host: id,
      isUp: () => host.isAlive && host.generation === generation && this.nodes.has(name),
      node: node.raft,
      machine: undefined,
      known: undefined,
      memory: newMemory(),
    });
  }

  /** The process of a node ends in good order, and another one starts. */
  closed(name: string): void {
    this.forget(name);
    const host = this.host(name);
    const { generation } = host;
    this.deps.simulation.after(1, () => {
      if (host.generation !== generation) return;
      host.kill();
      if (!this.down.has(name)) host.restart();
    });
  }

  /** Whether no client waits for anything; what dead ones waited for does not count. */
  get isIdle(): boolean {
    const living = this.deps.simulation.hosts.filter(({ isAlive }) => isAlive);
    const environments = new Set(living.map(({ environment }) => environment));
    return [...this.steps].every(({ environment }) => !environments.has(environment));
  }

  idOf(name: string): number {
    return this.deps.knobs.nodes.indexOf(name) + 1;
  }

  /** What an error means that ended a process: it starts again, unless it should not have ended. */
  onFailure(host: SimHost, error: unknown): "fail" | "kill" {
    const isRefused = this.unmounted.has(host.name) && isKvsError(error, "SERVER_LOST_DATA");
    if (!isKvsError(error) || (!isRefused && !isDiskFailure(error))) return "fail"; // a bug, not a fault
    this.deps.notes.probe(`ended-by.${error.code}`);
    this.forget(host.name);
    this.deps.simulation.after(SUPERVISOR_MS, () => {
      if (!host.isAlive && !this.down.has(host.name)) host.restart();
    });
    return "kill";
  }
}
