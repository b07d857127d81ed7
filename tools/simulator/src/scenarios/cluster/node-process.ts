import { type Environment, MemoryBudget } from "@kvs/env";
import { createHttpGateway } from "@kvs/http";
import { ReplicatedNode, type ReplicatedNodeOptions, Server } from "@kvs/server";
import { auditIndexes } from "../documents/audit-indexes.ts";
import { auditRepeatedly, drawHistoryMs, withSmallThresholds } from "../model/small-thresholds.ts";
import { runWorkers } from "./worker.ts";
import { OTHER_DATABASE } from "./cluster-client.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { NO_FALSE_ALARM, watchRuns } from "./verify-copies.ts";

export const DATABASE = "app";

/** As `kvs-server` has it: clocks here are off by 5 % at most, in either direction. */
const LEASE = { tickMs: 10, driftBound: 0.1 };
/** What nobody uses for so long is rolled back: its client may have died with it open. */
export const TRANSACTION_TIMEOUT_MS = 3000;

/** What one process of a node does: as `kvs-server`, until it is told to end. */
export async function runNode(
  fleet: ClusterFleet,
  name: string,
  world: Environment,
): Promise<void> {
  const { knobs, observer, extension, simulation } = fleet.deps;
  const { uncommittedMaxBytes } = knobs;
  const environment = withMemory(
    fleet,
    name,
    knobs.focus === undefined
      ? withFewKeptChanges(fleet, withBacklog(fleet, world))
      : withSmallThresholds(world, simulation.seed),
  );
  // History would fill a tight disk for good.
  const hasHistory = knobs.focus !== undefined && knobs.diskBytes === undefined;
  fleet.forget(name);
  const stopped = Promise.withResolvers<void>();
  const options: ReplicatedNodeOptions = {
    cluster: {
      nodeName: name,
      nodes: knobs.nodes.map((each) => ({ name: each, host: each, port: fleet.portOf(each) })),
    },
    store: {
      path: "data",
      ...knobs.store,
      ...(hasHistory && { historyMs: drawHistoryMs(world, knobs.focus !== "past") }),
    },
    timing: {
      snapshotChunkBytes: knobs.snapshotChunkBytes,
      ...(knobs.leasers.includes(name) && { lease: LEASE }),
      ...(uncommittedMaxBytes !== undefined && { uncommittedMaxBytes }),
    },
    raft: { ...knobs.raft, ...(observer !== undefined && { observer }) },
    onFailure: (error) => {
      environment.clock.defer(() => {
        throw error;
      });
    },
  };
  const node = await ReplicatedNode.open(
    environment,
    extension?.nodeOptions(name, environment, options) ?? options,
  );
  const server = await Server.start(environment, {
    databases: node,
    clusterControl: node,
    peers: node,
    host: name,
    port: fleet.portOf(name),
    nodeId: name,
    insecure: true,
    httpGateway: () => createHttpGateway(environment),
    limits: { transactionTimeoutMsMax: TRANSACTION_TIMEOUT_MS },
  });
  fleet.opened(name, node);
  if (knobs.verifies === true) keepVerifying(fleet, node);
  if (knobs.hasIndexes) void auditIndexes(node.store, fleet.deps.notes, true); // what recovery has left
  if (knobs.focus === "search") {
    const isBusy = (): boolean => fleet.isBusy && fleet.nodes.get(name) === node;
    void auditRepeatedly(world.clock, fleet.deps.notes, { storeNow: () => node.store, isBusy });
  }
  fleet.stops.set(name, stopped.resolve);
  runWorkers(fleet, world, {
    database: await node.open(DATABASE),
    openOther: () => node.open(OTHER_DATABASE),
    count: knobs.residents,
  });
  await stopped.promise;
  await node.handOver();
  await server.close();
  await node.close();
  fleet.closed(name);
}

/** The schedule ends with the clients' work, because the audits need a cluster that commits nothing. */
function keepVerifying(fleet: ClusterFleet, node: ReplicatedNode): void {
  const { notes } = fleet.deps;
  node.verifier.settings = {
    ...node.verifier.settings,
    get intervalMs() {
      return fleet.isBusy ? 1 : 0;
    },
  };
  watchRuns(node, {
    onAlarm: (alarm, facts) => notes.broke(NO_FALSE_ALARM, `${alarm}: ${facts}`),
    onVerdict: (verdict) => notes.probe(`verdict-${verdict}`),
  });
}

function withMemory(fleet: ClusterFleet, name: string, environment: Environment): Environment {
  const { requestBytes } = fleet.deps.knobs;
  if (requestBytes === undefined) return environment;
  const memory = new MemoryBudget(requestBytes);
  fleet.budgets.set(name, memory);
  return { ...environment, memory };
}

/** In half of the runs with feeds, a node keeps only a few changes, so feeds also read the log. */
function withFewKeptChanges({ deps }: ClusterFleet, world: Environment): Environment {
  if (deps.knobs.hasFeeds !== true || deps.simulation.seed % 2 !== 0) return world;
  const threshold = (name: string, usual: number): number =>
    name === "query.feedKeptBytes" ? 2000 : (world.hooks.threshold?.(name, usual) ?? usual);
  return { ...world, hooks: { ...world.hooks, threshold } };
}

/** In a quarter of the plain runs, every write in flight is a backlog, for which later writes wait. */
function withBacklog({ deps }: ClusterFleet, world: Environment): Environment {
  const { extension, knobs, simulation } = deps;
  if (extension !== undefined || knobs.hasStress === true || simulation.seed % 4 !== 3)
    return world;
  const threshold = (name: string, usual: number): number =>
    name === "server.backlogMs" ? -1 : usual;
  return { ...world, hooks: { ...world.hooks, threshold } };
}
