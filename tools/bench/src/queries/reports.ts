/**
 * The reports of a shop, as an application would write them: in the order in which a person thinks
 * of the steps, and not in the cheapest one. Each has a SQL statement with the same result.
 */
import type { Document } from "mongodb";
import { DAY_MS, type DataSetName, ORDERS_PER_CUSTOMER, YEAR_START_MS } from "./data-sets.ts";
import { type Query } from "./query.ts";

const LAST_QUARTER = new Date(YEAR_START_MS + 273 * DAY_MS);
const LAST_MONTH = new Date(YEAR_START_MS + 334 * DAY_MS);
const REVENUE = { $sum: "$total" };
const ONE_EACH = { $sum: 1 };
const BY_ID = { $sort: { _id: 1 } };
const LINE_REVENUE = { $sum: { $multiply: ["$items.quantity", "$items.price"] } };

const WITH_BUYER = [lookup("customers", "customer", "number", "buyer"), { $unwind: "$buyer" }];
const WITH_PRODUCT = lookup("products", "items.sku", "_id", "product");
const ORDERS_AND_BUYERS = "orders o join customers c on c.number = o.customer";

const IN_TIME_ZONES: Query[] = [
  report("revenue-by-month", "revenue by month in Berlin's time", {
    pipeline: [
      { $match: { status: { $ne: "new" } } },
      {
        $group: {
          _id: { $dateToString: { format: "%Y-%m", date: "$placedAt", timezone: "Europe/Berlin" } },
          orders: ONE_EACH,
          revenue: REVENUE,
        },
      },
      BY_ID,
    ],
    sql: `select to_char(month, 'YYYY-MM') _id, orders, revenue from (
            select date_trunc('month', placed_at at time zone 'Europe/Berlin') as month,
              count(*)::int orders, sum(total) revenue
            from orders where status <> 'new' group by 1) months order by 1`,
  }),
  report("busy-hours", "orders by weekday and hour in New York's time", {
    pipeline: [
      {
        $group: {
          _id: {
            weekday: { $isoDayOfWeek: { date: "$placedAt", timezone: "America/New_York" } },
            hour: { $hour: { date: "$placedAt", timezone: "America/New_York" } },
          },
          orders: ONE_EACH,
        },
      },
      { $sort: { "_id.weekday": 1, "_id.hour": 1 } },
    ],
    sql: `select json_build_object('weekday', weekday, 'hour', hour) _id, orders from (
            select date_part('isodow', placed_at at time zone 'America/New_York') weekday,
              date_part('hour', placed_at at time zone 'America/New_York') as hour,
              count(*)::int orders
            from orders group by 1, 2) hours order by weekday, hour`,
  }),
  report("weekly-members", "revenue from the best customers, by week in Sydney's time", {
    joins: ["customers"],
    pipeline: [
      ...WITH_BUYER,
      { $match: { "buyer.level": { $gte: 2 } } },
      {
        $group: {
          _id: {
            $dateTrunc: {
              date: "$placedAt",
              unit: "week",
              startOfWeek: "monday",
              timezone: "Australia/Sydney",
            },
          },
          revenue: REVENUE,
        },
      },
      BY_ID,
    ],
    sql: `select date_trunc('week', placed_at, 'Australia/Sydney') _id, sum(total) revenue
          from ${ORDERS_AND_BUYERS} where level >= 2 group by 1 order by 1`,
  }),
];

const FROM_ORDERS: Query[] = [
  report("revenue-by-country", "revenue by the country of the order's customer", {
    joins: ["customers"],
    pipeline: [
      { $match: { status: { $ne: "new" } } },
      ...WITH_BUYER,
      { $group: { _id: "$buyer.country", orders: ONE_EACH, revenue: REVENUE } },
      { $sort: { revenue: -1, _id: 1 } },
    ],
    sql: `select c.country _id, count(*)::int orders, sum(total) revenue from ${ORDERS_AND_BUYERS}
          where status <> 'new' group by 1 order by revenue desc, 1`,
  }),
  report("top-customers", "the 20 customers with the highest revenue, joined after grouping", {
    joins: ["customers"],
    pipeline: [
      { $group: { _id: "$customer", revenue: REVENUE } },
      { $sort: { revenue: -1, _id: 1 } },
      { $limit: 20 },
      lookup("customers", "_id", "number", "buyer"),
      { $project: { revenue: 1, name: { $first: "$buyer.name" } } },
    ],
    sql: `select _id, revenue, name from (
            select customer _id, sum(total) revenue from orders group by 1 order by 2 desc, 1 limit 20
          ) best join customers on number = _id order by revenue desc, _id`,
  }),
  report("orders-by-email", "the orders of the customer with one email address", {
    joins: ["customers"],
    pipeline: [
      ...WITH_BUYER,
      { $match: { "buyer.email": "customer7@example.com" } },
      { $project: { _id: 0, number: 1, placedAt: 1, total: 1 } },
      { $sort: { number: 1 } },
    ],
    sql: `select o.number, placed_at "placedAt", total from ${ORDERS_AND_BUYERS}
          where email = 'customer7@example.com' order by 1`,
  }),
  report("export", "a quarter's orders with their customers, sorted by the customer's name", {
    joins: ["customers"],
    pipeline: [
      { $match: { placedAt: { $gte: LAST_QUARTER } } },
      lookup("customers", "customer", "number", "buyer"),
      { $unwind: { path: "$buyer", preserveNullAndEmptyArrays: true } },
      { $project: { _id: 0, number: 1, total: 1, name: "$buyer.name", email: "$buyer.email" } },
      { $sort: { name: 1, number: 1 } },
    ],
    sql: `select o.number, total, name, email
          from orders o left join customers c on c.number = o.customer
          where placed_at >= '${LAST_QUARTER.toISOString()}' order by name, 1`,
  }),
  report("discontinued", "open orders with a discontinued product, joined by an array of keys", {
    joins: ["products"],
    pipeline: [
      { $match: { status: { $in: ["new", "paid"] } } },
      WITH_PRODUCT,
      { $match: { "product.isDiscontinued": true } },
      { $group: { _id: "$status", orders: ONE_EACH, revenue: REVENUE } },
      BY_ID,
    ],
    sql: `select status _id, count(*)::int orders, sum(total) revenue from orders
          where status in ('new', 'paid') and number in (
            select order_number from items join products using (sku) where is_discontinued)
          group by 1 order by 1`,
  }),
];

const FROM_ITEMS: Query[] = [
  report("units-by-category", "units and revenue by category, joined after $unwind", {
    joins: ["products"],
    pipeline: [
      { $unwind: "$items" },
      WITH_PRODUCT,
      { $unwind: "$product" },
      {
        $group: {
          _id: "$product.category",
          units: { $sum: "$items.quantity" },
          revenue: LINE_REVENUE,
        },
      },
      BY_ID,
    ],
    sql: `select category _id, sum(quantity)::int units, sum(quantity * price) revenue
          from items join products using (sku) group by 1 order by 1`,
  }),
  report("margin-by-brand", "the ten brands with the highest margin, joined with $first", {
    joins: ["products"],
    pipeline: [
      { $match: { status: "delivered" } },
      { $unwind: "$items" },
      WITH_PRODUCT,
      { $set: { product: { $first: "$product" } } },
      {
        $group: {
          _id: "$product.brand",
          margin: {
            $sum: {
              $multiply: ["$items.quantity", { $subtract: ["$items.price", "$product.cost"] }],
            },
          },
        },
      },
      { $sort: { margin: -1, _id: 1 } },
      { $limit: 10 },
    ],
    sql: `select brand _id, sum(quantity * (price - cost)) margin
          from orders join items on order_number = number join products using (sku)
          where status = 'delivered' group by 1 order by 2 desc, 1 limit 10`,
  }),
  report("category-by-country", "a quarter's revenue by country and category, with two joins", {
    joins: ["customers", "products"],
    pipeline: [
      { $match: { placedAt: { $gte: LAST_QUARTER } } },
      ...WITH_BUYER,
      { $unwind: "$items" },
      WITH_PRODUCT,
      { $unwind: "$product" },
      {
        $group: {
          _id: { country: "$buyer.country", category: "$product.category" },
          revenue: LINE_REVENUE,
        },
      },
      { $sort: { "_id.country": 1, "_id.category": 1 } },
    ],
    sql: `select json_build_object('country', c.country, 'category', category) _id,
            sum(quantity * price) revenue
          from ${ORDERS_AND_BUYERS} join items on order_number = o.number join products using (sku)
          where placed_at >= '${LAST_QUARTER.toISOString()}'
          group by c.country, category order by c.country, category`,
  }),
];

const FROM_CUSTOMERS: Query[] = [
  report("customer-value", "the 100 most valuable customers, each joined with all its orders", {
    on: "customers",
    joins: ["orders"],
    pipeline: [
      lookup("orders", "number", "customer", "orders"),
      {
        $project: {
          _id: 0,
          name: 1,
          orders: { $size: "$orders" },
          revenue: { $sum: "$orders.total" },
        },
      },
      { $sort: { revenue: -1, name: 1 } },
      { $limit: 100 },
    ],
    sql: `select name, count(o.number)::int orders, coalesce(sum(total), 0) revenue
          from customers c left join orders o on o.customer = c.number
          group by c.number order by revenue desc, name limit 100`,
  }),
  report("lapsed-customers", "customers without an order in a month, by `let` and $expr", {
    on: "customers",
    joins: ["orders"],
    pipeline: [
      {
        $lookup: {
          from: "orders",
          let: { buyer: "$number" },
          pipeline: [
            {
              $match: { $expr: { $eq: ["$customer", "$$buyer"] }, placedAt: { $gte: LAST_MONTH } },
            },
            { $limit: 1 },
          ],
          as: "recent",
        },
      },
      { $match: { recent: { $size: 0 } } },
      { $project: { _id: 0, number: 1, email: 1 } },
      { $sort: { number: 1 } },
    ],
    sql: `select number, email from customers c where not exists (
            select from orders where customer = c.number and placed_at >= '${LAST_MONTH.toISOString()}')
          order by 1`,
  }),
  report("latest-orders", "the three latest orders of each top customer, by a sub-pipeline", {
    on: "customers",
    joins: ["orders"],
    pipeline: [
      { $match: { level: 3 } },
      withOrders("latest", [
        { $sort: { placedAt: -1 } },
        { $limit: 3 },
        { $project: { _id: 0, number: 1, total: 1 } },
      ]),
      { $project: { _id: 0, name: 1, latest: 1 } },
      { $sort: { name: 1 } },
    ],
    sql: `select name, (select coalesce(json_agg(latest), '[]') from (
            select number, total from orders where customer = c.number
            order by placed_at desc limit 3) latest) latest
          from customers c where level = 3 order by name`,
  }),
  report("cohorts", "revenue by the year in which customers joined, by a grouping sub-pipeline", {
    on: "customers",
    joins: ["orders"],
    pipeline: [
      withOrders("delivered", [
        { $match: { status: "delivered" } },
        { $group: { _id: null, revenue: REVENUE } },
      ]),
      { $unwind: "$delivered" },
      {
        $group: {
          _id: { $year: { date: "$joinedAt", timezone: "America/Sao_Paulo" } },
          customers: ONE_EACH,
          revenue: { $sum: "$delivered.revenue" },
        },
      },
      BY_ID,
    ],
    sql: `select date_part('year', joined_at at time zone 'America/Sao_Paulo') _id,
            count(*)::int customers, sum(revenue) revenue
          from customers join (
            select customer, sum(total) revenue from orders where status = 'delivered' group by 1
          ) delivered on customer = number group by 1 order by 1`,
  }),
];

/** A short report, which a shop runs for each page that it shows. */
const ACCOUNT_PAGE: Query = {
  name: "account-page",
  description: "one customer's revenue by category",
  on: "orders",
  joins: ["products"],
  calls: 200,
  isShort: true,
  call: ({ collection, count }, serial) =>
    collection
      .aggregate([
        { $match: { customer: serial % Math.ceil(count / ORDERS_PER_CUSTOMER) } },
        { $unwind: "$items" },
        WITH_PRODUCT,
        { $unwind: "$product" },
        { $group: { _id: "$product.category", revenue: LINE_REVENUE } },
        BY_ID,
      ])
      .toArray(),
  sql: (count, serial) =>
    `select category _id, sum(quantity * price) revenue
     from orders join items on order_number = number join products using (sku)
     where customer = ${serial % Math.ceil(count / ORDERS_PER_CUSTOMER)} group by 1 order by 1`,
};

export const REPORTS: readonly Query[] = [
  ...IN_TIME_ZONES,
  ...FROM_ORDERS,
  ...FROM_ITEMS,
  ...FROM_CUSTOMERS,
  ACCOUNT_PAGE,
];

function report(
  name: string,
  description: string,
  work: { on?: DataSetName; joins?: DataSetName[]; pipeline: Document[]; sql: string },
): Query {
  const { on = "orders", joins = [], pipeline, sql } = work;
  return {
    name,
    description,
    on,
    joins,
    call: ({ collection }) => collection.aggregate(pipeline).toArray(),
    sql: () => sql,
  };
}

function lookup(from: DataSetName, localField: string, foreignField: string, as: string): Document {
  return { $lookup: { from, localField, foreignField, as } };
}

/** Joins a customer with the result of a pipeline over its orders. */
function withOrders(as: string, pipeline: Document[]): Document {
  return {
    $lookup: { from: "orders", localField: "number", foreignField: "customer", pipeline, as },
  };
}
