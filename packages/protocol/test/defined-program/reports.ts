/** Pipelines and relations in a program that is only compiled, as program.ts is. */
import type { DocumentObject, DocumentValue } from "@kvs/codec";
import * as z from "zod";
import {
  type Database,
  type DefinedCollection,
  type DocumentOf,
  defineDatabase,
} from "../../src/index.ts";

type IsSame<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;
declare function typeOf<A>(value: A): {
  is<B>(...same: IsSame<A, B> extends true ? [] : [never]): void;
};
declare function rowOf<A>(cursor: { toArray(): Promise<A[]> }): ReturnType<typeof typeOf<A>>;
declare const handle: Database;
declare const flag: boolean;
declare const text: string;
declare const value: DocumentValue;
const parsed = JSON.parse(text);

const Customer = z.object({ name: z.string(), country: z.string().optional(), credit: z.bigint() });
const Order = z.object({
  customerId: z.string(),
  state: z.enum(["new", "paid"]),
  cents: z.int(),
  discount: z.int().optional(),
  at: z.date(),
  address: z.object({ city: z.string() }).optional(),
  lines: z.array(z.object({ sku: z.string(), price: z.int(), quantity: z.int() })),
});
const Event = z.discriminatedUnion("type", [
  z.object({ type: z.literal("view"), pages: z.array(z.string()) }),
  z.object({ type: z.literal("buy"), cents: z.int() }),
]);
const app = defineDatabase({
  collections: {
    customers: {
      schema: Customer,
      relations: { orders: { many: "orders", foreignField: "customerId" } },
    },
    orders: {
      schema: Order,
      relations: {
        customer: { one: "customers", localField: "customerId" },
        products: { many: "products", localField: "lines.sku", foreignField: "sku" },
      },
    },
    products: { schema: z.object({ sku: z.string(), title: z.string() }) },
    events: { schema: Event },
    notes: {},
  },
});
type Order = DocumentOf<typeof app, "orders">;
type Customer = DocumentOf<typeof app, "customers">;
type Line = Order["lines"][number];
const db = handle.with(app);
const orders = db.collection("orders");
const customers = db.collection("customers");

// Groups
const revenue = orders.aggregate([
  { $match: { state: "paid" } },
  { $group: { _id: "$customerId", cents: { $sum: "$cents" }, n: { $sum: 1 } } },
  { $match: { n: { $gt: 2 }, $expr: { $gt: ["$cents", "$n"] } } },
  { $sort: { cents: -1 } },
]);
rowOf(revenue).is<{ _id: string; cents: number; n: number }>();
const extremes = orders.aggregate([
  {
    $group: {
      _id: "$address.city",
      mean: { $avg: "$cents" },
      meanDiscount: { $avg: "$discount" },
      latest: { $max: "$at" },
      first: { $first: "$discount" },
      discounts: { $push: "$discount" },
      states: { $addToSet: "$state" },
      best: { $top: { sortBy: { cents: -1 }, output: "$$ROOT" } },
      merged: { $mergeObjects: "$address" },
    },
  },
]);
rowOf(extremes).is<{
  _id: string | null;
  mean: number;
  meanDiscount: number | null;
  latest: Date;
  first: number | null;
  discounts: number[];
  states: ("new" | "paid")[];
  best: Order;
  merged: unknown;
}>();
rowOf(orders.aggregate([{ $group: { _id: { year: { $year: "$at" }, off: "$discount" } } }])).is<{
  _id: { year: number; off: number | null | undefined };
}>();
rowOf(orders.aggregate([{ $group: { _id: null, n: { $count: {} } } }])).is<{
  _id: null;
  n: number;
}>();
rowOf(customers.aggregate([{ $group: { _id: 1, sum: { $sum: "$credit" } } }])).is<{
  _id: number;
  sum: number | bigint;
}>();
rowOf(orders.aggregate([{ $sortByCount: "$state" }, { $count: "n" }])).is<{ n: number }>();
// @ts-expect-error -- Did you mean '"$cents"'
orders.aggregate([{ $group: { _id: "$customerId", sum: { $sum: "$cent" } } }]);
// @ts-expect-error -- Did you mean '"$address.city"'
orders.aggregate([{ $group: { _id: { city: { $toUpper: "$address.ctiy" } } } }]);
// @ts-expect-error -- the field lines.price is not a number
orders.aggregate([{ $group: { _id: null, sum: { $sum: "$lines.price" } } }]);
// @ts-expect-error -- 'cents' does not exist
orders.aggregate([{ $group: { _id: null, sum: { $sum: "$cents" } } }, { $sort: { cents: 1 } }]);
// @ts-expect-error -- 'state' does not exist
orders.aggregate([{ $group: { _id: "$state" } }, { $match: { state: "new" } }]);
// @ts-expect-error -- "$cent"
orders.aggregate([{ $match: { $expr: { $gt: ["$cent", 1] } } }]);

// Joins
const joined = orders.aggregate([
  { $lookup: { from: "customers", localField: "customerId", foreignField: "_id", as: "customer" } },
  { $unwind: "$customer" },
  { $project: { _id: 0, cents: 1, customer: { name: 1, credit: 1 } } },
]);
rowOf(joined).is<{ cents: number; customer: { name: string; credit: number | bigint } }>();
const counted = customers.aggregate([
  { $project: { name: 1 } },
  {
    $lookup: {
      from: "orders",
      let: { id: "$_id" },
      pipeline: [{ $match: { $expr: { $eq: ["$customerId", "$$id"] } } }, { $count: "n" }],
      as: "stats.orders",
    },
  },
]);
rowOf(counted).is<{ _id: string; name: string; stats: { orders: { n: number }[] } }>();
// @ts-expect-error -- Did you mean '"customers"'
orders.aggregate([{ $lookup: { from: "customer", pipeline: [], as: "c" } }]);
// @ts-expect-error -- Did you mean '"customerId"'
orders.aggregate([{ $lookup: { from: "notes", localField: "customerID", as: "c" } }]);
// @ts-expect-error -- Did you mean '"name"'
orders.aggregate([{ $lookup: { from: "customers", foreignField: "names", as: "c" } }]);
// @ts-expect-error -- 'nmae' does not exist
orders.aggregate([{ $lookup: { from: "customers", pipeline: [{ $sort: { nmae: 1 } }], as: "c" } }]);
// @ts-expect-error -- Did you mean '"events"'
orders.aggregate([{ $unionWith: "event" }]);

// Unwinding
const units = orders.aggregate([
  { $unwind: "$lines" },
  { $group: { _id: "$lines.sku", cents: { $sum: { $multiply: ["$lines.price", 2] } } } },
]);
rowOf(units).is<{ _id: string; cents: number }>();
const preserved = orders.aggregate([
  { $project: { _id: 0, lines: 1 } },
  { $unwind: { path: "$lines", preserveNullAndEmptyArrays: true, includeArrayIndex: "i" } },
]);
rowOf(preserved).is<{ lines: Line | undefined; i: number | null }>();
const events = db.collection("events");
rowOf(events.aggregate([{ $unwind: "$pages" }])).is<{ _id: string; type: "view"; pages: string }>();
rowOf(events.aggregate([{ $group: { _id: "$type", most: { $max: "$cents" } } }])).is<{
  _id: "view" | "buy";
  most: number | null;
}>();
// @ts-expect-error -- Did you mean '"$lines"'
orders.aggregate([{ $unwind: "$line" }]);
// @ts-expect-error -- "$lines.0"
orders.aggregate([{ $set: { first: "$lines.0" } }]);

// Computed fields
const computed = orders.aggregate([
  {
    $set: {
      net: { $subtract: ["$cents", { $ifNull: ["$discount", 0] }] },
      off: { $divide: ["$discount", 100] },
      size: { $cond: [{ $gt: ["$cents", 100] }, "large", "small"] },
      month: { $dateToString: { date: "$at", format: "%Y-%m" } },
      age: { $subtract: ["$$NOW", "$at"] },
      total: { $sum: { $map: { input: "$lines", as: "l", in: { $abs: "$$l.price" } } } },
      skus: "$lines.sku",
      line: { $first: "$lines" },
      price: { $literal: "$5" },
      other: { $reduce: { input: "$lines", initialValue: 0, in: "$$value.any" } },
    },
  },
  { $unset: ["_id", "customerId", "state", "cents", "discount", "at", "address", "lines"] },
]);
rowOf(computed).is<{
  net: number;
  off: number | null;
  size: "large" | "small";
  month: string;
  age: number;
  total: number;
  skus: string[];
  line: Line | undefined;
  price: "$5";
  other: unknown;
}>();
const nested = orders.aggregate([
  { $addFields: { "lines.state": "$state", address: { zip: 1 } } },
  { $project: { _id: 0, "lines.state": 1, zip: "$address.zip", city: "$address.city" } },
]);
rowOf(nested).is<{ lines: { state: Order["state"] }[]; zip: number; city: string | undefined }>();
rowOf(orders.aggregate([{ $unwind: "$lines" }, { $replaceWith: "$lines" }])).is<Line>();
rowOf(orders.aggregate([{ $facet: { all: [{ $count: "n" }], some: [{ $limit: 1 }] } }])).is<{
  all: { n: number }[];
  some: Order[];
}>();
rowOf(customers.aggregate([{ $project: { _id: 0, credit: 1 } }])).is<{ credit: bigint }>();
rowOf(customers.aggregate([{ $project: { _id: 0, c: "$credit" } }])).is<{ c: number | bigint }>();
// @ts-expect-error -- Did you mean '"$$this.price"'
orders.aggregate([{ $set: { p: { $map: { input: "$lines", in: "$$this.prices" } } } }]);
// @ts-expect-error -- Did you mean '"discount"'
orders.aggregate([{ $unset: ["at", "discont"] }]);

// What the types do not understand still compiles.
const group = { $group: { _id: "$state", n: { $sum: 1 } } };
const sort = { $sort: { n: -1 } };
const anyFilter: Record<string, unknown> = {};
const anyObject: object = {};
rowOf(orders.aggregate([group, sort, { $match: anyFilter }])).is<{ _id: unknown; n: number }>();
rowOf(orders.aggregate([{ $group: { _id: `$${text}` } }])).is<{ _id: unknown }>();
rowOf(db.collection("notes").aggregate([{ $unwind: "$a.b" }, { $group: { _id: "$a.c" } }])).is<{
  _id: unknown;
}>();
orders.aggregate([{ $lookup: { from: text, pipeline: [], as: "a" } }, { $match: { "a.b": 1 } }]);
orders.aggregate([{ $lookup: { pipeline: [{ $documents: [{}] }], as: "a" } }, { $unwind: "$a" }]);
orders.aggregate([{ $bucketAuto: { groupBy: "$cents", buckets: 2 } }, { $set: { a: "$count" } }]);
orders.aggregate([{ $set: anyFilter }, { $group: { _id: "$any" } }]);
orders.aggregate([{ $group: anyObject }, { $project: anyObject }, { $unwind: text }]);
orders.aggregate([{ $set: { [text]: 1 } }, { $sort: { [text]: 1 } }]);
orders.aggregate([flag ? { $match: { cents: 1 } } : { $limit: 1 }, { $group: { _id: "$at" } }]);
orders.aggregate([...(flag ? [{ $match: { cents: 1 } }] : []), { $group: { _id: "$at" } }]);
orders.aggregate([{ $set: { a: { $let: { vars: { b: "$at" }, in: "$$b.c" } }, d: "$$e.f" } }]);
orders.aggregate([{ $set: { a: [], b: {}, c: new Date(), d: /a/, e: null, f: anyObject } }]);
orders.aggregate([{ $group: { _id: flag ? "$state" : null } }, { $out: "elsewhere" }]);
orders.aggregate([{ $set: { a: value, b: parsed } }, { $match: parsed }, { $project: parsed }]);
orders.aggregate([{ $lookup: { from: parsed, as: "a" } }, { $group: parsed }, parsed]);
orders.aggregate([{ $project: { a: parsed } }, { $unwind: parsed }, { $sort: parsed }]);
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the operands must be generic
export function inGenericCode<State extends Order["state"], N extends number>(state: State, n: N) {
  return orders.aggregate([{ $match: { state } }, { $group: { _id: "$at" } }, { $limit: n }]);
}
const one = { $project: { _id: 0, cents: { $add: ["$cents", 1] }, "a.b": "$cents" } } as const;
const six = [one, one, one, one, one, one, { $limit: 1 }] as const;
rowOf(orders.aggregate([...six, ...six])).is<{ cents: number; a: { b: number } }>();
rowOf(orders.aggregate([...six, ...six, ...six, ...six, ...six])).is<DocumentObject>();
rowOf(orders.aggregate<{ n: 1 }>([{ $group: { _id: "$any", n: { $sum: 1 } } }])).is<{ n: 1 }>();

// Relations
const order = await orders.findOne({}, { with: { customer: true } });
typeOf(order!.customer).is<Customer | undefined>();
const page = await customers
  .find({
    projection: { name: 1 },
    with: {
      orders: {
        filter: { state: "paid" },
        sort: { at: -1 },
        limit: 3,
        projection: { _id: 0, cents: 1 },
        with: { products: { projection: ["title"] } },
      },
    },
  })
  .page();
typeOf(page.documents[0]!).is<{
  _id: string;
  name: string;
  orders: { cents: number; products: { _id: string; title: string }[] }[];
}>();
const cursor = orders.find({ with: { products: flag, customer: false } }).project({ cents: 1 });
rowOf(cursor).is<{
  _id: string;
  cents: number;
  products: DocumentOf<typeof app, "products">[] | undefined;
}>();
rowOf(orders.find()).is<Order>();
const withoutRelations: DefinedCollection<z.output<typeof Order>> = orders;
await withoutRelations.count();
// @ts-expect-error -- Did you mean to write 'customer'
orders.find({ with: { custmer: true } });
// @ts-expect-error -- Did you mean to write 'name'
orders.find({ with: { customer: { filter: { nme: "Ada" } } } });
// @ts-expect-error -- the schema has no field nme
orders.find({ with: { customer: { projection: { nme: 1 } } } });
// @ts-expect-error -- Did you mean to write 'orders'
await orders.findOne({}, { with: { customer: { with: { orders: true, order: true } } } });
// @ts-expect-error -- a relation to one has no limit
orders.find({ with: { customer: { limit: 2 } } });
// @ts-expect-error -- the collection has no relations
events.find({ with: { orders: true } });
defineDatabase({
  collections: {
    customers: { schema: Customer },
    // @ts-expect-error -- Did you mean '"customers"'
    a: { schema: Order, relations: { r: { one: "customer", localField: "customerId" } } },
    // @ts-expect-error -- Did you mean '"customerId"'
    b: { schema: Order, relations: { r: { one: "customers", localField: "customerID" } } },
    // @ts-expect-error -- Did you mean '"name"'
    c: { relations: { r: { many: "customers", foreignField: "names" } } },
    // @ts-expect-error -- foreignfield
    d: { relations: { r: { many: "customers", foreignfield: "name" } } },
  },
});

// Conditional stages
const conditional = orders.aggregate([
  { $set: { net: "$cents" } },
  ...(flag ? [{ $match: { state: "paid" } }, { $limit: 5 }] : []),
  { $group: { _id: "$customerId", net: { $sum: "$net" } } },
  { $sort: { net: -1 } },
]);
rowOf(conditional).is<{ _id: string; net: number }>();
rowOf(orders.aggregate([...(flag ? [{ $match: { text } }] : []), { $count: "n" }])).is<{
  n: number;
}>();
rowOf(orders.aggregate([{ $count: "n" }, ...(flag ? [{ $skip: 1 }] : [])])).is<{ n: number }>();
rowOf(orders.aggregate([...(flag ? [{ $unset: "at" }] : []), { $limit: 1 }])).is<DocumentObject>();
rowOf(orders.aggregate([...(parsed as (typeof parsed)[]), { $limit: 1 }])).is<DocumentObject>();
// @ts-expect-error -- Did you mean '"$cents"'
orders.aggregate([...(flag ? [{ $limit: 5 }] : []), { $group: { _id: "$cent" } }]);

// A forgotten $
orders.aggregate([{ $group: { _id: "all", n: { $sum: text }, kind: { $first: "order" } } }]);
orders.aggregate([{ $unwind: text }, { $group: { _id: text } }]);
db.collection("notes").aggregate([{ $group: { _id: "all" } }]);
// @ts-expect-error -- Did you mean '"$cents"'
orders.aggregate([{ $group: { _id: null, n: { $sum: "cents" } } }]);
// @ts-expect-error -- Did you mean '"$cents"'
orders.aggregate([{ $group: { _id: null, n: { $max: "cents" } } }]);
// @ts-expect-error -- Did you mean '"$lines.price"'
orders.aggregate([{ $set: { mean: { $avg: "lines.price" } } }]);
// @ts-expect-error -- Did you mean '"$customerId"'
orders.aggregate([{ $group: { _id: "customerId" } }]);
// @ts-expect-error -- Did you mean '"$lines"'
orders.aggregate([{ $unwind: "lines" }]);
// @ts-expect-error -- Did you mean '"$lines"'
orders.aggregate([{ $unwind: { path: "lines", includeArrayIndex: "at" } }]);

// Upserts
const change = { $inc: { cents: 1 } };
const upserted = await orders.findOneAndUpdate({}, change, {
  upsert: true,
  returnDocument: "after",
  projection: { cents: 1 },
});
typeOf(upserted).is<{ _id: string; cents: number }>();
typeOf(await orders.findOneAndUpdate({}, change)).is<Order | undefined>();
typeOf(await orders.findOneAndUpdate({}, change, { upsert: true })).is<Order | undefined>();
typeOf(await orders.findOneAndReplace({}, order!, { upsert: flag, returnDocument: "after" })).is<
  Order | undefined
>();
const NEW = { upsert: true, returnDocument: "after" } as const;
typeOf(await orders.findOneAndReplace({}, order!, NEW)).is<Order>();
typeOf((await handle.collection<Order>("a").findOneAndUpdate({}, change, NEW)).cents).is<number>();
typeOf((await handle.collection<Order>("a").findOneAndReplace({}, order!, NEW)).at).is<Date>();
// @ts-expect-error -- upsret
await orders.findOneAndUpdate({}, change, { upsret: true, returnDocument: "after" });
