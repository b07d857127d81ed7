/** The definition of docs/typescript.md, and then 50 different reports on it. */
export const REPORT_PROGRAM = {
  "the manual's definition": `import * as z from "zod";
    import { type Database, defineDatabase, migrate } from "@kvs/protocol";
    declare const handle: Database;
    const Order = z.object({
      number: z.int(), customer: z.string().trim(), total: z.number().min(0), state: z.enum(["new", "paid"]).default("new"),
    });
    const app = defineDatabase({
      collections: { orders: { schema: Order, indexes: [{ key: { number: 1 }, unique: true }] } },
      queues: { mail: { schema: z.object({ orderId: z.string() }) } },
    });
    await migrate(handle, app);
    const orders = handle.with(app).collection("orders");
    await orders.insert({ _id: "a", number: 1, customer: " Ada ", total: 30 });
    await orders.count({ total: 30 });
    export const order = await orders.get("a");`,
  "50 reports": Array.from({ length: 50 }, (_, n) => {
    const stages = [
      `{ $match: { state: "paid" } }, { $group: { _id: "$customer", r${n}: { $sum: "$total" }, n: { $sum: 1 } } },
        { $sort: { r${n}: -1 } }, { $limit: 10 }`,
      `{ $group: { _id: { state: "$state", customer: "$customer" }, r${n}: { $avg: "$total" } } }, { $match: { r${n}: { $gt: 1 } } }`,
      `{ $lookup: { from: "orders", localField: "customer", foreignField: "customer", as: "o${n}" } }, { $unwind: "$o${n}" },
        { $group: { _id: "$number", r${n}: { $max: "$o${n}.total" } } }`,
      `{ $set: { r${n}: { $multiply: ["$total", 1.2] } } }, { $project: { _id: 0, customer: 1, r${n}: 1 } }`,
      `{ $group: { _id: "$state", all: { $push: "$number" } } }, { $addFields: { r${n}: { $size: "$all" } } }, { $sort: { _id: 1 } }`,
    ][n % 5];
    return `export const r${n}: number = (await orders.aggregate([${stages}]).toArray())[0]!.r${n};`;
  }).join("\n"),
};
