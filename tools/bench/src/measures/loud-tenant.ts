/** A thread in which one tenant floods and scans, from the message `start` to `stop`. It answers both. */
import { parentPort, workerData } from "node:worker_threads";
import { connect } from "@kvs/client";

/** They get and put as fast as the tenant's quota lets them. */
const FLOODERS = 64;
/** They read all documents again and again, on a connection of their own. */
const SCANNERS = 8;

const options = { timeoutMs: 120_000 };
const flooded = await connect(workerData as string, options);
const items = (await connect(workerData as string, options)).collection("items");
let isLoud = false;
let callers: Promise<void>[] = [];

function repeat(count: number, call: (at: number) => Promise<unknown>): Promise<void>[] {
  return Array.from({ length: count }, async (_, at) => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- a message changes it
    while (isLoud) await call(at);
  });
}

function flood(at: number): Promise<unknown> {
  return at % 2 === 0 ? flooded.kv.put(`key-${at}`, at) : flooded.kv.get(`key-${at - 1}`);
}

function scan(at: number): Promise<unknown> {
  if (at % 2 === 0) return items.countDocuments({ note: { $regex: "y" } });
  return items.aggregate([{ $group: { _id: { $mod: ["$n", 10] }, count: { $sum: 1 } } }]).toArray();
}

parentPort!.on("message", (order) => {
  isLoud = order === "start";
  if (isLoud) callers = [...repeat(FLOODERS, flood), ...repeat(SCANNERS, scan)];
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- it is no window
  void Promise.all(isLoud ? [] : callers).then(() => parentPort!.postMessage(order));
});
