import { Schema, model } from "mongoose";

export const Customer = model(
  "Customer",
  new Schema({
    name: { type: String, required: true },
    email: { type: String, required: true, unique: true, lowercase: true, match: /^\S+@\S+$/ },
  }),
);

export const Product = model(
  "Product",
  new Schema({
    name: { type: String, required: true },
    cents: { type: Number, required: true, min: 1 },
    stock: { type: Number, default: 0, min: 0 },
    tags: { type: [String], index: true },
  }),
);

const line = new Schema(
  {
    product: { type: Schema.Types.ObjectId, ref: "Product", required: true },
    count: { type: Number, required: true, min: 1 },
    cents: Number,
  },
  { _id: false },
);

export const Order = model(
  "Order",
  new Schema(
    { customer: { type: Schema.Types.ObjectId, ref: "Customer", required: true }, lines: [line] },
    { timestamps: true },
  ),
);
