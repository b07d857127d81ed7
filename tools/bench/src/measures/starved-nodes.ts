import { Sandbox, createCpuGroup } from "@kvs/chaos-tool/loads";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { KvsCluster } from "../servers/kvs-cluster.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type RunContext } from "../suite.ts";

const CORES = 0.25;
const DOCUMENTS = 200_000;
const BATCH_DOCUMENTS = 1000;
const INCREMENTS = 9000;

export interface StarvedResult {
  /** 1 if there was no election. */
  readonly terms: number;
  readonly unknownOutcomes: number;
  readonly succeededPercent: number;
}

/** Why nodes cannot be limited on this machine; `undefined` if they can. */
export function whyNoCpuLimit(): string | undefined {
  using sandbox = Sandbox.create();
  return createCpuGroup(sandbox, CORES)
    ? undefined
    : "no CPU cgroup can be made: that takes root on Linux";
}

/** Three nodes with a quarter of a core each take an import. Halfway through it, all increments of one document start at once. */
export async function runStarvedNodes(context: RunContext, folder: string): Promise<StarvedResult> {
  using sandbox = Sandbox.create();
  const cluster = await KvsCluster.start(folder, false, (data, ...settings) =>
    KvsServer.startProgram(data, { prefix: createCpuGroup(sandbox, CORES)!, settings }),
  );
  try {
    await using database = await connect(cluster.url("app"));
    await database.collection("counters").insert({ _id: "views", count: 0 });
    const before = await database.cluster().getClusterStatus();
    const results = await runLoad(database, context);
    const failures = results.filter((result) => result.status === "rejected");
    return {
      terms: (await database.cluster().getClusterStatus()).term - before.term + 1,
      unknownOutcomes: failures.filter(
        ({ reason }) => !isKvsError(reason) || reason.outcome !== "none",
      ).length,
      succeededPercent: 100 * (1 - failures.length / results.length),
    };
  } finally {
    await cluster.kill();
  }
}

async function runLoad(
  database: ConnectedDatabase,
  context: RunContext,
): Promise<PromiseSettledResult<unknown>[]> {
  const results: PromiseSettledResult<unknown>[] = [];
  const importHalf = async (): Promise<void> => {
    for (let left = context.operations(DOCUMENTS / 2); left > 0; left -= BATCH_DOCUMENTS) {
      const users = Array.from({ length: BATCH_DOCUMENTS }, (_, at) => ({
        mail: `user${left - at}@example.com`,
        age: at % 90,
      }));
      results.push(...(await Promise.allSettled([database.collection("users").insertMany(users)])));
    }
  };
  const increment = (): Promise<unknown> =>
    database.collection("counters").update("views", { $inc: { count: 1 } });
  await importHalf();
  const increments = Promise.allSettled(
    Array.from({ length: context.operations(INCREMENTS) }, increment),
  );
  await importHalf();
  return [...results, ...(await increments)];
}
