import { type Environment, sleep } from "@kvs/env";
import { ClusterClient, type ClientDependencies } from "./cluster-client.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { type Workload } from "./workload.ts";

/** Starts clients of one database, which do one thing after the other for as long as their process lives. */
export function runWorkers(
  fleet: ClusterFleet,
  environment: Environment,
  {
    count,
    ...databases
  }: Pick<ClientDependencies, "database" | "openOther"> & { readonly count: number },
): void {
  const { history, notes, knobs } = fleet.deps;
  for (let at = 0; at < count; at++) {
    const random = environment.random.split(`worker:${at}`);
    const client = new ClusterClient({ environment, ...databases, history, notes, knobs, random });
    void work(fleet, client);
  }
}

async function work(fleet: ClusterFleet, client: ClusterClient): Promise<void> {
  const { workloads, knobs } = fleet.deps;
  const { environment, random } = client;
  for (;;) {
    await sleep(environment.clock, knobs.thinkMs * 2 * random.nextFloat());
    if (!fleet.isBusy) continue;
    const step = { environment };
    fleet.steps.add(step);
    await takeStep(client, workloads);
    fleet.steps.delete(step);
  }
}

/**
 * Does one thing of what there is to do, and notes what the client is told.
 *
 * @returns Whether it was done.
 */
export async function takeStep(
  client: ClusterClient,
  workloads: readonly Workload[],
): Promise<boolean> {
  const { history, notes, random } = client;
  try {
    // At first somebody reads: a history shows that nothing was there in the beginning.
    const workload = history.hasRead ? drawWorkload(workloads, random) : workloads[0]!;
    await workload.step(client);
    return true;
  } catch (error) {
    notes.refused(error);
    return false;
  }
}

/** One of them, by its weight. */
export function drawWorkload(
  workloads: readonly Workload[],
  random: Environment["random"],
): Workload {
  const total = workloads.reduce((sum, { weight }) => sum + weight, 0);
  let left = random.below(total);
  return workloads.find(({ weight }) => (left -= weight) < 0)!;
}
