/** `node add-jobs.ts` adds twenty payments of 1 to 20 cents: all of them, or none. */
import { connect } from "kvsdb";
import { Queue } from "./queue.ts";

const db = await connect(process.env.KVS_URL ?? "kvs://127.0.0.1:5000");
const queue = await Queue.open<{ cents: number }>(db);
await db.transaction(async (tx) => {
  for (let cents = 1; cents <= 20; cents++) await queue.add({ cents }, tx);
});
await db.close();
