import { isKvsError, pick } from "@kvs/env/internal";
import { type IndexOptions } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { type Documents, collectionOf, drawTransaction } from "./collections.ts";

/** With short slices, so many documents take a pass of one run and a pass that merges three. */
const DOCUMENTS = 36;
const WRITERS = 3;
const WRITES = 4;
const INDEX = "unique key";
const OPTIONS: readonly IndexOptions[] = [
  {},
  { sparse: true },
  { partialFilter: { n: { $gte: 0 } } },
  { collation: { locale: "en", strength: 2 } },
];

/**
 * Builds unique indexes while writers pass the keys around. The documents of `distinct` never share
 * a key, so no build there may fail. The writers of `twinned` also copy keys, and a build there
 * either fails or keeps all later copies out. The audit of indexes finds a twin that got in.
 */
export class UniqueBuilds implements Workload {
  readonly weight = 3;
  readonly #filled = new Set<string>();
  #roundCount = 0;

  async step(client: ClusterClient): Promise<void> {
    const { database, random, notes } = client;
    const name = pick(random, ["distinct", "twinned"]);
    const documents = collectionOf(database, name);
    if (!this.#filled.has(name)) await fill(documents);
    this.#filled.add(name);
    await documents.dropIndex(INDEX);
    if (name === "twinned") {
      const key = { $add: ["$_id", ++this.#roundCount * DOCUMENTS] }; // no other document has it
      await documents.updateMany({ isTwin: true }, [{ $set: { key, isTwin: false } }]);
    }
    const writers = Array.from({ length: WRITERS }, () => write(client, name));
    try {
      await documents.createIndex("key", { ...pick(random, OPTIONS), unique: true, name: INDEX });
      notes.probe("unique-index-ready");
      if (await hasTwins(client, name)) notes.broke("a unique index has no twins", name);
    } catch (error) {
      if (!isKvsError(error, "DUPLICATE_KEY", "INDEX_DROPPED", "INDEX_CONFLICT")) throw error;
      notes.probe(`unique-build-ended.${error.code}`);
      if (error.code === "DUPLICATE_KEY" && name === "distinct")
        notes.broke("a build fails only for a duplicate", error.message);
    } finally {
      await Promise.all(writers);
    }
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems: string[] = [];
    for (const name of this.#filled)
      if (await hasTwins(client, name)) problems.push(`the unique index of ${name} has twins`);
    return problems;
  }
}

async function fill(documents: Documents): Promise<void> {
  const all = Array.from({ length: DOCUMENTS }, (_, _id) => {
    const key = (_id * 7) % DOCUMENTS;
    return { _id, n: 0, key: _id % 5 === 0 ? [key, `key ${key}`, key] : key };
  });
  try {
    await documents.insertMany(all);
  } catch (error) {
    if (!isKvsError(error, "DUPLICATE_ID", "DUPLICATE_KEY")) throw error; // another client was first
  }
}

async function write(client: ClusterClient, name: string): Promise<void> {
  const { database, random, notes } = client;
  for (let left = WRITES; left > 0; left--) {
    await client.pause();
    const one = random.below(DOCUMENTS);
    const other = (one + 1 + random.below(DOCUMENTS - 1)) % DOCUMENTS;
    const choice = random.nextFloat();
    const documents = collectionOf(database, name);
    try {
      if (choice < 0.2) await documents.updateOne({ _id: one }, { $inc: { n: 1 } });
      else if (choice < 0.4 && name === "twinned")
        await documents.updateOne({ _id: one }, { $set: { key: other, isTwin: true } });
      else {
        // Under read committed, two swaps of one document could make twins.
        const isolation = pick(random, ["snapshot", "serializable"] as const);
        const options = { ...drawTransaction(client), isolation };
        await database.transaction((tx) => swap(collectionOf(tx, name), one, other), options);
      }
    } catch (error) {
      if (!isKvsError(error, "DUPLICATE_KEY")) notes.refused(error);
      else if (name === "distinct")
        notes.broke("a write fails only for a duplicate", error.message);
    }
  }
}

async function swap(documents: Documents, one: number, other: number): Promise<void> {
  const projection = { _id: 0, n: 0 } as const;
  const first = await documents.findOneAndUpdate(
    { _id: one },
    { $set: { key: `spare ${one}` } },
    { projection },
  );
  const second = await documents.findOneAndUpdate(
    { _id: other },
    { $set: { isTwin: false, ...first } },
    { projection },
  );
  await documents.updateOne({ _id: one }, { $set: { isTwin: false, ...second } });
}

/** Whether two documents share a key at a moment at which the index is ready. */
function hasTwins({ database, knobs }: ClusterClient, name: string): Promise<boolean> {
  return database.transaction(
    async (tx) => {
      const documents = collectionOf(tx, name);
      const index = (await documents.indexes()).find((each) => each.name === INDEX);
      if (index?.state !== "ready") return false;
      const all = await documents.find().toArray();
      const keys = all.flatMap(({ key }) => [...new Set([key].flat())]);
      return new Set(keys).size < keys.length;
    },
    { readOnly: true, deadlineMs: knobs.timeoutMs },
  );
}
