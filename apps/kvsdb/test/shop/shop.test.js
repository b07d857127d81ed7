import { deepEqual, equal } from "node:assert/strict";
import { once } from "node:events";
import { after, beforeEach, test } from "node:test";
import { MongoMemoryReplSet } from "mongodb-memory-server";
import mongoose from "mongoose";
import { app } from "./app.js";
import { Customer, Order, Product } from "./models.js";

const models = [Customer, Order, Product];
const database = await MongoMemoryReplSet.create({ replSet: { count: 1 } });
await mongoose.connect(database.getUri("shop"));
await Promise.all(models.map((model) => model.init()));
const server = app.listen(0, "127.0.0.1");
await once(server, "listening");

let ada, tea, pot;
beforeEach(async () => {
  await Promise.all(models.map((model) => model.deleteMany()));
  ada = await Customer.create({ name: "Ada", email: "ada@example.com" });
  [tea, pot] = await Product.insertMany([
    { name: "tea", cents: 450, stock: 10, tags: ["kitchen", "food"] },
    { name: "pot", cents: 2900, stock: 2, tags: ["kitchen"] },
  ]);
});

after(async () => {
  server.close();
  await mongoose.disconnect();
  await database.stop();
});

async function call(path, body) {
  const headers = { "content-type": "application/json" };
  const post = body && { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, post);
  return { status: response.status, body: await response.json() };
}

function order(...wanted) {
  const lines = wanted.map(([product, count]) => ({ product: product.id, count }));
  return call("/orders", { customer: ada.id, lines });
}

const stockOf = async (product) => (await Product.findById(product.id)).stock;

void test("an address belongs to one customer", async () => {
  const answer = await call("/customers", { name: "Another", email: "ADA@example.com" });

  deepEqual(answer, { status: 409, body: { taken: { email: "ada@example.com" } } });
});

void test("an invalid product is not stored", async () => {
  const answer = await call("/products", { cents: 0 });

  deepEqual(answer, { status: 422, body: { invalid: ["cents", "name"] } });
  equal(await Product.countDocuments(), 2);
});

void test("products are listed by tag, in pages", async () => {
  await call("/products", { name: "cup", cents: 800, tags: ["kitchen"] });
  await call("/products", { name: "rake", cents: 1500, tags: ["garden"] });

  const { body } = await call("/products?tag=kitchen&skip=1");

  equal(body.map(({ name }) => name).join(), "cup,tea");
});

void test("an order is shown with its customer and its products", async () => {
  const placed = await order([tea, 2]);

  const { body } = await call(`/orders/${placed.body._id}`);

  deepEqual(body.customer, { name: "Ada" });
  deepEqual(body.lines, [{ product: { name: "tea" }, count: 2, cents: 900 }]);
  equal(await stockOf(tea), 8);
});

void test("an order that cannot be filled takes nothing", async () => {
  const { status } = await order([tea, 2], [pot, 3]);

  deepEqual([status, await stockOf(tea), await Order.countDocuments()], [409, 10, 0]);
});

void test("of five orders at once for two pots, two are filled", async () => {
  const answers = await Promise.all(Array.from({ length: 5 }, () => order([tea, 1], [pot, 1])));

  const filled = answers.filter(({ status }) => status === 201);
  deepEqual([filled.length, await stockOf(tea), await stockOf(pot)], [2, 8, 0]);
});

void test("the revenue is summed for each product", async () => {
  await order([tea, 2], [pot, 1]);
  await order([tea, 5]);

  const { body } = await call("/revenue");

  deepEqual(body, [
    { name: "tea", cents: 3150 },
    { name: "pot", cents: 2900 },
  ]);
});
