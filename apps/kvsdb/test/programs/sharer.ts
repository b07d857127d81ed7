/**
 * A process or thread that has a shared folder open. Its callers write until it is told to stop, and it reports each write
 * that was acknowledged.
 */
import { parentPort } from "node:worker_threads";
import type * as kvsdb from "../../src/index.ts";

export type Report = "open" | "closed" | { readonly done: string };

const [folder, name, library] = process.argv.slice(2) as [string, string, string];
const { open } = (await import(library)) as typeof kvsdb;
const report = (message: Report): void =>
  void (parentPort?.postMessage(message, []) ?? process.send?.(message));
const db = await open(folder, { shared: true });
const counters = db.collection<{ log: string[] }>("counters");
let isStopped = false;

async function call(caller: number): Promise<void> {
  // oxlint-disable-next-line eslint/no-unmodified-loop-condition -- a message sets it
  for (let count = 0; !isStopped; count++) {
    const done = `${name}-${caller}-${count}`;
    if (count % 3 === 0)
      await counters.updateOne({ _id: "pushed" }, { $push: { log: done } }, { upsert: true });
    else if (count % 3 === 1) await db.collection("inserted").insert({ done });
    else {
      await db.transaction(async (tx) => {
        await tx.put("log", [...((await tx.get<string[]>("log")) ?? []), done]);
      });
    }
    report({ done });
  }
}

let calls: Promise<unknown> | undefined;
(parentPort ?? process).on("message", async (message: "write" | "close") => {
  if (message === "write") {
    calls = Promise.all([0, 1, 2, 3].map(call));
    return;
  }
  isStopped = true;
  await calls;
  await db.close();
  report("closed");
});
report("open");
