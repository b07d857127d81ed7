/** What runs in a `Host`: its servers, and the calls to them, one after the other. */
import { isKvsError, unreachable } from "@kvs/env";
import { parentPort } from "node:worker_threads";
import { Instance } from "./instance.ts";
import { SeededValues } from "./seeded-values.ts";
import type { Settings } from "./settings.ts";

export type Call = { readonly key: number } & (
  | {
      readonly type: "start";
      readonly settings: Settings;
      readonly port: number;
      readonly isPortFixed: boolean;
      /** The server with whose data a new one begins. */
      readonly forkOf: number | undefined;
    }
  | { readonly type: "stop" | "reset" | "remove" }
);

export type Answer =
  | { readonly port: number }
  | { readonly code: string; readonly problem: string };

const instances = new Map<number, Instance>();
let last = Promise.resolve();

(parentPort ?? process).on("message", (call: Call) => {
  last = last.then(async () => send(await answer(call)));
});
// A child process must not outlive its parent, even one that was killed.
if (parentPort === null) process.on("disconnect", () => process.exit());

function send(message: Answer): void {
  if (parentPort === null) process.send!(message);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
  else parentPort.postMessage(message);
}

async function answer(call: Call): Promise<Answer> {
  try {
    await execute(call);
    return { port: instances.get(call.key)?.port ?? 0 };
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return { code: error.code, problem: error.message.slice(`${error.code}: `.length) };
  }
}

async function execute(call: Call): Promise<void> {
  switch (call.type) {
    case "start": {
      const { key, forkOf, settings } = call;
      if (forkOf !== undefined) instances.set(key, await instances.get(forkOf)!.fork());
      else if (!instances.has(key)) {
        const { seed } = settings;
        instances.set(key, new Instance(seed === undefined ? undefined : new SeededValues(seed)));
      }
      return instances.get(key)!.start(settings, call.port, call.isPortFixed);
    }
    case "stop":
      return instances.get(call.key)!.stop();
    case "reset":
      return instances.get(call.key)!.reset();
    case "remove":
      return void instances.delete(call.key);
    default:
      return unreachable(call);
  }
}
