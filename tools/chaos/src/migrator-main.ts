/** A process of the scenario `migrations`. It migrates when it gets a message, and reports each thousandth document. */
import { once } from "node:events";
import { connect } from "@kvs/client";
import { type Migration, migrate } from "@kvs/protocol";

const [url, ttlMs, timeoutMs] = process.argv.slice(2);
const database = await connect(url!, {
  timeoutMs: Number(timeoutMs),
  connectTimeoutMs: Number(timeoutMs),
});

/** Waits for the answer, so that the kill comes during the walk however busy the machine is. */
async function report(message: "ready" | number): Promise<void> {
  process.send!(message);
  await once(process, "message");
}

/** Both steps count, so a repetition would show. The walk replaces whole documents, so a lost update would show too. */
const count: Migration = {
  name: "count",
  async run(step) {
    await step.transaction(async (tx) => tx.put("runs", ((await tx.get<number>("runs")) ?? 0) + 1));
    await step.walk<{ _id: number; runs?: number }>("orders", async (order) => {
      if (order._id % 1000 === 999) await report(order._id);
      return { ...order, runs: (order.runs ?? 0) + 1 };
    });
  },
};
const orders = { schema: { required: ["runs"] }, indexes: [{ key: "runs" }] };

await report("ready");
await migrate(database, { collections: { orders }, migrations: [count] }, { ttlMs: Number(ttlMs) });
const last = await database.collection("orders").findOne({}, { sort: { _id: -1 } });
if (!("runs" in last!)) throw new Error("migrate has returned before the end of the walk");
await database.close();
process.disconnect?.();
