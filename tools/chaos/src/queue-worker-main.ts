/** A worker of the scenario `queues`. It appends each start of a handler to a file, which no kill and no rollback takes back. */
import { openSync, writeSync } from "node:fs";
import { connectPatiently } from "./cluster/connect-patiently.ts";
import { openWorld } from "./cluster/host-world.ts";
import type { OrderJob, WorkerSettings } from "./queues/workers.ts";

const settings = JSON.parse(process.argv[2]!) as WorkerSettings;
const { url, ttlMs, startsFile } = settings;
process.on("disconnect", () => process.exit());
const starts = openSync(startsFile, "a");
// A process that replaces a killed one may start during the next fault.
const database = await connectPatiently(openWorld(settings), url);
const stopped: (() => void)[] = [];

/** Waits for the answer, so that the fault comes during the job however busy the machine is. */
function report(job: OrderJob): Promise<void> {
  process.send!(job);
  return new Promise((resolve) => void stopped.push(resolve));
}

// On a busy machine, a job may lose any number of attempts.
const options = { concurrency: 32, attempts: 1000, backoffMs: 10, ttlMs };
const worker = database.queue<OrderJob>("orders").work(options, async ({ data, finish }) => {
  const { order, trap } = data;
  writeSync(starts, `${order}\n`);
  if (trap?.place === "handler") await report(data);
  await finish(async (tx) => {
    // The result gets a new id each time, so a second one would stand beside the first.
    await tx.collection("results").insert({ order });
    if (trap?.place === "finish") await report(data);
  });
});
process.on("message", (message: "go on" | "close") => {
  if (message === "go on") stopped.shift()!();
  else void worker.close();
});
await worker.closed;
await database.close();
process.disconnect?.();
