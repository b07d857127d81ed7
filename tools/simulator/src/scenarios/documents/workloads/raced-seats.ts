import { isKvsError, pick } from "@kvs/env/internal";
import { type ClusterClient, hadNoEffect } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { type Documents, collectionOf, drawTransaction } from "./collections.ts";

export const SEATS = "seats";
const CALLERS = 8;

/** `failed`: for another reason than the key, and without effect. */
type Fate = "won" | "refused" | "failed" | "unknown";

/** The ways in which a caller asks for a seat. The last takes a key of its own, too. */
const CLAIMS: readonly ((seats: Documents, _id: string, seat: number) => Promise<unknown>)[] = [
  (seats, _id, seat) => seats.insert({ _id, seat }),
  (seats, _id, seat) => seats.updateOne({ _id }, { $set: { seat } }, { upsert: true }),
  (seats, _id, seat) =>
    seats.updateOne({ caller: _id }, { $set: { seat }, $setOnInsert: { _id } }, { upsert: true }),
  (seats, _id, seat) => seats.insert({ _id, seat: [_id, seat] }),
];

/** Eight callers ask for one key of a unique index at once: one gets it, and the others are refused for that reason. */
export class RacedSeats implements Workload {
  readonly weight = 3;
  /** By seat, and by caller. */
  readonly #races: Fate[][] = [];
  #hasIndex = false;

  async step(client: ClusterClient): Promise<void> {
    if (!this.#hasIndex) {
      await collectionOf(client.database, SEATS).createIndex("seat", { unique: true });
      this.#hasIndex = true;
    }
    const fates = Array.from({ length: CALLERS }, (): Fate => "unknown");
    const seat = this.#races.push(fates) - 1;
    const race = async (_fate: Fate, caller: number): Promise<void> => {
      fates[caller] = await claim(client, `${seat}-${caller}`, seat);
    };
    await Promise.all(fates.map(race));
    client.notes.probe("seats-raced");
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const ids = new Set(
      (await collectionOf(database, SEATS).find().toArray()).map(({ _id }) => _id),
    );
    return this.#races.flatMap((fates, seat) => {
      const holders = fates.filter((_fate, caller) => ids.has(`${seat}-${caller}`));
      const isTaken = fates.includes("won") || fates.includes("refused");
      const isRight =
        holders.length === (isTaken ? 1 : Math.min(holders.length, 1)) &&
        holders.every((fate) => fate === "won" || fate === "unknown") &&
        fates.filter((fate) => fate === "won").length ===
          holders.filter((fate) => fate === "won").length;
      return isRight ? [] : [`seat ${seat} is held by [${holders.join()}] of [${fates.join()}]`];
    });
  }
}

async function claim(client: ClusterClient, _id: string, seat: number): Promise<Fate> {
  const { database, random, notes } = client;
  const write = pick(random, CLAIMS);
  try {
    if (random.chance(0.6)) await write(collectionOf(database, SEATS), _id, seat);
    else {
      await database.transaction(async (tx) => {
        await write(collectionOf(tx, SEATS), _id, seat);
        await client.pause();
      }, drawTransaction(client));
    }
    return "won";
  } catch (error) {
    if (isKvsError(error, "DUPLICATE_KEY")) return "refused";
    notes.refused(error);
    return hadNoEffect(error) ? "failed" : "unknown";
  }
}
