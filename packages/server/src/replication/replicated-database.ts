import { type Clock, type Random, TurnBudget } from "@kvs/env";
import {
  type DatabaseExecutor,
  ExecutorDatabase,
  type Freshness,
  type HostedReplica,
  type NumberedWrite,
  type RawReads,
  RawView,
} from "@kvs/protocol";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type Replica } from "./replica.ts";
import { storedOwner } from "./sessions/session-table.ts";
import { ReplicatedExecutor } from "./replicated-executor.ts";
import { outcomeOf } from "./sessions/execute-retry.ts";

export interface ReplicatedDatabaseDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly replica: Replica;
  /** Makes the executor, from the database in the node's current engine. Default: a `ReplicatedExecutor`. */
  readonly executorOf?: (local: () => DatabaseExecutor, turns: TurnBudget) => DatabaseExecutor;
}

/** A database of a cluster, on one of its nodes. */
export class ReplicatedDatabase extends ExecutorDatabase implements HostedReplica {
  readonly #replica: Replica;

  constructor(
    name: string,
    { clock, random, replica, executorOf }: ReplicatedDatabaseDependencies,
  ) {
    let engine: DatabaseEngine | undefined;
    let inEngine: DatabaseExecutor | undefined;
    const local = (): DatabaseExecutor => {
      if (engine !== replica.engine) {
        engine = replica.engine;
        inEngine = engine.database(name).executor;
      }
      return inEngine!;
    };
    const turns = TurnBudget.of(clock);
    super(name, {
      clock,
      random,
      executor: executorOf?.(local, turns) ?? new ReplicatedExecutor(replica, local, turns),
      close: () => Promise.resolve(), // other databases share the replica
    });
    this.#replica = replica;
  }

  get replica(): HostedReplica {
    return this;
  }

  get version(): number {
    return this.#replica.reportedVersion;
  }

  async openSession(owner?: number, isOfRuledJwt = false): Promise<number> {
    return this.#replica.leadership
      .require()
      .openSession(owner && storedOwner(owner, isOfRuledJwt));
  }

  async outcomeOf(write: NumberedWrite): Promise<number> {
    return outcomeOf(this.#replica.leadership.require(), write);
  }

  relaxed({ maxStalenessMs, minVersion }: Freshness): RawReads {
    const consistency =
      maxStalenessMs === Infinity
        ? { consistency: "local" as const, minVersion }
        : { consistency: "bounded" as const, maxStalenessMs, minVersion };
    return new RawView(this.executor, { consistency });
  }
}
