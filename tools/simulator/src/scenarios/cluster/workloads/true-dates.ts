import { isKvsError, sleep } from "@kvs/env/internal";
import { type TimeReading, type TrueTime } from "../../true-time.ts";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const COLLECTION = "true-dates";
/** The lead that counts as none, and what drifting oscillators add during a step. */
const AHEAD_MS = 3000;
const SLACK_MS = 100;
const SESSION_MS = 60_000;
/** Expiry looks once a second. */
const EXPIRY_MS = 1200;
/** A new lead is stored after the commit that has revealed it. */
const STORE_MS = 50;

interface Dated {
  readonly at?: Date;
  readonly until?: Date;
}

/**
 * Dates are as right as the wall clocks are now, however wrong those were earlier. A step during
 * which a clock is set has no verdict.
 */
export class TrueDates implements Workload {
  readonly weight = 10;
  readonly #time: TrueTime;
  #count = 0;
  #hasIndex = false;

  constructor(time: TrueTime) {
    this.#time = time;
  }

  async step(client: ClusterClient): Promise<void> {
    for (const problem of await this.#check(client))
      client.notes.broke("dates follow the calendar", problem);
  }

  audit(client: ClusterClient): Promise<string[]> {
    return this.#check(client);
  }

  async #check({ database, environment, notes }: ClusterClient): Promise<string[]> {
    const dated = database.collection<Dated>(COLLECTION);
    if (!this.#hasIndex) await dated.createIndex({ until: 1 }, { expireAfterSeconds: 0 });
    this.#hasIndex = true;
    const _id = `date-${this.#count++}`;
    const first = this.#time.read();
    const until = new Date(Math.ceil(first.trueMs + first.errorMsMax + SESSION_MS));
    await dated.insert({ _id, until });
    await sleep(environment.clock, STORE_MS);
    const before = this.#time.read();
    await dated.updateOne({ _id }, { $currentDate: { at: true } });
    const after = this.#time.read();
    await sleep(environment.clock, EXPIRY_MS);
    const found = await dated.getDocument(_id);
    const readAt = (dateMs: number): Promise<boolean | undefined> =>
      database
        .at(new Date(dateMs))
        .collection<Dated>(COLLECTION)
        .get(_id)
        .then((document) => document?.at !== undefined, judgeRefusal);
    const wasSeen = found && (await readAt(Date.parse(found._timestamp)));
    const last = this.#time.read();

    const latestMs = last.trueMs + last.errorMsMax + AHEAD_MS;
    if (last.jumps !== first.jumps || latestMs >= until.getTime()) return [];
    if (found === undefined) return [`${_id} has expired before ${until.toISOString()}`];
    notes.probe(first.jumps > 0 ? "dates-after-a-jump" : "dates");
    return [
      ...judgeDate("$currentDate", found.data.at!.getTime(), [before, after]),
      ...judgeDate("_timestamp", Date.parse(found._timestamp), [before, after]),
      ...(wasSeen === false ? [`${_id} lacks its update at ${found._timestamp}`] : []),
    ];
  }
}

function judgeDate(name: string, dateMs: number, readings: readonly TimeReading[]): string[] {
  const fromMs = Math.min(...readings.map(({ trueMs, errorMsMin }) => trueMs + errorMsMin));
  const toMs = Math.max(...readings.map(({ trueMs, errorMsMax }) => trueMs + errorMsMax));
  if (dateMs >= fromMs - SLACK_MS && dateMs <= toMs + AHEAD_MS + SLACK_MS) return [];
  const [date, from, to] = [dateMs, fromMs, toMs].map((ms) => new Date(ms).toISOString());
  return [`${name} is ${date}, but the clocks showed ${from} to ${to}`];
}

/** A date that the clock has shown is only in the future if the clock was set back, so that refusal is judged too. */
function judgeRefusal(error: unknown): false | undefined {
  if (isKvsError(error, "MOMENT_IN_FUTURE")) return false;
  const codes = ["HISTORY_OFF", "MOMENT_TOO_OLD", "MOMENT_AMBIGUOUS"] as const;
  if (!isKvsError(error, ...codes)) throw error;
  return undefined;
}
