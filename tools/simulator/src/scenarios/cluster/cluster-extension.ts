import { type Environment } from "@kvs/env";
import { type ReplicatedNodeOptions } from "@kvs/server";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { type RunDriver } from "./run-driver.ts";
import { type Workload } from "./workload.ts";

/** What another scenario adds to the nodes, clients, faults and checks of a `ClusterRun`. */
export interface ClusterExtension {
  readonly workloads: readonly Workload[];
  /** True if votes move between the nodes. No node then stays down in the phase of liveness, since it may be needed. */
  readonly movesVotes?: boolean;
  /** The names of the read replicas. */
  readonly followers?: readonly string[];
  /** The codes of further errors that its clients may be told. */
  readonly refusals?: readonly string[];
  /** Called once, after the cluster's hosts were added and before any of them runs. */
  begin(fleet: ClusterFleet, driver: RunDriver): void;
  /** The options with which a process opens its node. */
  nodeOptions(
    name: string,
    environment: Environment,
    usual: ReplicatedNodeOptions,
  ): ReplicatedNodeOptions;
  /** Runs before the first fault. */
  prepare?(): Promise<void>;
  /** Starts the faults that last as long as the phase of safety. */
  startTroubles(): Trouble[];
  /** Lets its own hosts finish their work, once all is healed and the clients rest. */
  quiesce?(): Promise<void>;
  /** Runs when the cluster is healthy and has passed its own audits. It must leave the cluster healthy, for the last verification. */
  audit(): Promise<void>;
}

/** A source of faults that a nemesis does not know. */
export interface Trouble {
  stop(): void;
}
