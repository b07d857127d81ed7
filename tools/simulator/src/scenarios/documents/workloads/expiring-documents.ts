import { sleep } from "@kvs/env";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf, drawTransaction } from "./collections.ts";

export const LEASES = "leases";
/** Beyond what the clocks of a simulation jump. */
const PAST = new Date(0);
const FUTURE = new Date(Date.UTC(2500, 0));
/** Expiry looks once a second, when the builds of its collection have ended. */
const EXPIRY_MS = 20_000;
const LOOK_MS = 250;

/** Documents whose date has passed go. The others stay, also if their date was moved while expiry waited for them. */
export class ExpiringDocuments implements Workload {
  readonly weight = 8;
  readonly #staying: string[] = [];
  #count = 0;
  #hasIndex = false;

  async step(client: ClusterClient): Promise<void> {
    const { database, random, environment } = client;
    const leases = collectionOf(database, LEASES);
    if (!this.#hasIndex) {
      await leases.createIndex({ at: 1 }, { expireAfterSeconds: 1 });
      this.#hasIndex = true;
    }
    const name = this.#count++;
    const [_id, live, undated] = [`${name}-due`, `${name}-live`, `${name}-undated`];
    await leases.insertMany([
      { _id, at: random.chance(0.5) ? PAST : [FUTURE, PAST], n: name },
      { _id: live, at: FUTURE, n: name },
      { _id: undated, at: 0 },
    ]);
    this.#staying.push(live, undated);
    if (random.chance(0.4)) return;
    const holdMs = random.chance(0.3) ? random.below(600) : 0;
    const { matchedCount } = await database.transaction(async (tx) => {
      const result = await collectionOf(tx, LEASES).updateOne({ _id }, { $set: { at: FUTURE } });
      await sleep(environment.clock, holdMs);
      return result;
    }, drawTransaction(client));
    if (matchedCount > 0) this.#staying.push(_id);
  }

  async audit({ database, environment: { clock } }: ClusterClient): Promise<string[]> {
    const leases = collectionOf(database, LEASES);
    const due = { filter: { at: PAST }, hint: { $natural: 1 } } as const;
    const endMs = clock.monotonicMs() + EXPIRY_MS;
    while ((await leases.find(due).count()) > 0) {
      if (clock.monotonicMs() > endMs) return ["documents whose date has passed are still there"];
      await sleep(clock, LOOK_MS);
    }
    const ids = new Set((await leases.find().toArray()).map(({ _id }) => _id));
    return this.#staying
      .filter((id) => !ids.has(id))
      .map((id) => `${id} has expired before its time`);
  }
}
