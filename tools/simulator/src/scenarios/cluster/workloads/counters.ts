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
  /** What the increments have returned. */
  readonly sums: number[];
}

/**
 * Counters that retried transactions and increments add to: each addition that was answered counts
 * once, and no two increments of a counter return the same sum.
 */
export class Counters implements Workload {
  readonly weight = 3;
  readonly #added = new Map<string, Added>();

  async step(client: ClusterClient): Promise<void> {
    const key = client.random.chance(0.3) ? BLIND : `count-${client.random.below(COUNTERS)}`;
    const added = this.#added.get(key) ?? { certain: 0, unknown: 0, sums: [] };
    this.#added.set(key, added);
    added.unknown++; // also if the client dies now
    const add = async (): Promise<void> => {
      if (key !== BLIND && client.random.chance(0.4)) {
        const before = added.certain;
        const sum = await client.database.kv.increment(key);
        // A retry must return the sum of its first attempt, which includes all earlier additions.
        added.sums.push(sum > before ? sum : Number.NaN);
        added.certain++;
        return;
      }
      await client.database.transaction(
        async (tx) => {
          if (key === BLIND) {
            tx.atCommit.collection(BLIND).insert({});
            return;
          }
          if (client.random.chance(0.2)) return tx.atCommit.increment(key);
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
    for (const [key, { certain, unknown, sums }] of this.#added) {
      const count =
        key === BLIND
          ? await client.database.collection(BLIND).count()
          : ((await client.database.kv.get<number>(key)) ?? 0);
      if (new Set(sums).size < sums.length || !sums.every((sum) => sum <= count))
        problems.push(`${key} is ${count}, but its increments returned ${sums.join(", ")}`);
      if (count >= certain && count <= certain + unknown) continue;
      problems.push(`${key} is ${count}, of ${certain} answered and ${unknown} unknown`);
    }
    return problems;
  }
}
