/** `node worker.ts` books payments until it is stopped. Start as many workers as you like. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "kvsdb";
import { Queue } from "./queue.ts";

const db = await connect(process.env.KVS_URL ?? "kvs://127.0.0.1:5000");
const queue = await Queue.open<{ cents: number }>(db);

for (;;) {
  const job = await queue.claim();
  if (job === undefined) {
    await sleep(100);
    continue;
  }
  console.log(`started ${job._id}, attempt ${job.attempts}`);
  try {
    // The slow part goes here. It may run twice, so give other services `job._id` as an idempotency key.
    await sleep(Number(process.env.WORK_MS ?? 1000));
    const isMine = await queue.complete(job, async (tx) => {
      const total = (await tx.getForUpdate<number>("total")) ?? 0;
      await tx.put("total", total + job.payload.cents);
    });
    console.log(`${isMine ? "completed" : "lost"} ${job._id}`);
  } catch (error) {
    await queue.retry(job, error);
  }
}
