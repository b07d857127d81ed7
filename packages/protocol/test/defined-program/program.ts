/**
 * A program that is only compiled. definition.slow.test.ts removes the directives, and expects each error to contain the directive's
 * text. After `at`, the text is the name that the error points at.
 */
import type { DocumentObject } from "@kvs/codec";
import * as z from "zod";
import {
  type ChangeOf,
  type Database,
  type DatabaseDefinition,
  type DocumentOf,
  type Filter,
  type SortOf,
  type Transaction,
  type TypedDatabase,
  type TypedRuledDatabase,
  type TypedTransaction,
  type Update,
  defineDatabase,
  transactionAcross,
} from "../../src/index.ts";

export type * from "../defined-program/application.ts";

type IsSame<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;
declare function typeOf<A>(value: A): {
  is<B>(...same: IsSame<A, B> extends true ? [] : [never]): void;
};
declare const handle: Database & { whoami(): string };

const Order = z.object({
  number: z.int(),
  state: z.enum(["new", "paid"]).default("new"),
  total: z.string().transform(Number).pipe(z.number()),
  mailed: z.boolean().optional(),
  address: z.object({ city: z.string(), zip: z.string().optional() }).optional(),
  votes: z.record(z.string(), z.int()).default({}),
});
const app = defineDatabase({
  collections: {
    orders: { schema: Order, indexes: [{ key: { number: 1 }, unique: true }] },
    users: { schema: z.object({ _id: z.int(), name: z.string() }), collation: { locale: "en" } },
    logs: { capped: true, size: 4096, indexes: [{ key: { at: 1 } }] },
    notes: { schema: { required: ["text"] } },
  },
  queues: { mail: { schema: z.object({ to: z.string(), copies: z.int().default(1) }) } },
});
type Order = DocumentOf<typeof app, "orders">;
const db = handle.with(app);
const orders = db.collection("orders");

// Definitions
defineDatabase({
  collections: {
    a: {
      schema: Order,
      indexes: [{ key: { "address.city": 1, _id: 1 } }, { key: { "votes.ada": -1 } }],
    },
    b: {
      schema: Order,
      indexes: [{ key: "total" }, { key: [["state", -1]] }, { key: { "$**": 1 } }],
    },
    c: { indexes: [{ key: "any" }] },
    d: { indexes: [] },
    // @ts-expect-error -- state.length
    e: { schema: Order, indexes: [{ key: { total: 1 } }, { key: { "state.length": 1 } }] },
  },
});
// @ts-expect-error -- nmuber
defineDatabase({ collections: { a: { schema: Order, indexes: [{ key: { nmuber: 1 } }] } } });
// @ts-expect-error -- x1
defineDatabase({ collections: { a: { schema: Order, indexes: [{ key: { total: 1, x1: 1 } }] } } });
// @ts-expect-error -- nmuber
defineDatabase({ collections: { a: { schema: Order, indexes: [{ key: "nmuber" }] } } });
// @ts-expect-error -- uniqe
defineDatabase({ collections: { a: { indexes: [{ key: "n", uniqe: true }] } } });
// @ts-expect-error -- indices
defineDatabase({ collections: { a: { schema: Order, indices: [] } } });
// @ts-expect-error -- migration
defineDatabase({ collections: {}, migration: [] });
export const anyDefinition: DatabaseDefinition = defineDatabase(app);
export const narrower: TypedDatabase<typeof app> = db;
typeOf(db.whoami()).is<string>();
// @ts-expect-error -- "order"
db.collection("order");

// Writes
typeOf(await orders.insert({ _id: "a", number: 1, total: "3" })).is<string>();
typeOf(await db.collection("users").insertMany([{ _id: 1, name: "Ada" }])).is<number[]>();
await db.collection("logs").insert({ any: 1 });
await db.collection("notes").updateOne({ "a.b": 1 }, { $inc: { n: 1 }, $unset: { text: "" } });
await orders.bulkWrite([{ insertOne: { document: { number: 1, total: "3" } } }]);
await orders.updateOne({}, { $unset: { mailed: "", "address.zip": "", "votes.ada": "" } });
// @ts-expect-error -- 'number' is missing
await orders.insert({ total: "3" });
// @ts-expect-error -- mailde
await orders.insert({ number: 1, total: "3", mailde: true });
// @ts-expect-error -- at total
await orders.insert({ number: 1, total: 3 });
// @ts-expect-error -- 'state' is missing
await orders.replaceOne({}, { number: 1, total: 3, votes: {} });
// @ts-expect-error -- mailde
await orders.update("a", { $set: { mailde: true } });
// @ts-expect-error -- at total
await orders.updateOne({}, { $set: { total: "3" } });
// @ts-expect-error -- does not apply to the field state
await orders.updateOne({}, { $inc: { state: 1 } });
// @ts-expect-error -- the field total is required
await orders.update("a", { $unset: { total: "" } });
// @ts-expect-error -- address.city is required
await orders.updateMany({}, { $unset: { "address.city": 1 } });

// The types that the manual names
declare const update: Update<Order>;
declare const ofNote: Update<DocumentOf<typeof app, "notes">>;
declare const sort: SortOf<Order>;
declare const where: Filter<Order>;
await orders.update("a", update);
await orders.updateOne(where, update, { sort });
await orders.findOneAndUpdate(where, update, { sort });
await orders.bulkWrite([{ updateMany: { filter: where, update } }]);
await db.collection("notes").update("a", ofNote);
orders.find({ filter: where, sort }).sort(sort);
export const ruled: TypedRuledDatabase<typeof app> = db.as({});
export const begun: TypedTransaction<typeof app> = await ruled.begin();
begun.atCommit.collection("orders").updateOne(where, update);
for await (const { changes } of db.watch()) typeOf(changes[0]!).is<ChangeOf<typeof app>>();
const removal = { $unset: { total: "" } } as const;
// @ts-expect-error -- the field total is required
await orders.updateOne({}, removal);
// @ts-expect-error -- parameter of type '"mail"'
db.queue("mial");
// @ts-expect-error -- parameter of type '"mail"'
begun.queue("mial");

// Reads
const filter: Filter<Order> = {};
filter.state = "paid";
filter.$or = [{ mailed: true }];
typeOf((await orders.findOne(filter, { hint: "number_1" }))!.total).is<number>();
// @ts-expect-error -- address.ctiy
await orders.count({ "address.ctiy": "Oslo" });
// @ts-expect-error -- totla
orders.find({ sort: { totla: 1 } });
// @ts-expect-error -- the schema has no field totla
orders.find({ projection: { number: 1, totla: 1 } });
typeOf(await db.at(1).collection("orders").get("a")).is<Order | undefined>();
// @ts-expect-error -- "order"
db.at(1).collection("order");
// @ts-expect-error -- 'insert'
db.at(1).collection("orders").insert({ number: 1, total: "3" });
// @ts-expect-error -- 'setRules'
db.at(1).collection("orders").setRules({});

// Rules
typeOf(await db.as({}).collection("orders").get("a")).is<Order | undefined>();
typeOf(await handle.as({}).with(app).at(1).collection("orders").get("a")).is<Order | undefined>();
// @ts-expect-error -- 'lease'
db.as({}).lease("a");
// @ts-expect-error -- 'lease'
handle.as({}).with(app).lease("a");
// @ts-expect-error -- 'wirte'
defineDatabase({ collections: { tasks: { rules: { read: {}, wirte: {} } } } });

// Changes
// @ts-expect-error -- staet
orders.watch({ staet: "new" });
for await (const { documents } of orders.find({ projection: { total: 1 } }).live())
  typeOf(documents[0]!).is<{ _id: string; total: number }>();
for await (const { totals } of db.live({ totals: orders.find({ projection: { total: 1 } }) }))
  typeOf(totals.documents[0]!).is<{ _id: string; total: number }>();
for await (const { changes } of db.watch()) {
  for (const change of changes) {
    if (change.collection === "orders" && change.type === "insert")
      typeOf(change.value).is<Order>();
    if (change.type === "delete" && change.collection === "users") typeOf(change.id).is<number>();
  }
}

// Pipelines
const largest = orders.aggregate([
  { $match: { state: "paid" } },
  { $sort: { total: -1, score: { $meta: "textScore" } } },
  { $skip: 1 },
  { $project: { _id: 0, total: 1 } },
  { $limit: 3 },
]);
typeOf(await largest.toArray()).is<{ total: number }[]>();
typeOf(await orders.aggregate([{ $match: filter }, { $count: "n" }]).toArray()).is<
  { n: number }[]
>();
const grouped = [{ $group: { _id: "$state", n: { $sum: 1 } } }, { $match: { n: 2 } }];
typeOf(await orders.aggregate(grouped).toArray()).is<DocumentObject[]>();
typeOf(await orders.aggregate<{ n: 1 }>(grouped as object[]).toArray()).is<{ n: 1 }[]>();
orders.aggregate<{ n: 1 }>(grouped);
orders.aggregate([{ $match: { number: 1 } }, ...grouped]);
orders.aggregate([{ $set: { n: 1 } }, { $match: { n: 1 } }]);
// @ts-expect-error -- $mtach
orders.aggregate([{ $mtach: {} }]);
// @ts-expect-error -- $gruop
orders.aggregate([{ $redact: "$a" }, { $gruop: {} }]);
// @ts-expect-error -- totla
orders.aggregate([{ $match: { number: 1, totla: 1 } }]);
// @ts-expect-error -- totla
orders.aggregate<{ n: 1 }>([{ $match: { totla: 1 } }, { $group: { _id: 1 } }]);
// @ts-expect-error -- 'total'
orders.aggregate([{ $project: { number: 1 } }, { $sort: { total: 1 } }]);
// @ts-expect-error -- the schema has no field totla
orders.aggregate([{ $project: { totla: 1 } }]);

// Transactions
type Tx = TypedTransaction<typeof app>;
typeOf(await db.begin()).is<Tx>();
// @ts-expect-error -- totla
await db.transaction((tx) => tx.collection("orders").count({ totla: 1 }));
// @ts-expect-error -- "order"
await db.transaction(async (tx) => tx.collection("order"));
await transactionAcross([db, handle], async (both) => typeOf(both).is<[Tx, Transaction]>());
export function inGenericCode<D extends Database>(one: D, two: D): Promise<Transaction> {
  return transactionAcross([one, two], async ([tx]) => {
    await tx.collection<Order>("a").count();
    return tx;
  });
}
await (await db.lease("billing")).transaction(async (tx) => typeOf(tx).is<Tx>());
await (await db.tryLease("billing"))?.transaction(async (tx) => typeOf(tx).is<Tx>());

// Queues
await db.queue("mail").addMany([{ data: { to: "ada" } }]);
db.queue("mail").work(async (job) => {
  typeOf(job.data).is<{ to: string; copies: number }>();
  await job.finish(async (tx) => typeOf(tx).is<Tx>());
});
// @ts-expect-error -- "mial"
db.queue("mial");
// @ts-expect-error -- copeis
await db.transaction((tx) => tx.queue("mail").add({ to: "ada", copeis: 2 }));
const withoutQueues = handle.with(defineDatabase({ collections: {} }));
withoutQueues.queue<number>("any").work((job) => typeOf(job.data).is<number>());
