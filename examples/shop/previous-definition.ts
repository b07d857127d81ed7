/** The definition before the migration. `node --conditions=previous main.ts` runs that release. */
import { defineDatabase } from "kvsdb";
import { Order, definition as current } from "./definition.ts";

const { customers, orders } = current.collections;

export const definition = defineDatabase({
  collections: {
    ...current.collections,
    customers: { ...customers, indexes: [] },
    orders: { ...orders, schema: Order.omit({ shipping: true }).partial({ totalCents: true }) },
  },
  queues: current.queues,
});
