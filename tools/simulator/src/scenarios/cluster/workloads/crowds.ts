import { pick } from "@kvs/env/internal";
import { type Collection, type Database, type Transaction } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const KEY = "crowded";
const CROWD = { min: 20, max: 60 } as const;
/** Two conflicts, one attempt with its turn, and one more if a writer was quicker than the reservation. */
const CALM_ATTEMPTS_MAX = 4;
const WAYS = ["get", "get", "getForUpdate", "increment", "claim"] as const;

type Way = (typeof WAYS)[number];

interface Ticket {
  readonly _id?: number;
  readonly isFree: boolean;
}

/**
 * Crowds of callers that add to one key, or claim the first free ticket.
 *
 * 1. No two callers get the same number or the same ticket, and a refused caller has added nothing.
 * 2. In a calm cluster nobody starves: every caller of a crowd is served, after a few attempts.
 */
export class Crowds implements Workload {
  readonly weight = 2;
  readonly #numbers = new Set<number>();
  readonly #claimed = new Set<number>();
  /** The additions that have succeeded, or may have. */
  #possibleCount = 0;
  #ticketCount = 0;

  async step(client: ClusterClient): Promise<void> {
    const results = await this.#gather(client, client.knobs.timeoutMs);
    for (const result of results)
      if (result.status === "rejected") client.notes.refused(result.reason);
    client.notes.probe("crowd");
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems = (await this.#gather(client, undefined)).flatMap((result) => {
      if (result.status === "rejected") return [`a caller in a crowd got ${String(result.reason)}`];
      const attempts = result.value;
      return attempts > CALM_ATTEMPTS_MAX ? [`a caller in a crowd took ${attempts} attempts`] : [];
    });
    const count = (await client.database.kv.get<number>(KEY)) ?? 0;
    if (count < Math.max(0, ...this.#numbers) || count > this.#possibleCount)
      problems.push(`the crowded key is ${count}, after at most ${this.#possibleCount} additions`);
    return problems;
  }

  /** Runs one crowd, half of which comes late. @returns The number of attempts of each caller. */
  async #gather(
    client: ClusterClient,
    deadlineMs: number | undefined,
  ): Promise<PromiseSettledResult<number>[]> {
    const { random, database } = client;
    const size = CROWD.min + random.below(CROWD.max - CROWD.min + 1);
    const mix = [pick(random, WAYS), pick(random, WAYS)];
    const ways = Array.from({ length: size }, () => pick(random, mix));
    const tickets = ways
      .filter((way) => way === "claim")
      .map(() => ({ _id: ++this.#ticketCount, isFree: true }));
    if (tickets.length > 0) await ticketsOf(database).insertMany(tickets);
    const calls = ways.map(async (way) => {
      if (random.chance(0.5)) await client.pause();
      return way === "claim" ? this.#claim(client) : this.#add(client, way, deadlineMs);
    });
    return Promise.allSettled(calls);
  }

  async #add(
    { database, notes }: ClusterClient,
    way: Exclude<Way, "claim">,
    deadlineMs: number | undefined,
  ): Promise<number> {
    let attempts = 0;
    const add = async (tx: Transaction): Promise<number> => {
      attempts++;
      const next = ((await tx[way === "get" ? way : "getForUpdate"]<number>(KEY)) ?? 0) + 1;
      await tx.put(KEY, next);
      return next;
    };
    this.#possibleCount++;
    try {
      const number = await (way === "increment"
        ? database.kv.increment(KEY)
        : database.transaction(add, deadlineMs === undefined ? {} : { deadlineMs }));
      if (this.#numbers.has(number)) notes.broke("a number is drawn once", `${number}`);
      this.#numbers.add(number);
      return attempts;
    } catch (error) {
      if (hadNoEffect(error)) this.#possibleCount--;
      throw error;
    }
  }

  async #claim({ database, notes }: ClusterClient): Promise<number> {
    const take = { $set: { isFree: false } };
    const first = { sort: { _id: 1 } } as const;
    const ticket = await ticketsOf(database).findOneAndUpdate({ isFree: true }, take, first);
    // Each claim has added a ticket before, and takes at most one.
    if (!ticket) notes.broke("a claim finds a free ticket", "it found none");
    else if (this.#claimed.has(ticket._id))
      notes.broke("a ticket is claimed once", `${ticket._id}`);
    else this.#claimed.add(ticket._id);
    return 1;
  }
}

function ticketsOf(database: Database): Collection<Ticket, number> {
  return database.collection("crowd-tickets");
}
