import { isKvsError } from "@kvs/env";
import { type ClusterClient, hadNoEffect } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { type Documents, collectionOf, drawTransaction } from "./collections.ts";

export const TALLIES = "tallies";
/** Documents of a group, and the writes to it; then the next group follows. */
const NAMES = 3;
const WRITES_PER_GROUP = 12;

interface Tally {
  readonly group: number;
  readonly name: number;
  /** The marks of the writes, in their order. */
  readonly marks: readonly number[];
}

interface Marking {
  readonly group: number;
  /** How many documents have its mark; `undefined`: nobody knows. */
  count?: number;
  /** The marks of the document that it was answered with. */
  seen?: readonly number[];
}

/**
 * Clients append marks to the same few documents, by upserts and by writes of many. No unique index helps: only
 * serializability keeps two upserts from making two documents, and an update of many from missing one.
 */
export class SharedTallies implements Workload {
  readonly weight = 16;
  /** By mark. */
  readonly #markings: Marking[] = [];

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const mark = this.#markings.length;
    const marking: Marking = { group: Math.floor(mark / WRITES_PER_GROUP) };
    this.#markings.push(marking);
    const { group } = marking;
    const name = random.chance(0.7) ? random.below(NAMES) : undefined;
    const write = async (tallies: Documents): Promise<Partial<Marking>> => {
      const update = { $push: { marks: mark }, $inc: { n: 1 } };
      if (name === undefined)
        return { count: (await tallies.updateMany({ group }, update)).modifiedCount };
      const options = { upsert: true, returnDocument: "after" } as const;
      const after = await tallies.findOneAndUpdate({ group, name }, update, options);
      return { count: 1, seen: (after as unknown as Tally).marks };
    };
    const options = { ...drawTransaction(client), isolation: "serializable" } as const;
    try {
      const answer = random.chance(0.8)
        ? await write(collectionOf(database, TALLIES))
        : await database.transaction((tx) => write(collectionOf(tx, TALLIES)), options);
      Object.assign(marking, answer);
    } catch (error) {
      // An update that found nothing, and whose response was lost, may find a document when it is resent.
      const isOvertaken = name === undefined && isKvsError(error, "WRITE_OVERTAKEN");
      if (isOvertaken || hadNoEffect(error)) marking.count = 0;
      if (!isOvertaken) throw error;
    }
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const all = (await collectionOf(database, TALLIES).find().toArray()) as unknown as Tally[];
    const problems: string[] = [];
    const names = new Set(all.map(({ group, name }) => `${group} ${name}`));
    if (names.size < all.length) problems.push("two upserts of one name have both inserted");
    for (const [mark, { group, count, seen }] of this.#markings.entries()) {
      const marked = all.filter((tally) => tally.group === group && tally.marks.includes(mark));
      if (marked.length !== (count ?? marked.length)) {
        problems.push(`${marked.length} tallies have the mark ${mark}, not ${count}`);
      }
      for (const { marks } of marked) {
        const upTo = marks.slice(0, marks.indexOf(mark) + 1).join();
        if (marks.lastIndexOf(mark) !== marks.indexOf(mark))
          problems.push(`${mark} was written twice`);
        if (upTo !== (seen?.join() ?? upTo))
          problems.push(`${mark} was told ${seen!.join()}, not ${upTo}`);
      }
    }
    return problems;
  }
}
