/** The rows of the suite `queries` that change nothing. Only `customer` and `placedAt` of the orders have indexes. */
import type { CountDocumentsOptions, Document, FindOptions } from "mongodb";
import { DAY_MS, type DataSetName, ORDERS_PER_CUSTOMER, YEAR_START_MS } from "./data-sets.ts";
import { type Query, type Target } from "./query.ts";

type Work = Omit<Query, "name" | "description">;

const IGNORING_CASE = { collation: { locale: "en", strength: 2 } };
const REVENUE = { $sum: "$total" };
const ONE_EACH = { $sum: 1 };

const FILTERS: Query[] = [
  row("count-equal", "count of orders with a status", count({ status: "paid" })),
  row("count-nested", "count by a field of the address", count({ "address.city": "Osaka" })),
  row("count-range", "count by a range of totals", count({ total: { $gte: 500, $lt: 900 } })),
  row(
    "count-or",
    "count by $or, $in and $exists",
    count({ $or: [{ status: { $in: ["new", "packed"] } }, { coupon: { $exists: true } }] }),
  ),
  row(
    "count-negated",
    "count by $ne, $nin and null",
    count({ status: { $ne: "new" }, tags: { $nin: ["gift", "sale"] }, coupon: null }),
  ),
  row("array-path", "orders with an item of one SKU", find({ "items.sku": "sku-77" })),
  row(
    "elem-match",
    "count by $elemMatch with two conditions",
    count({ items: { $elemMatch: { quantity: { $gte: 8 }, price: { $lt: 20 } } } }),
  ),
  row("all-tags", "count by $all", count({ tags: { $all: ["gift", "express"] } })),
  row("array-size", "count by $size", count({ items: { $size: 5 } })),
  row("expr", "count by $expr on two fields", count({ $expr: { $gt: ["$paid", "$total"] } })),
  row(
    "collation",
    "count by an equality that ignores case",
    count({ "address.city": "berlin" }, "orders", IGNORING_CASE),
  ),
  row("regex-word", "count by /word/i on the note", count({ note: /urgent/i })),
  row("regex-prefix", "count by an anchored pattern", count({ "address.zip": /^12/ })),
  row("regex-repeat", "count by a pattern with repeats", count({ note: /call.*(noon|friday)/ })),
];

const RESULTS: Query[] = [
  row("read-all", "all orders", find({})),
  row(
    "read-projected",
    "three fields of all orders",
    find({}, { projection: { status: 1, total: 1, "address.city": 1 } }),
  ),
  row(
    "read-excluding",
    "the paid orders without their items and note",
    find({ status: "paid" }, { projection: { items: 0, note: 0 } }),
  ),
  row(
    "sort-limit",
    "the 20 orders with the highest total",
    find({}, { sort: { total: -1, number: 1 }, limit: 20 }),
  ),
  row(
    "sort-all",
    "the orders of one country, sorted without an index",
    find({ "address.country": "JP" }, { sort: { "address.zip": 1, number: 1 } }),
  ),
  row("distinct", "distinct cities", distinct("address.city")),
  row("distinct-array", "distinct SKUs of all items", distinct("items.sku")),
];

const INDEXED: Query[] = [
  row("find-by-id", "findOne by _id", {
    on: "orders",
    calls: 1000,
    isShort: true,
    call: ({ collection, idOf }, serial) => collection.findOne({ _id: idOf(serial) }),
  }),
  row("find-by-ids", "find with $in of 100 ids", {
    on: "orders",
    calls: 100,
    isUnordered: true,
    call: ({ collection, idOf }, serial) => {
      const ids = Array.from({ length: 100 }, (_, offset) => idOf(serial * 100 + offset));
      return collection.find({ _id: { $in: ids } }).toArray();
    },
  }),
  row("find-by-index", "a customer's orders, the newest first", {
    on: "orders",
    calls: 500,
    isShort: true,
    call: (target, serial) =>
      target.collection
        .find({ customer: customerOf(target, serial) }, { sort: { number: -1 } })
        .toArray(),
  }),
  row("page", "20 paid orders in the order of an index, after 200 skipped ones", {
    on: "orders",
    calls: 50,
    call: ({ collection }, serial) =>
      collection
        .find(
          { placedAt: { $gte: dayOf(serial % 100) }, status: "paid" },
          { sort: { placedAt: 1 }, skip: 200, limit: 20 },
        )
        .toArray(),
  }),
  row("count-by-index", "count of a month's orders", {
    on: "orders",
    calls: 20,
    call: ({ collection }, serial) =>
      collection.countDocuments({
        placedAt: { $gte: dayOf(serial % 300), $lt: dayOf((serial % 300) + 30) },
      }),
  }),
  row("coll-stats", "the command collStats", {
    on: "orders",
    calls: 20,
    call: async ({ database }) => {
      const statistics = await database.command({ collStats: "orders" });
      return [statistics["count"], statistics["nindexes"]];
    },
  }),
];

const PIPELINES: Query[] = [
  row(
    "group-small",
    "count and revenue by status",
    aggregate([{ $group: { _id: "$status", orders: ONE_EACH, revenue: REVENUE } }]),
  ),
  row(
    "group-many",
    "revenue and last order for each of 10,000 customers",
    aggregate([{ $group: { _id: "$customer", revenue: REVENUE, last: { $max: "$placedAt" } } }]),
  ),
  row(
    "group-by-day",
    "revenue by $dateToString",
    aggregate([
      {
        $group: {
          _id: { $dateToString: { format: "%Y-%m-%d", date: "$placedAt" } },
          revenue: REVENUE,
        },
      },
    ]),
  ),
  row(
    "group-computed",
    "a conditional sum and an average by country and month",
    aggregate([
      {
        $group: {
          _id: { country: "$address.country", month: { $month: "$placedAt" } },
          large: { $sum: { $cond: [{ $gt: ["$total", 1000] }, 1, 0] } },
          items: { $avg: { $size: "$items" } },
        },
      },
    ]),
  ),
  row(
    "unwind",
    "the ten SKUs with the highest revenue",
    aggregate([
      { $unwind: "$items" },
      {
        $group: {
          _id: "$items.sku",
          revenue: { $sum: { $multiply: ["$items.quantity", "$items.price"] } },
        },
      },
      { $sort: { revenue: -1, _id: 1 } },
      { $limit: 10 },
    ]),
  ),
  row(
    "add-fields",
    "$addFields, then a $match and a $project of the computed field",
    aggregate([
      { $addFields: { due: { $subtract: ["$total", "$paid"] } } },
      { $match: { due: { $gt: 3000 } } },
      { $project: { due: 1, place: { $concat: ["$address.zip", " ", "$address.city"] } } },
    ]),
  ),
  row(
    "facet",
    "$facet with a count, a group and buckets",
    aggregate([
      { $match: { status: "shipped" } },
      {
        $facet: {
          all: [{ $count: "orders" }],
          countries: [
            { $group: { _id: "$address.country", orders: ONE_EACH } },
            { $sort: { _id: 1 } },
          ],
          totals: [{ $bucket: { groupBy: "$total", boundaries: [0, 100, 1000, 100_000] } }],
        },
      },
    ]),
  ),
  row("lookup", "$lookup of the customer for the orders of ten days", {
    ...aggregate([
      { $match: { placedAt: { $lt: dayOf(10) } } },
      { $lookup: { from: "customers", localField: "customer", foreignField: "number", as: "by" } },
      { $project: { total: 1, "by.name": 1 } },
    ]),
    joins: ["customers"],
  }),
];

const LONG_DOCUMENTS: Query[] = [
  row("articles-count", "count of articles by a field behind the body", {
    ...count({ views: { $gt: 5000 } }, "articles"),
    calls: 5,
  }),
  row("articles-regex", "count of articles by /word/i", count({ body: /urgent/i }, "articles")),
  row("articles-list", "titles of the 50 most viewed articles", {
    ...find(
      { isPublished: true },
      { projection: { title: 1, views: 1 }, sort: { views: -1, number: 1 }, limit: 50 },
    ),
    on: "articles",
    calls: 5,
  }),
  row("articles-read", "all articles", { ...find({}), on: "articles" }),
  row("long-read", "findOne of a document of 100 KB", {
    on: "reports",
    calls: 100,
    call: ({ collection, idOf }, serial) => collection.findOne({ _id: idOf(serial) }),
  }),
  row("long-slice", "findOne with a $slice of ten elements in a document of 100 KB", {
    on: "reports",
    calls: 200,
    call: ({ collection, idOf }, serial) =>
      collection.findOne({ _id: idOf(serial) }, { projection: { lines: { $slice: [500, 10] } } }),
  }),
];

export const READS: readonly Query[] = [
  ...FILTERS,
  ...RESULTS,
  ...INDEXED,
  ...PIPELINES,
  ...LONG_DOCUMENTS,
];

function row(name: string, description: string, work: Work): Query {
  return { name, description, ...work };
}

function count(
  filter: Document,
  on: DataSetName = "orders",
  options: CountDocumentsOptions = {},
): Work {
  return { on, call: ({ collection }) => collection.countDocuments(filter, options) };
}

function find(filter: Document, options: FindOptions = {}): Work {
  return {
    on: "orders",
    isUnordered: options.sort === undefined,
    call: ({ collection }) => collection.find(filter, options).toArray(),
  };
}

function distinct(path: string): Work {
  return { on: "orders", isUnordered: true, call: ({ collection }) => collection.distinct(path) };
}

function aggregate(pipeline: Document[]): Work {
  return {
    on: "orders",
    isUnordered: !pipeline.some((stage) => "$sort" in stage),
    call: ({ collection }) => collection.aggregate(pipeline).toArray(),
  };
}

function dayOf(day: number): Date {
  return new Date(YEAR_START_MS + day * DAY_MS);
}

function customerOf(orders: Target, serial: number): number {
  return serial % Math.ceil(orders.count / ORDERS_PER_CUSTOMER);
}
