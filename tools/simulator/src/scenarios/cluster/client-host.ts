import { type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, isKvsError, pick, sleep } from "@kvs/env/internal";
import { OTHER_DATABASE } from "./cluster-client.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { DATABASE } from "./node-process.ts";
import { runWorkers } from "./worker.ts";

const RECONNECT_MS = 100;

/** What a machine of clients does: some that share a connection, and now and then an operator. */
export async function runClientHost(fleet: ClusterFleet, environment: Environment): Promise<void> {
  const database = await connect(fleet, environment);
  runWorkers(fleet, environment, {
    database,
    openOther: openerOfOther(fleet, environment),
    count: fleet.deps.knobs.clientsPerHost,
  });
  await operate(fleet, environment, database);
}

/** Connects to the second database at its first call. All callers share that connection. */
export function openerOfOther(
  fleet: ClusterFleet,
  environment: Environment,
): () => Promise<ConnectedDatabase> {
  let connecting: Promise<ConnectedDatabase> | undefined;
  return () => (connecting ??= connect(fleet, environment, {}, OTHER_DATABASE));
}

/** Connects, however long it takes. */
export async function connect(
  fleet: ClusterFleet,
  environment: Environment,
  options: Parameters<typeof connectWith>[2] = {},
  database: string = DATABASE,
): Promise<ConnectedDatabase> {
  const { nodes, timeoutMs } = fleet.deps.knobs;
  const url = `kvs://${nodes.map((name) => `${name}:${fleet.portOf(name)}`).join()}/${database}`;
  for (;;) {
    try {
      return await connectWith(environment, url, {
        timeoutMs,
        connectTimeoutMs: timeoutMs,
        ...options,
      });
    } catch (error) {
      if (!isKvsError(error)) throw error;
      fleet.deps.notes.refused(error);
      await sleep(environment.clock, RECONNECT_MS);
    }
  }
}

/** Hands leadership over, now and then. Changes of members belong here, too. */
async function operate(
  fleet: ClusterFleet,
  environment: Environment,
  database: ConnectedDatabase,
): Promise<void> {
  const { knobs, notes } = fleet.deps;
  const random = environment.random.split("operator");
  while (knobs.canTransfer) {
    await sleep(environment.clock, 100 + random.below(2000));
    if (!fleet.isBusy || knobs.nodes.length === 1) continue;
    try {
      const to = random.chance(0.3) ? undefined : pick(random, knobs.nodes);
      await database.cluster().transferLeadership(to);
      notes.probe("transferred");
    } catch (error) {
      notes.refused(error);
    }
  }
}
