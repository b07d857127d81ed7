/** A whole application that is only compiled. Its queue has no schema. */
import * as z from "zod";
import { type Database, type TypedTransaction, defineDatabase, migrate } from "../../src/index.ts";

const Order = z.object({ number: z.int(), mailed: z.boolean().default(false) });
declare const handle: Database;
declare const order: z.input<typeof Order>;
declare function send(mail: { id: string }, signal: { readonly aborted: boolean }): Promise<void>;
declare function bill(tx: TypedTransaction<typeof app>): Promise<void>;

const app = defineDatabase({
  collections: { orders: { schema: Order, indexes: [{ key: { number: 1 }, unique: true }] } },
  migrations: [
    {
      name: "add totals",
      run: async (_step) => {
        /* … */
      },
    },
  ],
});
await migrate(handle, app);
const db = handle.with(app);

await db.transaction(async (tx) => {
  const id = await tx.collection("orders").insert(order);
  await tx.queue("mail").add({ id }, { key: id, delayMs: 60_000 });
});
await using worker = db.queue("mail").work({ concurrency: 8, attempts: 5 }, async (job) => {
  await send(job.data, job.signal);
  await job.finish((tx) => tx.collection("orders").update(job.data.id, { $set: { mailed: true } }));
});
await using lease = await db.lease("billing", { ttlMs: 10_000 });
await lease.transaction(bill);
await worker.close();
