/** `node worker.ts` books payments until Ctrl-C. Start as many workers as you like. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "kvsdb";
import { app, startWorker } from "./payments.ts";

const handle = await connect(process.env.KVS_URL ?? "kvs://127.0.0.1:5000");
const worker = startWorker(handle.with(app), async ({ paymentId, cents }, signal) => {
  console.log(`started ${paymentId}, ${cents} cents`);
  await sleep(Number(process.env.WORK_MS ?? 1000), undefined, { signal }); // stands for the call to a bank
});

await Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
await worker.close({ timeoutMs: 10_000 }); // lets the running job finish
await handle.close();
