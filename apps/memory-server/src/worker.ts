/** What runs in a `Thread`: its servers, and the calls to them, one after the other. */
import { isKvsError, unreachable } from "@kvs/env";
import { flushCompileCache } from "node:module";
import { parentPort } from "node:worker_threads";
import { Instance } from "./instance.ts";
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

parentPort!.on("message", (call: Call) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
  last = last.then(async () => parentPort!.postMessage(await answer(call)));
});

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
      const { key, forkOf } = call;
      const origin = forkOf === undefined ? undefined : await instances.get(forkOf)!.snapshot();
      if (!instances.has(key)) instances.set(key, new Instance(origin));
      return instances.get(key)!.start(call.settings, call.port, call.isPortFixed);
    }
    case "stop":
      flushCompileCache(); // a thread that is terminated would not write it
      return instances.get(call.key)!.stop();
    case "reset":
      return instances.get(call.key)!.reset();
    case "remove":
      return void instances.delete(call.key);
    default:
      return unreachable(call);
  }
}
