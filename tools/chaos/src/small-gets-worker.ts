import { parentPort, workerData } from "node:worker_threads";
import type * as Client from "@kvs/client";
import type { SmallGetsReport } from "./small-gets.ts";

// Another client of a server under load, in a thread of its own: what it waits is not the load's own doing. It keeps
// the figures itself, for the thread that loads the server may be too busy to hear of them in time.
const PAUSE_MS = 20;
const { client, url, options } = workerData as {
  readonly client: string;
  readonly url: string;
  readonly options: Client.ClientOptions;
};
const { connect } = (await import(client)) as typeof Client;
const failures: string[] = [];
let count = 0;
let longestMs = 0;
let begunMs = performance.now();
let isWaiting = true;

parentPort!.on("message", () => {
  const waitedMs = isWaiting ? performance.now() - begunMs : 0; // one under way counts with what it has waited so far
  const report: SmallGetsReport = { count, longestMs: Math.max(longestMs, waitedMs), failures };
  parentPort!.postMessage(report, []);
});

const database = await connect(url, options);
await database.kv.put("small", "value");
parentPort!.postMessage("begun", []);
for (;;) {
  begunMs = performance.now();
  isWaiting = true;
  await database.kv.get("small").catch((error: unknown) => failures.push(String(error)));
  isWaiting = false;
  longestMs = Math.max(longestMs, performance.now() - begunMs);
  count++;
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
}
