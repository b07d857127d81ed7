import { isKvsError } from "@kvs/env";
import { type Collection } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const BURST_MAX = 12;
/** Writes differ in length, so that a leader with little room refuses one and takes the next. */
const PADDING_MAX = 1500;
const KEY = "hot";

interface Chain {
  readonly _id?: string;
  readonly count: number;
  /** The write that came last. */
  readonly by: number;
}

/**
 * Bursts of writes to one document and to one key. A leader evaluates each on the rows of the one before, which is not
 * committed yet. So every write names itself in what it stores, and reports what it found:
 *
 * 1. Nobody finds a write whose client was told that it had no effect.
 * 2. No two writes find the same count.
 * 3. Nobody finds less than was acknowledged when it began.
 */
export class HotKeys implements Workload {
  readonly weight = 4;
  #lastWrite = 0;
  readonly #refused = new Set<number>();
  readonly #found = new Set<number>();
  readonly #counts = new Set<number>();
  #additions = 0;
  /** The highest that were acknowledged. */
  #count = 0;
  #version = 0;

  async step(client: ClusterClient): Promise<void> {
    const { random, notes } = client;
    const write = async (): Promise<void> => {
      if (random.chance(0.5)) await client.pause();
      await (random.chance(0.6) ? this.#add(client) : this.#put(client));
    };
    const writes = Array.from({ length: 2 + random.below(BURST_MAX) }, write);
    await Promise.all(writes.map((each) => each.catch((error: unknown) => notes.refused(error))));
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const { count = 0, by = 0 } = (await chainsOf(client).findOne({ _id: KEY })) ?? {};
    this.#found.add(by);
    await this.#read(client);
    const problems = [...this.#found]
      .filter((write) => this.#refused.has(write))
      .map((write) => `the refused write ${write} was found`);
    if (count < this.#count || count > this.#additions)
      problems.push(`the count is ${count}, not within ${this.#count} and ${this.#additions}`);
    return problems;
  }

  async #add(client: ClusterClient): Promise<void> {
    const [by, least] = [++this.#lastWrite, this.#count];
    const change = { $inc: { count: 1 }, $set: { by, padding: paddingOf(client) } };
    this.#additions++;
    let before: Chain | null | undefined;
    try {
      before = await chainsOf(client).findOneAndUpdate({ _id: KEY }, change, { upsert: true });
    } catch (error) {
      if (hadNoEffect(error)) {
        this.#refused.add(by);
        this.#additions--;
      }
      throw error;
    }
    const count = before?.count ?? 0;
    if (count < least || this.#counts.has(count))
      client.notes.broke("each write sees the one before", `write ${by} found the count ${count}`);
    this.#counts.add(count);
    this.#found.add(before?.by ?? 0);
    this.#count = Math.max(this.#count, count + 1);
  }

  /** Half of the puts have a condition, which mostly fails, and tells the version that it found. */
  async #put(client: ClusterClient): Promise<void> {
    const [by, least] = [++this.#lastWrite, this.#version];
    const options = client.random.chance(0.5) ? { ifVersion: least } : {};
    try {
      const value = { by, padding: paddingOf(client) };
      const { version } = await client.database.kv.put(KEY, value, options);
      this.#noteVersion(client, version, least + 1);
    } catch (error) {
      if (hadNoEffect(error)) this.#refused.add(by);
      if (!isKvsError(error, "VERSION_MISMATCH")) throw error;
      this.#noteVersion(client, error.details["found"] as number, least + 1);
    }
    await this.#read(client);
  }

  async #read(client: ClusterClient): Promise<void> {
    const least = this.#version;
    const entry = await client.database.kv.getEntry<{ by: number }>(KEY);
    this.#found.add(entry?.value.by ?? 0);
    this.#noteVersion(client, entry?.version ?? 0, least);
  }

  #noteVersion({ notes }: ClusterClient, version: number, least: number): void {
    if (version < least) notes.broke("versions only grow", `${version} is below ${least}`);
    this.#version = Math.max(this.#version, version);
  }
}

function chainsOf({ database }: ClusterClient): Collection<Chain> {
  return database.collection("chains");
}

function paddingOf({ random }: ClusterClient): string {
  return "x".repeat(random.below(PADDING_MAX));
}
