/**
 * The shop of the reports in PostgreSQL, with a typed column for each field and a table for the
 * orders' items. Such tables need no parsing of documents, so they show the limit for a report.
 */
import type { Document } from "mongodb";
import type { Client } from "pg";
import { type Make, once } from "../search/built-once.ts";
import { PostgresServer } from "../servers/postgres-server.ts";
import { type Subject } from "../subjects.ts";
import { CpuMeter } from "./cpu-meter.ts";
import { countOf, makeDocuments } from "./data-sets.ts";

const SETTINGS = {
  shared_buffers: "256MB",
  work_mem: "100MB",
  // One process then does all the work of a statement, and only that process is measured.
  max_parallel_workers_per_gather: "0",
  jit: "off",
};

/** The indexes are those of the collections, and one that finds the items of an order. */
const SCHEMA = `
  create table orders (number int primary key, customer int, status text, placed_at timestamptz,
    street text, city text, zip text, country text, total float8, paid int, tags text[],
    coupon text, note text);
  create table items (order_number int, sku text, quantity int, price float8);
  create table customers (number int primary key, name text, email text, level int, country text,
    joined_at timestamptz);
  create table products (sku text primary key, name text, category text, brand text, cost float8,
    is_discontinued boolean);
  create index on orders (customer);
  create index on orders (placed_at);
  create index on items (order_number)`;

export interface TypedTables extends Subject {
  readonly note: string;
  readonly client: Client;
  readonly meter: CpuMeter;
}

export const typedTables: Make<TypedTables> = once(async (context) => {
  const server = await PostgresServer.start(SETTINGS);
  if (typeof server === "string") return server;
  const { client } = server;
  const insert = (table: string, rows: Document[]): Promise<unknown> =>
    client.query(`insert into ${table} select * from json_populate_recordset(null::${table}, $1)`, [
      JSON.stringify(rows.map(toColumns)),
    ]);
  const [orders, customers, products] = (["orders", "customers", "products"] as const).map((name) =>
    makeDocuments(name, countOf(name, context)),
  ) as [Document[], Document[], Document[]];

  await client.query(SCHEMA);
  await insert(
    "orders",
    orders.map(({ address, items: _items, ...order }) => ({ ...order, ...address })),
  );
  await insert(
    "items",
    orders.flatMap(({ number, items }) =>
      (items as Document[]).map((item) => ({ orderNumber: number, ...item })),
    ),
  );
  await insert("customers", customers);
  await insert(
    "products",
    products.map(({ _id, ...product }) => ({ sku: _id, ...product })),
  );
  await client.query("vacuum analyze");

  const { rows } = await client.query<{ pid: number; version: string }>(
    "select pg_backend_pid() pid, current_setting('server_version') as version",
  );
  const { pid, version } = rows[0]!;
  const note = `PostgreSQL ${version}, typed tables`;
  return { note, client, meter: new CpuMeter(pid), close: () => server.stop() };
});

/** Renames fields such as `placedAt` to columns such as `placed_at`. */
function toColumns(fields: Document): Document {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name.replaceAll(/[A-Z]/g, "_$&").toLowerCase(),
      value,
    ]),
  );
}
