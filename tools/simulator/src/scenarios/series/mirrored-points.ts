import { type Random, isKvsError, pick } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type ClusterClient } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import {
  type Documents,
  collectionOf,
  drawSome,
  drawTransaction,
} from "../documents/workloads/collections.ts";

/** A time series, an ordinary collection with the same writes, and a time series that is written outside transactions. */
const [POINTS, MIRROR, ALONE] = ["points", "mirror", "alone"];
const SPAN_SECONDS = 10;
const timeseries = {
  timeField: "at",
  metaField: "sensor",
  bucketMaxSpanSeconds: SPAN_SECONDS,
  bucketRoundingSeconds: SPAN_SECONDS,
};
/** The `_id` of the point whose insert shows that a feed has been read to its end. */
const END = "end";

/**
 * 1. At every snapshot, a filter finds in a time series what it finds in an ordinary collection with the same writes.
 * 2. No answered insert or increment is lost, and none is applied twice.
 * 3. The feed of a time series gives its points, and each change follows the point as the feed had left it.
 */
export class MirroredPoints implements Workload {
  readonly weight = 60;
  readonly hasTinyPacks = true;
  readonly #problems: string[] = [];
  /** By `_id` in `ALONE`: the increments that were answered, and those that were asked for. */
  readonly #increments = new Map<number, { answered: number; asked: number }>();
  #token: string | undefined;
  #ids = 0;

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    if (this.#token === undefined) {
      for (const name of [POINTS, ALONE]) await database.createCollection(name, { timeseries });
      await database.setChangeRetention({ mode: "on" });
      const token = await database.watch().token();
      this.#token ??= token;
    }
    if (random.chance(0.3)) await this.#writeAlone(client);
    else if (random.chance(0.25)) await this.#compare(database, drawFilter(random));
    else await this.#writeBoth(client);
  }

  #drawPoints(random: Random): { _id: number }[] {
    return drawSome(random, 6, () => ({
      _id: this.#ids++,
      at: drawTime(random),
      sensor: drawSensor(random),
      n: 0,
    }));
  }

  async #writeBoth(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const [filter, _id] = [drawFilter(random), random.below(this.#ids + 1)];
    const moved = { at: drawTime(random), sensor: drawSensor(random) };
    const points = random.chance(0.5) ? this.#drawPoints(random) : [];
    const change = pick<((to: Documents) => Promise<unknown>) | undefined>(random, [
      undefined,
      (to) => to.updateMany(filter, { $inc: { n: 1 } }),
      (to) => to.updateOne({ _id }, { $set: moved }),
      (to) => to.findOneAndUpdate(filter, { $inc: { n: 1 } }, { sort: { at: -1, _id: 1 } }),
      (to) => to.deleteMany({ ...filter, n: { $gte: 2 } }),
    ]);
    // At `read-committed`, a filter would find other points in the second collection than in the first.
    const options = drawTransaction(client);
    const isAsDrawn = change === undefined || options.isolation !== "read-committed";
    const [answer, wanted] = await database.transaction(
      async (within) => {
        const answers: string[] = [];
        for (const name of [POINTS, MIRROR]) {
          await collectionOf(within, name).insertMany(points);
          answers.push(JSON.stringify(await change?.(collectionOf(within, name))));
        }
        return answers;
      },
      isAsDrawn ? options : { ...options, isolation: "serializable" },
    );
    if (answer !== wanted) this.#problems.push(`a write answers ${answer}, and not ${wanted}`);
  }

  async #writeAlone(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const alone = collectionOf(database, ALONE);
    if (this.#increments.size === 0 || random.chance(0.3)) {
      const points = this.#drawPoints(random);
      await alone.insertMany(points);
      for (const { _id } of points) this.#increments.set(_id, { answered: 0, asked: 0 });
      return;
    }
    const [_id, counts] = pick(random, [...this.#increments].slice(-8));
    const increment = (within: Pick<Database, "collection">): Promise<unknown> =>
      collectionOf(within, ALONE).updateOne({ _id }, { $inc: { n: 1 } });
    counts.asked++;
    if (random.chance(0.3)) await database.transaction(increment, drawTransaction(client));
    else if (random.chance(0.5)) await increment(database);
    else await alone.updateMany({ _id }, { $inc: { n: 1 } }, { atomic: false });
    counts.answered++;
  }

  /** Rule 1. */
  async #compare(database: Database, filter: Record<string, unknown>): Promise<void> {
    const [found, wanted] = await database.transaction(
      async (within) => [
        await textOf(collectionOf(within, POINTS), filter),
        await textOf(collectionOf(within, MIRROR), filter),
      ],
      { readOnly: true },
    );
    if (found !== wanted)
      this.#problems.push(`${JSON.stringify(filter)} finds ${found}, and not ${wanted}`);
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    if (this.#token === undefined) return this.#problems;
    await this.#compare(database, { _id: { $ne: END } });
    const alone = await collectionOf(database, ALONE).find().toArray();
    for (const [id, { answered, asked }] of this.#increments) {
      const counts = alone.filter(({ _id }) => _id === id).map(({ n }) => n as number);
      if (counts.length !== 1 || counts[0]! < answered || counts[0]! > asked)
        this.#problems.push(
          `point ${id} has [${counts.join()}] of ${answered} to ${asked} increments`,
        );
    }
    for (const name of [POINTS, ALONE])
      await this.#auditFeed(collectionOf(database, name)).catch(unlessHistoryLost);
    return this.#problems;
  }

  /** Rule 3. */
  async #auditFeed(series: Documents): Promise<void> {
    const stored = await textOf(series, { _id: { $ne: END } });
    const _id = `${END} ${this.#ids++}`;
    await series.insert({ _id: END, at: new Date(0), last: _id });
    const told = new Map<number, object>();
    for await (const { changes } of series.watch(undefined, { from: this.#token })) {
      if (changes.some((change) => "value" in change && change.value["last"] === _id)) break;
      for (const change of changes) {
        if (!("id" in change) || typeof change.id !== "number") continue;
        const previous = "previous" in change ? change.previous : undefined;
        if (JSON.stringify(previous) !== JSON.stringify(told.get(change.id)))
          this.#problems.push(`the ${change.type} of point ${change.id} follows another point`);
        if ("value" in change) told.set(change.id, change.value);
        else told.delete(change.id);
      }
    }
    const sorted = [...told].toSorted(([one], [other]) => one - other).map(([, point]) => point);
    if (JSON.stringify(sorted) !== stored)
      this.#problems.push(`the feed of ${series.name} gives other points than it has`);
  }
}

/** A full disk makes the change log give up its history. */
function unlessHistoryLost(error: unknown): void {
  if (!isKvsError(error, "HISTORY_LOST")) throw error;
}

async function textOf(from: Documents, filter: Record<string, unknown>): Promise<string> {
  return JSON.stringify(await from.find({ filter, sort: { _id: 1 } }).toArray());
}

/** In one of three windows, of which one is before 1970. */
function drawTime(random: Random): Date {
  return new Date(500 * (random.below(6 * SPAN_SECONDS) - 2 * SPAN_SECONDS));
}

function drawSensor(random: Random): unknown {
  return pick<unknown>(random, ["a", "a", "a", 1, { room: 2 }]);
}

function drawFilter(random: Random): Record<string, unknown> {
  return {
    ...(random.chance(0.5) && { sensor: drawSensor(random) }),
    ...(random.chance(0.5) && { at: { $gte: drawTime(random) } }),
    ...(random.chance(0.5) && { at: { $lt: drawTime(random) } }),
    ...(random.chance(0.2) && { n: { $gt: 0 } }),
  };
}
