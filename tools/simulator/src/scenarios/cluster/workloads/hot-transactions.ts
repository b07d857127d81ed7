import { isKvsError } from "@kvs/env";
import { type Collection, type Database, type Transaction } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const BURST_MAX = 10;
/** Writes differ in length, so that a leader with little room refuses one and takes the next. */
const PADDING_MAX = 1000;
const ID = { _id: "hot" };

interface Total {
  readonly _id?: string;
  readonly count: number;
  /** The addition that came last. Each run of a callback has its own number. */
  readonly by: number;
}

interface Job {
  readonly _id?: number;
  readonly state: "new" | "taken";
  readonly at: number;
}

/** The error of a callback that has changed its mind. It carries what the callback has read. */
class Declined extends Error {
  readonly found: Total | undefined;

  constructor(found: Total | undefined) {
    super("declined");
    this.found = found;
  }
}

/**
 * Bursts of transactions on one document, and of claims on one queue. A leader lets them read each
 * other's commits before these are durable. So whatever leaves a call is checked:
 *
 * 1. All results and errors that show the same count name the same addition, which was not refused.
 * 2. No two additions find the same count, and nobody finds less than was acknowledged before.
 * 3. A job is claimed once. After a claim, no earlier job is left, and after "no match", none.
 */
export class HotTransactions implements Workload {
  readonly weight = 12;
  #lastNumber = 0;
  readonly #refused = new Set<number>();
  /** By count: the addition that has made it. */
  readonly #makers = new Map<number, number>();
  #acknowledgedCount = 0;
  /** Including those whose outcome is unknown. */
  #possibleCount = 0;
  /** The acknowledged jobs that no claim has returned yet. */
  readonly #openJobs = new Set<number>();
  readonly #claimedJobs = new Set<number>();

  async step(client: ClusterClient): Promise<void> {
    const { random, notes } = client;
    const isQueue = random.chance(0.35);
    const count = 2 + random.below(BURST_MAX);
    if (isQueue) await this.#addJobs(client, random.below(count + 1));
    const calls = Array.from({ length: count }, async () => {
      if (random.chance(0.5)) await client.pause();
      await (isQueue ? this.#claim(client) : this.#useTotal(client));
    });
    await Promise.all(calls.map((each) => each.catch((error: unknown) => notes.refused(error))));
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const total = await totalsOf(client.database).findOne(ID);
    this.#noteFound(client, total, this.#acknowledgedCount);
    const problems = [...this.#makers.values()]
      .filter((by) => this.#refused.has(by))
      .map((by) => `the refused addition ${by} was found`);
    const count = total?.count ?? 0;
    if (count > this.#possibleCount || [...this.#makers.keys()].some((each) => each > count))
      problems.push(`the total is ${count}, of at most ${this.#possibleCount}, or more was found`);
    for (const { at } of await jobsOf(client.database)
      .find({ filter: { state: "new" } })
      .toArray())
      if (this.#claimedJobs.has(at)) problems.push(`job ${at} was claimed, and is still new`);
    return problems;
  }

  #useTotal(client: ClusterClient): Promise<void> {
    const choice = client.random.nextFloat();
    if (choice < 0.25) return this.#look(client);
    return this.#add(client, choice < 0.6 ? this.#addInCallback : this.#addUnseen);
  }

  /** Locks and reads the total in a callback that writes nothing, and returns or throws it. */
  async #look(client: ClusterClient): Promise<void> {
    const least = this.#acknowledgedCount;
    const look = async (tx: Transaction): Promise<Total | undefined> => {
      const found = await totalsOf(tx).findOneAndUpdate(ID, { $max: { count: 0 } });
      await client.pause();
      if (client.random.chance(0.5)) throw new Declined(found ?? undefined);
      return found ?? undefined;
    };
    const found = await client.database
      .transaction(look, { deadlineMs: client.knobs.timeoutMs })
      .catch((error: unknown) => {
        if (!(error instanceof Declined)) throw error;
        return error.found;
      });
    this.#noteFound(client, found, least);
  }

  /** @param add Gets a function that returns the update for each run. */
  async #add(
    client: ClusterClient,
    add: (client: ClusterClient, nextUpdate: () => Update) => Promise<void>,
  ): Promise<void> {
    const numbers: number[] = [];
    const nextUpdate = (): Update => {
      numbers.push(++this.#lastNumber);
      const padding = "x".repeat(client.random.below(PADDING_MAX));
      return { $inc: { count: 1 }, $set: { by: this.#lastNumber, padding } };
    };
    this.#possibleCount++;
    try {
      await add(client, nextUpdate);
      this.#acknowledgedCount++;
      numbers.pop();
    } catch (error) {
      if (hadNoEffect(error)) this.#possibleCount--;
      else numbers.pop();
      throw error;
    } finally {
      for (const number of numbers) this.#refused.add(number);
    }
  }

  readonly #addInCallback = async (client: ClusterClient, next: () => Update): Promise<void> => {
    const least = this.#acknowledgedCount;
    const add = async (tx: Transaction): Promise<readonly [Total | undefined, number]> => {
      const update = next();
      const totals = totalsOf(tx);
      const readsFirst = client.random.chance(0.4);
      const read = readsFirst ? await totals.findOne({ count: { $gt: 0 } }) : undefined;
      const found = await totals.findOneAndUpdate(ID, update, { upsert: true });
      await client.pause();
      return [(readsFirst ? read : found) ?? undefined, update.$set.by];
    };
    const options = { deadlineMs: client.knobs.timeoutMs };
    const [found, by] = await client.database.transaction(add, options);
    this.#noteFound(client, found, least);
    this.#noteFound(client, { count: (found?.count ?? 0) + 1, by }, least);
  };

  /** Adds in one of the ways that return nothing about the total. */
  readonly #addUnseen = async (client: ClusterClient, next: () => Update): Promise<void> => {
    const { database, random, knobs } = client;
    const note = async (tx: Transaction): Promise<void> =>
      tx.atCommit.collection("hot-totals").updateOne(ID, next(), { upsert: true });
    if (random.chance(0.4)) return database.transaction(note, { deadlineMs: knobs.timeoutMs });
    if (random.chance(0.5)) {
      await using tx = await database.begin();
      await note(tx);
      await tx.commit();
      return;
    }
    const updateOne = { filter: ID, update: next(), upsert: true };
    const deleteOne = { filter: { _id: "absent" } };
    await totalsOf(database).bulkWrite([{ updateOne }, { deleteOne }]);
  };

  #noteFound({ notes }: ClusterClient, total: Total | null | undefined, least: number): void {
    const { count = 0, by = 0 } = total ?? {};
    const maker = this.#makers.get(count) ?? by;
    this.#makers.set(count, maker);
    if (count < least || maker !== by)
      notes.broke("only durable totals leave a call", `${by} made ${count}, as did ${maker}`);
  }

  async #addJobs({ database }: ClusterClient, count: number): Promise<void> {
    const numbers = Array.from({ length: count }, () => ++this.#lastNumber);
    const jobs = jobsOf(database);
    // The first claims scan the collection, and later ones an index.
    if (this.#claimedJobs.size > 20) await jobs.createIndex({ state: 1, at: 1 });
    if (count > 0) await jobs.insertMany(numbers.map((at) => ({ _id: -at, state: "new", at })));
    for (const at of numbers) if (!this.#claimedJobs.has(at)) this.#openJobs.add(at);
  }

  async #claim({ database, notes }: ClusterClient): Promise<void> {
    const jobs = jobsOf(database);
    const known = [...this.#openJobs];
    const take = { $set: { state: "taken" } } as const;
    let job: Job | undefined;
    try {
      job = await jobs.findOneAndUpdate({ state: "new" }, take, { sort: { at: 1 } });
    } catch (error) {
      // A claim that found no job, and whose response was lost, may find one when it is resent.
      if (isKvsError(error, "WRITE_OVERTAKEN")) return;
      throw error;
    }
    const at = job?.at ?? Infinity;
    if (job && this.#claimedJobs.has(at)) notes.broke("a job is claimed once", `job ${at}`);
    if (job) this.#claimedJobs.add(at);
    this.#openJobs.delete(at);
    const passed = known.filter((each) => each < at);
    if (passed.length === 0) return;
    const left = await jobs.findOne({ state: "new", at: { $in: passed } });
    if (left) notes.broke("a claim passes only taken jobs", `job ${left.at} is still new`);
    for (const each of passed) this.#openJobs.delete(each);
  }
}

interface Update {
  readonly $inc: { readonly count: number };
  readonly $set: { readonly by: number; readonly padding: string };
}

function totalsOf(place: Database | Transaction): Collection<Total & { padding?: string }> {
  return place.collection("hot-totals");
}

function jobsOf(database: Database): Collection<Job, number> {
  return database.collection("hot-jobs");
}
