import mongoose from "mongoose";
import { Order, Product } from "./models.ts";

export class SoldOut extends Error {}

/** Takes the products from the stock and stores the order, in one transaction. */
export function placeOrder(customer: string, wanted: { product: string; count: number }[]) {
  return mongoose.connection.transaction(async (session) => {
    const lines = [];
    for (const { product, count } of wanted) {
      const taken = await Product.findOneAndUpdate(
        { _id: product, stock: { $gte: count } },
        { $inc: { stock: -count } },
        { session },
      );
      if (taken === null) throw new SoldOut(`product ${product} is sold out`);
      lines.push({ product, count, cents: count * taken.cents });
    }
    return new Order({ customer, lines }).save({ session });
  });
}

export function findOrder(id: string) {
  return Order.findById(id)
    .populate("customer", "name -_id")
    .populate("lines.product", "name -_id")
    .lean();
}

/** Two products with the tag, the most expensive first. */
export function listProducts(tag: string, skip = 0) {
  return Product.find({ tags: tag }).sort("-cents").skip(skip).limit(2).lean();
}

export function revenueByProduct() {
  return Order.aggregate<{ name: string; cents: number }>()
    .unwind("lines")
    .group({ _id: "$lines.product", cents: { $sum: "$lines.cents" } })
    .lookup({ from: "products", localField: "_id", foreignField: "_id", as: "product" })
    .project({ _id: 0, name: { $first: "$product.name" }, cents: 1 })
    .sort("-cents");
}
