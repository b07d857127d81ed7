import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Hono } from "hono";
import { migrate, open } from "kvsdb";
import { createApp } from "./app.ts";
import { definition } from "./definition.ts";
import { type Shop, salesReport, startJobs } from "./shop.ts";

let db: Shop;
let app: Hono;
let customerId: string;

beforeEach(async () => {
  const handle = await open(":memory:");
  await migrate(handle, definition);
  db = handle.with(definition);
  app = createApp(db, "secret");
  customerId = (await call("/customers", { email: "ada@example.com" })).body.customerId;
  await call("/products", { _id: "tea", priceCents: 410, stock: 10 });
  await call("/products", { _id: "pot", priceCents: 1999, stock: 1 });
});

afterEach(() => db.close());

/** Sends a POST if there is a body, and otherwise a GET. */
async function call(path: string, body?: object, token = "secret") {
  const headers = { "content-type": "application/json", authorization: `Bearer ${token}` };
  const post = body && { method: "POST", body: JSON.stringify(body) };
  const response = await app.request(path, { headers, ...post });
  return { status: response.status, body: await response.json() };
}

function buy(quantities: Record<string, number>) {
  const items = Object.entries(quantities).map(([sku, quantity]) => ({ sku, quantity }));
  return call("/checkout", { customerId, items });
}

async function pay(_id: string, order: { orderId: string; totalCents: number }): Promise<string> {
  const payment = { _id, orderId: order.orderId, cents: order.totalCents };
  return (await call("/webhooks/payment", payment)).body.outcome;
}

async function stockOf(sku: string): Promise<number | undefined> {
  return (await db.collection("products").get(sku))?.stock;
}

test("invalid input, a wrong token and a taken address are refused", async () => {
  const payment = { _id: "p", orderId: "a", cents: 1 };

  assert.equal((await buy({ tea: -1 })).status, 400);
  assert.equal((await buy({ coffee: 1 })).status, 404);
  assert.equal((await call("/customers/nobody")).status, 404);
  assert.equal((await call("/products", { _id: "cup", priceCents: 0.5, stock: 1 })).status, 400);
  assert.equal((await call("/webhooks/payment", { ...payment, orderId: { $ne: "" } })).status, 400);
  assert.equal((await call("/webhooks/payment", payment, "guess")).status, 401);
  assert.equal((await call("/customers", { email: "ADA@example.com" })).status, 409);
});

test("a checkout that lacks one item takes none", async () => {
  const { status } = await buy({ tea: 2, pot: 2 });

  assert.deepEqual([status, await stockOf("tea")], [409, 10]);
});

test("sixteen checkouts at once never sell more than the stock", async () => {
  const responses = await Promise.all(Array.from({ length: 16 }, () => buy({ tea: 3 })));

  const count = (wanted: number) => responses.filter(({ status }) => status === wanted).length;
  assert.deepEqual([count(201), count(409), await stockOf("tea")], [3, 13, 1]);
});

test("a repeated webhook pays once, and a wrong or second payment is to be refunded", async () => {
  const { body: order } = await buy({ tea: 3, pot: 1 });

  const tooLittle = await pay("a", { ...order, totalCents: 1 });
  const repeated = await Promise.all([pay("b", order), pay("b", order), pay("b", order)]);
  const second = await pay("c", order);

  assert.equal(order.totalCents, 3229);
  assert.deepEqual(repeated, ["accepted", "accepted", "accepted"]);
  assert.deepEqual([tooLittle, second], ["to refund", "to refund"]);
  assert.equal(await db.collection("payments").count(), 3);
  assert.equal(await db.queue("expiry").get(order.orderId), undefined);
});

test("an unpaid order expires, returns its items, and can no longer be paid", async () => {
  const { body: order } = await buy({ tea: 4 });
  await startJobs(db);

  await db.queue("expiry").retry({ state: "delayed" }); // skips the delay
  while (await db.queue("expiry").get(order.orderId)) await sleep(10);

  assert.deepEqual([await stockOf("tea"), await pay("a", order)], [10, "to refund"]);
});

test("a customer comes with their own orders, the newest first", async () => {
  const ada = customerId;
  for (const tea of [1, 3, 2]) await buy({ tea });
  customerId = (await call("/customers", { email: "grace@example.com" })).body.customerId;
  await buy({ pot: 1 });

  const { body } = await call(`/customers/${ada}`);

  const totals = body.orders.map(({ totalCents }: { totalCents: number }) => totalCents);
  assert.deepEqual(totals, [820, 1230, 410]);
});

test("the report sums the paid orders, and the schedule stores it", async () => {
  await pay("a", (await buy({ tea: 1, pot: 1 })).body);
  await pay("b", (await buy({ tea: 2 })).body);
  await buy({ tea: 5 });

  await startJobs(db, "* * * * * *"); // every second
  while ((await db.collection("reports").count()) === 0) await sleep(10);

  const sales: { _id: string; units: number; revenueCents: number }[] = await salesReport(db);
  assert.deepEqual(sales, [
    { _id: "pot", units: 1, revenueCents: 1999 },
    { _id: "tea", units: 3, revenueCents: 1230 },
  ]);
  assert.deepEqual((await db.collection("reports").findOne({}))?.sales, sales);
});
