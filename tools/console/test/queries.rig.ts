/** Slow queries, Explain, indexes and operations, as a new user finds them. */
import { type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, field, orders, write } from "./data-controls.ts";
import { type TestServer, startCluster, startServer } from "./servers.ts";

const ORDERS = "/databases/shop/collections/orders";
/** A join of every document with every other, which computes much for each pair. It takes many minutes. */
const SLOW = {
  $lt: [{ $sum: { $map: { input: { $range: ["$$id", { $add: ["$_id", 20_000] }] }, in: 1 } } }, 0],
};
const RUNAWAY = [
  {
    $lookup: {
      from: "orders",
      let: { id: "$_id" },
      pipeline: [{ $match: { $expr: SLOW } }],
      as: "x",
    },
  },
];

/** Longer than any test, so that only the console ends a query or a transaction. */
const timeoutMs = 600_000;

async function fillShop(server: TestServer, count = 5000) {
  const db = await server.connect("shop", { timeoutMs });
  const collection = db.collection("orders");
  await collection.insertMany(orders(count));
  return { db, collection };
}

function go(page: Page, title: string): Promise<void> {
  return page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: title }).click();
}

test("a new user finds why a query is slow, and builds the index", async () => {
  const server = await startServer();
  const { collection } = await fillShop(server);
  const page = await openConsole(server.origin);
  await go(page, "Slow queries");
  await button(page, "Set threshold").click();
  await page.getByLabel("Milliseconds").fill("soon");
  await button(page, "Set").click();
  await page.getByRole("alert").getByText("whole number").waitFor();
  await page.getByLabel("Milliseconds").fill("0");
  await button(page, "Set").click();
  await page.getByText("Queries that took at least 0 ms").waitFor();
  const inCity = (city: string) => ({
    filter: { "address.city": city, total: { $gt: 450 } },
    sort: { placed: -1 } as const,
    limit: 10,
  });
  for (const city of ["London", "Kyoto"]) await collection.find(inCity(city)).toArray();
  await collection.updateMany({ customer: "customer-00007" }, { $set: { state: "paid" } });
  await collection.find({ filter: { customer: /99$/ } }).toArray();
  await button(page, "Refresh").click();
  const slow = page.getByRole("article", { name: "address.city" });
  await slow.getByText('{"address.city": 1, placed: -1, total: 1}').waitFor();
  expect(await slow.innerText()).toMatch(/Runs\s+2\s[^]*Examined\s+10,000\s+Returned\s+20/);
  await slow
    .getByText('{filter: {"address.city": ?, total: {$gt: ?}}, sort: {placed: -1}, limit: ?}')
    .waitFor();
  await checkLook(page, "queries-slow");

  await button(slow, "Explain").click();
  await page
    .getByText("No index is used, so the query reads 5,000 documents to return 10.")
    .waitFor();
  await field(page, "Filter").getByText("Kyoto").waitFor();
  await checkLook(page, "queries-explain");
  await button(page, "Build index").click();

  const name = "address.city_1_placed_-1_total_1";
  await page
    .getByRole("list", { name: "Steps of the plan" })
    .getByText(`Index scan ${name}`)
    .waitFor();
  expect((await collection.find(inCity("Nairobi")).explain()).documentsExamined).toBeLessThan(50);
  await page.getByText("The query uses an index").waitFor();
  await checkLook(page, "queries-explain-indexed");
  await go(page, "Slow queries");
  await slow.getByText("No additional index would help.").waitFor();
  const update = page.getByRole("article", { name: "customer: ?" });
  await button(update, "Build index").click();
  await update.getByText("The index is ready.").waitFor();
  expect((await collection.indexes()).map((index) => index.name)).toContain("customer_1");
});

test("indexes are created, refused in the server's words, and dropped", async () => {
  const server = await startServer();
  const { collection } = await fillShop(server);
  await collection.createIndex({ placed: 1 }, { expireAfterSeconds: 2_000_000_000 });
  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=indexes`);
  await button(page, "Create index").click();
  await write(field(page, "Fields"), "state: 1");
  await page.getByLabel("Unique").check();
  await button(page, "Create").click();
  await page.getByRole("alert").getByText("DUPLICATE").waitFor();
  await checkLook(page, "queries-index-dialog");
  await write(field(page, "Fields"), "{customer: 1}");
  await button(page, "Create").click();
  const row = page.getByRole("row", { name: "customer_1" });
  await row.getByText("ready").waitFor();
  await collection.find({ filter: { customer: "customer-00001" } }).toArray();
  await button(page, "Refresh").click();
  await expect.poll(() => row.innerText()).toMatch(/unique\s+ready\s+[\d.]+ KB\s+1\s*$/);
  await checkLook(page, "queries-indexes");

  await button(page, "Drop customer_1").click();
  await button(page, "Drop index").click();

  await row.waitFor({ state: "detached" });
  expect((await collection.indexes()).map(({ name }) => name)).toEqual(["_id_", "placed_1"]);
});

test("a new user stops a runaway query, which runs on another node than the console", async () => {
  const nodes = await startCluster();
  await fillShop(nodes[0]!, 500);
  const direct = await nodes[1]!.connect("shop", { timeoutMs, directConnection: true });
  const failure = direct
    .collection("orders")
    .aggregate(RUNAWAY)
    .toArray()
    .catch((error: unknown) => error);
  const page = await openConsole(nodes[0]!.origin);
  await go(page, "Operations");
  const listed = page
    .getByRole("row", { name: "$lookup" })
    .getByRole("cell", { name: "n2", exact: true });
  expect(await Promise.race([listed.waitFor(), failure])).toBeUndefined();
  await checkLook(page, "queries-operations");

  await button(page, "Stop aggregate in shop.orders").click();
  await button(page.getByRole("dialog"), "Stop").click();

  expect(await failure).toMatchObject({ code: "OPERATION_KILLED" });
  await page.getByText("Nothing is running").waitFor();
});

test("the holder of a lock is named and stopped, and the write that waited goes on", async () => {
  const server = await startServer();
  const { db, collection } = await fillShop(server);
  const holder = await db.begin({ timeoutMs });
  await holder.collection("orders").updateOne({ _id: 1 }, { $set: { state: "held" } });
  const send = (): Promise<unknown> =>
    collection
      .updateOne({ _id: 1 }, { $set: { state: "sent" } })
      .catch((error: { code: string }) => (error.code === "TXN_LOCK_TIMEOUT" ? send() : error));
  const written = send();
  const page = await openConsole(`${server.origin}/#/operations?tab=transactions`);
  await page.getByRole("row", { name: "idle" }).waitFor();
  await page.getByRole("tab", { name: "Locks" }).click();
  await page
    .getByRole("heading", { name: `1 operation waiting for transaction ${holder.id}` })
    .waitFor();
  await checkLook(page, "queries-locks");

  await button(page, "Stop the holder").click();
  await button(page.getByRole("dialog"), "Stop").click();

  expect(await written).toMatchObject({ modifiedCount: 1 });
  await page.getByText("No operation is waiting for a lock").waitFor();
  await page.getByRole("tab", { name: "Connections" }).click();
  await page.getByRole("cell", { name: "kvs", exact: true }).waitFor();
  await checkLook(page, "queries-connections");
  await page.getByRole("tab", { name: "Top" }).click();
  await page.getByRole("link", { name: "shop.orders" }).waitFor();
  await checkLook(page, "queries-top");
});

test("a monitor sees shapes, and is told which right it lacks for values and indexes", async () => {
  const server = await startServer({ hasLogin: true });
  const { collection } = await fillShop(server);
  const monitor = { user: "mona", password: "another long password" };
  await server.call("PUT /users/mona", { password: monitor.password, roles: ["monitor"] });
  await server.call("PUT /slowQueries/threshold", { thresholdMs: 0 });
  await collection.find({ filter: { customer: "customer-00007" } }).toArray();
  const page = await openConsole(`${server.origin}/#/slow-queries`, { as: monitor });

  await page.getByText("{filter: {customer: ?}}").waitFor();
  await button(page, "Explain").click();
  await button(page, "Build index").click();

  await expect.poll(() => page.getByRole("alert").getByText("FORBIDDEN").count()).toBe(2);
  expect(await page.getByRole("main").innerText()).not.toContain("customer-00007");
  expect(await server.call(`GET ${ORDERS}/indexes`)).toHaveLength(1);
});
