/** For each shortcut, the calls of a user in which it saves the largest share of the processor time. */
import { setImmediate } from "node:timers/promises";
import { type Environment, type SHORTCUTS, TurnBudget } from "@kvs/env";
import { type Collection, type Database } from "@kvs/protocol";
import { type Store, Transactions, encodeDistinctInTurns } from "@kvs/txn/internal";

/** One call. `index` counts from 0, over all samples. */
export type Work = (index: number) => Promise<unknown>;

/** How many documents or keys to use where a full run uses `full`. */
type Sized = (full: number) => number;

interface Calls {
  /** What a call does, for `--list`. */
  readonly does: string;
  /** Default: 1. */
  readonly callers?: number;
  /** The calls of a sample, which should take 10 to 20 ms. */
  readonly calls: number;
  /** The pairs of samples, if one call is so long that the usual number would take too much time. */
  readonly pairs?: number;
}

interface OfDatabase extends Calls {
  /** Default: `embedded`. Of a server, only its own processor time counts, and not that of its client. */
  readonly place?: "embedded" | "server";
  readonly prepare: (db: Database, sized: Sized) => Promise<Work>;
}

/** For a shortcut of the storage layer, whose share is largest where a program uses `@kvs/txn` alone. */
interface OfStore extends Calls {
  readonly place: "store" | "replicated store";
  readonly prepare: (store: Store, sized: Sized, environment: Environment) => Promise<Work>;
}

export type BestCase = OfDatabase | OfStore;

type Things = Collection<Record<string, unknown>>;

/** The documents of a collection that is read or written one by one, and of one that is scanned. */
const FEW = 1000;
const MANY = 20_000;
const BATCH = 1000;
const VALUE = new Uint8Array(20);
const INCREMENT = { $inc: { count: 1 } };

export const BEST_CASES: Readonly<Record<keyof typeof SHORTCUTS, BestCase>> = {
  "few-by-equality": {
    does: "a findOne by an indexed field",
    calls: 500,
    prepare: onThings(FEW, ["n"], (things, n) => things.findOne({ n })),
  },
  "equality-plan": {
    does: "an updateOne by one of five indexed fields, which matches nothing",
    calls: 400,
    prepare: onThings(FEW, ["n", "kind", "text", "count", "other"], (things, n) =>
      things.updateOne({ n: -1 - n }, INCREMENT),
    ),
  },
  "short-range": {
    does: "a findOne by an indexed field",
    calls: 300,
    prepare: onThings(FEW, ["n"], (things, n) => things.findOne({ n })),
  },
  "leaf-count": {
    does: "a count of 20,000 documents by an index",
    calls: 2,
    pairs: 21,
    prepare: onThings(MANY, ["n"], (things) => things.count({ n: { $gte: 0 } })),
  },
  "stored-count": {
    does: "a count of all 20,000 documents",
    calls: 2,
    pairs: 21,
    prepare: onThings(MANY, [], (things) => things.count()),
  },
  "unordered-scan": {
    does: "a $group of 20,000 documents with insertion order",
    calls: 1,
    pairs: 21,
    prepare: onOrderedThings((things) =>
      things.aggregate([{ $group: { _id: "$kind", sum: { $sum: "$n" } } }]).toArray(),
    ),
  },
  "sort-by-position": {
    does: "a sort with a limit of 20,000 documents with insertion order",
    calls: 1,
    pairs: 21,
    prepare: onOrderedThings((things) => things.find({ sort: { kind: 1 }, limit: 10 }).toArray()),
  },
  "filter-first": {
    does: "a find that rejects all but one of 20,000 documents with insertion order",
    calls: 1,
    pairs: 21,
    prepare: onOrderedThings((things) => things.find({ filter: { n: 0 } }).toArray()),
  },
  "row-lengths": {
    does: "a count of 5,000 orders by a field that follows their 20 lines",
    calls: 1,
    pairs: 21,
    prepare: countOrders,
  },
  "column-groups": {
    does: "a $group of 20,000 points by minute",
    calls: 1,
    pairs: 21,
    prepare: groupPoints,
  },
  "equality-join": {
    does: "a $group of 1,000 documents by a field of the one that each is joined with",
    calls: 1,
    pairs: 21,
    prepare: onThings(FEW, ["n"], (things) => {
      const $lookup = { from: "things", localField: "kind", foreignField: "n", as: "of" };
      return things.aggregate([{ $lookup }, { $group: { _id: "$of.text" } }]).toArray();
    }),
  },
  "write-by-id": {
    does: "a deleteOne by an _id that is absent",
    callers: 64,
    calls: 1000,
    prepare: onThings(FEW, [], (things, n) => things.deleteOne({ _id: idOf(FEW + n) })),
  },
  "write-any-match": {
    does: "an updateOne by an indexed field",
    callers: 64,
    calls: 128,
    prepare: onThings(FEW, ["n"], (things, n) => things.updateOne({ n }, INCREMENT)),
  },
  "flat-update": {
    does: "an updateOne by _id that sets and increments three fields",
    callers: 64,
    calls: 256,
    prepare: onThings(FEW, [], (things, n) =>
      things.updateOne({ _id: idOf(n) }, { ...INCREMENT, $set: { kind: n, text: "new" } }),
    ),
  },
  "encoded-fields": {
    does: "the build of an index on 20,000 documents",
    calls: 1,
    pairs: 11,
    prepare: onThings(MANY, [], buildIndex),
  },
  "first-taken": {
    does: "an insertMany of 1,000 empty documents with ascending ids",
    calls: 3,
    prepare: async (db, sized) => (index) =>
      db.collection("import").insertMany(batchOf(index, sized, (n) => ({ _id: idOf(n) }))),
  },
  "entry-run": {
    does: "the build of an index on 20,000 documents",
    calls: 1,
    pairs: 11,
    prepare: onThings(MANY, [], buildIndex),
  },
  "short-document": {
    does: "a pipeline that computes a field of 1,000 documents",
    calls: 1,
    prepare: onThings(FEW, [], (things) =>
      things.aggregate([{ $project: { next: { $add: ["$n", 1] } } }]).toArray(),
    ),
  },
  "commit-at-once": {
    does: "a store's write that changes nothing",
    place: "store",
    calls: 2000,
    prepare: async (store, _sized, environment) => {
      const options = { source: store, log: store.commitLog };
      const transactions = await Transactions.open(environment, options);
      return (index) => transactions.write([{ key: storeKeyOf(index % FEW) }], () => []);
    },
  },
  "commit-following": {
    does: "an updateOne of one and the same document",
    place: "server",
    callers: 64,
    calls: 128,
    pairs: 21,
    prepare: onThings(1, [], (things) => things.updateOne({ _id: idOf(0) }, INCREMENT)),
  },
  "blind-put": {
    does: "a put",
    place: "server",
    callers: 256,
    calls: 1024,
    prepare: putAmong(10 * FEW),
  },
  "batch-run": {
    does: "1,000 puts that a replica applies",
    place: "replicated store",
    calls: 3,
    prepare: applyPuts,
  },
  "bulk-insert": {
    does: "the build of an index on 20,000 documents",
    calls: 1,
    pairs: 11,
    prepare: onThings(MANY, [], buildIndex),
  },
};

/** Texts in the order of their numbers. */
function idOf(n: number): string {
  return `id${1e8 + n}`;
}

/** The items of the batch with this index. Their numbers go on from batch to batch. */
function batchOf<T>(index: number, sized: Sized, itemOf: (n: number) => T): T[] {
  return Array.from({ length: sized(BATCH) }, (_, at) => itemOf(index * sized(BATCH) + at));
}

/** Work on a collection of so many documents, with an index on each of these fields. `n` is the number of a document. */
function onThings(
  full: number,
  indexed: readonly string[],
  work: (things: Things, n: number) => Promise<unknown>,
): OfDatabase["prepare"] {
  return async (db, sized) => {
    const things: Things = db.collection("things");
    const length = sized(full);
    await things.drop(); // the rows of a quick run share a server
    await things.insertMany(
      Array.from({ length }, (_, n) => ({
        _id: idOf(n),
        n,
        kind: n % 10,
        text: `text ${n}`,
        count: 0,
      })),
    );
    for (const field of indexed) await things.createIndex({ [field]: 1 });
    return (index) => work(things, index % length);
  };
}

/** The ids of these documents have no relation to their insertion order. */
function onOrderedThings(work: (things: Things) => Promise<unknown>): OfDatabase["prepare"] {
  return async (db, sized) => {
    const things: Things = db.collection("ordered");
    const length = sized(MANY);
    await things.drop();
    await db.createCollection("ordered", { insertionOrder: true });
    await things.insertMany(
      Array.from({ length }, (_, n) => ({ _id: idOf((n * 7919) % length), n, kind: n % 10 })),
    );
    return () => work(things);
  };
}

/** Each call builds another index, because removing the entries of the last one would take longer than the build. */
function buildIndex(things: Things, n: number): Promise<string> {
  return things.createIndex({ kind: 1, text: 1, [`absent${n}`]: 1 });
}

async function countOrders(db: Database, sized: Sized): Promise<Work> {
  const orders = db.collection("orders");
  const lines = Array.from({ length: 20 }, (_, n) => ({ product: n, quantity: 1, price: 2.5 }));
  await orders.insertMany(
    Array.from({ length: sized(MANY / 4) }, (_, n) => ({ _id: idOf(n), lines, kind: n % 10 })),
  );
  return () => orders.count({ kind: 0 });
}

async function groupPoints(db: Database, sized: Sized): Promise<Work> {
  await db.createCollection("points", { timeseries: { timeField: "at" } });
  const points = db.collection("points");
  await points.insertMany(
    Array.from({ length: sized(MANY) }, (_, n) => ({ at: new Date(100 * n), n })),
  );
  const _id = { $dateTrunc: { date: "$at", unit: "minute" } };
  return () => points.aggregate([{ $group: { _id, mean: { $avg: "$n" } } }]).toArray();
}

function putAmong(count: number): OfDatabase["prepare"] {
  return async (db) => (index) => db.kv.put(idOf(index % count), index);
}

/** Keys of a store, in the order of their numbers. */
function storeKeyOf(n: number): Uint8Array {
  return Buffer.from(idOf(n), "latin1");
}

/** As a follower applies the commits that it has fetched. */
async function applyPuts(store: Store, sized: Sized, { clock }: Environment): Promise<Work> {
  const turns = TurnBudget.of(clock);
  const size = { count: 1, bytes: 64 };
  const batches = await Promise.all(
    batchOf(0, sized, (n) =>
      encodeDistinctInTurns([{ type: "put", key: storeKeyOf(n), value: VALUE }], size, turns),
    ),
  );
  return async () => {
    const firstTs = store.publishedTs + 1;
    const commits = batches.map((batch, at) => ({ batch, timestamp: firstTs + at }));
    for (let at = 0; at < commits.length;) {
      const end = store.replicated.applyRun(commits, at);
      const applying = end === at ? store.replicated.apply(batches[at]!, firstTs + at) : undefined;
      if (applying !== undefined) await applying;
      at = Math.max(end, at + 1);
    }
    await setImmediate(); // the store syncs its log at the end of the turn
  };
}
