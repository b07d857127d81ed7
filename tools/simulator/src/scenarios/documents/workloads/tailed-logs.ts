import { pick, sleep } from "@kvs/env/internal";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf, drawSome, drawTransaction } from "./collections.ts";

/** Capped, but never full; capped at a few documents; and not capped, with insertion order. */
const [EVENTS, RECENT, ORDERED] = ["events", "recent", "ordered"];
const RECENT_MAX = 4;
const SIZE: number = 1 << 30;
/** How long a cursor is followed at most, and for how many inserts of its own client. */
const FOLLOW_MS = 3000;
const FOLLOW_ROUNDS = 3;

/** An insert that was answered, and the ticks of its call and of its answer. */
interface Inserted {
  readonly collection: string;
  readonly ids: readonly string[];
  readonly calledAt: number;
  readonly answeredAt: number;
}

/**
 * 1. What a tailable cursor has given is the beginning of its collection's final order.
 * 2. An insert that was answered before another was called stands before it.
 * 3. A capped collection never has more than `max` documents.
 */
export class TailedLogs implements Workload {
  readonly weight = 20;
  readonly #inserted: Inserted[] = [];
  readonly #followed: unknown[][] = [];
  readonly #problems: string[] = [];
  #ticks = 0;
  #isCreated = false;

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    if (!this.#isCreated) {
      await database.createCollection(EVENTS, { capped: true, size: SIZE });
      await database.createCollection(RECENT, { capped: true, size: SIZE, max: RECENT_MAX });
      await database.createCollection(ORDERED, { insertionOrder: true });
      await collectionOf(database, RECENT).createIndex({ n: 1 });
      this.#isCreated = true;
    }
    const name = pick(random, [EVENTS, RECENT, RECENT, ORDERED]);
    const recent = collectionOf(database, RECENT);
    if (random.chance(0.1)) await this.#follow(client);
    else if (random.chance(0.7)) await this.#insert(client, name);
    else if (random.chance(0.6))
      await collectionOf(database, name).updateOne({}, { $inc: { n: 1 } });
    else await recent.deleteOne({ n: random.below(3) });
    const count = name === RECENT ? await recent.count() : 0;
    if (count > RECENT_MAX) this.#problems.push(`${RECENT} has had ${count} documents`);
  }

  /** @returns The id of the last document. */
  async #insert(client: ClusterClient, collection: string): Promise<string> {
    const { database, random } = client;
    const calledAt = this.#ticks++;
    const ids = drawSome(random, 5, () => `${random.below(100)}-${this.#ticks++}`);
    const documents = ids.map((_id) => ({ _id, n: random.below(3) }));
    const insert = (within: Parameters<typeof collectionOf>[0]): Promise<unknown> =>
      collectionOf(within, collection).insertMany(documents);
    await (random.chance(0.2)
      ? database.transaction(insert, drawTransaction(client))
      : insert(database));
    if (collection !== RECENT)
      this.#inserted.push({ collection, ids, calledAt, answeredAt: this.#ticks++ });
    return ids.at(-1)!;
  }

  async #follow(client: ClusterClient): Promise<void> {
    const { clock } = client.environment;
    const endMs = clock.monotonicMs() + FOLLOW_MS;
    const signal = {
      get aborted() {
        return clock.monotonicMs() > endMs;
      },
    };
    const seen: unknown[] = [];
    this.#followed.push(seen);
    let [awaited, rounds] = [await this.#insert(client, EVENTS), 1];
    for await (const { _id } of collectionOf(client.database, EVENTS).find().tail({ signal })) {
      seen.push(_id);
      if (_id !== awaited) continue;
      if (rounds++ === FOLLOW_ROUNDS) return;
      await sleep(clock, client.random.below(200));
      awaited = await this.#insert(client, EVENTS);
    }
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const problems = [...this.#problems];
    for (const name of [EVENTS, ORDERED]) {
      const order = (await collectionOf(database, name).find().toArray()).map(({ _id }) => _id);
      const inserts = this.#inserted.filter(({ collection }) => collection === name);
      problems.push(...misplaced(inserts, order));
      for (const seen of name === EVENTS ? this.#followed : []) {
        const at = seen.findIndex((id, place) => id !== order[place]);
        if (at >= 0) problems.push(`a cursor gave ${String(seen[at])} for ${String(order[at])}`);
      }
    }
    return problems;
  }
}

/** Rule 2. */
function misplaced(inserts: readonly Inserted[], order: readonly unknown[]): string[] {
  const places = new Map(order.map((id, at) => [id, at]));
  return inserts.flatMap(({ ids, calledAt }) => {
    const earlier = inserts.filter(({ answeredAt }) => answeredAt < calledAt);
    let last = Math.max(-1, ...earlier.map((each) => places.get(each.ids.at(-1)) ?? -1));
    return ids.flatMap((id) => {
      const [place = -1, before] = [places.get(id), last];
      last = place;
      return place > before ? [] : [`${id} is missing, or stands before an earlier insert`];
    });
  });
}
