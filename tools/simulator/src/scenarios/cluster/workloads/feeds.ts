import { isKvsError, pick, sleep, within } from "@kvs/env/internal";
import { type ChangeFeed, type Commit, type Database } from "@kvs/protocol";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const COLLECTION = "feed-counters";
const KINDS = ["key", "prefix", "collection", "filter"] as const;
const GROUPS = 3;
const COUNTERS_PER_GROUP = 2;
const READERS_MAX = 8;
/** How long a step waits for its feed. The reader then rests, and a later step resumes it. */
const PATIENCE_MS = 4000;
/** The time for a feed to send its request. */
const SETTLE_MS = 100;
/** A healthy cluster delivers within this time, which is shorter than the wait of a request. */
const WAKE_MS = 700;

interface Counter {
  readonly group: number;
  readonly index: number;
}

type CounterDocument = { _id: string; group: number; count: number };

/** A reader of one counter, of its group, or of all groups. It outlasts its feeds and their hosts. */
interface Reader extends Counter {
  readonly kind: (typeof KINDS)[number];
  readonly counts: Map<string, number>;
  token: string | undefined;
  version: number;
}

/**
 * Clients increment counters in keys and documents, while readers join late, rest, and resume on any
 * host. A reader must see each of its counters rise by one, and no other counter.
 */
export class Feeds implements Workload {
  readonly weight = 25;
  readonly #hasBeenFull: () => boolean;
  readonly #resting: Reader[] = [];
  #copyCount = 0;

  /** @param hasBeenFull Whether a disk has given the change log a reason to give up its history. */
  constructor(hasBeenFull: () => boolean) {
    this.#hasBeenFull = hasBeenFull;
  }

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const counter = { group: random.below(GROUPS), index: random.below(COUNTERS_PER_GROUP) };
    const kind = pick(random, KINDS);
    if (random.chance(0.5)) await increment(database, { ...counter, kind });
    else if (random.chance(0.15)) await this.#checkCopy(client);
    else {
      // The fewer readers rest, the likelier a new one joins.
      const [resting] = this.#resting.splice(random.below(READERS_MAX), 1);
      const reader = resting ?? newReader(kind, counter);
      await this.#read(client, reader, PATIENCE_MS).finally(() => this.#rest(reader));
    }
  }

  async audit(client: ClusterClient, endPart?: () => void): Promise<string[]> {
    const problems: string[] = [];
    const joining = KINDS.map((kind) => newReader(kind, { group: 0, index: 0 }));
    for (const reader of [...this.#resting.splice(0), ...joining]) {
      // The first read catches up, so the feed of the second is asleep when its change is made.
      for (const patienceMs of [PATIENCE_MS, WAKE_MS])
        if ((await this.#read(client, reader, patienceMs)) === "late")
          problems.push(`the feed of a ${reader.kind} lacks a change after ${patienceMs} ms`);
      this.#rest(reader);
      endPart?.();
    }
    if (!(await this.#checkCopy(client))) problems.push("a copy lacks its last change");
    return problems;
  }

  #rest(reader: Reader): void {
    if (this.#resting.length < READERS_MAX) this.#resting.push(reader);
  }

  /** Follows a reader's feed until it has an increment that is made meanwhile. */
  async #read(client: ClusterClient, reader: Reader, ms: number): Promise<"late" | undefined> {
    const { database, environment, notes } = client;
    await using feed = feedOf(database, reader);
    const own = Promise.withResolvers<true>();
    let ownCount = Infinity;
    const look = (): void => {
      if ((reader.counts.get(idOf(reader)) ?? 0) >= ownCount) own.resolve(true);
    };
    const reading = (async () => {
      for await (const commit of feed) {
        for (const problem of apply(reader, commit)) notes.broke("feeds are exact", problem);
        look();
      }
    })();
    reading.catch(() => undefined); // awaited below, unless the increment fails
    try {
      await sleep(environment.clock, SETTLE_MS);
      ownCount = await increment(database, reader);
      look();
      const seen = await within(environment.clock, ms, Promise.race([own.promise, reading]));
      notes.probe(`feed-of-${reader.kind}`);
      return seen === undefined ? "late" : undefined;
    } catch (error) {
      if (!isKvsError(error, "HISTORY_LOST") || !this.#hasBeenFull()) throw error;
      reader.token = undefined;
      return undefined;
    }
  }

  /** Copies a collection that is dropped and replaced. @returns Whether the copy has caught up. */
  async #checkCopy({ database, environment, notes, random }: ClusterClient): Promise<boolean> {
    const name = `feed-copied-${this.#copyCount++}`;
    const things = database.collection(name);
    await using feed = things.watch({}, { snapshot: true, startOver: true });
    const copy = new Set<string>();
    const copying = (async () => {
      for await (const { isSnapshot, changes } of feed) {
        if (isSnapshot === true) copy.clear();
        for (const change of changes) if ("id" in change) copy.add(change.id);
        if (copy.has("last")) return true;
      }
      return false;
    })();
    copying.catch(() => undefined); // awaited below, unless a write fails
    await things.insert({ _id: "dropped" });
    await sleep(environment.clock, random.below(SETTLE_MS));
    await things.drop();
    const isRenamed = random.chance(0.5);
    await database.collection(isRenamed ? `${name}-new` : name).insert({ _id: "first" });
    if (isRenamed) await database.renameCollection(`${name}-new`, name);
    await things.insert({ _id: "last" });
    if ((await within(environment.clock, PATIENCE_MS, copying)) !== true) return false;
    notes.probe("feed-copy");
    const ids = [...copy].toSorted().join();
    if (ids !== "first,last") notes.broke("a copy is right", `${name} has ${ids}`);
    await things.drop();
    return true;
  }
}

function newReader(kind: Reader["kind"], counter: Counter): Reader {
  return { ...counter, kind, counts: new Map(), token: undefined, version: 0 };
}

function idOf({ group, index }: Counter): string {
  return `${group}/${index}`;
}

/** Increments the key or the document that a reader of this kind sees. @returns The new count. */
async function increment(
  database: Database,
  counter: Counter & Pick<Reader, "kind">,
): Promise<number> {
  const { kind, group, index } = counter;
  if (kind === "key" || kind === "prefix") return database.kv.increment(["feed", group, index]);
  const document = await database
    .collection<CounterDocument>(COLLECTION)
    .findOneAndUpdate(
      { _id: idOf(counter) },
      { $set: { group }, $inc: { count: 1 } },
      { upsert: true, returnDocument: "after" },
    );
  return document.count;
}

function feedOf(database: Database, { kind, group, index, token }: Reader): ChangeFeed<object> {
  const start = token === undefined ? { snapshot: true } : { from: token };
  if (kind === "key") return database.kv.watch({ key: ["feed", group, index], ...start });
  if (kind === "prefix") return database.kv.watch({ prefix: ["feed", group], ...start });
  return database.collection(COLLECTION).watch(kind === "filter" ? { group } : undefined, start);
}

/** @returns What is wrong with the commit. */
function apply(reader: Reader, { token, version, changes, isSnapshot }: Commit<object>): string[] {
  const { kind, counts } = reader;
  const problems: string[] = [];
  if (isSnapshot === true) counts.clear();
  else if (version <= reader.version) problems.push(`${version} follows ${reader.version}`);
  reader.token = token;
  reader.version = version;
  const ownStart = { key: idOf(reader), collection: "" }[kind as string] ?? `${reader.group}/`;
  for (const [id, count] of changes.map(countOf)) {
    const before = counts.get(id) ?? 0;
    if (!id.startsWith(ownStart)) problems.push(`the ${kind} of ${idOf(reader)} got ${id}`);
    if (isSnapshot !== true && count !== before + 1)
      problems.push(`the feed of a ${kind} got ${count} after ${before} for ${id}`);
    counts.set(id, count);
  }
  return problems;
}

function countOf(change: object): [id: string, count: number] {
  const { key, value } = change as { key?: unknown[]; value: number | CounterDocument };
  return typeof value === "number" ? [key!.slice(1).join("/"), value] : [value._id, value.count];
}
