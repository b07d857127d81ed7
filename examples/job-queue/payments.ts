import { type QueueWorker, type TypedDatabase, defineDatabase } from "kvsdb";
import { z } from "zod";

const Payment = z.object({ cents: z.int().positive(), isBooked: z.boolean().default(false) });
const Charge = z.object({ paymentId: z.string(), cents: z.int() });

export const app = defineDatabase({
  collections: { payments: { schema: Payment } },
  queues: { charges: { schema: Charge } },
});

type Db = TypedDatabase<typeof app>;

/** Stores payments together with their jobs: all of them, or none. */
export function addPayments(db: Db, amounts: readonly number[]): Promise<void> {
  return db.transaction(async (tx) => {
    for (const cents of amounts) {
      const paymentId = await tx.collection("payments").insert({ cents });
      await tx.queue("charges").add({ paymentId, cents });
    }
  });
}

/** Charges and books payments. `charge` may run twice for a payment, so give its id to the bank as an idempotency key. */
export function startWorker(
  db: Db,
  charge: (data: z.infer<typeof Charge>, signal: AbortSignal) => Promise<void>,
): QueueWorker {
  return db.queue("charges").work({ attempts: 3, backoffMs: 100, ttlMs: 5000 }, async (job) => {
    await charge(job.data, job.signal);
    // These writes happen once, because their transaction also removes the job.
    await job.finish(async (tx) => {
      const total = (await tx.getForUpdate<number>("total")) ?? 0;
      await tx.put("total", total + job.data.cents);
      await tx.collection("payments").update(job.data.paymentId, { $set: { isBooked: true } });
    });
  });
}
