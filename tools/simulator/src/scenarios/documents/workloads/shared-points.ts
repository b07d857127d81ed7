import { pick } from "@kvs/env/internal";
import { type Database } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf, drawSome, drawTransaction } from "./collections.ts";

const POINTS = "points";
const timeseries = { timeField: "at", bucketMaxSpanSeconds: 10, bucketRoundingSeconds: 10 };

/** Clients add to the same few points of a time series while it is packed. No answered insert or increment is lost or applied twice. */
export class SharedPoints implements Workload {
  readonly weight = 15;
  /** By `_id`: the increments that were answered, and those that were asked for. */
  readonly #increments = new Map<number, { answered: number; asked: number }>();
  #ids = 0;

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const points = collectionOf(database, POINTS);
    if (this.#increments.size === 0) await database.createCollection(POINTS, { timeseries });
    if (this.#increments.size === 0 || random.chance(0.3)) {
      const added = drawSome(random, 6, () => ({
        _id: this.#ids++,
        at: new Date(500 * random.below(40)),
        n: 0,
      }));
      await points.insertMany(added);
      for (const { _id } of added) this.#increments.set(_id, { answered: 0, asked: 0 });
      return;
    }
    const [_id, counts] = pick(random, [...this.#increments].slice(-8));
    const increment = (within: Pick<Database, "collection">): Promise<unknown> =>
      collectionOf(within, POINTS).updateOne({ _id }, { $inc: { n: 1 } });
    counts.asked++;
    if (random.chance(0.3)) await database.transaction(increment, drawTransaction(client));
    else if (random.chance(0.5)) await increment(database);
    else await points.updateMany({ _id }, { $inc: { n: 1 } }, { atomic: false });
    counts.answered++;
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const points = await collectionOf(database, POINTS).find().toArray();
    return [...this.#increments].flatMap(([id, { answered, asked }]) => {
      const counts = points.filter(({ _id }) => _id === id).map(({ n }) => n as number);
      const isRight = counts.length === 1 && counts[0]! >= answered && counts[0]! <= asked;
      return isRight
        ? []
        : [`point ${id} has [${counts.join()}] of ${answered} to ${asked} increments`];
    });
  }
}
