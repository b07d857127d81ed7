// oxlint-disable oxc/no-async-endpoint-handlers -- Express 5 passes rejections to the error handler.
import express from "express";
import mongoose from "mongoose";
import { Customer, Order, Product } from "./models.js";

class SoldOut extends Error {}

export const app = express().use(express.json());

app.post("/customers", async (request, response) => {
  response.status(201).json(await Customer.create(request.body));
});

app.post("/products", async (request, response) => {
  response.status(201).json(await Product.create(request.body));
});

app.get("/products", async ({ query: { tag, skip = "0" } }, response) => {
  const products = Product.find(tag ? { tags: String(tag) } : {});
  response.json(await products.sort("-cents").skip(Number(skip)).limit(2));
});

app.post("/orders", async ({ body }, response) => {
  const order = await mongoose.connection.transaction(async (session) => {
    const lines = [];
    for (const { product, count } of body.lines) {
      const taken = await Product.findOneAndUpdate(
        { _id: product, stock: { $gte: count } },
        { $inc: { stock: -count } },
        { session },
      );
      if (taken === null) throw new SoldOut("sold out");
      lines.push({ product, count, cents: count * taken.cents });
    }
    return new Order({ customer: body.customer, lines }).save({ session });
  });
  response.status(201).json(order);
});

app.get("/orders/:id", async ({ params }, response) => {
  const order = await Order.findById(params.id)
    .populate("customer", "name -_id")
    .populate("lines.product", "name -_id");
  response.status(order === null ? 404 : 200).json(order);
});

app.get("/revenue", async (_request, response) => {
  const revenue = Order.aggregate()
    .unwind("lines")
    .group({ _id: "$lines.product", cents: { $sum: "$lines.cents" } })
    .lookup({ from: "products", localField: "_id", foreignField: "_id", as: "product" })
    .project({ _id: 0, name: { $first: "$product.name" }, cents: 1 })
    .sort("-cents");
  response.json(await revenue);
});

app.use((error, _request, response, next) => {
  if (error instanceof SoldOut) response.status(409).json({ problem: error.message });
  else if (error.code === 11000) response.status(409).json({ taken: error.keyValue });
  else if (error.name !== "ValidationError") next(error);
  else response.status(422).json({ invalid: Object.keys(error.errors).toSorted() });
});
