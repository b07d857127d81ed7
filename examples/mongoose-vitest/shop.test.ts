import { MongoMemoryReplSet } from "mongodb-memory-server";
import mongoose from "mongoose";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { Customer, Order, Product } from "./models.ts";
import { findOrder, listProducts, placeOrder, revenueByProduct, SoldOut } from "./shop.ts";

let database: MongoMemoryReplSet;
let ada: string;
let tea: string;
let pot: string;

beforeAll(async () => {
  database = await MongoMemoryReplSet.create({ replSet: { count: 1 } });
  await mongoose.connect(database.getUri("shop"));
  // Waits for the indexes, without which `unique` refuses nothing.
  await Promise.all([Customer.init(), Order.init(), Product.init()]);
});

beforeEach(async () => {
  await Promise.all([Customer.deleteMany(), Order.deleteMany(), Product.deleteMany()]);
  ada = (await Customer.create({ name: "Ada", email: "ada@example.com" })).id;
  const products = await Product.insertMany([
    { name: "tea", cents: 450, stock: 10, tags: ["kitchen", "food"] },
    { name: "pot", cents: 2900, stock: 2, tags: ["kitchen"] },
  ]);
  [tea, pot] = products.map(({ id }) => id);
});

afterAll(async () => {
  await mongoose.disconnect();
  await database.stop();
});

function order(counts: Record<string, number>) {
  const lines = Object.entries(counts).map(([product, count]) => ({ product, count }));
  return placeOrder(ada, lines);
}

async function stockOf(product: string): Promise<number> {
  return (await Product.findById(product).orFail()).stock;
}

test("an address belongs to one customer", async () => {
  const second = Customer.create({ name: "Another", email: "ADA@example.com" });

  await expect(second).rejects.toMatchObject({
    code: 11000,
    keyValue: { email: "ada@example.com" },
  });
});

test("an invalid product is not stored", async () => {
  await expect(Product.create({ cents: 0 })).rejects.toMatchObject({
    errors: { cents: { kind: "min" }, name: { kind: "required" } },
  });
  expect(await Product.countDocuments()).toBe(2);
});

test("products are listed by tag, in pages", async () => {
  await Product.create({ name: "cup", cents: 800, tags: ["kitchen"] });
  await Product.create({ name: "rake", cents: 1500, tags: ["garden"] });

  expect(await listProducts("kitchen", 1)).toMatchObject([{ name: "cup" }, { name: "tea" }]);
});

test("an order is shown with its customer and its products", async () => {
  const placed = await order({ [tea]: 2 });

  const found = await findOrder(placed.id);

  expect(found?.customer).toEqual({ name: "Ada" });
  expect(found?.lines).toEqual([{ product: { name: "tea" }, count: 2, cents: 900 }]);
  expect(await stockOf(tea)).toBe(8);
});

test("an order that cannot be filled takes nothing", async () => {
  await expect(order({ [tea]: 2, [pot]: 3 })).rejects.toThrow(SoldOut);

  expect([await stockOf(tea), await Order.countDocuments()]).toEqual([10, 0]);
});

test("of five orders at once for two pots, two are filled", async () => {
  const orders = Array.from({ length: 5 }, () => order({ [tea]: 1, [pot]: 1 }));

  const filled = (await Promise.allSettled(orders)).filter(({ status }) => status === "fulfilled");

  expect([filled.length, await stockOf(tea), await stockOf(pot)]).toEqual([2, 8, 0]);
});

test("the revenue is summed for each product", async () => {
  await order({ [tea]: 2, [pot]: 1 });
  await order({ [tea]: 5 });

  expect(await revenueByProduct()).toEqual([
    { name: "tea", cents: 3150 },
    { name: "pot", cents: 2900 },
  ]);
});
