import { isKvsError } from "@kvs/env";
import { type PastDatabase, type ReadOptions } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";

const KEYS = 5;
/** Every write of this workload puts this key, so its version names the state of all. */
const MARK = "past-mark";
const COLLECTION = "past";
/** The audit reads so many of the latest states again. */
const AUDITED_MAX = 20;

interface Seen {
  readonly version: number;
  readonly state: string;
}

/** Keys and documents that change together. What a reader saw at a version, `at` gives again, or refuses. */
export class PastReads implements Workload {
  readonly weight = 30;
  readonly #seen: Seen[] = [];

  async step(client: ClusterClient): Promise<void> {
    const { random } = client;
    const choice = random.nextFloat();
    if (choice < 0.4) return this.#write(client);
    if (choice < 0.6 || this.#seen.length === 0) return this.#look(client);
    // Mostly recent states, so that both sides of a short window are met.
    const age = Math.floor(this.#seen.length * random.nextFloat() ** 2);
    const problem = await readAgain(client, this.#seen.at(-1 - age)!);
    if (problem !== undefined) client.notes.broke("the past stays as it was", problem);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems: (string | undefined)[] = [];
    for (const seen of this.#seen.slice(-AUDITED_MAX)) problems.push(await readAgain(client, seen));
    return problems.filter((problem) => problem !== undefined);
  }

  async #write({ database, random }: ClusterClient): Promise<void> {
    const name = `${random.below(KEYS)}`;
    const value = `${random.nextUint32()}`.padEnd(random.chance(0.1) ? 2000 : 100, ".");
    const isDelete = random.chance(0.3);
    await using transaction = await database.begin();
    const documents = transaction.collection(COLLECTION);
    if (isDelete) {
      await transaction.kv.delete(["past", name]);
      await documents.delete(name);
    } else {
      await transaction.kv.put(["past", name], value);
      await documents.update(name, { value }, { upsert: true });
    }
    await transaction.kv.put(MARK, 0);
    await transaction.commit();
  }

  async #look({ database }: ClusterClient): Promise<void> {
    await using transaction = await database.begin({ isolation: "snapshot", readOnly: true });
    const mark = await transaction.kv.getEntry(MARK);
    if (mark !== undefined)
      this.#seen.push({ version: mark.version, state: await stateOf(transaction) });
  }
}

/** @returns What is wrong. */
async function readAgain(
  client: ClusterClient,
  { version, state }: Seen,
): Promise<string | undefined> {
  const { database, random, notes } = client;
  const options: ReadOptions = random.chance(0.5) ? { consistency: "local" } : {};
  try {
    const found = await stateOf(database.at(version), options);
    notes.probe("past.read");
    return found === state ? undefined : `at ${version} there was ${state}, and there is ${found}`;
  } catch (error) {
    if (!isKvsError(error, "MOMENT_TOO_OLD", "HISTORY_OFF")) throw error;
    notes.probe(`past.${error.code}`);
    const isKept = Number(error.details["oldestVersion"]) <= version;
    return isKept ? `${version} is refused: ${error.message}` : undefined;
  }
}

async function stateOf(
  source: Pick<PastDatabase, "kv" | "collection">,
  options: ReadOptions = {},
): Promise<string> {
  const entries = await source.kv
    .scan<string>({ prefix: ["past"], reverse: true, ...options })
    .toArray();
  const documents = source.collection<{ value: string }>(COLLECTION);
  const found = await documents.find({ sort: { _id: 1 } }, options).toArray();
  return [
    ...entries.map(({ value, version }) => `${value.slice(0, 10)}@${version}`),
    ...found.map(({ _id, value }) => `${_id}:${value.slice(0, 10)}`),
  ].join(" ");
}
