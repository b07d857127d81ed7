import { HTTPException } from "hono/http-exception";
import { type TypedDatabase } from "kvsdb";
import * as z from "zod";
import { Line, Order, type Payment, type definition, totalOf } from "./definition.ts";

export type Shop = TypedDatabase<typeof definition>;

/** How long an unpaid order keeps its items. */
const RESERVATION_MS = 15 * 60_000;

export const Cart = Order.pick({ customerId: true, shipping: true }).extend({
  items: z
    .array(Line.omit({ priceCents: true }))
    .min(1)
    .max(100),
});

/** Takes the items from the stock, stores the order and adds its expiry: all of that, or nothing. */
export function checkOut(db: Shop, { items, ...cart }: z.infer<typeof Cart>) {
  return db.transaction(async (tx) => {
    if (!(await tx.collection("customers").get(cart.customerId))) refuse(404, "no such customer");
    const products = tx.collection("products");
    const lines = [];
    for (const { sku, quantity } of items) {
      const product = (await products.get(sku)) ?? refuse(404, `no such product: ${sku}`);
      if (product.stock < quantity) refuse(409, `out of stock: ${sku}`);
      await products.update(sku, { $inc: { stock: -quantity } });
      lines.push({ sku, quantity, priceCents: product.priceCents });
    }
    const totalCents = totalOf(lines);
    const orderId = await tx.collection("orders").insert({ ...cart, lines, totalCents });
    await tx.queue("expiry").add({ orderId }, { key: orderId, delayMs: RESERVATION_MS });
    return { orderId, totalCents };
  });
}

/** Records a payment once, however often it is delivered, and always returns the same outcome. */
export function recordPayment(db: Shop, payment: z.infer<typeof Payment>) {
  return db.transaction(async (tx) => {
    const earlier = await tx.collection("payments").get(payment._id);
    if (earlier) return earlier.outcome;

    const { matchedCount } = await tx
      .collection("orders")
      .updateOne(
        { _id: payment.orderId, state: "open", totalCents: payment.cents },
        { $set: { state: "paid" } },
      );
    if (matchedCount === 1) await tx.queue("expiry").cancel(payment.orderId);
    const outcome = matchedCount === 1 ? "accepted" : "to refund";
    await tx.collection("payments").insert({ ...payment, outcome });
    return outcome;
  });
}

/** The paid units and revenue of each product. A misspelt field does not compile. */
export function salesReport(db: Shop) {
  return db
    .collection("orders")
    .aggregate([
      { $match: { state: "paid" } },
      { $unwind: "$lines" },
      {
        $group: {
          _id: "$lines.sku",
          units: { $sum: "$lines.quantity" },
          revenueCents: { $sum: { $multiply: ["$lines.quantity", "$lines.priceCents"] } },
        },
      },
      { $sort: { revenueCents: -1, _id: 1 } },
    ])
    .toArray();
}

/** Expires unpaid orders and stores a report each night. Any number of processes can run this. */
export async function startJobs(db: Shop, cron = "0 3 * * *"): Promise<void> {
  // A payment cancels the job, and `finish` writes nothing for a cancelled job.
  db.queue("expiry").work({}, (job) =>
    job.finish(async (tx) => {
      const order = await tx.collection("orders").get(job.data.orderId);
      if (order?.state !== "open") return;
      await tx.collection("orders").update(order._id, { $set: { state: "expired" } });
      for (const { sku, quantity } of order.lines) {
        await tx.collection("products").update(sku, { $inc: { stock: quantity } });
      }
    }),
  );

  await db.queue("reports").schedule("sales", { cron, data: {} });
  db.queue("reports").work({}, async (job) => {
    const sales = await salesReport(db);
    await job.finish((tx) => tx.collection("reports").insert({ at: new Date(), sales }));
  });
}

export function refuse(status: 404 | 409, message: string): never {
  throw new HTTPException(status, { message });
}
