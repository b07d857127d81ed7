import { type Migration, defineDatabase } from "kvsdb";
import * as z from "zod";

export const Id = z.string().min(1).max(100);
/** Money is a whole number of cents, because sums of fractions are not exact. */
const Cents = z.int().min(0);

export const Customer = z.object({ email: z.email().toLowerCase() });
export const Product = z.object({ _id: Id, priceCents: Cents, stock: z.int().min(0) });
/** A line keeps the price at the time of the checkout. */
export const Line = z.object({ sku: Id, quantity: z.int().min(1).max(1000), priceCents: Cents });
export const Order = z.object({
  customerId: Id,
  lines: z.array(Line),
  totalCents: Cents,
  shipping: z.enum(["standard", "express"]).default("standard"),
  state: z.enum(["open", "paid", "expired"]).default("open"),
});
/** The `_id` is the payment provider's, so a repeated webhook finds its first delivery. */
export const Payment = z.object({ _id: Id, orderId: Id, cents: Cents });
const Sales = z.object({ _id: Id, units: z.number(), revenueCents: z.number() });

export function totalOf(lines: z.infer<typeof Line>[]): number {
  return lines.reduce((sum, line) => sum + line.quantity * line.priceCents, 0);
}

/** The oldest orders lack a total. The new field `shipping` and the new index need no step. */
const requireTotals: Migration = {
  name: "require totals, add shipping, make addresses unique",
  async run(step) {
    await step.walk<{ lines: z.infer<typeof Line>[] }>("orders", ({ lines }) => ({
      $set: { totalCents: totalOf(lines) },
    }));
  },
};

export const definition = defineDatabase({
  collections: {
    customers: {
      schema: Customer,
      indexes: [{ key: { email: 1 }, unique: true }],
      relations: { orders: { many: "orders", foreignField: "customerId" } },
    },
    products: { schema: Product },
    orders: { schema: Order, indexes: [{ key: { customerId: 1, _id: -1 } }] },
    payments: { schema: Payment.extend({ outcome: z.enum(["accepted", "to refund"]) }) },
    reports: { schema: z.object({ at: z.date(), sales: z.array(Sales) }) },
  },
  queues: {
    expiry: { schema: z.object({ orderId: Id }) },
    reports: { schema: z.object({}) },
  },
  migrations: [requireTotals],
});
