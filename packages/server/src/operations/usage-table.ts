import { type CollectionUsage, type DataRequest, type Usage, type UsageKind } from "@kvs/protocol";
import { shortName } from "./request-text.ts";

/** Any name can be asked for. When the table is full, the half with the least time is forgotten. */
const COLLECTIONS_MAX = 1000;

type Counters = Record<UsageKind, { count: number; timeMs: number }>;

/** Counts and times of the requests to each collection, for `top`. */
export class UsageTable {
  /** By database and collection. */
  readonly #databases = new Map<string, Map<string, Counters>>();
  #size = 0;

  add(database: string, collection: string, kind: UsageKind, timeMs: number): void {
    const counters = this.#databases.get(database)?.get(collection);
    const usage = (counters ?? this.#make(database, collection))[kind];
    usage.count++;
    usage.timeMs += timeMs;
  }

  /** Those with the most time first. */
  list(): CollectionUsage[] {
    const all = [...this.#databases].flatMap(([database, collections]) =>
      Array.from(collections, ([collection, counters]) => usageOf(database, collection, counters)),
    );
    return all.toSorted((a, b) => b.total.timeMs - a.total.timeMs);
  }

  #make(database: string, given: string): Counters {
    if (this.#size >= COLLECTIONS_MAX) this.#forgetHalf();
    const collection = shortName(given);
    const collections = this.#databases.get(database) ?? new Map<string, Counters>();
    this.#databases.set(database, collections);
    if (!collections.has(collection)) {
      collections.set(collection, noCounters());
      this.#size++;
    }
    return collections.get(collection)!;
  }

  #forgetHalf(): void {
    for (const { database, collection } of this.list().slice(COLLECTIONS_MAX / 2)) {
      const collections = this.#databases.get(database)!;
      collections.delete(collection);
      if (collections.size === 0) this.#databases.delete(database);
      this.#size--;
    }
  }
}

const KINDS: Partial<Record<DataRequest["type"], UsageKind>> = {
  find: "queries",
  page: "queries",
  count: "queries",
  distinct: "queries",
  tail: "queries",
  aggregate: "queries",
  search: "queries",
  fetch: "queries",
  fetchEnvelope: "queries",
  insert: "inserts",
  addJobs: "inserts",
  scheduleJobs: "inserts",
  claimJobs: "updates",
  update: "updates",
  aggregateInto: "updates",
  remove: "deletes",
};

/** A list of writes counts as its first one. */
export function usageKindOf(request: DataRequest): UsageKind {
  if (request.type !== "modify") return KINDS[request.type] ?? "other";
  const type = request.operations[0]?.type;
  if (type === "insert") return "inserts";
  return type === "delete" ? "deletes" : "updates";
}

function noCounters(): Counters {
  const kinds: UsageKind[] = ["queries", "steps", "inserts", "updates", "deletes", "other"];
  return Object.fromEntries(kinds.map((kind) => [kind, { count: 0, timeMs: 0 }])) as Counters;
}

function usageOf(database: string, collection: string, counters: Counters): CollectionUsage {
  const total = { count: 0, timeMs: 0 };
  const copies: Partial<Record<UsageKind, Usage>> = {};
  for (const [kind, { count, timeMs }] of Object.entries(counters)) {
    total.count += count;
    total.timeMs += timeMs;
    copies[kind as UsageKind] = { count, timeMs };
  }
  return { database, collection, total, ...(copies as Record<UsageKind, Usage>) };
}
