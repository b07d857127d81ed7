import { isKvsError, sleep } from "@kvs/env";
import { type Database, type Transaction } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf, drawTransaction } from "./collections.ts";
import { type Thing, type Things, drawWrite } from "./thing-writes.ts";

export const THINGS = "things";
export const PREPARED_PREFIX = "things-";
/** How long a prepared transaction waits for its commit at most: longer than a build takes. */
const PREPARED_MS = 50;
/** Steps after which the keys that owners compete for move on: those who were given up keep theirs. */
const STEPS_PER_KEY = 4;
const KEYS = 12;

interface Owner {
  readonly id: number;
  things: Things;
  /** What it has if the write took effect whose outcome is not known. */
  pending: Things | undefined;
}

/**
 * Writes of every kind to one collection, each answer compared with a model.
 *
 * Each document has an owner, for whom one client at a time writes, so the model is exact at every isolation level. The
 * owners meet in the indexes, in unique keys, and in what their filters scan. An owner is given up when a write of it has
 * an unknown outcome: in the end it must have the documents from before that write, or from after it.
 */
export class OwnedThings implements Workload {
  readonly weight = 40;
  readonly #all: Owner[] = [];
  readonly #idle: Owner[] = [];
  #steps = 0;

  async step(client: ClusterClient): Promise<void> {
    const { random, database } = client;
    if (random.chance(0.05)) await commitPrepared(client); // their clients may have died
    const owner = this.#idle.shift() ?? this.#newOwner();
    const id = `${PREPARED_PREFIX}${this.#steps++}`;
    const isPrepared = random.chance(0.04);
    try {
      if (isPrepared) await this.#prepare(client, owner, id);
      else if (random.chance(0.7)) await this.#write(client, owner, database);
      else {
        const body = (tx: Transaction): Promise<void> => this.#writeSome(client, owner, tx);
        await database.transaction(body, drawTransaction(client));
      }
    } catch (error) {
      if (hadNoEffect(error)) this.#settle(owner, owner.things);
      throw error;
    }
    if (isPrepared) await database.commitPrepared(id);
    this.#settle(owner, owner.pending ?? owner.things);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    await commitPrepared(client);
    const scan = collectionOf(client.database, THINGS).find({ hint: { $natural: 1 } });
    const all = (await scan.toArray()) as unknown as Thing[];
    return this.#all.flatMap(({ id, things, pending = things }) => {
      const found = showAll(all.filter(({ owner }) => owner === id));
      const allowed = [things, pending].map((each) => showAll(each.values()));
      return allowed.includes(found) ? [] : [`owner ${id} has ${found}, not ${allowed[0]}`];
    });
  }

  #newOwner(): Owner {
    const owner = { id: this.#all.length, things: new Map(), pending: undefined };
    this.#all.push(owner);
    return owner;
  }

  #settle(owner: Owner, things: Things): void {
    owner.things = things;
    owner.pending = undefined;
    this.#idle.push(owner);
  }

  async #prepare(client: ClusterClient, owner: Owner, id: string): Promise<void> {
    const { deadlineMs: _deadlineMs, ...options } = drawTransaction(client);
    const tx = await client.database.begin(options);
    try {
      await this.#writeSome(client, owner, tx);
    } catch (error) {
      await tx.rollback();
      throw error;
    }
    await tx.prepare(id);
    client.notes.probe("things-prepared");
    await sleep(client.environment.clock, client.random.below(PREPARED_MS));
  }

  /** One try of a transaction. It reads its own writes, through whatever index the planner takes. */
  async #writeSome(client: ClusterClient, owner: Owner, tx: Transaction): Promise<void> {
    owner.pending = undefined;
    for (let left = client.random.below(3); left >= 0; left--) {
      await this.#write(client, owner, tx);
      await client.pause();
    }
    const cursor = collectionOf(tx, THINGS).find({ filter: { owner: owner.id } });
    const found = showAll((await cursor.toArray()) as unknown as Thing[]);
    const wanted = showAll((owner.pending ?? owner.things).values());
    if (found !== wanted)
      client.notes.broke("a transaction reads its writes", `${found}, not ${wanted}`);
  }

  async #write(
    { random, notes }: ClusterClient,
    owner: Owner,
    within: Pick<Database, "collection">,
  ): Promise<void> {
    const drawKey = (): number => Math.floor(this.#steps / STEPS_PER_KEY) + random.below(KEYS);
    const write = drawWrite(random, owner.id, drawKey);
    const before = owner.pending;
    owner.pending = new Map(before ?? owner.things);
    const wanted = show(write.apply(owner.pending));
    try {
      const answer = show(await write.call(collectionOf(within, THINGS)));
      if (answer !== wanted)
        notes.broke("answers are true", `${write.name}: ${answer}, not ${wanted}`);
      notes.probe("things-written");
    } catch (error) {
      if (!write.mayCollide || !isKvsError(error, "DUPLICATE_KEY")) throw error;
      owner.pending = before;
      notes.probe("things-collided");
    }
  }
}

/** Every one that was prepared is to be committed; to repeat that is harmless. */
export async function commitPrepared({ database }: ClusterClient): Promise<void> {
  for (const { globalId } of await database.inDoubt()) {
    if (globalId.startsWith(PREPARED_PREFIX)) await database.commitPrepared(globalId);
  }
}

function showAll(things: Iterable<Thing>): string {
  return show([...things].toSorted((left, right) => left.slot - right.slot));
}

/** With the members of a thing in one order. */
function show(value: unknown): string {
  const text = JSON.stringify(value ?? null, ["_id", "owner", "slot", "a", "b", "u"]);
  return text.replaceAll(/x{800}/gu, "…");
}
