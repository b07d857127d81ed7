/** What relations add to the time of a page. */
import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { type Database, defineDatabase } from "@kvs/protocol";
import { open } from "@kvs/query";
import { runCallers } from "../load.ts";
import type { Sample } from "../sample.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import type { Contender, RunContext } from "../suite.ts";
import { inNewFolder } from "./document-stores.ts";

const PAGE_DOCUMENTS = 50;
const PAGES = 1000;
const CUSTOMERS = 10_000;
const ORDERS_OF_CUSTOMER = 5;
/** A prime, so that the orders of a page have different customers, which lie far apart. */
const STRIDE = 7919;

const shop = defineDatabase({
  collections: {
    customers: {},
    orders: {
      indexes: [{ key: { number: 1 } }],
      relations: { customer: { one: "customers", localField: "customerId" } },
    },
  },
});

interface Store {
  readonly database: Database;
  readonly pid?: number;
  close(): Promise<void>;
}

type Kind = "embedded" | "server";

const OPEN = {
  embedded: inNewFolder<Store>(async (folder) => {
    const database = await open(folder);
    return { database, close: () => database.close() };
  }),
  server: inNewFolder<Store>(async (folder) => {
    const server = await KvsServer.start(folder);
    const database = await connect(server.url("shop"));
    return { database, pid: server.pid, close: () => database.close().then(() => server.stop()) };
  }),
};

/** The time of a page of 50 orders with their customers, divided by that of the page alone. */
export function relatedPages(kind: Kind): Contender {
  let store: Store;
  let orderCount = 0;
  const pages = (context: RunContext, customer: boolean): Promise<Sample> => {
    const orders = store.database.with(shop).collection("orders");
    const read = async (index: number): Promise<void> => {
      const filter = { number: { $gte: (index * STRIDE) % (orderCount - PAGE_DOCUMENTS) } };
      const query = { filter, sort: "number", limit: PAGE_DOCUMENTS, with: { customer } };
      const { documents } = await orders.find(query).page();
      const last = documents[PAGE_DOCUMENTS - 1]!;
      assert(!customer || last.customer?._id === last["customerId"], "an order has its customer");
    };
    return runCallers(1, context.operations(PAGES), read, store.pid);
  };
  return {
    async prepare(context) {
      store = (await OPEN[kind](context)) as Store;
      orderCount = await load(store.database, context.isQuick ? 100 : CUSTOMERS);
      return { type: "ready", dispose: () => store.close() };
    },
    async run(context) {
      const alone = await pages(context, false);
      const related = await pages(context, true);
      return { ...related, value: alone.value / related.value };
    },
  };
}

/** @returns The number of orders. */
async function load(database: Database, customerCount: number): Promise<number> {
  const db = database.with(shop);
  const customers = Array.from({ length: customerCount }, (_, n) => ({
    _id: `customer-${n}`,
    name: `Customer ${n}`,
    email: `customer-${n}@example.com`,
    address: { street: `${n} Main Street`, city: "Springfield", country: "US" },
  }));
  const orders = Array.from({ length: ORDERS_OF_CUSTOMER * customerCount }, (_, number) => ({
    number,
    customerId: `customer-${(number * STRIDE) % customerCount}`,
    state: "paid",
    at: new Date(number * 60_000),
    lines: [1, 2, 3].map((line) => ({ sku: `sku-${line}`, quantity: line, cents: 100 * line })),
  }));
  await db.collection("customers").insertMany(customers);
  await db.collection("orders").insertMany(orders);
  return orders.length;
}
