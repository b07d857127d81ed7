import { randomBytes } from "node:crypto";
import { type Collection } from "@kvs/protocol";
import { type ClusterClient, type Workload } from "@kvs/simulator-tool";

/** The collections of two clients together outgrow a server's page cache. */
const BATCH = { documents: 250, bytes: 2000 } as const;
const BATCHES_MAX = 5;
/** Later batches of a round have no filler, because the change log must hold the whole round for the model's feeds. */
const FILLED_BATCHES = 24;

interface Item {
  /** How many drops its collection had before it. */
  readonly generation: number;
  readonly rank: number;
  readonly filler: Uint8Array;
}

interface Pile {
  readonly name: string;
  generation: number;
  /** The documents that it must have. Absent if the outcome of a call is unknown. */
  count: number | undefined;
}

/**
 * Each client fills an indexed collection, drops it, and uses the name again at once. The servers
 * free the old pages in the background, which must neither show an old document nor remove a new one.
 */
export class Drops implements Workload {
  readonly weight = 1;
  readonly #piles = new Map<ClusterClient, Pile>();
  #pileCount = 0;
  #batchCount = 0;

  async step(client: ClusterClient): Promise<void> {
    const pile = this.#piles.get(client) ?? this.#startPile(client);
    const items = itemsOf(client, pile);
    const { count } = pile;
    if (count === undefined) {
      // The call may still arrive, so a later drop under the same name would prove nothing.
      await items.drop();
      this.#startPile(client);
      return;
    }
    pile.count = undefined;
    if (count >= BATCH.documents * (1 + client.random.below(BATCHES_MAX))) {
      await items.drop();
      pile.generation++;
      pile.count = 0;
    } else {
      const fillerBytes = this.#batchCount++ < FILLED_BATCHES ? BATCH.bytes : 0;
      await items.createIndex({ rank: 1 });
      await items.insertMany(
        Array.from({ length: BATCH.documents }, () => ({
          generation: pile.generation,
          rank: client.random.nextUint32(),
          filler: randomBytes(fillerBytes),
        })),
      );
      pile.count = count + BATCH.documents;
    }
    for (const problem of await judge(client, pile))
      client.notes.broke("a drop removes exactly the old documents", problem);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems = await Promise.all(
      [...this.#piles.values()].map((pile) => judge(client, pile)),
    );
    return problems.flat();
  }

  #startPile(client: ClusterClient): Pile {
    const pile = { name: `pile-${this.#pileCount++}`, generation: 0, count: 0 };
    this.#piles.set(client, pile);
    return pile;
  }
}

/** Reads the collection by a scan, and through its index. */
async function judge(client: ClusterClient, pile: Pile): Promise<string[]> {
  const { name, generation, count } = pile;
  if (count === undefined) return [];
  const problems: string[] = [];
  for (const filter of [{}, { rank: { $gte: 0 } }]) {
    const found = await itemsOf(client, pile)
      .find({ filter, projection: { generation: 1 } })
      .toArray();
    const oldCount = found.filter((item) => item.generation !== generation).length;
    if (found.length !== count || oldCount > 0)
      problems.push(
        `${name} has ${found.length} documents instead of ${count}, and ${oldCount} are old`,
      );
  }
  return problems;
}

function itemsOf({ database }: ClusterClient, { name }: Pile): Collection<Item> {
  return database.collection(name);
}
