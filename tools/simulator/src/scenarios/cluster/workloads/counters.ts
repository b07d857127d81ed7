import { isKvsError } from "@kvs/env";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const COUNTERS = 2;
/** A collection that transactions add to without a read, so that begin, write and commit travel together. */
const BLIND = "count-blind";

interface Added {
  certain: number;
  /** Additions that may have happened. */
  unknown: number;
}

/** Counters that retried transactions add to: each that was answered counts once. */
export class Counters implements Workload {
  readonly weight = 3;
  readonly #added = new Map<string, Added>();

  async step(client: ClusterClient): Promise<void> {
    const key = client.random.chance(0.3) ? BLIND : `count-${client.random.below(COUNTERS)}`;
    const added = this.#added.get(key) ?? { certain: 0, unknown: 0 };
    this.#added.set(key, added);
    added.unknown++; // also if the client dies now
    const add = async (): Promise<void> => {
      await client.database.transaction(
        async (tx) => {
          if (key === BLIND) {
            tx.atCommit.collection(BLIND).insert({});
            return;
          }
          const count = (await tx.getForUpdate<number>(key)) ?? 0;
          await client.pause();
          await (client.random.chance(0.5) ? tx.atCommit : tx).put(key, count + 1);
        },
        { deadlineMs: client.knobs.timeoutMs },
      );
      added.certain++;
    };
    try {
      await add();
      added.unknown--;
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") added.unknown--;
      throw error;
    }
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems: string[] = [];
    for (const [key, { certain, unknown }] of this.#added) {
      const count =
        key === BLIND
          ? await client.database.collection(BLIND).count()
          : ((await client.database.kv.get<number>(key)) ?? 0);
      if (count >= certain && count <= certain + unknown) continue;
      problems.push(`${key} is ${count}, of ${certain} answered and ${unknown} unknown`);
    }
    return problems;
  }
}
